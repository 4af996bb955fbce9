/**
 * The final phase of an eventually consistent workload: polls the nodes' state in rounds until the
 * nodes converge or time runs out.
 *
 * Polling lets a fast program finish without waiting for the whole settle time. One correct round
 * isn't enough, because a counter that counts updates twice briefly has the correct sum: the state
 * must still be correct after all messages in flight have arrived. An incorrect state is checked
 * again after the same wait, so that late data isn't reported as missing.
 */

import { Backoff } from "../../base/backoff.ts";
import type { Millis } from "../../base/process.ts";

/** "right" and "wrong" are definite; "unsettled" means that a violation may still resolve. */
export type InterimVerdict = "right" | "unsettled" | "wrong";

export interface ConvergenceOptions {
  /** A round that starts at or after this time is the last. */
  readonly endsAt: Millis;
  /** The longest delay of a link. */
  readonly delayMs: Millis;
  /** Whether there is only one round, at `endsAt`. */
  readonly isReadOnce: boolean;
  /** Whether the network is idle, with no messages in flight. */
  isQuiet(): boolean;
  startRound(): void;
  isRoundComplete(): boolean;
  interimVerdict(): InterimVerdict;
}

/** The pause between rounds doubles from the minimum to the maximum. */
const MIN_PAUSE_MS = 100;
const MAX_PAUSE_MS = 500;

/**
 * Checking a round blocks the network, so the first round waits until the network is quiet. This is
 * the limit of that wait, in link delays.
 */
const MAX_INITIAL_WAIT_IN_DELAYS = 10;

export class ConvergencePoller {
  readonly #options: ConvergenceOptions;
  readonly #backoff = new Backoff(MIN_PAUSE_MS, MAX_PAUSE_MS);
  /** When the next round starts; Infinity during a round. */
  #nextRoundAt: Millis;
  /** Whether the next round starts as soon as the network is idle. */
  #startsWhenQuiet: boolean;
  #isLastRound = false;
  #lastVerdict: InterimVerdict = "unsettled";

  constructor(options: ConvergenceOptions, now: Millis) {
    this.#options = options;
    const { endsAt, delayMs, isReadOnce } = options;
    this.#startsWhenQuiet = !isReadOnce;
    this.#nextRoundAt = isReadOnce
      ? endsAt
      : Math.min(endsAt, now + MAX_INITIAL_WAIT_IN_DELAYS * delayMs);
  }

  get deadline(): Millis {
    return this.#nextRoundAt;
  }

  /** Runs the work that is due. Returns whether the test run is over. */
  tick(now: Millis): boolean {
    const { endsAt, delayMs, isQuiet, startRound, isRoundComplete, interimVerdict } = this.#options;
    if (now >= this.#nextRoundAt || this.#startsWhenQuiet && isQuiet()) {
      this.#startsWhenQuiet = false;
      this.#nextRoundAt = Infinity;
      this.#isLastRound = now >= endsAt;
      startRound();
    }
    if (this.#nextRoundAt < Infinity || !isRoundComplete()) return false;
    const verdict = interimVerdict();
    const isDefinite = verdict !== "unsettled";
    if (this.#isLastRound || isDefinite && verdict === this.#lastVerdict) return true;
    this.#lastVerdict = verdict;
    const pauseMs = this.#backoff.next();
    this.#nextRoundAt = Math.min(
      endsAt,
      now + (isDefinite ? MIN_PAUSE_MS + 2 * delayMs : pauseMs),
    );
    return false;
  }
}
