/**
 * The stream of entries, over calls that fail and servers that lag: appends with a certain outcome,
 * reads, and finds entries without reading those between. Any entry may have been deleted or damaged.
 *
 * @module
 */

import type { Millis } from "../../../core/protocol/process.ts";
import { REPLICATION_LANDMARKS } from "../landmarks.ts";
import { LOAD_BYTES, LOAD_MESSAGES } from "../loaded_messages.ts";
import type { Message } from "../messages.ts";
import type { Deletion } from "../store_history.ts";
import { type Entry, type Mark, markOf } from "./entries.ts";
import type { ReplicationLimits } from "./limits.ts";
import {
  attempt,
  type Bounds,
  call,
  FullFailure,
  MissingFailure,
  StreamFailure,
  type Task,
} from "./tasks.ts";

/** The most entries to ask for at once. Each may have a megabyte, and a server drops a client that
 * leaves 64 MB unread. */
const RUN_MAX = 24;

/** What a stream needs of its coordinator. */
export interface StreamWorld {
  readonly limits: ReplicationLimits;
  /** The host's clock at the latest input. */
  now(): Millis;
  /** Says why the store can't be used at the moment; null: it can. */
  trouble(reason: string | null): void;
}

/** What follows a message: some messages without a gap, or else those that the stream has lost. */
export interface Following {
  readonly messages: readonly Message[];
  readonly missing: Deletion | null;
}

/** The stream. Its tasks throw a {@linkcode StreamFailure} when their patience is over. */
export class EntryStream {
  readonly #world: StreamWorld;
  readonly #runMessages: number;
  /** Of some entries, by index: the more recent, the more of them. */
  #marks: Mark[] = [];
  /** Entries before this one are known to be deleted. */
  #first = 1;
  #holes = 0;
  /** The latest entry that this coordinator has deleted singly. */
  #deletedUpTo = 0;
  /** The indexes of another program's messages, and those that a refused append may have used up. */
  readonly #foreign = new Set<number>();
  /** Null unless the stream didn't exist when its bounds were last asked for. */
  #missing: MissingFailure | null = null;
  #wasDeleted = false;
  /** How many entries to ask for next. */
  #runLength = 2;

  /** @param runMessages About how many messages or answers to read at once. */
  constructor(world: StreamWorld, runMessages: number = LOAD_MESSAGES) {
    this.#world = world;
    this.#runMessages = runMessages;
  }

  /** Whether the servers have said that the stream doesn't exist, since it was last read or appended to. */
  get wasDeleted(): boolean {
    return this.#wasDeleted;
  }

  /** Where it begins and ends, or did a moment ago. */
  *bounds(): Task<Bounds> {
    const bounds = yield* attempt("bounds", {});
    this.#missing = bounds instanceof MissingFailure ? bounds : null;
    this.#wasDeleted ||= this.#missing !== null;
    if (bounds instanceof StreamFailure) throw bounds;
    this.#first = Math.max(1, bounds.first);
    this.#holes = bounds.holes;
    this.#marks.splice(0, this.#countWhile(({ index }) => index < this.#first));
    return bounds;
  }

