/** The stages and the last line of `.ci/run`, with a fake npx. */

import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { runCommand } from "../../scripts/command.ts";
import { writeExecutable } from "../executable_file.ts";
import { ioTest } from "../permissions.ts";
import { TemporaryFolder } from "../temporary_folder.ts";

const RUN = fileURLToPath(new URL("../../.ci/run", import.meta.url));

const GREEN = {
  "task check": "echo 3 passed, 0 failed",
  "task test": "echo 97 passed, 0 failed",
  "task test:system": "echo 10 passed, 0 failed, 3 skipped",
  "test --filter": "echo 'ok | 1 passed | 0 failed | 112 filtered out (1s)'",
};

async function runStages(changes: Record<string, string>, ...args: string[]) {
  using folder = new TemporaryFolder();
  const cases = Object.entries({ ...GREEN, ...changes })
    .map(([stage, script]) => `"${stage}") ${script} ;;`);
  writeExecutable(
    `${folder}/npx`,
    `#!/bin/sh\nshift 2\ncase "$1 $2" in ${cases.join("\n")} esac\n`,
  );
  const env = { PATH: `${folder}:${Deno.env.get("PATH")}` };
  return await runCommand(RUN, ["--no-install", ...args], { env });
}

async function runCi(changes: Record<string, string>) {
  const { success, stdout } = await runStages(changes);
  return [success, stdout.trimEnd().split("\n").at(-1)];
}

ioTest("CI counts each test once, the skipped ones too, and each other stage as one", async () => {
  assert.deepEqual(await runCi({}), [true, "112 passed, 0 failed, 3 skipped"]);
});

ioTest("CI fails if plain deno test does, or if a suite fails or prints no totals", async () => {
  for (const script of ["exit 1", "echo 'ok | 0 passed | 0 failed | 113 filtered out (1s)'"]) {
    const result = await runCi({ "test --filter": script });
    assert.deepEqual(result, [false, "111 passed, 1 failed, 3 skipped"]);
  }
  for (const script of ["exit 0", "echo 0 passed, 0 failed; exit 1", "echo 0 passed, 1 failed"]) {
    assert.deepEqual(await runCi({ "task test:system": script }), [false, "102 passed, 1 failed"]);
  }
});

ioTest("CI fails if a simulator does", async () => {
  const result = await runCi({ "task sim": "exit 3" });
  assert.deepEqual(result, [false, "111 passed, 1 failed, 3 skipped"]);
});

ioTest("CI fails if a simulator does with the seeds that fill the remaining time", async () => {
  const result = await runCi({ "task sim": '[ "$4" = 1 ] || exit 3' });
  assert.deepEqual(result, [false, "111 passed, 1 failed, 3 skipped"]);
});

ioTest("CI runs the first seeds even after its deadline, and more only before it", async () => {
  const firstSeeds = async (...args) => {
    const { stdout } = await runStages({ "task sim": 'echo "from seed $4"' }, ...args);
    return stdout.match(/^from seed .*/gm);
  };
  assert.deepEqual(await firstSeeds(), ["from seed 1", "from seed 101"]);
  const pastDeadline = String(Math.floor(Date.now() / 1000) - 1);
  assert.deepEqual(await firstSeeds(pastDeadline), ["from seed 1"]);
});

ioTest("CI's summary has the values of a failed assertion", async () => {
  const { stdout } = await runStages({
    "test --filter": "echo 'error: differ:'; echo; echo '1 !== 0'; exit 1",
  });
  assert.match(stdout.split("== summary")[1]!, /error: differ:\n1 !== 0\n/);
});
