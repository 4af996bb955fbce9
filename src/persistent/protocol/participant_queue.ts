/**
 * The queue of messages that a member multicasts while it is offline.
 *
 * Each message is stored exactly once, because:
 *
 * - its request ID is on disk before `msend` succeeds, so every attempt uses the same ID;
 * - a message is sent only after the previous one is marked done on disk, so only the first message
 *   in the queue can be in doubt;
 * - the coordinator caches its reply to a member's latest queued request.
 *
 * If that reply is lost with the membership, the outcome of the first message is unknown. It is then
 * reported, and isn't sent again.
 *
 * Pipelining would be faster, but after a long absence it would be unknown which messages were
 * stored. The queue has its own file, so that every release can read the log.
 */

import { assert } from "../../base/assert.ts";

/**
 * The maximum number of queued messages. They are sent one at a time, and later commands wait for
 * them.
 */
export const MAX_QUEUE_MESSAGES = 10_000;

/** The maximum total payload size. The queue is also held in memory. */
export const MAX_QUEUE_BYTES = 16 * 1024 * 1024;

export interface QueuedMessage {
  readonly request: string;
  readonly payload: Uint8Array;
  /** Whether the message may have been sent, so that the coordinator may already have it. */
  readonly mayHaveBeenSent: boolean;
}

/** A FIFO queue. The host writes each change to disk before applying it here. */
export class MessageQueue {
  readonly #messages: QueuedMessage[] = [];
  #bytes = 0;

  get messages(): readonly QueuedMessage[] {
    return this.#messages;
  }

  /** Returns the reason why this payload doesn't fit, or null if it does. */
  refusalReason(payload: Uint8Array): string | null {
    const exceededLimit = this.#messages.length >= MAX_QUEUE_MESSAGES
      ? `${MAX_QUEUE_MESSAGES} messages`
      : this.#bytes + payload.length > MAX_QUEUE_BYTES
      ? `${MAX_QUEUE_BYTES / 2 ** 20} MiB`
      : null;
    return exceededLimit &&
      `The queue holds at most ${exceededLimit}: reconnect to send the queued messages`;
  }

  add(message: QueuedMessage): void {
    this.#messages.push(message);
    this.#bytes += message.payload.length;
  }

  /** Marks the first message as about to be sent, or takes that back. */
  markSending(mayHaveBeenSent: boolean = true): void {
    const [first] = this.#messages;
    assert(first !== undefined, "the queue has a message to send");
    this.#messages[0] = { ...first, mayHaveBeenSent };
  }

  /** Removes the first message, which must not be sent again. */
  removeFirst(): void {
    const first = this.#messages.shift();
    assert(first !== undefined, "the queue has a message to remove");
    this.#bytes -= first.payload.length;
  }
}
