/** The time limit of a run. */

import type { Millis } from "../../base/process.ts";
import { minRunDurationMs } from "../../multicast/host/fault_injector.ts";
import type { RunSpec } from "./run_spec.ts";

/** Without `--timeout`, how long to wait for processes to register, or for a run to make progress. */
export const DEFAULT_WAIT_MS: Millis = 120_000;

/**
 * A given timeout limits the whole run. Otherwise only a stall ends it, because its duration depends
 * on a network that isn't known in advance.
 */
export class RunDeadline {
  readonly limitMs: Millis;
  /** Whether the limit counts from the latest progress, and not from the start. */
  readonly isStallLimit: boolean;
  #since: Millis;
  #eventCount = 0;

  constructor(
    spec: Pick<RunSpec, "timeoutMs" | "intervalMaxMs" | "plan" | "failureTimeoutMs">,
    now: Millis,
  ) {
    const plannedPauseMs = spec.intervalMaxMs + minRunDurationMs(spec.plan, spec.failureTimeoutMs);
    this.limitMs = spec.timeoutMs ?? DEFAULT_WAIT_MS + plannedPauseMs;
    this.isStallLimit = spec.timeoutMs === undefined;
    this.#since = now;
  }

  get at(): Millis {
    return this.#since + this.limitMs;
  }

  /** @param eventCount The multicasts and deliveries of all processes so far. */
  recordProgress(eventCount: number, now: Millis): void {
    if (this.isStallLimit && eventCount !== this.#eventCount) this.#since = now;
    this.#eventCount = eventCount;
  }
}
