/**
 * When a node has a new token made, how far that has got, and whether it votes for another
 * candidate.
 *
 * A vote makes the voter refuse the current token. So a candidate first asks for pre-votes, which
 * bind nobody (Ongaro, Consensus: Bridging Theory and Practice, 2014, section 9.6): a node that
 * can't hear a majority, or that alone misses the token, never gets as far as asking for votes.
 *
 * @module
 */

import type { Millis, ProcessId } from "../../core/protocol/process.ts";
import type { Random } from "../../core/protocol/random.ts";
import type { Acceptor } from "./acceptor.ts";
import { RING_LANDMARKS } from "./landmarks.ts";
import {
  MAX_EPOCH,
  PRE_VOTE_EPOCH,
  type Promised,
  type Refuse,
  type RingMember,
  type TokenAge,
  type Vote,
} from "./messages.ts";
import type { RingTimes } from "./ring_options.ts";

/** What the candidate must ask all others for. */
interface Proposal {
  /** Null for pre-votes. */
  readonly epoch: number | null;
  /** Don't ask these again. */
  readonly voters: readonly RingMember[];
}

/** A campaign that was won, with the candidate's own vote. */
interface Victory {
  readonly campaign: Campaign;
  /** To be stored first. */
  readonly vote: Vote;
}

/**
 * An attempt to make the token of one epoch. It keeps asking until a majority has voted or someone
 * knows of a higher epoch. Votes are never withdrawn, so they may arrive at any time.
 */
export class Campaign {
  readonly epoch: number;
  readonly #votes = new Map<ProcessId, RingMember>();
  /** When to ask again. */
  askAt: Millis;
  /** Whether others were asked yet. */
  hasAsked = false;
  /** The highest epoch voted in by any node that refused to vote in this one. */
  highest: number;
  /** The highest token and view numbers that anyone knows of. */
  sequence: number;
  viewNumber: number;

  constructor(epoch: number, last: TokenAge, viewNumber: number, now: Millis) {
    this.epoch = epoch;
    this.askAt = now;
    this.highest = epoch - 1;
    this.sequence = last.sequence;
    this.viewNumber = viewNumber;
  }

  /** How many others have voted. */
  get votes(): number {
    return this.#votes.size;
  }

  /** Those who have voted. */
  get voters(): RingMember[] {
    return [...this.#votes.values()];
  }

  /** A node has voted. */
  voted(
    node: ProcessId,
    { incarnation, next, last, viewNumber }: Omit<Promised, "type" | "epoch">,
  ): void {
    this.#votes.set(node, { node, incarnation, next });
    this.sequence = Math.max(this.sequence, last.sequence);
    this.viewNumber = Math.max(this.viewNumber, viewNumber);
  }
}

/** A round of pre-votes. */
interface PreVote {
  /** The nodes that would vote. */
  readonly granted: Set<ProcessId>;
  /** When to begin another round. */
  askAt: Millis;
}

/** Signs of the token, and campaigns when there are none. */
export class Election {
  readonly #self: ProcessId;
  readonly #votesNeeded: number;
  readonly #hasPreVote: boolean;
  readonly #times: RingTimes;
  readonly #acceptor: Acceptor;
  readonly #random: Random;
  /** When the last sign was seen. */
  #signAt: Millis;
  /** How long to wait for the next one. It differs between nodes, so that not all become candidates
   * at once. */
  #patienceMs: Millis;
  /** Whether that was shortened, until the next sign. */
  #isHasty = false;
  #campaign: Campaign | null = null;
  /** Null while there is a campaign. */
  #preVote: PreVote | null = null;
  /** A new epoch must be above this. */
  #above = 0;
  #isStarted = false;
  /** When the token or its owner was last seen. */
  #tokenSeenAt: Millis = -Infinity;

  constructor(
    options: {
      readonly self: ProcessId;
      readonly votesNeeded: number;
      readonly times: RingTimes;
      readonly hasPreVote: boolean;
    },
    acceptor: Acceptor,
    random: Random,
    now: Millis,
  ) {
    this.#self = options.self;
    this.#votesNeeded = options.votesNeeded;
    this.#hasPreVote = options.hasPreVote;
    this.#times = options.times;
    this.#acceptor = acceptor;
    this.#random = random;
    this.#signAt = now;
    this.#patienceMs = this.#drawPatience();
  }

