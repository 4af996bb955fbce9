/**
 * The election layer: notices that the token is lost, creates a new one in a higher epoch with the
 * votes of a majority, and discards the tokens of lower epochs.
 *
 * `acceptor.ts` has the rules for votes, and `election.ts` the timing of a campaign.
 */

import { assert } from "../../base/assert.ts";
import type { Millis, ProcessId } from "../../base/process.ts";
import type { Acceptor } from "./acceptor.ts";
import { RING_COVERAGE_POINTS } from "./coverage.ts";
import { Election } from "./election.ts";
import type { LeaseLayer } from "./lease_layer.ts";
import type {
  Heartbeat,
  PreVoteReply,
  PreVoteRequest,
  PromiseMessage,
  Propose,
  Refuse,
  Token,
  TokenVersion,
} from "./messages.ts";
import type { RingContext } from "./ring_options.ts";
import { sortIntoRingOrder } from "./ring_view.ts";
import type { TokenPassing } from "./token_passing.ts";
import type { TokenTransport } from "./token_transport.ts";

export class ElectionLayer {
  readonly #context: RingContext;
  readonly #ring: TokenPassing;
  readonly #acceptor: Acceptor;
  readonly #transport: TokenTransport;
  readonly #leases: LeaseLayer;
  readonly #election: Election;
  readonly #hasTakenPart: boolean;

  constructor(
    context: RingContext,
    ring: TokenPassing,
    acceptor: Acceptor,
    transport: TokenTransport,
    leases: LeaseLayer,
    now: Millis,
  ) {
    const { location, membership, reachability: { roundTrips } } = transport;
    this.#context = context;
    this.#ring = ring;
    this.#acceptor = acceptor;
    this.#transport = transport;
    this.#leases = leases;
    this.#hasTakenPart = context.history?.state.hasTakenPart ?? false;
    const rank = (now: Millis) =>
      membership.electionRank(location.owner, ring.queue.length > 0, now);
    this.#election = new Election(context, acceptor, roundTrips, rank, now);
  }

  /** When `campaign` must be called next. */
  get deadline(): Millis {
    return this.#mayCampaign ? this.#election.deadline : Infinity;
  }

  get isCandidate(): boolean {
    return this.#election.isCandidate;
  }

  /** The highest epoch that this node has seen, voted in or campaigned for. */
  get highestEpoch(): number {
    return Math.max(this.#acceptor.highestEpoch, this.#election.highestEpoch);
  }

  get #mayCampaign(): boolean {
    return this.#transport.location.epoch === null && this.isStarted && !this.#ring.isLeaving &&
      this.#ring.holder === null;
  }

  // --- the first token

  get isStarted(): boolean {
    return this.#election.isStarted || this.#hasTakenPart || this.#acceptor.vote.epoch > 0 ||
      this.#transport.location.latestVersion.epoch > 0;
  }

  start(now: Millis): void {
    this.#election.start(now);
    this.#transport.quorum.start(now);
  }

  /** Creates the token of a start that this node has completed, as other nodes may have too. */
  startCompleted(now: Millis): void {
    const { self, size, timing } = this.#context;
    this.#election.start(now + timing.startSpreadMs * self / size);
    this.#transport.quorum.start(now);
  }

  /** Gives the node that has completed a start the time to create its token. */
  startJoined(now: Millis): void {
    this.start(now);
    this.#election.votedForOther(now);
  }

  // --- signs of the token

