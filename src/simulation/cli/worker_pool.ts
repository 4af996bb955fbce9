/**
 * The worker pool of a campaign. Workers simulate runs ahead of the consumer, which receives them
 * in seed order.
 */

import type { RunSource } from "./campaign_plan.ts";
import { type RunRequest, type RunResponse, WORKER_NAME } from "./run_worker.ts";

/**
 * The delay before workers are started. They take a few tenths of a second to start, so they aren't
 * worthwhile for shorter campaigns.
 */
const WORKER_DELAY_MS = 300;
/** The target duration of a batch. */
const TARGET_BATCH_MS = 50;
/** The maximum number of runs in a batch. */
const MAX_BATCH_SIZE = 1000;
/**
 * The maximum number of batches per worker that have been assigned but not yet taken by the
 * consumer.
 */
const MAX_PENDING_BATCHES = 4;

interface WorkerState {
  readonly worker: Worker;
  /** The batch in progress; null if the worker is idle. */
  batch: Batch | null;
  /** Whether the worker has loaded its module. */
  isReady: boolean;
}

interface Batch extends PromiseWithResolvers<RunResponse> {
  readonly size: number;
  readonly startedAt: number;
}

/** The workers of one campaign. Disposing of the pool terminates them. */
export class WorkerPool implements Disposable {
  readonly #source: RunSource;
  readonly #getSeed: (i: number) => number;
  readonly #runCount: number;
  readonly #maxWorkers: number;
  readonly #stop: AbortSignal;
  readonly #startTimer: ReturnType<typeof setTimeout> | undefined;
  readonly #threads: WorkerState[] = [];
  /** The batches not yet taken, in seed order. */
  readonly #batches: Batch[] = [];
  readonly #onStop = () => {
    for (const { batch } of this.#threads) batch?.resolve({ runs: [] });
  };
  /** The index of the first unassigned run. */
  #nextRunIndex = 0;
  #batchSize = 1;

  /**
   * Starts the workers once the campaign has run for `WORKER_DELAY_MS`.
   *
   * @param jobs The number of workers; with 1, the main thread does all the work.
   * @param stop Resolves all pending batches when aborted.
   */
  constructor(
    { source, getSeed, runs, jobs, stop }: {
      source: RunSource;
      getSeed: (i: number) => number;
      runs: number;
      jobs: number;
      stop: AbortSignal;
    },
  ) {
    this.#source = source;
    this.#getSeed = getSeed;
    this.#runCount = runs;
    this.#maxWorkers = jobs;
    this.#stop = stop;
    this.#stop.addEventListener("abort", this.#onStop);
    if (jobs > 1 && runs > 1) {
      this.#startTimer = setTimeout(() => this.#startWorkers(), WORKER_DELAY_MS);
    }
  }

  /** Returns the next batch, or undefined if no worker has been assigned one. */
  takeBatch(): Promise<RunResponse> | undefined {
    const batch = this.#batches.shift();
    for (const thread of this.#threads) this.#assignBatch(thread);
    return batch?.promise;
  }

  /** Reserves the next run for the main thread, and returns its seed; null if no run is left. */
  claimSeed(): number | null {
    return this.#nextRunIndex < this.#runCount ? this.#getSeed(this.#nextRunIndex++) : null;
  }

  [Symbol.dispose](): void {
    clearTimeout(this.#startTimer);
    this.#stop.removeEventListener("abort", this.#onStop);
    for (const { worker } of this.#threads) worker.terminate();
  }

  #startWorkers(): void {
    this.#batchSize = Math.ceil(this.#nextRunIndex * TARGET_BATCH_MS / WORKER_DELAY_MS);
    const workerCount = Math.min(this.#maxWorkers, this.#runCount - this.#nextRunIndex);
    for (let i = 0; i < workerCount; i++) {
      const worker = new Worker(this.#source.module, { type: "module", name: WORKER_NAME });
      const thread: WorkerState = { worker, batch: null, isReady: false };
      this.#threads.push(thread);
      worker.onmessage = ({ data }: MessageEvent<RunResponse>) => this.#onResponse(thread, data);
      worker.onerror = (event) => {
        event.preventDefault();
        this.#onWorkerError(thread, event.message);
      };
    }
  }

  #onResponse(thread: WorkerState, response: RunResponse): void {
    const { batch } = thread;
    if (batch !== null) {
      const scaleFactor = TARGET_BATCH_MS / (performance.now() - batch.startedAt);
      this.#batchSize = Math.min(MAX_BATCH_SIZE, Math.max(1, Math.round(batch.size * scaleFactor)));
      batch.resolve(response);
    }
    thread.batch = null;
    thread.isReady = true;
    this.#assignBatch(thread);
  }

  /** Assigns a batch to an idle worker, unless too many batches are already waiting. */
  #assignBatch(thread: WorkerState): void {
    const remaining = this.#runCount - this.#nextRunIndex;
    const isTooFarAhead = this.#batches.length >= MAX_PENDING_BATCHES * this.#threads.length;
    if (!thread.isReady || thread.batch !== null || remaining <= 0 || isTooFarAhead) return;
    const size = Math.min(this.#batchSize, Math.ceil(remaining / this.#threads.length));
    const seeds = Array.from({ length: size }, () => this.#getSeed(this.#nextRunIndex++));
    thread.batch = { ...Promise.withResolvers(), size, startedAt: performance.now() };
    this.#batches.push(thread.batch);
    const request: RunRequest = { data: this.#source.data, seeds };
    thread.worker.postMessage(request);
  }

  /**
   * Fails the worker's batch. A worker that never started has no batch, so its failure only slows
   * the campaign down.
   */
  #onWorkerError(thread: WorkerState, reason: string): void {
    thread.isReady = false;
    thread.batch?.resolve({ runs: [], error: new Error(`Worker thread failed: ${reason}`) });
  }
}
