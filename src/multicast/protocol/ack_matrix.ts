/**
 * The acknowledgement matrix: the segments that each member is known to have, and how far each
 * member's logical clock is known to have advanced.
 *
 * Every frame carries its sender's whole row of cumulative acknowledgements, so the next frame
 * makes up for a lost one.
 *
 * Counting acknowledgements per message instead would cost a datagram per message and receiver, and
 * three one-way delays when an earlier concurrent message waits for its own.
 *
 * In a large group, most entries come from the senders' announcements instead (`ack_relay.ts`).
 */

import { assert } from "../../base/assert.ts";
import type { ProcessId } from "../../base/process.ts";

export class AckMatrix {
  readonly #self: ProcessId;
  readonly #groupSize: number;
  /** `#rows[q][p]`: q is known to have all of p's segments up to this one. Never decreases. */
  readonly #rows: Uint32Array[];
  /**
   * For each process q, the time up to which q's stream is complete: all of q's multicasts with a
   * timestamp up to `#completeTimes[q]` have been received, and q's later ones will have higher
   * timestamps. Never decreases.
   */
  readonly #completeTimes: Float64Array;
  /**
   * For each process q, a clock value that can't be applied to `#completeTimes` yet, because some
   * of q's segments up to `#pendingSeq[q]` are missing. The value has to wait because the total
   * order relies on FIFO channels.
   */
  readonly #pendingSeq: Float64Array;
  readonly #pendingClock: Float64Array;
  /** For each process, the highest acknowledgement from a third process. */
  readonly #highestSeqs: Uint32Array;
  /** For each process, the last segment that it has announced as stable, and as safe. */
  readonly #announcedStableSeqs: Uint32Array;
  readonly #announcedSafeSeqs: Uint32Array;
  readonly #scratchColumn: Uint32Array;

  constructor(self: ProcessId, groupSize: number) {
    this.#self = self;
    this.#groupSize = groupSize;
    this.#rows = Array.from({ length: groupSize }, () => new Uint32Array(groupSize));
    this.#completeTimes = new Float64Array(groupSize);
    this.#completeTimes[self] = Infinity;
    this.#pendingSeq = new Float64Array(groupSize);
    this.#pendingClock = new Float64Array(groupSize);
    this.#highestSeqs = new Uint32Array(groupSize);
    this.#announcedStableSeqs = new Uint32Array(groupSize);
    this.#announcedSafeSeqs = new Uint32Array(groupSize);
    this.#scratchColumn = new Uint32Array(groupSize);
  }

  /** This process's own row, which every frame carries. */
  get ownRow(): Readonly<Uint32Array> {
    return this.#rows[this.#self]!;
  }

