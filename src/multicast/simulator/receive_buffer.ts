/** Models the kernel's receive buffer in front of a slow process. */

import type { Millis } from "../../base/process.ts";
import type { VirtualTime } from "../../simulation/simulator/virtual_time.ts";

/** Linux's `net.core.rmem_default`. */
const BUFFER_BYTES = 212_992;

/** Linux's overhead per datagram, added before and after rounding up to a power of two. */
const ADDED_BYTES = 384;
const HEAD_BYTES = 256;

export class ReceiveBuffer {
  readonly #time: VirtualTime;
  readonly #busyMs: Millis;
  #bytes = 0;
  #freeAt: Millis = 0;
  #readCount = 0;

  /** The number of datagrams dropped because the buffer was full. */
  dropped = 0;

  /** @param busyMs How long a datagram keeps the process busy. */
  constructor(time: VirtualTime, busyMs: Millis) {
    this.#time = time;
    this.#busyMs = busyMs;
  }

  /** The total time that the process has been busy. */
  get busyMs(): Millis {
    return this.#readCount * this.#busyMs;
  }

  get droppedShare(): number {
    return this.dropped / Math.max(1, this.dropped + this.#readCount);
  }

  /** Queues a datagram and calls `read` when its turn comes, or drops it if the buffer is full. */
  enqueue(bytes: number, read: () => void): void {
    const size = HEAD_BYTES + 2 ** (32 - Math.clz32(bytes + ADDED_BYTES - 1));
    if (this.#bytes + size > BUFFER_BYTES) {
      this.dropped++;
      return;
    }
    this.#bytes += size;
    this.#freeAt = Math.max(this.#time.nowMs, this.#freeAt) + this.#busyMs;
    this.#time.at(this.#freeAt, () => {
      this.#bytes -= size;
      this.#readCount++;
      read();
    });
  }
}
