/**
 * Shrinks a failing run: searches for a run with fewer and simpler options that still fails.
 *
 * A run is treated as its command line: a seed and options. The search first tries to omit an
 * option, which restores its default. If the run then passes, the search tries values nearer to the
 * default. Sizes, such as the number of processes, are minimized instead. Since the search only
 * handles command lines, a new knob needs no shrinking code.
 *
 * Groups of options are omitted before single options, as in delta debugging (Zeller and
 * Hildebrandt 2002). A smaller run draws different numbers from the same seed, so later passes also
 * try other seeds.
 */

import { nthSeed } from "./campaign_plan.ts";
import type { OptionValues } from "./knobs.ts";

/**
 * The number of seeds that each pass tries per candidate. The first pass is cheap, and usually
 * shrinks the most.
 */
const SEEDS_PER_PASS = [1, 8, 40, 200];

/** The checkers' deadlines are never shrunk: a short deadline alone would make a run fail. */
const DEADLINE_FLAGS: ReadonlySet<string> = new Set(["--recovery", "--liveness"]);

/** When a count is within this distance of its target value, steps of one are also tried. */
const SINGLE_STEP_DISTANCE = 16;

/** A run as its seed and command-line options. */
export interface ShrinkCandidate {
  readonly seed: number;
  readonly options: OptionValues;
}

/** Defines which values count as simpler. */
export interface ShrinkRules {
  /** The smallest value of each knob that is minimized. */
  readonly shrinkMinimums: Readonly<Record<string, number>>;
  /** The default values of the other knobs. */
  readonly defaults: OptionValues;
  readonly knobs: {
    accepts(flag: string, value: unknown): boolean;
    isCount(flag: string, value: number): boolean;
  };
}

/**
 * Returns whether a candidate fails in the same way as the original run, or null to end the search.
 */
export type FailureTest = (candidate: ShrinkCandidate) => Promise<boolean | null>;

/** Returns a smaller run that fails, or `run` itself if the search finds none. */
export async function shrink(
  run: ShrinkCandidate,
  rules: ShrinkRules,
  stillFails: FailureTest,
): Promise<ShrinkCandidate> {
  const search = new ShrinkSearch(run, rules, stillFails);
  for (const seedCount of SEEDS_PER_PASS) while (await search.runPass(seedCount));
  return search.smallest;
}

class ShrinkSearch {
  readonly #rules: ShrinkRules;
  readonly #stillFails: FailureTest;
  /** The candidates that didn't fail, serialized as JSON. */
  readonly #passingCandidates = new Set<string>();
  #isStopped = false;
  smallest: ShrinkCandidate;

  constructor(run: ShrinkCandidate, rules: ShrinkRules, stillFails: FailureTest) {
    this.smallest = run;
    this.#rules = rules;
    this.#stillFails = stillFails;
  }

  /** Tries to simplify each option. Returns whether another pass could make progress. */
  async runPass(seedCount: number): Promise<boolean> {
    const previousSmallest = this.smallest;
    const { shrinkMinimums } = this.#rules;
    const flags = Object.keys(previousSmallest.options).filter((flag) => !DEADLINE_FLAGS.has(flag));
    const isSize = (flag: string) => flag in shrinkMinimums;
    await this.#omit(flags.filter((flag) => !isSize(flag)), seedCount);
    // Reduce the sizes first, because that makes all further runs shorter.
    for (const flag of flags.filter(isSize)) await this.#simplify(flag, seedCount);
    for (const flag of flags.filter((flag) => !isSize(flag))) await this.#simplify(flag, seedCount);
    return this.smallest !== previousSmallest && !this.#isStopped;
  }

