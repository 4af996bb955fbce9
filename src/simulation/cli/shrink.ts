/**
 * Shrinks a failing run: searches for a run with fewer and simpler options that still fails.
 *
 * A run is treated as its command line: a seed and options. The search first omits an option, which
 * restores its default, and otherwise tries values nearer to the default. Sizes, such as the number
 * of processes, are minimized instead. A new knob therefore needs no shrinking code.
 *
 * Groups of options are omitted before single ones, as in delta debugging (Zeller and Hildebrandt
 * 2002). A smaller run draws different numbers from the same seed, so later passes try other seeds
 * too.
 */

import { nthSeed } from "./campaign_plan.ts";
import type { OptionValues } from "./knobs.ts";

/**
 * The number of seeds that each pass tries per candidate. The first pass is cheap, and usually
 * shrinks the most.
 */
const SEEDS_TRIED = [1, 8, 40, 200];

/** The checkers' deadlines are never shrunk: a short deadline alone would make a run fail. */
const DEADLINE_FLAGS: ReadonlySet<string> = new Set(["--recovery", "--liveness"]);

/** Within this distance of the goal, counts are also reduced in steps of one. */
const SINGLE_STEP_DISTANCE = 16;

/** A run as its seed and command-line options. */
export interface Candidate {
  readonly seed: number;
  readonly options: OptionValues;
}

/** Defines which values count as simpler. */
export interface ShrinkRules {
  /** The smallest value of each knob that is minimized. */
  readonly sizes: Readonly<Record<string, number>>;
  /** The default values of the other knobs. */
  readonly defaults: OptionValues;
  readonly knobs: {
    accepts(flag: string, value: unknown): boolean;
    isCount(flag: string, value: number): boolean;
  };
}

/** Returns whether a candidate fails in the same way, or null to end the search. */
export type FailureTest = (candidate: Candidate) => Promise<boolean | null>;

/** Returns a smaller run that fails, or `run` itself if the search finds none. */
export async function shrink(
  run: Candidate,
  rules: ShrinkRules,
  fails: FailureTest,
): Promise<Candidate> {
  const search = new Search(run, rules, fails);
  for (const seeds of SEEDS_TRIED) while (await search.pass(seeds));
  return search.smallest;
}

class Search {
  readonly #rules: ShrinkRules;
  readonly #fails: FailureTest;
  /** Candidates that didn't fail. */
  readonly #passed = new Set<string>();
  #isOver = false;
  smallest: Candidate;

  constructor(run: Candidate, rules: ShrinkRules, fails: FailureTest) {
    this.smallest = run;
    this.#rules = rules;
    this.#fails = fails;
  }

  /** Tries to simplify each option. Returns whether another pass could make progress. */
  async pass(seeds: number): Promise<boolean> {
    const before = this.smallest;
    const { sizes } = this.#rules;
    const flags = Object.keys(before.options).filter((flag) => !DEADLINE_FLAGS.has(flag));
    const isSize = (flag: string) => flag in sizes;
    await this.#omit(flags.filter((flag) => !isSize(flag)), seeds);
    // Sizes come first, because they make all further runs shorter.
    for (const flag of flags.filter(isSize)) await this.#simplify(flag, seeds);
    for (const flag of flags.filter((flag) => !isSize(flag))) await this.#simplify(flag, seeds);
    return this.smallest !== before && !this.#isOver;
  }

  /** Omits as many of these options as possible. */
  async #omit(flags: readonly string[], seeds: number): Promise<void> {
    if (flags.length === 0) return;
    const rest = Object.entries(this.smallest.options).filter(([flag]) => !flags.includes(flag));
    if (await this.#try(Object.fromEntries(rest), seeds) || flags.length === 1) return;
    const half = flags.length >> 1;
    await this.#omit(flags.slice(0, half), seeds);
    await this.#omit(flags.slice(half), seeds);
  }

  /** Gives an option the simplest value with which the run still fails. */
  async #simplify(flag: string, seeds: number): Promise<void> {
    for (let isSimpler = true; isSimpler;) {
      isSimpler = false;
      const { options } = this.smallest;
      for (const value of this.#simplerValues(flag, options[flag])) {
        isSimpler = await this.#try({ ...options, [flag]: value }, seeds);
        if (isSimpler) break;
      }
    }
  }

  #simplerValues(flag: string, value: unknown): readonly unknown[] {
    const { knobs } = this.#rules;
    return this.#candidateValues(flag, value).filter((each) => knobs.accepts(flag, each));
  }

  #candidateValues(flag: string, value: unknown): readonly unknown[] {
    if (Array.isArray(value)) return singletons(value);
    if (isRange(value)) return simplerRanges(value);
    if (typeof value !== "number") return [];
    const { sizes, defaults, knobs } = this.#rules;
    const isCount = knobs.isCount(flag, value);
    const minimum = sizes[flag];
    if (minimum !== undefined) return smallerThan(value, minimum, isCount);
    if (!isCount) return rounderThan(value);
    const defaultValue = defaults[flag];
    return typeof defaultValue === "number" ? countsBetween(value, defaultValue) : [];
  }

  async #try(options: OptionValues, seeds: number): Promise<boolean> {
    const { seed: first } = this.smallest;
    for (let i = 0; i < seeds && !this.#isOver; i++) {
      const candidate = { seed: nthSeed(first, i), options };
      const key = JSON.stringify(candidate);
      if (this.#passed.has(key)) continue;
      const failed = await this.#fails(candidate);
      if (failed === null) this.#isOver = true;
      else if (failed) this.smallest = candidate;
      else this.#passed.add(key);
      if (failed) return true;
    }
    return false;
  }
}

/** Returns a list for each element; none if the list has only one. */
function singletons(list: readonly unknown[]): unknown[][] {
  return list.length === 1 ? [] : list.map((element) => [element]);
}

/** Returns smaller sizes, starting with `minimum`. */
function smallerThan(size: number, minimum: number, isCount: boolean): number[] {
  if (size <= minimum) return [];
  const between = isCount
    ? countsBetween(size, minimum)
    : [size / 2, size * 3 / 4].map(roundToOneDigit).filter((smaller) =>
      smaller > minimum && smaller < size
    );
  return [minimum, ...between];
}

/** Returns counts between `count` and `goal`, nearest to the goal first. */
function countsBetween(count: number, goal: number): number[] {
  const distance = goal - count;
  const step = Math.sign(distance);
  const steps = [distance - step, Math.trunc(distance / 2), Math.trunc(distance / 4)];
  if (Math.abs(distance) <= SINGLE_STEP_DISTANCE) steps.push(step);
  return [...new Set(steps)].filter((offset) => offset !== 0 && offset !== distance).map((offset) =>
    count + offset
  );
}

/** Returns nearby numbers with one significant digit; none if `value` has only one. */
function rounderThan(value: number): number[] {
  if (roundToOneDigit(value) === value) return [];
  const unit = Number(`1e${value.toExponential().split("e")[1]}`);
  const below = Math.floor(value / unit);
  return [value / 2, below * unit, (below + 1) * unit].map(roundToOneDigit);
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

function simplerRanges({ minMs, maxMs }: Range): Range[] {
  const ranges = rounderThan(maxMs).map((max) => ({ minMs: Math.min(minMs, max), maxMs: max }));
  return minMs === 0 ? ranges : [{ minMs: 0, maxMs }, ...ranges];
}
