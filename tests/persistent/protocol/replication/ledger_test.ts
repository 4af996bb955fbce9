import assert from "node:assert/strict";
import {
  emptyEntry,
  type Entry,
  INITIAL_POSITION,
} from "../../../../src/persistent/protocol/replication/entries.ts";
import { Ledger } from "../../../../src/persistent/protocol/replication/ledger.ts";
import { REPLICATION_LIMITS } from "../../../../src/persistent/protocol/replication/limits.ts";

const TERM = "one-1";

/** A ledger of so many entries, a second apart, each with one answer. */
function ledgerOf(entries: number, maxCachedReplies: number): Ledger {
  const checkpoint = { ...INITIAL_POSITION, term: TERM, store: "one", leader: null, members: [] };
  const ledger = new Ledger(checkpoint, { ...REPLICATION_LIMITS, maxCachedReplies }, 1);
  for (let i = 1; i <= entries; i++) {
    const answers = [{ request: `ada ${i}`, seq: i }];
    ledger.apply({ ...emptyEntry(ledger.position, TERM, 1000 * i), answered: i, answers });
  }
  return ledger;
}

Deno.test("a checkpoint leaves out only answers from before a time", () => {
  const ledger = ledgerOf(100, 1024);
  assert.equal(ledger.selectCheckpoint(0)?.index, 0);
  assert.equal(ledger.selectCheckpoint(50_000)?.index, 45);
  assert.equal(ledger.selectCheckpoint(100_001)?.index, 100);
});

Deno.test("a checkpoint leaves out answers that have been evicted", () => {
  const ledger = ledgerOf(100, 16);
  assert.equal(ledger.selectCheckpoint(0)?.index, 84);
  assert.deepEqual([84, 85].map((i) => ledger.findCachedReply(`ada ${i}`)), [undefined, 85]);
});

Deno.test("a follower that has never written a checkpoint has one for the last minutes", () => {
  assert.equal(ledgerOf(10_000, 2 ** 14).selectCheckpoint(9_700_001)?.index, 9700);
});

Deno.test("an entry that doesn't continue the stream isn't the next", () => {
  const ledger = ledgerOf(3, 16);
  const next = emptyEntry(ledger.position, TERM, 0);
  const leader = { name: "two", address: { host: "two", port: 1 }, tdMs: 0 };
  const isNext = (change: Partial<Entry>) => ledger.isContinuedBy({ ...next, ...change });
  assert.deepEqual([{}, { term: "two-1", leader }].map(isNext), [true, true]);
  assert.deepEqual([{ index: 5 }, { lastSeq: 1 }, { term: "two-1" }].map(isNext), [
    false,
    false,
    false,
  ]);
});

Deno.test("the range of replies leaves out evicted ones, and all before a missing entry", () => {
  const ledger = ledgerOf(100, 16);
  const apply = (change: Partial<Entry>) => {
    ledger.apply({ ...emptyEntry(ledger.position, TERM, 0), ...change });
    return ledger.replyRange;
  };
  const answers = (seq: number) => [{ request: `ada ${seq}`, seq }];
  assert.deepEqual(apply({ isSnapshot: true, answers: answers(100) }), { after: 84, upTo: 100 });
  assert.deepEqual(apply({ answered: 103, answers: answers(103) }), { after: 102, upTo: 103 });
  assert.deepEqual(apply({ isSnapshot: true, answers: answers(101) }), { after: 103, upTo: 103 });
  ledger.adopt({ ...ledger.state, answered: 110 });
  assert.deepEqual(ledger.replyRange, { after: 110, upTo: 110 });
});
