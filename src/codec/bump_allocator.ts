/**
 * A bump allocator for datagrams. Allocating a separate buffer for each datagram would cost more
 * than most of the work of processing it.
 */

/** From about this size on, the cost of allocating a block is negligible. */
const BLOCK_BYTES = 256 * 1024;

/**
 * Allocates memory that is never reused. A block is garbage-collected once none of its slices is
 * referenced.
 */
export class BumpAllocator {
  #block = new Uint8Array(0);
  #usedBytes = 0;

  /** Returns `length` zeroed bytes. */
  allocate(length: number): Uint8Array {
    if (this.#usedBytes + length > this.#block.length) {
      this.#block = new Uint8Array(Math.max(BLOCK_BYTES, length));
      this.#usedBytes = 0;
    }
    const slice = this.#block.subarray(this.#usedBytes, this.#usedBytes + length);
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
