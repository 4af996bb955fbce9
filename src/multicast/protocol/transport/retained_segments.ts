/**
 * Retains segments until they are stable, even after delivery. If their sender crashes, the flush
 * forwards them to the members that are missing them.
 */

import { assert } from "../../../base/assert.ts";
import type { ProcessId } from "../../../base/process.ts";
import { SegmentBuffer } from "./segment_buffer.ts";

/** A segment together with its original sender, so that another process can forward it. */
export interface Segment {
  readonly sender: ProcessId;
  readonly seq: number;
  readonly kind: number;
  readonly payload: Uint8Array;
}

/** More than any sender has in flight. */
const MAX_RETAINED_SEGMENTS = 2 ** 20;

export class RetainedSegments {
  readonly #segments: readonly SegmentBuffer[];
  /** The sequence number of each process's oldest retained segment. */
  readonly #oldestSeqs: number[];

  constructor(groupSize: number) {
    this.#segments = Array.from(
      { length: groupSize },
      () => new SegmentBuffer(MAX_RETAINED_SEGMENTS),
    );
    this.#oldestSeqs = new Array(groupSize).fill(1);
  }

  /** Retains the next segment of `sender`. */
  retain(sender: ProcessId, seq: number, kind: number, payload: Uint8Array): void {
    // Dropping is safe: a member that falls this far behind will be excluded.
    while (seq - this.#oldestSeqs[sender]! >= MAX_RETAINED_SEGMENTS) this.#dropOldest(sender);
    this.#segments[sender]!.put(this.#oldestSeqs[sender]!, seq, 0, kind, payload);
  }

  /** Discards `sender`'s segments up to `seq`, which are stable. */
  discardUpTo(sender: ProcessId, seq: number): void {
    while (this.#oldestSeqs[sender]! <= seq) this.#dropOldest(sender);
  }

  /** Yields `sender`'s retained segments from `firstSeq` to `lastSeq`. */
  *range(sender: ProcessId, firstSeq: number, lastSeq: number): Generator<Segment> {
    const segments = this.#segments[sender]!;
    for (let seq = Math.max(firstSeq, this.#oldestSeqs[sender]!); seq <= lastSeq; seq++) {
      if (!segments.has(seq)) return;
      yield { sender, seq, kind: segments.kindAt(seq), payload: segments.payloadAt(seq) };
    }
  }

  #dropOldest(sender: ProcessId): void {
    const segments = this.#segments[sender]!;
    const seq = this.#oldestSeqs[sender]!++;
    assert(segments.has(seq), "a segment is retained before it becomes stable");
    segments.drop(seq);
  }
}
