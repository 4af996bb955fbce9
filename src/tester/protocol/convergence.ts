/**
 * The final phase of an eventually consistent workload: polls the nodes' state in rounds until they
 * converge or time runs out.
 *
 * A fast program therefore needn't wait for the time that a slow one is allowed. One correct round
 * isn't enough, because a counter that counts twice passes through the correct sum: the state must
 * be correct again after all messages in flight have arrived. An incorrect program gets that time
 * too, so that late data isn't reported as missing.
 */

import { Backoff } from "../../base/backoff.ts";
import type { Millis } from "../../base/process.ts";

/** `unsettled` means that there is a violation that may still resolve. */
export type InterimVerdict = "right" | "unsettled" | "wrong";

export interface ConvergenceOptions {
  /** A round that starts at or after this time is the last. */
  readonly endsAt: Millis;
  /** The longest delay of a link. */
  readonly delayMs: Millis;
  /** Whether no message is in flight. */
  isQuiet(): boolean;
  startRound(): void;
  /** Whether the round is complete. */
  hasAnswers(): boolean;
  interimVerdict(): InterimVerdict;
}

/** The pause between rounds doubles from the minimum to the maximum. */
const PAUSE_MIN_MS = 100;
const PAUSE_MAX_MS = 500;

/**
 * Checking a round blocks the network, so the first round waits until the network is quiet, but at
 * most this many link delays.
 */
const FIRST_WAIT_DELAYS = 10;

export class ConvergencePoller {
  readonly #options: ConvergenceOptions;
  readonly #backoff = new Backoff(PAUSE_MIN_MS, PAUSE_MAX_MS);
  /** When the next round starts; Infinity during a round. */
  #nextAt: Millis;
  #isFirst = true;
  #isLast = false;
  #lastVerdict: InterimVerdict = "unsettled";

  constructor(options: ConvergenceOptions, now: Millis) {
    this.#options = options;
    this.#nextAt = Math.min(options.endsAt, now + FIRST_WAIT_DELAYS * options.delayMs);
  }

  get deadline(): Millis {
    return this.#nextAt;
  }

  /** Runs the work that is due. Returns whether the test run is over. */
  tick(now: Millis): boolean {
    const { endsAt, delayMs, isQuiet, startRound, hasAnswers, interimVerdict } = this.#options;
    if (now >= this.#nextAt || this.#isFirst && isQuiet()) {
      this.#isFirst = false;
      this.#nextAt = Infinity;
      this.#isLast = now >= endsAt;
      startRound();
    }
    if (this.#nextAt < Infinity || !hasAnswers()) return false;
    const verdict = interimVerdict();
    const isDefinite = verdict !== "unsettled";
    if (this.#isLast || isDefinite && verdict === this.#lastVerdict) return true;
    this.#lastVerdict = verdict;
    const pauseMs = this.#backoff.next();
    this.#nextAt = Math.min(
      endsAt,
      now + (isDefinite ? PAUSE_MIN_MS + 2 * delayMs : pauseMs),
    );
    return false;
  }
}
