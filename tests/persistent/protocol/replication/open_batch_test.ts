/** Entries fit the servers' size limit, and no request is split between two. */

import assert from "node:assert/strict";
import type { MemberRecord } from "../../../../src/persistent/protocol/message_log.ts";
import {
  MAX_ID_LENGTH,
  MAX_MEMBERS,
  MAX_PAYLOAD_BYTES,
  MAX_REQUEST_ID_LENGTH,
} from "../../../../src/persistent/protocol/messages.ts";
import {
  type Entry,
  snapshotEntry,
} from "../../../../src/persistent/protocol/replication/entries.ts";
import {
  MAX_ENTRY_BYTES,
  REPLICATION_LIMITS,
} from "../../../../src/persistent/protocol/replication/limits.ts";
import {
  OpenBatch,
  withCopies,
} from "../../../../src/persistent/protocol/replication/open_batch.ts";
import {
  EMPTY_HISTORY,
  MAX_CHANGED_MEMBERS,
} from "../../../../src/persistent/protocol/store_history.ts";
import { encodeEntry } from "../../../../src/persistent/wire/stored_data.ts";

/** Numbers and names that take the most bytes. */
const LARGE = 2 ** 50;
const TERM = `${"n".repeat(40)}-${2 ** 32}`;
const REQUEST = "語".repeat(MAX_REQUEST_ID_LENGTH);

function longId(i: number): string {
  return String.fromCharCode(0x4e00 + i).repeat(MAX_ID_LENGTH);
}

function recordOf(id: string, request: string, host: string, seq = LARGE): MemberRecord {
  return {
    id,
    address: { host, port: 65_535 },
    state: "offline",
    session: request,
    cursor: LARGE,
    offlineSince: LARGE,
    queued: { request, seq },
  };
}

function newBatch(): OpenBatch {
  const batch = new OpenBatch(REPLICATION_LIMITS.entryBytes);
  return batch;
}

/** Returns the number of the message. */
function append(batch: OpenBatch, sender: string, request: string, bytes: number): number {
  const seq = LARGE + 1 + batch.messages.length;
  batch.append({ seq, at: LARGE, sender, payload: new Uint8Array(bytes) }, `${sender} ${request}`);
  return seq;
}

/** Its entries, none of which is too large. */
function entriesOf(batch: OpenBatch): Entry[] {
  const mark = { index: LARGE, lastSeq: LARGE, lastAt: LARGE, time: LARGE, answered: LARGE };
  const entries = batch.toEntries({ ...mark, prunedUpTo: LARGE }, TERM, LARGE);
  for (const entry of entries) {
    const { length } = encodeEntry(entry);
    assert.ok(length <= MAX_ENTRY_BYTES, `${length - MAX_ENTRY_BYTES} bytes too many`);
  }
  return entries;
}

Deno.test("the longest messages with the longest IDs fit, each into an entry of its own", () => {
  const batch = newBatch();
  for (let i = 0; i < 3; i++) append(batch, longId(i), REQUEST, MAX_PAYLOAD_BYTES);
  assert.deepEqual(entriesOf(batch).map(({ lastSeq }) => lastSeq - LARGE), [1, 2, 3]);
});

Deno.test("the longest records of all members fit, after a message of any length", () => {
  for (let bytes = 0; bytes <= MAX_PAYLOAD_BYTES; bytes += MAX_PAYLOAD_BYTES / 8) {
    const batch = newBatch();
    append(batch, longId(0), REQUEST, bytes);
    for (let i = 0; i < MAX_MEMBERS; i++) {
      batch.setMember(longId(i), recordOf(longId(i), REQUEST, "h".repeat(253)));
      batch.cacheReply(`${longId(i)} ${REQUEST}`, LARGE);
    }
    const entries = entriesOf(batch);
    assert.equal(entries.flatMap(({ members }) => members).length, MAX_MEMBERS);
    for (const { members, answers, messages } of entries) {
      assert.equal(answers.length, members.length + messages.length, "cut between two requests");
    }
  }
});

Deno.test("the longest message from a queue is in one entry with the record that says so", () => {
  const batch = newBatch();
  const id = "a".repeat(MAX_ID_LENGTH);
  const request = crypto.randomUUID();
  const seq = append(batch, id, request, MAX_PAYLOAD_BYTES);
  batch.setMember(id, recordOf(id, request, "2001:db8:ffff:ffff:ffff:ffff:ffff:ffff", seq));
  assert.equal(entriesOf(batch).length, 1);
});

Deno.test("a history that changes with every request of a batch takes space only once", () => {
  const batch = new OpenBatch(REPLICATION_LIMITS.entryBytes);
  for (let i = 0; i < 100; i++) batch.saveHistory(TERM, EMPTY_HISTORY);
  assert.equal(entriesOf(batch).length, 1);
});

Deno.test("a snapshot of the longest records fits, with the latest messages that have room", () => {
  const members = Array.from(
    { length: MAX_MEMBERS },
    (_, i) => recordOf(longId(i), REQUEST, "h".repeat(253)),
  );
  const batch = newBatch();
  for (let i = 0; i < 2000; i++) append(batch, "ada", `${i}`, 1000);
  const sources = entriesOf(batch);
  const history = {
    ...EMPTY_HISTORY,
    changed: members.slice(0, MAX_CHANGED_MEMBERS).map(({ id }) => id),
  };
  const state = { ...sources.at(-1)!, store: TERM, history, members };
  const snapshot = withCopies(snapshotEntry(state, TERM, LARGE), sources);
  assert.ok(encodeEntry(snapshot).length <= MAX_ENTRY_BYTES);
  assert.equal(snapshot.messages.at(-1)?.seq, snapshot.lastSeq);
});

Deno.test("only the last entry prunes, and only the first renames", () => {
  const batch = newBatch();
  batch.saveHistory(TERM, EMPTY_HISTORY);
  for (let i = 0; i < 2; i++) append(batch, "ada", `${i}`, REPLICATION_LIMITS.entryBytes / 2);
  batch.prunedUpTo = LARGE + 1;
  const changes = entriesOf(batch).map(({ store, prunedUpTo }) => [store, prunedUpTo - LARGE]);
  assert.deepEqual(changes, [[TERM, 0], [null, 1]]);
});
