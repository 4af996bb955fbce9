/**
 * Packs rumors into messages. Small rumors are batched so that a message fits into a datagram.
 * Large ones are offered first, and requested from one node at a time.
 */

import type { Millis } from "../../base/process.ts";
import { GOSSIP_COVERAGE_POINTS } from "./coverage.ts";
import type { Offer, Push, Rumor, RumorId } from "./messages.ts";
import type { RumorKey } from "./rumor_store.ts";

/**
 * The maximum length of a batch in UTF-16 code units, including overhead. With plain text, this is
 * about what fits into a datagram alongside the envelope.
 */
const MAX_BATCH_LENGTH = 700;

/** The overhead of a rumor in UTF-16 code units, not counting its origin's name. */
const RUMOR_OVERHEAD_LENGTH = 24;

/**
 * A text of more UTF-16 code units than this is offered before it is sent, since an offer is much
 * cheaper than the text.
 */
const MAX_SMALL_TEXT_LENGTH = 4096;

/** Returns whether the rumor is offered before it is sent. */
export function isLarge({ text }: Rumor): boolean {
  return text.length > MAX_SMALL_TEXT_LENGTH;
}

/** Returns the messages that carry or offer these rumors. */
export function packRumors(rumors: readonly Rumor[]): (Push | Offer)[] {
  const messages: (Push | Offer)[] = [];
  for (const batch of splitIntoBatches(rumors.filter(isLarge), overheadLength)) {
    messages.push({ type: "offer", rumors: batch.map(toRumorId) });
  }
  const smallRumors = rumors.filter((rumor) => !isLarge(rumor));
  const pushLength = (rumor: Rumor) => overheadLength(rumor) + rumor.text.length;
  for (const batch of splitIntoBatches(smallRumors, pushLength)) {
    messages.push({ type: "push", rumors: batch });
  }
  return messages;
}

export function toRumorId({ origin, run, seq }: RumorId): RumorId {
  return { origin, run, seq };
}

function overheadLength({ origin }: RumorId): number {
  return RUMOR_OVERHEAD_LENGTH + origin.length;
}

/**
 * Splits rumors into batches of at most {@linkcode MAX_BATCH_LENGTH}. A longer rumor gets a batch
 * of its own.
 */
function splitIntoBatches(rumors: readonly Rumor[], measure: (rumor: Rumor) => number): Rumor[][] {
  const batches: Rumor[][] = [];
  let batchLength = Infinity;
  for (const rumor of rumors) {
    const rumorLength = measure(rumor);
    if (batchLength + rumorLength > MAX_BATCH_LENGTH) {
      batches.push([]);
      batchLength = 0;
    }
    batches.at(-1)!.push(rumor);
    batchLength += rumorLength;
  }
  return batches;
}

/** A requested rumor that hasn't arrived within this time is requested again at the next offer. */
export const REQUEST_TIMEOUT_MS: Millis = 3000;

/**
 * The maximum number of tracked requests. Beyond this the oldest is forgotten, and its rumor may
 * arrive twice.
 */
const MAX_REQUESTS = 1000;

/** The large rumors that were requested and haven't arrived yet. */
export class RequestedRumors {
  /** When each request times out, oldest first. */
  readonly #timeoutAt = new Map<RumorKey, Millis>();

  /** Returns whether to request an offered rumor, and if so records the request. */
  tryRequest(key: RumorKey, now: Millis): boolean {
    if ((this.#timeoutAt.get(key) ?? -Infinity) > now) return false;
    const wasRequested = this.#timeoutAt.delete(key);
    if (wasRequested) GOSSIP_COVERAGE_POINTS.requestedAgain.hit();
    this.#timeoutAt.set(key, now + REQUEST_TIMEOUT_MS);
    if (this.#timeoutAt.size > MAX_REQUESTS) {
      this.markReceived(this.#timeoutAt.keys().next().value!);
    }
    return true;
  }

  markReceived(key: RumorKey): void {
    this.#timeoutAt.delete(key);
  }
}
