/**
 * The messages that a member has multicast while it was offline, until the coordinator has them.
 *
 * Each goes out once, because:
 *
 * - its request ID is on disk before its sender is told ok, so every attempt has the same one;
 * - the next is sent only when this one is done on disk, so only the first can be in doubt;
 * - the coordinator remembers its answer to a member's latest queued request.
 *
 * @module
 */

import { assert } from "../../core/protocol/assert.ts";

/** The most messages in a queue. They go out one at a time, and later commands wait for them. */
export const QUEUE_MESSAGES_MAX = 10_000;

/** The most payload in a queue, which is also held in memory. */
export const QUEUE_BYTES_MAX = 16 * 1024 * 1024;

/** A message that waits. */
export interface QueuedMessage {
  readonly request: string;
  readonly payload: Uint8Array;
  /** Whether it may have been sent, so that the coordinator may have it. */
  readonly isTried: boolean;
}

/** A queue, oldest message first. The host changes it after the same change is on disk. */
export class MessageQueue {
  readonly #messages: QueuedMessage[] = [];
  #bytes = 0;

  /** Those that wait. */
  get messages(): readonly QueuedMessage[] {
    return this.#messages;
  }

  /** Why there is no room for this payload; null if there is. */
  refusal(payload: Uint8Array): string | null {
    const limit = this.#messages.length >= QUEUE_MESSAGES_MAX
      ? `${QUEUE_MESSAGES_MAX} messages`
      : this.#bytes + payload.length > QUEUE_BYTES_MAX
      ? `${QUEUE_BYTES_MAX / 2 ** 20} MiB`
      : null;
    return limit && `The queue holds at most ${limit}: join to send what waits`;
  }

  add(message: QueuedMessage): void {
    this.#messages.push(message);
    this.#bytes += message.payload.length;
  }

  /** The first is about to be sent. */
  tried(): void {
    const [first] = this.#messages;
    assert(first !== undefined, "only a message that waits is sent");
    this.#messages[0] = { ...first, isTried: true };
  }

  /** The coordinator has stored the first. */
  done(): void {
    const first = this.#messages.shift();
    assert(first !== undefined, "only a message that waits is stored");
    this.#bytes -= first.payload.length;
  }
}
