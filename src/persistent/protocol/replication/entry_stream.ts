/**
 * The stream of entries, built on calls that can fail and servers that can lag. It provides appends
 * with a definite outcome, reads, and binary search. Any entry may have been deleted or damaged.
 */

import { findFirstTrue } from "../../../base/binary_search.ts";
import type { Millis } from "../../../base/process.ts";
import { REPLICATION_COVERAGE_POINTS } from "../coverage.ts";
import type { Message } from "../messages.ts";
import { MAX_LOAD_BYTES, MAX_LOAD_MESSAGES } from "../page_cache.ts";
import type { Deletion } from "../store_history.ts";
import { copyPosition, type Entry, type StreamPosition } from "./entries.ts";
import type { ReplicationLimits } from "./limits.ts";
import {
  call,
  FullFailure,
  MissingFailure,
  type StreamBounds,
  StreamFailure,
  type Task,
  tryCall,
} from "./tasks.ts";

/**
 * The maximum number of entries per read. Each can be a megabyte, and a server drops a client that
 * leaves 64 MB unread.
 */
const MAX_READ_ENTRIES = 24;

export interface StreamContext {
  readonly limits: ReplicationLimits;
  /** The host's clock at the latest input. */
  now(): Millis;
  /** Reports why the store is unavailable, or null once it is available again. */
  reportFailure(reason: string | null): void;
}

/** The result of a read: either consecutive messages, or the range that the stream has lost. */
export interface ReadResult {
  readonly messages: readonly Message[];
  readonly missing: Deletion | null;
}

/**
 * Accesses the stream. The methods are tasks, which throw a {@linkcode StreamFailure} once they
 * have retried for as long as the step-down timeout.
 */
export class EntryStream {
  readonly #context: StreamContext;
  readonly #messagesPerRead: number;
  /**
   * The positions of a sample of entries, sorted by index. Recent entries are sampled more densely.
   */
  #positions: StreamPosition[] = [];
  /** Entries before this one are known to be deleted. */
  #firstIndex = 1;
  /** The latest entry that this coordinator has deleted individually. */
  #deletedUpTo = 0;
  /**
   * The indexes that hold another program's messages, and those that a refused append may have used
   * up.
   */
  readonly #foreignIndexes = new Set<number>();
  /** Set if the stream didn't exist at the last `bounds` call. */
  #missingFailure: MissingFailure | null = null;
  #wasDeleted = false;
  /** The number of entries to request in the next read. */
  #entriesPerRead = 2;

  /** @param messagesPerRead The approximate number of messages or cached replies per read. */
  constructor(context: StreamContext, messagesPerRead: number = MAX_LOAD_MESSAGES) {
    this.#context = context;
    this.#messagesPerRead = messagesPerRead;
  }

  /**
   * Whether the servers have reported the stream as missing since the last successful read or
   * append.
   */
  get wasDeleted(): boolean {
    return this.#wasDeleted;
  }

  /** Returns the stream's first and last index, which may be slightly stale. */
  *bounds(): Task<StreamBounds> {
    const bounds = yield* tryCall("bounds", {});
    this.#missingFailure = bounds instanceof MissingFailure ? bounds : null;
    this.#wasDeleted ||= this.#missingFailure !== null;
    if (bounds instanceof StreamFailure) throw bounds;
    this.#firstIndex = Math.max(1, bounds.first);
    this.#positions.splice(0, this.#countWhile(({ index }) => index < this.#firstIndex));
    return bounds;
  }

