import assert from "node:assert/strict";
import {
  emptyEntry,
  type Entry,
  INITIAL_POSITION,
} from "../../../../src/persistent/protocol/replication/entries.ts";
import { EntryStream } from "../../../../src/persistent/protocol/replication/entry_stream.ts";
import { REPLICATION_LIMITS } from "../../../../src/persistent/protocol/replication/limits.ts";

/** How many such entries a stream asks for at once, when it has seen some and wants 400 items. */
function runLengthFor(contents: Partial<Entry>): number {
  const world = { limits: REPLICATION_LIMITS, now: () => 0, reportFailure: () => {} };
  const stream = new EntryStream(world, 400);
  const first = stream.readBatch(1, 1);
  first.next([]);
  assert.ok(first.next([{ ...emptyEntry(INITIAL_POSITION, "term", 0), ...contents }]).done);
  return stream.readBatch(2, 100).next([]).value.length;
}

Deno.test("a read is limited by its messages, or by its answers if those are more", () => {
  const seqs = Array.from({ length: 90 }, (_, i) => i + 1);
  const messages = seqs.map((seq) => ({ seq, at: 0, sender: "ada", payload: new Uint8Array(1) }));
  const answers = seqs.map((seq) => ({ request: `r${seq}`, seq }));
  assert.equal(runLengthFor({ messages }), 4);
  assert.equal(runLengthFor({ messages, answers }), 4);
  assert.equal(runLengthFor({ answers }), 4);
});

Deno.test("a search ignores the positions of entries that a restore has undone", () => {
  const entry = (index: number, lastAt: number) => ({
    ...emptyEntry(INITIAL_POSITION, "term", lastAt),
    index,
    lastAt,
  });
  const readBeforeRestore = (count: number) => {
    const stream = new EntryStream({
      limits: REPLICATION_LIMITS,
      now: () => 0,
      reportFailure: () => {},
    });
    for (let index = 1; index <= count; index++) stream.recordPosition(entry(index, 10));
    return stream;
  };
  const findFirstNew = (stream: EntryStream, last: number) =>
    stream.bisect(({ lastAt }) => lastAt >= 50, last).next([]).value;

  // The stream is restored to its first entry, and another leader writes the next two.
  const follower = readBeforeRestore(2);
  follower.recordPosition(entry(2, 50));
  follower.recordPosition(entry(3, 50));
  assert.equal(findFirstNew(follower, 3), 2);

  // This coordinator writes the next one itself, and had read further than that.
  const leader = readBeforeRestore(6);
  const append = leader.append(entry(2, 50));
  append.next([]);
  assert.equal(append.next([true]).value, true);
  leader.recordPosition(entry(2, 50));
  assert.equal(findFirstNew(leader, 2), 2);
});
