/**
 * Retains segments until they are stable, even after delivery. If their sender crashes, the flush
 * forwards them to the members that are missing them.
 */

import type { ProcessId } from "../../../base/process.ts";
import { SegmentBuffer } from "./segment_buffer.ts";

/** A segment that is forwarded by a process other than its sender. */
export interface Segment {
  readonly sender: ProcessId;
  readonly seq: number;
  readonly kind: number;
  readonly payload: Uint8Array;
}

/** More than any sender has in flight. */
const MAX_RETAINED = 2 ** 20;

export class RetainedSegments {
  readonly #segments: readonly SegmentBuffer[];
  /** The oldest retained segment of each process. */
  readonly #first: number[];

  constructor(size: number) {
    this.#segments = Array.from({ length: size }, () => new SegmentBuffer(MAX_RETAINED));
    this.#first = new Array(size).fill(1);
  }

  /** Retains the next segment of `sender`. */
  retain(sender: ProcessId, seq: number, kind: number, payload: Uint8Array): void {
    // A member that falls this far behind will be excluded.
    while (seq - this.#first[sender]! >= MAX_RETAINED) this.#drop(sender);
    this.#segments[sender]!.put(this.#first[sender]!, seq, 0, kind, payload);
  }

  /** Discards `sender`'s segments up to `seq`, which are stable. */
  discardUpTo(sender: ProcessId, seq: number): void {
    while (this.#first[sender]! <= seq) this.#drop(sender);
  }

  /** Yields `sender`'s retained segments from `first` to `last`. */
  *range(sender: ProcessId, first: number, last: number): Generator<Segment> {
    const segments = this.#segments[sender]!;
    for (let seq = Math.max(first, this.#first[sender]!); seq <= last; seq++) {
      if (!segments.has(seq)) return;
      yield { sender, seq, kind: segments.kindAt(seq), payload: segments.payloadAt(seq) };
    }
  }

  #drop(sender: ProcessId): void {
    this.#segments[sender]!.drop(this.#first[sender]!++);
  }
}