  /**
   * Appends an entry. Returns false if another coordinator has written in the meantime, or if the
   * stream has lost its tail. The entry may have been stored even if the result is false.
   *
   * Retrying is safe, since only one attempt can find the stream's end at the expected index. If a
   * retry is refused, the entry at that index shows which term wrote it.
   *
   * @throws {FullFailure} Immediately, if the servers are full. Another entry may then take the
   * index.
   */
  *append(entry: Entry, isRefusable = false): Task<boolean> {
    const startedAt = this.#context.now();
    // If this append succeeds, a restore has undone any entries that were read from its index on.
    while ((this.#positions.at(-1)?.index ?? 0) >= entry.index) this.#positions.pop();
    // A term's first entry is a snapshot, which doesn't depend on the previous entry.
    const needsPrevious = entry.leader === null && entry.index - 1 > this.#deletedUpTo;
    for (let isInDoubt = false;; isInDoubt = true) {
      const outcome = yield* tryCall("append", { entry, needsPrevious, isRefusable });
      if (outcome instanceof MissingFailure) throw outcome;
      if (outcome instanceof FullFailure) {
        if (isInDoubt) return false;
        this.#foreignIndexes.add(entry.index);
        throw outcome;
      }
      if (typeof outcome === "boolean" && (outcome || !isInDoubt)) return outcome;
      const storedEntry = outcome === false
        ? yield* tryCall("get", { index: entry.index })
        : outcome;
      if (storedEntry === null && !(yield* this.#mayHaveEntry(entry.index - 1))) return false;
      if (storedEntry === null || storedEntry instanceof StreamFailure) {
        yield* this.#waitToRetry(storedEntry ?? missingEntryFailure(entry.index), startedAt);
        continue;
      }
      const isOwnEntry = typeof storedEntry === "object" && storedEntry.term === entry.term;
      if (isOwnEntry) REPLICATION_COVERAGE_POINTS.appendAckLost.hit();
      return isOwnEntry;
    }
  }

  *#mayHaveEntry(index: number): Task<boolean> {
    const bounds = yield* tryCall("bounds", {});
    if (bounds instanceof StreamFailure) return true;
    return bounds.first <= Math.max(1, index) && index <= bounds.last && bounds.holes === 0;
  }

  /** Deletes entries, if they exist. */
  *delete(indexes: readonly number[]): Task<void> {
    this.#deletedUpTo = Math.max(this.#deletedUpTo, ...indexes);
    const startedAt = this.#context.now();
    for (const index of indexes) {
      for (let outcome; (outcome = yield* tryCall("delete", { index })) !== null;) {
        yield* this.#waitToRetry(outcome, startedAt);
      }
    }
  }

  /**
   * Reads an entry that has been appended. Returns null if it has since been deleted or damaged.
   */
  get(index: number): Task<Entry | null> {
    return this.readNext(index, index);
  }

  /** Reads the first remaining entry from `from` to `last`, or returns null if none remains. */
  *readNext(from: number, last: number): Task<Entry | null> {
    let startedAt = this.#context.now();
    for (let index = Math.max(from, this.#firstIndex); index <= last;) {
      const outcome = yield* tryCall("get", { index });
      if (isEntry(outcome)) return this.recordPosition(outcome);
      if (outcome === "foreign") this.#foreignIndexes.add(index);
      let nextIndex = typeof outcome === "string" ? index + 1 : index;
      if (outcome === null) nextIndex = yield* this.skipDeleted(index, startedAt);
      if (nextIndex > index) {
        index = nextIndex;
        startedAt = this.#context.now();
      } else {
        yield* this.#waitToRetry(
          outcome instanceof StreamFailure ? outcome : missingEntryFailure(index),
          startedAt,
        );
      }
    }
    return null;
  }

  /**
   * Returns the index to try next when a server doesn't have an entry. Returns the same index if
   * the server may be lagging.
   *
   * @param startedAt When the entry was first requested.
   */
  protected *skipDeleted(index: number, startedAt: Millis): Task<number> {
    const { last, holes } = yield* this.bounds();
    if (index < this.#firstIndex) return this.#firstIndex;
    // A server that can't read a disk block may still count the entries in that block.
    const isOverdue = this.#context.now() - startedAt >= this.#context.limits.leaderTimeoutMs;
    if (index > last || holes === 0 && !isOverdue) return index;
    return (yield* call("locate", { index })) ?? index + 1;
  }

  /** Whether all indexes from `from` to `last` are known never to have had an entry. */
  isForeign(from: number, last: number): boolean {
    while (from <= last && this.#foreignIndexes.has(from)) from++;
    return from > last;
  }

  /**
   * Reads the next few remaining entries from `from` to `last`. The result is empty if none
   * remains.
   */
  *readBatch(from: number, last: number): Task<Entry[]> {
    from = Math.max(from, this.#firstIndex);
    if (from > last) return [];
    const length = Math.min(this.#entriesPerRead, last - from + 1);
    const outcomes = yield Array.from({ length }, (_, i) => ({ type: "get", index: from + i }));
    const entries: Entry[] = [];
    let readBudgetFraction = 0;
    for (const [i, outcome] of outcomes.entries()) {
      if (from + i <= (entries.at(-1)?.index ?? 0)) continue; // Skipped as deleted.
      const entry = isEntry(outcome)
        ? this.recordPosition(outcome)
        : yield* this.readNext(from + i, last);
      if (entry === null) break;
      entries.push(entry);
      // Entries written by a store copy have cached replies without the corresponding messages.
      readBudgetFraction += Math.max(0, entry.answers.length - entry.messages.length) /
        this.#messagesPerRead;
      for (const { payload } of entry.messages) {
        readBudgetFraction += Math.max(payload.length / MAX_LOAD_BYTES, 1 / this.#messagesPerRead);
      }
    }
    this.#entriesPerRead = Math.max(
      1,
      Math.min(MAX_READ_ENTRIES, Math.floor(length / readBudgetFraction) || 1),
    );
    return entries;
  }

  /** Reads the messages that follow `after`, which must be less than `end.lastSeq`. */
  *messagesAfter(after: number, end: StreamPosition): Task<ReadResult> {
    const hasLaterMessages = (position: StreamPosition) => position.lastSeq > after;
    // A member that is catching up usually needs the entries right after those that were last read
    // for it.
    const previousIndex = this.#findEntryEndingWith(after);
    let entries = previousIndex === undefined
      ? []
      : yield* this.readBatch(previousIndex + 1, end.index);
    if (!entries.some(hasLaterMessages)) {
      entries = yield* this.readBatch(yield* this.bisect(hasLaterMessages, end.index), end.index);
    }
    const messages: Message[] = [];
    for (const entry of entries.filter(hasLaterMessages)) {
      const previousSeq = entry.lastSeq - entry.messages.length;
      if (previousSeq > after + messages.length) {
        if (messages.length > 0) break;
        return { messages, missing: { first: after + 1, last: previousSeq } };
      }
      for (const message of entry.messages) {
        if (message.seq > after + messages.length) messages.push(message);
      }
    }
    const missing = messages.length > 0 ? null : { first: after + 1, last: end.lastSeq };
    return { messages, missing };
  }

  /**
   * Returns the messages that are missing right before the entry that `readNext(from)` has found.
   * Returns null if there are none, or if that read has skipped nothing.
   */
  *missingBefore({ index, lastSeq, messages }: Entry, from: number): Task<Deletion | null> {
    if (index === from && index > this.#firstIndex) return null;
    let previous: Entry | null = null;
    while (previous === null && --index >= this.#firstIndex) previous = yield* this.get(index);
    const missing = { first: (previous?.lastSeq ?? 0) + 1, last: lastSeq - messages.length };
    return missing.first <= missing.last ? missing : null;
  }

  /**
   * Finds by binary search the index from which all remaining entries satisfy `hasReached`. The
   * entry at index `last` must satisfy the predicate.
   */
  *bisect(hasReached: (position: StreamPosition) => boolean, last: number): Task<number> {
    const leadingCount = this.#countWhile((position) => !hasReached(position));
    let low = this.#positions[leadingCount - 1]?.index ?? 0;
    let high = Math.min(last, this.#positions[leadingCount]?.index ?? last);
    for (;;) {
      low = Math.max(low, this.#firstIndex - 1);
      if (high <= low + 1) return low + 1;
      REPLICATION_COVERAGE_POINTS.bisected.hit();
      const middle = Math.floor((low + high) / 2);
      const entry = yield* this.readNext(middle, high - 1);
      if (entry === null || hasReached(entry)) high = middle;
      else low = entry.index;
    }
  }

  /** Returns the index of the latest known entry that ends with message `seq`, if any. */
  #findEntryEndingWith(seq: number): number | undefined {
    const position = this.#positions[this.#countWhile(({ lastSeq }) => lastSeq <= seq) - 1];
    return position?.lastSeq === seq ? position.index : undefined;
  }

  /** Records the position of an entry that is in the stream. */
  recordPosition(entry: Entry): Entry {
    this.#wasDeleted = false;
    if (this.#foreignIndexes.size > 0) this.#foreignIndexes.delete(entry.index);
    if (this.#positions.length >= this.#context.limits.maxCachedPositions) {
      this.#positions = this.#positions.filter((_, i) => i % 2 === 0);
    }
    const insertAt = this.#countWhile(({ index }) => index < entry.index);
    // After a restore, another entry may have the index of one that was read before.
    const replacedCount = this.#positions[insertAt]?.index === entry.index ? 1 : 0;
    this.#positions.splice(insertAt, replacedCount, copyPosition(entry));
    return entry;
  }

  /** Returns the number of leading positions that satisfy a predicate. */
  #countWhile(predicate: (position: StreamPosition) => boolean): number {
    return findFirstTrue(this.#positions.length, (i) => !predicate(this.#positions[i]!));
  }

  *#waitToRetry(failure: StreamFailure, startedAt: Millis): Task<void> {
    const { stepDownTimeoutMs: failureTimeoutMs, retryMs, leaderTimeoutMs } = this.#context.limits;
    const waitedMs = this.#context.now() - startedAt;
    if (this.#missingFailure !== null || waitedMs >= failureTimeoutMs) {
      throw this.#missingFailure ?? failure;
    }
    if (waitedMs >= leaderTimeoutMs) this.#context.reportFailure(failure.message);
    yield* call("pause", { ms: retryMs });
  }
}

function isEntry(outcome: unknown): outcome is Entry {
  return typeof outcome === "object" && outcome !== null && !(outcome instanceof StreamFailure);
}

function missingEntryFailure(index: number): StreamFailure {
  return new StreamFailure(`the servers don't have entry ${index} of the stream`);
}
