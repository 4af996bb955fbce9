/**
 * How long things can take in a run of persistent multicast, given its network, its disks and what
 * has gone wrong in it.
 *
 * These are the promises of the protocol, written down a second time: a coordinator that waits longer
 * breaks them, whatever its own constants say.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import type { PersistentSimulationOptions } from "./persistent_simulation_options.ts";
import { NOTICE_MAX_MS } from "./simulated_connection.ts";

/** Participants send a heartbeat this often, unless the run says otherwise. */
export const USUAL_SIGN_MS: Millis = 1000;

/** Silent members are given up after so long, likewise. */
export const USUAL_GIVE_UP_MS: Millis = 3_600_000;

/** A silent connection is given up after so many heartbeats. */
const SILENT_SIGNS = 10;

/** The first pause between attempts to connect, which doubles, and the longest. */
const RETRY_MIN_MS: Millis = 50;
const RETRY_MAX_MS: Millis = 2000;

/** Clocks are rounded by less than this. */
const ROUNDING_MS: Millis = 0.01;

/** The coordinator waits no longer than this between two pushes. */
const PUSH_PAUSE_MAX_MS: Millis = 10;

/** The coordinator and a participant may each take so long until they act. */
const TURN_MAX_MS: Millis = 2;

/** What a run explains. */
export class PersistentBounds {
  readonly #signMs: Millis;
  readonly #syncMs: Millis;
  readonly #pushPauseMs: Millis;

  constructor(options: PersistentSimulationOptions) {
    this.#signMs = options.signOfLifeMs ?? USUAL_SIGN_MS;
    this.#syncMs = options.syncMaxMs;
    this.#pushPauseMs = Math.min(PUSH_PAUSE_MAX_MS, options.pushPauseMs * options.participants);
  }

  /** From a request to its answer.
   *
   * @param wayMs The longest that a message has taken so far. */
  answerMs(wayMs: Millis): Millis {
    return 2 * wayMs + TURN_MAX_MS;
  }

  /** From one message in a participant's log to the next, while there are more: the first is
   * acknowledged, which makes room for the next one, whose writing may have to wait for another. */
  messageMs(wayMs: Millis): Millis {
    return 2 * (wayMs + this.#syncMs + TURN_MAX_MS) + this.#pushPauseMs + TURN_MAX_MS;
  }

  /** From the decision to connect until messages can be sent. */
  connectionMs(wayMs: Millis): Millis {
    return 2 * wayMs + 2 * TURN_MAX_MS;
  }

  /** The longest time from a failure to the next attempt, after so many failures in a row. */
  retryMs(failures: number): Millis {
    return this.pauseMs(failures) + ROUNDING_MS + TURN_MAX_MS;
  }

  /** The shortest time from a failure to the next attempt. */
  pauseMs(failures: number): Millis {
    const pauseMs = RETRY_MIN_MS * 2 ** Math.max(0, failures - 1);
    return Math.min(RETRY_MAX_MS, pauseMs) - ROUNDING_MS;
  }

  /** From one heartbeat to the next. */
  signMs(wayMs: Millis): Millis {
    return this.#signMs + wayMs + 2 * TURN_MAX_MS;
  }

  /** How long it takes to notice a connection of which nobody is told that it has ended. The signs of
   * life are checked once in each of their intervals. */
  get silentMs(): Millis {
    return (SILENT_SIGNS + 2) * this.#signMs;
  }

  /** How long it takes if both sides are told. */
  get noticeMs(): Millis {
    return NOTICE_MAX_MS;
  }
}