  /**
   * Records that `sender`'s segments up to `seq` have been received. `time` is the timestamp of
   * segment `seq`.
   */
  accept(sender: ProcessId, seq: number, time: number): void {
    assert(seq > this.ownRow[sender]!, "a process never takes back an acknowledgement");
    this.#rows[this.#self]![sender] = seq;
    this.#rows[sender]![sender] = seq;
    if (time > this.#completeTimes[sender]!) this.#completeTimes[sender] = time;
  }

  /** Records that this process has multicast segment `seq`. */
  recordMulticast(seq: number): void {
    this.#rows[this.#self]![this.#self] = seq;
  }

  /**
   * Merges a frame's acknowledgements, latest sequence number and clock value. Returns whether the
   * frame carried new information.
   */
  merge(from: ProcessId, acks: Uint32Array, sentSeq: number, clock: number): boolean {
    assert(from !== this.#self, "no frame changes a process's own acknowledgements");
    const row = this.#rows[from]!;
    let isNew = clock > this.#completeTimes[from]! && clock > this.#pendingClock[from]!;
    for (let p = 0; p < row.length; p++) {
      if (acks[p]! <= row[p]!) continue;
      row[p] = acks[p]!;
      if (p !== from && acks[p]! > this.#highestSeqs[p]!) this.#highestSeqs[p] = acks[p]!;
      isNew = true;
    }
    this.#mergeClock(from, sentSeq, clock);
    return isNew;
  }

  /** Merges p's announcement that all members have one of its segments, and that another is safe. */
  mergeStability(p: ProcessId, stableSeq: number, safeSeq: number): void {
    assert(stableSeq <= this.ownRow[p]!, "this process has every stable segment");
    if (stableSeq > this.#announcedStableSeqs[p]!) this.#announcedStableSeqs[p] = stableSeq;
    if (safeSeq > this.#announcedSafeSeqs[p]!) this.#announcedSafeSeqs[p] = safeSeq;
  }

  /**
   * Merges an announcement that each member q stamps its segments after `seqs[q]` above `time`. The
   * announcer's own clock may be lower. But it has received the others' segments up to `time`, so it
   * stamps its later ones above all of those.
   */
  mergeCompleteTime(seqs: Uint32Array, time: number): void {
    for (let q = 0; q < this.#groupSize; q++) {
      if (time <= this.#completeTimes[q]!) continue;
      this.#mergeClock(q, seqs[q]!, time);
      this.applyPendingClock(q);
    }
  }

  #mergeClock(from: ProcessId, sentSeq: number, clock: number): void {
    if (sentSeq >= this.#pendingSeq[from]! && clock > this.#pendingClock[from]!) {
      this.#pendingSeq[from] = sentSeq;
      this.#pendingClock[from] = clock;
    } else if (sentSeq <= this.ownRow[from]! && clock > this.#completeTimes[from]!) {
      this.#completeTimes[from] = clock;
    }
  }

  /**
   * Applies the pending clock value of `from`, if all segments that were sent before that value
   * have arrived.
   */
  applyPendingClock(from: ProcessId): void {
    const clock = this.#pendingClock[from]!;
    if (clock > this.#completeTimes[from]! && this.#pendingSeq[from]! <= this.ownRow[from]!) {
      this.#completeTimes[from] = clock;
    }
  }

  /** Whether q is known to have segment `seq` of p. */
  has(q: ProcessId, p: ProcessId, seq: number): boolean {
    return q === p || this.#rows[q]![p]! >= seq || this.#announcedStableSeqs[p]! >= seq;
  }

  /**
   * Returns p's last stable segment: every member is known to have this segment and all earlier
   * ones.
   */
  lastStableSeq(p: ProcessId): number {
    const announcedSeq = this.#announcedStableSeqs[p]!;
    let lowestSeq = Infinity;
    for (let q = 0; q < this.#groupSize && lowestSeq > announcedSeq; q++) {
      if (q !== p && this.#rows[q]![p]! < lowestSeq) lowestSeq = this.#rows[q]![p]!;
    }
    if (lowestSeq === Infinity) return this.#rows[p]![p]!;
    return Math.max(lowestSeq, announcedSeq);
  }

  /**
   * Returns p's last safe segment: every quorum contains a member that has this segment. In a group
   * of two, either member may continue alone, so both must have it.
   */
  lastSafeSeq(p: ProcessId): number {
    const column = this.#scratchColumn;
    for (let q = 0; q < column.length; q++) column[q] = this.#rows[q]![p]!;
    const safeSeq = column.sort()[this.#groupSize === 2 ? 0 : Math.floor(this.#groupSize / 2)]!;
    return Math.max(safeSeq, this.#announcedSafeSeqs[p]!);
  }

  /** Returns the last segment of p that any member is known to have. */
  highestKnownSeq(p: ProcessId): number {
    return Math.max(this.#highestSeqs[p]!, this.ownRow[p]!, this.#rows[p]![p]!);
  }

  /** Returns the last segment of p that q has acknowledged. */
  ackedSeq(q: ProcessId, p: ProcessId): number {
    return this.#rows[q]![p]!;
  }

  /** Lists each member's time up to which all of its multicasts have been received. */
  listCompleteTimes(): number[] {
    return Array.from(this.#completeTimes);
  }

  /** Whether all of q's multicasts with a timestamp up to `time` have been received. */
  isCompleteUpTo(q: ProcessId, time: number): boolean {
    return this.#completeTimes[q]! >= time;
  }

  /**
   * Returns the latest time up to which all members' multicasts have been received; Infinity for a
   * group of one.
   */
  minCompleteTime(): number {
    let minTime = Infinity;
    for (let q = 0; q < this.#groupSize; q++) {
      if (this.#completeTimes[q]! < minTime) minTime = this.#completeTimes[q]!;
    }
    return minTime;
  }
}
