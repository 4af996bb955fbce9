/**
 * Deduplicates requests: a fixed-size hash table of the replies to the last million requests, which
 * evicts the oldest entry. Only the sequence number of each reply is cached.
 *
 * The table uses 32 bytes per request and allocates no objects, so its cost is independent of load.
 * Requests that share a slot form a chain from newest to oldest, like the hash chains of an LZ77
 * window. A lookup stops at the first entry that has been evicted.
 *
 * A request is identified by a 96-bit hash. The probability that a new request collides with any of
 * a million others is 2^-76: once in 20 billion years at 100,000 requests per second.
 */

/** The default capacity. Must be a power of two. */
export const DEFAULT_REPLY_CACHE_CAPACITY = 2 ** 20;

/**
 * 32-bit words per entry: three for the hash, and one for the distance to the previous entry in the
 * same slot.
 */
const ENTRY_WORDS = 4;

/**
 * Maps request keys to sequence numbers. Entries are numbered from 1, in the order of insertion.
 */
export class ReplyCache {
  readonly #mask: number;
  readonly #seed: number;
  /** The number of the newest entry in each slot, or 0 if the slot is empty. */
  readonly #chainHeads: Float64Array;
  readonly #entries: Int32Array;
  readonly #seqs: Float64Array;
  #count = 0;
  /** Entries up to this number have been overwritten. */
  #evictedUpTo = 0;
  /**
   * The most recently hashed request. It is cached because `add` usually follows `find` for the
   * same request.
   */
  #hashedRequest: string | null = null;
  readonly #hash = new Int32Array(3);

  /**
   * @param capacity The number of replies to keep. Must be a power of two.
   * @param seed Makes the hashes hard to predict.
   */
  constructor(capacity: number, seed: number) {
    this.#mask = capacity - 1;
    this.#seed = seed;
    this.#chainHeads = new Float64Array(capacity);
    this.#entries = new Int32Array(ENTRY_WORDS * capacity);
    this.#seqs = new Float64Array(capacity);
  }

  /** The number of replies added so far. */
  get count(): number {
    return this.#count;
  }

  /** The number of replies that haven't been evicted. */
  get size(): number {
    return this.#count - this.#evictedUpTo;
  }

  add(request: string, seq: number): void {
    const hash = this.#computeHash(request);
    const entryNumber = ++this.#count;
    const capacity = this.#mask + 1;
    const slot = hash[0]! & this.#mask;
    const offset = ENTRY_WORDS * (entryNumber & this.#mask);
    this.#entries[offset] = hash[0]!;
    this.#entries[offset + 1] = hash[1]!;
    this.#entries[offset + 2] = hash[2]!;
    this.#entries[offset + 3] = Math.min(entryNumber - this.#chainHeads[slot]!, capacity);
    this.#seqs[entryNumber & this.#mask] = seq;
    this.#chainHeads[slot] = entryNumber;
    this.#evictedUpTo = Math.max(this.#evictedUpTo, entryNumber - capacity);
  }

  /**
   * Returns the sequence number in the cached reply to a request, or undefined if the request is
   * unknown or has been evicted.
   */
  find(request: string): number | undefined {
    const hash = this.#computeHash(request);
    const entries = this.#entries;
    for (
      let entryNumber = this.#chainHeads[hash[0]! & this.#mask]!;
      entryNumber > this.#evictedUpTo;
    ) {
      const offset = ENTRY_WORDS * (entryNumber & this.#mask);
      if (
        entries[offset] === hash[0] && entries[offset + 1] === hash[1] &&
        entries[offset + 2] === hash[2]
      ) {
        return this.#seqs[entryNumber & this.#mask];
      }
      entryNumber -= entries[offset + 3]!;
    }
    return undefined;
  }

  /** Removes all entries except the first `count`. */
  truncate(count: number): void {
    if (count < this.#evictedUpTo) {
      this.#chainHeads.fill(0);
      this.#count = this.#evictedUpTo = count;
    }
    for (; this.#count > count; this.#count--) {
      const offset = ENTRY_WORDS * (this.#count & this.#mask);
      this.#chainHeads[this.#entries[offset]! & this.#mask] = this.#count -
        this.#entries[offset + 3]!;
    }
  }

  /**
   * Hashes with three multiply-rotate lanes that use different constants and are mixed into each
   * other.
   */
  #computeHash(request: string): Int32Array {
    const hash = this.#hash;
    if (request === this.#hashedRequest) return hash;
    this.#hashedRequest = request;
    const length = request.length;
    let a = this.#seed ^ length;
    let b = ~this.#seed;
    let c = 0x1656_67b1;
    for (let i = 0; i < length; i += 2) {
      const word = request.charCodeAt(i) | (i + 1 < length ? request.charCodeAt(i + 1) << 16 : 0);
      a = rotate(Math.imul(a ^ word, 0x9e37_79b1), 13) + b | 0;
      b = rotate(Math.imul(b + word | 0, 0x85eb_ca77), 17) + c | 0;
      c = rotate(Math.imul(c ^ word, 0xc2b2_ae3d), 15) + a | 0;
    }
    hash[0] = a = avalanche(a) + avalanche(b) + avalanche(c) | 0;
    hash[1] = b ^ a;
    hash[2] = c ^ a;
    return hash;
  }
}

function rotate(word: number, bits: number): number {
  return word << bits | word >>> 32 - bits;
}

/** The avalanche step: each input bit flips about half of the output bits. */
function avalanche(word: number): number {
  word = Math.imul(word ^ word >>> 16, 0x2c1b_3c6d);
  word = Math.imul(word ^ word >>> 15, 0x297a_2d39);
  return word ^ word >>> 15;
}
