/**
 * The ring's failure detector: tracks which machines answer this node. Only an answer shows that
 * both directions work; receiving from a machine doesn't show that the machine can receive.
 *
 * It counts unanswered requests instead of measuring silence, so a pause of this node doesn't make
 * it suspect the others.
 */

import type { Millis, ProcessId } from "../../base/process.ts";

/** A machine is unreachable after this many unanswered requests in a row. */
const UNREACHABLE_REQUESTS = 5;

interface Contact {
  answeredAt: Millis;
  /**
   * Requests since the last answer, not counting any sent within `retryMs` of the last counted one.
   */
  unanswered: number;
  /** When the last counted request was sent. */
  askedAt: Millis;
}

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

  /** Records that the machine was sent a request. */
  asked(node: ProcessId, now: Millis): void {
    if (now < this.retryAt(node)) return;
    const contact = this.#contacts[node]!;
    contact.unanswered++;
    contact.askedAt = now;
  }

  answered(node: ProcessId, now: Millis): void {
    const contact = this.#contacts[node]!;
    contact.answeredAt = now;
    contact.unanswered = 0;
  }

  /** Forgets unanswered requests, because the machine has accepted the token or has restarted. */
  reset(node: ProcessId): void {
    this.#contacts[node]!.unanswered = 0;
  }

  /** Marks a machine that didn't acknowledge the token as unreachable. */
  markUnreachable(node: ProcessId): void {
    this.#contacts[node]!.unanswered = UNREACHABLE_REQUESTS;
  }

  answeredAt(node: ProcessId): Millis {
    return this.#contacts[node]!.answeredAt;
  }

  /** Returns when the machine may be asked again. */
  retryAt(node: ProcessId): Millis {
    const { unanswered, askedAt } = this.#contacts[node]!;
    return unanswered === 0 ? -Infinity : askedAt + this.#retryMs;
  }

  /** Returns whether an answer is overdue. */
  isSuspected(node: ProcessId, now: Millis): boolean {
    const { unanswered, askedAt } = this.#contacts[node]!;
    return unanswered > 1 || (unanswered === 1 && now >= askedAt + this.#retryMs);
  }

  /** Returns whether several requests in a row went unanswered. */
  isUnreachable(node: ProcessId): boolean {
    return this.#contacts[node]!.unanswered >= UNREACHABLE_REQUESTS;
  }

  /** Returns how many machines have answered since the given time. */
  answeredSince(since: Millis): number {
    let count = 0;
    for (const { answeredAt } of this.#contacts) if (answeredAt >= since) count++;
    return count;
  }
}
