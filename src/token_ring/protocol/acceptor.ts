/**
 * The acceptor: a node's vote in each epoch, and its support for the current token. Support is a
 * promise not to vote for the duration of a lease.
 *
 * A majority of votes creates a token; a majority of support forms a lease. Any two majorities
 * share a node, and no node votes while it supports a token, so every older lease has expired by
 * the time a new token is created. This follows PaxosLease (Trencseni, Gazso and Reinhardt,
 * PaxosLease: Diskless Paxos for Leases, 2012, section 3), except that votes are durable, because
 * fencing numbers must also increase across restarts.
 */

import { assert } from "../../base/assert.ts";
import type { Millis, ProcessId } from "../../base/process.ts";
import type { Vote } from "./messages.ts";
import type { TokenRingOutbox } from "./outbox.ts";
import type { RingContext, RingRules } from "./ring_options.ts";

/**
 * Converts a stored vote after the nodes were renumbered, so that no candidate can get this node's
 * vote in that epoch again. The vote is assigned to the node itself: a node never requests votes in
 * an epoch that it has voted in, so its own number matches no candidate.
 */
export function renumberedVote({ epoch }: Vote, self: ProcessId): Vote {
  return { epoch, candidate: self };
}

export class Acceptor {
  readonly #leaseMs: Millis;
  readonly #rules: RingRules;
  readonly #outbox: TokenRingOutbox;
  /** Never decreases, even across restarts. */
  #vote: Vote;
  /** The highest epoch voted in or seen. Never below `#vote.epoch`. */
  #highestEpoch: number;
  /**
   * When this node's support for other nodes' tokens, and for its own token, expires. The node may
   * only vote after both have expired.
   */
  #supportsOthersUntil: Millis;
  #supportsSelfUntil: Millis = -Infinity;
  /** Never decreases, even across restarts. */
  #fenceLimit: number;

  constructor(context: RingContext, now: Millis) {
    const { leaseMs, vote, fenceLimit = 0, isQuarantined, rules, outbox } = context;
    this.#outbox = outbox;
    this.#fenceLimit = fenceLimit;
    this.#leaseMs = leaseMs;
    this.#rules = rules;
    this.#vote = vote;
    this.#highestEpoch = vote.epoch;
    this.#supportsOthersUntil = isQuarantined ? now + leaseMs : -Infinity;
  }

  /** The highest epoch voted in or seen. All lower epochs are superseded. */
  get highestEpoch(): number {
    return this.#highestEpoch;
  }

  get vote(): Vote {
    return this.#vote;
  }

  /** No lease that this node has supported covers a higher fencing number. */
  get fenceLimit(): number {
    return this.#fenceLimit;
  }

  /** When the node may vote again. */
  get supportsUntil(): Millis {
    return Math.max(this.#supportsOthersUntil, this.#supportsSelfUntil);
  }

  isSuperseded(epoch: number): boolean {
    return this.#rules.isSuperseded(epoch, this.#highestEpoch);
  }

  /**
   * Records that a token of this epoch exists, or that all lower epochs belong to earlier machine
   * lists.
   */
  observeEpoch(epoch: number): void {
    this.#highestEpoch = Math.max(this.#highestEpoch, epoch);
  }

  /** Durably rules out the fencing numbers up to `limit` for all later tokens. */
  reserveFences(limit: number): void {
    if (limit <= this.#fenceLimit) return;
    this.#fenceLimit = limit;
    this.#outbox.storeFenceLimit(limit);
  }

  /** Supports this epoch's token for one lease duration. The epoch must be the highest seen. */
  support(epoch: number, isOwnToken: boolean, now: Millis): void {
    this.observeEpoch(epoch);
    if (isOwnToken) this.#supportsSelfUntil = now + this.#leaseMs;
    else this.#supportsOthersUntil = Math.max(this.#supportsOthersUntil, now + this.#leaseMs);
  }

  /** Returns whether the node may vote for the candidate. A repeated request gets the same vote. */
  mayVote(epoch: number, candidate: ProcessId, now: Millis): boolean {
    const isRepeatedRequest = epoch === this.#vote.epoch && candidate === this.#vote.candidate;
    return now >= this.supportsUntil &&
      (epoch > this.#highestEpoch || (isRepeatedRequest && epoch === this.#highestEpoch));
  }

  /** Casts a vote, which must be durable before it is sent. */
  castVote(epoch: number, candidate: ProcessId, now: Millis): Vote {
    assert(this.mayVote(epoch, candidate, now), "a vote is only cast when it is allowed");
    this.#highestEpoch = epoch;
    return this.#vote = { epoch, candidate };
  }

  /** Withdraws the node's support for itself, once it no longer uses its lease. */
  releaseOwnSupport(): void {
    this.#supportsSelfUntil = -Infinity;
  }
}
