/**
 * Keeps a replicated store usable when its servers are full.
 *
 * Joining, leaving and even deleting messages take an entry first. So messages are only accepted while the
 * stream has a **reserve**: entries of padding, which are deleted when the servers refuse a write. A
 * server at its own limit accepts one entry beyond it, so the reserve is larger than any entry.
 *
 * For a while after a refusal, the leader tests with more padding whether messages fit before it accepts
 * them. It also compacts the stream without waiting for answers to be forgotten.
 *
 * @module
 */

import type { Millis } from "../../../core/protocol/process.ts";
import { REPLICATION_LANDMARKS } from "../landmarks.ts";
import { emptyEntry, type Entry, snapshotEntry } from "./entries.ts";
import type { EntryStream, StreamWorld } from "./entry_stream.ts";
import type { Ledger } from "./ledger.ts";
import { MAX_ENTRY_BYTES } from "./limits.ts";
import { withCopies } from "./open_batch.ts";
import { call, FullFailure, StreamFailure, type Task } from "./tasks.ts";

/** Roughly what servers store for an entry, for a member's record or a message besides its payload, and
 * for an item of the history. */
const ENTRY_BYTES = 320;
const ITEM_BYTES = 192;
const HISTORY_ITEM_BYTES = 64;

/** The most padding in one entry. */
const PADDING_MAX_BYTES = 768 * 1024;

/** The reserve grows by this factor more than it must, so that it consists of few entries. */
const GROWTH = 1.25;

/** The most entries that one compaction deletes singly. */
const DELETIONS_MAX = 256;

/** What a message takes, with its answer. */
export function spaceFor(payloadBytes: number): number {
  return payloadBytes + ITEM_BYTES;
}

/** Deletes those of these entries that are padding: after a restore, others may have their indexes.
 * Returns whether there were any. */
export function* releaseReserve(stream: EntryStream, indexes: readonly number[]): Task<boolean> {
  const found = [...(yield* paddingAt(stream, indexes)).keys()];
  yield* stream.delete(found);
  return found.length > 0;
}

/** The sizes of those of these entries that are padding. */
function* paddingAt(stream: EntryStream, indexes: readonly number[]): Task<Map<number, number>> {
  const sizes = new Map<number, number>();
  for (const index of indexes) {
    const padding = (yield* stream.get(index))?.padding;
    if (padding !== undefined) sizes.set(index, padding.length);
  }
  return sizes;
}

/** When the servers last refused a write for lack of room, and why. It outlasts a term. */
export interface Fullness {
  at: Millis;
  reason: string;
}

/** Another coordinator has taken over, or the stream has lost its end. */
export class Superseded extends StreamFailure {}

/** Appends the entries of one term, and accounts for their space. Its tasks run during turns, and throw
 * {@linkcode Superseded} if an entry is refused. */
export class StoreSpace {
  readonly #world: StreamWorld;
  readonly #ledger: Ledger;
  readonly #stream: EntryStream;
  readonly #fullness: Fullness;
  #snapshotIndex: number;
  /** The padding of the reserve's entries, by index; null until those of earlier terms are looked up. */
  #reserve: Map<number, number> | null = null;
  #reservedBytes = 0;
  /** How much the current turn's messages may still take. */
  #allowedBytes = Infinity;
  /** So much didn't fit, and isn't tried again until the next check or until messages are pruned. */
  #refusedBytes = Infinity;
  #isFull = false;
  #isCheckDue = false;
  /** As of the latest compaction, and what has been written since. */
  #compactedUpTo = 0;
  #writtenBytes = 0;

  /** For the term that the ledger's latest entry has begun. */
  constructor(world: StreamWorld, ledger: Ledger, stream: EntryStream, fullness: Fullness) {
    this.#world = world;
    this.#ledger = ledger;
    this.#stream = stream;
    this.#fullness = fullness;
    this.#snapshotIndex = ledger.mark.index;
  }

  /** The latest snapshot entry. */
  get snapshotIndex(): number {
    return this.#snapshotIndex;
  }

  /** Why the latest messages were refused; null if they weren't. */
  get whyFull(): string | null {
    return this.#isFull ? this.#fullness.reason : null;
  }

  /** Whether the servers have refused a write of late. */
  get isTight(): boolean {
    return this.#isFull || this.#world.now() - this.#fullness.at < this.#world.limits.patienceMs;
  }

