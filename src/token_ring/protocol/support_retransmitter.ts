/**
 * Retransmits a node's latest support when the holder's renewals stop arriving.
 *
 * An outage also drops the replies that are in flight, so the holder knows of less support than it
 * has. Without retransmissions, an outage would use up its own length and two round trips of the
 * lease, instead of one round trip. To the holder, a retransmission is an ordinary duplicate.
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import { RING_COVERAGE_POINTS } from "./coverage.ts";
import type { HeartbeatAck } from "./messages.ts";
import type { TokenRingOutbox } from "./outbox.ts";
import type { RingTiming } from "./ring_options.ts";

interface SentSupport {
  readonly to: ProcessId;
  readonly reply: HeartbeatAck;
  readonly at: Millis;
}

export class SupportRetransmitter {
  readonly #outbox: TokenRingOutbox;
  readonly #timing: RingTiming;
  #latest: SentSupport | null = null;
  #deadline: Millis = Infinity;

  constructor(outbox: TokenRingOutbox, timing: RingTiming) {
    this.#outbox = outbox;
    this.#timing = timing;
  }

  /** When `tick` must be called next. */
  get deadline(): Millis {
    return this.#deadline;
  }

  /** Records the reply to a lease request. */
  recordSupport(to: ProcessId, reply: HeartbeatAck, now: Millis): void {
    // Most grants end before their first renewal, so silence after a single request is normal.
    const isRenewal = this.#latest?.to === to;
    this.#latest = { to, reply, at: now };
    this.#deadline = isRenewal ? now + 2 * this.#timing.leaseRetryMs : Infinity;
  }

  /** Stops retransmitting, because the lock has been released. */
  stop(): void {
    this.#latest = null;
    this.#deadline = Infinity;
  }

  tick(now: Millis): void {
    if (now < this.#deadline) return;
    const { to, reply, at } = this.#latest!;
    if (now > at + this.#timing.supportRetransmitMs) return this.stop();
    RING_COVERAGE_POINTS.supportRetransmitted.hit();
    this.#deadline = now + this.#timing.leaseRetryMs;
    this.#outbox.send(to, reply);
  }
}
