/**
 * An in-memory message log for tests and the simulator. It can drop its open batch, as a store does
 * in a crash, and can be made to fail.
 */

import { findFirstTrue } from "../../base/binary_search.ts";
import type { Millis } from "../../base/process.ts";
import type { MemberRecord, MessageLog, ReplyRange } from "./message_log.ts";
import type { MemberId, Message } from "./messages.ts";
import { EMPTY_HISTORY, type StoreHistory } from "./store_history.ts";

interface ReplyRecord {
  readonly number: number;
  readonly seq: number;
  readonly at: Millis;
}

/** A message log that survives a simulated restart of its coordinator. */
export class MemoryMessageLog implements MessageLog {
  store: string;
  history: StoreHistory = EMPTY_HISTORY;
  /** If not null, commits fail with this reason. */
  failure: string | null = null;
  /** Consecutive messages, starting at sequence number `#firstSeq`. */
  #messages: Message[] = [];
  #firstSeq = 1;
  #lastAt: Millis = 0;
  #cachedReplies = new Map<string, ReplyRecord>();
  /** Includes the open batch. */
  #replyCount = 0;
  #replyRange: ReplyRange = { after: 0, upTo: 0 };
  #members = new Map<MemberId, MemberRecord>();
  /** The undo log of the open batch, applied in reverse order. */
  #undoLog: (() => void)[] = [];
  /** What to prune when the batch is committed. */
  #pruneUpTo = 0;
  #pruneRepliesBefore: Millis = 0;

  constructor(store: string) {
    this.store = store;
  }

  get lastSeq(): number {
    return this.#firstSeq + this.#messages.length - 1;
  }

  get lastAt(): Millis {
    return this.#lastAt;
  }

  get replyRange(): ReplyRange {
    return this.#replyRange;
  }

  saveHistory(store: string, history: StoreHistory): void {
    const previous = { store: this.store, history: this.history };
    this.#undoLog.push(() => Object.assign(this, previous));
    this.store = store;
    this.history = history;
  }

  append(message: Message, request: string): void {
    const previousLastAt = this.#lastAt;
    this.#messages.push(message);
    this.#lastAt = message.at;
    this.#undoLog.push(() => {
      this.#messages.pop();
      this.#lastAt = previousLastAt;
    });
    this.cacheReply(request, message.seq, message.at);
  }

  cacheReply(request: string, seq: number, at: Millis): void {
    const number = ++this.#replyCount;
    setWithUndo(this.#cachedReplies, request, { number, seq, at }, this.#undoLog);
  }

  findCachedReply(request: string): number | undefined {
    return this.#cachedReplies.get(request)?.seq;
  }

  read(after: number, maxMessages: number, maxBytes: number): Message[] {
    const start = Math.max(0, after + 1 - this.#firstSeq);
    let end = start;
    let bytes = 0;
    while (end < this.#messages.length && end - start < Math.max(1, maxMessages)) {
      bytes += this.#messages[end]!.payload.length;
      if (bytes > maxBytes && end > start) break;
      end++;
    }
    return this.#messages.slice(start, end);
  }

  firstSince(at: Millis): number {
    const messages = this.#messages;
    return this.#firstSeq + findFirstTrue(messages.length, (i) => messages[i]!.at >= at);
  }

  members(): Iterable<MemberRecord> {
    return this.#members.values();
  }

  saveMember(record: MemberRecord): void {
    setWithUndo(this.#members, record.id, record, this.#undoLog);
  }

  removeMember(id: MemberId): void {
    setWithUndo(this.#members, id, undefined, this.#undoLog);
  }

  prune(upTo: number, repliesBefore: Millis): void {
    this.#pruneUpTo = Math.min(upTo, this.lastSeq);
    this.#pruneRepliesBefore = repliesBefore;
  }

  commit(): void {
    if (this.failure !== null) {
      this.rollBack();
      throw new Error(this.failure);
    }
    this.#undoLog = [];
    this.#replyRange = { after: this.#replyRange.after, upTo: this.#replyCount };
    this.#prune();
  }

  /** Replaces the contents with those of another log. Neither log may have an open batch. */
  copyFrom(other: MemoryMessageLog): void {
    this.store = other.store;
    this.history = other.history;
    this.#messages = [...other.#messages];
    this.#firstSeq = other.#firstSeq;
    this.#lastAt = other.#lastAt;
    this.#cachedReplies = new Map(other.#cachedReplies);
    this.#replyCount = other.#replyCount;
    this.#replyRange = other.#replyRange;
    this.#members = new Map(other.#members);
    this.#pruneUpTo = this.#pruneRepliesBefore = 0;
  }

  /** Drops the open batch. */
  rollBack(): void {
    for (const undo of this.#undoLog.reverse()) undo();
    this.#replyCount = this.#replyRange.upTo;
    this.#undoLog = [];
    this.#pruneUpTo = this.#pruneRepliesBefore = 0;
  }

  #prune(): void {
    const prunedCount = this.#pruneUpTo + 1 - this.#firstSeq;
    if (prunedCount > 0) {
      this.#messages.splice(0, prunedCount);
      this.#firstSeq += prunedCount;
    }
    if (this.#pruneRepliesBefore === 0) return;
    for (const [request, { number, at }] of this.#cachedReplies) {
      if (at >= this.#pruneRepliesBefore) continue;
      this.#cachedReplies.delete(request);
      if (number > this.#replyRange.after) {
        this.#replyRange = { after: number, upTo: this.#replyCount };
      }
    }
    this.#pruneRepliesBefore = 0;
  }
}

/** Sets or removes the value of a key, and records how to undo that. */
function setWithUndo<K, V>(
  map: Map<K, V>,
  key: K,
  value: V | undefined,
  undoLog: (() => void)[],
): void {
  const previous = map.get(key);
  undoLog.push(() => previous === undefined ? map.delete(key) : map.set(key, previous));
  if (value === undefined) map.delete(key);
  else map.set(key, value);
}
