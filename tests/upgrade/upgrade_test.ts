import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { LAST_RELEASE } from "../../bench/against/build.ts";
import { runCommand } from "../../scripts/command.ts";
import { canRun, has, testWith } from "../requirements.ts";
import { TemporaryFolder } from "../temporary_folder.ts";
import { assertExactlyOnce, assertReplicatedLog, assertTotalOrder } from "./delivery_checks.ts";

const CAMPAIGN = fileURLToPath(new URL("upgrade_campaign.ts", import.meta.url));

/** The process a has stopped after two acknowledgements, and b has replaced it. */
function histories(deliveredByA: string, deliveredByB: string) {
  return [
    { name: "a", acknowledged: 2, delivered: deliveredByA.split(", "), isRunning: false },
    { name: "b", acknowledged: 1, delivered: deliveredByB.split(", "), isRunning: true },
  ];
}

Deno.test("the check of a total order finds lost, repeated and reordered messages", () => {
  const check = (a, b) => () => assertTotalOrder(histories(a, b));
  assert.deepEqual(check("a 1, a 2", "a 2, b 1")(), ["a 1", "a 2", "b 1"]);
  assert.throws(check("a 1", "a 1, b 1"), /a 2 is lost/);
  assert.throws(check("a 1, a 2", "a 1, b 1"), /b has b 1 where another process has a 2/);
  assert.throws(check("a 1, a 2", "a 2, a 2, b 1"), /a 2 is in the place of a 3/);
  assert.throws(check("a 2, a 1", "a 2, a 1, b 1"), /a 2 is in the place of a 1/);
  assert.throws(check("a 1, a 2", "b 1"), /b starts with b 1/);
  assert.throws(check("a 1, b 1, a 2", "a 1, b 1"), /b lacks the end/);
});

Deno.test("the check of a replicated log finds a process that has lost its state", () => {
  assertReplicatedLog(histories("a 1, a 2", "a 1, a 2, b 1"));
  assert.throws(() => assertReplicatedLog(histories("a 1, a 2", "a 2, b 1")), /before a 2/);
});

Deno.test("the check of rumors accepts any order, but no loss or duplicate", () => {
  const check = (b) => () => assertExactlyOnce(histories("a 1, a 2", b));
  check("b 1, a 2, a 1")();
  assert.throws(check("b 1, a 1"), /b lacks a 2/);
  assert.throws(check("b 1, a 1, a 2, a 1"), /b has a message twice/);
});

const testWithGit = testWith("git and POSIX", has("POSIX signals") && canRun("git", "--version"));

testWithGit("without the release's commit, the campaign says how to fetch it", async () => {
  using folder = new TemporaryFolder();
  assert.ok((await runCommand("git", ["init", "--bare", `${folder}/incomplete`])).success);
  for (const repository of ["incomplete", "missing"]) {
    const { code, stdout, stderr } = await new Deno.Command(Deno.execPath(), {
      args: ["run", "--quiet", "--allow-all", CAMPAIGN],
      env: { GIT_DIR: `${folder}/${repository}` },
    }).output();
    const message = new TextDecoder().decode(stderr);
    assert.match(message, new RegExp(`^upgrade: ${LAST_RELEASE} is not a commit.*\n$`));
    assert.match(message, /git fetch --unshallow.*git clone/);
    assert.deepEqual([code, stdout.length], [2, 0]);
  }
});