  /** Whether a turn should begin, even without input. */
  get isCheckDue(): boolean {
    return this.#isCheckDue;
  }

  /** What must be left when the store is full: enough for two snapshots, and the entries between. */
  get #baseBytes(): number {
    const { size, history: { epochs, restores, deletions, changed } } = this.#ledger;
    const items = epochs.length + 2 * restores.length + deletions.length + changed.length;
    return this.#world.limits.reserveBytes + 4 * (ITEM_BYTES * size + HISTORY_ITEM_BYTES * items);
  }

  /** The entries before an index are gone. Called now and then, so that the next turn renews the reserve,
   * or finds out whether a full store has room again. */
  check(first: number): void {
    for (const [index, bytes] of this.#reserve ?? []) {
      if (index >= first) continue;
      this.#reserve!.delete(index);
      this.#reservedBytes -= bytes;
    }
    this.#refusedBytes = Infinity;
    this.#isCheckDue ||= this.#isFull || this.#ledger.mark.lastSeq > 0 && this.#reservedBytes === 0;
  }

  // --- appending

  /** Appends an entry. If the servers are full, the reserve makes room for one without messages. */
  *append(entry: Entry): Task<void> {
    try {
      yield* this.#append(entry);
    } catch (error) {
      if (!(error instanceof FullFailure)) throw error;
      // The coordinator has accepted those messages, so only the end of the term can take them back.
      if (!(yield* this.#release(error)) || entry.messages.length > 0) throw error;
      yield* this.#append(entry);
    }
  }

  /** Appends a snapshot entry, with copies of the latest answers of some entries. */
  *appendSnapshot(sources: readonly Entry[], maxBytes: number): Task<void> {
    const { state } = this.#ledger;
    const answers = sources.map((entry) => ({ ...entry, messages: [] }));
    yield* this.append(withCopies(snapshotEntry(state, state.term, state.time), answers, maxBytes));
  }

  *#append(contents: Entry): Task<void> {
    const entry = { ...contents, rosterIndex: this.#ledger.rosterIndex };
    if (!(yield* this.#stream.append(entry))) throw new Superseded("an entry was refused");
    this.#ledger.apply(this.#stream.note(entry));
    if (entry.isSnapshot) this.#snapshotIndex = entry.index;
    const { members, answers, history } = entry;
    this.#writtenBytes += ENTRY_BYTES + ITEM_BYTES * (members.length + answers.length);
    if (history !== undefined) this.#writtenBytes += HISTORY_ITEM_BYTES * history.epochs.length;
  }

  #emptyEntry(): Entry {
    const { mark, term } = this.#ledger;
    return emptyEntry(mark, term, mark.time);
  }

  // --- room for messages

  /** Finds out how many messages a turn may accept.
   *
   * @param totalBytes What all that it has been sent would take.
   * @param leastBytes What the smallest one would. */
  *prepare(totalBytes: number, leastBytes: number): Task<void> {
    if (this.#isFull && this.#writtenBytes > this.#baseBytes / 4) yield* this.#compact();
    if (totalBytes === 0) {
      if (!this.#isCheckDue) return;
      totalBytes = leastBytes = spaceFor(0);
    }
    this.#isCheckDue = false;
    this.#allowedBytes = Infinity;
    if (!this.isTight) {
      if (this.#reservedBytes >= this.#baseBytes + Math.min(totalBytes, MAX_ENTRY_BYTES)) return;
      if (yield* this.#fits(this.#grow(GROWTH * totalBytes))) return;
    }
    if (this.#ledger.mark.prunedUpTo > this.#compactedUpTo) {
      yield* this.#compact();
      this.#refusedBytes = Infinity;
    }
    this.#allowedBytes = 0;
    for (const bytes of [totalBytes, leastBytes]) {
      if (bytes >= this.#refusedBytes) continue;
      if (yield* this.#fits(this.#probe(bytes))) {
        this.#allowedBytes = bytes;
        this.#isFull = false;
        return;
      }
      this.#refusedBytes = bytes;
    }
  }

  /** Takes the room for a message from what was prepared. Returns why there is none, or null. */
  take(payloadBytes: number): string | null {
    if (spaceFor(payloadBytes) > this.#allowedBytes) return this.#fullness.reason;
    this.#allowedBytes -= spaceFor(payloadBytes);
    return null;
  }

  /** Writes padding. If that doesn't fit, the reserve is released. */
  *#fits(padding: Task<void>): Task<boolean> {
    try {
      yield* padding;
      return true;
    } catch (error) {
      if (!(error instanceof FullFailure)) throw error;
      // A stream that ends with a deleted entry would seem to have lost something.
      if (yield* this.#release(error)) yield* this.#append(this.#emptyEntry());
      return false;
    }
  }

  /** Makes the reserve large enough for entries with so much. */
  *#grow(entryBytes: number): Task<void> {
    const bytes = Math.ceil(this.#baseBytes + Math.min(entryBytes, GROWTH * MAX_ENTRY_BYTES));
    if (this.#reserve === null) {
      this.#reserve = yield* paddingAt(this.#stream, this.#ledger.reserve);
      for (const size of this.#reserve.values()) this.#reservedBytes += size;
    }
    // Each member raises the base a little, which mustn't take an entry each time.
    if (this.#reservedBytes < bytes) {
      yield* this.#pad(Math.max(bytes, GROWTH * this.#reservedBytes));
    }
  }

  /** Brings the reserve up to so much. */
  *#pad(bytes: number): Task<void> {
    while (this.#reservedBytes < bytes) {
      const size = Math.min(Math.ceil(bytes - this.#reservedBytes), PADDING_MAX_BYTES);
      const reserve = [...this.#reserve!.keys()];
      yield* this.#append({ ...this.#emptyEntry(), padding: new Uint8Array(size), reserve });
      this.#reserve!.set(this.#ledger.mark.index, size);
      this.#reservedBytes += size;
    }
  }

  /** Tests that so much fits besides the reserve. */
  *#probe(bytes: number): Task<void> {
    yield* this.#grow(bytes);
    const { index } = this.#ledger.mark;
    // The messages' entry, and the one that follows here, take some space of their own.
    yield* this.#pad(this.#reservedBytes + bytes + 2 * ENTRY_BYTES);
    const probes = [...this.#reserve!.keys()].filter((one) => one > index);
    // A server that is beyond its limit refuses this one.
    yield* this.#append(this.#emptyEntry());
    yield* this.#stream.delete(probes);
    for (const probe of probes) {
      this.#reservedBytes -= this.#reserve!.get(probe)!;
      this.#reserve!.delete(probe);
    }
  }

  /** Returns whether there was a reserve. */
  *#release({ message }: FullFailure): Task<boolean> {
    this.#fullness.at = this.#world.now();
    this.#fullness.reason = message;
    this.#isFull = true;
    const indexes = this.#reserve === null ? this.#ledger.reserve : [...this.#reserve.keys()];
    this.#reserve = new Map();
    this.#reservedBytes = 0;
    return yield* releaseReserve(this.#stream, indexes);
  }

  // --- compacting

  /** Deletes the entries before the oldest message that is needed, and those after the latest message. A
   * snapshot replaces them, with copies of the latest answers. */
  *#compact(): Task<void> {
    REPLICATION_LANDMARKS.compacted.pass();
    const ledger = this.#ledger;
    const { index, lastSeq, prunedUpTo } = ledger.mark;
    const needed = yield* this.#stream.find((mark) => mark.lastSeq > prunedUpTo, index);
    const unneeded: number[] = [];
    let from = yield* this.#stream.find((mark) => mark.lastSeq >= lastSeq, index);
    while (from <= index && unneeded.length < DELETIONS_MAX) {
      const entries = yield* this.#stream.run(from, index);
      for (const { index, term, leader, messages, padding } of entries) {
        // Followers learn from a term's first entry who leads.
        const isOwnFirst = leader !== null && term === ledger.term;
        if (messages.length === 0 && padding === undefined && !isOwnFirst) unneeded.push(index);
      }
      from = (entries.at(-1)?.index ?? index) + 1;
    }
    const sources = ledger.recent.filter((one) => one.index < needed || one.messages.length === 0);
    yield* this.appendSnapshot(sources, this.#world.limits.reserveBytes / 4);
    yield* call("purge", { before: needed });
    yield* this.#stream.delete(unneeded);
    this.check(needed);
    this.#isCheckDue = false;
    this.#compactedUpTo = prunedUpTo;
    this.#writtenBytes = 0;
  }
}
