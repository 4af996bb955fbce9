/**
 * The set of rumors that a node has seen, whether or not it still stores them. It holds ranges of
 * sequence numbers for each origin process, which is compact because gaps are rare.
 */

import { assert } from "../../base/assert.ts";
import { GOSSIP_COVERAGE_POINTS } from "./coverage.ts";
import type { DigestEntry, NodeName, RumorId } from "./messages.ts";

/**
 * The maximum number of origin processes. Beyond this, the least recently active one is forgotten,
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

interface SeenFromProcess {
  readonly origin: NodeName;
  readonly run: number;
  /** Ascending, and not adjacent. */
  readonly ranges: SeqRange[];
}

export class SeenRumors {
  readonly #maxProcesses: number;
  readonly #maxRanges: number;
  /** Least recently active first. */
  readonly #seenByProcess = new Map<string, SeenFromProcess>();

  constructor(maxProcesses = MAX_RUNS, maxRanges = MAX_RANGES) {
    this.#maxProcesses = maxProcesses;
    this.#maxRanges = maxRanges;
  }

  has({ origin, run, seq }: RumorId): boolean {
    const seen = this.#seenByProcess.get(processKey(origin, run));
    return seen !== undefined && contains(seen.ranges, seq);
  }

  /** Adds a rumor. Returns whether it is new. */
  add({ origin, run, seq }: RumorId): boolean {
    const key = processKey(origin, run);
    const seen = this.#seenByProcess.get(key) ?? { origin, run, ranges: [] };
    this.#seenByProcess.delete(key);
    this.#seenByProcess.set(key, seen);
    if (this.#seenByProcess.size > this.#maxProcesses) this.#forgetOldest();
    return insert(seen.ranges, seq, this.#maxRanges);
  }

  digest(): DigestEntry[] {
    return Array.from(this.#seenByProcess.values(), ({ origin, run, ranges }) => ({
      origin,
      run,
      ranges: ranges.map(([first, last]): SeqRange => [first, last]),
    }));
  }

  /** Returns whether this digest has any rumor that this node hasn't seen. */
  isMissingAnyOf(entries: readonly DigestEntry[]): boolean {
    return entries.some(({ origin, run, ranges }) => {
      const seenRanges = this.#seenByProcess.get(processKey(origin, run))?.ranges ?? [];
      return ranges.some((range) => !covers(seenRanges, range));
    });
  }

  #forgetOldest(): void {
    const [oldestKey] = this.#seenByProcess.keys();
    this.#seenByProcess.delete(oldestKey!);
  }
}

/** Looks up rumors in a node's digest. */
export class DigestIndex {
  /** By origin and run, so that looking up every stored rumor builds no keys. */
  readonly #ranges = new Map<NodeName, Map<number, readonly SeqRange[]>>();

  constructor(entries: readonly DigestEntry[]) {
    for (const { origin, run, ranges } of entries) {
      this.#ranges.getOrInsertComputed(origin, () => new Map()).set(run, ranges);
    }
  }

  has({ origin, run, seq }: RumorId): boolean {
    const ranges = this.#ranges.get(origin)?.get(run);
    return ranges !== undefined && contains(ranges, seq);
  }
}

/**
 * Returns the map key of an origin process. It is unambiguous because names contain no control
 * characters.
 */
function processKey(origin: NodeName, run: number): string {
  return `${origin}\n${run}`;
}

function contains(ranges: readonly SeqRange[], seq: number): boolean {
  const index = findRange(ranges, seq);
  return index < ranges.length && ranges[index]![0] <= seq;
}

function covers(ranges: readonly SeqRange[], [first, last]: SeqRange): boolean {
  const index = findRange(ranges, first);
  return index < ranges.length && ranges[index]![0] <= first && ranges[index]![1] >= last;
}

/** Returns the index of the first range that doesn't end before `seq`. */
function findRange(ranges: readonly SeqRange[], seq: number): number {
  let low = 0;
  let high = ranges.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (ranges[middle]![1] < seq) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Adds `seq` to the ranges. Returns whether it was missing. */
function insert(ranges: SeqRange[], seq: number, maxRanges: number): boolean {
  const index = findRange(ranges, seq);
  const nextRange = ranges[index];
  if (nextRange !== undefined && nextRange[0] <= seq) return false;
  const previousRange = ranges[index - 1];
  const touchesPrevious = previousRange?.[1] === seq - 1;
  const touchesNext = nextRange?.[0] === seq + 1;
  const startIndex = touchesPrevious ? index - 1 : index;
  const mergedRange: SeqRange = [
    touchesPrevious ? previousRange![0] : seq,
    touchesNext ? nextRange![1] : seq,
  ];
  ranges.splice(startIndex, Number(touchesPrevious) + Number(touchesNext), mergedRange);
  assert(
    (ranges[startIndex - 1]?.[1] ?? -Infinity) + 1 < mergedRange[0] &&
      mergedRange[1] + 1 < (ranges[startIndex + 1]?.[0] ?? Infinity),
    "the seen ranges are ascending and not adjacent",
  );
  if (ranges.length > maxRanges) {
    GOSSIP_COVERAGE_POINTS.gapSkipped.hit();
    ranges.splice(0, 2, [ranges[0]![0], ranges[1]![1]]);
  }
  return true;
}
