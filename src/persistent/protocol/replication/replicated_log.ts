/**
 * Adapts a replicated store to the leader's `MessageLog` interface.
 *
 * The coordinator expects its store to be synchronous. Every operation that needs the servers is
 * therefore a task that the term runs in advance: `write` before the commit, `lookUpTime` before the td
 * rule is applied, and `load` after a cache miss.
 */

import { assert } from "../../../base/assert.ts";
import type { Millis } from "../../../base/process.ts";
import { REPLICATION_COVERAGE_POINTS } from "../coverage.ts";
import type { MemberRecord, MessageLog, ReplyRange } from "../message_log.ts";
import type { MemberId, Message } from "../messages.ts";
import { PageCache } from "../page_cache.ts";
import {
  type Deletion,
  isDeletionRecorded,
  recordDeletion,
  type StoreHistory,
} from "../store_history.ts";
import type { Entry } from "./entries.ts";
import type { EntryStream } from "./entry_stream.ts";
import type { Ledger } from "./ledger.ts";
import { OpenBatch } from "./open_batch.ts";
import type { StoreSpace } from "./store_space.ts";
import type { Task } from "./tasks.ts";

/** A cached lookup: `seq` is the first message at or after any time from `from` to `to`. */
interface TimeLookup {
  readonly from: Millis;
  readonly to: Millis;
  readonly seq: number;
}

/** The number of cached lookups: one for a request, one for pruning, and some spare. */
const MAX_LOOKUPS = 4;

/** The log of one term. */
export class ReplicatedLog implements MessageLog {
  /** The `after` arguments of the reads that missed the cache, oldest first. */
  readonly cacheMisses = new Set<number>();
  readonly #ledger: Ledger;
  readonly #stream: EntryStream;
  readonly #space: StoreSpace;
  readonly #term: string;
  readonly #entryBytes: number;
  readonly #pageCache = new PageCache();
  #lookups: TimeLookup[] = [];
  #batch: OpenBatch;
  #pruneRepliesBefore: Millis = 0;
  /** Missing messages that aren't recorded in the history yet. */
  #unrecordedDeletions: Deletion[] = [];
  /** The argument of the pending `requestSnapshot` call, or null if no snapshot is due. */
  #snapshotCopyBeforeIndex: number | null = null;

  /** Creates the log for the term that the ledger's latest entry started. */
  constructor(ledger: Ledger, stream: EntryStream, space: StoreSpace, entryBytes: number) {
    this.#ledger = ledger;
    this.#stream = stream;
    this.#term = ledger.term;
    this.#space = space;
    this.#entryBytes = entryBytes;
    this.#batch = new OpenBatch(entryBytes);
  }

  get store(): string {
    return this.#identity.store;
  }

  get history(): StoreHistory {
    return this.#identity.history;
  }

