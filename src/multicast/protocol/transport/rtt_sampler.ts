/**
 * Samples round-trip times by timing the acknowledgement of one segment at a time, which needs no
 * extra datagrams.
 */

import type { Millis } from "../../../base/process.ts";
import { TRANSPORT_COVERAGE } from "../coverage.ts";
import type { MemberLink } from "./member_link.ts";

/**
 * With delayed acknowledgements, each sample costs an immediate acknowledgement, so samples are
 * taken only this often.
 */
const SAMPLE_INTERVAL_MS: Millis = 500;

/**
 * A network path that has become slower causes retransmissions, which make every sample ambiguous.
 * This many ambiguous samples in a row are unlikely to be caused by loss.
 */
const MAX_AMBIGUOUS_SAMPLES = 3;

export class RttSampler {
  readonly #delaysAcks: boolean;
  #timedSeq = 0;
  #sentAt: Millis = -Infinity;

  /** @param delaysAcks Whether receivers may delay their acknowledgements. */
  constructor(delaysAcks: boolean) {
    this.#delaysAcks = delaysAcks;
  }

  /** Call this when segment `seq` is sent. Returns whether that segment is now being timed. */
  start(seq: number, stableSeq: number, links: readonly MemberLink[], now: Millis): boolean {
    if (stableSeq < this.#timedSeq) return false; // Another segment is being timed.
    if (this.#delaysAcks && now < this.#sentAt + SAMPLE_INTERVAL_MS) return false;
    this.#timedSeq = seq;
    this.#sentAt = now;
    for (const link of links) {
      link.isTimed = true;
      link.isSampleAmbiguous = false;
    }
    return true;
  }

  /** Call this when a member's acknowledgement advances. */
  stop(link: MemberLink, ackedSeq: number, now: Millis): void {
    const { isTimed, isSampleAmbiguous, roundTrip } = link;
    if (!(isTimed || isSampleAmbiguous) || ackedSeq < this.#timedSeq) return;
    link.isTimed = link.isSampleAmbiguous = false;
    const roundTripMs = now - this.#sentAt;
    const isLate = roundTrip.isMeasured && roundTripMs > roundTrip.timeoutMs();
    link.ambiguousSampleCount = isSampleAmbiguous && isLate ? link.ambiguousSampleCount + 1 : 0;
    link.needsRemeasuring = isLate &&
      (isTimed || link.ambiguousSampleCount >= MAX_AMBIGUOUS_SAMPLES);
    if (link.needsRemeasuring) TRANSPORT_COVERAGE.estimateRemeasured.hit();
    else if (isTimed) roundTrip.sample(roundTripMs);
  }
}
