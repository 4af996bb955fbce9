/**
 * Keeps a replicated store usable when its servers are full.
 *
 * Joining, leaving and even deleting messages all require an append first. Messages are therefore
 * only accepted while the stream has a **reserve** of padding entries, which are deleted when the
 * servers refuse a write. A server accepts one entry beyond its storage limit, so the reserve must
 * be larger than any entry.
 *
 * For a while after a refused write, the leader accepts messages only after it has written extra
 * padding to test that they fit. It also compacts the stream without waiting for the stored replies
 * to expire.
 *
 * The reserve can't be in the bucket, which doesn't count towards the stream's `max_bytes`. Nor can
 * the leader reply without an entry, since a deposed leader could do that too. Padding doesn't help
 * against `max_msgs`, so the host keeps spare entries below that limit (`stream_admin.ts`).
 */

import { assert } from "../../../base/assert.ts";
import type { Millis } from "../../../base/process.ts";
import { REPLICATION_COVERAGE_POINTS } from "../coverage.ts";
import { emptyEntry, type Entry, snapshotEntry } from "./entries.ts";
import type { EntryStream, StreamContext } from "./entry_stream.ts";
import type { Ledger } from "./ledger.ts";
import { MAX_ENTRY_BYTES } from "./limits.ts";
import { withCopies } from "./open_batch.ts";
import { call, FullFailure, StreamFailure, type Task } from "./tasks.ts";

/**
 * The approximate storage overheads of: an entry; a member's record or a message; a history item.
 */
const ENTRY_OVERHEAD_BYTES = 320;
const ITEM_OVERHEAD_BYTES = 192;
const HISTORY_ITEM_BYTES = 64;

/** The maximum padding in one entry. */
const MAX_PADDING_BYTES = 768 * 1024;

/** The reserve is over-allocated by this factor, so that it consists of few entries. */
const GROWTH_FACTOR = 1.25;

/** The maximum number of entries that one compaction deletes individually. */
const MAX_DELETIONS_PER_COMPACTION = 256;

/** Returns the space needed for a message and the stored reply to its request. */
export function messageSpaceBytes(payloadBytes: number): number {
  return payloadBytes + ITEM_OVERHEAD_BYTES;
}

/**
 * Deletes the padding entries among `indexes`, and returns whether there were any. Each entry is
 * read first, because after a restore these indexes may hold ordinary entries.
 */
export function* releaseReserve(stream: EntryStream, indexes: readonly number[]): Task<boolean> {
  const paddingIndexes = [...(yield* readPaddingSizes(stream, indexes)).keys()];
  yield* stream.delete(paddingIndexes);
  return paddingIndexes.length > 0;
}

/** Returns the sizes of the padding entries among `indexes`. */
function* readPaddingSizes(
  stream: EntryStream,
  indexes: readonly number[],
): Task<Map<number, number>> {
  const sizes = new Map<number, number>();
  for (const index of indexes) {
    const padding = (yield* stream.get(index))?.padding;
    if (padding !== undefined) sizes.set(index, padding.length);
  }
  return sizes;
}

/** When and why the servers last refused a write because they were full. Kept across terms. */
export interface LastFullFailure {
  at: Millis;
  reason: string;
}

/** Another coordinator has taken over, or the stream has lost its tail. */
export class SupersededFailure extends StreamFailure {}

/**
 * Appends the entries of one term, and accounts for their space. Its tasks run during turns, and
 * throw {@linkcode SupersededFailure} if an entry is refused.
 */
export class StoreSpace {
  readonly #context: StreamContext;
  readonly #ledger: Ledger;
  readonly #stream: EntryStream;
  readonly #lastFullFailure: LastFullFailure;
  #snapshotIndex: number;
  /**
   * The sizes of the padding entries, by index. Null until the padding entries of earlier terms
   * have been read.
   */
  #reserve: Map<number, number> | null = null;
  #reservedBytes = 0;
  /** The space left for the current turn's messages. */
  #allowedBytes = Infinity;
  /**
   * The smallest size that didn't fit. Sizes from this one upwards aren't retried until the next
   * periodic check, or until messages are pruned.
   */
  #refusedBytes = Infinity;
  #isFull = false;
  #isCheckDue = false;
  /** `prunedUpTo` at the last compaction, and the bytes written since. */
  #compactedUpTo = 0;
  #writtenBytes = 0;

  /** Creates the accounting for the term that the ledger's latest entry started. */
  constructor(
    context: StreamContext,
    ledger: Ledger,
    stream: EntryStream,
    lastFullFailure: LastFullFailure,
  ) {
    this.#context = context;
    this.#ledger = ledger;
    this.#stream = stream;
    this.#lastFullFailure = lastFullFailure;
    this.#snapshotIndex = ledger.position.index;
  }

  /** The index of the latest snapshot entry. */
  get snapshotIndex(): number {
    return this.#snapshotIndex;
  }

  /** Why the latest messages were refused, or null if they were accepted. */
  get fullReason(): string | null {
    return this.#isFull ? this.#lastFullFailure.reason : null;
  }

