/**
 * Sends a participant's queued messages one at a time while it is online, and retries after
 * failures.
 */

import type { Millis } from "../../base/process.ts";
import { OUTCOME_UNKNOWN } from "../../persistent/protocol/messages.ts";
import type { QueuedMessage } from "../../persistent/protocol/participant_queue.ts";
import {
  type CommandOutcome,
  formatQueuedCount,
  type ParticipantEvent,
} from "./participant_events.ts";
import type { QueueFile } from "./queue_file.ts";

const RETRY_MS: Millis = 1000;

export interface QueueOwner {
  /** Returns why the participant can't multicast now, or null if it can. */
  readonly refusalReason: () => string | null;
  readonly send: (message: QueuedMessage) => Promise<CommandOutcome>;
  readonly onEvent: (event: ParticipantEvent) => void;
}

export class QueueSender {
  readonly #queue: QueueFile;
  readonly #owner: QueueOwner;
  #flushInProgress: Promise<string | null> | null = null;
  #retryTimer: ReturnType<typeof setTimeout> | undefined;
  #isStopped = false;
  #hasWarned = false;

  constructor(queue: QueueFile, owner: QueueOwner) {
    this.#queue = queue;
    this.#owner = owner;
  }

  /**
   * Sends all queued messages, or waits for a flush in progress. If some can't be sent, resolves
   * with the reason; otherwise with null.
   */
  flush(): Promise<string | null> {
    clearTimeout(this.#retryTimer);
    this.#isStopped = false;
    return this.#flushInProgress ??= this.#run().finally(() => this.#flushInProgress = null);
  }

  /** Stops sending until the next `flush`. Resolves when no message is in flight. */
  async stop(): Promise<void> {
    clearTimeout(this.#retryTimer);
    this.#isStopped = true;
    await this.#flushInProgress;
  }

  async #run(): Promise<string | null> {
    const reason = await this.#sendAll().catch((error: Error) => error.message);
    if (reason === null) return null;
    const summary = `${formatQueuedCount(this.#queue.messages.length)} couldn't be sent`;
    if (!this.#isStopped && this.#owner.refusalReason() === null) {
      const warning = `${summary}: ${reason}; trying again`;
      if (!this.#hasWarned) this.#owner.onEvent({ type: "warning", reason: warning });
      this.#hasWarned = true;
      this.#retryTimer = setTimeout(() => void this.flush(), RETRY_MS);
    }
    return `${summary}: ${reason}`;
  }

  async #sendAll(): Promise<string | null> {
    const queue = this.#queue;
    for (let first; (first = queue.messages[0]) !== undefined;) {
      if (!first.mayHaveBeenSent && this.#stopReason === null) await queue.markSending();
      if (this.#stopReason !== null) return this.#stopReason;
      const outcome = await this.#owner.send(first);
      if (!outcome.ok && outcome.code === OUTCOME_UNKNOWN) {
        // Report it first, so that a crash can't drop it silently.
        this.#owner.onEvent({ type: "outcome-unknown", payload: first.payload });
        await queue.removeFirst();
        continue;
      }
      if (!outcome.ok) {
        // The session had ended, so this attempt leaves no doubt for the next membership.
        if (outcome.standing !== undefined && !first.mayHaveBeenSent) {
          await queue.markSending(false);
        }
        return outcome.reason;
      }
      await queue.removeFirst();
      this.#hasWarned = false;
      const { payload } = first;
      this.#owner.onEvent({
        type: "sent",
        seq: outcome.seq,
        payload,
        waiting: queue.messages.length,
      });
    }
    return null;
  }

  get #stopReason(): string | null {
    return this.#isStopped ? "cancelled" : this.#owner.refusalReason();
  }
}
