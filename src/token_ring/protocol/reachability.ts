/**
 * A failure detector: which machines answer this node. Only an answer shows that both directions
 * work; that a machine is heard says nothing about whether it can hear.
 *
 * It counts unanswered requests instead of measuring silence, so a node that was paused suspects
 * nobody for it.
 *
 * @module
 */

import type { Millis, ProcessId } from "../../core/protocol/process.ts";

/** A machine is unreachable once it is sent this many requests without answering one. */
const UNREACHABLE_REQUESTS = 5;

/** The contact with one machine. */
interface Contact {
  answeredAt: Millis;
  /** Requests since its last answer. Those within `retryMs` of a counted one don't count. */
  unanswered: number;
  /** When the last counted request was sent. */
  askedAt: Millis;
}

/** The contacts of a node with all machines in the file. */
export class Reachability {
  readonly #retryMs: Millis;
  readonly #contacts: Contact[];

  /** @param retryMs How long a machine has to answer before it is asked again. */
  constructor(size: number, retryMs: Millis) {
    this.#retryMs = retryMs;
    this.#contacts = Array.from(
      { length: size },
      () => ({ answeredAt: -Infinity, unanswered: 0, askedAt: -Infinity }),
    );
  }

  /** The machine was sent a message that it must answer. */
  asked(node: ProcessId, now: Millis): void {
    if (now < this.retryAt(node)) return;
    const contact = this.#contacts[node]!;
    contact.unanswered++;
    contact.askedAt = now;
  }

  /** It has answered. */
  answered(node: ProcessId, now: Millis): void {
    const contact = this.#contacts[node]!;
    contact.answeredAt = now;
    contact.unanswered = 0;
  }

  /** Earlier requests say nothing any more: it has taken the token from us, or has restarted. */
  reset(node: ProcessId): void {
    this.#contacts[node]!.unanswered = 0;
  }

  /** It didn't take the token from us. */
  missed(node: ProcessId): void {
    this.#contacts[node]!.unanswered = UNREACHABLE_REQUESTS;
  }

  /** When it last answered. */
  answeredAt(node: ProcessId): Millis {
    return this.#contacts[node]!.answeredAt;
  }

  /** When it may be asked again. */
  retryAt(node: ProcessId): Millis {
    const { unanswered, askedAt } = this.#contacts[node]!;
    return unanswered === 0 ? -Infinity : askedAt + this.#retryMs;
  }

  /** Whether an answer is overdue. */
  isSuspected(node: ProcessId, now: Millis): boolean {
    const { unanswered, askedAt } = this.#contacts[node]!;
    return unanswered > 1 || (unanswered === 1 && now >= askedAt + this.#retryMs);
  }

  /** Whether it has left several requests in a row unanswered. */
  isUnreachable(node: ProcessId): boolean {
    return this.#contacts[node]!.unanswered >= UNREACHABLE_REQUESTS;
  }

  /** How many machines have answered since then. */
  answeredSince(since: Millis): number {
    let count = 0;
    for (const { answeredAt } of this.#contacts) if (answeredAt >= since) count++;
    return count;
  }
}
