/**
 * One origin's segments, as one receiver sees them: in order, early, late, twice, or missing.
 *
 * @module
 */

import { LINK_LANDMARKS, ROOM_LANDMARKS } from "../landmarks.ts";
import type { GroupLimits } from "../limits.ts";
import type { Millis, ProcessId } from "../../../core/protocol/process.ts";
import { isWorthSecondCopy, SECOND_COPY_DELAY_MS } from "./recent_repairs.ts";
import type { RoundTrip } from "./round_trip.ts";
import { SegmentBuffer } from "./segment_buffer.ts";

/** Takes the segments of all origins in FIFO order, each once. */
export interface SegmentHandler {
  /** Can this origin's next segment be taken? While not, the origin gets no acknowledgement and
   * its window closes. */
  hasRoom(sender: ProcessId): boolean;
  accept(sender: ProcessId, seq: number, time: number, kind: number, payload: Uint8Array): void;
}

/** Takes those of one origin. */
export interface SegmentTaker {
  /** Can it take the next segment now? */
  hasRoom(): boolean;
  take(seq: number, time: number, kind: number, payload: Uint8Array): void;
}

/** The most early segments that are taken at once: meanwhile, the receive buffer fills up. */
const PORTION = 512;

/** Consecutive segments that were missing when a later one was heard of. Some may have come since. */
interface Gap {
  readonly first: number;
  last: number;
  readonly since: Millis;
  /** When to request what is still missing of it. */
  askAt: Millis;
  /** When it was requested last. */
  askedAt: Millis;
  /** Whether the next request is the second copy of the first one, rather than a retry. */
  isCopyDue: boolean;
}

/** The receiving end of a stream. It requests a gap a little later, since segments may only have been
 * overtaken, and again if nothing comes within a round trip. */
export class IncomingStream {
  readonly #maxAhead: number;
  readonly #maxGaps: number;
  readonly #taker: SegmentTaker;
  readonly #roundTrip: RoundTrip;
  readonly #asksTwice: boolean;
  /** Segments that arrived early. */
  readonly #ahead: SegmentBuffer;
  #received = 0;
  /** The highest segment known to exist. Each up to there has come, or is in a gap. */
  #highest = 0;
  /** In the order of their segments. */
  #gaps: Gap[] = [];
  /** The taker had no room for the next segment: all since then was dropped. */
  #isFull = false;
  /** There are more early segments whose turn has come than are taken at once. */
  #isBehind = false;
  /** Repeated requests since anything new came. */
  #asks = 0;

  /** @param asksTwice Whether a gap's first request gets a second copy where that is worth it. */
  constructor(
    { aheadLimit, gapLimit }: GroupLimits,
    roundTrip: RoundTrip,
    taker: SegmentTaker,
    asksTwice = false,
  ) {
    this.#maxAhead = aheadLimit;
    this.#maxGaps = gapLimit;
    this.#roundTrip = roundTrip;
    this.#taker = taker;
    this.#asksTwice = asksTwice;
    this.#ahead = new SegmentBuffer(aheadLimit);
  }

