/**
 * What a member lacks is sent again: what it has requested, and the first of what it doesn't acknowledge
 * in time.
 *
 * @module
 */

import type { Millis, ProcessId } from "../../../core/protocol/process.ts";
import { type Frame, FrameFlag } from "../frame.ts";
import { LINK_LANDMARKS } from "../landmarks.ts";
import type { GroupLimits } from "../limits.ts";
import type { DatagramSizes } from "./datagram_size.ts";
import type { MemberLink } from "./member_link.ts";
import type { OutgoingStream } from "./outgoing_stream.ts";
import { isWorthSecondCopy } from "./recent_repairs.ts";

/** The most gap ends queued for resending to one member, for each gap that a frame may report; the
 * member requests the others again. */
const WANTED_PER_GAP = 8;

/** What a timeout resends: enough to get an answer that names the other gaps. */
const MAX_TIMEOUT_BYTES = 1024;

/** Until more of a repair leaves. */
const REPAIR_PAUSE_MS: Millis = 2;

/** How repairs leave. */
export interface RepairOutbox {
  /** An empty frame with everything that this process knows. */
  header(flags?: number): Frame;
  send(to: ProcessId, frame: Frame): void;
}

/** The repairs of one process's stream. */
export class Repairs {
  readonly #own: OutgoingStream;
  readonly #sizes: DatagramSizes;
  readonly #maxWanted: number;
  readonly #outbox: RepairOutbox;
  readonly #isPatient: boolean;
  readonly #sendsTwice: boolean;

  /** The arguments of the current call. */
  #acknowledged = 0;
  #now: Millis = 0;

  /** Segments sent again so far. */
  count = 0;

  /** @param isPatient Whether acknowledgements may be delayed.
   * @param sendsTwice Whether requested segments get a second copy where that is worth it. */
  constructor(
    own: OutgoingStream,
    sizes: DatagramSizes,
    { gapLimit }: GroupLimits,
    outbox: RepairOutbox,
    isPatient: boolean,
    sendsTwice: boolean,
  ) {
    this.#own = own;
    this.#sizes = sizes;
    this.#maxWanted = WANTED_PER_GAP * gapLimit;
    this.#outbox = outbox;
    this.#isPatient = isPatient;
    this.#sendsTwice = sendsTwice;
  }

  /** q lacks these segments: pairs first, last. It has all up to `acknowledged`. */
  miss(
    q: ProcessId,
    link: MemberLink,
    acknowledged: number,
    gaps: readonly number[],
    now: Millis,
  ): void {
    for (let i = 0; i + 1 < gaps.length; i += 2) {
      const first = Math.max(gaps[i]!, acknowledged + 1);
      const last = Math.min(gaps[i + 1]!, this.#own.transmitted);
      if (first > last) continue; // It has since arrived.
      if (link.recentRepairs.isInFlight(first, last, now)) continue;
      if (last > link.missed) this.#own.lose(q, first, last, this.#sizes.to(q).bytes);
      else this.#sizes.to(q).doubt(now);
      link.missed = Math.max(link.missed, last);
      this.#own.pass(q, last, now);
      if (link.wanted.length < this.#maxWanted) link.wanted.push(first, last);
    }
    link.repairAt = -Infinity;
  }

  /** Sends q what is due. It has all segments up to `acknowledged`. */
  serve(q: ProcessId, link: MemberLink, acknowledged: number, now: Millis): void {
    this.#acknowledged = acknowledged;
    this.#now = now;
    if (now >= link.repairAt) this.#repair(q, link);
    if (now >= link.recentRepairs.deadline) this.#sendSecondCopies(q, link);
    if (now >= link.resendAt) this.#resendUnacknowledged(q, link);
  }

  /** Sends a member what it has requested: no more at once than the path takes. */
  #repair(q: ProcessId, link: MemberLink): void {
    const { wanted } = link;
    const before = link.repairedBytes;
    let budget = this.#own.repairBytes;
    let i = 0;
    for (; i + 1 < wanted.length && budget > 0; i += 2) {
      const first = Math.max(wanted[i]!, this.#acknowledged + 1);
      const last = wanted[i + 1]!;
      if (first > last) continue; // It has since arrived.
      // Closing a gap can release many acknowledgements the sender waits for.
      const flags = this.#isPatient ? FrameFlag.replyWanted : 0;
      budget -= this.#resend(q, link, first, last, budget, flags);
      link.recentRepairs.add({ first, last: link.repaired, at: this.#now }, this.#sendsTwice);
      if (link.repaired >= last) continue;
      wanted[i] = link.repaired + 1;
      break;
    }
    link.wanted = wanted.slice(i);
    const pauseMs = Math.max(REPAIR_PAUSE_MS, this.#own.repeat(link.repairedBytes - before));
    link.repairAt = link.wanted.length > 0 ? this.#now + pauseMs : Infinity;
    if (link.resendAt !== Infinity) {
      link.resendAt = this.#now + link.roundTrip.timeoutMs(link.resends);
    }
  }

  /** Repeats recent retransmissions, unless the path is busy: then they would lengthen its queue. */
  #sendSecondCopies(q: ProcessId, link: MemberLink): void {
    for (const repair of link.recentRepairs.takeDue(this.#now)) {
      const first = Math.max(repair.first, this.#acknowledged + 1);
      if (first > repair.last || this.#own.pathTo(q).isBusy) continue;
      if (!isWorthSecondCopy(this.#own.transmitted - repair.last, link.roundTrip)) continue;
      LINK_LANDMARKS.repairedTwice.pass();
      const frame = this.#outbox.header();
      frame.datagramBytes = this.#sizes.to(q).bytes;
      this.#own.repeat(this.#own.fill(frame, first, repair.last, Infinity));
      this.#outbox.send(q, frame);
    }
  }

  #resendUnacknowledged(q: ProcessId, link: MemberLink): void {
    const first = this.#acknowledged + 1;
    const { transmitted } = this.#own;
    this.#resend(q, link, first, transmitted, MAX_TIMEOUT_BYTES, FrameFlag.replyWanted);
    LINK_LANDMARKS.resentUnasked.pass();
    if (link.resends > 0) this.#own.pathTo(q).silence();
    link.roundTrip.expire();
    link.resendAt = this.#now + link.roundTrip.timeoutMs(++link.resends);
    link.postponeProbe(this.#now);
  }

  #resend(
    q: ProcessId,
    link: MemberLink,
    first: number,
    last: number,
    maxBytes: number,
    flags: number,
  ): number {
    link.isRepaired ||= link.isTimed;
    link.isTimed = false;
    const frame = this.#outbox.header(flags);
    // What doesn't get through may be too large.
    frame.datagramBytes = link.resends > 0 ? 0 : this.#sizes.to(q).bytes;
    const bytes = this.#own.fill(frame, first, last, maxBytes);
    link.noteRepair(first + frame.times.length - 1, frame.times.length, bytes, this.#now);
    this.count += frame.times.length;
    this.#outbox.send(q, frame);
    return bytes;
  }
}
