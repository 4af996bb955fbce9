/**
 * The answers to the latest million requests: a hash table of constant size that forgets the oldest
 * by itself.
 *
 * It takes 32 bytes per request and no objects, so it costs the same at any load. Requests that
 * share a slot form a chain from the latest back, as in a compressor's window: an entry is followed
 * only while it is younger than what the window has forgotten.
 *
 * A request is known by a hash of 96 bits. The chance of taking a new one for any of a million
 * others is 2^-76: once in 20 billion years, at 100,000 requests a second.
 *
 * @module
 */

/** How many answers are remembered by default; a power of two. */
export const ANSWERS_KEPT = 2 ** 20;

/** An entry's words: three of the hash, and how far back the previous entry of its slot is. */
const WORDS = 4;

/** Message numbers by request. Answers count from 1. */
export class AnswerIndex {
  readonly #mask: number;
  readonly #seed: number;
  /** The latest answer of each slot; 0 if there is none. */
  readonly #latest: Float64Array;
  readonly #entries: Int32Array;
  readonly #seqs: Float64Array;
  #count = 0;
  /** Answers up to this one have been overwritten. */
  #forgotten = 0;
  /** The request that was hashed last: most are looked for, and then added. */
  #request: string | null = null;
  readonly #hash = new Int32Array(3);

  /** @param capacity How many answers it remembers: a power of two.
   * @param seed What makes its hashes hard to guess. */
  constructor(capacity: number, seed: number) {
    this.#mask = capacity - 1;
    this.#seed = seed;
    this.#latest = new Float64Array(capacity);
    this.#entries = new Int32Array(WORDS * capacity);
    this.#seqs = new Float64Array(capacity);
  }

  /** How many answers it was given. */
  get count(): number {
    return this.#count;
  }

  /** Notes the answer to a request. */
  add(request: string, seq: number): void {
    const hash = this.#hashOf(request);
    const answer = ++this.#count;
    const capacity = this.#mask + 1;
    const slot = hash[0]! & this.#mask;
    const at = WORDS * (answer & this.#mask);
    this.#entries[at] = hash[0]!;
    this.#entries[at + 1] = hash[1]!;
    this.#entries[at + 2] = hash[2]!;
    this.#entries[at + 3] = Math.min(answer - this.#latest[slot]!, capacity);
    this.#seqs[answer & this.#mask] = seq;
    this.#latest[slot] = answer;
    this.#forgotten = Math.max(this.#forgotten, answer - capacity);
  }

  /** The number that answered a request; undefined if there was none, or if it is forgotten. */
  find(request: string): number | undefined {
    const hash = this.#hashOf(request);
    const entries = this.#entries;
    for (let answer = this.#latest[hash[0]! & this.#mask]!; answer > this.#forgotten;) {
      const at = WORDS * (answer & this.#mask);
      if (entries[at] === hash[0] && entries[at + 1] === hash[1] && entries[at + 2] === hash[2]) {
        return this.#seqs[answer & this.#mask];
      }
      answer -= entries[at + 3]!;
    }
    return undefined;
  }

  /** Takes back all answers but the first `count`. */
  cutBack(count: number): void {
    if (count < this.#forgotten) {
      this.#latest.fill(0);
      this.#count = this.#forgotten = count;
    }
    for (; this.#count > count; this.#count--) {
      const at = WORDS * (this.#count & this.#mask);
      this.#latest[this.#entries[at]! & this.#mask] = this.#count - this.#entries[at + 3]!;
    }
  }

  /** Three lanes that multiply and rotate with different constants, and feed each other. */
  #hashOf(request: string): Int32Array {
    const hash = this.#hash;
    if (request === this.#request) return hash;
    this.#request = request;
    const { length } = request;
    let a = this.#seed ^ length;
    let b = ~this.#seed;
    let c = 0x1656_67b1;
    for (let i = 0; i < length; i += 2) {
      const word = request.charCodeAt(i) | (i + 1 < length ? request.charCodeAt(i + 1) << 16 : 0);
      a = rotate(Math.imul(a ^ word, 0x9e37_79b1), 13) + b | 0;
      b = rotate(Math.imul(b + word | 0, 0x85eb_ca77), 17) + c | 0;
      c = rotate(Math.imul(c ^ word, 0xc2b2_ae3d), 15) + a | 0;
    }
    hash[0] = a = scramble(a) + scramble(b) + scramble(c) | 0;
    hash[1] = b ^ a;
    hash[2] = c ^ a;
    return hash;
  }
}

function rotate(word: number, bits: number): number {
  return word << bits | word >>> 32 - bits;
}

/** Lets each bit of a word change half of the others. */
function scramble(word: number): number {
  word = Math.imul(word ^ word >>> 16, 0x2c1b_3c6d);
  word = Math.imul(word ^ word >>> 15, 0x297a_2d39);
  return word ^ word >>> 15;
}
