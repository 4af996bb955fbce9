import assert from "node:assert/strict";
import { DiskReserve } from "../../../../src/coordinator/host/sqlite/sqlite_reserve.ts";
import { testWith } from "../../../requirements.ts";
import { TemporaryFolder } from "../../../temporary_folder.ts";

testWith("Linux")("an exceeded quota counts as a full disk", () => {
  using folder = new TemporaryFolder();
  const reserve = new DiskReserve(`${folder}/store.db`);
  assert.equal(reserve.grow(1), null);
  const { prototype } = Deno.FsFile;
  const { writeSync } = prototype;
  using cleanup = new DisposableStack();
  cleanup.defer(() => prototype.writeSync = writeSync);
  prototype.writeSync = () => {
    throw new Error("Disk quota exceeded (os error 122)"); // Deno gives it no `code`.
  };
  assert.equal(reserve.grow(2 ** 20), "disk quota exceeded");
  assert.ok(!reserve.canGrow());
});