  /** Omits as many of these options as possible. */
  async #omit(flags: readonly string[], seedCount: number): Promise<void> {
    if (flags.length === 0) return;
    const remainingOptions = Object.entries(this.smallest.options).filter(([flag]) =>
      !flags.includes(flag)
    );
    if (
      await this.#tryOptions(Object.fromEntries(remainingOptions), seedCount) || flags.length === 1
    ) return;
    const half = flags.length >> 1;
    await this.#omit(flags.slice(0, half), seedCount);
    await this.#omit(flags.slice(half), seedCount);
  }

  /** Gives an option the simplest value with which the run still fails. */
  async #simplify(flag: string, seedCount: number): Promise<void> {
    for (let isSimpler = true; isSimpler;) {
      isSimpler = false;
      const { options } = this.smallest;
      for (const value of this.#simplerValues(flag, options[flag])) {
        isSimpler = await this.#tryOptions({ ...options, [flag]: value }, seedCount);
        if (isSimpler) break;
      }
    }
  }

  #simplerValues(flag: string, value: unknown): readonly unknown[] {
    const { knobs } = this.#rules;
    return this.#candidateValues(flag, value).filter((candidateValue) =>
      knobs.accepts(flag, candidateValue)
    );
  }

  #candidateValues(flag: string, value: unknown): readonly unknown[] {
    if (Array.isArray(value)) return listSingletons(value);
    if (isRange(value)) return listSimplerRanges(value);
    if (typeof value !== "number") return [];
    const { shrinkMinimums, defaults, knobs } = this.#rules;
    const isCount = knobs.isCount(flag, value);
    const minimum = shrinkMinimums[flag];
    if (minimum !== undefined) return listSmallerSizes(value, minimum, isCount);
    if (!isCount) return listRoundedValues(value);
    const defaultValue = defaults[flag];
    return typeof defaultValue === "number" ? listCountsBetween(value, defaultValue) : [];
  }

  async #tryOptions(options: OptionValues, seedCount: number): Promise<boolean> {
    const { seed: firstSeed } = this.smallest;
    for (let i = 0; i < seedCount && !this.#isStopped; i++) {
      const candidate = { seed: nthSeed(firstSeed, i), options };
      const key = JSON.stringify(candidate);
      if (this.#passingCandidates.has(key)) continue;
      const failed = await this.#stillFails(candidate);
      if (failed === null) this.#isStopped = true;
      else if (failed) this.smallest = candidate;
      else this.#passingCandidates.add(key);
      if (failed) return true;
    }
    return false;
  }
}

/** Returns a one-element list for each element, or no lists if `list` has only one element. */
function listSingletons(list: readonly unknown[]): unknown[][] {
  return list.length === 1 ? [] : list.map((element) => [element]);
}

/** Returns smaller sizes, starting with `minimum`. */
function listSmallerSizes(size: number, minimum: number, isCount: boolean): number[] {
  if (size <= minimum) return [];
  const intermediateSizes = isCount
    ? listCountsBetween(size, minimum)
    : [size / 2, size * 3 / 4].map(roundToOneDigit).filter((smaller) =>
      smaller > minimum && smaller < size
    );
  return [minimum, ...intermediateSizes];
}

/** Returns counts between `count` and `target`, starting with the one nearest to `target`. */
function listCountsBetween(count: number, target: number): number[] {
  const distance = target - count;
  const step = Math.sign(distance);
  const offsets = [distance - step, Math.trunc(distance / 2), Math.trunc(distance / 4)];
  if (Math.abs(distance) <= SINGLE_STEP_DISTANCE) offsets.push(step);
  return [...new Set(offsets)].filter((offset) => offset !== 0 && offset !== distance).map((
    offset,
  ) => count + offset);
}

/**
 * Returns nearby numbers with one significant digit, or an empty array if `value` already has only
 * one significant digit.
 */
function listRoundedValues(value: number): number[] {
  if (roundToOneDigit(value) === value) return [];
  const unit = Number(`1e${value.toExponential().split("e")[1]}`);
  const leadingDigit = Math.floor(value / unit);
  return [value / 2, leadingDigit * unit, (leadingDigit + 1) * unit].map(roundToOneDigit);
}

/** Rounds to one significant digit. */
function roundToOneDigit(value: number): number {
  return Number(value.toPrecision(1));
}

interface Range {
  readonly minMs: number;
  readonly maxMs: number;
}

function isRange(value: unknown): value is Range {
  return typeof value === "object" && value !== null && "minMs" in value;
}

function listSimplerRanges({ minMs, maxMs }: Range): Range[] {
  const ranges = listRoundedValues(maxMs).map((max) => ({
    minMs: Math.min(minMs, max),
    maxMs: max,
  }));
  return minMs === 0 ? ranges : [{ minMs: 0, maxMs }, ...ranges];
}
