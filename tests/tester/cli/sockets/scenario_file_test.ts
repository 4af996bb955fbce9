import assert from "node:assert/strict";
import { parseScenario, readScenario } from "../../../../src/tester/cli/sockets/scenario_file.ts";
import {
  commandScenario,
  formatMachines,
  instantiate,
} from "../../../../src/tester/protocol/sockets/scenario.ts";
import { inFolder } from "../../../cli/reports.ts";
import { ioTest } from "../../../permissions.ts";

const PATHS = { machines: "/{name}/m", shared: "/s" };

const ASSIGNMENT = `// The original assignment.
{ roles: [
  { name: "manager", command: "./m", addresses: ["10.0.0.1"], ready: { port: 5680 }, log: "none" },
  { name: "peer", copies: 2, command: "{scenario}/p '{name} x'", environment: { A: "{shared}/{address}" },
    input: ["{index}"], ready: "{name}> ", log: { file: "./logs/{name}-*.log" } },
  { name: "server", hostsOf: "manager", command: ["./s", ";"], log: "none", endsRun: true },
] }`;

Deno.test("a scenario lists hosts with logs first, and gives them free addresses", () => {
  const scenario = parseScenario(ASSIGNMENT, "f");
  assert.deepEqual(scenario.hosts.map(({ name }) => name), ["peer0", "peer1", "manager"]);
  assert.equal(formatMachines(scenario), "peer0 10.0.0.2:5000\npeer1 10.0.0.3:5000\n");
});

Deno.test("placeholders are replaced in all texts of a role, and roles can share a host", () => {
  const [manager, , peer, server] = instantiate(
    { ...parseScenario(ASSIGNMENT, "f"), folder: "/t" },
    PATHS,
  );
  assert.deepEqual(peer, {
    label: "peer1",
    role: 1,
    host: 1,
    command: ["/t/p", "peer1 x"],
    environment: { A: "/s/10.0.0.3" },
    input: ["1"],
    ready: { kind: "text", text: "peer1> " },
    log: { kind: "file", path: "logs/peer1-*.log" },
    endsRun: false,
  });
  assert.deepEqual([server.label, server.host], ["server on manager", manager.host]);
});

Deno.test("other braces stay, and a placeholder's value isn't replaced again", () => {
  const code = "{} {x} {constructor} {shared} { index }";
  const [{ command }] = instantiate(commandScenario([code, "{machines}", "{{index}}"], 1), PATHS);
  assert.deepEqual(command, [code, "/{name}/m", "{0}"]);
});

Deno.test("a wrong scenario is refused, with the line", () => {
  const cases: [object, RegExp][] = [
    [{ copy: 2 }, /unknown key "copy"/],
    [{ command: undefined }, /"command" is missing/],
    [{ command: "" }, /expected a command/],
    [{ command: "a > b" }, /needs a shell/],
    [{ command: "a 'b" }, /isn't closed/],
    [{ command: ["a\0"] }, /NUL/],
    [{ name: "../x" }, /expected a name/],
    [{ name: "localhost" }, /can't be a host's name/],
    [{ name: "a" }, /two roles/],
    [{ name: "a0" }, /two hosts have the name/],
    [{ copies: 0 }, /from 1 to 64/],
    [{ copies: 64 }, /65 hosts/],
    [{ addresses: [] }, /expected 1 address/],
    [{ addresses: ["127.0.0.1"] }, /IPv4/],
    [{ addresses: ["192.0.2.1"] }, /hostsOf/],
    [{ hostsOf: "b" }, /its own hosts/],
    [{ hostsOf: "a" }, /one log/],
    [{ hostsOf: "a", copies: 1 }, /no copies/],
    [{ environment: { "A=": "" } }, /variable/],
    [{ input: ["a\nb"] }, /one line/],
    [{ ready: "" }, /TEXT/],
    [{ ready: { exit: 1 } }, /expected 0/],
    [{ log: "out.txt" }, /file: "PATH"/],
    [{ log: { file: "a/../../b" } }, /inside/],
    [{ log: { file: "/b" } }, /inside/],
    [{ log: { file: "*/b" } }, /at most one/],
    [{ endsRun: "yes" }, /true or false/],
  ];
  for (const [fields, message] of cases) {
    const role = JSON.stringify({ name: "b", command: "b", ...fields });
    const text =
      `{roles: [{name: "a", copies: 1, command: "a", addresses: ["192.0.2.1"]},\n${role}]}`;
    assert.throws(
      () => parseScenario(text, "f"),
      new RegExp(`^SyntaxError: f:2: .*${message.source}`),
    );
  }
  assert.throws(() => parseScenario("{roles: []}", "f"), /f:1: no role has a log/);
  assert.throws(() => parseScenario("{roles: [],\nroles: []}", "f"), /f:2: "roles" is given twice/);
  assert.throws(() => parseScenario("", "f"), /f:1: invalid JSON/);
});

ioTest(
  "a scenario's own file may be missing only if a build step can create it",
  () =>
    inFolder(async (dir) => {
      const read = (buildCommand: string, peerCommand: string) => {
        const roles = [
          { name: "build", command: buildCommand, ready: { exit: 0 }, log: "none" },
          { name: "peer", copies: 2, command: peerCommand },
        ];
        Deno.writeTextFileSync(`${dir}/roles.json`, JSON.stringify({ roles }));
        return readScenario(`${dir}/roles.json`);
      };
      await assert.rejects(read("sh {scenario}/build.sh", "./p"), /role build needs "build.sh"/);
      await assert.rejects(read("make", "python3 {scenario}/p.py"), /role peer needs "p.py"/);
      await assert.rejects(read("make", "python3 {scenario}/gestão.py"), /needs "gestão.py"/);
      await read("javac -d {scenario}/classes P.java", "java -cp {scenario}/classes:. P");
      await read("make -C {scenario}", "{scenario}/p");
      Deno.writeTextFileSync(`${dir}/build.sh`, "");
      await read("sh {scenario}/build.sh", "{scenario}/p");
    }),
);
