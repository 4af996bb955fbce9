/**
 * One process's state for its link to another member.
 *
 * @module
 */

import type { IncomingStream } from "./incoming_stream.ts";
import type { Millis } from "../../../core/protocol/process.ts";
import { RecentRepairs } from "./recent_repairs.ts";
import type { RoundTrip } from "./round_trip.ts";

/** A first round trip above this is measured again. */
const SLOW_MS: Millis = 1000;

/** As many hellos as a handshake takes. */
const FIRST_SAMPLES = 4;

/** The state of a link. Each fruitless attempt doubles the time to the next: a process that
 * answers but can't help is not asked as fast as it answers. */
export class MemberLink {
  readonly roundTrip: RoundTrip;
  /** The member's own segments. */
  readonly incoming: IncomingStream;

  /** The member wants to hear what this process has. */
  isReplyOwed = false;
  /** It has sent segments that have not been acknowledged to it. */
  isUntold = false;
  /** Segments that it has requested: pairs first, last. */
  wanted: number[] = [];

  /** The last segment that it has ever requested. */
  missed = 0;
  /** When to send it more of that. */
  repairAt: Millis = Infinity;
  /** The last segment that it was sent again, when, and how many bytes since it got any of them. */
  repaired = 0;
  repairedAt: Millis = -Infinity;
  repairedBytes = 0;
  /** How many segments it was sent again. */
  repairs = 0;
  /** What it was sent on request in the latest round trip. */
  readonly recentRepairs: RecentRepairs;

  /** When to resend what it has not acknowledged. */
  resendAt: Millis = Infinity;
  /** Since when it has owed an acknowledgement. */
  owedSince: Millis = Infinity;
  /** Resends since its acknowledgement last advanced. */
  resends = 0;
  /** Its acknowledgement of the timed segment will be a measurement: nothing has been sent to it
   * twice since (Karn's rule). */
  isTimed = false;
  /** It has yet to acknowledge the timed segment, but something has been sent to it twice since. */
  isRepaired = false;
  /** How often in a row that was so, and the acknowledgement came late. */
  untimed = 0;

  /** Its latest answer took so long that the round trip has to be measured again. */
  isDoubtful = false;

  /** When the latest hello that it has answered was sent. */
  helloAt: Millis = -Infinity;

  /** When an answer to a hello was so late that only a later hello can confirm it; Infinity if none
   * was. */
  doubtedAt: Millis = Infinity;

  #sampled = 0;
  /** When a round trip was last taken in. */
  #sampledAt: Millis = -Infinity;

  /** When to probe it for knowledge, if it is awaited. */
  probeAt: Millis = Infinity;
  /** Probes since it last had news. */
  probes = 0;

  constructor(roundTrip: RoundTrip, incoming: IncomingStream) {
    this.roundTrip = roundTrip;
    this.incoming = incoming;
    this.recentRepairs = new RecentRepairs(roundTrip);
  }

  /** Takes in a round trip that a hello has measured, unless a later hello has already been answered:
   * hellos that waited for long, and their answers, overtake each other. */
  sample(ms: Millis, now: Millis): void {
    if (now - ms < this.helloAt) return;
    this.helloAt = now - ms;
    const { roundTrip } = this;
    const { isMeasured } = roundTrip;
    const isSlow = ms > (isMeasured ? roundTrip.timeoutMs() : SLOW_MS);
    // A process may have stood still: the answer to another hello shows whether the path is that
    // slow. Those already on their way don't.
    const isDoubted = isSlow && this.helloAt < this.doubtedAt;
    this.isDoubtful = isDoubted && this.doubtedAt === Infinity;
    this.doubtedAt = isDoubted ? Math.min(this.doubtedAt, now) : Infinity;
    if (isDoubted && isMeasured) return;
    // The average is made for one measurement in a round trip; but at first, any is welcome.
    if (this.#sampled >= FIRST_SAMPLES && this.helloAt < this.#sampledAt) return;
    this.#sampled++;
    this.#sampledAt = now;
    roundTrip.sample(ms);
  }

  /** It is sent segments again, the last of them with this number. */
  noteRepair(last: number, count: number, bytes: number, now: Millis): void {
    this.repaired = last;
    this.repairedAt = now;
    this.repairedBytes += bytes;
    this.repairs += count;
  }

  /** Did its latest answer take longer than expected? Then either the round trip has become longer, or
   * an earlier answer was lost, or a process stood still; another hello can tell. */
  takeDoubt(): boolean {
    const { isDoubtful } = this;
    this.isDoubtful = false;
    return isDoubtful;
  }

  /** When this link next needs attention; Infinity for never. */
  get deadline(): Millis {
    const { incoming, recentRepairs, repairAt, resendAt, probeAt } = this;
    return Math.min(incoming.deadline, recentRepairs.deadline, repairAt, resendAt, probeAt);
  }

  /** It had news, or is no longer awaited. */
  endProbing(): void {
    this.probeAt = Infinity;
    this.probes = 0;
  }

  /** It has been asked for an answer some other way. */
  postponeProbe(now: Millis): void {
    if (this.probeAt !== Infinity) this.probeAt = now + this.roundTrip.timeoutMs(this.probes);
  }
}
