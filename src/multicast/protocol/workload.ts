/**
 * The workload of an experiment: a process multicasts at random intervals, optionally with a limit
 * on its outstanding messages. Simulated processes use the same schedule.
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import { Random } from "../../base/random.ts";

/** A process that couldn't multicast for a while catches up on at most this much time. */
const MAX_BACKLOG_MS: Millis = 50;

export interface WorkloadOptions {
  /** How many messages the process multicasts. */
  readonly messages: number;
  /** The pause before each multicast is drawn uniformly from this range; 0 and 0 means no pause. */
  readonly intervalMinMs: Millis;
  readonly intervalMaxMs: Millis;
  /**
   * The maximum number of own messages in flight, at least 1; if null or omitted, only flow control
   * limits it. A message is in flight until its sender delivers it, or for one round trip if the
   * sender delivers it immediately.
   */
  readonly outstanding?: number | null;
}

/** Returns the generator for a real process's pauses. */
export function workloadRandom(seed: number, process: ProcessId): Random {
  return new Random([seed, process, 0x776f726b]);
}

/** The schedule of one process's multicasts. */
export class Workload {
  readonly #options: WorkloadOptions;
  readonly #random: Random;
  #remainingCount: number;
  /**
   * Own messages that are multicast but not yet delivered. Together with `#inFlightUntil`, never
   * more than `outstanding`.
   */
  #undeliveredCount = 0;
  /**
   * For the own messages that were delivered immediately, in order: until when each counts as in
   * flight.
   */
  readonly #inFlightUntil: Millis[] = [];
  /**
   * The number of expired entries at the front. They are removed in batches, because a removal
   * moves all the others.
   */
  #expiredCount = 0;
  #lastMulticastAt: Millis = -Infinity;
  #nextAt: Millis = Infinity;

  constructor(options: WorkloadOptions, random: Random) {
    this.#options = options;
    this.#random = random;
    this.#remainingCount = options.messages;
  }

  get remainingCount(): number {
    return this.#remainingCount;
  }

  /**
   * When the next message is due. Infinity before {@linkcode start}, after the last message, and
   * while the limit of outstanding messages is reached.
   */
  get nextAt(): Millis {
    const { outstanding } = this.#options;
    if (this.#remainingCount === 0) return Infinity;
    const limit = outstanding ?? Infinity;
    if (this.#undeliveredCount >= limit) return Infinity;
    const inFlightCount = this.#inFlightUntil.length - this.#expiredCount;
    const excess = this.#undeliveredCount + inFlightCount - limit;
    return excess < 0
      ? this.#nextAt
      : Math.max(this.#nextAt, this.#inFlightUntil[this.#expiredCount + excess]!);
  }

  /** Starts the first pause, once the group is ready. Further calls have no effect. */
  start(now: Millis): void {
    if (this.#nextAt === Infinity) this.#nextAt = now + this.#drawPauseMs();
  }

  /** Records a multicast, and schedules the next. */
  recordMulticast(now: Millis): void {
    while (this.#inFlightUntil[this.#expiredCount]! <= now) this.#expiredCount++;
    if (this.#expiredCount > this.#inFlightUntil.length / 2) {
      this.#inFlightUntil.splice(0, this.#expiredCount);
      this.#expiredCount = 0;
    }
    this.#lastMulticastAt = now;
    this.#remainingCount--;
    this.#undeliveredCount++;
    this.#nextAt = Math.max(this.#nextAt, now - MAX_BACKLOG_MS) + this.#drawPauseMs();
  }

  /**
   * Records the delivery of an own message.
   *
   * @param roundTripMs The round-trip time to the farthest process.
   */
  recordDelivery(now: Millis, roundTripMs: Millis): void {
    this.#undeliveredCount--;
    if ((this.#options.outstanding ?? null) === null || now > this.#lastMulticastAt) return;
    this.#inFlightUntil.push(Math.max(now + roundTripMs, this.#inFlightUntil.at(-1) ?? 0));
  }

  #drawPauseMs(): Millis {
    const { intervalMinMs, intervalMaxMs } = this.#options;
    return this.#random.between(intervalMinMs, intervalMaxMs);
  }
}
