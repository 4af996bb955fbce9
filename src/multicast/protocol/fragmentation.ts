/** Fragmentation: a message that is larger than a datagram is sent as consecutive segments. */

import { BumpAllocator } from "../../base/bump_allocator.ts";
import { MAX_MESSAGE_BYTES, SegmentKind } from "./frame.ts";

/**
 * Splits a message into fragments of at most `fragmentBytes`, without copying. An empty message is
 * one empty fragment.
 */
export function* splitIntoFragments(
  payload: Uint8Array,
  fragmentBytes: number,
): Generator<Uint8Array> {
  let start = 0;
  do {
    yield payload.subarray(start, start + fragmentBytes);
    start += fragmentBytes;
  } while (start < payload.length);
}

/** Reassembles one sender's messages from its segments in FIFO order. */
export class Reassembler {
  readonly #allocator = new BumpAllocator();
  readonly #fragments: Uint8Array[] = [];
  #sizeBytes = 0;

  /**
   * Adds the next segment. Returns the message if the segment completes one, and otherwise null. An
   * oversized message is truncated, identically at every process.
   */
  add(kind: number, payload: Uint8Array): Uint8Array | null {
    if (kind === SegmentKind.last && this.#fragments.length === 0) return payload;
    if (payload.length > 0 && this.#sizeBytes + payload.length <= MAX_MESSAGE_BYTES) {
      this.#fragments.push(payload);
      this.#sizeBytes += payload.length;
    }
    if (kind === SegmentKind.more) return null;
    const message = this.#allocator.allocate(this.#sizeBytes);
    while (this.#fragments.length > 0) {
      const fragment = this.#fragments.pop()!;
      this.#sizeBytes -= fragment.length;
      message.set(fragment, this.#sizeBytes);
    }
    return message;
  }
}

export function concatBytes(parts: readonly Uint8Array[], sizeBytes: number): Uint8Array {
  const result = new Uint8Array(sizeBytes);
  let offset = 0;
  for (const part of parts) {
    result.set(part, offset);
    offset += part.length;
  }
  return result;
}
