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

/** A quarter of the token's retransmission timeout, which leaves the rest for the round trip. */
const ACK_DELAY_MS: Millis = 5;

type SendAck = (to: ProcessId, ack: TokenAck) => void;

interface PendingAck {
  ack: TokenAck;
  /** When the latest token from this sender arrived. */
  receivedAt: Millis;
}

export class DelayedAcks {
  readonly #send: SendAck;
  readonly #pending = new Map<ProcessId, PendingAck>();
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(send: SendAck) {
    this.#send = send;
  }

  /** Schedules the ack for a token received from `to`. */
  add(to: ProcessId, ack: TokenAck, now: Millis): void {
    const pending = this.#pending.get(to);
    if (pending === undefined) this.#pending.set(to, { ack, receivedAt: now });
    else {
      pending.ack = ack;
      pending.receivedAt = now;
    }
    this.#timer ??= setTimeout(this.#onTimer, ACK_DELAY_MS);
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
    for (const [to, { ack, receivedAt }] of this.#pending) {
      const dueAt = receivedAt + ACK_DELAY_MS;
      if (dueAt > now) nextDueAt = Math.min(nextDueAt, dueAt);
      else {
        this.#pending.delete(to);
        this.#send(to, ack);
      }
    }
    this.#timer = nextDueAt === Infinity ? undefined : setTimeout(this.#onTimer, nextDueAt - now);
  };
}
