/** The model of a power cut finds each kind of missing sync. */

import assert from "node:assert/strict";
import { syncFolderSync, writeDurably } from "../src/os/durable_file.ts";
import { powerCutTest } from "./power_cut.ts";

powerCutTest("a power cut may undo a write, a name or a removal until its sync", (folder, disk) => {
  Deno.writeTextFileSync(`${folder}/a`, "one");
  assert.deepEqual(disk.atRisk, ["the name a", "the contents of a"]);
  writeDurably(`${folder}/a`, "two");
  assert.deepEqual(disk.atRisk, ["the name a"]);
  syncFolderSync(folder);
  disk.assertDurable();
  Deno.writeTextFileSync(`${folder}/a`, "six");
  assert.throws(() => disk.assertDurable(), /the contents of a/);
  Deno.removeSync(`${folder}/a`);
  assert.deepEqual(disk.atRisk, ["the removal of a"]);
});

powerCutTest("a rename must follow the syncs of its file and of the copies", (folder, disk) => {
  writeDurably(`${folder}/a`, "old");
  Deno.linkSync(`${folder}/a`, `${folder}/kept`);
  Deno.writeTextFileSync(`${folder}/new`, "new");
  Deno.renameSync(`${folder}/new`, `${folder}/a`);
  assert.deepEqual(disk.violations.splice(0), [
    "new was renamed unsynced",
    "a was replaced before the name kept was synced",
  ]);
});
