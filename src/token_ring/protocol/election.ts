/**
 * The election that replaces a lost token: the election timeout, this node's campaign, and its
 * votes for other candidates.
 *
 * A vote makes the voter refuse the current token. A candidate therefore first asks for non-binding
 * pre-votes, as in Raft (Ongaro, Consensus: Bridging Theory and Practice, 2014, section 9.6). As a
 * result, a node that can't reach a majority, or that is the only one not to see the token, never
 * requests real votes.
 *
 * Between regions, a round trip is a large part of a lease. So the backoff grows with the measured
 * round trips, and pre-votes overlap with the end of the old holder's lease. Random delays can't
 * keep distant candidates apart, so they start in the order of their ranks. If two still request
 * votes in the same epoch, the one that has seen the older token yields, or else the one with the
 * higher incarnation.
 */

import { assert } from "../../base/assert.ts";
import type { Millis, ProcessId } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";
import type { Acceptor } from "./acceptor.ts";
import { RING_COVERAGE_POINTS } from "./coverage.ts";
import {
  MAX_EPOCH,
  type PreVoteReply,
  type PromiseMessage,
  type Refuse,
  type RingMember,
  type TokenVersion,
  type Vote,
} from "./messages.ts";
import type { RingContext, RingRules, RingTiming } from "./ring_options.ts";
import type { RoundTrips } from "./round_trips.ts";

/**
 * A voter gives its candidate this many round trips: enough to lose a split vote, and then to get
 * pre-votes and votes for the next epoch.
 */
const CANDIDATE_ROUND_TRIPS = 3;

/** Each rank starts this many round trips later, in which the one before it can request votes. */
const ROUND_TRIPS_PER_RANK = 1.5;

/** Higher ranks start with this one, which limits the delay if the nodes before them are down. */
const MAX_RANK = 2;

/** A vote request to broadcast. */
interface Proposal {
  /** Null for pre-votes. */
  readonly epoch: number | null;
  /** The nodes that have already voted, and needn't be asked again. */
  readonly voters: readonly RingMember[];
}

/** A campaign that was won, with the candidate's own vote. */
interface WonElection {
  readonly campaign: Campaign;
  /** Must be stored before the token is used. */
  readonly vote: Vote;
}

/**
 * An attempt to create the token of one epoch. The candidate retries until a majority has voted or
 * it learns of a higher epoch. Votes are never withdrawn, so late ones still count.
 */
export class Campaign {
  readonly epoch: number;
  readonly #votersByNode = new Map<ProcessId, RingMember>();
  /** When to repeat the vote request. */
  retryAt: Millis;
  /** Whether the vote request has been sent. */
  hasRequestedVotes = false;
  /** The highest epoch reported by any node that refused to vote in this campaign. */
  highestRivalEpoch: number;
  /** The highest token sequence and view number that the candidate or any voter has seen. */
  sequence: number;
  viewNumber: number;
  /** The highest fence limit of any voter. */
  fenceLimit = 0;

  constructor(epoch: number, lastToken: TokenVersion, viewNumber: number, now: Millis) {
    this.epoch = epoch;
    this.retryAt = now;
    this.highestRivalEpoch = epoch - 1;
    this.sequence = lastToken.sequence;
    this.viewNumber = viewNumber;
  }

  /** How many other nodes have voted. */
  get voteCount(): number {
    return this.#votersByNode.size;
  }

