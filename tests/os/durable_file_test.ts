import assert from "node:assert/strict";
import { replaceDurably, syncFolder } from "../../src/os/durable_file.ts";
import { asWindows } from "../as_windows.ts";
import { failFolderSyncs } from "../failing_disk.ts";
import { ioTest } from "../permissions.ts";
import { powerCutTest } from "../power_cut.ts";
import { TemporaryFolder } from "../temporary_folder.ts";

ioTest("a replacement that fails leaves the old file, and no temporary one", () => {
  using folder = new TemporaryFolder();
  const path = `${folder}/state`;
  replaceDurably(path, "old");
  const rename = () => assert.fail("refused");
  for (const isOnlyWriter of [false, true]) {
    assert.throws(() => replaceDurably(path, "new", { isOnlyWriter, rename }), /refused/);
    assert.deepEqual([...Deno.readDirSync(`${folder}`)].map(({ name }) => name), ["state"]);
    assert.equal(Deno.readTextFileSync(path), "old");
  }
});

ioTest("a failed sync of a folder is an error, unless folders can't be synced there", async () => {
  using folder = new TemporaryFolder();
  for (const code of ["EIO", "ENOSPC"]) {
    using _disk = failFolderSyncs(code);
    await assert.rejects(syncFolder(`${folder}`), { code });
    assert.throws(() => replaceDurably(`${folder}/state`, "new"), { code });
  }
  using _disk = failFolderSyncs("EINVAL");
  await syncFolder(`${folder}`);
  replaceDurably(`${folder}/state`, "newer");
  assert.equal(Deno.readTextFileSync(`${folder}/state`), "newer");
});

ioTest("on Windows, a replacement waits for a process that has the file open", () => {
  using _system = asWindows();
  using folder = new TemporaryFolder();
  const { renameSync } = Deno;
  using undo = new DisposableStack();
  undo.defer(() => void (Deno.renameSync = renameSync));
  Deno.renameSync = () => {
    undo.dispose();
    throw Object.assign(new Error("sharing violation"), { code: "EBUSY" });
  };
  replaceDurably(`${folder}/a`, "new");
  assert.equal(Deno.readTextFileSync(`${folder}/a`), "new");
});

powerCutTest("a new or replaced file is durable when the call returns", (folder, disk) => {
  for (const isOnlyWriter of [false, true]) {
    replaceDurably(`${folder}/state`, `${isOnlyWriter}`, { isOnlyWriter });
    disk.assertDurable();
  }
});
