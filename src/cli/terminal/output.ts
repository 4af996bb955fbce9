/**
 * A process's stdout and stderr. All `Terminal` objects write through this class, in order and
 * without waiting for the reader.
 *
 * A synchronous write to a full pipe or a stalled terminal would block the event loop. So a write
 * that could block runs on another of Deno's threads. A write that hangs on that thread doesn't keep
 * the program from working or exiting.
 */

import type { Millis } from "../../base/process.ts";
import { EXIT_FAILURE } from "../exit_codes.ts";
import type { ByteSource } from "./line_reader.ts";
import { OutputQueue } from "./output_queue.ts";
import type { Streams } from "./streams.ts";
import { type ByteSink, writeFully, writeFullyAsync } from "./write_fully.ts";

/** The abort reason of {@linkcode Output.closed} when the terminal was closed. */
export const HANG_UP = "the terminal is gone";

/**
 * A stderr with its own destination is written to at most this often. It carries no replies, so no
 * program waits for it, and each write wakes its reader. A process that is killed loses the lines
 * that are still queued, so this is no longer than the queue's delay for any other stream.
 */
const LOG_INTERVAL_MS: Millis = 8;

const SIGHUP = 1;
const SIGPIPE = 13;

const outputs = new WeakMap<Streams, Output>();

export class Output {
  readonly #streams: Streams;
  readonly #closeController = new AbortController();
  #isCloseWatched = false;
  #isTruncated = false;
  readonly #encoder = new TextEncoder();
  /** Sinks whose reader has closed them. Further output to these sinks is dropped. */
  readonly #closedSinks = new Set<ByteSink>();
  /**
   * The streams that were terminals at startup. They are recorded because `isTerminal()` returns
   * false once a terminal is closed.
   */
  readonly #terminalStreams: ReadonlySet<ByteSource | ByteSink>;
  readonly #queues = new Map<ByteSink, OutputQueue>();
  /** Whether stdout and stderr have the same destination; undefined if unknown. */
  readonly #hasSharedDestination: boolean | undefined;
  /** A write error that hasn't been thrown yet. */
  #pendingError: { readonly error: unknown } | null = null;

  /** Returns the single instance for these streams. */
  static forStreams(streams: Streams): Output {
    const output = outputs.get(streams) ?? new Output(streams);
    outputs.set(streams, output);
    return output;
  }