  get #identity(): Pick<Ledger, "store" | "history"> {
    return this.#batch.identity ?? this.#ledger;
  }

  get lastSeq(): number {
    return this.#ledger.position.lastSeq + this.#batch.messages.length;
  }

  get lastAt(): Millis {
    return this.#batch.messages.at(-1)?.at ?? this.#ledger.position.lastAt;
  }

  /** The number of messages that members may still need. */
  get kept(): number {
    const { lastSeq, prunedUpTo } = this.#ledger.position;
    return lastSeq - prunedUpTo;
  }

  /** Cached replies older than this are no longer needed. */
  get pruneRepliesBefore(): Millis {
    return this.#pruneRepliesBefore;
  }

  /** Whether there are changes that `write` hasn't taken yet. */
  get hasOpenBatch(): boolean {
    return this.#batch.hasChanges(this.#ledger.position);
  }

  /** Whether a write is due even without input. */
  get isWriteDue(): boolean {
    return this.#snapshotCopyBeforeIndex !== null || this.#unrecordedDeletions.length > 0 ||
      this.#space.isCheckDue;
  }

  // --- writing

  /**
   * Makes the next write end with a snapshot entry.
   *
   * @param copyBeforeIndex The snapshot gets copies of the latest cached replies in the entries
   * before this index.
   */
  requestSnapshot(copyBeforeIndex = 0): void {
    this.#snapshotCopyBeforeIndex = Math.max(copyBeforeIndex, this.#snapshotCopyBeforeIndex ?? 0);
  }

  /**
   * Records the missing messages in the history, and returns them. Call this only during a turn:
   * between turns, the method would overlook the history in a batch that is being written.
   */
  recordMissing(): Deletion[] {
    const recorded: Deletion[] = [];
    for (const missing of this.#unrecordedDeletions.splice(0)) {
      const { last } = missing;
      const first = Math.max(missing.first, this.#ledger.position.prunedUpTo + 1);
      if (first > last || isDeletionRecorded(this.history, { first, last })) continue;
      REPLICATION_COVERAGE_POINTS.deletionRecorded.hit();
      recordDeletion(this, { first, last });
      recorded.push({ first, last });
    }
    return recorded;
  }

  saveHistory(store: string, history: StoreHistory): void {
    this.#batch.saveHistory(store, history);
  }

  reserveSpace(payloadBytes: number): string | null {
    return this.#space.allocate(payloadBytes);
  }

  append(message: Message, request: string): void {
    this.#batch.append(message, request);
  }

  cacheReply(request: string, seq: number): void {
    this.#batch.cacheReply(request, seq);
  }

  saveMember(record: MemberRecord): void {
    this.#batch.setMember(record.id, record);
  }

  removeMember(id: MemberId): void {
    this.#batch.setMember(id, null);
  }

  /** The latest message is never pruned, as in a file store. */
  prune(upTo: number, repliesBefore: Millis): void {
    this.#batch.prunedUpTo = Math.min(upTo, this.lastSeq - 1);
    this.#pruneRepliesBefore = repliesBefore;
  }

  /**
   * Appends the open batch to the stream. If this throws, for example because another coordinator
   * has taken over, any prefix of the batch may be stored, and this log can no longer be used.
   *
   * @param isForced Whether to write even an empty batch, which proves that this coordinator is
   * still the leader.
   */
  *write(time: Millis, isForced: boolean): Task<void> {
    const { position, term } = this.#ledger;
    assert(term === this.#term, "a leader writes only in its own term");
    if (isForced || this.hasOpenBatch) {
      if (this.#batch.isSplit) REPLICATION_COVERAGE_POINTS.batchSplit.hit();
      const entries = this.#batch.toEntries(position, this.#term, time);
      this.#batch = new OpenBatch(this.#entryBytes);
      for (const entry of entries) yield* this.#space.append(entry);
    }
    const copyBeforeIndex = this.#snapshotCopyBeforeIndex;
    if (copyBeforeIndex === null) return;
    this.#snapshotCopyBeforeIndex = null;
    const sources = this.#ledger.recentEntries.filter(({ index }) => index < copyBeforeIndex);
    yield* this.#space.appendSnapshot(sources, this.#entryBytes);
  }

  commit(): void {
    // `write` has already made the batch durable.
  }

  // --- reading

  get replyRange(): ReplyRange {
    return this.#ledger.replyRange;
  }

  findCachedReply(request: string): number | undefined {
    return this.#batch.findCachedReply(request) ?? this.#ledger.findCachedReply(request);
  }

  /**
   * Returns the members as of the latest entry. That suffices, because the coordinator only calls
   * this at startup.
   */
  members(): Iterable<MemberRecord> {
    return this.#ledger.members();
  }

  /** Returns only committed messages that are cached. */
  read(after: number, maxMessages: number, maxBytes: number): readonly Message[] {
    const { lastSeq, prunedUpTo } = this.#ledger.position;
    const from = Math.max(after, prunedUpTo);
    const messages = this.#pageCache.messagesAfter(from, maxMessages, maxBytes);
    const isMiss = messages === null && from < lastSeq &&
      !isDeletionRecorded(this.history, { first: from + 1, last: from + 1 });
    if (isMiss) this.cacheMisses.add(from);
    return messages ?? [];
  }

  /** Fetches the messages after `after`, unless they are cached or pruned. */
  *load(after: number): Task<void> {
    const { position } = this.#ledger;
    if (after < position.prunedUpTo || after >= position.lastSeq) return;
    if (this.#pageCache.messagesAfter(after, 1, 0) !== null) return;
    const { messages, missing } = yield* this.#stream.messagesAfter(after, position);
    if (missing === null) this.#pageCache.add(messages);
    else this.#unrecordedDeletions.push(missing);
  }

  /** Checks whether the oldest messages that members may need are missing. */
  *checkOldest(): Task<void> {
    const oldest = yield* this.#stream.readNext(1, this.#ledger.position.index);
    if (oldest !== null) yield* this.#checkMissingBefore(oldest, 1);
  }

  *#checkMissingBefore(entry: Entry, from: number): Task<void> {
    const missing = yield* this.#stream.missingBefore(entry, from);
    if (missing === null || missing.last <= this.#ledger.position.prunedUpTo) return;
    this.#unrecordedDeletions.push(missing);
  }

  firstSince(at: Millis): number {
    const { lastSeq, lastAt, prunedUpTo } = this.#ledger.position;
    if (lastSeq === 0 || at > lastAt) {
      return this.#batch.messages.find((message) => message.at >= at)?.seq ?? this.lastSeq + 1;
    }
    const earlierLookups = this.#lookups.filter(({ from }) => from <= at);
    return Math.max(prunedUpTo + 1, ...earlierLookups.map(({ seq }) => seq));
  }

  /** Finds the first message at or after `at`, so that `firstSince` is exact for that time. */
  *lookUpTime(at: Millis): Task<void> {
    const { index, lastSeq, lastAt } = this.#ledger.position;
    if (lastSeq === 0 || at > lastAt) return;
    let lookup = this.#lookups.find(({ from, to }) => from <= at && at <= to);
    if (lookup === undefined) {
      const startIndex = yield* this.#stream.bisect((position) => position.lastAt >= at, index);
      const entry = yield* this.#stream.readNext(startIndex, index);
      if (entry === null) return; // The stream has lost its tail, so the next append will be refused.
      // A member that resumes here must be notified of lost messages that it would have received.
      yield* this.#checkMissingBefore(entry, startIndex);
      const message = entry.messages.find((message) => message.at >= at);
      // If no message matches, the matching message was in a deleted entry.
      lookup = { from: at, to: message?.at ?? at, seq: message?.seq ?? entry.lastSeq + 1 };
    }
    const otherLookups = this.#lookups.filter((other) => other !== lookup);
    this.#lookups = [lookup, ...otherLookups.slice(0, MAX_LOOKUPS - 1)];
  }
}
