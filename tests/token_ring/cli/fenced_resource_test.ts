/**
 * Tests the example's resource that checks fencing numbers. The example's own output shows what
 * happens without it to a holder that is paused beyond its lease.
 */

import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { TemporaryFolder } from "../../temporary_folder.ts";
import { test } from "./rings.ts";

const SCRIPT = fileURLToPath(
  new URL("../../../examples/11_fenced_resource/fenced_file.sh", import.meta.url),
);

interface Outcome {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs the script, as a command under the lock would. */
async function write(fence: string, ...args: string[]): Promise<Outcome> {
  const { code, stdout, stderr } = await new Deno.Command("sh", {
    args: [SCRIPT, ...args],
    env: { MPCOMM_FENCE: fence },
  }).output();
  const decoder = new TextDecoder();
  return { code, stdout: decoder.decode(stdout), stderr: decoder.decode(stderr) };
}

async function read(path: string): Promise<string> {
  const { code, stdout, stderr } = await write("", path);
  assert.equal(stderr, "");
  assert.equal(code, 0);
  return stdout;
}

test("the fenced file accepts repeated writes from the holder, and from later holders", async () => {
  using folder = new TemporaryFolder();
  const path = `${folder}/text of all`;
  assert.equal(await read(path), "");
  for (
    const [fence, text] of [["5", "first"], ["5", "second"], ["1000000002", "third"]] as const
  ) {
    assert.deepEqual(await write(fence, path, text), { code: 0, stdout: "", stderr: "" });
    assert.equal(await read(path), `${text}\n`);
  }
});

test("the fenced file refuses an earlier holder, and is unchanged", async () => {
  using folder = new TemporaryFolder();
  const path = `${folder}/text of all`;
  await write("1000000002", path, "new");
  for (const old of ["1000000001", "999999999", "9"]) {
    const { code, stderr } = await write(old, path, "old");
    assert.equal(code, 1);
    assert.equal(stderr, `refused: fence ${old}, after 1000000002 was here\n`);
    assert.equal(await read(path), "new\n");
  }
  assert.equal((await write("1000000002", path, "newer")).code, 0);
  assert.equal(await read(path), "newer\n");
});

test("of concurrent writers in any order, the last holder's text stays", async () => {
  using folder = new TemporaryFolder();
  const path = `${folder}/text of all`;
  const fences = [6, 2, 8, 4, 1, 7, 3, 5];
  const outcomes = await Promise.all(
    fences.map((fence) => write(`${fence}`, path, `text ${fence}`)),
  );
  assert.equal(await read(path), "text 8\n");
  assert.equal(outcomes[fences.indexOf(8)]!.code, 0);
  for (const { code, stderr } of outcomes) assert.equal(code, stderr === "" ? 0 : 1);
});

test("a writer that checked before a later holder wrote can't overwrite that text", async () => {
  using folder = new TemporaryFolder();
  const path = `${folder}/text of all`;
  await write("8", path, "later");
  // Its next step, with a fencing number that is stale by now.
  await Deno.writeTextFile(`${path}/draft.1`, "earlier\n");
  await Deno.rename(`${path}/draft.1`, `${path}/7`);
  assert.equal(await read(path), "later\n");
});

test("drafts of killed writers and unrelated files are ignored", async () => {
  using folder = new TemporaryFolder();
  const path = `${folder}/text of all`;
  await write("7", path, "text");
  for (const name of ["draft.1", "9.txt", "09", "9 9"]) {
    await Deno.writeTextFile(`${path}/${name}`, "what");
  }
  assert.equal(await read(path), "text\n");
  assert.equal((await write("8", path, "next")).code, 0);
  assert.equal(await read(path), "next\n");
});

test("without a valid fencing number, nothing is written", async () => {
  using folder = new TemporaryFolder();
  const path = `${folder}/text of all`;
  for (const fence of ["", "0", "-1", "1.5", "x", "1e400", "007", "7\n8", "12345678901234567"]) {
    const { code, stderr } = await write(fence, path, "text");
    assert.equal(code, 2, fence);
    assert.match(stderr, /^usage: .*\n$/);
  }
  assert.equal((await write("1")).code, 2);
  assert.equal((await write("1", path, "text", "more")).code, 2);
  await assert.rejects(Deno.stat(path), Deno.errors.NotFound);
});
