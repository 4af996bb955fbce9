/**
 * The acknowledgement matrix: the segments that each member is known to have, and how far each
 * member's logical clock is known to have advanced.
 *
 * Every frame carries its sender's whole row of cumulative acknowledgements, so the next frame
 * makes up for a lost one.
 */

import type { ProcessId } from "../../base/process.ts";

export class AckMatrix {
  readonly #self: ProcessId;
  readonly #size: number;
  /** `#rows[q][p]`: q is known to have all of p's segments up to this one. Never decreases. */
  readonly #rows: Uint32Array[];
  /**
   * All of q's multicasts with a timestamp up to `#past[q]` have been received, and its later ones
   * will have higher timestamps. Never decreases.
   */
  readonly #past: Float64Array;
  /**
   * A clock that can't be applied to `#past` yet, because some of q's segments up to
   * `#pendingSent[q]` are missing. The total order relies on FIFO channels.
   */
  readonly #pendingSent: Float64Array;
  readonly #pendingClock: Float64Array;

  constructor(self: ProcessId, size: number) {
    this.#self = self;
    this.#size = size;
    this.#rows = Array.from({ length: size }, () => new Uint32Array(size));
    this.#past = new Float64Array(size);
    this.#past[self] = Infinity;
    this.#pendingSent = new Float64Array(size);
    this.#pendingClock = new Float64Array(size);
  }

  /** This process's own row, which every frame carries. */
  get own(): Readonly<Uint32Array> {
    return this.#rows[this.#self]!;
  }

  /**
   * Records that `sender`'s segments up to `seq`, which has timestamp `time`, have been received.
   */
  accept(sender: ProcessId, seq: number, time: number): void {
    this.#rows[this.#self]![sender] = seq;
    this.#rows[sender]![sender] = seq;
    if (time > this.#past[sender]!) this.#past[sender] = time;
  }

  /** Records that this process has multicast segment `seq`. */
  multicasted(seq: number): void {
    this.#rows[this.#self]![this.#self] = seq;
  }

  /**
   * Merges a frame's acknowledgements, latest segment (`sent`) and clock. Returns whether any of
   * them is new.
   */
  merge(from: ProcessId, acks: Uint32Array, sent: number, clock: number): boolean {
    const row = this.#rows[from]!;
    let isNew = clock > this.#past[from]! && clock > this.#pendingClock[from]!;
    for (let p = 0; p < row.length; p++) {
      if (acks[p]! <= row[p]!) continue;
      row[p] = acks[p]!;
      isNew = true;
    }
    if (sent >= this.#pendingSent[from]! && clock > this.#pendingClock[from]!) {
      this.#pendingSent[from] = sent;
      this.#pendingClock[from] = clock;
    } else if (sent <= this.own[from]! && clock > this.#past[from]!) {
      this.#past[from] = clock;
    }
    return isNew;
  }

  /** Applies the pending clock of `from` if all segments before it have now been received. */
  applyPendingClock(from: ProcessId): void {
    const clock = this.#pendingClock[from]!;
    if (clock > this.#past[from]! && this.#pendingSent[from]! <= this.own[from]!) {
      this.#past[from] = clock;
    }
  }

  /** Whether q is known to have segment `seq` of p. */
  has(q: ProcessId, p: ProcessId, seq: number): boolean {
    return q === p || this.#rows[q]![p]! >= seq;
  }

  /** Returns p's last stable segment: every member is known to have it and all before it. */
  stable(p: ProcessId): number {
    let stable = Infinity;
    for (let q = 0; q < this.#size; q++) {
      if (q !== p && this.#rows[q]![p]! < stable) stable = this.#rows[q]![p]!;
    }
    return stable === Infinity ? this.#rows[p]![p]! : stable;
  }

  /**
   * Returns p's last safe segment: every quorum contains a member that has it. In a group of two,
   * either member may continue alone, so both must have it.
   */
  safe(p: ProcessId): number {
    const held = Uint32Array.from(this.#rows, (row) => row[p]!).sort();
    return held[this.#size === 2 ? 0 : Math.floor(this.#size / 2)]!;
  }

  /** Returns the last segment of p that any member is known to have. */
  highestKnown(p: ProcessId): number {
    return this.#rows.reduce((most, row) => Math.max(most, row[p]!), 0);
  }

  /** Returns the last segment of p that q has acknowledged. */
  acknowledged(q: ProcessId, p: ProcessId): number {
    return this.#rows[q]![p]!;
  }

  /** Whether all of q's multicasts with a timestamp up to `time` have been received. */
  isPast(q: ProcessId, time: number): boolean {
    return this.#past[q]! >= time;
  }

  /** Returns the latest time that every member is past; Infinity for a group of one. */
  allPast(): number {
    let past = Infinity;
    for (let q = 0; q < this.#size; q++) {
      if (this.#past[q]! < past) past = this.#past[q]!;
    }
    return past;
  }
}
