/**
 * A participant's log: a file to which messages are appended, one per line, and put on disk before
 * they are acknowledged.
 *
 * What arrives while a batch is being written forms the next batch. A failed write is retried until
 * it succeeds or the process is about to end: until then nothing is acknowledged, and the coordinator
 * keeps the messages.
 *
 * @module
 */

import { setImmediate } from "node:timers";
import { LineBuffer } from "../../core/host/line_buffer.ts";
import { pause } from "../../core/host/pause.ts";
import type { MemberId, Message } from "../protocol/messages.ts";
import { applyRemark, type LogState, type Remark } from "../protocol/log_state.ts";
import { LogFile } from "./log_file.ts";
import type { Rotation } from "./log_parts.ts";
import { formatRemarkLine } from "./log_remarks.ts";
import { MessageLineWriter } from "./participant_log_line.ts";

/** How long to wait after a failed write, in milliseconds. */
const RETRY_MS = 1000;

/** What a log reports. */
export interface LogEvents {
  /** The log is on disk up to this message of its current store. */
  readonly onDurable: (seq: number) => void;
  /** These messages are on disk. */
  readonly onLogged: (messages: readonly Message[]) => void;
  /** Writing or rotating fails for now, and will be retried; a sentence without its full stop. */
  readonly onTrouble: (reason: string) => void;
}

/** What to report once the lines of one write are on disk. */
interface Batch {
  readonly messages: Message[];
  readonly written: PromiseWithResolvers<void>;
}

/** An open log. No other process can open it meanwhile. */
export class ParticipantLog {
  readonly #file: LogFile;
  /** Aborted when failed writes are no longer retried. */
  readonly #retrying = new AbortController();
  /** Its state, with all that was appended, on disk or not. */
  #state: LogState;
  /** What the file says. */
  #written: LogState;
  readonly #lines = new LineBuffer();
  readonly #messageLines = new MessageLineWriter(this.#lines);
  /** Goes with the lines. */
  #next: Batch = emptyBatch();
  #writing: Promise<void> | null = null;
  #events: LogEvents | null = null;
  /** Why the latest write failed; null if it succeeded. */
  #failure: string | null = null;
  /** Whether a batch was given up. All later ones are too, or the log would have a gap that a
   * restart doesn't notice. */
  #hasGivenUp = false;
  #isClosed = false;

  /** Bytes of a last line, torn by a crash, that were cut off. */
  readonly repairedBytes: number;

  /**
   * Opens a member's log, or creates it. If another process has it, it must be claimed before
   * anything is written.
   *
   * @throws {Error} in one line that names the file, if it can't be written, or is something else.
   */
  static async open(
    path: string,
    id: MemberId,
    rotation?: Rotation,
    beforeRepair?: () => Promise<void>,
  ): Promise<ParticipantLog> {
    const { file, size, tail } = await LogFile.open(path, id, rotation, beforeRepair);
    return new ParticipantLog(file, tail.state, size - tail.length);
  }

  private constructor(file: LogFile, state: LogState, repairedBytes: number) {
    this.#file = file;
    this.#state = this.#written = state;
    this.repairedBytes = repairedBytes;
  }

  /** Its state, with all that was appended, on disk or not. */
  get state(): LogState {
    return this.#state;
  }

  /** Why it can't be written, if another process has it; otherwise null. */
  get taken(): string | null {
    return this.#file.taken;
  }

  /** Why something that was appended will never be on disk; null if nothing was given up. */
  get failure(): string | null {
    return this.#hasGivenUp ? this.#failure : null;
  }

  /** Takes the log if the other process has ended: it may say more now.
   *
   * @throws {Error} in one line that names the file, if that isn't possible. */
  async claim(): Promise<void> {
    this.#state = this.#written = await this.#file.claim();
  }

  /** Sets the listener. */
  follow(events: LogEvents): void {
    this.#events = events;
    this.#file.onUnrotated = (reason) => events.onTrouble(`${reason}; it goes on in the same file`);
  }

  /** Appends remarks. */
  remark(remarks: readonly Remark[]): void {
    for (const remark of remarks) {
      this.#state = applyRemark(this.#state, remark);
      this.#lines.text(formatRemarkLine(remark));
      this.#writing ??= this.#write();
    }
  }

  /** Appends messages that the log doesn't have. */
  append(messages: readonly Message[]): void {
    for (const message of messages) {
      this.#messageLines.write(message);
      this.#next.messages.push(message);
    }
    const last = messages.at(-1);
    if (last !== undefined) this.#state = { ...this.#state, logged: last.seq, at: last.at };
    this.#writing ??= this.#write();
  }

  /** Resolves when everything appended so far is on disk, or has been given up. */
  async flush(): Promise<void> {
    if (this.#writing !== null) await this.#next.written.promise;
  }

  /** From now on, gives up at the first write that fails. For a process that is about to end. */
  stopRetrying(): void {
    this.#retrying.abort();
  }

  /** Writes what is pending, if that is possible now, and releases the file. */
  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.stopRetrying();
    await this.#writing;
    this.#file.close();
  }

  /** Writes batch after batch. Waiting for the next includes waiting for the current. */
  async #write(): Promise<void> {
    // A push has several frames, and each would wait for the disk by itself.
    await new Promise((resolve) => setImmediate(resolve));
    while (!this.#lines.isEmpty) {
      const batch = this.#next;
      this.#next = emptyBatch();
      const state = this.#state;
      if (await this.#writeBatch(this.#lines.lend())) {
        this.#written = state;
        if (state.store === this.#state.store) this.#events?.onDurable(state.logged);
        if (batch.messages.length > 0) this.#events?.onLogged(batch.messages);
      }
      batch.written.resolve();
    }
    this.#next.written.resolve();
    this.#next = emptyBatch();
    this.#writing = null;
  }

  /** Retries until it succeeds, or {@linkcode stopRetrying} is called. */
  async #writeBatch(lines: Uint8Array): Promise<boolean> {
    while (!this.#hasGivenUp) {
      try {
        await this.#file.append(lines, this.#written);
        this.#failure = null;
        return true;
      } catch (error) {
        this.#complain((error as Error).message);
        await pause(RETRY_MS, this.#retrying.signal);
        this.#hasGivenUp = this.#retrying.signal.aborted;
      }
    }
    return false;
  }

  #complain(reason: string): void {
    const isNew = this.#failure === null;
    this.#failure = reason;
    if (isNew) this.#events?.onTrouble(`${reason}; the coordinator keeps the messages`);
  }
}

function emptyBatch(): Batch {
  return { messages: [], written: Promise.withResolvers() };
}
