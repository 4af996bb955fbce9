import assert from "node:assert/strict";
import { CaptureFile } from "../../../../src/tester/host/sockets/switch/capture_file.ts";
import { ioTest } from "../../../permissions.ts";
import { TemporaryFolder } from "../../../temporary_folder.ts";

ioTest("a capture replaces its file, and ends before the first packet beyond its limit", () => {
  using folder = new TemporaryFolder();
  const path = `${folder}/a.pcap`;
  Deno.writeTextFileSync(path, "old");
  const capture = new CaptureFile(path, 100_500);
  for (let i = 0; i < 100; i++) capture.add(new Uint8Array(984), 2000.5);
  assert.equal(capture.hitLimit, false);
  capture.add(new Uint8Array(984), 3000);
  capture.add(new Uint8Array(20), 3000);
  capture.flush();
  assert.equal(capture.hitLimit, true);
  const bytes = Deno.readFileSync(path);
  assert.equal(bytes.length, 100_024);
  assert.deepEqual([...new Uint32Array(bytes.buffer, 99_024, 4)], [2, 500, 984, 984]);
});

ioTest("a capture that can't be created fails before the first packet", () => {
  using folder = new TemporaryFolder();
  assert.throws(() => new CaptureFile(`${folder}/no/a.pcap`), /Cannot write .*: no such file/);
});
