/**
 * The program's messages, from their submission until their delivery. Those that a view leaves
 * undelivered are multicast again in the next one.
 */

import { BumpAllocator } from "../../../base/bump_allocator.ts";
import { SendQueue } from "../../../multicast/protocol/send_queue.ts";
import type { Member } from "../../../multicast/protocol/views/view.ts";
import { encodeHeader, writeEntry } from "./log_entry.ts";

export class OwnMessages {
  readonly #header: Uint8Array;
  readonly #allocator = new BumpAllocator();
  readonly #queue = new SendQueue();
  /** The numbers of rejected messages that no delivery has passed yet, and the count of the others. */
  readonly #skippedSeqs: number[] = [];
  #passedSkipCount = 0;

  /** The number of messages that the program has submitted, including rejected ones. */
  submittedCount = 0;

  constructor(self: Member) {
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
  }

  /** Skips the number of a rejected message, since programs count every message that they submit. */
  skip(): void {
    this.#skippedSeqs.push(++this.submittedCount);
  }

  /** Returns the next entry to multicast. */
  take(): Uint8Array {
    return this.#queue.take();
  }

  /** Records that the messages up to `seq` have been delivered. */
  settle(seq: number): void {
    while (this.#skippedSeqs.length > 0 && this.#skippedSeqs[0]! < seq) {
      this.#skippedSeqs.shift();
      this.#passedSkipCount++;
    }
    this.#queue.settle(seq - this.#passedSkipCount);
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
