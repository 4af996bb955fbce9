/**
 * The program's messages, from their submission until their delivery. Those that a view leaves
 * undelivered are multicast again in the next one.
 */

import { BumpAllocator } from "../../../base/bump_allocator.ts";
import { SendQueue } from "../../../multicast/protocol/send_queue.ts";
import type { Member } from "../../../multicast/protocol/views/view.ts";
import type { CallStamps } from "../call_stamps.ts";
import { encodeHeader, readSeq, writeEntry } from "./log_entry.ts";

export class OwnMessages {
  readonly #header: Uint8Array;
  readonly #allocator = new BumpAllocator();
  readonly #queue = new SendQueue();
  /** The numbers of rejected messages that no delivery has passed yet, and the count of the others. */
  readonly #skippedSeqs: number[] = [];
  #passedSkipCount = 0;
  readonly #callStamps: CallStamps | undefined;
  /** The queue's numbers of expired calls, which stay in it until all before them are delivered. */
  readonly #expired = new Set<number>();

  /** The number of messages that the program has submitted, including rejected ones. */
  submittedCount = 0;

  constructor(self: Member, callStamps: CallStamps | undefined) {
    this.#callStamps = callStamps;
    this.#header = encodeHeader(self);
  }

  get waitingCount(): number {
    return this.#queue.waitingCount;
  }

  get waitingBytes(): number {
    return this.#queue.waitingBytes;
  }

  get undeliveredCount(): number {
    return this.#queue.unsettledCount;
  }

  /** The number of messages that have been multicast at least once, as far as they still count. */
  get multicastCount(): number {
    return this.#queue.count - this.#queue.waitingCount;
  }

  submit(isText: boolean, content: Uint8Array): void {
    const entry = this.#allocator.allocate(this.#header.length + content.length);
    writeEntry(entry, this.#header, ++this.submittedCount, isText, content);
    this.#queue.push(entry);
    this.#callStamps?.submit(this.submittedCount, content);
  }

  /** Skips the number of a rejected message, since programs count every message that they submit. */
  skip(): void {
    this.#skippedSeqs.push(++this.submittedCount);
  }

  /** Returns the next entry to multicast; null if that is a call that has expired. */
  take(): Uint8Array | null {
    const entry = this.#queue.take();
    const number = this.multicastCount;
    if (this.#callStamps?.expire(readSeq(entry))) this.#expired.add(number);
    return this.#expired.has(number) ? null : entry;
  }

  /** Records that the messages up to `seq` have been delivered. */
  settle(seq: number): void {
    while (this.#skippedSeqs.length > 0 && this.#skippedSeqs[0]! < seq) {
      this.#skippedSeqs.shift();
      this.#passedSkipCount++;
    }
    const queue = this.#queue;
    queue.settle(seq - this.#passedSkipCount);
    this.#callStamps?.settle(seq);
    if (this.#expired.size === 0) return;
    while (this.#expired.has(queue.settledCount + 1)) queue.settle(queue.settledCount + 1);
    for (const number of this.#expired) {
      if (number > queue.settledCount) break;
      this.#expired.delete(number);
    }
  }

  /** Queues the undelivered messages again. */
  rewind(): void {
    this.#queue.rewind();
  }

  /** Drops the waiting messages, and returns how many there were. None may be submitted afterwards. */
  discardWaiting(): number {
    const { waitingCount } = this;
    while (this.waitingCount > 0) this.#queue.take();
    for (let i = 0; i < waitingCount; i++) this.#queue.dropRejected();
    return waitingCount;
  }
}
