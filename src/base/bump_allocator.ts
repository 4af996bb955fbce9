/**
 * A bump allocator for datagrams. Allocating a separate buffer for each datagram would cost more
 * than most of the work of processing it.
 */

/**
 * Blocks double from the first size to the second, from which on the cost of allocating one is
 * negligible. A short-lived allocator then takes little memory.
 */
const MIN_BLOCK_BYTES = 4 * 1024;
const MAX_BLOCK_BYTES = 64 * 1024;

/**
 * Allocates memory that is never reused. A block is garbage-collected once none of its slices is
 * referenced.
 */
export class BumpAllocator {
  #block = new ArrayBuffer(0);
  #blockBytes = 0;
  #usedBytes = 0;

  /** Returns `length` zeroed bytes. */
  allocate(length: number): Uint8Array {
    if (this.#usedBytes + length > this.#blockBytes) {
      const doubledBytes = Math.min(2 * this.#blockBytes, MAX_BLOCK_BYTES);
      this.#blockBytes = Math.max(MIN_BLOCK_BYTES, doubledBytes, length);
      this.#block = new ArrayBuffer(this.#blockBytes);
      this.#usedBytes = 0;
    }
    const slice = new Uint8Array(this.#block, this.#usedBytes, length);
    this.#usedBytes += length;
    return slice;
  }

  /** Returns a copy that is never overwritten. */
  copy(bytes: Uint8Array): Uint8Array {
    const copy = this.allocate(bytes.length);
    copy.set(bytes);
    return copy;
  }
}
