import assert from "node:assert/strict";
import { saveResults } from "../../../../src/lab/cli/deploy/deployment_runs.ts";
import { HAS_PERMISSIONS, ioTest } from "../../../permissions.ts";

const parent = () => Deno.makeTempDir({ prefix: "mpcomm-results-" });

/** Writes three files. */
async function write(folder: string): Promise<void> {
  for (const name of "abc") await Deno.writeTextFile(`${folder}/${name}`, name);
}

ioTest("concurrent fetches of the same results leave one complete copy", async () => {
  const folder = await parent();
  for (let round = 0; round < 20; round++) {
    const kept = Array.from({ length: 5 }, () => saveResults(folder, "run", write));
    assert.deepEqual(new Set(await Promise.all(kept)), new Set([`${folder}/run`]));
    assert.deepEqual(Array.from(Deno.readDirSync(folder), ({ name }) => name), ["run"]);
    assert.equal([...Deno.readDirSync(`${folder}/run`)].length, 3);
  }
  await Deno.remove(folder, { recursive: true });
});

/** Whether a file could be made one that not even root can remove (+i), or an ordinary one (-i). */
async function chattr(mode: "+i" | "-i", file: string): Promise<boolean> {
  const output = new Deno.Command("chattr", { args: [mode, file], stderr: "null" }).output();
  return await output.then(({ success }) => success, () => false);
}

async function canMakeImmutable(): Promise<boolean> {
  const probe = await Deno.makeTempFile();
  const isPossible = await chattr("+i", probe) && await chattr("-i", probe);
  await Deno.remove(probe);
  return isPossible;
}

const ignore = !HAS_PERMISSIONS || !await canMakeImmutable();

ioTest("older results that can't be removed are named", { ignore }, async () => {
  const folder = await parent();
  await saveResults(folder, "run", write);
  await chattr("+i", `${folder}/run/a`);
  await assert.rejects(saveResults(folder, "run", write), /not permitted.*\/run'$/);
  await chattr("-i", `${folder}/run/a`);
  assert.deepEqual(Array.from(Deno.readDirSync(folder), ({ name }) => name), ["run"]);
  await Deno.remove(folder, { recursive: true });
});
