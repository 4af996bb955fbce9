/**
 * The stream of entries, over calls that fail and servers that lag: appends with a certain outcome,
 * reads, and finds entries without reading those between.
 *
 * @module
 */

import type { Millis } from "../../../core/protocol/process.ts";
import { REPLICATION_LANDMARKS } from "../landmarks.ts";
import { LOAD_BYTES, LOAD_MESSAGES } from "../loaded_messages.ts";
import { type Entry, type Mark, markOf } from "./entries.ts";
import type { ReplicationLimits } from "./limits.ts";
import { attempt, type Bounds, call, StreamFailure, type Task } from "./tasks.ts";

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

/** The stream. Its tasks throw a {@linkcode StreamFailure} when their patience is over. */
export class EntryStream {
  readonly #world: StreamWorld;
  /** Of some entries, by index: the more recent, the more of them. */
  #marks: Mark[] = [];
  /** Entries before this one are known to be deleted. */
  #first = 1;
  /** How many entries to ask for next. */
  #runLength = 2;

  constructor(world: StreamWorld) {
    this.#world = world;
  }

  /** Where it begins and ends, or did a moment ago. */
  *bounds(): Task<Bounds> {
    const bounds = yield* call("bounds", {});
    this.#first = Math.max(this.#first, bounds.first);
    this.#marks.splice(0, this.#countWhile(({ index }) => index < this.#first));
    return bounds;
  }

  /** Appends an entry. Returns false if another coordinator has written meanwhile.
   *
   * Repeating it is safe, since only one attempt can find the stream's end where it is expected. If a
   * repetition is refused, the entry at that index shows whose it is. */
  *append(entry: Entry): Task<boolean> {
    const since = this.#world.now();
    for (let isInDoubt = false;; isInDoubt = true) {
      const outcome = yield* attempt("append", { entry });
      if (typeof outcome === "boolean" && (outcome || !isInDoubt)) return outcome;
      const found = outcome === false ? yield* attempt("get", { index: entry.index }) : outcome;
      if (found === null || found instanceof StreamFailure) {
        yield* this.#waitAfter(found ?? lacking(entry.index), since);
        continue;
      }
      const isOwn = found.term === entry.term;
      if (isOwn) REPLICATION_LANDMARKS.appendedUnheard.pass();
      return isOwn;
    }
  }

  /** Reads an entry that has been appended; null if it has been deleted since. */
  *get(index: number): Task<Entry | null> {
    const since = this.#world.now();
    while (index >= this.#first) {
      const outcome = yield* attempt("get", { index });
      if (outcome !== null && !(outcome instanceof StreamFailure)) return this.note(outcome);
      // A server that lags doesn't have it either.
      if (outcome === null) yield* this.bounds();
      if (index >= this.#first) yield* this.#waitAfter(outcome ?? lacking(index), since);
    }
    return null;
  }

  /** Reads some entries from `from` on, up to `last` at most. None, if the first has been deleted. */
  *run(from: number, last: number): Task<Entry[]> {
    if (from > last) return []; // A later leader has deleted all that this one knows of.
    const length = Math.min(this.#runLength, last - from + 1);
    const outcomes = yield Array.from({ length }, (_, i) => ({ type: "get", index: from + i }));
    const entries: Entry[] = [];
    let load = 0;
    for (const outcome of outcomes as readonly (Entry | StreamFailure | null)[]) {
      const isThere = outcome !== null && !(outcome instanceof StreamFailure);
      const entry = isThere ? this.note(outcome) : yield* this.get(from + entries.length);
      if (entry === null) break;
      entries.push(entry);
      for (const { payload } of entry.messages) {
        load += Math.max(payload.length / LOAD_BYTES, 1 / LOAD_MESSAGES);
      }
    }
    this.#runLength = Math.max(1, Math.min(RUN_MAX, Math.floor(length / load) || 1));
    return entries;
  }

  /** The index of the first entry that is there and has reached something, by bisection. The entry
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
      const entry = yield* this.get(middle);
      if (entry !== null && hasReached(entry)) high = middle;
      else low = middle;
    }
  }

  /** The latest entry known to end with this message; undefined if none is known. */
  endingWith(seq: number): number | undefined {
    const mark = this.#marks[this.#countWhile(({ lastSeq }) => lastSeq <= seq) - 1];
    return mark?.lastSeq === seq ? mark.index : undefined;
  }

  /** Remembers the mark of an entry that is in the stream. */
  note(entry: Entry): Entry {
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
    if (waitedMs >= patienceMs) throw failure;
    if (waitedMs >= silenceMs) this.#world.trouble(failure.message);
    yield* call("pause", { ms: retryMs });
  }
}

function lacking(index: number): StreamFailure {
  return new StreamFailure(`the servers don't have entry ${index} of the stream`);
}
