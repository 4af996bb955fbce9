/**
 * The worker pool of a campaign. Workers simulate runs ahead of the consumer, which receives them
 * in seed order. The main thread simulates too instead of waiting: every thread compiles the
 * simulator from scratch, which takes seconds.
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
 * The maximum number of batches that a worker has been sent but hasn't finished. They keep it busy
 * while the main thread simulates and can't send more.
 */
const MAX_QUEUED_BATCHES = 4;
/**
 * The maximum number of batches per thread that have been assigned but not yet taken by the
 * consumer.
 */
const MAX_PENDING_BATCHES = 8;

interface WorkerState {
  readonly worker: Worker;
  /** The unfinished batches, oldest first. */
  readonly batches: Batch[];
  /** Whether the worker has loaded its module. */
  isReady: boolean;
}

interface Batch extends PromiseWithResolvers<RunResponse> {
  readonly seeds: readonly number[];
  isFinished: boolean;
}

/** The workers of one campaign. Disposing of the pool terminates them. */
export class WorkerPool implements Disposable {
  readonly #source: RunSource;
  readonly #getSeed: (i: number) => number;
  readonly #runCount: number;
  readonly #jobs: number;
  readonly #stop: AbortSignal;
  readonly #startTimer: ReturnType<typeof setTimeout> | undefined;
  readonly #threads: WorkerState[] = [];
  /** The batches not yet taken, in seed order. */
  readonly #batches: Batch[] = [];
  readonly #onStop = () => {
    for (const { batches } of this.#threads) {
      for (const batch of batches) batch.resolve({ runs: [], elapsedMs: 0 });
    }
  };
  /** The index of the first unassigned run. */
  #nextRunIndex = 0;
  #batchSize = 1;

  /**
   * Starts the workers once the campaign has run for `WORKER_DELAY_MS`.
   *
   * @param jobs The number of threads, including the main thread.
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
    this.#jobs = jobs;
    this.#stop = stop;
    this.#stop.addEventListener("abort", this.#onStop);
    if (jobs > 1 && runs > 1) {
      this.#startTimer = setTimeout(() => this.#startWorkers(), WORKER_DELAY_MS);
    }
  }

  /**
   * If the next batch isn't finished, lets the main thread simulate a later one. Returns whether it
   * did so.
   */
  async workAhead(simulate: (seeds: readonly number[]) => Promise<RunResponse>): Promise<boolean> {
    const [nextBatch] = this.#batches;
    if (nextBatch === undefined || nextBatch.isFinished || !this.#mayAddBatch) return false;
    const batch = this.#addBatch();
    this.#finishBatch(batch, await simulate(batch.seeds));
    return true;
  }

  /** Returns the next batch, or undefined if none has been assigned. */
  takeBatch(): Promise<RunResponse> | undefined {
    const batch = this.#batches.shift();
    for (const thread of this.#threads) this.#assignBatches(thread);
    return batch?.promise;
  }

  /** Reserves the next run for the main thread, and returns its seed; null if no run is left. */
  claimSeed(): number | null {
    return this.#remainingCount > 0 ? this.#getSeed(this.#nextRunIndex++) : null;
  }

  [Symbol.dispose](): void {
    clearTimeout(this.#startTimer);
    this.#stop.removeEventListener("abort", this.#onStop);
    for (const { worker } of this.#threads) worker.terminate();
  }

  #startWorkers(): void {
    this.#adaptBatchSize(this.#nextRunIndex, WORKER_DELAY_MS);
    const workerCount = Math.min(this.#jobs - 1, this.#remainingCount);
    for (let i = 0; i < workerCount; i++) {
      const worker = new Worker(this.#source.module, { type: "module", name: WORKER_NAME });
      const thread: WorkerState = { worker, batches: [], isReady: false };
      this.#threads.push(thread);
      worker.onmessage = ({ data }: MessageEvent<RunResponse>) => this.#onResponse(thread, data);
      worker.onerror = (event) => {
        event.preventDefault();
        this.#onWorkerError(thread, event.message);
      };
    }
  }

  #onResponse(thread: WorkerState, response: RunResponse): void {
    const batch = thread.batches.shift();
    if (batch !== undefined) this.#finishBatch(batch, response);
    thread.isReady = true;
    this.#assignBatches(thread);
  }

  #assignBatches(thread: WorkerState): void {
    while (thread.isReady && this.#mayAddBatch && thread.batches.length < this.#queueLimit) {
      const batch = this.#addBatch();
      thread.batches.push(batch);
      const request: RunRequest = { data: this.#source.data, seeds: batch.seeds };
      thread.worker.postMessage(request);
    }
  }

  /** The number of unassigned runs. */
  get #remainingCount(): number {
    return this.#runCount - this.#nextRunIndex;
  }

  /** A worker's share of the remaining batches, so that no run waits while a thread is idle. */
  get #queueLimit(): number {
    return Math.min(MAX_QUEUED_BATCHES, this.#remainingCount / this.#jobs / this.#batchSize);
  }

  get #mayAddBatch(): boolean {
    return this.#remainingCount > 0 && this.#batches.length < MAX_PENDING_BATCHES * this.#jobs;
  }

  #addBatch(): Batch {
    const size = Math.min(this.#batchSize, Math.ceil(this.#remainingCount / this.#jobs));
    const seeds = Array.from({ length: size }, () => this.#getSeed(this.#nextRunIndex++));
    const batch: Batch = { ...Promise.withResolvers(), seeds, isFinished: false };
    this.#batches.push(batch);
    return batch;
  }

  #finishBatch(batch: Batch, response: RunResponse): void {
    this.#adaptBatchSize(batch.seeds.length, response.elapsedMs);
    batch.isFinished = true;
    batch.resolve(response);
  }

  #adaptBatchSize(runCount: number, elapsedMs: number): void {
    const size = Math.round(runCount * TARGET_BATCH_MS / elapsedMs);
    this.#batchSize = Math.min(MAX_BATCH_SIZE, Math.max(1, size));
  }

  /**
   * Fails the worker's batches. A worker that never started has no batch, so its failure only slows
   * the campaign down.
   */
  #onWorkerError(thread: WorkerState, reason: string): void {
    thread.isReady = false;
    const error = new Error(`Worker thread failed: ${reason}`);
    for (const batch of thread.batches) batch.resolve({ runs: [], error, elapsedMs: 0 });
  }
}
