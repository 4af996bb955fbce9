import assert from "node:assert/strict";
import { readSeq } from "../../../../src/member/protocol/durable/log_entry.ts";
import { stepUntil } from "../../../bounded_loops.ts";
import { longTest } from "../../../effort.ts";
import { Scene } from "./scene.ts";

longTest("a member keeps a backup's data through later snapshots, until it is closed", () => {
  const scene = new Scene({ logBytes: 2000 });
  scene.start("abc");
  const { disk } = scene.server("a");
  const sendUntilSnapshot = () => {
    const index = disk.synced.state!.snapshot?.index;
    stepUntil(() => disk.synced.state!.snapshot?.index !== index, () => scene.send("b"));
  };
  sendUntilSnapshot();
  scene.send("b");
  const group = scene.process("a").group!;
  const { position } = group;
  const [cursor, abandoned] = [group.openBackup()!, group.openBackup()!];
  abandoned.close();
  for (let i = 0; i < 3; i++) sendUntilSnapshot();

  let sizeBytes = 0;
  const seqs: number[] = [];
  for (let part = cursor.read(); part !== null; part = cursor.read()) {
    if (part.type === "snapshot") sizeBytes += part.bytes.length;
    if (part.type === "log") seqs.push(...part.entries.map(readSeq));
  }
  const snapshot = cursor.header.snapshot!;
  assert.equal(sizeBytes, snapshot.sizeBytes);
  assert.deepEqual([seqs[0], seqs.at(-1)], [snapshot.index + 1, position]);
  cursor.close();
  scene.run();
  assert.ok(disk.synced.firstIndex > position + 1);
});

Deno.test("a backup waits for a snapshot, but not for a program that never answers", () => {
  const scene = new Scene();
  scene.start("abc");
  scene.process("b").program.requestSnapshot = () => {};
  scene.send("a", 3);
  const snapshotIndices = [..."ab"].map((name) => {
    const process = scene.process(name);
    stepUntil(() => !process.group!.prepareBackup(3, process.now), () => scene.run(500));
    return process.group!.openBackup()!.header.snapshot?.index;
  });
  assert.deepEqual(snapshotIndices, [3, undefined]);
});

Deno.test("a backup leaves out what only some members have stored", () => {
  const scene = new Scene();
  scene.start("abc");
  scene.send("a");
  const group = scene.process("a").group!;
  scene.process("a").program.send();
  stepUntil(() => group.position >= 2, () => scene.time.step());
  assert.equal(group.openBackup()!.header.lastIndex, 1);
});