  /** Whether anyone here has asked for a token. */
  get isStarted(): boolean {
    return this.#isStarted;
  }

  /** When `advance` has something to do. */
  get deadline(): Millis {
    return this.#campaign?.askAt ?? this.#preVote?.askAt ?? this.#signAt + this.#patienceMs;
  }

  /** The answer to a pre-vote: how long until this node would vote; 0 if it would now.
   *
   * @param knowsBetter Whether the candidate knows more about the token than this node. */
  preVoteWaitMs(knowsBetter: boolean, now: Millis): Millis {
    const freshUntil = knowsBetter ? -Infinity : this.#tokenSeenAt + this.#times.freshMs;
    if (freshUntil > now) RING_LANDMARKS.preVoteRefused.pass();
    return Math.max(0, freshUntil - now, this.#acceptor.supportsUntil - now);
  }

  /** Why another candidate doesn't get this node's vote; null if it does, now or again.
   *
   * @param isOutdated Whether this node has seen a later token than the candidate. */
  refusal(
    candidate: ProcessId,
    epoch: number,
    isOutdated: boolean,
    now: Millis,
  ): Pick<Refuse, "promised" | "waitMs"> | null {
    const { highest: promised, supportsUntil } = this.#acceptor;
    const freshMs = this.#signAt + this.#times.freshMs - now;
    if (isOutdated && freshMs > 0 && epoch > promised) {
      RING_LANDMARKS.outdatedRefused.pass();
      return { promised, waitMs: freshMs };
    }
    // It has asked others to vote for it in this epoch, so it keeps its own vote.
    if (this.#campaign?.epoch === epoch && this.#campaign.hasAsked) {
      return { promised: epoch, waitMs: 0 };
    }
    if (this.#acceptor.mayVote(epoch, candidate, now)) return null;
    if (supportsUntil > now) RING_LANDMARKS.supporterRefused.pass();
    return { promised, waitMs: Math.max(0, supportsUntil - now) };
  }

  /** Asks for a token: at `at`, if none is known. */
  start(at: Millis): void {
    // Nodes that know better say so, and nothing is lost.
    if (!this.#isStarted && this.#tokenSeenAt === -Infinity) this.#hasten(0, at);
    this.#isStarted = true;
  }

  /** This node's campaigns will be for higher epochs than this. */
  skipTo(epoch: number): void {
    this.#above = Math.max(this.#above, epoch);
  }

  /** The token, or its owner, was seen. */
  sign(now: Millis): void {
    this.#signAt = now;
    this.#tokenSeenAt = now;
    this.#campaign = null;
    this.#preVote = null;
    if (!this.#isHasty) return;
    this.#isHasty = false;
    this.#patienceMs = this.#drawPatience();
  }

  /** Another node got our vote and is about to make a token. It has less time for that than a token
   * has to give its next sign. */
  voted(now: Millis): void {
    this.#signAt = now;
    this.#campaign = null;
    this.#preVote = null;
    this.#hasten(this.#random.between(1, 2) * this.#times.campaignMaxMs, now);
  }

  /** This epoch has made the token dead: a new one must be made soon. */
  challenged(epoch: number, now: Millis): void {
    this.#above = Math.max(this.#above, epoch);
    if (this.#campaign === null) this.#hasten(0, now);
  }

  /** A node has voted for us. */
  promised(from: ProcessId, message: Promised, now: Millis): void {
    const { epoch } = message;
    if (epoch === this.#campaign?.epoch) this.#campaign.voted(from, message);
    // An earlier version that hasn't got beyond this epoch takes a pre-vote for a proposal.
    else if (epoch === PRE_VOTE_EPOCH) this.#preVoted(from, epoch, 0, now);
  }

  /** A node has refused its vote, or has answered a pre-vote. */
  refused(from: ProcessId, { epoch, promised, waitMs }: Refuse, now: Millis): void {
    if (epoch === PRE_VOTE_EPOCH) this.#preVoted(from, promised, waitMs, now);
    const campaign = this.#campaign;
    if (epoch !== campaign?.epoch) return;
    campaign.highest = Math.max(campaign.highest, promised);
    if (waitMs > 0) campaign.askAt = Math.min(campaign.askAt, this.#soonAfter(now + waitMs));
  }

  /** Takes the next step if it is due. Returns what to ask the others, or null for nothing. */
  advance(last: TokenAge, viewNumber: number, now: Millis): Proposal | null {
    const hasPreVotes = this.#preVote !== null &&
      this.#preVote.granted.size + 1 >= this.#votesNeeded;
    if (!hasPreVotes && now < this.deadline) return null;
    this.#isHasty = true;
    let campaign = this.#campaign;
    if (campaign === null || this.#isOutdated(campaign)) {
      if (campaign !== null) RING_LANDMARKS.overtaken.pass();
      this.#above = Math.max(
        this.#above,
        this.#acceptor.highest,
        campaign?.epoch ?? 0,
        campaign?.highest ?? 0,
      );
      this.#campaign = null;
      this.#preVote = null;
      if (this.#above >= MAX_EPOCH) {
        this.#patienceMs = Infinity; // No more tokens: the state files must be removed.
        return null;
      }
      // Before the first epoch there is no token to disturb.
      const needsPreVotes = this.#hasPreVote && this.#votesNeeded > 1 && this.#above > 0;
      if (needsPreVotes && !hasPreVotes) return this.#askForPreVotes(now);
      campaign = new Campaign(this.#above + 1, last, viewNumber, now);
      this.#campaign = campaign;
    }
    campaign.askAt = now + this.#pauseMs();
    if (!this.#acceptor.mayVote(campaign.epoch, this.#self, now)) {
      campaign.askAt = this.#soonAfter(Math.max(now, this.#acceptor.supportsUntil));
      return null;
    }
    campaign.hasAsked = true;
    return { epoch: campaign.epoch, voters: campaign.voters };
  }

  /**
   * The new token, once there are enough votes; null before.
   *
   * The candidate votes last, when its vote decides: one that loses would otherwise refuse the
   * token that the others have.
   */
  result(now: Millis): Victory | null {
    const campaign = this.#campaign;
    if (campaign === null || campaign.votes + 1 < this.#votesNeeded) return null;
    const { epoch } = campaign;
    // However many others have voted, its stored vote stops it from making this epoch's token again
    // after a restart.
    if (!this.#acceptor.mayVote(epoch, this.#self, now)) return null;
    return { campaign, vote: this.#acceptor.cast(epoch, this.#self, now) };
  }

  /** Someone has voted for another candidate or in a higher epoch, so this one may be impossible to
   * win. */
  #isOutdated({ epoch, highest }: Campaign): boolean {
    return highest >= epoch || this.#acceptor.highest >= epoch;
  }

  /** Campaigns after this time if there is no sign. */
  #hasten(waitMs: Millis, now: Millis): void {
    this.#patienceMs = now + waitMs - this.#signAt;
    this.#isHasty = true;
  }

  /** Support of a lost token ends everywhere at about the same time. Candidates that all asked just
   * then would split the votes, again and again: so each waits a little longer than it has to. */
  #soonAfter(at: Millis): Millis {
    return at + this.#random.between(0.05, 1) * this.#times.campaignMinMs;
  }

  /** Begins a round of pre-votes, once this node could vote itself. */
  #askForPreVotes(now: Millis): Proposal | null {
    const { supportsUntil } = this.#acceptor;
    if (now < supportsUntil) {
      this.#hasten(this.#soonAfter(supportsUntil) - now, now);
      return null;
    }
    this.#preVote = { granted: new Set(), askAt: now + this.#pauseMs() };
    return { epoch: null, voters: [] };
  }

  #preVoted(from: ProcessId, promised: number, waitMs: Millis, now: Millis): void {
    const preVote = this.#preVote;
    if (preVote === null) return;
    this.#above = Math.max(this.#above, promised);
    if (waitMs === 0) preVote.granted.add(from);
    else preVote.askAt = Math.min(preVote.askAt, this.#soonAfter(now + waitMs));
  }

  #pauseMs(): Millis {
    const { campaignMinMs, campaignMaxMs } = this.#times;
    return this.#random.between(campaignMinMs, campaignMaxMs);
  }

  #drawPatience(): Millis {
    return this.#random.between(1, 1.25) * this.#times.lossMs;
  }
}
