/**
 * An output queue, so that a slow reader never blocks the program.
 *
 * A sink that can be written to without blocking gets its output at the end of each turn of the
 * event loop. Otherwise another thread writes it, in batches.
 */

import { setImmediate } from "node:timers";
import type { Millis } from "../../base/process.ts";
import { ATOMIC_WRITE_BYTES } from "../../os/nonblocking_write.ts";
import { waitAtMost } from "../../os/pause.ts";
import type { ByteSink } from "./write_fully.ts";

/**
 * Short writes are batched up to this size, so lines stay whole even if several processes share a
 * pipe.
 */
const CHUNK_BYTES = ATOMIC_WRITE_BYTES;

/**
 * The same for a regular file. The writer thread takes one chunk per turn of the event loop, so with
 * small chunks a busy program would print faster than its output is written.
 */
const FILE_CHUNK_BYTES = 2 ** 20;

/**
 * Rapid writes are batched for up to this long, because waking the writer thread usually costs more
 * than the write itself.
 */
const MAX_BATCH_DELAY_MS = 8;
/**
 * The number of writes between tests of whether a delay improves batching. A delay doesn't help if
 * the program waits for each write before it prints again.
 */
const WRITES_PER_PROBE = 100;

/** Bytes for one sink that go out in a single write. */
interface Chunk {
  readonly sink: ByteSink;
  /** May have spare capacity beyond `length`. */
  bytes: Uint8Array;
  length: number;
}

/** Writes chunks in order, one at a time. */
export class OutputQueue {
  readonly #write: (sink: ByteSink, bytes: Uint8Array) => Promise<void>;
  readonly #minIntervalMs: Millis;
  /** When `#minIntervalMs` allows the next direct write. */
  #nextWriteAt: Millis = 0;
  /** Chunks to write, and actions to run between them. */
  #entries: (Chunk | (() => void))[] = [];
  #isWriting = false;
  /** Whether the last chunk was written without the writer thread. */
  #wasDirect = false;
  /** The total bytes queued so far, and how many of them have been written or dropped. */
  #enqueuedBytes = 0;
  #completedBytes = 0;
  #nextCompletion = Promise.withResolvers<void>();
  /** Whether `waitForReader` has waited in vain, and nothing has been written since. */
  #isStalled = false;
  /** How long to delay the next write, for batching. */
  #batchDelayMs = 0;
  /**
   * Ends the delay early, because a chunk is full or a caller is waiting for the queue to drain.
   */
  #cancelDelay = () => {};
  #writeCount = 0;
  #enqueueCount = 0;

  /**
   * @param write Writes on the other thread, and must not reject.
   * @param minIntervalMs The minimum time between two direct writes, unless a chunk is full or a
   * caller is waiting for the queue to drain.
   */
  constructor(write: (sink: ByteSink, bytes: Uint8Array) => Promise<void>, minIntervalMs: Millis) {
    this.#write = write;
    this.#minIntervalMs = minIntervalMs;
  }

  /** The number of queued bytes. */
  get size(): number {
    return this.#enqueuedBytes - this.#completedBytes;
  }

