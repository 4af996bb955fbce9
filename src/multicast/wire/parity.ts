/**
 * Forward error correction (FEC): encodes and decodes parities over a stripe of datagrams. A
 * receiver uses them to reconstruct lost datagrams without a retransmission. A parity covers only
 * the datagrams' segments, because a segment's encoding stays the same when it is retransmitted or
 * sent in another datagram.
 */

import { computeParity, MAX_BLOCKS, reconstructBlocks } from "./erasure_code.ts";

/** The fields of a parity datagram, except for its logical clock. */
export interface Parity {
  /** The sequence number of the first segment, and the number of segments in each datagram. */
  readonly firstSeq: number;
  readonly segmentCounts: readonly number[];
  /** The parity's index within its stripe. */
  readonly index: number;
  readonly bytes: Uint8Array;
}

/** A sequence of consecutive datagrams. */
interface Stripe {
  readonly firstSeq: number;
  readonly segmentCounts: number[];
  /** The encoded segments of each datagram. */
  readonly parts: Uint8Array[];
}

export class ParityEncoder {
  /**
   * The latest two stripes, by number. A stripe is split into several if it is too long or has a
   * gap in its sequence numbers.
   */
  readonly #stripes = new Map<number, Stripe[]>();
  #nextSeq = 0;
  /** Caches the latest parities, since several receivers may need them. */
  #cache: { readonly stripe: number; readonly index: number; readonly parities: Parity[] } | null =
    null;

  /** Adds an outgoing datagram's segments to the stripe with this number. */
  add(
    stripeNumber: number,
    firstSeq: number,
    segmentCount: number,
    encodedSegments: Uint8Array,
  ): void {
    const stripes = this.#stripes.getOrInsertComputed(stripeNumber, () => []);
    if (this.#stripes.size > 2) this.#stripes.delete(this.#stripes.keys().next().value!);
    let stripe = stripes.at(-1);
    if (stripe === undefined || stripe.parts.length === MAX_BLOCKS || firstSeq !== this.#nextSeq) {
      stripe = { firstSeq, segmentCounts: [], parts: [] };
      stripes.push(stripe);
    }
    this.#nextSeq = firstSeq + segmentCount;
    stripe.segmentCounts.push(segmentCount);
    stripe.parts.push(encodedSegments.slice());
  }

  /** Returns the parities with this index for the stripe with this number. */
  parities(stripeNumber: number, index: number): readonly Parity[] {
    if (this.#cache?.stripe !== stripeNumber || this.#cache.index !== index) {
      const parities = (this.#stripes.get(stripeNumber) ?? []).map((
        { firstSeq, segmentCounts, parts },
      ) => ({
        firstSeq,
        segmentCounts,
        index,
        bytes: computeParity(parts, index),
      }));
      this.#cache = { stripe: stripeNumber, index, parities };
    }
    return this.#cache.parities;
  }
}

/** How many datagrams and stripes a receiver retains per sender. */
const MAX_RETAINED_DATAGRAMS = 256;
const MAX_RETAINED_STRIPES = 16;

/** A receiver stops retaining datagrams once this number has arrived without a parity. */
const MAX_DATAGRAMS_WITHOUT_PARITY = 1024;

/** The reconstructed segments, and any received ones between them. */
export interface RecoveredSegments {
  readonly firstSeq: number;
  readonly parts: readonly Uint8Array[];
  /** The number of segments that each part should have. */
  readonly segmentCounts: readonly number[];
}

/** The received parities of one stripe. */
interface StripeParities {
  readonly segmentCounts: readonly number[];
  readonly byIndex: Map<number, Uint8Array>;
}

/** Reconstructs one sender's lost datagrams. */
export class ParityDecoder {
  /** The recent datagrams, by the sequence number of their first segment. */
  readonly #recentDatagrams = new Map<
    number,
    { readonly count: number; readonly part: Uint8Array }
  >();
  readonly #stripes = new Map<number, StripeParities>();
  #datagramsUntilIdle = 0;

  /** Whether parities have arrived recently. */
  get isActive(): boolean {
    return this.#datagramsUntilIdle > 0;
  }

  /** Stores a received datagram's segments. */
  add(firstSeq: number, count: number, part: Uint8Array): void {
    if (--this.#datagramsUntilIdle <= 0) {
      this.#recentDatagrams.clear();
      this.#stripes.clear();
      return;
    }
    // A retransmission may carry fewer segments.
    if ((this.#recentDatagrams.get(firstSeq)?.count ?? 0) > count) return;
    // Copy the part, because a subarray would keep a buffer of many datagrams alive.
    setBounded(
      this.#recentDatagrams,
      firstSeq,
      { count, part: part.slice() },
      MAX_RETAINED_DATAGRAMS,
    );
  }

  /**
   * Handles a parity. Returns the reconstructed segments, or null if no segments are missing or
   * more parities are needed.
   */
  recover({ firstSeq, segmentCounts, index, bytes }: Parity): RecoveredSegments | null {
    this.#datagramsUntilIdle = MAX_DATAGRAMS_WITHOUT_PARITY;
    const firstSeqs = segmentCounts.map((_, i) =>
      segmentCounts.slice(0, i).reduce((sum, n) => sum + n, firstSeq)
    );
    const parts = segmentCounts.map((count, i) => {
      const retained = this.#recentDatagrams.get(firstSeqs[i]!);
      return retained?.count === count && retained.part.length <= bytes.length
        ? retained.part
        : null;
    });
    const missingCount = parts.filter((part) => part === null).length;
    if (missingCount === 0) return null;
    let stripe = this.#stripes.get(firstSeq);
    // All parities of a stripe have the same length.
    const isSameStripe = stripe?.segmentCounts.join() === segmentCounts.join() &&
      stripe.byIndex.values().next().value!.length === bytes.length;
    if (stripe === undefined || !isSameStripe) {
      stripe = { segmentCounts, byIndex: new Map() };
    }
    stripe.byIndex.set(index, bytes.slice());
    setBounded(this.#stripes, firstSeq, stripe, MAX_RETAINED_STRIPES);
    if (stripe.byIndex.size < missingCount) return null;
    const reconstructed = reconstructBlocks(parts, stripe.byIndex);
    const start = parts.indexOf(null);
    const end = parts.lastIndexOf(null) + 1;
    for (let i = start; i < end; i++) {
      parts[i] ??= reconstructed.shift()!;
      this.add(firstSeqs[i]!, segmentCounts[i]!, parts[i]!);
    }
    return {
      firstSeq: firstSeqs[start]!,
      parts: parts.slice(start, end) as Uint8Array[],
      segmentCounts: segmentCounts.slice(start, end),
    };
  }
}

/** Sets an entry, and evicts the oldest if there are too many. */
function setBounded<T>(entries: Map<number, T>, key: number, value: T, maxSize: number): void {
  entries.set(key, value);
  if (entries.size > maxSize) entries.delete(entries.keys().next().value!);
}
