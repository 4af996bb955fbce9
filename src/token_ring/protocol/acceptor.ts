/**
 * What a node has promised others: its vote in each epoch, and its support of the current token.
 *
 * A majority of votes makes a token; a majority of support makes a lease. Any two majorities share
 * a node, and no node votes while it supports: so when a new token is made, every older lease is
 * over. This follows PaxosLease (Trencseni, Gazso and Reinhardt, PaxosLease: Diskless Paxos for
 * Leases, 2012, section 3), except that votes outlive a restart, because fencing numbers must grow
 * across restarts too.
 *
 * @module
 */

import { assert } from "../../core/protocol/assert.ts";
import type { Millis, ProcessId } from "../../core/protocol/process.ts";
import type { Vote } from "./messages.ts";
import { RING_RULES, type RingRules } from "./ring_options.ts";

/**
 * A stored vote of node `self`, after the machines were given other numbers. The candidate that had
 * it doesn't get it again. A node never asks for a vote in an epoch that it has voted in, so its
 * own number stands for nobody.
 */
export function voteWithOtherNumbers({ epoch }: Vote, self: ProcessId): Vote {
  return { epoch, candidate: self };
}

/** What a node has promised. */
export class Acceptor {
  readonly #leaseMs: Millis;
  readonly #rules: Pick<RingRules, "isDead">;
  /** Never goes back, even across restarts. */
  #vote: Vote;
  /** The highest epoch it has voted for or heard of. Never below `#vote.epoch`. */
  #highest: number;
  /** No votes before these: others rely on the first, we on the second. */
  #othersUntil: Millis;
  #ownUntil: Millis = -Infinity;

  /** @param isQuarantined Whether it may have promised support it doesn't know of. */
  constructor(
    leaseMs: Millis,
    vote: Vote,
    isQuarantined: boolean,
    now: Millis,
    rules: Pick<RingRules, "isDead"> = RING_RULES,
  ) {
    this.#leaseMs = leaseMs;
    this.#rules = rules;
    this.#vote = vote;
    this.#highest = vote.epoch;
    this.#othersUntil = isQuarantined ? now + leaseMs : -Infinity;
  }

  /** The highest epoch it has voted for or heard of: anything older is dead. */
  get highest(): number {
    return this.#highest;
  }

  /** Its latest vote. */
  get vote(): Vote {
    return this.#vote;
  }

  /** When it may vote again. */
  get supportsUntil(): Millis {
    return Math.max(this.#othersUntil, this.#ownUntil);
  }

  /** Whether a token of this epoch is dead, as far as this node has heard. */
  isDead(epoch: number): boolean {
    return this.#rules.isDead(epoch, this.#highest);
  }

  /** A token of this epoch exists, or all below it belong to earlier lists of machines. */
  heard(epoch: number): void {
    this.#highest = Math.max(this.#highest, epoch);
  }

  /** Supports the token of this epoch, the highest heard of, for one lease. */
  support(epoch: number, isOwn: boolean, now: Millis): void {
    this.heard(epoch);
    if (isOwn) this.#ownUntil = now + this.#leaseMs;
    else this.#othersUntil = Math.max(this.#othersUntil, now + this.#leaseMs);
  }

  /** Whether it may vote for the candidate; asking again gets the same vote. */
  mayVote(epoch: number, candidate: ProcessId, now: Millis): boolean {
    const isSame = epoch === this.#vote.epoch && candidate === this.#vote.candidate;
    return now >= this.supportsUntil &&
      (epoch > this.#highest || (isSame && epoch === this.#highest));
  }

  /** Votes. The vote must be durable before anyone hears of it. */
  cast(epoch: number, candidate: ProcessId, now: Millis): Vote {
    assert(this.mayVote(epoch, candidate, now), "a vote is only cast where it may be");
    this.#highest = epoch;
    return this.#vote = { epoch, candidate };
  }

  /** Withdraws its support of itself: this node has no lease any more. */
  release(): void {
    this.#ownUntil = -Infinity;
  }
}
