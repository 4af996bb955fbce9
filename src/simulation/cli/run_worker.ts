/**
 * A worker thread that simulates runs for the campaign in the main thread, and sends back their
 * summaries.
 */

import type { CampaignPlan } from "./campaign_plan.ts";
import { type FinishedRun, simulateRun } from "./finished_run.ts";
import { Yielder } from "./yielder.ts";

/** The name of every worker thread. */
export const WORKER_NAME = "mpcomm runs";

export interface RunRequest {
  /** The input from which the worker creates the plan. */
  readonly data: unknown;
  readonly seeds: readonly number[];
}

export interface RunResponse {
  readonly runs: readonly FinishedRun[];
  /**
   * The error that aborted the batch, if any. `runs` holds the runs that finished before the error.
   */
  readonly error?: unknown;
}

/** The part of a worker's global scope that is used here. */
interface WorkerScope {
  readonly name?: string;
  onmessage: (message: MessageEvent<RunRequest>) => void;
  postMessage(response: RunResponse): void;
}

/**
 * Serves run requests if this is a campaign's worker thread, and otherwise does nothing.
 *
 * The worker's entry module (see {@linkcode RunSource}) calls this function when it is loaded.
 *
 * @param createPlan Recreates the plan from the data in a request.
 */
export function serveRuns<Data, Run extends FinishedRun>(
  createPlan: (data: Data) => CampaignPlan<Run>,
): void {
  const scope = globalThis as unknown as WorkerScope;
  if (scope.name !== WORKER_NAME) return;
  scope.onmessage = async ({ data: { data, seeds } }) => {
    scope.postMessage(await simulateAll(createPlan(data as Data), seeds));
  };
  // An empty response signals that the worker is ready.
  scope.postMessage({ runs: [] });
}

async function simulateAll<Run extends FinishedRun>(
  plan: CampaignPlan<Run>,
  seeds: readonly number[],
): Promise<RunResponse> {
  const runs: FinishedRun[] = [];
  // Yield regularly: the main thread's `terminate` only takes effect when the worker yields.
  const yielder = new Yielder(new AbortController().signal, () => {});
  try {
    for (const seed of seeds) {
      runs.push(summarizeRun((await simulateRun(plan, plan.getRunOptions(seed), yielder))!));
    }
    return { runs };
  } catch (error) {
    return { runs, error };
  }
}

/**
 * Returns the part of a run that the campaign needs. Sending the whole run would take longer than
 * simulating it again.
 */
function summarizeRun(
  { options, result, verdict, coverageHits, elapsedMs }: FinishedRun,
): FinishedRun {
  const { events, virtualMs, faults, traceHash, costs } = result;
  return {
    options: { seed: options.seed },
    result: { events, virtualMs, faults, traceHash, ...(costs === undefined ? {} : { costs }) },
    verdict,
    coverageHits,
    elapsedMs,
  };
}
