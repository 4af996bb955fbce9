/**
 * The built-in scenarios pass the programs in `solutions`, and each check catches a bug: once here,
 * and twenty times in `deno task campaigns assignments`.
 */

import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { commandLine } from "../../../../src/os/shell_quote.ts";
import { mpcommWords } from "../../../cli/mpcomm.ts";
import { assertRefused, runToEnd } from "../../../cli/processes.ts";
import { concurrentTests } from "../../../concurrent_tests.ts";
import { effort } from "../../../effort.ts";
import { canRun, has, testWith } from "../../../requirements.ts";
import { TemporaryFolder } from "../../../temporary_folder.ts";
import { PYTHON } from "../python.ts";

const SOLUTIONS = fileURLToPath(new URL("solutions", import.meta.url));

const test = concurrentTests(
  "the assignments",
  4,
  testWith(
    "user namespaces, Python and openssl",
    has("user namespaces") && canRun("python3", "--version") && canRun("openssl", "version"),
  ),
);

/** The arguments of each role's solution. */
const ROLES = {
  multicast: { manager: "manager", peer: "peer", server: "server" },
  chat: { peer: "{index} {machines}" },
  persistent: { coordinator: "coordinator {config}", participant: "participant {config}" },
  tokenring: { peer: "{port} {next} {nextPort}" },
  gossip: { peer: "{name} {machines}" },
};

/** Bugs, and all the checks that they fail. Independent bugs share a run, because runs are slow. */
const BUGS = {
  multicast: {
    "own-first": ["total order"],
    "duplicates": ["integrity", "delivery count"],
    "loses-one": ["agreement", "delivery count"],
  },
  chat: {
    "no-acks": ["delivery everywhere"],
    "no-ordering twice": ["one order", "no duplicates"],
  },
  persistent: {
    "skips-sender": ["online delivery"],
    "no-backlog keeps-port": ["nothing missed within td", "port released"],
    "ignores-td keeps-backlog reverses keeps-members": [
      "nothing older than td",
      "no duplicates",
      "log order",
      "nothing while deregistered",
    ],
  },
  tokenring: {
    "one-round": ["circulation after start"],
    "ignores-lock": ["no token elsewhere during lock"],
    "drops-token": ["circulation after unlock"],
  },
  gossip: {
    "one-hop one-word": ["reaches the other end", "spreads up to a stopped node"],
    "tells-everybody": ["doesn't pass a stopped node"],
  },
};

function solutionRoles(assignment, bugs = "") {
  return Object.entries(ROLES[assignment]).flatMap(([role, args]) => [
    "--role",
    `${role}=${PYTHON.join(" ")} ${assignment}.py ${args} ${bugs}`,
  ]);
}

async function grade(args: string[], cwd = SOLUTIONS) {
  const ending = await runToEnd(["test", "sockets", "--json", ...args], { cwd });
  // deno-lint-ignore no-explicit-any
  const verdict: any = ending.events.find(({ event }) => event === "verdict");
  return { ...ending, verdict };
}

for (const assignment of Object.keys(ROLES)) {
  test(`the ${assignment} assignment passes a solution, and each check catches a bug`, async () => {
    // Only a script waits for the timeout when a program is wrong.
    const timeout = assignment === "multicast" ? ["--timeout", "60s"] : [];
    const gradeBugs = (bugs) =>
      grade(["--assignment", assignment, ...timeout, ...solutionRoles(assignment, bugs)]);
    for (let i = 0; i < effort(1); i++) {
      const [right, ...wrong] = await Promise.all(
        ["", ...Object.keys(BUGS[assignment])].map(gradeBugs),
      );
      assert.equal(right.code, 0, right.stderr);
      const expected = Object.values<string[]>(BUGS[assignment]);
      assert.deepEqual(
        new Set(right.verdict.checks.map(({ name }) => name)),
        new Set(expected.flat()),
      );
      for (const [index, { code, verdict, stderr }] of wrong.entries()) {
        const failed = verdict.checks.filter(({ outcome }) => outcome === "violated");
        assert.deepEqual([code, failed.map(({ name }) => name)], [3, expected[index]], stderr);
      }
    }
  });
}

function ownRole(name, ...words) {
  return ["--role", `${name}=${commandLine([...mpcommWords(), ...words])}`];
}

function ownNode(command, ...options) {
  return ownRole("peer", command, "{name}", "--machines", "{machines}", ...options);
}

const OWN_ROLES = {
  tokenring: () => ownNode("tokenring", "--state", "vote"),
  persistent: () => [
    ...ownRole("coordinator", "coordinator", "{config}", "--store", ":memory:"),
    ...ownRole("participant", "participant", "{config}"),
  ],
  gossip: () => ownNode("gossip", "--neighbors"),
  chat: () => ownNode("chat"),
};

for (const [assignment, roles] of Object.entries(OWN_ROLES)) {
  test(`mpcomm's own commands pass the ${assignment} assignment`, async () => {
    using folder = new TemporaryFolder();
    // From source, mpcomm starts slowly on a busy machine. But a ring's lock lasts for the timeout.
    const timeout = ["--timeout", assignment === "tokenring" ? "15s" : "60s"];
    const { code, stderr } = await grade(
      ["--assignment", assignment, ...timeout, ...roles()],
      `${folder}`,
    );
    assert.equal(code, 0, stderr);
  });
}

test("a class list sets roles, and its files have each check and each warning", async () => {
  using folder = new TemporaryFolder();
  const printed = await runToEnd(["test", "sockets", "--assignment", "chat", "--print-scenario"]);
  Deno.writeTextFileSync(`${folder}/chat.json5`, printed.stdout);
  Deno.symlinkSync(SOLUTIONS, `${folder}/work`);
  const twice = commandLine(solutionRoles("chat", "twice"));
  Deno.writeTextFileSync(`${folder}/class.txt`, `ada work\nben work ${twice}\n`);
  const args = ["--scenario", "chat.json5", "--one-host", "--grade", "class.txt"];
  assertRefused(await grade(args, `${folder}`), 2, /--role peer=COMMAND .*"ada"/);
  const { code, stderr } = await grade(
    [...args, ...solutionRoles("chat"), "--report", "pages"],
    `${folder}`,
  );
  assert.equal(code, 3, stderr);
  const [header, ada, ben] = Deno.readTextFileSync(`${folder}/pages/grades.csv`).replaceAll('"', "")
    .split("\r\n");
  assert.match(header, /sockets,delivery everywhere,one order,no duplicates,warnings$/);
  assert.match(ada, /^ada,1,1,right,right,right,right,.* without delay/);
  assert.match(ben, /^ben,0,1,wrong,right,right,wrong,/);
  const index = Deno.readTextFileSync(`${folder}/pages/index.html`);
  assert.match(index, /no duplicates<\/th>.*Warning: .* without delay/s);
});
