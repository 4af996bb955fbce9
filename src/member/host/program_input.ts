/** Queues a program's messages, and slows the program down if the queue grows. */

import type { Readable } from "node:stream";
import type { MemberGroup } from "./member_host.ts";
import type { ProgramEvents } from "./program_events.ts";

/**
 * Flow control on the send queue. The program gets `pause` above `PAUSE_BYTES` and `resume` below
 * `RESUME_BYTES`. Above `STOP_READING_BYTES`, the member stops reading the program's input.
 */
const PAUSE_BYTES = 2 ** 20;
const RESUME_BYTES = 2 ** 18;
const STOP_READING_BYTES = 64 * 2 ** 20;

/**
 * The size of the send queue at which the member fails. The queue grows this large only if the
 * member must keep reading input to get a snapshot, or to stamp calls.
 */
const MAX_QUEUED_BYTES = 2 ** 30;

type MessageQueue = Pick<
  MemberGroup,
  | "submit"
  | "skipSeq"
  | "requestRead"
  | "expectNoSnapshot"
  | "submittedCount"
  | "queuedCount"
  | "queuedBytes"
>;

export class ProgramInput {
  readonly #stream: Readable;
  readonly #events: ProgramEvents;
  readonly #earlyMessages = new EarlyMessageQueue();
  #queue: MessageQueue = this.#earlyMessages;
  #isProgramPaused = false;

  constructor(stream: Readable, events: ProgramEvents) {
    this.#stream = stream;
    this.#events = events;
  }

  get queue(): MessageQueue {
    return this.#queue;
  }

  /** Moves the messages so far to the group, which is the queue from now on. */
  attach(group: MessageQueue): void {
    this.#queue = group;
    this.#earlyMessages.replayOn(group);
  }

  /**
   * Returns why the member must fail, or null.
   *
   * @param mustRead Whether the member needs a request that may be behind all other input.
   */
  applyFlowControl(mustRead: boolean): string | null {
    const { queuedBytes } = this.#queue;
    if (!this.#isProgramPaused && queuedBytes > PAUSE_BYTES) {
      this.#isProgramPaused = true;
      this.#events.emit({ event: "pause" });
    } else if (this.#isProgramPaused && queuedBytes < RESUME_BYTES) {
      this.#isProgramPaused = false;
      this.#events.emit({ event: "resume" });
    }
    if (queuedBytes > MAX_QUEUED_BYTES) {
      return "the program keeps sending and ignores the pause event";
    }
    if (queuedBytes > STOP_READING_BYTES && !mustRead) this.#stream.pause();
    else if (this.#stream.isPaused()) this.#stream.resume();
    return null;
  }
}

/** Buffers the program's messages until the manager has replied and the group exists. */
class EarlyMessageQueue implements MessageQueue {
  #calls: ((group: MessageQueue) => void)[] = [];
  #readCount = 0;
  submittedCount = 0;
  queuedCount = 0;
  queuedBytes = 0;

  submit(isText: boolean, content: Uint8Array): void {
    this.submittedCount++;
    this.queuedCount++;
    this.queuedBytes += content.length;
    this.#calls.push((group) => group.submit(isText, content));
  }

  skipSeq(): void {
    this.submittedCount++;
    this.#calls.push((group) => group.skipSeq());
  }

  requestRead(): void {
    this.#readCount++;
  }

  expectNoSnapshot(): void {
    this.#calls.push((group) => group.expectNoSnapshot());
  }

  /** Replays the buffered calls on the group. */
  replayOn(group: MessageQueue): void {
    for (const call of this.#calls) call(group);
    this.#calls = [];
    for (; this.#readCount > 0; this.#readCount--) group.requestRead();
  }
}
