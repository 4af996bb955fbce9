/** Runs as many tests at a time as the measured load allows, and repeats those that it affected. */

import process from "node:process";
import { sumBy } from "../../base/sum.ts";
import { pause } from "../../os/pause.ts";
import { type ProcessUsage, UsageMeter } from "../../os/usage_meter.ts";
import type { Verdict } from "../checkers/check_run.ts";
import { AdmissionControl, type Capacity, type Usage } from "../protocol/admission_control.ts";

interface Outcome {
  readonly verdict: Verdict;
  readonly isSafetyViolation?: boolean | undefined;
}

interface Job {
  readonly cancellation: AbortController;
  readonly ended: Promise<void>;
  /** The ancestor of all its processes, if there is one besides this process. */
  pid?: number;
}

const SAMPLE_INTERVAL_MS = 1000;

/** The share of a second that a test may lose to other processes without doubt of its verdict. */
const TOLERANCES: Readonly<Record<Verdict, number>> = {
  right: Infinity,
  wrong: 1 / 3,
  inconclusive: 1 / 10,
};

/** Reports the final result of each item, until `stop` is aborted. */
export async function runUnderLoad<Item, Result extends Outcome>(
  items: Iterable<Item>,
  limits: Omit<Capacity, "cores">,
  work: (item: Item, stop: AbortSignal, onSpawn: (pid: number) => void) => Promise<Result | null>,
  onResult: (item: Item, result: Result, repeats: number) => void,
  stop: AbortSignal,
): Promise<void> {
  const control = new AdmissionControl(items, { ...limits, cores: navigator.hardwareConcurrency });
  const jobs = new Map<Item, Job>();
  const meter = new UsageMeter();
  const end = new AbortController();
  const signal = AbortSignal.any([stop, end.signal]);
  const errors: unknown[] = [];
  const fail = (error: unknown): void => end.abort(errors.push(error));
  const run = async (item: Item, shed: AbortSignal): Promise<void> => {
    const onSpawn = (pid: number) => jobs.get(item)!.pid = pid;
    const result = await work(item, AbortSignal.any([signal, shed]), onSpawn);
    jobs.delete(item);
    if (signal.aborted) return;
    const tolerance = !result || result.isSafetyViolation ? Infinity : TOLERANCES[result.verdict];
    const repeats = control.handleEnd(item, tolerance);
    if (repeats !== null) onResult(item, result!, repeats);
    admit();
  };
  const admit = (): void => {
    for (let item; !signal.aborted && (item = control.admit(performance.now())) !== undefined;) {
      const cancellation = new AbortController();
      const ended = Promise.resolve(item).then((item) => run(item, cancellation.signal));
      jobs.set(item, { cancellation, ended: ended.catch(fail) });
    }
    if (jobs.size === 0) end.abort();
  };
  const sample = async (): Promise<void> => {
    const rows = await meter.sample();
    const usageOf = (item: Item): Usage => measure(jobs.get(item)!, [...jobs.values()], rows);
    if (signal.aborted) return;
    for (const item of control.handleSample(usageOf, freeBytes(rows))) {
      jobs.get(item)!.cancellation.abort();
    }
  };
  while (!signal.aborted) {
    await sample().then(admit).catch(fail);
    await pause(SAMPLE_INTERVAL_MS, signal);
  }
  await Promise.all(jobs.values().map(({ ended }) => ended));
  if (errors.length > 0) throw errors[0];
}

/** The jobs without a process of their own share the usage of the processes that no job claims. */
function measure({ pid }: Job, jobs: readonly Job[], rows: readonly ProcessUsage[]): Usage {
  const own = rows.filter(({ child }) => pid === jobs.find((job) => job.pid === child)?.pid);
  const share = (resource: keyof Usage): number =>
    sumBy(own, (row) => row[resource]) / jobs.filter((job) => job.pid === pid).length;
  return {
    running: share("running"),
    runnable: share("runnable"),
    residentBytes: share("residentBytes"),
  };
}

/** Deno's `availableMemory` ignores the limit of a control group. */
function freeBytes(rows: readonly ProcessUsage[]): number {
  const usedBytes = sumBy(rows, ({ residentBytes }) => residentBytes);
  return Math.min(process.availableMemory(), (process.constrainedMemory() || Infinity) - usedBytes);
}
