/** The backoff that coordinators and participants use between connection or takeover attempts. */

import { Backoff } from "../../base/backoff.ts";
import type { Millis } from "../../base/process.ts";
import { PERSISTENT_COVERAGE_POINTS } from "./coverage.ts";

const INITIAL_DELAY_MS = 50;

/** Low enough that recovery is quick even after a long outage. */
const MAX_DELAY_MS = 2000;

export class ReconnectBackoff extends Backoff {
  constructor() {
    super(INITIAL_DELAY_MS, MAX_DELAY_MS);
  }

  /** Returns the time of the next attempt, and doubles the following delay. */
  nextAttemptAt(now: Millis): Millis {
    if (this.delayMs === MAX_DELAY_MS) PERSISTENT_COVERAGE_POINTS.maxBackoffReached.hit();
    return now + this.next();
  }
}
