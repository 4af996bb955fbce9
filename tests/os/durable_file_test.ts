import assert from "node:assert/strict";
import { replaceDurably, syncFolder } from "../../src/os/durable_file.ts";
import { asWindows } from "../as_windows.ts";
import { failFolderSyncs } from "../failing_disk.ts";
import { ioTest } from "../permissions.ts";
import { powerCutTest } from "../power_cut.ts";
import { testWith } from "../requirements.ts";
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

testWith("POSIX files")("a new file is private, and a replaced one keeps its mode", () => {
  using folder = new TemporaryFolder();
  const path = `${folder}/state`;
  const modeOf = () => Deno.statSync(path).mode! & 0o777;
  Deno.writeTextFileSync(`${folder}/.state.new`, "left by a crash", { mode: 0o666 });
  replaceDurably(path, "first", { isOnlyWriter: true });
  assert.equal(modeOf(), 0o600);
  for (const mode of [0o600, 0o666]) {
    Deno.chmodSync(path, mode);
    replaceDurably(path, "later", { newFileMode: 0o644 });
    assert.equal(modeOf(), mode);
  }
  replaceDurably(path, "secret", { mode: 0o600 });
  assert.equal(modeOf(), 0o600);
});

testWith("root")("a file that root replaces keeps its owner and group", () => {
  using folder = new TemporaryFolder();
  const path = `${folder}/state`;
  replaceDurably(path, "old");
  Deno.chownSync(path, 1234, 5678);
  replaceDurably(path, "new");
  const { uid, gid } = Deno.statSync(path);
  assert.deepEqual([uid, gid], [1234, 5678]);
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
