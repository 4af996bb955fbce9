/**
 * Sends a participant's queued messages while it is online: one at a time, and again later if that
 * fails.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import type { QueuedMessage } from "../protocol/participant_queue.ts";
import { type CommandOutcome, describeQueued, type ParticipantEvent } from "./participant_news.ts";
import type { QueueFile } from "./queue_file.ts";

/** The pause after a failure. */
const RETRY_MS: Millis = 1000;

/** What a sender needs of its participant. */
export interface QueueOwner {
  /** Why it can't multicast now; null if it can. */
  readonly refusal: () => string | null;
  readonly send: (message: QueuedMessage) => Promise<CommandOutcome>;
  readonly onEvent: (event: ParticipantEvent) => void;
}

/** Empties a queue. */
export class QueueSender {
  readonly #queue: QueueFile;
  readonly #owner: QueueOwner;
  #sending: Promise<string | null> | null = null;
  #retry: ReturnType<typeof setTimeout> | undefined;
  #isStopped = false;
  #isTroubleTold = false;

  constructor(queue: QueueFile, owner: QueueOwner) {
    this.#queue = queue;
    this.#owner = owner;
  }

  /** Sends all that waits, unless that is being done. Resolves with why some are left, or null. */
  flush(): Promise<string | null> {
    clearTimeout(this.#retry);
    this.#isStopped = false;
    return this.#sending ??= this.#run().finally(() => this.#sending = null);
  }

  /** Begins no more messages until the next `flush`. Resolves when none is under way. */
  async stop(): Promise<void> {
    clearTimeout(this.#retry);
    this.#isStopped = true;
    await this.#sending;
  }

  async #run(): Promise<string | null> {
    const reason = await this.#sendAll().catch((error: Error) => error.message);
    if (reason === null) return null;
    const left = `${describeQueued(this.#queue.messages.length)} couldn't be sent`;
    if (!this.#isStopped && this.#owner.refusal() === null) {
      const warning = `${left}: ${reason}; trying again`;
      if (!this.#isTroubleTold) this.#owner.onEvent({ type: "warning", reason: warning });
      this.#isTroubleTold = true;
      this.#retry = setTimeout(() => void this.flush(), RETRY_MS);
    }
    return `${left}: ${reason}`;
  }

  async #sendAll(): Promise<string | null> {
    const queue = this.#queue;
    for (let first; (first = queue.messages[0]) !== undefined;) {
      if (!first.isTried && this.#obstacle === null) await queue.tried();
      if (this.#obstacle !== null) return this.#obstacle;
      const outcome = await this.#owner.send(first);
      if (!outcome.ok) return outcome.reason;
      await queue.done();
      this.#isTroubleTold = false;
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

  get #obstacle(): string | null {
    return this.#isStopped ? "given up" : this.#owner.refusal();
  }
}
