/**
 * Encodes and decodes FEC parities over a stripe of datagrams, from which a receiver reconstructs
 * lost datagrams without a retransmission. A parity covers only the datagrams' segments, which are
 * the same however often, and in whichever datagram, they are sent.
 */

import { computeParity, MAX_BLOCKS, restore } from "./erasure_code.ts";

/** The fields of a parity datagram, besides its clock. */
export interface Parity {
  /** The first segment, and the number of segments in each datagram. */
  readonly firstSeq: number;
  readonly counts: readonly number[];
  /** The parity's index within its stripe. */
  readonly index: number;
  readonly bytes: Uint8Array;
}

/** A run of consecutive datagrams. */
interface Stripe {
  readonly firstSeq: number;
  readonly counts: number[];
  /** The encoded segments of each datagram. */
  readonly parts: Uint8Array[];
}

export class ParityEncoder {
  /**
   * The latest two stripes, by number. A stripe is split into several if it is too long or has a
   * gap.
   */
  readonly #stripes = new Map<number, Stripe[]>();
  #nextSeq = 0;
  /** Caches the latest parities, since several receivers may need them. */
  #cache: { readonly stripe: number; readonly index: number; readonly parities: Parity[] } | null =
    null;

  /** Adds an outgoing datagram's segments to the stripe with this number. */
  add(number: number, firstSeq: number, count: number, part: Uint8Array): void {
    const stripes = this.#stripes.getOrInsertComputed(number, () => []);
    if (this.#stripes.size > 2) this.#stripes.delete(this.#stripes.keys().next().value!);
    let stripe = stripes.at(-1);
    if (stripe === undefined || stripe.parts.length === MAX_BLOCKS || firstSeq !== this.#nextSeq) {
      stripe = { firstSeq, counts: [], parts: [] };
      stripes.push(stripe);
    }
    this.#nextSeq = firstSeq + count;
    stripe.counts.push(count);
    stripe.parts.push(part.slice());
  }

  /** Returns the parities with this index for the stripe with this number. */
  parities(number: number, index: number): readonly Parity[] {
    if (this.#cache?.stripe !== number || this.#cache.index !== index) {
      const parities = (this.#stripes.get(number) ?? []).map(({ firstSeq, counts, parts }) => ({
        firstSeq,
        counts,
        index,
        bytes: computeParity(parts, index),
      }));
      this.#cache = { stripe: number, index, parities };
    }
    return this.#cache.parities;
  }
}

/** How much a receiver keeps per sender. */
const KEPT_DATAGRAMS = 256;
const KEPT_STRIPES = 16;

/** It stops keeping datagrams after this many without a parity. */
const MAX_DATAGRAMS_WITHOUT_PARITY = 1024;

/** The reconstructed segments, and any received ones between them. */
export interface RecoveredSegments {
  readonly firstSeq: number;
  readonly parts: readonly Uint8Array[];
  /** The number of segments that each part should have. */
  readonly counts: readonly number[];
}

/** The received parities of one stripe. */
interface Parities {
  readonly counts: readonly number[];
  readonly byIndex: Map<number, Uint8Array>;
}

/** Reconstructs one sender's lost datagrams. */
export class ParityDecoder {
  /** The recent datagrams, by their first segment. */
  readonly #parts = new Map<number, { readonly count: number; readonly part: Uint8Array }>();
  readonly #stripes = new Map<number, Parities>();
  #datagramsUntilIdle = 0;

  /** Whether parities have arrived recently. */
  get isActive(): boolean {
    return this.#datagramsUntilIdle > 0;
  }

  /** Stores a received datagram's segments. */
  add(firstSeq: number, count: number, part: Uint8Array): void {
    if (--this.#datagramsUntilIdle <= 0) {
      this.#parts.clear();
      this.#stripes.clear();
      return;
    }
    // A retransmission may carry fewer segments.
    if ((this.#parts.get(firstSeq)?.count ?? 0) > count) return;
    // Copy the part, because a view would keep a block of many datagrams alive.
    setBounded(this.#parts, firstSeq, { count, part: part.slice() }, KEPT_DATAGRAMS);
  }

  /**
   * Handles a parity. Returns the segments that it reconstructs, or null if none are missing or
   * more parities are needed.
   */
  recover({ firstSeq, counts, index, bytes }: Parity): RecoveredSegments | null {
    this.#datagramsUntilIdle = MAX_DATAGRAMS_WITHOUT_PARITY;
    const firsts = counts.map((_, i) => counts.slice(0, i).reduce((sum, n) => sum + n, firstSeq));
    const parts = counts.map((count, i) => {
      const kept = this.#parts.get(firsts[i]!);
      return kept?.count === count && kept.part.length <= bytes.length ? kept.part : null;
    });
    const missing = parts.filter((part) => part === null).length;
    if (missing === 0) return null;
    let stripe = this.#stripes.get(firstSeq);
    // All parities of a stripe have the same length.
    const isSame = stripe?.counts.join() === counts.join() &&
      stripe.byIndex.values().next().value!.length === bytes.length;
    if (stripe === undefined || !isSame) stripe = { counts, byIndex: new Map() };
    stripe.byIndex.set(index, bytes.slice());
    setBounded(this.#stripes, firstSeq, stripe, KEPT_STRIPES);
    if (stripe.byIndex.size < missing) return null;
    const restored = restore(parts, stripe.byIndex);
    const from = parts.indexOf(null);
    const end = parts.lastIndexOf(null) + 1;
    for (let i = from; i < end; i++) {
      parts[i] ??= restored.shift()!;
      this.add(firsts[i]!, counts[i]!, parts[i]!);
    }
    return {
      firstSeq: firsts[from]!,
      parts: parts.slice(from, end) as Uint8Array[],
      counts: counts.slice(from, end),
    };
  }
}

/** Sets an entry, and evicts the oldest if there are too many. */
function setBounded<T>(entries: Map<number, T>, key: number, value: T, maxSize: number): void {
  entries.set(key, value);
  if (entries.size > maxSize) entries.delete(entries.keys().next().value!);
}
