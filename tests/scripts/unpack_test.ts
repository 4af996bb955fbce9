import assert from "node:assert/strict";
import { gunzipSync } from "node:zlib";
import { packProgram } from "../../scripts/packed_program.ts";
import { canRun, testWith } from "../requirements.ts";
import { TemporaryFolder } from "../temporary_folder.ts";

const test = testWith("strace", canRun("strace", "true"));
const NAMES = ["a.js", "b.js", "mpcomm.js"];

/** Unpacks three modules with these faults of strace, and returns its syncs and renames in order. */
async function unpack(...faults: string[]) {
  using work = new TemporaryFolder();
  using target = new TemporaryFolder();
  for (const name of NAMES) Deno.writeTextFileSync(`${work}/${name}`, name);
  Deno.writeFileSync(`${work}/unpack.mjs`, gunzipSync((await packProgram(`${work}`)).gzip));
  const options = ["--trace=/sync|rename", ...faults.map((fault) => `--inject=${fault}`)];
  const { code, stderr } = await new Deno.Command("strace", {
    args: [...options, Deno.execPath(), "run", "-A", `${work}/unpack.mjs`, `${target}`],
    env: { DENO_DIR: "/dev/null/none" }, // Deno would sync its own cache.
  }).output();
  const calls = new TextDecoder().decode(stderr).match(/^(?:\w*sync\w*|rename)/gm)?.join(" ");
  const names = Array.from(Deno.readDirSync(`${target}`), ({ name }) => name).sort();
  return { code, calls, names };
}

test("one sync covers all modules, before any has its name", async () => {
  assert.deepEqual(await unpack(), { code: 0, calls: "syncfs rename rename rename", names: NAMES });
});

test("without syncfs each module is synced, and the full sync may be unsupported", async () => {
  assert.deepEqual(await unpack("syncfs:error=ENOSYS", "fsync:error=ENOTTY:when=4"), {
    code: 0,
    calls: "syncfs fsync fsync fsync fsync rename rename rename",
    names: NAMES,
  });
});

test("a failed sync leaves no module", async () => {
  for (const failing of [2, 4]) {
    const { code, names } = await unpack("syncfs:error=EIO", `fsync:error=EIO:when=${failing}`);
    assert.deepEqual([code, names], [1, []]);
  }
});
