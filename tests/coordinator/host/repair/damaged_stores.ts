/** Stores to damage, and the ways to damage them. */

import { hash } from "node:crypto";
import { gunzipSync } from "node:zlib";
import type { Random } from "../../../../src/base/random.ts";
import { SqliteReader } from "../../../../src/coordinator/host/sqlite/sqlite_reader.ts";
import { PAGE_BYTES } from "../../../../src/os/sqlite_wal.ts";
import { SqliteMessageLog } from "../../../../src/coordinator/host/sqlite/sqlite_message_log.ts";
import type { CachedReply, MemberRecord } from "../../../../src/persistent/protocol/message_log.ts";
import type { Message } from "../../../../src/persistent/protocol/messages.ts";
import type { StoreHistory } from "../../../../src/persistent/protocol/store_history.ts";

const FORMAT_BYTE = 63;

/** All that a coordinator gets from a store. */
export interface Contents {
  readonly store: string;
  readonly history: StoreHistory;
  readonly lastSeq: number;
  readonly members: readonly MemberRecord[];
  readonly messages: readonly Message[];
  readonly answers: readonly CachedReply[];
}

/** Reads a store as a coordinator does. */
export function contentsOf(path: string): Contents {
  using log = SqliteMessageLog.open(path);
  const messages: Message[] = [];
  for (let page = log.read(0, 999, 1e6); page.length > 0;) {
    messages.push(...page);
    page = log.read(page.at(-1)!.seq, 999, 1e6);
  }
  const { store, history, lastSeq } = log;
  const answers = answersOf(path);
  return { store, history, lastSeq, members: [...log.members()], messages, answers };
}

export function answersOf(path: string): CachedReply[] {
  using reader = SqliteReader.open(path);
  return Array.from(reader.answers(), ({ request, seq }) => ({ request, seq }));
}

/** A member that is away. */
export function away(id: string, cursor: number): MemberRecord {
  const address = { host: "127.0.0.1", port: 4000 };
  return { id, address, state: "offline", session: `${id}-session`, cursor, offlineSince: 1000 };
}

/** Commits messages one by one. Every 25th one needs overflow pages. */
export function addMessages(log: SqliteMessageLog, count: number, text = "message"): void {
  for (let seq = log.lastSeq + 1, i = 0; i < count; seq++, i++) {
    const payload = new TextEncoder().encode(`${text} ${seq};`.repeat(seq % 25 === 0 ? 800 : 20));
    log.append({ seq, at: 1000 + seq, sender: "ada", payload }, `ada ${text}-${seq}`);
    log.commit();
  }
}

/**
 * A store with b-trees of two levels, overflow pages, and free pages that hold other messages with the
 * same numbers. It has the messages 11 to 150. Ada has all of them, and Ben needs those above 20.
 */
export function makeStore(path: string, otherMembers = 0): void {
  {
    using log = SqliteMessageLog.open(path);
    addMessages(log, 190, "earlier");
  }
  using log = SqliteMessageLog.open(path, { fresh: true });
  log.saveHistory(log.store, { ...log.history, epochs: [{ id: "first", after: 0 }] });
  addMessages(log, 150);
  log.saveMember({ ...away("ada", 150), queued: { request: "message-150", seq: 150 } });
  log.saveMember(away("ben", 20));
  for (let i = 0; i < otherMembers; i++) log.saveMember(away(`member${i}`, 100));
  log.commit();
  log.prune(10, 0);
  while (log.clean());
}

/** A store that a release wrote. */
export function copyReleasedStore(format: 1 | 2, path: string): void {
  const url = new URL(`../sqlite/store_of_format_${format}.db.gz`, import.meta.url);
  Deno.writeFileSync(path, gunzipSync(Deno.readFileSync(url)));
}

/** The bytes of a damaged file, and what was done to it. */
export type Damage = readonly [name: string, bytes: Uint8Array];

/** Each of these ranges of pages, overwritten with zeros. */
export function* zeroedPages(whole: Uint8Array, count: number, step = 1): Generator<Damage> {
  for (let at = 0; at < whole.length; at += step * PAGE_BYTES) {
    const bytes = whole.slice().fill(0, at, at + count * PAGE_BYTES);
    yield [`${count} pages zeroed from page ${at / PAGE_BYTES + 1}`, bytes];
  }
}

/** The file cut off at lengths that are `step` bytes apart. */
export function* truncations(whole: Uint8Array, step: number): Generator<Damage> {
  for (let length = 0; length < whole.length; length += step) {
    yield [`cut off at byte ${length}`, whole.slice(0, length)];
  }
}

/** Random bytes in random places. Half of them hit the header of a page. */
export function* randomBytes(whole: Uint8Array, random: Random, times: number): Generator<Damage> {
  for (let i = 0; i < times; i++) {
    const page = random.below(i % 3 === 0 ? 8 : whole.length / PAGE_BYTES);
    const at = page * PAGE_BYTES + random.below(i % 2 === 0 ? (page === 0 ? 120 : 20) : PAGE_BYTES);
    const length = Math.min(i % 5 === 0 ? 1 + random.below(500) : 1, whole.length - at);
    const bytes = whole.slice();
    for (let j = 0; j < length; j++) bytes[at + j]! ^= 1 + random.below(255);
    // Another number there is a later format, which is refused.
    bytes[FORMAT_BYTE] = whole[FORMAT_BYTE]!;
    yield [`${length} bytes changed at ${at}, the first to ${bytes[at]}`, bytes];
  }
}

/** A hash of each file in a folder, by its name. */
export function filesIn(folder: string): Map<string, string> {
  const hashOf = (name: string) => hash("sha1", Deno.readFileSync(`${folder}/${name}`));
  return new Map([...Deno.readDirSync(folder)].map(({ name }) => [name, hashOf(name)]));
}
