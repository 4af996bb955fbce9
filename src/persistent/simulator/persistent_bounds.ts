/**
 * Upper bounds on waits in a run of persistent multicast, given its network, disks and faults.
 *
 * The protocol's timing constants are deliberately repeated here, so that changing them in the
 * coordinator can't loosen the check.
 */

import type { Millis } from "../../base/process.ts";
import type { PersistentSimulationOptions } from "./persistent_simulation_options.ts";
import { MAX_BREAK_DETECTION_MS } from "./simulated_connection.ts";

/** The heartbeat interval of participants, unless the run overrides it. */
export const DEFAULT_HEARTBEAT_MS: Millis = 1000;

/** How long the coordinator waits for a silent member, unless the run overrides it. */
export const DEFAULT_OFFLINE_TIMEOUT_MS: Millis = 3_600_000;

/** A silent connection is closed after this many missed heartbeats. */
const MAX_MISSED_HEARTBEATS = 10;

/** The initial and maximum delay of the exponential backoff between connection attempts. */
const RETRY_MIN_MS: Millis = 50;
const RETRY_MAX_MS: Millis = 2000;

/** An upper bound on the rounding error of clocks. */
const ROUNDING_ERROR_MS: Millis = 0.01;

/** The coordinator's longest pause between two pushes. */
const PUSH_PAUSE_MAX_MS: Millis = 10;

/** The longest scheduling delay of the coordinator or a participant. */
const SCHEDULING_DELAY_MAX_MS: Millis = 2;

export class PersistentBounds {
  readonly #heartbeatMs: Millis;
  readonly #syncMs: Millis;
  readonly #pushPauseMs: Millis;

  constructor(options: PersistentSimulationOptions) {
    this.#heartbeatMs = options.heartbeatMs ?? DEFAULT_HEARTBEAT_MS;
    this.#syncMs = options.syncMaxMs;
    this.#pushPauseMs = Math.min(PUSH_PAUSE_MAX_MS, options.pushPauseMs * options.participants);
  }

  /**
   * The longest time from a request to its reply.
   *
   * @param oneWayMs The longest one-way delay so far.
   */
  maxReplyMs(oneWayMs: Millis): Millis {
    return 2 * oneWayMs + SCHEDULING_DELAY_MAX_MS;
  }

  /**
   * The longest time from one logged message to the next, while there is a backlog. The first
   * message must be acknowledged, which makes room for the second. Writing the second may have to
   * wait for another sync.
   */
  maxMessageGapMs(oneWayMs: Millis): Millis {
    return 2 * (oneWayMs + this.#syncMs + SCHEDULING_DELAY_MAX_MS) + this.#pushPauseMs +
      SCHEDULING_DELAY_MAX_MS;
  }

  /** The longest time from the decision to connect until messages can be sent. */
  maxConnectMs(oneWayMs: Millis): Millis {
    return 2 * oneWayMs + 2 * SCHEDULING_DELAY_MAX_MS;
  }

  /** The longest time from a failure to the next attempt, after `failures` consecutive failures. */
  maxRetryDelayMs(failures: number): Millis {
    return this.minRetryDelayMs(failures) + ROUNDING_ERROR_MS + SCHEDULING_DELAY_MAX_MS;
  }

  /** The shortest time from a failure to the next attempt. */
  minRetryDelayMs(failures: number): Millis {
    const backoffMs = RETRY_MIN_MS * 2 ** Math.max(0, failures - 1);
    return Math.min(RETRY_MAX_MS, backoffMs) - ROUNDING_ERROR_MS;
  }

  /** The longest time from one heartbeat to the next. */
  maxHeartbeatGapMs(oneWayMs: Millis): Millis {
    return this.#heartbeatMs + oneWayMs + 2 * SCHEDULING_DELAY_MAX_MS;
  }

  /** The time to detect a half-open connection. Heartbeats are checked once per interval. */
  get halfOpenDetectionMs(): Millis {
    return (MAX_MISSED_HEARTBEATS + 2) * this.#heartbeatMs;
  }

  /** The time to detect a broken connection if both sides are notified. */
  get breakDetectionMs(): Millis {
    return MAX_BREAK_DETECTION_MS;
  }
}
