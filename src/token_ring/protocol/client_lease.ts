/**
 * The lease that a node passes on to a client in another process on its machine.
 *
 * A client sends heartbeats that contain a reading of its clock. All times sent to the client are
 * on that clock, so message delays don't matter. A client that falls silent, because it was
 * stopped, keeps the lock only until the last lease expiry that was sent to it. The same holds if
 * the connection breaks: the client may have been killed, and its command may run until that
 * expiry.
 */

import type { Millis } from "../../base/process.ts";

/** Returns how often a client sends a heartbeat. */
export function clientHeartbeatIntervalMs(leaseMs: Millis): Millis {
  return leaseMs / 3;
}

export class ClientLease {
  readonly #leaseMs: Millis;
  /** The client's clock is at least this far ahead of the node's. */
  #clockOffsetMs: Millis;
  #lastHeartbeatAt: Millis;
  /** The last expiry sent to the client, on the node's clock. Constant once the lease has ended. */
  #grantedUntil: Millis = -Infinity;
  #hasEnded = false;

  /** @param sentAt When the client sent its request, on its own clock. */
  constructor(leaseMs: Millis, sentAt: Millis, now: Millis) {
    this.#leaseMs = leaseMs;
    this.#clockOffsetMs = sentAt - now;
    this.#lastHeartbeatAt = now;
  }

  receiveHeartbeat(sentAt: Millis, now: Millis): void {
    this.#lastHeartbeatAt = now;
    this.#clockOffsetMs = Math.max(this.#clockOffsetMs, sentAt - now);
  }

  /** Passes on a lease that the node has until `until`. Returns that time on the client's clock. */
  grant(until: Millis): Millis {
    this.#grantedUntil = until;
    return until + this.#clockOffsetMs;
  }

  /** Like `grant`, or returns why the client gets no extension. After "silent", call `end`. */
  extend(until: Millis, now: Millis): Millis | "ended" | "silent" {
    if (this.#hasEnded) return "ended";
    return now - this.#lastHeartbeatAt > this.#leaseMs ? "silent" : this.grant(until);
  }

  /** Stops the extensions. Returns when the node may release the lock on the client's behalf. */
  end(): Millis {
    this.#hasEnded = true;
    return this.#grantedUntil;
  }
}
