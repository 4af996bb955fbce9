import assert from "node:assert/strict";
import { parseScenario, readScenario } from "../../../../src/tester/cli/sockets/scenario_file.ts";
import { withDefaults } from "../../../../src/tester/cli/sockets/load_scenario.ts";
import { formatFlags, parseTestFlags } from "../../../../src/tester/cli/test_options.ts";
import {
  commandScenario,
  formatMachines,
  instantiate,
  onOneHost,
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
  const scenario = { ...parseScenario(ASSIGNMENT, "f"), folder: "/t" };
  const [manager, , peer, server] = instantiate(scenario, PATHS, []).instances;
  assert.deepEqual(peer, {
    label: "peer1",
    role: 1,
    host: 1,
    machine: 1,
    command: ["/t/p", "peer1 x"],
    environment: { A: "/s/10.0.0.3" },
    input: ["1"],
    files: [],
    isHelper: false,
    ready: { kind: "text", text: "peer1> " },
    log: { kind: "file", path: "logs/peer1-*.log" },
    endsRun: false,
  });
  assert.deepEqual([server.label, server.host], ["server on manager", manager.host]);
});

Deno.test("other braces stay, and a placeholder's value isn't replaced again", () => {
  const code = "{} {x} {constructor} {shared} { index }";
  const scenario = commandScenario([code, "{machines}", "{{index}}"], 1);
  const [{ command }] = instantiate(scenario, PATHS, []).instances;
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
    [{ placeholders: { name: "x" } }, /new placeholder/],
    [{ placeholders: { id: ["1", "2"] } }, /one for each copy/],
    [{ files: { "../x": [] } }, /isn't inside/],
    [{ files: { "{p}": [] }, placeholders: { p: "/etc/x" } }, /isn't inside/],
    [{ files: { x: "text" } }, /a list/],
    [{ files: { x: [] }, log: { file: "x" } }, /two logs or files/],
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

Deno.test("each further log on a machine gets a host with the same address and folder", () => {
  const parse = (...roles) => parseScenario(JSON.stringify({ roles }), "f");
  const guest = { name: "guest", hostsOf: "p", command: "g" };
  const scenario = parse(guest, { name: "p", copies: 2, command: "p" });
  assert.equal(
    formatMachines(scenario),
    "guest0 10.0.0.1:5000\nguest1 10.0.0.2:5000\np0 10.0.0.1:5001\np1 10.0.0.2:5001\n",
  );
  assert.deepEqual(scenario.hosts.map(({ folderOwner }) => folderOwner), ["p0", "p1", "p0", "p1"]);
  const unlogged = { name: "p", command: "p", log: "none" };
  const { hosts } = parse(unlogged, guest, { ...guest, name: "second" });
  assert.deepEqual(hosts.map(({ name }) => name), ["p", "second"]);
  const log = { file: "log" };
  assert.throws(() => parse({ ...unlogged, log }, { ...guest, log }), /two logs or files/);
  assert.equal(
    formatMachines(onOneHost(commandScenario(["p"], 2))),
    "n0 10.0.0.1:5000\nn1 10.0.0.1:5001\n",
  );
});

Deno.test("--role replaces a command, and must fit the scenario", () => {
  const parse = (...args) => parseScenario(ASSIGNMENT, "f", parseTestFlags(args).roles);
  const { command, isAssigned } = parse("--role", "manager=java 'A B' {name}").roles[0];
  assert.deepEqual([command, isAssigned], [["java", "A B", "{name}"], true]);
  assert.throws(() => parse("--role", "pear=x"), /names pear, but the roles are manager, peer and/);
  assert.throws(
    () => parse("--role", "peer=x ${HOME} --file={conf}"),
    /uses \{conf\}, but it has only \{index\}/,
  );
  assert.throws(() => parse("--role", "peer"), /expected NAME=COMMAND/);
  assert.throws(() => parse("--role", "peer=a && b"), /needs a shell/);
});

Deno.test("a scenario's options are defaults for the command line", () => {
  const parse = (options) =>
    parseScenario(JSON.stringify({ options, roles: [{ name: "p", command: "p" }] }), "f").options;
  const defaults = parse("--link delay=40ms,loss=1% --deliveries 6");
  const merge = (...args) => formatFlags(withDefaults(parseTestFlags(args), defaults)).join(" ");
  assert.equal(merge(), "--deliveries 6 --link delay=40ms,loss=1%");
  assert.equal(
    merge("--deliveries", "7", "--link", "loss=2%"),
    "--deliveries 7 --link delay=40ms,loss=2%",
  );
  assert.equal(merge("--topology", "lan"), "--deliveries 6 --topology lan --link loss=1%");
  for (const options of ["--runs 2", "--json"]) {
    assert.throws(() => parse(options), /f:1: a scenario can set only --link/);
  }
  assert.throws(() => parse("--time soon"), /f:1: .*--time/);
});

Deno.test("an error in a script is refused, with its line", () => {
  const check = { check: "x", host: "p" };
  const cases: [object, RegExp][] = [
    [{ host: "p0", say: "a" }, /a step needs "type"/],
    [{ type: "a" }, /"host" is missing/],
    [{ host: "p2", type: "a" }, /a role or a host: p, p0, p1 and s/],
    [{ host: [], type: "a" }, /a role or a host/],
    [{ host: "p0", type: [] }, /expected a line/],
    [{ host: "p0", type: "a\nb" }, /one line/],
    [{ host: "p0", type: "{port}" }, /no placeholder \{port\}/],
    [{ host: "p", type: "a" }, /p1 has been stopped/],
    [{ host: "p0", type: "a", wait: "1s" }, /unknown key "wait"/],
    [{ host: "p0", type: "a", interval: 2 }, /a duration such as/],
    [{ ...check, has: ["a"], mayLack: true }, /mayLack needs sameOrder/],
    [{ ...check, has: ["a"], stopsSending: "b" }, /a check needs either/],
    [{ host: "p0", delay: 3 }, /a duration/],
    [{ ...check, closedPort: 0 }, /from 1 to/],
    [{ ...check, closedPort: 7, has: ["a"] }, /a check needs either/],
    [{ ...check, grows: "twice" }, /true, false, "pauses", "once" or "alike"/],
    [{ host: "p0", type: "a", mayExit: "yes" }, /true or false/],
    [{ wait: 2 }, /a duration such as/],
    [{ wait: "2" }, /unit|duration/],
    [check, /either "grows", .* or words/],
    [{ ...check, grows: true, has: ["a"] }, /either "grows", .* or words/],
    [{ ...check, check: "", has: ["a"] }, /a name/],
    [{ ...check, has: "a" }, /a list/],
    [{ ...check, has: [] }, /at least 1 word/],
    [{ ...check, has: [" "] }, /a word/],
    [{ ...check, has: ["{name}"] }, /without placeholders/],
    [{ ...check, inOrder: ["a", "a"] }, /all different/],
    [{ ...check, host: "p0", sameOrder: ["a", "b"] }, /two hosts/],
    [{ ...check, once: ["a"], lacks: ["a"] }, /required and forbidden/],
    [{ ...check, once: ["m1", "m10"] }, /would be found in the other/],
    [{ ...check, host: "s", has: ["a"] }, /role s has no log/],
    [{ ...check, of: "stdout", has: ["a"] }, /"log" or "output"/],
  ];
  const roles = JSON.stringify([
    { name: "p", copies: 2, command: "p" },
    { name: "s", command: "s", log: "none" },
  ]);
  for (const [step, message] of cases) {
    const text = `{roles: ${roles}, script: [{stop: "p1"},\n${JSON.stringify(step)}]}`;
    assert.throws(
      () => parseScenario(text, "f"),
      new RegExp(`^SyntaxError: f:2: .*(${message.source})`),
    );
  }
});