  /** Appends an entry. Returns false if another coordinator has written meanwhile, or if the stream has
   * lost its end. It may be stored all the same.
   *
   * Repeating it is safe, since only one attempt can find the stream's end where it is expected. If a
   * repetition is refused, the entry at that index shows whose it is.
   *
   * @throws {FullFailure} At once, if there is no room. Another entry may then take its index. */
  *append(entry: Entry): Task<boolean> {
    const since = this.#world.now();
    // A term's first entry is a snapshot, which relies on no other.
    const needsPrevious = entry.leader === null && entry.index - 1 > this.#deletedUpTo;
    for (let isInDoubt = false;; isInDoubt = true) {
      const outcome = yield* attempt("append", { entry, needsPrevious });
      if (outcome instanceof MissingFailure) throw outcome;
      if (outcome instanceof FullFailure) {
        if (isInDoubt) return false;
        this.#foreign.add(entry.index);
        throw outcome;
      }
      if (typeof outcome === "boolean" && (outcome || !isInDoubt)) return outcome;
      const found = outcome === false ? yield* attempt("get", { index: entry.index }) : outcome;
      if (found === null && !(yield* this.#mayHave(entry.index - 1))) return false;
      if (found === null || found instanceof StreamFailure) {
        yield* this.#waitAfter(found ?? lacking(entry.index), since);
        continue;
      }
      const isOwn = typeof found === "object" && found.term === entry.term;
      if (isOwn) REPLICATION_LANDMARKS.appendedUnheard.pass();
      return isOwn;
    }
  }

  *#mayHave(index: number): Task<boolean> {
    const bounds = yield* attempt("bounds", {});
    if (bounds instanceof StreamFailure) return true;
    return bounds.first <= Math.max(1, index) && index <= bounds.last && bounds.holes === 0;
  }

  /** Deletes entries, if they exist. */
  *delete(indexes: readonly number[]): Task<void> {
    this.#deletedUpTo = Math.max(this.#deletedUpTo, ...indexes);
    const since = this.#world.now();
    for (const index of indexes) {
      for (let outcome; (outcome = yield* attempt("delete", { index })) !== null;) {
        yield* this.#waitAfter(outcome, since);
      }
    }
  }

  /** Reads an entry that has been appended; null if it has been deleted or damaged since. */
  get(index: number): Task<Entry | null> {
    return this.next(index, index);
  }

  /** Reads the first entry from `from` to `last` that is still there; null if none is. */
  *next(from: number, last: number): Task<Entry | null> {
    let since = this.#world.now();
    for (let index = Math.max(from, this.#first); index <= last;) {
      const outcome = yield* attempt("get", { index });
      if (isEntry(outcome)) return this.note(outcome);
      if (outcome === "foreign") this.#foreign.add(index);
      let next = typeof outcome === "string" ? index + 1 : index;
      if (outcome === null) next = yield* this.skipDeleted(index, since);
      if (next > index) {
        index = next;
        since = this.#world.now();
      } else {
        yield* this.#waitAfter(outcome instanceof StreamFailure ? outcome : lacking(index), since);
      }
    }
    return null;
  }

  /** Where to go on when a server doesn't have an entry: at the same index, if that server may lag.
   *
   * @param since When the entry was first asked for. */
  protected *skipDeleted(index: number, since: Millis): Task<number> {
    const { last, holes } = yield* this.bounds();
    if (index < this.#first) return this.#first;
    // A server that can't read a block of its disk may still count the entries in it.
    const isOverdue = this.#world.now() - since >= this.#world.limits.silenceMs;
    if (index > last || holes === 0 && !isOverdue) return index;
    return (yield* call("locate", { index })) ?? index + 1;
  }

  /** Whether all indexes from `from` to `last` are known never to have had an entry. */
  isForeign(from: number, last: number): boolean {
    while (from <= last && this.#foreign.has(from)) from++;
    return from > last;
  }

  /** Reads the next few entries from `from` to `last` that are still there. None, if none is. */
  *run(from: number, last: number): Task<Entry[]> {
    from = Math.max(from, this.#first);
    if (from > last) return [];
    const length = Math.min(this.#runLength, last - from + 1);
    const outcomes = yield Array.from({ length }, (_, i) => ({ type: "get", index: from + i }));
    const entries: Entry[] = [];
    let load = 0;
    for (const [i, outcome] of outcomes.entries()) {
      if (from + i <= (entries.at(-1)?.index ?? 0)) continue; // Skipped as deleted.
      const entry = isEntry(outcome) ? this.note(outcome) : yield* this.next(from + i, last);
      if (entry === null) break;
      entries.push(entry);
      // The entries of a copy have answers without their messages.
      load += Math.max(0, entry.answers.length - entry.messages.length) / this.#runMessages;
      for (const { payload } of entry.messages) {
        load += Math.max(payload.length / LOAD_BYTES, 1 / this.#runMessages);
      }
    }
    this.#runLength = Math.max(1, Math.min(RUN_MAX, Math.floor(length / load) || 1));
    return entries;
  }

  /** Reads what follows a message, which must be before the last one of `end`. */
  *messagesAfter(after: number, end: Mark): Task<Following> {
    const isBeyond = (mark: Mark) => mark.lastSeq > after;
    // A member that catches up usually needs the entries after those that it got last.
    const previous = this.#endingWith(after);
    let entries = previous === undefined ? [] : yield* this.run(previous + 1, end.index);
    if (!entries.some(isBeyond)) {
      entries = yield* this.run(yield* this.find(isBeyond, end.index), end.index);
    }
    const messages: Message[] = [];
    for (const entry of entries.filter(isBeyond)) {
      const before = entry.lastSeq - entry.messages.length;
      if (before > after + messages.length) {
        if (messages.length > 0) break;
        return { messages, missing: { first: after + 1, last: before } };
      }
      for (const message of entry.messages) {
        if (message.seq > after + messages.length) messages.push(message);
      }
    }
    const missing = messages.length > 0 ? null : { first: after + 1, last: end.lastSeq };
    return { messages, missing };
  }

  /** The messages that are known to be missing just before an entry; null if none are. */
  *missingBefore({ index, lastSeq, messages }: Entry): Task<Deletion | null> {
    if (index > this.#first && this.#holes === 0) return null;
    let previous: Entry | null = null;
    while (previous === null && --index >= this.#first) previous = yield* this.get(index);
    const missing = { first: (previous?.lastSeq ?? 0) + 1, last: lastSeq - messages.length };
    return missing.first <= missing.last ? missing : null;
  }

  /** The index from which on the entries that are there have reached something, by bisection. The entry
   * `last` must have. */
  *find(hasReached: (mark: Mark) => boolean, last: number): Task<number> {
    const before = this.#countWhile((mark) => !hasReached(mark));
    let low = this.#marks[before - 1]?.index ?? 0;
    let high = Math.min(last, this.#marks[before]?.index ?? last);
    for (;;) {
      low = Math.max(low, this.#first - 1);
      if (high <= low + 1) return low + 1;
      REPLICATION_LANDMARKS.bisected.pass();
      const middle = Math.floor((low + high) / 2);
      const entry = yield* this.next(middle, high - 1);
      if (entry === null || hasReached(entry)) high = middle;
      else low = entry.index;
    }
  }

  /** The latest entry known to end with this message; undefined if none is known. */
  #endingWith(seq: number): number | undefined {
    const mark = this.#marks[this.#countWhile(({ lastSeq }) => lastSeq <= seq) - 1];
    return mark?.lastSeq === seq ? mark.index : undefined;
  }

  /** Remembers the mark of an entry that is in the stream. */
  note(entry: Entry): Entry {
    this.#wasDeleted = false;
    if (this.#foreign.size > 0) this.#foreign.delete(entry.index);
    if (this.#marks.length >= this.#world.limits.marksKept) {
      this.#marks = this.#marks.filter((_, i) => i % 2 === 0);
    }
    const at = this.#countWhile(({ index }) => index < entry.index);
    if (this.#marks[at]?.index !== entry.index) this.#marks.splice(at, 0, markOf(entry));
    return entry;
  }

  /** For how many marks, from the first on, something holds. */
  #countWhile(holds: (mark: Mark) => boolean): number {
    let low = 0;
    let high = this.#marks.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (holds(this.#marks[middle]!)) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  *#waitAfter(failure: StreamFailure, since: Millis): Task<void> {
    const { patienceMs, retryMs, silenceMs } = this.#world.limits;
    const waitedMs = this.#world.now() - since;
    if (this.#missing !== null || waitedMs >= patienceMs) throw this.#missing ?? failure;
    if (waitedMs >= silenceMs) this.#world.trouble(failure.message);
    yield* call("pause", { ms: retryMs });
  }
}

function isEntry(outcome: unknown): outcome is Entry {
  return typeof outcome === "object" && outcome !== null && !(outcome instanceof StreamFailure);
}

function lacking(index: number): StreamFailure {
  return new StreamFailure(`the servers don't have entry ${index} of the stream`);
}
