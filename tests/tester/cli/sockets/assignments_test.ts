/**
 * The built-in scenarios grade the variants of the programs in `solutions`: the table of textbook
 * bugs once here, and all variants twenty times in `deno task campaigns assignments`.
 */

import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { TEST_TIMEOUT_MS } from "../../../../scripts/run_tests/time_limits.ts";
import { commandLine } from "../../../../src/os/shell_quote.ts";
import { mpcommWords } from "../../../cli/mpcomm.ts";
import { assertRefused, runToEnd } from "../../../cli/processes.ts";
import { concurrentTests } from "../../../concurrent_tests.ts";
import { effort, IS_NIGHTLY, isSampled } from "../../../effort.ts";
import { canRun, has, testWith } from "../../../requirements.ts";
import { TemporaryFolder } from "../../../temporary_folder.ts";
import { PYTHON } from "../python.ts";
import { CHAT } from "./variants/chat.ts";
import { GOSSIP } from "./variants/gossip.ts";
import { MULTICAST } from "./variants/multicast.ts";
import { PERSISTENT } from "./variants/persistent.ts";
import { RANDOM_GOSSIP } from "./variants/random_gossip.ts";
import { TOKENRING } from "./variants/tokenring.ts";

const ASSIGNMENTS = {
  "tokenring": TOKENRING,
  "gossip": GOSSIP,
  "random-gossip": RANDOM_GOSSIP,
  "chat": CHAT,
  "persistent": PERSISTENT,
  "multicast": MULTICAST,
};

const SOLUTIONS = fileURLToPath(new URL("solutions", import.meta.url));

/** Runs mostly wait, so several of one variant run at a time. */
const BATCH_SIZE = 10;

const testWithTools = testWith(
  "user namespaces, Python and openssl",
  has("user namespaces") && canRun("python3", "--version") && canRun("openssl", "version"),
);

const test = concurrentTests(
  "the assignments",
  IS_NIGHTLY ? 2 : 16,
  (name, fn) => testWithTools({ name, fn, timeout: effort(4, 4) * TEST_TIMEOUT_MS }),
);

function programOf(assignment) {
  return `${assignment.replace("random-", "")}.py`;
}

function timeoutOf(assignment, traits) {
  // Only a script waits for the timeout when a program is wrong.
  if (assignment === "multicast") return ["--timeout", "60s"];
  return assignment === "random-gossip" && !/rarely|slowly/.test(traits)
    ? ["--timeout", "30s"]
    : [];
}

function solutionRoles(assignment, traits = "") {
  return Object.entries(ASSIGNMENTS[assignment].roles).flatMap(([role, args]) => [
    "--role",
    `${role}=${PYTHON.join(" ")} ${programOf(assignment)} ${args} ${traits}`,
  ]);
}

async function grade(args: string[], cwd = SOLUTIONS) {
  const ending = await runToEnd(["test", "sockets", "--json", ...args], {
    cwd,
    boundMs: TEST_TIMEOUT_MS,
  });
  // deno-lint-ignore no-explicit-any
  const verdict: any = ending.events.find(({ event }) => event === "verdict");
  return { ...ending, verdict };
}

async function gradeVariant(assignment, traits) {
  const { fails, mayFail = [], unchecked, inconclusive, shows } =
    ASSIGNMENTS[assignment].variants[traits];
  const timeout = timeoutOf(assignment, traits);
  // A bug may slip through one run in twenty. The campaign counts those, and CI tries more seeds.
  const seeds = fails && !IS_NIGHTLY ? ["--runs", "3", "--jobs", "1", "--no-shrink"] : [];
  const { code, verdict, events, stderr } = await grade(
    ["--assignment", assignment, ...timeout, ...seeds, ...solutionRoles(assignment, traits)],
  );
  const trial = events.find(({ event }) => event === "trial");
  if (unchecked) {
    assert.match(`${trial?.unchecked}`, unchecked, stderr);
    if (code === 3) return; // The bug may show by chance.
  }
  assert.equal(code, fails ? 3 : inconclusive ? 1 : 0, stderr);
  if (inconclusive) return assert.match(`${verdict.sentence} ${verdict.advice}`, inconclusive);
  if (shows) assert.match(`${verdict.sentence} ${verdict.stderr}`, shows);
  const checks = verdict.checks.filter(({ outcome }) => outcome === (fails ? "violated" : "holds"))
    .filter(({ name }) => !mayFail.includes(name));
  assert.deepEqual(checks.map(({ name }) => name), fails ?? ASSIGNMENTS[assignment].checks, stderr);
}

async function runInBatches(count, run) {
  for (let left = count; left > 0; left -= BATCH_SIZE) {
    await Promise.all(Array.from({ length: Math.min(left, BATCH_SIZE) }, run));
  }
}

for (const assignment of Object.keys(ASSIGNMENTS)) {
  for (const traits of Object.keys(ASSIGNMENTS[assignment].variants)) {
    const { fails, isInCi = false } = ASSIGNMENTS[assignment].variants[traits];
    if (!isSampled(isInCi)) continue;
    test(`${assignment}: ${traits || "the plain solution"}`, async () => {
      const errors: Error[] = [];
      const runs = effort(1);
      const run = () => gradeVariant(assignment, traits).catch((error) => errors.push(error));
      await runInBatches(runs, run);
      // One run in twenty may miss a race, but none may fail a right solution.
      const summary = `${errors.length} of ${runs} runs of "${traits}" differ: ${errors[0]}`;
      assert.ok(errors.length <= (fails ? runs / 20 : 0), summary);
    });
  }
}

test("each trait exists, and the table has six bugs that together fail each check", async () => {
  for (const [assignment, { variants }] of Object.entries(ASSIGNMENTS)) {
    const source = await Deno.readTextFile(`${SOLUTIONS}/${programOf(assignment)}`);
    const traits = Object.keys(variants).join(" ").match(/\S+/g)!;
    assert.deepEqual(traits.filter((trait) => !source.includes(`"${trait}"`)), []);
    const bugs = Object.values(variants).filter(({ fails, isInCi }) => fails && isInCi);
    assert.ok(bugs.length >= 6, assignment);
    const failed = bugs.flatMap(({ fails }) => fails!);
    assert.deepEqual(new Set(failed), new Set(ASSIGNMENTS[assignment].checks));
  }
});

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
    const timeout = assignment === "tokenring" ? [] : ["--timeout", "60s"];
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
  assert.match(header, /sockets,delivery everywhere,one order,no duplicates,warnings,reason$/);
  assert.match(ada, /^ada,1,1,right,right,right,right,.* without delay/);
  assert.match(ben, /^ben,0,1,wrong,right,right,wrong,/);
  const index = Deno.readTextFileSync(`${folder}/pages/index.html`);
  assert.match(index, /no duplicates<\/th>.*Warning: .* without delay/s);
  assert.match(index, /Not checked: that the timestamps/);
});