  /** Whether the servers have refused a write recently. */
  get isNearlyFull(): boolean {
    return this.#isFull ||
      this.#context.now() - this.#lastFullFailure.at < this.#context.limits.stepDownTimeoutMs;
  }

  /**
   * Whether a check of the available space is due. If so, a turn should start even without input.
   */
  get isCheckDue(): boolean {
    return this.#isCheckDue;
  }

  /**
   * The part of the reserve that keeps a full store usable: enough for two snapshots and the
   * entries between them.
   */
  get #baseReserveBytes(): number {
    const { memberCount, history: { epochs, restores, deletions, changed } } = this.#ledger;
    const historyItemCount = epochs.length + 2 * restores.length + deletions.length +
      changed.length;
    return this.#context.limits.reserveBytes +
      4 * (ITEM_OVERHEAD_BYTES * memberCount + HISTORY_ITEM_BYTES * historyItemCount);
  }

  /**
   * Records that the entries before `first` are gone. Called periodically, so that the next turn
   * renews the reserve or checks whether a full store has space again.
   */
  recordFirstIndex(first: number): void {
    for (const [index, bytes] of this.#reserve ?? []) {
      if (index >= first) continue;
      this.#reserve!.delete(index);
      this.#reservedBytes -= bytes;
    }
    this.#refusedBytes = Infinity;
    this.#isCheckDue ||= this.#isFull ||
      this.#ledger.position.lastSeq > 0 && this.#reservedBytes === 0;
  }

  // --- appending

  /**
   * Appends an entry. If the servers are full and the entry has no messages, releases the reserve
   * and retries.
   */
  *append(entry: Entry): Task<void> {
    // Only a store that is known to be full is compacted, so no other may use the spare entries.
    const isRefusable = !this.#isFull && !entry.isSnapshot;
    try {
      yield* this.#append(entry, isRefusable);
    } catch (error) {
      if (!(error instanceof FullFailure)) throw error;
      const mayFitNow = (yield* this.#releaseReserve(error)) || isRefusable;
      // The coordinator has already accepted these messages, so only ending the term can roll them
      // back.
      if (!mayFitNow || entry.messages.length > 0) throw error;
      yield* this.#append(entry);
    }
  }

  /** Appends a snapshot entry with copies of the latest stored replies in `sources`. */
  *appendSnapshot(sources: readonly Entry[], maxBytes: number): Task<void> {
    const { state } = this.#ledger;
    const replyOnlyEntries = sources.map((entry) => ({ ...entry, messages: [] }));
    yield* this.append(
      withCopies(snapshotEntry(state, state.term, state.time), replyOnlyEntries, maxBytes),
    );
  }

  *#append(contents: Entry, isRefusable = false): Task<void> {
    const entry = { ...contents, rosterIndex: this.#ledger.rosterIndex };
    assert(this.#ledger.isContinuedBy(entry), "a leader's entry continues the ledger");
    if (!(yield* this.#stream.append(entry, isRefusable))) {
      throw new SupersededFailure("an entry was refused");
    }
    this.#ledger.apply(this.#stream.recordPosition(entry));
    if (entry.isSnapshot) this.#snapshotIndex = entry.index;
    const { members, answers, history } = entry;
    this.#writtenBytes += ENTRY_OVERHEAD_BYTES +
      ITEM_OVERHEAD_BYTES * (members.length + answers.length);
    if (history !== undefined) this.#writtenBytes += HISTORY_ITEM_BYTES * history.epochs.length;
  }

  #emptyEntry(): Entry {
    const { position, term } = this.#ledger;
    return emptyEntry(position, term, position.time);
  }

  // --- space for messages

  /**
   * Determines how much space the turn's messages may use.
   *
   * @param totalBytes The space needed for all pending messages.
   * @param minBytes The space needed for the smallest one.
   */
  *prepare(totalBytes: number, minBytes: number): Task<void> {
    if (this.#isFull && this.#writtenBytes > this.#baseReserveBytes / 4) yield* this.#compact();
    if (totalBytes === 0) {
      if (!this.#isCheckDue) return;
      totalBytes = minBytes = messageSpaceBytes(0);
    }
    this.#isCheckDue = false;
    this.#allowedBytes = Infinity;
    if (!this.isNearlyFull) {
      if (this.#reservedBytes >= this.#baseReserveBytes + Math.min(totalBytes, MAX_ENTRY_BYTES)) {
        return;
      }
      if (yield* this.#tryPadding(this.#growReserve(GROWTH_FACTOR * totalBytes))) return;
    }
    if (this.#ledger.position.prunedUpTo > this.#compactedUpTo) {
      yield* this.#compact();
      this.#refusedBytes = Infinity;
    }
    this.#allowedBytes = 0;
    for (const bytes of [totalBytes, minBytes]) {
      if (bytes >= this.#refusedBytes) continue;
      if (yield* this.#tryPadding(this.#probe(bytes))) {
        this.#allowedBytes = bytes;
        this.#isFull = false;
        return;
      }
      this.#refusedBytes = bytes;
    }
  }

  /**
   * Allocates space for a message from the amount that `prepare` allowed. Returns null on success,
   * or the reason for refusing the message.
   */
  allocate(payloadBytes: number): string | null {
    if (messageSpaceBytes(payloadBytes) > this.#allowedBytes) return this.#lastFullFailure.reason;
    this.#allowedBytes -= messageSpaceBytes(payloadBytes);
    return null;
  }

  /**
   * Runs a task that writes padding, and returns whether the padding fit. If it didn't, releases
   * the reserve.
   */
  *#tryPadding(writePadding: Task<void>): Task<boolean> {
    try {
      yield* writePadding;
      return true;
    } catch (error) {
      if (!(error instanceof FullFailure)) throw error;
      // A stream that ends with a deleted entry would look as if it had lost data.
      if (yield* this.#releaseReserve(error)) yield* this.#append(this.#emptyEntry());
      return false;
    }
  }

  /** Grows the reserve to cover entries of `entryBytes`. */
  *#growReserve(entryBytes: number): Task<void> {
    const bytes = Math.ceil(
      this.#baseReserveBytes + Math.min(entryBytes, GROWTH_FACTOR * MAX_ENTRY_BYTES),
    );
    if (this.#reserve === null) {
      this.#reserve = yield* readPaddingSizes(this.#stream, this.#ledger.reserve);
      for (const size of this.#reserve.values()) this.#reservedBytes += size;
    }
    // Grow geometrically: each new member raises `#baseReserveBytes` slightly, and that shouldn't
    // cost a padding entry every time.
    if (this.#reservedBytes < bytes) {
      yield* this.#padReserveTo(Math.max(bytes, GROWTH_FACTOR * this.#reservedBytes));
    }
  }

  /** Appends padding until the size of the reserve is at least `bytes`. */
  *#padReserveTo(bytes: number): Task<void> {
    while (this.#reservedBytes < bytes) {
      const size = Math.min(Math.ceil(bytes - this.#reservedBytes), MAX_PADDING_BYTES);
      const reserve = [...this.#reserve!.keys()];
      yield* this.#append({ ...this.#emptyEntry(), padding: new Uint8Array(size), reserve });
      this.#reserve!.set(this.#ledger.position.index, size);
      this.#reservedBytes += size;
    }
  }

  /** Tests whether `bytes` fit in addition to the reserve. */
  *#probe(bytes: number): Task<void> {
    yield* this.#growReserve(bytes);
    const { index } = this.#ledger.position;
    // Include the overhead of the messages' entry and of the empty entry below.
    yield* this.#padReserveTo(this.#reservedBytes + bytes + 2 * ENTRY_OVERHEAD_BYTES);
    const probeIndexes = [...this.#reserve!.keys()].filter((other) => other > index);
    // A server that is over its limit refuses this entry.
    yield* this.#append(this.#emptyEntry());
    yield* this.#stream.delete(probeIndexes);
    for (const probeIndex of probeIndexes) {
      this.#reservedBytes -= this.#reserve!.get(probeIndex)!;
      this.#reserve!.delete(probeIndex);
    }
  }

  /** Deletes the reserve, and returns whether there was one. */
  *#releaseReserve({ message }: FullFailure): Task<boolean> {
    this.#lastFullFailure.at = this.#context.now();
    this.#lastFullFailure.reason = message;
    this.#isFull = true;
    const indexes = this.#reserve === null ? this.#ledger.reserve : [...this.#reserve.keys()];
    this.#reserve = new Map();
    this.#reservedBytes = 0;
    return yield* releaseReserve(this.#stream, indexes);
  }

  // --- compacting

  /**
   * Deletes the entries before the oldest needed message and after the latest message. A snapshot
   * with copies of the latest stored replies replaces them.
   */
  *#compact(): Task<void> {
    REPLICATION_COVERAGE_POINTS.compacted.hit();
    const ledger = this.#ledger;
    const { index, lastSeq, prunedUpTo } = ledger.position;
    const firstNeededIndex = yield* this.#stream.bisect(
      (position) => position.lastSeq > prunedUpTo,
      index,
    );
    const unneededIndexes: number[] = [];
    let from = yield* this.#stream.bisect((position) => position.lastSeq >= lastSeq, index);
    while (from <= index && unneededIndexes.length < MAX_DELETIONS_PER_COMPACTION) {
      const entries = yield* this.#stream.readBatch(from, index);
      for (const { index, term, leader, messages, padding } of entries) {
        // Keep a term's first entry, from which followers learn the leader.
        const startsCurrentTerm = leader !== null && term === ledger.term;
        if (messages.length === 0 && padding === undefined && !startsCurrentTerm) {
          unneededIndexes.push(index);
        }
      }
      from = (entries.at(-1)?.index ?? index) + 1;
    }
    const sources = ledger.recentEntries.filter((other) =>
      other.index < firstNeededIndex || other.messages.length === 0
    );
    yield* this.appendSnapshot(sources, this.#context.limits.reserveBytes / 4);
    yield* call("purge", { before: firstNeededIndex });
    yield* this.#stream.delete(unneededIndexes);
    this.recordFirstIndex(firstNeededIndex);
    this.#isCheckDue = false;
    this.#compactedUpTo = prunedUpTo;
    this.#writtenBytes = 0;
  }
}