  get voters(): RingMember[] {
    return [...this.#votersByNode.values()];
  }

  addVote(
    node: ProcessId,
    promise: Omit<PromiseMessage, "type" | "epoch" | "toIncarnation">,
  ): void {
    const { incarnation, next, lastToken, viewNumber, fenceLimit } = promise;
    this.fenceLimit = Math.max(this.fenceLimit, fenceLimit);
    this.#votersByNode.set(node, { node, incarnation, next });
    this.sequence = Math.max(this.sequence, lastToken.sequence);
    this.viewNumber = Math.max(this.viewNumber, viewNumber);
  }
}

/** A round of pre-votes. */
interface PreVote {
  /** The nodes that would vote for this node. */
  readonly granted: Set<ProcessId>;
  /** When to start another round. */
  retryAt: Millis;
}

export class Election {
  readonly #self: ProcessId;
  readonly #votesNeeded: number;
  readonly #rules: RingRules;
  readonly #timing: RingTiming;
  readonly #roundTrips: RoundTrips;
  readonly #rank: (now: Millis) => number;
  readonly #acceptor: Acceptor;
  readonly #random: Random;
  /** When the election timer was last reset. */
  #timerResetAt: Millis;
  /**
   * The election timeout. It is randomized, so that the nodes don't all become candidates at the
   * same time.
   */
  #timeoutMs: Millis;
  /** Whether the timeout is shortened until the next heartbeat. */
  #isTimeoutShortened = false;
  #campaign: Campaign | null = null;
  /** Null during a campaign. */
  #preVote: PreVote | null = null;
  /** A new epoch must be above this. */
  #epochFloor = 0;
  #isStarted = false;
  /** When the token or its owner was last seen. */
  #tokenSeenAt: Millis = -Infinity;

  /** @param rank Returns how many nodes should campaign before this one. */
  constructor(
    { self, size, random, rules, timing }: RingContext,
    acceptor: Acceptor,
    roundTrips: RoundTrips,
    rank: (now: Millis) => number,
    now: Millis,
  ) {
    this.#self = self;
    this.#votesNeeded = rules.votesNeeded(size);
    this.#rules = rules;
    this.#timing = timing;
    this.#roundTrips = roundTrips;
    this.#rank = rank;
    this.#acceptor = acceptor;
    this.#random = random;
    this.#timerResetAt = now;
    this.#timeoutMs = this.#randomTimeoutMs();
  }

  /** Whether a token has been requested at this node. */
  get isStarted(): boolean {
    return this.#isStarted;
  }

  /** When the token or its owner was last seen. */
  get tokenSeenAt(): Millis {
    return this.#tokenSeenAt;
  }

  /** Whether this node is requesting pre-votes or votes. */
  get isCandidate(): boolean {
    return this.#preVote !== null || this.#campaign !== null;
  }

  /** The highest epoch for which this node has campaigned, or has been told to exceed. */
  get highestEpoch(): number {
    return this.#campaign?.epoch ?? this.#epochFloor;
  }

  /** When `advance` must be called next. */
  get deadline(): Millis {
    return this.#campaign?.retryAt ?? this.#preVote?.retryAt ??
      this.#timeoutAt;
  }

  /** The longer the round trips, the more the rank replaces the timeout's random part. */
  get #timeoutAt(): Millis {
    if (this.#isTimeoutShortened) return this.#timerResetAt + this.#timeoutMs;
    const timeoutMs = this.#timeoutMs - this.#roundTrips.longestMs;
    return this.#timerResetAt + Math.max(this.#timing.electionTimeoutMs, timeoutMs);
  }

