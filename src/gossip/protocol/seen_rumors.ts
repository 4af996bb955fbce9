/**
 * The set of rumors that a node has seen, whether or not it still stores them. It holds ranges of
 * sequence numbers for each origin process, which is compact because gaps are rare.
 */

import { GOSSIP_COVERAGE_POINTS } from "./coverage.ts";
import type { DigestEntry, NodeName, RumorId } from "./messages.ts";

/**
 * The maximum number of origin processes. Beyond this, the least recently heard one is forgotten,
 * and its rumors would count as new again.
 */
export const MAX_RUNS = 10_000;

/**
 * The maximum number of ranges per process. Beyond this, the oldest gap counts as seen: rumors in
 * it may be missed, but memory stays bounded.
 */
export const MAX_RANGES = 1000;

/** An inclusive range of sequence numbers. */
type SeqRange = readonly [first: number, last: number];

/** The rumors seen from one process. */
interface Run {
  readonly origin: NodeName;
  readonly run: number;
  /** Ascending, and not adjacent. */
  readonly pieces: SeqRange[];
}

export class SeenRumors {
  readonly #maxRuns: number;
  readonly #maxPieces: number;
  /** Least recently heard first. */
  readonly #runs = new Map<string, Run>();

  constructor(maxRuns = MAX_RUNS, maxPieces = MAX_RANGES) {
    this.#maxRuns = maxRuns;
    this.#maxPieces = maxPieces;
  }

  has({ origin, run, seq }: RumorId): boolean {
    const known = this.#runs.get(runKey(origin, run));
    return known !== undefined && contains(known.pieces, seq);
  }

  /** Adds a rumor. Returns whether it is new. */
  add({ origin, run, seq }: RumorId): boolean {
    const key = runKey(origin, run);
    const known = this.#runs.get(key) ?? { origin, run, pieces: [] };
    this.#runs.delete(key);
    this.#runs.set(key, known);
    if (this.#runs.size > this.#maxRuns) this.#forgetOldest();
    return insert(known.pieces, seq, this.#maxPieces);
  }

  digest(): DigestEntry[] {
    return Array.from(this.#runs.values(), ({ origin, run, pieces }) => ({
      origin,
      run,
      pieces: pieces.map(([first, last]): SeqRange => [first, last]),
    }));
  }

  /** Returns whether this digest has any rumor that this node hasn't seen. */
  isMissingAnyOf(entries: readonly DigestEntry[]): boolean {
    return entries.some(({ origin, run, pieces }) => {
      const known = this.#runs.get(runKey(origin, run))?.pieces ?? [];
      return pieces.some((range) => !covers(known, range));
    });
  }

  #forgetOldest(): void {
    const [oldest] = this.#runs.keys();
    this.#runs.delete(oldest!);
  }
}

/** Looks up rumors in a node's digest. */
export class DigestIndex {
  readonly #pieces = new Map<string, readonly SeqRange[]>();

  constructor(entries: readonly DigestEntry[]) {
    for (const { origin, run, pieces } of entries) this.#pieces.set(runKey(origin, run), pieces);
  }

  has({ origin, run, seq }: RumorId): boolean {
    const pieces = this.#pieces.get(runKey(origin, run));
    return pieces !== undefined && contains(pieces, seq);
  }
}

/** Unambiguous, because names contain no control characters. */
function runKey(origin: NodeName, run: number): string {
  return `${origin}\n${run}`;
}

function contains(pieces: readonly SeqRange[], seq: number): boolean {
  const at = findRange(pieces, seq);
  return at < pieces.length && pieces[at]![0] <= seq;
}

function covers(pieces: readonly SeqRange[], [first, last]: SeqRange): boolean {
  const at = findRange(pieces, first);
  return at < pieces.length && pieces[at]![0] <= first && pieces[at]![1] >= last;
}

/** Returns the index of the first range that doesn't end before `seq`. */
function findRange(pieces: readonly SeqRange[], seq: number): number {
  let low = 0;
  let high = pieces.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (pieces[middle]![1] < seq) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Adds `seq` to the ranges. Returns whether it was missing. */
function insert(pieces: SeqRange[], seq: number, maxPieces: number): boolean {
  const at = findRange(pieces, seq);
  const after = pieces[at];
  if (after !== undefined && after[0] <= seq) return false;
  const before = pieces[at - 1];
  const joinsBefore = before?.[1] === seq - 1;
  const joinsAfter = after?.[0] === seq + 1;
  const from = joinsBefore ? at - 1 : at;
  const joined: SeqRange = [joinsBefore ? before![0] : seq, joinsAfter ? after![1] : seq];
  pieces.splice(from, Number(joinsBefore) + Number(joinsAfter), joined);
  if (pieces.length > maxPieces) {
    GOSSIP_COVERAGE_POINTS.gapSkipped.hit();
    pieces.splice(0, 2, [pieces[0]![0], pieces[1]![1]]);
  }
  return true;
}
