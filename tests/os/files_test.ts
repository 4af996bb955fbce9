import assert from "node:assert/strict";
import { overwriteWithRollback, writeChunks } from "../../src/os/files.ts";
import { ioTest } from "../permissions.ts";
import { testWith } from "../requirements.ts";
import { TemporaryFolder } from "../temporary_folder.ts";

ioTest("a failed overwrite restores the file", async () => {
  using dir = new TemporaryFolder();
  const file = `${dir}/page.html`;
  const fail = async () => {
    await Deno.writeTextFile(file, "ne");
    throw new Error("the disk is full");
  };
  await assert.rejects(overwriteWithRollback(file, fail), /the disk is full/);
  await assert.rejects(Deno.stat(file), Deno.errors.NotFound);
  await overwriteWithRollback(file, () => Deno.writeTextFile(file, "old"));
  await assert.rejects(overwriteWithRollback(file, fail), /the disk is full/);
  assert.equal(await Deno.readTextFile(file), "old");
});

testWith("Linux")("Writing in chunks fails on a full disk", async () => {
  using dir = new TemporaryFolder();
  await writeChunks(`${dir}/log`, ["é", new Uint8Array([33])]);
  assert.equal(await Deno.readTextFile(`${dir}/log`), "é!");
  await assert.rejects(writeChunks("/dev/full", ["é"]), { code: "ENOSPC" });
});
