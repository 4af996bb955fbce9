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
import { FirstTokenDelay } from "./first_token_delay.ts";
import type { LeaseLayer } from "./lease_layer.ts";
import type { ListLayer } from "./list_layer.ts";
import {
  createPreVote,
  type Heartbeat,
  isPreVote,
  type PromiseMessage,
  type Propose,
  type Refuse,
  type Token,
  type TokenVersion,
  type Vote,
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
  readonly #lists: ListLayer;
  readonly #election: Election;
  readonly #firstTokenDelay: FirstTokenDelay;
  /** The node doesn't create a token before this time. */
  readonly #earliestStartAt: Millis;

  constructor(
    context: RingContext,
    ring: TokenPassing,
    acceptor: Acceptor,
    transport: TokenTransport,
    leases: LeaseLayer,
    lists: ListLayer,
    now: Millis,
  ) {
    const { size, vote, history, random, timing } = context;
    const { location, membership, reachability: { roundTrips } } = transport;
    this.#context = context;
    this.#ring = ring;
    this.#acceptor = acceptor;
    this.#transport = transport;
    this.#leases = leases;
    this.#lists = lists;
    const rank = (now: Millis) =>
      membership.electionRank(location.owner, ring.queue.length > 0, now);
    this.#election = new Election(context, acceptor, roundTrips, rank, now);
    this.#firstTokenDelay = new FirstTokenDelay(context, now);
    const isFirstStart = history !== undefined && vote.epoch === 0 && size > 1;
    // Nodes that are started together must not all ask for votes at the same moment.
    const delayMs = isFirstStart ? random.between(1, 2) * timing.discoveryDelayMs : 0;
    this.#earliestStartAt = now + delayMs;
  }

  /** When `campaign` must be called next. */
  get deadline(): Millis {
    if (!this.#mayCampaign) return Infinity;
    return Math.max(this.#election.deadline, this.#firstTokenDelay.until);
  }

  get isCandidate(): boolean {
    return this.#election.isCandidate;
  }

  get #mayCampaign(): boolean {
    return this.#transport.location.epoch === null && this.isStarted && !this.#ring.isLeaving &&
      this.#ring.holder === null && !this.#lists.startQuorum.isWaiting;
  }

  // --- the first token

  get isStarted(): boolean {
    // The epoch floor doesn't show that this ring has started, since it may come from another ring
    // on this machine.
    return this.#election.isStarted || this.#acceptor.vote.epoch > 0 ||
      this.#transport.location.latestVersion.epoch > 0;
  }

  start(now: Millis): void {
    this.#election.start(Math.max(now, this.#earliestStartAt));
    this.#lists.startQuorum.startRequested(now);
  }

  /** Takes part in the ring again after a list change. */
  resume(now: Millis): void {
    // A ring that was already running continues without a `start` command. A node that has just
    // seen the token waits for the next heartbeat.
    if (this.#lists.epochFloor > 0) this.#election.start(now);
    if (this.isStarted) this.#transport.quorum.start(now);
  }

  isFirstTokenDelayed(now: Millis): boolean {
    return now < this.#firstTokenDelay.until;
  }

  /** Returns whether the delay of the first token was waiting for a message from this node. */
  recordMessage(from: ProcessId, now: Millis): boolean {
    return this.#firstTokenDelay.recordMessage(from, now);
  }

  reportAbsentNodes(now: Millis): void {
    const absentNodes = this.#firstTokenDelay.takeAbsentNodes(now);
    if (absentNodes !== null) this.#context.outbox.startedWithout?.(absentNodes);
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
    // An owner without a quorum must not keep the others from replacing its token. Older releases
    // keep sending heartbeats in that state.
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
    this.#firstTokenDelay.end();
    this.#lists.startQuorum.end();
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
    this.#refuse(from, epoch, 0);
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
    if (!this.#mayCampaign || this.isFirstTokenDelayed(now)) return null;
    this.#requestVotes(now);
    const wonElection = this.#election.tryWin(now);
    if (wonElection === null) return null;
    const { self, incarnation, next } = this.#context;
    const { location, membership } = this.#transport;
    const { vote, campaign: { epoch, sequence, viewNumber, voters } } = wonElection;
    this.#lists.markUsed();
    this.#storeVote(vote, location.latestVersion);
    // The view contains all voters, and the sequence continues from the last token seen.
    const members = sortIntoRingOrder([...voters, { node: self, incarnation, next }]);
    const waiting = membership.waitingAmong(voters, false, now);
    const view = { number: viewNumber + 1, members };
    return { epoch, sequence: sequence + 1, grants: 0, view, waiting };
  }

  #requestVotes(now: Millis): void {
    const { self, size, incarnation } = this.#context;
    const { location: { latestVersion }, membership, quorum, reachability } = this.#transport;
    const runningCount = size - this.#firstTokenDelay.silentCount;
    this.#election.raiseEpochFloor(this.#lists.campaignFloor);
    const viewNumber = membership.view.number;
    const proposal = this.#election.advance(latestVersion, viewNumber, now, runningCount);
    if (proposal === null) return;
    const { epoch } = proposal;
    const voters = proposal.voters.map(({ node }) => node);
    const message: Propose = epoch === null
      ? createPreVote(incarnation, latestVersion)
      : { type: "propose", epoch, incarnation, lastToken: latestVersion };
    for (let node = 0; node < size; node++) {
      if (node !== self && !voters.includes(node)) reachability.propose(node, message, now);
    }
    quorum.recordBroadcast(now, voters);
  }

  receivePromise(from: ProcessId, message: PromiseMessage, now: Millis): void {
    this.#recordProbeReply(from, now);
    this.#transport.membership.updateMachine(from, message.incarnation, message.next);
    this.#election.receivePromise(from, message, now);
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
    if (isPreVote(message)) return this.#replyToPreVote(from, message, now);
    if (this.#lists.startQuorum.isWaiting) return this.#lists.startQuorum.defer({ from, message });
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
    this.#lists.markUsed();
    if (epoch <= lastVote.epoch) RING_COVERAGE_POINTS.votedAgain.hit();
    else this.#storeVote(this.#acceptor.castVote(epoch, from, now), candidateVersion);
    if (rules.postponesCampaign(epoch, lastVote)) this.#election.votedForOther(now);
    const lastToken = location.latestVersion;
    const viewNumber = membership.view.number;
    const promise = { candidate: from, epoch, incarnation, next, lastToken, viewNumber };
    outbox.send(from, { type: "promise", ...promise });
    this.dropSupersededToken(now);
  }

  /** @param lastToken The latest token that the candidate has seen. */
  #storeVote(vote: Vote, lastToken: TokenVersion): void {
    const { waitReason, startQuorum, isEstablished } = this.#lists;
    assert(waitReason === null, "a node doesn't vote while another list may grant the lock");
    assert(!startQuorum.isWaiting, "a node doesn't vote before it has its start quorum");
    this.#context.outbox.storeVote(vote);
    const isNewList = !isEstablished && this.#context.history?.isUsed !== true;
    if (lastToken.epoch === 0 && isNewList) this.#firstTokenDelay.recordVote();
  }

  #replyToPreVote(from: ProcessId, { epoch, lastToken }: Propose, now: Millis): void {
    // A minority casts no first vote, so only pre-votes show that the ring has been started.
    const { silentCount, until } = this.#firstTokenDelay;
    const isInMinority = now >= until && 2 * silentCount >= this.#context.size;
    if (isInMinority && !this.isStarted && !this.#lists.startQuorum.isWaiting) {
      RING_COVERAGE_POINTS.startedByPreVote.hit();
      this.#election.start(now);
    }
    const { location } = this.#transport;
    const isCandidateBetterInformed = from === location.owner || location.isNew(lastToken);
    this.#refuse(from, epoch, this.#election.preVoteWaitMs(from, isCandidateBetterInformed, now));
  }

  #refuse(to: ProcessId, epoch: number, waitMs: Millis): void {
    const { highestEpoch } = this.#acceptor;
    this.#context.outbox.send(to, { type: "refuse", epoch, highestEpoch, waitMs });
  }
}
