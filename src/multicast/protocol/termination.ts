/**
 * Termination detection for a run. Each process multicasts a stop marker after its last message, is
 * *finished* when it has delivered all stop markers, and is *complete* when it knows that all are
 * finished.
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import type { UnorderedMulticast } from "./ordering/unordered.ts";

/**
 * A stop marker may overtake best-effort messages. The process waits for the missing ones until
 * none has arrived for this long, or for three retransmission timeouts.
 */
const MIN_SETTLE_MS = 1000;

/**
 * Caps that wait. A process that was paused during the handshake looks slow until it is measured
 * again, which may never happen in best-effort mode.
 */
const MAX_SETTLE_MS = 10_000;

export class TerminationDetector {
  readonly #self: ProcessId;
  /** Null with a reliable order, in which no message can arrive after its sender's stop marker. */
  readonly #unordered: UnorderedMulticast | null;
  readonly #timeoutMs: (p: ProcessId) => Millis;
  /** Each process's message count, from its stop marker; -1 until that is delivered. */
  readonly #announced: number[];
  readonly #stoppedAt: Millis[];
  /** Whether each process has reported that it is finished. */
  readonly #done: boolean[];

  /** Whether this process has delivered everything it can expect, up to the last stop marker. */
  finished = false;

  constructor(
    self: ProcessId,
    size: number,
    unordered: UnorderedMulticast | null,
    timeoutMs: (p: ProcessId) => Millis,
  ) {
    this.#self = self;
    this.#unordered = unordered;
    this.#timeoutMs = timeoutMs;
    this.#announced = new Array(size).fill(-1);
    this.#stoppedAt = new Array(size).fill(Infinity);
    this.#done = new Array(size).fill(false);
  }

  /** Whether every process is known to be finished. */
  get complete(): boolean {
    return this.finished && this.#done.every((done, p) => done || p === this.#self);
  }

  /** The other processes not known to be finished. */
  get unfinished(): ProcessId[] {
    return this.#others((p) => !this.#done[p]);
  }

  /** The other processes whose stop marker hasn't been delivered. */
  get running(): ProcessId[] {
    return this.#others((p) => this.#announced[p] === -1);
  }

  /** When to call `tryFinish` even if nothing arrives. */
  get deadline(): Millis {
    if (this.#unordered === null || this.finished) return Infinity;
    if (this.#announced.includes(-1)) return Infinity;
    return Math.max(...this.#announced.map((_, p) => this.#settledAt(p)));
  }

  /** Records the delivery of p's stop marker, with its message count. */
  onStopMarker(p: ProcessId, count: number, now: Millis): void {
    this.#announced[p] = count;
    this.#stoppedAt[p] = now;
  }

  /** Records that p has reported being finished. */
  markDone(p: ProcessId): void {
    this.#done[p] = true;
  }

  /** Updates `finished`, and returns whether it has just become true. */
  tryFinish(now: Millis): boolean {
    if (this.finished || this.#announced.includes(-1)) return false;
    this.finished = this.#announced.every((_, p) => now >= this.#settledAt(p));
    return this.finished;
  }

  /** Returns when to stop waiting for messages from p, which has stopped. */
  #settledAt(p: ProcessId): Millis {
    if (this.#unordered === null || this.#unordered.delivered(p) >= this.#announced[p]!) {
      return -Infinity;
    }
    const latest = Math.max(this.#stoppedAt[p]!, this.#unordered.latestAt(p));
    return latest + Math.min(MAX_SETTLE_MS, Math.max(MIN_SETTLE_MS, 3 * this.#timeoutMs(p)));
  }

  #others(condition: (p: ProcessId) => boolean): ProcessId[] {
    return this.#done.flatMap((_, p) => p !== this.#self && condition(p) ? [p] : []);
  }
}
