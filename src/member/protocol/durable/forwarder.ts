/**
 * Forwards a learner's messages to a member, which multicasts them; see `ForwardedQueue`.
 *
 * A message is multicast once, and in order, because all that are in flight go to one member in one
 * view. A new view starts again from the first message that the earlier views haven't delivered.
 */

import { DURABLE_COVERAGE_POINTS } from "./coverage.ts";
import { readSeq } from "./log_entry.ts";
import type { Forward, LogReply } from "./messages.ts";
import type { ProgramSession } from "./program_session.ts";

/** A request must fit into a frame of 1 MiB, as one message of the largest size does. */
const MAX_BATCH_BYTES = 1_000_000;

/** An upper bound for what the encoding adds to an entry. */
const ENTRY_OVERHEAD_BYTES = 5;

export class Forwarder {
  readonly #session: ProgramSession;
  readonly #viewNumber: number;
  /** The entries that have left the program's queue, and that the member isn't known to have. */
  #entries: Uint8Array[] = [];
  #maxIndex: number | undefined;
  #targetId = 0;
  #acceptedSeq = 0;
  /** Whether refused messages must go back to the queue, once the accepted ones are delivered. */
  #mustRewind = false;
  /** Whether the latest reply found further messages waiting behind those in flight. */
  #hasBacklog = false;

  constructor(session: ProgramSession, viewNumber: number) {
    this.#session = session;
    this.#viewNumber = viewNumber;
  }

  /** The process that has, or may have, undelivered messages; null if any member may be used. */
  get targetId(): number | null {
    const isInFlight = this.#entries.length > 0 || this.#session.settledSeq < this.#acceptedSeq;
    return isInFlight ? this.#targetId : null;
  }

  /** Whether `take` would return messages that haven't been sent yet. */
  get hasNewMessages(): boolean {
    return this.#entries.length === 0 && !this.#mustRewind && this.#session.canMulticast;
  }

  /** Whether the program sends one message or batch at a time, and has nothing in flight. */
  get isIdle(): boolean {
    return this.targetId === null && !this.#hasBacklog;
  }

  /** Returns what to send along with a request to this member, if anything. */
  take(memberId: number, maySendNew: boolean): Forward | undefined {
    if (memberId !== (this.targetId ?? memberId)) return undefined;
    if (this.#mustRewind && this.targetId === null) {
      this.#mustRewind = false;
      this.#session.queue.rewind();
    }
    if (maySendNew && this.hasNewMessages) this.#takeFromQueue();
    if (this.#entries.length === 0) return undefined;
    this.#targetId = memberId;
    let bytes = 0;
    const entries = this.#entries.filter(({ length }, i) =>
      (bytes += length + ENTRY_OVERHEAD_BYTES) <= MAX_BATCH_BYTES || i === 0
    );
    return { view: this.#viewNumber, entries, maxIndex: this.#maxIndex };
  }

  /** Handles the reply to a request that had a `Forward`. */
  acknowledge({ forwardedSeq, lastIndex }: LogReply): void {
    this.#hasBacklog = this.#session.canMulticast;
    if (forwardedSeq === undefined) return;
    this.#acceptedSeq = Math.max(this.#acceptedSeq, forwardedSeq);
    this.#entries = this.#entries.filter((entry) => readSeq(entry) > forwardedSeq);
    if (this.#entries.length === 0 || lastIndex <= (this.#maxIndex ?? Infinity)) return;
    DURABLE_COVERAGE_POINTS.forwardOutdated.hit();
    this.#entries = [];
    this.#mustRewind = true;
  }

  #takeFromQueue(): void {
    const { maxSendIndex } = this.#session;
    this.#maxIndex = maxSendIndex < Infinity ? maxSendIndex : undefined;
    for (let bytes = 0; bytes < MAX_BATCH_BYTES && this.#session.canMulticast;) {
      const entry = this.#session.takeEntry();
      if (entry === null) continue;
      this.#entries.push(entry);
      bytes += entry.length;
    }
  }
}
