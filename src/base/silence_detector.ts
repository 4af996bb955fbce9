/**
 * Decides when to tell the user that a peer doesn't answer over UDP.
 *
 * Silence alone means little, since the peer may not have been started, or may be paused. So its TCP
 * port is checked twice. The peer is reported if both checks agree, and the datagrams that were sent
 * between them got no answer. Time is counted in ticks, so a pause of this process doesn't count.
 */

import type { PortState } from "./address.ts";
import type { Millis } from "./process.ts";

export const SILENCE_TICK_MS: Millis = 250;

/** The time between the two checks, and the number of datagrams that must go unanswered in it. */
const SILENT_TICKS = 10;
const MIN_UNANSWERED = 2;

/** An absent peer is checked every second at first, and later every ten seconds. */
const RECHECK_TICKS = 4;
const LATE_RECHECK_TICKS = 40;
const MAX_EARLY_CHECKS = 300;

/** `running`: only UDP fails. `unreachable`: TCP gets no answer either. */
export type SilenceCause = "running" | "unreachable";

/** The detector for one peer, from the moment that a protocol waits for it. */
export class SilenceDetector {
  #tickCount = 0;
  #checkCount = 0;
  /** When the pending check started; null if there is none, or a datagram has made it obsolete. */
  #checkStartedAt: number | null = null;
  #isChecking = false;
  #checkAt = 1;
  /** The datagrams sent since the last answer, or since the suspicion arose. */
  #unansweredCount = 0;
  #suspicion: SilenceCause | null = null;
  #isConfirmed = false;

  /** Null unless the silence has been reported and continues. */
  cause: SilenceCause | null = null;

  /** For how many ticks a check has been due; negative if none is. A second check comes first. */
  get checkUrgency(): number {
    if (this.#isChecking || this.#isConfirmed || this.#tickCount < this.#checkAt) return -1;
    if (this.#suspicion !== null) {
      return this.#unansweredCount < MIN_UNANSWERED ? -1 : Number.MAX_VALUE;
    }
    return this.#unansweredCount === 0 ? -1 : this.#tickCount - this.#checkAt;
  }

  onSent(): void {
    this.#unansweredCount++;
  }

  onReceived(): void {
    this.#unansweredCount = 0;
    this.#checkAt = this.#tickCount + RECHECK_TICKS;
    this.#checkStartedAt = this.#suspicion = this.cause = null;
    this.#isConfirmed = false;
  }

  onCheckStarted(): void {
    this.#isChecking = true;
    this.#checkStartedAt = this.#tickCount;
  }

  /** Handles the result of a check. Returns whether it raises a new suspicion. */
  onChecked(state: PortState): boolean {
    this.#isChecking = false;
    if (this.#checkStartedAt === null) return false;
    this.#isConfirmed = state === this.#suspicion;
    if (this.#isConfirmed) return false;
    if (state === "refused" || state === "paused") {
      const isLate = ++this.#checkCount > MAX_EARLY_CHECKS;
      this.#suspicion = null;
      this.#checkAt = this.#tickCount + (isLate ? LATE_RECHECK_TICKS : RECHECK_TICKS);
      return false;
    }
    this.#suspicion = state;
    this.#unansweredCount = 0;
    this.#checkAt = this.#checkStartedAt + SILENT_TICKS;
    return true;
  }

  /** Call this every `SILENCE_TICK_MS`. Returns a cause once per silence, and otherwise null. */
  tick(): SilenceCause | null {
    this.#tickCount++;
    return this.#isConfirmed && this.cause === null ? this.cause = this.#suspicion : null;
  }
}