  private constructor(streams: Streams) {
    this.#streams = streams;
    const { stdin, stdout, stderr } = streams;
    this.#terminalStreams = new Set(
      [stdin, stdout, stderr].filter((stream) => stream.isTerminal()),
    );
    this.#hasSharedDestination = this.isTerminal(stdout) === this.isTerminal(stderr) &&
      streams.isMerged?.();
  }

  /**
   * Aborted once stdout has no reader, with the reason {@linkcode HANG_UP} if the terminal was
   * closed. A command that watches this signal then exits with the code for SIGPIPE or SIGHUP.
   */
  get closed(): AbortSignal {
    this.#isCloseWatched = true;
    return this.#closeController.signal;
  }

  /**
   * Returns `code`, or the code for SIGPIPE or SIGHUP if the command stopped because its output
   * lost its reader. A command whose output was truncated has failed.
   */
  exitCode(code: number): number {
    if (this.#isTruncated) return EXIT_FAILURE;
    const { aborted, reason } = this.#closeController.signal;
    if (!aborted || !this.#isCloseWatched || code > 128) return code;
    return 128 + (reason === HANG_UP ? SIGHUP : SIGPIPE);
  }

  /** Whether stdout's reader fell so far behind that a result couldn't be queued. */
  get isTruncated(): boolean {
    return this.#isTruncated;
  }

  /** Records that stdout lacks a result, and stops the command. What is queued is still written. */
  truncate(): void {
    this.#isTruncated = true;
    this.#closeController.abort();
  }

  /** Whether the stream was a terminal at startup. */
  isTerminal(stream: ByteSource | ByteSink): boolean {
    return this.#terminalStreams.has(stream);
  }

  /** Records that the terminal was closed. */
  hangUp(): void {
    this.#closeController.abort(HANG_UP);
  }

  /**
   * Whether the error means that the terminal's window was closed. For a file, EIO means a disk
   * failure instead.
   */
  isHangUp(stream: ByteSource | ByteSink, error: unknown): boolean {
    return this.isTerminal(stream) && (error as { code?: unknown } | null)?.code === "EIO";
  }

  /**
   * Queues text, or writes it immediately if the sink is synchronous.
   *
   * @throws The error of this write or of an earlier one, unless the error means that the reader
   * has closed the sink.
   */
  write(sink: ByteSink, text: string | Uint8Array): void {
    if (text.length === 0 || this.#closedSinks.has(sink)) return;
    this.#throwPendingError();
    const bytes = typeof text === "string" ? this.#encoder.encode(text) : text;
    if (sink.write !== undefined) {
      // With a common destination, writes to both streams can be batched together.
      return this.#getQueue(sink).enqueue(
        this.#hasSharedDestination ? this.#streams.stdout : sink,
        bytes,
      );
    }
    try {
      if (!writeFully(sink, bytes)) this.#markClosed(sink);
    } catch (error) {
      this.#handleWriteError(sink, error);
      this.#throwPendingError();
    }
  }

  /** Runs an action after all output queued for stdout so far, and before any later output. */
  runInOrder(action: () => void): void {
    const { stdout } = this.#streams;
    if (stdout.write === undefined) action();
    else this.#getQueue(stdout).runInOrder(action);
  }

  /** Returns the number of bytes queued for the sink. */
  queuedBytes(sink: ByteSink): number {
    return this.#queues.get(sink)?.size ?? 0;
  }

  /** Resolves once at most `maxBytes` are queued for the sink. */
  async drainTo(maxBytes: number, sink: ByteSink): Promise<void> {
    await this.#queues.get(sink)?.drainTo(maxBytes);
  }

  /** See {@linkcode OutputQueue.waitForReader}. */
  async waitForReader(maxBytes: number, sink: ByteSink, timeoutMs: Millis): Promise<void> {
    await this.#queues.get(sink)?.waitForReader(maxBytes, timeoutMs);
  }

  /**
   * Resolves to true once all output so far is written, or to false if a reader stalls for
   * `timeoutMs`.
   *
   * @throws A sink's pending error.
   */
  async drain(timeoutMs?: Millis): Promise<boolean> {
    const queues = new Set(this.#queues.values());
    const results = await Promise.all(Array.from(queues, (queue) => queue.drain(timeoutMs)));
    this.#throwPendingError();
    return results.every((isWritten) => isWritten);
  }

  #getQueue(sink: ByteSink): OutputQueue {
    const existingQueue = this.#queues.get(sink);
    if (existingQueue !== undefined) return existingQueue;
    const [otherSinkQueue] = this.#queues.values();
    const isLog = sink === this.#streams.stderr && this.#hasSharedDestination === false;
    // Share one queue if a reader may see both streams, to preserve their order.
    const queue = otherSinkQueue !== undefined && this.#hasSharedDestination !== false
      ? otherSinkQueue
      : new OutputQueue(
        (sink, bytes) => this.#writeToSink(sink, bytes),
        isLog ? LOG_INTERVAL_MS : 0,
      );
    this.#queues.set(sink, queue);
    return queue;
  }

  async #writeToSink(sink: ByteSink, bytes: Uint8Array): Promise<void> {
    if (this.#closedSinks.has(sink)) return;
    try {
      if (!await writeFullyAsync(sink, bytes)) this.#markClosed(sink);
    } catch (error) {
      this.#handleWriteError(sink, error);
    }
  }

  /** Records that the sink's reader has closed it. */
  #markClosed(sink: ByteSink, reason?: unknown): void {
    this.#closedSinks.add(sink);
    if (sink === this.#streams.stdout) this.#closeController.abort(reason);
  }

  #handleWriteError(sink: ByteSink, error: unknown): void {
    if (this.isHangUp(sink, error)) this.#markClosed(sink, HANG_UP);
    else this.#pendingError = { error };
  }

  #throwPendingError(): void {
    if (this.#pendingError === null) return;
    const { error } = this.#pendingError;
    this.#pendingError = null;
    throw error;
  }
}
