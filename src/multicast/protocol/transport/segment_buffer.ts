/** A growable ring buffer of segments, indexed by sequence number, with one array per field. */

import { assert } from "../../../base/assert.ts";

/**
 * Each view has several buffers per member. V8 keeps a typed array of up to 64 bytes on its heap,
 * which is far cheaper than allocating a larger one.
 */
const INITIAL_CAPACITY = 8;

/**
 * Holds segments whose sequence numbers lie within a window, without allocating an object for each.
 */
export class SegmentBuffer {
  readonly #maxCapacity: number;
  #mask = INITIAL_CAPACITY - 1;
  /** The sequence number last stored in each slot. */
  #seqs = new Float64Array(INITIAL_CAPACITY);
  #times = new Float64Array(INITIAL_CAPACITY);
  #kinds = new Uint8Array(INITIAL_CAPACITY);
  #payloads = new Array<Uint8Array | undefined>(INITIAL_CAPACITY).fill(undefined);

  /** @param maxCapacity In segments. */
  constructor(maxCapacity: number) {
    this.#maxCapacity = maxCapacity;
  }

  /**
   * Stores segment `seq`. `firstSeq` is the lowest sequence number that is still needed. The caller
   * must keep all stored sequence numbers below `firstSeq + maxCapacity`.
   */
  put(firstSeq: number, seq: number, time: number, kind: number, payload: Uint8Array): void {
    assert(seq >= firstSeq, "no segment is stored behind the window");
    if (seq - firstSeq > this.#mask) this.#grow(firstSeq, seq);
    const i = seq & this.#mask;
    this.#seqs[i] = seq;
    this.#times[i] = time;
    this.#kinds[i] = kind;
    this.#payloads[i] = payload;
  }

  /** Whether segment `seq` is stored. `seq` may lie outside the window. */
  has(seq: number): boolean {
    const i = seq & this.#mask;
    return this.#seqs[i] === seq && this.#payloads[i] !== undefined;
  }

  timeAt(seq: number): number {
    return this.#times[seq & this.#mask]!;
  }

  kindAt(seq: number): number {
    return this.#kinds[seq & this.#mask]!;
  }

  payloadAt(seq: number): Uint8Array {
    return this.#payloads[seq & this.#mask]!;
  }

  /** Removes segment `seq`, if it is stored. */
  drop(seq: number): void {
    if (this.has(seq)) this.#payloads[seq & this.#mask] = undefined;
  }

  #grow(firstSeq: number, seq: number): void {
    const oldMask = this.#mask;
    let capacity = oldMask + 1;
    while (seq - firstSeq >= capacity) capacity *= 2;
    if (seq - firstSeq >= this.#maxCapacity) {
      throw new RangeError(`Segment ${seq} is beyond the window of ${this.#maxCapacity}`);
    }
    const seqs = this.#seqs;
    const times = this.#times;
    const kinds = this.#kinds;
    const payloads = this.#payloads;
    this.#mask = capacity - 1;
    this.#seqs = new Float64Array(capacity);
    this.#times = new Float64Array(capacity);
    this.#kinds = new Uint8Array(capacity);
    this.#payloads = new Array(capacity).fill(undefined);
    for (let s = firstSeq; s <= firstSeq + oldMask; s++) {
      const oldIndex = s & oldMask;
      const newIndex = s & this.#mask;
      this.#seqs[newIndex] = seqs[oldIndex]!;
      this.#times[newIndex] = times[oldIndex]!;
      this.#kinds[newIndex] = kinds[oldIndex]!;
      this.#payloads[newIndex] = payloads[oldIndex];
    }
  }
}
