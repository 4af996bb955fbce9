/**
 * Logical clocks: Lamport clocks (Lamport 1978, "Time, Clocks, and the Ordering of Events in a
 * Distributed System", Communications of the ACM 21(7)), and vector clocks (Fidge 1988; Mattern
 * 1989).
 */

import { assert } from "../../../base/assert.ts";
import type { ProcessId } from "../../../base/process.ts";

/**
 * A counter that respects "happened before": if event a can have caused event b, then a's time is
 * lower.
 *
 * ```ts
 * import { LamportClock } from "./logical_clocks.ts";
 *
 * const clock = new LamportClock();
 * console.assert(clock.tick() === 1);
 * console.assert(clock.merge(7) === 8);
 * ```
 */
export class LamportClock {
  #time: number;

  /** @param time The initial time. The first event has a higher one. */
  constructor(time = 0) {
    this.#time = time;
  }

  /** The time of the latest event at this process. */
  get time(): number {
    return this.#time;
  }

  /** Counts a local event, such as a multicast (rule IR1), and returns its time. */
  tick(): number {
    return ++this.#time;
  }

  /**
   * Counts the receipt of a message with timestamp `time` (rule IR2). Returns the time of the
   * receipt, which is above both the timestamp and all earlier local events.
   */
  merge(time: number): number {
    return this.#time = Math.max(this.#time, time) + 1;
  }
}

/**
 * For each process, the last of its segments that this process has delivered. Entries never
 * decrease.
 *
 * ```ts
 * import { VectorClock } from "./logical_clocks.ts";
 *
 * const clock = new VectorClock(3);
 * clock.advance(1, 4);
 * console.assert(clock.covers(1, 3) && !clock.covers(2, 1));
 * ```
 */
export class VectorClock {
  readonly #entries: Uint32Array;

  constructor(groupSize: number) {
    this.#entries = new Uint32Array(groupSize);
  }

  /** Returns the last delivered segment of p, or 0. */
  at(p: ProcessId): number {
    return this.#entries[p]!;
  }

  /** Records that p's segments up to `seq` have been delivered. */
  advance(p: ProcessId, seq: number): void {
    assert(seq >= this.#entries[p]!, "a vector clock never decreases");
    this.#entries[p] = seq;
  }

  /** Whether segment `seq` of p has been delivered. */
  covers(p: ProcessId, seq: number): boolean {
    return this.#entries[p]! >= seq;
  }
}
