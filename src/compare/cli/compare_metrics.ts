/** The metrics of `mpcomm compare`. */

import { gauge, labeled, type Metrics } from "../../os/metrics.ts";

export interface CompareStats {
  /** The number of eligible processes at the latest poll. */
  readonly registeredCount: number;
  readonly isRunning: boolean;
  /**
   * The number of runs with each outcome. `kept`: all promised properties held. `failed`: the run
   * couldn't be fully checked. The keys are metric labels.
   */
  readonly runsByOutcome: Readonly<Record<"kept" | "violated" | "failed", number>>;
}

export const COMPARE_METRICS: Metrics<CompareStats> = {
  mpcomm_compare_processes: gauge(
    "Registered processes that are in the current run or eligible for the next",
    ({ registeredCount }) => registeredCount,
  ),
  mpcomm_compare_running: gauge("1 during a run", ({ isRunning }) => Number(isRunning)),
  mpcomm_compare_runs_total: labeled(
    "outcome",
    "counter",
    "Runs by outcome: all promises kept, one violated, or failed and not fully checked",
    ({ runsByOutcome }) => Object.entries(runsByOutcome),
  ),
};
