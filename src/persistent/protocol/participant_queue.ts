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
 * If that reply is lost with the membership, or to another log's queue, the outcome of the first
 * message is unknown. It is then reported, and isn't sent again.
 *
 * Pipelining would be faster, but after a long absence it would be unknown which messages were
 * stored. The queue has its own file, so that every release can read the log.
 */

import { assert } from "../../base/assert.ts";
import { OUTCOME_UNKNOWN } from "./messages.ts";
import type { ParticipantCommand } from "./participant.ts";
import type { CommandOutcome } from "./participant_commands.ts";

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

/** Returns the ID that a request for a session must name as `inDoubt`. See `deduplication.ts`. */
export function requestInDoubt(
  { messages: [first] }: Pick<MessageQueue, "messages">,
): string | undefined {
  return first?.mayHaveBeenSent ? first.request : undefined;
}

/**
 * Returns the name with which the request IDs of a queue's messages start. An empty queue has none,
 * and neither has one that an earlier release started.
 */
export function queueName({ messages }: Pick<MessageQueue, "messages">): string | undefined {
  return messages[0]?.request.match(/^[^:]{1,12}:/)?.[0];
}

/** Turns a unique ID into the request ID of a queue's next message. */
export function nextQueuedRequest(queue: Pick<MessageQueue, "messages">, id: string): string {
  return queue.messages.length === 0 ? `${id.slice(-12)}:${id}` : (queueName(queue) ?? "") + id;
}

/** What the user is told about a message that leaves the queue. */
export type QueueEvent =
  /**
   * The coordinator has stored a queued message as `seq`. `waiting` is the number of messages left
   * in the queue.
   */
  | {
    readonly type: "sent";
    readonly seq: number;
    readonly payload: Uint8Array;
    readonly waiting: number;
  }
  /** A queued message leaves the queue, although the coordinator may not have stored it. */
  | { readonly type: "outcome-unknown"; readonly payload: Uint8Array };

/** What a host does for {@linkcode drainQueue}. A change is on disk before the next step. */
export type QueueStep =
  | { readonly type: "mark"; readonly mayHaveBeenSent: boolean }
  | { readonly type: "remove" }
  /** The host resumes the generator with the command's outcome. */
  | { readonly type: "send"; readonly command: ParticipantCommand }
  | { readonly type: "report"; readonly event: QueueEvent };

/**
 * Sends the queued messages one at a time. Returns why some can't be sent, or null.
 *
 * @param stopReason Returns why no message may be sent now, or null.
 */
export function* drainQueue(
  queue: Pick<MessageQueue, "messages">,
  stopReason: () => string | null,
): Generator<QueueStep, string | null, CommandOutcome | void> {
  for (let first; (first = queue.messages[0]) !== undefined;) {
    const { request, payload, mayHaveBeenSent: wasInDoubt } = first;
    if (!wasInDoubt && stopReason() === null) yield { type: "mark", mayHaveBeenSent: true };
    const reason = stopReason();
    if (reason !== null) return reason;
    assert(requestInDoubt(queue) === request, "a queued message is marked before it is sent");
    const outcome = (yield { type: "send", command: { type: "msend", payload, queued: request } })!;
    if (outcome.ok) {
      yield { type: "remove" };
      const waiting = queue.messages.length;
      yield { type: "report", event: { type: "sent", seq: outcome.seq, payload, waiting } };
    } else if (outcome.code === OUTCOME_UNKNOWN) {
      // Report it first, so that a crash can't drop it silently.
      yield { type: "report", event: { type: "outcome-unknown", payload } };
      yield { type: "remove" };
    } else {
      // The session had ended, so this attempt leaves no doubt for the next membership.
      if (outcome.standing !== undefined && !wasInDoubt) {
        yield { type: "mark", mayHaveBeenSent: false };
      }
      return outcome.reason;
    }
  }
  return null;
}
