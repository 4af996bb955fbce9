/**
 * A participant's log: an append-only file with one message per line. The file is synced before its
 * messages are acknowledged.
 *
 * Messages that arrive while a batch is being written form the next batch (group commit). A failed
 * write is retried until it succeeds or the process is about to exit. Nothing is acknowledged in
 * the meantime, so the coordinator keeps the messages.
 */

import { setImmediate } from "node:timers";
import { LineBuffer } from "../../os/line_buffer.ts";
import { pause } from "../../os/pause.ts";
import { applyMarker, type LogMarker, type LogState } from "../../persistent/protocol/log_state.ts";
import type { MemberId, Message } from "../../persistent/protocol/messages.ts";
import { LogFile, type Repair } from "./log_file.ts";
import { formatMarkerLine } from "./log_markers.ts";
import type { Rotation } from "./log_rotation.ts";
import { MessageLineWriter } from "./participant_log_line.ts";

const RETRY_MS = 1000;

export interface LogListener {
  /** Called when the log is on disk up to message `seq` of `store`. */
  readonly onDurable: (seq: number, store: string | null) => void;
  /** Called with the messages that have just been synced to disk. */
  readonly onLogged: (messages: readonly Message[]) => void;
  /**
   * Called when a write or a rotation has failed and will be retried. `reason` has no full stop.
   */
  readonly onWarning: (reason: string) => void;
}

/** The messages of one write, to be reported once they are on disk. */
interface Batch {
  readonly messages: Message[];
  readonly written: PromiseWithResolvers<void>;
}

/** An open log, locked against other processes. */
export class ParticipantLog {
  readonly #file: LogFile;
  /** Aborted when failed writes are no longer retried. */
  readonly #retryController = new AbortController();
  /** The state including all appended lines, synced or not. */
  #state: LogState;
  /** The state on disk. */
  #durableState: LogState;
  readonly #lines = new LineBuffer();
  readonly #messageLines = new MessageLineWriter(this.#lines);
  /** The batch for the lines in `#lines`. */
  #nextBatch: Batch = emptyBatch();
  #writeLoop: Promise<void> | null = null;
  #listener: LogListener | null = null;
  /** Why the last write failed, or null if it succeeded. */
  #failure: string | null = null;
  /**
   * Whether a batch was abandoned. All later batches are abandoned too, or the log would have a gap
   * that a restart wouldn't detect.
   */
  #hasAbandonedBatch = false;
  #isClosed = false;

  /** What was removed on opening, if anything. */
  readonly repair: Repair | null;

  /**
   * Opens or creates a member's log. If another process holds the lock, call {@linkcode claim}
   * before writing anything.
   *
   * @throws {Error} with a one-line message that names the file, if the file isn't writable or
   * isn't this member's log.
   */
  static async open(
    path: string,
    id: MemberId,
    rotation?: Rotation,
    beforeRepair?: () => Promise<void>,
  ): Promise<ParticipantLog> {
    const { file, tail, repair } = await LogFile.open(path, id, rotation, beforeRepair);
    return new ParticipantLog(file, tail.state, repair);
  }

  private constructor(file: LogFile, state: LogState, repair: Repair | null) {
    this.#file = file;
    this.#state = this.#durableState = state;
    this.repair = repair;
  }

  /** The state including all appended lines, synced or not. */
  get state(): LogState {
    return this.#state;
  }

  /** The error message if another process holds the lock, otherwise null. */
  get lockError(): string | null {
    return this.#file.lockError;
  }

  /** Why appended lines will never reach the disk, or null if no batch was abandoned. */
  get failure(): string | null {
    return this.#hasAbandonedBatch ? this.#failure : null;
  }

  /**
   * Acquires the lock after the other process has exited, and rereads the log's state.
   *
   * @throws {Error} with a one-line message that names the file.
   */
  async claim(): Promise<void> {
    this.#state = this.#durableState = await this.#file.claim();
  }

  setListener(listener: LogListener): void {
    this.#listener = listener;
    this.#file.onRotationFailed = (reason) =>
      listener.onWarning(`${reason}; logging continues in the same file`);
  }

  appendMarkers(markers: readonly LogMarker[]): void {
    for (const marker of markers) {
      this.#state = applyMarker(this.#state, marker);
      this.#lines.text(formatMarkerLine(marker));
      this.#writeLoop ??= this.#runWriteLoop();
    }
  }

  /** Appends messages that aren't in the log yet. */
  append(messages: readonly Message[]): void {
    for (const message of messages) {
      this.#messageLines.write(message);
      this.#nextBatch.messages.push(message);
    }
    const last = messages.at(-1);
    if (last !== undefined) this.#state = { ...this.#state, logged: last.seq, at: last.at };
    this.#writeLoop ??= this.#runWriteLoop();
  }

  /**
   * Resolves when everything appended so far is on disk or has been abandoned. Batches complete in
   * order, so awaiting the next batch also covers the write in progress.
   */
  async flush(): Promise<void> {
    if (this.#writeLoop !== null) await this.#nextBatch.written.promise;
  }

  /** Stops retrying failed writes. Called when the process is about to exit. */
  stopRetrying(): void {
    this.#retryController.abort();
  }

  /** Tries once to write the pending lines, and releases the file. */
  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.stopRetrying();
    await this.#writeLoop;
    this.#file.close();
  }

  /** Writes batches until none is left. */
  async #runWriteLoop(): Promise<void> {
    // Wait for the other frames of this delivery, so that they all share one sync.
    await new Promise((resolve) => setImmediate(resolve));
    while (!this.#lines.isEmpty) {
      const batch = this.#nextBatch;
      this.#nextBatch = emptyBatch();
      const state = this.#state;
      if (await this.#writeBatch(this.#lines.borrow())) {
        this.#durableState = state;
        this.#listener?.onDurable(state.logged, state.store);
        if (batch.messages.length > 0) this.#listener?.onLogged(batch.messages);
      }
      batch.written.resolve();
    }
    this.#nextBatch.written.resolve();
    this.#nextBatch = emptyBatch();
    this.#writeLoop = null;
  }

  /**
   * Writes the lines, retrying until the write succeeds or {@linkcode stopRetrying} is called.
   * Returns whether they were written.
   */
  async #writeBatch(lines: Uint8Array): Promise<boolean> {
    while (!this.#hasAbandonedBatch) {
      try {
        await this.#file.append(lines, this.#durableState);
        this.#failure = null;
        return true;
      } catch (error) {
        this.#reportFailure((error as Error).message);
        await pause(RETRY_MS, this.#retryController.signal);
        this.#hasAbandonedBatch = this.#retryController.signal.aborted;
      }
    }
    return false;
  }

  #reportFailure(reason: string): void {
    const isFirstFailure = this.#failure === null;
    this.#failure = reason;
    if (isFirstFailure) this.#listener?.onWarning(`${reason}; the coordinator keeps the messages`);
  }
}

function emptyBatch(): Batch {
  return { messages: [], written: Promise.withResolvers() };
}
