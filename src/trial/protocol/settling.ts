/**
 * The end of a trial whose nodes only have to agree eventually: they are asked what they have, in
 * rounds, until they do or their time is over.
 *
 * So a quick program needn't wait for the time that a slow one is allowed. But to be right once isn't
 * enough, since a counter that counts twice passes the right sum on its way: it has to be right again
 * when everything has arrived that was on its way. A program that is wrong gets that time, too, so
 * that what is only late isn't said to be missing.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";

/** `unsettled`: something is wrong that may still come right. */
export type Standing = "right" | "unsettled" | "wrong";

/** What is settled, and until when. */
export interface SettlingParts {
  /** A round that begins this late is the last. */
  readonly endsAt: Millis;
  /** The longest delay of a link. */
  readonly delayMs: Millis;
  /** Whether no message is on its way. */
  isQuiet(): boolean;
  /** Begins a round. */
  ask(): void;
  /** Whether the round is over. */
  hasAnswers(): boolean;
  standing(): Standing;
}

/** The pause between two rounds grows from the first of these to the second. */
const PAUSE_MIN_MS = 100;
const PAUSE_MAX_MS = 500;

/** To judge a round holds up the network, so the first one waits until that is quiet, but no longer than
 * so many delays of a link. */
const FIRST_WAIT_DELAYS = 10;

/** The rounds. */
export class Settling {
  readonly #parts: SettlingParts;
  #pauseMs = PAUSE_MIN_MS;
  /** When the next round begins; Infinity during one. */
  #nextAt: Millis;
  #isFirst = true;
  #isLast = false;
  #last: Standing = "unsettled";

  constructor(parts: SettlingParts, now: Millis) {
    this.#parts = parts;
    this.#nextAt = Math.min(parts.endsAt, now + FIRST_WAIT_DELAYS * parts.delayMs);
  }

  get deadline(): Millis {
    return this.#nextAt;
  }

  /** Does what is due; returns whether the trial is over. */
  tick(now: Millis): boolean {
    const { endsAt, delayMs, isQuiet, ask, hasAnswers, standing } = this.#parts;
    if (now >= this.#nextAt || this.#isFirst && isQuiet()) {
      this.#isFirst = false;
      this.#nextAt = Infinity;
      this.#isLast = now >= endsAt;
      ask();
    }
    if (this.#nextAt < Infinity || !hasAnswers()) return false;
    const present = standing();
    const isClear = present !== "unsettled";
    if (this.#isLast || isClear && present === this.#last) return true;
    this.#last = present;
    this.#nextAt = Math.min(endsAt, now + (isClear ? PAUSE_MIN_MS + 2 * delayMs : this.#pauseMs));
    this.#pauseMs = Math.min(2 * this.#pauseMs, PAUSE_MAX_MS);
    return false;
  }
}