  tokenArrived({ epoch }: Token, now: Millis): void {
    assert(!this.#acceptor.isSuperseded(epoch), "a superseded token is never taken");
    this.#observeEpoch(epoch, now);
    this.#election.resetTimer(now);
  }

  /** Resets the election timer, because this node has acted as the owner. */
  resetTimer(now: Millis): void {
    this.#election.resetTimer(now);
  }

  receiveTokenAck(from: ProcessId, version: TokenVersion, now: Millis): void {
    this.#transport.recordReply(from, now);
    if (this.#acceptor.isSuperseded(version.epoch)) return;
    this.#election.resetTimer(now);
    this.#observeToken(version, now);
  }

  receiveHeartbeat(message: Heartbeat, now: Millis): void {
    // An owner without a quorum must not keep the others from replacing its token.
    const isStalled = this.#context.rules.mustStepDown(message.hasQuorum, message.fence !== null);
    if (!isStalled) this.#election.resetTimer(now);
    this.#observeToken(message, now);
  }

  /** Records a token version that another node reported, which may confirm the handover. */
  #observeToken({ epoch, sequence }: TokenVersion, now: Millis): void {
    this.#observeEpoch(epoch, now);
    const hasArrived = this.#transport.location.observeVersion({ epoch, sequence });
    // A token that was passed before the leave still lists this node, and may come back.
    if (hasArrived && !this.#transport.membership.isMember) this.#transport.finishIfLeaving();
    this.dropSupersededToken(now);
  }

  #observeEpoch(epoch: number, now: Millis): void {
    this.#transport.quorum.start(now);
    this.#acceptor.observeEpoch(epoch);
  }

  // --- lost and superseded tokens

  forgetSilentOwner(now: Millis): void {
    const { location } = this.#transport;
    const isOwnerSilent = now >= this.#election.tokenSeenAt + this.#context.leaseMs;
    if (isOwnerSilent && location.epoch === null) location.markLost();
  }

  /** Campaigns immediately, for an epoch above this one. */
  regenerateToken(epoch: number, now: Millis): void {
    this.#election.tokenSuperseded(epoch, now);
  }

  /** Returns whether the epoch of a message is superseded, and if so tells its sender. */
  refuseIfSuperseded(from: ProcessId, epoch: number): boolean {
    if (!this.#acceptor.isSuperseded(epoch)) return false;
    const { highestEpoch } = this.#acceptor;
    this.#context.outbox.send(from, { type: "refuse", epoch, highestEpoch, waitMs: 0 });
    return true;
  }

  /** Drops a token that is superseded or retired, once any current grant has ended. */
  dropSupersededToken(now: Millis): void {
    const { announcements, location } = this.#transport;
    const { epoch } = location;
    if (epoch === null) return;
    const isRetired = location.isRetired(epoch);
    if (!isRetired && !this.#acceptor.isSuperseded(epoch)) return;
    if (this.#ring.holder !== null && now < this.#leases.expiresAt) {
      return RING_COVERAGE_POINTS.supersededInUse.hit();
    }
    location.markLost();
    if (this.#ring.queue.length > 0) announcements.tokenDropped();
    if (isRetired) this.regenerateToken(epoch, now);
  }

  // --- the candidate

  /** Requests votes if that is due. Returns a new token once there are enough votes. */
  campaign(now: Millis): Token | null {
    if (!this.#mayCampaign) return null;
    this.#requestVotes(now);
    const wonElection = this.#election.tryWin(now);
    if (wonElection === null) return null;
    const { self, incarnation, next } = this.#context;
    const { membership } = this.#transport;
    const { epoch, sequence, viewNumber, voters, fenceLimit } = wonElection.campaign;
    this.#context.outbox.storeVote(wonElection.vote);
    // The view contains all voters, and the sequence continues from the last token seen.
    const members = sortIntoRingOrder([...voters, { node: self, incarnation, next }]);
    const waiting = membership.waitingAmong(voters, false, now);
    const view = { number: viewNumber + 1, members };
    const fence = Math.max(fenceLimit, this.#acceptor.fenceLimit);
    return { epoch, sequence: sequence + 1, fence, view, waiting };
  }

  #requestVotes(now: Millis): void {
    const { self, size, incarnation } = this.#context;
    const { location: { latestVersion }, membership, quorum, reachability } = this.#transport;
    const viewNumber = membership.view.number;
    const proposal = this.#election.advance(latestVersion, viewNumber, now);
    if (proposal === null) return;
    const { epoch } = proposal;
    const voters = proposal.voters.map(({ node }) => node);
    const message: Propose | PreVoteRequest = epoch === null
      ? { type: "prevote", lastToken: latestVersion }
      : { type: "propose", epoch, incarnation, lastToken: latestVersion };
    for (let node = 0; node < size; node++) {
      if (node !== self && !voters.includes(node)) reachability.propose(node, message, now);
    }
    quorum.recordBroadcast(now, voters);
  }

  receivePromise(from: ProcessId, message: PromiseMessage, now: Millis): void {
    this.#recordProbeReply(from, now);
    this.#transport.membership.updateMachine(from, message.incarnation, message.next);
    this.#election.receivePromise(from, message);
  }

  receivePreVoteReply(from: ProcessId, message: PreVoteReply, now: Millis): void {
    this.#recordProbeReply(from, now);
    this.#election.receivePreVote(from, message, now);
  }

  receiveRefuse(from: ProcessId, message: Refuse, now: Millis): void {
    const { epoch, highestEpoch } = message;
    const { location } = this.#transport;
    this.#recordProbeReply(from, now);
    this.#election.receiveRefusal(from, message, now);
    if (epoch !== location.epoch || !this.#context.rules.isSuperseded(epoch, highestEpoch)) return;
    // One refusal is enough to retire the token. A new token is created as soon as the lock is no
    // longer in use.
    this.regenerateToken(highestEpoch, now);
    location.retire(epoch);
    this.dropSupersededToken(now);
  }

  #recordProbeReply(from: ProcessId, now: Millis): void {
    this.#transport.recordReply(from, now);
    this.#transport.reachability.roundTrips.recordProbeReply(from, now);
  }

  // --- the voter

  receivePropose(from: ProcessId, message: Propose, now: Millis): void {
    const { incarnation, next, outbox, rules } = this.#context;
    const { location, membership } = this.#transport;
    const { epoch, lastToken: candidateVersion } = message;
    const isOutdated = location.isOutdated(candidateVersion);
    // Voters may refuse the candidate with the older token, so that one must not win a tie. Node
    // numbers can't break the rest: they depend on the order of each node's file.
    const winsTie = location.isNew(candidateVersion) ||
      (!isOutdated && message.incarnation < incarnation);
    const refusal = this.#election.checkVoteRequest(from, epoch, isOutdated, winsTie, now);
    if (refusal !== null) return outbox.send(from, { type: "refuse", epoch, ...refusal });
    const lastVote = this.#acceptor.vote;
    if (epoch <= lastVote.epoch) RING_COVERAGE_POINTS.votedAgain.hit();
    else outbox.storeVote(this.#acceptor.castVote(epoch, from, now));
    if (rules.postponesCampaign(epoch, lastVote)) this.#election.votedForOther(now);
    outbox.send(from, {
      type: "promise",
      toIncarnation: message.incarnation,
      epoch,
      incarnation,
      next,
      lastToken: location.latestVersion,
      viewNumber: membership.view.number,
      fenceLimit: this.#acceptor.fenceLimit,
    });
    this.dropSupersededToken(now);
  }

  receivePreVote(from: ProcessId, { lastToken }: PreVoteRequest, now: Millis): void {
    const { location } = this.#transport;
    const isCandidateBetterInformed = from === location.owner || location.isNew(lastToken);
    const waitMs = this.#election.preVoteWaitMs(from, isCandidateBetterInformed, now);
    const { highestEpoch } = this.#acceptor;
    this.#context.outbox.send(from, { type: "prevoteReply", highestEpoch, waitMs });
  }
}
