/**
 * The workload of an experiment: a process multicasts at random intervals, optionally with a limit
 * on its outstanding messages. Simulated processes use the same schedule.
 *
 * A message that its sender delivers immediately still counts as outstanding for one round trip. A
 * closed loop then means the same for every order, without acknowledgements that would add to the
 * measured cost.
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import { Random } from "../../base/random.ts";

/** After a process was unable to multicast, it makes up for at most this much lost time. */
const MAX_BACKLOG_MS: Millis = 50;

export interface WorkloadOptions {
  /** How many messages the process multicasts. */
  readonly messages: number;
  /** The pause before each multicast is drawn uniformly from this range; 0 and 0 means no pause. */
  readonly intervalMinMs: Millis;
  readonly intervalMaxMs: Millis;
  /**
   * The maximum number of this process's messages in flight, at least 1. If it is null or omitted,
   * only flow control applies. A message is in flight until its sender delivers it, or for one
   * round trip if the sender delivers it immediately.
   */
  readonly outstanding?: number | null;
}

/** Returns the random number generator for the pauses of a real (not simulated) process. */
export function workloadRandom(seed: number, process: ProcessId): Random {
  return new Random([seed, process, 0x776f726b]);
}

/** The schedule of one process's multicasts. */
export class Workload {
  readonly #options: WorkloadOptions;
  readonly #random: Random;
  #remainingCount: number;
  /**
   * The number of messages that this process has multicast but not yet delivered. Together with the
   * unexpired entries of `#inFlightUntil`, it never exceeds `outstanding`.
   */
  #undeliveredCount = 0;
  /**
   * For each message that this process delivered immediately after multicasting it, the time until
   * which the message counts as in flight. Oldest first.
   */
  readonly #inFlightUntil: Millis[] = [];
  /**
   * The number of expired entries at the front of `#inFlightUntil`. They are removed in batches,
   * because each removal shifts the whole array.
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

  /** Starts the first pause. Call it once the group is ready; further calls have no effect. */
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
   * Records that this process has delivered one of its own messages.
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
