/** Links with limited capacity: a rate, a drop-tail queue or a policer, and an MTU. */

import type { Millis, ProcessId } from "../../base/process.ts";
import type { Micros } from "./virtual_time.ts";

/** The combined size of a datagram's IPv6 and UDP headers. */
export const IP_UDP_HEADER_BYTES = 48;

export interface LinkCapacity {
  /** The rate at which packets are serialized onto the link. */
  readonly bytesPerSecond: number;
  /** The size of the queue. Packets that don't fit are dropped. */
  readonly queueBytes: number;
  /** Whether the link delays nothing, and `queueBytes` is the size of its token bucket instead. */
  readonly isPoliced?: boolean;
  /** The largest packet, including headers. Larger ones are dropped silently. */
  readonly mtuBytes: number;
  /** When the MTU starts to apply, as after a route change; from the start if omitted. */
  readonly mtuFromMs?: Millis;
}

/** The process whose incoming links have the standing queue. It coordinates if process 0 fails. */
export const QUEUED_PROCESS: ProcessId = 1;

/** A standing queue grows by this many milliseconds per millisecond, so heartbeats keep arriving. */
export const STANDING_QUEUE_GROWTH = 0.5;

/** The queues of all links. */
export class LinkQueues {
  readonly #capacity: LinkCapacity;
  /** For each link, the time at which its queue becomes empty, or its token bucket full. */
  readonly #busyUntil: Float64Array;

  /** Creates `linkCount` links with the same capacity. */
  constructor(linkCount: number, capacity: LinkCapacity) {
    this.#capacity = capacity;
    this.#busyUntil = new Float64Array(linkCount);
  }

  /** Returns whether a packet of this size exceeds the current MTU. */
  exceedsMtu(bytes: number, now: Micros): boolean {
    const { mtuBytes, mtuFromMs = 0 } = this.#capacity;
    return bytes > mtuBytes && now >= mtuFromMs * 1000;
  }

  /** Queues a packet. Returns when it leaves the queue, or null if the queue is full. */
  enqueue(link: number, now: Micros, bytes: number): Micros | null {
    const { bytesPerSecond, queueBytes, isPoliced } = this.#capacity;
    const waitMicros = Math.max(0, this.#busyUntil[link]! - now);
    const queuedBytes = waitMicros === 0 ? 0 : waitMicros * bytesPerSecond / 1e6;
    if (queuedBytes > 0 && queuedBytes + bytes > queueBytes) return null;
    const departureAt = this.#busyUntil[link] = now + waitMicros + bytes * 1e6 / bytesPerSecond;
    // Behind a policer, the wire itself is fast.
    return isPoliced ? now + 1 : Math.ceil(departureAt);
  }

  /** Returns the current queueing delay. */
  waitMs(link: number, now: Micros): Millis {
    return this.#capacity.isPoliced ? 0 : Math.max(0, this.#busyUntil[link]! - now) / 1000;
  }
}
