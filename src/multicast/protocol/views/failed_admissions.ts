/**
 * The joiners whose admission has failed. Each attempt blocks the group until a timeout, and the
 * joiner would otherwise be admitted again at once.
 *
 * A joiner that never took part in its view isn't admitted again as the same incarnation. It is sent
 * the old decision instead. Once it can receive that, it learns of its exclusion too, and returns as
 * a new incarnation. A joiner whose proposal was withdrawn has no decision, and is tried again with
 * exponential backoff.
 */

import { Backoff } from "../../../base/backoff.ts";
import type { Millis } from "../../../base/process.ts";
import type { Member, Successor } from "./view.ts";

/** Trade-off: a longer backoff blocks the group less often, and delays the joiner after a repair. */
const FIRST_BACKOFF_MS: Millis = 1000;
const MAX_BACKOFF_MS: Millis = 30_000;

const MAX_JOINERS = 1000;

/** The decision that has ended the view with this number. */
export interface Decision {
  readonly viewNumber: number;
  readonly successor: Successor;
}

interface Failure {
  readonly incarnation: number;
  readonly backoff: Backoff;
  retryAt: Millis;
  missedDecision: Decision | null;
}

export class FailedAdmissions {
  /** By the joiner's ID, oldest first. */
  readonly #failures = new Map<number, Failure>();

  mayRetry(joiner: Member, now: Millis): boolean {
    return now >= (this.#find(joiner)?.retryAt ?? now);
  }

  /** Returns the decision that has admitted the joiner, if it hasn't learned of it. */
  missedDecisionOf(joiner: Member): Decision | null {
    return this.#find(joiner)?.missedDecision ?? null;
  }

  recordMissedDecision(joiner: Member, decision: Decision): void {
    const failure = this.#findOrAdd(joiner);
    failure.retryAt = Infinity;
    failure.missedDecision = decision;
  }

  recordWithdrawal(joiner: Member, now: Millis): void {
    const failure = this.#findOrAdd(joiner);
    failure.retryAt = now + failure.backoff.next();
  }

  #find({ id, incarnation }: Member): Failure | undefined {
    const failure = this.#failures.get(id);
    return failure?.incarnation === incarnation ? failure : undefined;
  }

  #findOrAdd(joiner: Member): Failure {
    const failure = this.#find(joiner) ?? {
      incarnation: joiner.incarnation,
      backoff: new Backoff(FIRST_BACKOFF_MS, MAX_BACKOFF_MS),
      retryAt: -Infinity,
      missedDecision: null,
    };
    this.#failures.set(joiner.id, failure);
    const [oldestId] = this.#failures.keys();
    if (this.#failures.size > MAX_JOINERS) this.#failures.delete(oldestId!);
    return failure;
  }
}
