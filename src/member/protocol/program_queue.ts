/**
 * A program's messages, from their submission until the group is responsible for them. As in
 * `SendQueue`, a message is waiting, then in flight, and then settled. Here it goes by the program's
 * own number, which has a gap for each rejected message.
 */

import { assert } from "../../base/assert.ts";
import type { CallStamps } from "./call_stamps.ts";

export interface QueuedMessage {
  readonly programSeq: number;
  readonly isText: boolean;
  readonly content: Uint8Array;
  /** An expired call is never multicast again, and is settled with the message before it. */
  hasExpired: boolean;
}

export class ProgramQueue {
  readonly #callStamps: CallStamps | undefined;
  /** In flight from `#inFlightOffset` on, and waiting from `#waitingOffset` on. */
  #messages: QueuedMessage[] = [];
  #inFlightOffset = 0;
  #waitingOffset = 0;
  #removedCount = 0;
  #waitingBytes = 0;
  #submittedCount = 0;

  /** Set when the member starts to leave. The queued messages are still sent. */
  isClosed = false;

  constructor(callStamps: CallStamps | undefined) {
    this.#callStamps = callStamps;
  }

  /** The number of messages that the program has submitted, including rejected ones. */
  get submittedCount(): number {
    return this.#submittedCount;
  }

  get waitingCount(): number {
    return this.#messages.length - this.#waitingOffset;
  }

  /** The size of the waiting messages' contents. */
  get waitingBytes(): number {
    return this.#waitingBytes;
  }

  /** The number of messages that are waiting or in flight. */
  get unsettledCount(): number {
    return this.#messages.length - this.#inFlightOffset;
  }

  /** The number of messages that are in flight or settled. */
  get takenCount(): number {
    return this.#removedCount + this.#waitingOffset;
  }

  /**
   * Numbers and queues a message. The content must not change afterwards.
   *
   * @throws {Error} The queue is closed.
   */
  submit(isText: boolean, content: Uint8Array): void {
    if (this.isClosed) throw new Error("A member that is leaving can't send anything");
    const programSeq = ++this.#submittedCount;
    this.#messages.push({ programSeq, isText, content, hasExpired: false });
    this.#waitingBytes += content.length;
    this.#callStamps?.submit(programSeq, content);
  }

  /** Skips the number of a rejected message, since programs count every message that they submit. */
  skip(): void {
    this.#submittedCount++;
  }

  /** Returns the oldest waiting message, which is now in flight. */
  take(): QueuedMessage {
    const message = this.#messages[this.#waitingOffset++];
    assert(message !== undefined, "only a waiting message is multicast");
    this.#waitingBytes -= message.content.length;
    return message;
  }

  /** Forgets the messages up to this one. */
  settle(programSeq: number): void {
    for (; this.unsettledCount > 0; this.#inFlightOffset++) {
      const oldest = this.#messages[this.#inFlightOffset]!;
      if (oldest.programSeq > programSeq && !oldest.hasExpired) break;
      if (this.#waitingOffset === this.#inFlightOffset) this.take();
    }
    if (2 * this.#inFlightOffset <= this.#messages.length) return;
    this.#messages = this.#messages.slice(this.#inFlightOffset);
    this.#removedCount += this.#inFlightOffset;
    this.#waitingOffset -= this.#inFlightOffset;
    this.#inFlightOffset = 0;
  }

  /** Moves the messages in flight back to waiting. */
  rewind(): void {
    while (this.#waitingOffset > this.#inFlightOffset) {
      this.#waitingBytes += this.#messages[--this.#waitingOffset]!.content.length;
    }
  }

  /** Drops the waiting messages, and returns how many there were. */
  discardWaiting(): number {
    this.#waitingBytes = 0;
    return this.#messages.splice(this.#waitingOffset).length;
  }
}