  /** A segment came. Returns false for a duplicate: its origin has missed the acknowledgement. */
  receive(seq: number, time: number, kind: number, payload: Uint8Array, now: Millis): boolean {
    if (seq <= this.#received) return false;
    if (seq > this.#highest) {
      this.hearOf(seq - 1, now);
      this.#highest = seq;
    } else this.#noteLate(seq, now);
    if (seq > this.#received + 1) {
      this.#keep(seq, time, kind, payload, now);
    } else if (this.#hasRoom()) {
      this.#ahead.drop(seq); // It may have come early, when there was no room.
      this.#take(seq, time, kind, payload);
      this.#takeAhead();
    }
    return true;
  }

  /** Is this segment still to come? */
  lacks(seq: number): boolean {
    return seq > this.#received && !this.#ahead.has(seq);
  }

  /** Segments up to `seq` are known to exist. */
  hearOf(seq: number, now: Millis): void {
    if (seq <= this.#highest) return;
    this.#miss(this.#highest + 1, seq, now, now + this.#roundTrip.reorderingMs);
    this.#highest = seq;
  }

  /** Resumes where the taker had no room, if it has some now, or where there was too much at once.
   * Returns whether it did. */
  resume(now: Millis): boolean {
    if (this.#isBehind) {
      this.#takeAhead();
      return true;
    }
    if (!this.#isFull || !this.#taker.hasRoom()) return false;
    this.#isFull = false;
    this.#asks = 0;
    ROOM_LANDMARKS.resumed.pass();
    this.#takeAhead();
    this.#gaps = [];
    const last = this.#highest;
    this.#highest = this.#received;
    this.hearOf(last, now);
    return true;
  }

  /** When something will have been missing long enough; Infinity if nothing is. */
  get deadline(): Millis {
    if (this.#isBehind) return -Infinity;
    let deadline = Infinity;
    for (const { last, askAt } of this.#gaps) {
      if (last > this.#received && askAt < deadline) deadline = askAt;
    }
    return deadline;
  }

  /** Fills the segments that are to be requested now into `missing`, as pairs first, last. Returns how
   * many of these pairs are requested for the first time. */
  ask(now: Millis, missing: number[]): number {
    let news = 0;
    const most = 2 * this.#maxGaps;
    const kept: Gap[] = [];
    let isRepeated = false;
    for (const gap of this.#gaps) {
      if (gap.last <= this.#received) continue;
      kept.push(gap);
      if (now < gap.askAt || missing.length >= most) continue;
      const before = missing.length;
      const next = this.#fill(gap, missing, most);
      if (next <= gap.last && missing.length >= most) {
        // The rest is left for the next request.
        kept.push({ ...gap, first: next });
        gap.last = next - 1;
      } else if (next > gap.last && missing.length === before) {
        kept.pop(); // All of it has come.
        continue;
      }
      const isFirst = gap.askedAt === -Infinity;
      if (isFirst) {
        news += (missing.length - before) / 2;
        LINK_LANDMARKS.askedFirst.pass();
      } else if (!gap.isCopyDue) isRepeated = true;
      if (!gap.isCopyDue) gap.askedAt = now;
      gap.isCopyDue = isFirst && this.#asksTwice &&
        isWorthSecondCopy(this.#highest - gap.last, this.#roundTrip);
      const timeoutMs = this.#roundTrip.timeoutMs(isRepeated ? this.#asks + 1 : 0);
      gap.askAt = now + (gap.isCopyDue ? SECOND_COPY_DELAY_MS : timeoutMs);
    }
    this.#gaps = kept;
    if (missing.length >= most) LINK_LANDMARKS.gapsLeftOver.pass();
    if (!isRepeated) return news;
    LINK_LANDMARKS.askedAgain.pass();
    this.#asks++;
    return news;
  }

  /** Returns the first segment of the gap that it hasn't looked at. */
  #fill({ first, last }: Gap, missing: number[], most: number): number {
    // What lies too far ahead would be dropped.
    const end = Math.min(last, this.#received + this.#maxAhead);
    let seq = Math.max(first, this.#received + 1);
    for (; seq <= end && missing.length < most; seq++) {
      if (this.#ahead.has(seq)) continue;
      const start = seq;
      while (seq < end && !this.#ahead.has(seq + 1)) seq++;
      missing.push(start, seq);
    }
    return seq;
  }

  #miss(first: number, last: number, since: Millis, askAt: Millis): void {
    while (this.#gaps.length > 0 && this.#gaps[0]!.last <= this.#received) this.#gaps.shift();
    this.#gaps.push({ first, last, since, askAt, askedAt: -Infinity, isCopyDue: false });
  }

  /** A segment that was missing has come: has it been overtaken, or is it a repair? */
  #noteLate(seq: number, now: Millis): void {
    const gap = this.#gaps.find(({ first, last }) => first <= seq && seq <= last);
    if (gap === undefined || this.#ahead.has(seq)) return;
    const isRepair = gap.askedAt !== -Infinity && !this.#roundTrip.isTooEarly(now - gap.askedAt);
    const isInVain = !isRepair && gap.askedAt !== -Infinity;
    if (isInVain) LINK_LANDMARKS.askedInVain.pass();
    this.#roundTrip.overtaken(isRepair ? 0 : now - gap.since, isInVain, now);
  }

  #keep(seq: number, time: number, kind: number, payload: Uint8Array, now: Millis): void {
    if (seq > this.#received + this.#maxAhead) {
      ROOM_LANDMARKS.beyondAhead.pass();
      // It is requested when its turn nears.
      const gap = this.#gaps.at(-1);
      if (gap?.last === seq - 1) gap.last = seq;
      else if (gap === undefined || gap.last < seq) {
        this.#miss(seq, seq, now, now + this.#roundTrip.timeoutMs());
      }
      return;
    }
    if (!this.#ahead.has(seq)) this.#asks = 0;
    this.#ahead.put(this.#received + 1, seq, time, kind, payload);
  }

  /** Takes early segments whose turn has come. */
  #takeAhead(): void {
    const ahead = this.#ahead;
    const end = this.#received + PORTION;
    this.#isBehind = false;
    for (let seq = this.#received + 1; ahead.has(seq) && this.#hasRoom(); seq++) {
      if (seq > end) {
        this.#isBehind = true;
        return;
      }
      const payload = ahead.payloadAt(seq);
      ahead.drop(seq);
      this.#take(seq, ahead.timeAt(seq), ahead.kindAt(seq), payload);
    }
  }

  #take(seq: number, time: number, kind: number, payload: Uint8Array): void {
    this.#received = seq;
    this.#asks = 0;
    this.#taker.take(seq, time, kind, payload);
  }

  #hasRoom(): boolean {
    if (this.#taker.hasRoom()) return true;
    this.#isFull = true;
    ROOM_LANDMARKS.noRoom.pass();
    return false;
  }
}
