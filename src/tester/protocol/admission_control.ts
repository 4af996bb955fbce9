/**
 * Decides how many tests run at a time, and which results the machine's load may have caused.
 *
 * The load is the number of the tests' own runnable threads. It rises with any contention, also
 * from other users or a CPU quota, but tests that mostly sleep keep it low even on a busy machine.
 *
 * A test that was starved and failed, or was aborted to shed load, runs again in the next round.
 * Each round admits fewer tests, and the last one runs them alone. Passes aren't repeated: shedding
 * keeps the waits for a processor short.
 */

import type { Millis } from "../../base/process.ts";
import { sumBy } from "../../base/sum.ts";

/** A test's threads that were on a processor, and that wanted one, averaged over about a second. */
export interface Usage {
  readonly running: number;
  readonly runnable: number;
  readonly residentBytes: number;
}

export interface Capacity {
  readonly cores: number;
  /** This many tests start without waiting for a measurement. */
  readonly minJobs: number;
  readonly maxJobs: number;
}

interface Attempt {
  readonly startedAt: Millis;
  usage: Usage;
  /** The largest share of an interval that it lost to other processes. */
  starvation: number;
  hadCompany: boolean;
  isShed: boolean;
}

/** The limits are per core. The first round lets programs that busy-wait share the cores. */
const ROUNDS = [
  { maxLoad: 6, maxJobs: Infinity },
  { maxLoad: 1, maxJobs: 8 },
  { maxLoad: 0, maxJobs: 0 },
] as const;

/** Above this load per core for two samples in a row, the heaviest tests are aborted. */
const OVERLOAD = 12;

/** How long a test takes to show its load, and how long the peak of its start may last. */
const WARM_UP_MS = 2000;
const PEAK_MS = 5000;

/** Tests are aborted to keep this much memory free. A start needs twice as much on top. */
const RESERVE_BYTES = 2 ** 27;

export class AdmissionControl<Item> {
  readonly #capacity: Capacity;
  readonly #attempts = new Map<Item, Attempt>();
  #pending: Item[];
  #nextRound: Item[] = [];
  #round = 0;
  #freeBytes = Infinity;
  #wasOverloaded = false;

  constructor(items: Iterable<Item>, capacity: Capacity) {
    this.#pending = [...items];
    this.#capacity = capacity;
  }

  /** Returns an item to start now, if any. Call it again until there is none. */
  admit(now: Millis): Item | undefined {
    if (this.#attempts.size === 0 && this.#pending.length === 0 && this.#nextRound.length > 0) {
      this.#pending = this.#nextRound;
      this.#nextRound = [];
      this.#round++;
    }
    if (this.#pending.length === 0 || (this.#attempts.size > 0 && !this.#hasRoom(now))) return;
    const item = this.#pending.shift()!;
    const usage = { running: 0, runnable: 0, residentBytes: 0 };
    const attempt = { startedAt: now, usage, starvation: 0, hadCompany: false, isShed: false };
    this.#attempts.set(item, attempt);
    for (const each of this.#attempts.values()) each.hadCompany ||= this.#attempts.size > 1;
    return item;
  }

  /** Returns the items to abort. */
  handleSample(usageOf: (item: Item) => Usage, freeBytes: number): Item[] {
    const { cores } = this.#capacity;
    this.#freeBytes = freeBytes;
    for (const [item, attempt] of this.#attempts) attempt.usage = usageOf(item);
    for (const attempt of this.#attempts.values()) {
      const { running, runnable } = attempt.usage;
      // Alone, it would have had this many cores.
      const demand = Math.min(runnable, cores);
      const lostShare = (demand - running) / Math.max(1, demand);
      // Foreign load earns one repeat. Running alone helps only against the other tests.
      const othersShare = this.#round === 0 ? 1 : (this.#total("running") - running) / cores;
      attempt.starvation = Math.max(attempt.starvation, Math.min(lostShare, othersShare));
    }
    const isOverloaded = (): boolean => this.#total("runnable") > OVERLOAD * cores;
    const aborted = freeBytes < RESERVE_BYTES ? this.#shed("residentBytes") : [];
    while (this.#wasOverloaded && isOverloaded() && this.#live().length > 1) {
      aborted.push(...this.#shed("runnable"));
    }
    this.#wasOverloaded = isOverloaded();
    return aborted;
  }

  /**
   * @param tolerance The share of an interval that the test may lose without doubt of its result.
   * @returns How often it was repeated, or null if this result doesn't count.
   */
  handleEnd(item: Item, tolerance: number): number | null {
    const { isShed, hadCompany, starvation } = this.#attempts.get(item)!;
    this.#attempts.delete(item);
    if (!isShed && !(hadCompany && starvation > tolerance)) return this.#round;
    this.#nextRound.push(item);
    return null;
  }

  #hasRoom(now: Millis): boolean {
    const { cores, minJobs, maxJobs } = this.#capacity;
    const limits = ROUNDS[this.#round]!;
    const attempts = [...this.#attempts.values()];
    const load = this.#total("runnable") / cores;
    const waitMs = load < 1 ? WARM_UP_MS : PEAK_MS;
    const starting = attempts.filter(({ startedAt }) => now - startedAt < waitMs).length;
    const testBytes = Math.max(2 * RESERVE_BYTES, ...attempts.map((a) => a.usage.residentBytes));
    return attempts.length < Math.min(maxJobs, limits.maxJobs * cores) && load < limits.maxLoad &&
      (starting < cores / 2 || attempts.length < minJobs) &&
      this.#freeBytes > RESERVE_BYTES + (starting + 1) * testBytes;
  }

  /** Gives up the test that uses the most of a resource, unless it is the only one. */
  #shed(resource: keyof Usage): Item[] {
    const live = this.#live().sort(([, a], [, b]) => a.usage[resource] - b.usage[resource]);
    if (live.length < 2) return [];
    const [item, attempt] = live.at(-1)!;
    attempt.isShed = true;
    return [item];
  }

  #live(): [Item, Attempt][] {
    return [...this.#attempts].filter(([, { isShed }]) => !isShed);
  }

  #total(resource: keyof Usage): number {
    return sumBy(this.#live(), ([, { usage }]) => usage[resource]);
  }
}