  /**
   * Returns the reply to a pre-vote request: how long the candidate must wait, or 0 if this node
   * would vote by the time that the vote request arrives.
   *
   * @param isCandidateBetterInformed Whether the candidate has newer information about the token
   * than this node.
   */
  preVoteWaitMs(candidate: ProcessId, isCandidateBetterInformed: boolean, now: Millis): Millis {
    const freshUntil = isCandidateBetterInformed
      ? -Infinity
      : this.#tokenSeenAt + this.#timing.heartbeatFreshMs;
    if (freshUntil > now) RING_COVERAGE_POINTS.preVoteRefused.hit();
    const requestArrivesAt = now + this.#roundTrips.to(candidate);
    return Math.max(0, freshUntil - now, this.#acceptor.supportsUntil - requestArrivesAt);
  }

  /**
   * Returns the refusal to send to another candidate, or null if the candidate may have this node's
   * vote or already has it.
   *
   * @param isCandidateOutdated Whether this node has seen a later token than the candidate.
   * @param candidateWinsTie Whether this node yields if it is a candidate in the same epoch.
   */
  checkVoteRequest(
    candidate: ProcessId,
    epoch: number,
    isCandidateOutdated: boolean,
    candidateWinsTie: boolean,
    now: Millis,
  ): Pick<Refuse, "highestEpoch" | "waitMs"> | null {
    const { highestEpoch, supportsUntil } = this.#acceptor;
    const remainingFreshMs = this.#timerResetAt + this.#timing.heartbeatFreshMs - now;
    if (isCandidateOutdated && remainingFreshMs > 0 && epoch > highestEpoch) {
      RING_COVERAGE_POINTS.outdatedRefused.hit();
      return { highestEpoch, waitMs: remainingFreshMs };
    }
    if (this.#campaign?.epoch === epoch && this.#campaign.hasRequestedVotes) {
      if (!candidateWinsTie) return { highestEpoch: epoch, waitMs: 0 };
      // Yielding is safe, because a candidate casts its own vote last.
      RING_COVERAGE_POINTS.candidateYielded.hit();
    }
    if (this.#acceptor.mayVote(epoch, candidate, now)) return null;
    if (supportsUntil > now) RING_COVERAGE_POINTS.supporterRefused.hit();
    return { highestEpoch, waitMs: Math.max(0, supportsUntil - now) };
  }

  /** Requests a token: campaigns at the given time, unless a token has been seen. */
  start(at: Millis): void {
    // Campaigning is harmless: if a token exists, the nodes that have seen it refuse.
    if (!this.#isStarted && this.#tokenSeenAt === -Infinity) this.#shortenTimeout(0, at);
    this.#isStarted = true;
  }

  /** Resets the election timer, because the token or its owner was seen. */
  resetTimer(now: Millis): void {
    this.#timerResetAt = now;
    this.#tokenSeenAt = now;
    this.#campaign = null;
    this.#preVote = null;
    if (!this.#isTimeoutShortened) return;
    this.#isTimeoutShortened = false;
    this.#timeoutMs = this.#randomTimeoutMs();
  }

  /**
   * Records a vote for another candidate, and gives that candidate a shortened election timeout in
   * which to create its token.
   */
  votedForOther(now: Millis): void {
    this.#timerResetAt = now;
    this.#campaign = null;
    this.#preVote = null;
    const backoffMs = this.#random.between(1, 2) * this.#timing.campaignMaxMs;
    this.#shortenTimeout(CANDIDATE_ROUND_TRIPS * this.#roundTrips.longestMs + backoffMs, now);
  }

  /** Records that `epoch` has superseded the current token, and campaigns immediately. */
  tokenSuperseded(epoch: number, now: Millis): void {
    this.#epochFloor = Math.max(this.#epochFloor, epoch);
    if (this.#campaign === null) this.#shortenTimeout(0, now);
  }

  /** Handles a vote for this node. */
  receivePromise(from: ProcessId, message: PromiseMessage): void {
    assert(from !== this.#self, "a candidate's own vote is counted only once");
    if (message.epoch === this.#campaign?.epoch) this.#campaign.addVote(from, message);
  }

  receivePreVote(from: ProcessId, { highestEpoch, waitMs }: PreVoteReply, now: Millis): void {
    const preVote = this.#preVote;
    if (preVote === null) return;
    this.#epochFloor = Math.max(this.#epochFloor, highestEpoch);
    if (waitMs === 0) preVote.granted.add(from);
    else preVote.retryAt = Math.min(preVote.retryAt, this.#askAgainAt(from, waitMs, now));
  }

  receiveRefusal(
    from: ProcessId,
    { epoch, highestEpoch, waitMs }: Refuse,
    now: Millis,
  ): void {
    const campaign = this.#campaign;
    if (epoch !== campaign?.epoch) return;
    campaign.highestRivalEpoch = Math.max(campaign.highestRivalEpoch, highestEpoch);
    if (waitMs > 0) {
      campaign.retryAt = Math.min(campaign.retryAt, this.#askAgainAt(from, waitMs, now));
    }
  }

  /** Takes the next step if it is due. Returns the request to broadcast, if any. */
  advance(lastToken: TokenVersion, viewNumber: number, now: Millis): Proposal | null {
    const hasEnoughPreVotes = this.#preVote !== null &&
      this.#preVote.granted.size + 1 >= this.#votesNeeded;
    if (!hasEnoughPreVotes && now < this.deadline) return null;
    // Ranks only apply to the first timeout, which expires on all nodes at about the same time.
    const rank = this.#isTimeoutShortened ? 0 : Math.min(MAX_RANK, this.#rank(now));
    this.#isTimeoutShortened = true;
    let campaign = this.#campaign;
    if (campaign === null || this.#isOutdated(campaign)) {
      if (campaign !== null) RING_COVERAGE_POINTS.campaignSuperseded.hit();
      this.#epochFloor = Math.max(
        this.#epochFloor,
        this.#acceptor.highestEpoch,
        campaign?.epoch ?? 0,
        campaign?.highestRivalEpoch ?? 0,
      );
      this.#campaign = null;
      this.#preVote = null;
      if (this.#epochFloor >= MAX_EPOCH) {
        this.#timeoutMs = Infinity; // Out of epochs: the state files must be removed.
        return null;
      }
      const { needsPreVotes } = this.#rules;
      if (needsPreVotes(this.#epochFloor, this.#votesNeeded) && !hasEnoughPreVotes) {
        return this.#askForPreVotes(rank, now);
      }
      campaign = new Campaign(this.#epochFloor + 1, lastToken, viewNumber, now);
      this.#campaign = campaign;
    }
    campaign.retryAt = now + this.#retryDelayMs();
    if (!this.#acceptor.mayVote(campaign.epoch, this.#self, now)) {
      campaign.retryAt = this.#withJitter(Math.max(now, this.#acceptor.supportsUntil));
      return null;
    }
    campaign.hasRequestedVotes = true;
    return { epoch: campaign.epoch, voters: campaign.voters };
  }

  /**
   * Returns the won campaign once there are enough votes, and null before that.
   *
   * The candidate votes for itself last, when its vote is decisive. Otherwise a losing candidate
   * would refuse the token that the other nodes are using.
   */
  tryWin(now: Millis): WonElection | null {
    const campaign = this.#campaign;
    if (campaign === null || campaign.voteCount + 1 < this.#votesNeeded) return null;
    const { epoch } = campaign;
    // Regardless of the other votes, the stored vote keeps this node from creating the epoch's
    // token again after a restart.
    if (!this.#acceptor.mayVote(epoch, this.#self, now)) return null;
    return { campaign, vote: this.#acceptor.castVote(epoch, this.#self, now) };
  }

  /**
   * Returns whether a node has voted for another candidate or in a higher epoch, so that the
   * campaign may be impossible to win.
   */
  #isOutdated({ epoch, highestRivalEpoch }: Campaign): boolean {
    return highestRivalEpoch >= epoch || this.#acceptor.highestEpoch >= epoch;
  }

  /** Campaigns after `waitMs` unless a heartbeat arrives. */
  #shortenTimeout(waitMs: Millis, now: Millis): void {
    this.#timeoutMs = now + waitMs - this.#timerResetAt;
    this.#isTimeoutShortened = true;
  }

  /**
   * Adds jitter. Support for a lost token expires everywhere at about the same time, and candidates
   * that all asked at that moment would split the vote repeatedly.
   */
  #withJitter(at: Millis): Millis {
    return at + this.#random.between(0.05, 1) * this.#timing.campaignMinMs;
  }

  /** Starts a round of pre-votes a round trip before this node itself is allowed to vote. */
  #askForPreVotes(rank: number, now: Millis): Proposal | null {
    const { longestMs } = this.#roundTrips;
    const askAt = Math.max(now, this.#acceptor.supportsUntil - longestMs) +
      rank * ROUND_TRIPS_PER_RANK * longestMs;
    if (now < askAt) {
      this.#shortenTimeout(this.#withJitter(askAt) - now, now);
      return null;
    }
    this.#preVote = { granted: new Set(), retryAt: now + this.#retryDelayMs() };
    return { epoch: null, voters: [] };
  }

  /** Returns when to send a request so that it arrives just after a node's wait has ended. */
  #askAgainAt(node: ProcessId, waitMs: Millis, now: Millis): Millis {
    return this.#withJitter(now + Math.max(0, waitMs - this.#roundTrips.to(node)));
  }

  #retryDelayMs(): Millis {
    const { campaignMinMs, campaignMaxMs } = this.#timing;
    return this.#roundTrips.longestMs + this.#random.between(campaignMinMs, campaignMaxMs);
  }

  #randomTimeoutMs(): Millis {
    return this.#random.between(1, 1.25) * this.#timing.electionTimeoutMs;
  }
}
