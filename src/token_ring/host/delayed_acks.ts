/**
 * Delayed acknowledgements of the token.
 *
 * Acknowledging every hop would double the number of messages, and each ack wakes a process that
 * competes with the token's previous and next owners. However, a node that gets the token back
 * knows that its successor received the token. So an ack is delayed by a few milliseconds, and is
 * only sent if the token hasn't come around again by then. The sender's retransmission timeout is
 * longer than this delay.
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import type { TokenAck } from "../protocol/messages.ts";
import { RESEND_FIRST_MS } from "../protocol/token_location.ts";

/**
 * Returns the delay of an ack, given how long the token's last rotation took. If the token returns
 * within the retransmission timeout, a late ack does no harm. Otherwise the ack must leave most of
 * the timeout for the round trip.
 */
export function ackDelayMs(rotationMs: Millis): Millis {
  return RESEND_FIRST_MS / (rotationMs < RESEND_FIRST_MS ? 2 : 4);
}

type SendAck = (to: ProcessId, ack: TokenAck) => void;

interface PendingAck {
  readonly ack: TokenAck;
  readonly dueAt: Millis;
}

export class DelayedAcks {
  readonly #send: SendAck;
  readonly #pending = new Map<ProcessId, PendingAck>();
  #timer: ReturnType<typeof setTimeout> | undefined;
  #lastTokenAt: Millis = -Infinity;

  constructor(send: SendAck) {
    this.#send = send;
  }

  /** Schedules the ack for a token received from `to`. */
  add(to: ProcessId, ack: TokenAck, now: Millis): void {
    const delayMs = ackDelayMs(now - this.#lastTokenAt);
    this.#lastTokenAt = now;
    this.#pending.set(to, { ack, dueAt: now + delayMs });
    this.#timer ??= setTimeout(this.#onTimer, delayMs);
  }

  /** Sends all pending acks. */
  flush(): void {
    this.close();
    const pendingAcks = [...this.#pending];
    this.#pending.clear();
    for (const [to, { ack }] of pendingAcks) this.#send(to, ack);
  }

  /** Stops the timer. */
  close(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  /** Sends the acks that are due. */
  readonly #onTimer = (): void => {
    const now = performance.now();
    let nextDueAt = Infinity;
    for (const [to, { ack, dueAt }] of this.#pending) {
      if (dueAt > now) nextDueAt = Math.min(nextDueAt, dueAt);
      else {
        this.#pending.delete(to);
        this.#send(to, ack);
      }
    }
    this.#timer = nextDueAt === Infinity ? undefined : setTimeout(this.#onTimer, nextDueAt - now);
  };
}
