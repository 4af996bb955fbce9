/**
 * Sends a participant's queued messages one at a time while it is online, and retries after
 * failures.
 */

import type { Millis } from "../../base/process.ts";
import type { ParticipantCommand } from "../../persistent/protocol/participant.ts";
import type { CommandOutcome } from "../../persistent/protocol/participant_commands.ts";
import { drainQueue, type QueueStep } from "../../persistent/protocol/participant_queue.ts";
import { formatQueuedCount, type ParticipantEvent } from "./participant_events.ts";
import type { QueueFile } from "./queue_file.ts";

const RETRY_MS: Millis = 1000;

export interface QueueOwner {
  /** Returns why the participant can't multicast now, or null if it can. */
  readonly refusalReason: () => string | null;
  readonly send: (command: ParticipantCommand) => Promise<CommandOutcome>;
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
    const steps = drainQueue(this.#queue, () => this.#stopReason);
    let step = steps.next();
    while (!step.done) step = steps.next(await this.#perform(step.value));
    return step.value;
  }

  #perform(step: QueueStep): Promise<CommandOutcome | void> | void {
    switch (step.type) {
      case "mark":
        return this.#queue.markSending(step.mayHaveBeenSent);
      case "remove":
        return this.#queue.removeFirst();
      case "send":
        return this.#owner.send(step.command);
      case "report":
        if (step.event.type === "sent") this.#hasWarned = false;
        return this.#owner.onEvent(step.event);
    }
  }

  get #stopReason(): string | null {
    return this.#isStopped ? "cancelled" : this.#owner.refusalReason();
  }
}