  /** Appends a copy of the bytes. */
  enqueue(sink: ByteSink, bytes: Uint8Array): void {
    const last = this.#entries.at(-1);
    const isSameSink = typeof last === "object" && last.sink === sink;
    if (isSameSink && tryReserve(last, bytes.length)) {
      last.bytes.set(bytes, last.length);
      last.length += bytes.length;
    } else {
      // A chunk that is written immediately needs no spare capacity.
      const isDelayed = this.#isWriting || this.#wasDirect;
      const chunk = new Uint8Array(isDelayed ? Math.max(CHUNK_BYTES, bytes.length) : bytes.length);
      chunk.set(bytes);
      this.#entries.push({ sink, bytes: chunk, length: bytes.length });
    }
    this.#enqueuedBytes += bytes.length;
    this.#enqueueCount++;
    if (!this.#isWriting) void this.#writeLoop();
    else if (this.size >= CHUNK_BYTES) this.#cancelDelay();
  }

  /** Runs an action after everything queued so far, or immediately if the queue is idle. */
  runInOrder(action: () => void): void {
    if (this.#isWriting) this.#entries.push(action);
    else action();
  }

  /**
   * Resolves to true once everything queued so far is written, or to false if the reader stalls for
   * `timeoutMs`.
   */
  async drain(timeoutMs: Millis = Infinity): Promise<boolean> {
    this.#cancelDelay();
    const targetBytes = this.#enqueuedBytes;
    while (this.#completedBytes < targetBytes) {
      const completedBefore = this.#completedBytes;
      const nextCompletion = this.#nextCompletion.promise;
      await (timeoutMs === Infinity ? nextCompletion : waitAtMost(timeoutMs, nextCompletion));
      if (this.#completedBytes === completedBefore) return false;
    }
    return true;
  }

  /** Resolves once the queue holds at most `maxBytes`. */
  async drainTo(maxBytes: number): Promise<void> {
    this.#cancelDelay();
    while (this.size > maxBytes) await this.#nextCompletion.promise;
  }

  /**
   * Like {@linkcode drainTo}, but gives up after `timeoutMs`. A reader that has read nothing in that
   * time isn't waited for until it reads again.
   */
  async waitForReader(maxBytes: number, timeoutMs: Millis): Promise<void> {
    if (this.#isStalled) return;
    const completedBefore = this.#completedBytes;
    const deadline = performance.now() + timeoutMs;
    while (this.size > maxBytes && performance.now() < deadline) {
      await waitAtMost(deadline - performance.now(), this.#nextCompletion.promise);
      this.#isStalled = this.#completedBytes === completedBefore;
    }
  }

  async #writeLoop(): Promise<void> {
    this.#isWriting = true;
    while (this.#entries.length > 0) {
      if (++this.#writeCount % WRITES_PER_PROBE === 0) this.#batchDelayMs ||= 1;
      if (this.#wasDirect) await this.#waitForDirectWrite();
      else if (this.#batchDelayMs > 0) await this.#waitForBatch();
      // Swap the array, because shifting entries off a long one takes quadratic time.
      const entries = this.#entries;
      this.#entries = [];
      for (const entry of entries) {
        if (typeof entry === "function") {
          entry();
          continue;
        }
        const { sink, bytes, length } = entry;
        const written = sink.tryWrite?.(bytes.subarray(0, length)) ?? 0;
        this.#wasDirect = written === length;
        if (!this.#wasDirect) await this.#write(sink, bytes.subarray(written, length));
        this.#completedBytes += length;
        this.#isStalled = false;
        this.#nextCompletion.resolve();
        this.#nextCompletion = Promise.withResolvers();
      }
    }
    this.#isWriting = false;
  }

  async #waitForDirectWrite(): Promise<void> {
    if (this.#minIntervalMs === 0) return await new Promise((resolve) => setImmediate(resolve));
    const delayMs = this.#nextWriteAt - performance.now();
    if (delayMs > 0) await this.#delay(delayMs);
    this.#nextWriteAt = performance.now() + this.#minIntervalMs;
  }

  async #delay(ms: Millis): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#cancelDelay = resolve;
    await waitAtMost(ms, promise);
  }

  async #waitForBatch(): Promise<void> {
    const countBefore = this.#enqueueCount;
    await this.#delay(this.#batchDelayMs);
    const newEnqueues = this.#enqueueCount - countBefore;
    if (newEnqueues === 0) this.#batchDelayMs = 0;
    else if (newEnqueues > 1) {
      this.#batchDelayMs = Math.min(MAX_BATCH_DELAY_MS, 2 * this.#batchDelayMs);
    }
  }
}

/** Returns whether the chunk has room for more bytes, after growing it if its sink allows that. */
function tryReserve(chunk: Chunk, bytes: number): boolean {
  const neededBytes = chunk.length + bytes;
  if (neededBytes <= chunk.bytes.length) return true;
  if (neededBytes > FILE_CHUNK_BYTES || !chunk.sink.isFile?.()) return false;
  const grown = new Uint8Array(Math.min(2 * neededBytes, FILE_CHUNK_BYTES));
  grown.set(chunk.bytes);
  chunk.bytes = grown;
  return true;
}
