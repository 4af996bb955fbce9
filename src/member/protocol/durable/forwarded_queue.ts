/** The messages that learners have forwarded to this member in one view, until it multicasts them. */

import { DURABLE_COVERAGE_POINTS } from "./coverage.ts";
import { isValidEntry, readSenderId, readSeq } from "./log_entry.ts";
import type { Forward } from "./messages.ts";
import { type DurableView, learnersOf } from "./roster.ts";

/** Further requests are refused above this size, and their learners repeat them. */
const MAX_QUEUED_BYTES = 2 ** 20;

/** A learner's latest message in the log. */
interface Appended {
  readonly seq: number;
  readonly index: number;
}

export class ForwardedQueue {
  readonly #view: DurableView;
  /** Both by the learner's process ID. */
  readonly #acceptedSeqs = new Map<number, number>();
  readonly #appended = new Map<number, Appended>();
  /** The queue is `#entries` from `#offset` on. */
  #entries: Uint8Array[] = [];
  #offset = 0;
  #queuedBytes = 0;

  constructor(view: DurableView) {
    this.#view = view;
  }

  get isEmpty(): boolean {
    return this.#offset === this.#entries.length;
  }

  /**
   * Queues the messages that it doesn't have yet, if it may. Returns the learner's last `seq` that
   * has been accepted in this view, or undefined if the request isn't from a learner of this view.
   */
  accept(
    name: string,
    { view, entries, maxIndex }: Forward,
    lastIndex: number,
  ): number | undefined {
    const learner = learnersOf(this.#view).find((each) => each.name === name);
    if (view !== this.#view.number || learner === undefined) return undefined;
    if (!entries.every((entry) => isValidEntry(entry) && readSenderId(entry) === learner.id)) {
      return undefined;
    }
    const acceptedSeq = this.#acceptedSeqs.get(learner.id) ?? 0;
    if (lastIndex > (maxIndex ?? Infinity) || this.#queuedBytes > MAX_QUEUED_BYTES) {
      return acceptedSeq;
    }
    const fresh = entries.filter((entry) => this.isNew(readSeq(entry), acceptedSeq));
    if (fresh.length < entries.length) DURABLE_COVERAGE_POINTS.forwardRepeated.hit();
    if (fresh.length === 0) return acceptedSeq;
    DURABLE_COVERAGE_POINTS.forwarded.hit();
    this.#entries = this.#entries.slice(this.#offset).concat(fresh);
    this.#offset = 0;
    for (const { length } of fresh) this.#queuedBytes += length;
    const lastSeq = readSeq(fresh.at(-1)!);
    this.#acceptedSeqs.set(learner.id, lastSeq);
    return lastSeq;
  }

  /** Removes the oldest entry. There must be one. */
  take(): Uint8Array {
    const entry = this.#entries[this.#offset++]!;
    this.#queuedBytes -= entry.length;
    return entry;
  }

  /** Must be called with each entry that the view appends to the log. */
  onAppend(entry: Uint8Array, index: number): void {
    const id = readSenderId(entry);
    if (this.#acceptedSeqs.has(id)) this.#appended.set(id, { seq: readSeq(entry), index });
  }

  /** Returns an index up to which the log holds this accepted entry; Infinity if it doesn't yet. */
  indexOf(entry: Uint8Array): number {
    const appended = this.#appended.get(readSenderId(entry));
    return appended !== undefined && appended.seq >= readSeq(entry) ? appended.index : Infinity;
  }

  /** A learner repeats a request whose reply was lost. */
  protected isNew(seq: number, acceptedSeq: number): boolean {
    return seq > acceptedSeq;
  }
}
