/**
 * Termination detection for a run. Each process multicasts a stop marker after its last message,
 * and is *finished* when it has delivered all stop markers. Its run is over when it knows that all
 * processes are finished.
 */

import { indicesWhere } from "../../base/indices.ts";
import type { Millis, ProcessId } from "../../base/process.ts";
import type { BestEffortMulticast } from "./ordering/best_effort.ts";

/**
 * A stop marker may overtake best-effort messages. The process waits for the missing messages until
 * none has arrived for this long or for three retransmission timeouts, whichever is longer.
 */
const MIN_DRAIN_MS = 1000;

/**
 * Caps the wait for missing messages. A process that was paused during the handshake looks slow
 * until its round-trip time is measured again, which may never happen in best-effort mode.
 */
const MAX_DRAIN_MS = 10_000;

export class TerminationDetector {
  readonly #self: ProcessId;
  /** Null with a reliable order, in which no message can arrive after its sender's stop marker. */
  readonly #bestEffort: BestEffortMulticast | null;
  readonly #timeoutMs: (p: ProcessId) => Millis;
  /** Each process's message count, from its stop marker; -1 until the marker is delivered. */
  readonly #announcedCounts: number[];
  readonly #stopMarkerDeliveredAt: Millis[];
  /** Whether each process has reported that it is finished. */
  readonly #isPeerFinished: boolean[];

  /** Whether this process has delivered everything it can expect, up to the last stop marker. */
  isFinished = false;

  constructor(
    self: ProcessId,
    groupSize: number,
    bestEffort: BestEffortMulticast | null,
    timeoutMs: (p: ProcessId) => Millis,
  ) {
    this.#self = self;
    this.#bestEffort = bestEffort;
    this.#timeoutMs = timeoutMs;
    this.#announcedCounts = new Array(groupSize).fill(-1);
    this.#stopMarkerDeliveredAt = new Array(groupSize).fill(Infinity);
    this.#isPeerFinished = new Array(groupSize).fill(false);
  }

  /** Whether every process is known to be finished. */
  get areAllFinished(): boolean {
    return this.isFinished &&
      this.#isPeerFinished.every((isFinished, p) => isFinished || p === this.#self);
  }

  /** The other processes not known to be finished. */
  get unfinishedProcesses(): ProcessId[] {
    return this.#selectOthers((p) => !this.#isPeerFinished[p]);
  }

  /** The other processes whose stop marker hasn't been delivered. */
  get runningProcesses(): ProcessId[] {
    return this.#selectOthers((p) => this.#announcedCounts[p] === -1);
  }

  /** When to call `tryFinish` even if nothing arrives. */
  get deadline(): Millis {
    if (this.#bestEffort === null || this.isFinished) return Infinity;
    if (this.#announcedCounts.includes(-1)) return Infinity;
    return Math.max(...this.#announcedCounts.map((_, p) => this.#drainDeadline(p)));
  }

  /** Records the delivery of p's stop marker, with its message count. */
  onStopMarker(p: ProcessId, count: number, now: Millis): void {
    this.#announcedCounts[p] = count;
    this.#stopMarkerDeliveredAt[p] = now;
  }

  /** Records that p has reported being finished. */
  markFinished(p: ProcessId): void {
    this.#isPeerFinished[p] = true;
  }

  /** Updates `isFinished`, and returns whether it has just become true. */
  tryFinish(now: Millis): boolean {
    if (this.isFinished || this.#announcedCounts.includes(-1)) return false;
    this.isFinished = this.#announcedCounts.every((_, p) => now >= this.#drainDeadline(p));
    return this.isFinished;
  }

  /** Returns when to stop waiting for messages from p, which has stopped. */
  #drainDeadline(p: ProcessId): Millis {
    if (
      this.#bestEffort === null || this.#bestEffort.deliveredCount(p) >= this.#announcedCounts[p]!
    ) {
      return -Infinity;
    }
    const lastActivityAt = Math.max(
      this.#stopMarkerDeliveredAt[p]!,
      this.#bestEffort.lastArrivalAt(p),
    );
    return lastActivityAt + Math.min(MAX_DRAIN_MS, Math.max(MIN_DRAIN_MS, 3 * this.#timeoutMs(p)));
  }

  #selectOthers(condition: (p: ProcessId) => boolean): ProcessId[] {
    return indicesWhere(this.#isPeerFinished, (_, p) => p !== this.#self && condition(p));
  }
}
