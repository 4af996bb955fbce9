/**
 * One node of a token ring for mutual exclusion (Le Lann, Distributed Systems: Towards a Formal
 * Approach, 1977), with leases and fencing tokens.
 *
 * Le Lann's ring loses its token in a crash, and regenerating the token during a partition yields
 * two tokens. Here, each token belongs to an epoch that a majority of all machines has voted for,
 * and its owner uses the lock only while it also holds a lease from a majority. The rules are in
 * `acceptor.ts` and `lease.ts`.
 *
 * - Getters: `deadline`, `status`, `details`, `isStarted`, `listWait`, `maySwitchStoppedMachines`,
 *   `startWait`, `ageMs`.
 * - Network input: `receive`, `onOtherList`.
 * - Input from the disk: `addStoppedMachine`.
 * - User commands: `start`, `requireStartQuorum`, `lock`, `unlock`, `leave`.
 * - Time: `tick` when the deadline is reached, `slept` after the machine was suspended.
 *
 * Times are in milliseconds on each node's own monotonic clock.
 */

import { assert } from "../../base/assert.ts";
import type { Millis, ProcessId } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";
import { Acceptor } from "./acceptor.ts";
import { Announcements } from "./announcements.ts";
import { RING_COVERAGE_POINTS } from "./coverage.ts";
import { Election } from "./election.ts";
import { FirstTokenDelay } from "./first_token_delay.ts";
import {
  EPOCHS_SKIPPED_FOR_DEAD,
  ListChange,
  type ListWait,
  type StoppedMachine,
} from "./list_change.ts";
import { LockGrants } from "./lock_grants.ts";
import { Membership, type NextHop } from "./membership.ts";
import {
  createPreVote,
  type Heartbeat,
  type HeartbeatAck,
  type Hello,
  isPreVote,
  type ListReport,
  PRE_VOTE_EPOCH,
  type Propose,
  type Refuse,
  type RingMessage,
  type Token,
  type TokenMessage,
  type TokenVersion,
  type Vote,
  type Want,
} from "./messages.ts";
import type { OtherRing } from "./other_rings.ts";
import { broadcast, type LockRequestId, type TokenRingOutbox } from "./outbox.ts";
import { TokenOwner } from "./owner.ts";
import { QuorumChecker } from "./quorum.ts";
import { Reachability } from "./reachability.ts";
import {
  computeRingTiming,
  RING_RULES,
  type RingRules,
  type RingTiming,
  type TokenRingDetails,
  type TokenRingOptions,
  type TokenRingStatus,
} from "./ring_options.ts";
import { sortIntoRingOrder } from "./ring_view.ts";
import { RoundTrips } from "./round_trips.ts";
import { StartQuorum } from "./start_quorum.ts";
import { SupportRetransmitter } from "./support_retransmitter.ts";
import { type Handover, TokenLocation } from "./token_location.ts";

export class TokenRing {
  readonly #options: TokenRingOptions;
  readonly #outbox: TokenRingOutbox;
  readonly #rules: RingRules;
  readonly #timing: RingTiming;
  readonly #acceptor: Acceptor;
  readonly #election: Election;
  readonly #membership: Membership;
  readonly #reachability: Reachability;
  readonly #roundTrips: RoundTrips;
  readonly #supportRetransmitter: SupportRetransmitter;
  readonly #quorum: QuorumChecker;
  readonly #location: TokenLocation;
  readonly #grants: LockGrants;
  readonly #announcements: Announcements;
  readonly #owner: TokenOwner;
  readonly #listChange: ListChange;
  readonly #firstTokenDelay: FirstTokenDelay;
  readonly #startQuorum: StartQuorum;
  /** When the wait for the start quorum is reported as a lack of quorum. */
  #reportStartWaitAt: Millis = Infinity;
  /** The node doesn't create a token before this time. */
  readonly #earliestStartAt: Millis;
  #isWaitingForList = false;
  /** When the wait for a list change is reported as a loss of quorum. */
  #reportNoQuorumAt: Millis = Infinity;
  #lastMessageAt: Millis;
  /**
   * The deadline for leaving even if no other node has noticed; null unless the node is leaving.
   */
  #leaveDeadline: Millis | null = null;
  #hasLeft = false;

  constructor(
    options: TokenRingOptions,
    outbox: TokenRingOutbox,
    random: Random,
    now: Millis,
    rules: RingRules = RING_RULES,
  ) {
    const { self, size, leaseMs, vote, isQuarantined } = options;
    const timing = computeRingTiming(leaseMs);
    const votesNeeded = rules.votesNeeded(size);
    this.#options = options;
    this.#outbox = outbox;
    this.#rules = rules;
    this.#timing = timing;
    this.#lastMessageAt = now;
    this.#acceptor = new Acceptor(leaseMs, vote, isQuarantined, now, rules);
    this.#roundTrips = new RoundTrips(size, timing.roundTripMaxMs);
    this.#supportRetransmitter = new SupportRetransmitter(outbox, timing);
    const rank = (now: Millis) =>
      this.#membership.electionRank(this.#location.owner, this.#grants.hasWaitingRequests, now);
    this.#election = new Election(
      {
        self,
        votesNeeded,
        timing,
        roundTrips: this.#roundTrips,
        rank,
        hasPreVote: rules.hasPreVote,
      },
      this.#acceptor,
      random,
      now,
    );
    const probe = (node: ProcessId, now: Millis) => this.#probe(node, now);
    this.#reachability = new Reachability(size, timing.retryMs, this.#roundTrips);
    this.#membership = new Membership(options, outbox, timing, this.#reachability);
    this.#quorum = new QuorumChecker(options, outbox, timing, this.#reachability, probe);
    this.#location = new TokenLocation(self);
    this.#grants = new LockGrants(
      options,
      outbox,
      () => timing.leaseNeededMs(this.#roundTrips.longestMs),
    );
    this.#announcements = new Announcements(timing, now);
    this.#owner = new TokenOwner(options, outbox, {
      timing,
      rules,
      acceptor: this.#acceptor,
      location: this.#location,
      grants: this.#grants,
      membership: this.#membership,
      reachability: this.#reachability,
      quorum: this.#quorum,
      probe,
    });
    this.#listChange = new ListChange(options, outbox, now);
    this.#acceptor.observeEpoch(this.#listChange.epochFloor);
    this.#firstTokenDelay = new FirstTokenDelay(options, timing, now);
    this.#startQuorum = new StartQuorum(options, outbox, now);
    if (this.#listChange.isEstablished) this.#startQuorum.end();
    this.#election.raiseEpochFloor(options.otherRingsEpochFloor ?? 0);
    const isFirstStart = options.history !== undefined && vote.epoch === 0 && size > 1;
    // Nodes that are started together must not all ask for votes at the same moment.
    this.#earliestStartAt = isFirstStart
      ? now + random.between(1, 2) * timing.discoveryDelayMs
      : now;
    if (vote.epoch > 0) this.#quorum.start(now);
  }

  /** When `tick` must be called next; Infinity if never. */
  get deadline(): Millis {
    if (this.#hasLeft) return Infinity;
    if (this.#listChange.waitReason !== null) {
      return Math.min(this.#listChange.deadline, this.#grants.deadline);
    }
    const { here, handover } = this.#location;
    const deadline = Math.min(
      this.#leaveDeadline ?? Infinity,
      this.#grants.deadline,
      this.#quorum.deadline,
      this.#startQuorum.deadline,
      this.#supportRetransmitter.deadline,
    );
    if (here !== null) return Math.min(deadline, this.#owner.deadline);
    const campaignAt = Math.max(this.#election.deadline, this.#firstTokenDelay.until);
    const tokenDeadline = handover?.deadline ?? (this.#mayCampaign ? campaignAt : Infinity);
    if (this.#owner.isSteppingDown) return Math.min(deadline, tokenDeadline);
    return Math.min(
      deadline,
      tokenDeadline,
      this.isStarted ? this.#announcements.wantAt : Infinity,
      this.#membership.isMember || this.#isLeaving ? Infinity : this.#announcements.helloAt,
    );
  }

  get status(): TokenRingStatus {
    const { epoch, sequence } = this.#location.latestVersion;
    return {
      isStarted: this.isStarted,
      epoch,
      sequence,
      view: this.#membership.view,
      owner: this.#location.owner,
      fence: this.#grants.fence ?? this.#location.fence,
      hasQuorum: this.#quorum.hasQuorum,
      waiting: this.#grants.queue.size,
      supportsUntil: this.#acceptor.supportsUntil,
    };
  }

  get details(): TokenRingDetails {
    return {
      ...this.status,
      hasToken: this.#location.here !== null,
      handoverTo: this.#location.handover?.to.node ?? null,
      leaseUntil: this.#grants.isInUse ? this.#grants.deadline : null,
      isMember: this.#membership.isMember,
      isCandidate: this.#election.isCandidate,
    };
  }

  /** Why the node can't take part in the ring yet; null if it can. */
  get listWait(): ListWait | null {
    return this.#listChange.waitReason;
  }

  /** Whether the state files of stopped machines may be switched to this node's list. */
  get maySwitchStoppedMachines(): boolean {
    return this.#listChange.maySwitchStoppedMachines;
  }

  /** The machines that the ring's first token still waits for, with the start quorum `all`. */
  get startWait(): readonly ProcessId[] {
    return this.#startQuorum.missing;
  }

  /** Whether a token is known to exist or has been requested. */
  get isStarted(): boolean {
    // The epoch floor doesn't show that this ring has started, since it may come from another ring
    // on this machine.
    return this.#election.isStarted || this.#acceptor.vote.epoch > 0 ||
      this.#location.latestVersion.epoch > 0;
  }

  /**
   * Returns the age to announce to other rings; null if this node can't grant the lock. Only older
   * releases compare ages.
   */
  ageMs(now: Millis): Millis | null {
    return this.#quorum.hasQuorum && this.listWait === null ? this.#quorum.ageMs(now) : null;
  }

  get #isLeaving(): boolean {
    return this.#leaveDeadline !== null;
  }

  get #mayCampaign(): boolean {
    return this.isStarted && !this.#isLeaving && !this.#grants.isInUse &&
      !this.#startQuorum.isWaiting;
  }

  // --- user commands

  /** Requests the creation of a token. Does nothing if one exists. */
  start(now: Millis): void {
    this.#election.start(Math.max(now, this.#earliestStartAt));
    this.#reportStartWaitAt = Math.min(this.#reportStartWaitAt, now + this.#timing.startWaitMs);
    this.#advance(now);
  }

  /** Switches to the start quorum `all`. Does nothing if the ring has had a token. */
  requireStartQuorum(now: Millis): void {
    this.#startQuorum.require();
    this.#advance(now);
  }

  /**
   * Requests the lock. The outbox's `granted` is called when the request is granted.
   *
   * @param isGuarded Whether it is for a command, which a guard kills before the lease expires.
   */
  lock(request: LockRequestId, now: Millis, isGuarded = true): void {
    this.#grants.queue.add(request, isGuarded);
    this.#announcements.lockRequested(now);
    this.#advance(now);
  }

  /** Releases the lock, or cancels a waiting request. */
  unlock(request: LockRequestId, now: Millis): void {
    const wasHolder = this.#grants.release(request);
    if (wasHolder) {
      this.#owner.holdUntil = now + this.#options.idleHoldMs;
      this.#announcements.lockReleased(now);
    }
    this.#advance(now);
  }

  /**
   * Leaves the ring. The outbox's `left` is called once no other node depends on this one, or after
   * a timeout. Drops waiting requests and releases the lock, so the lock's user must already have
   * stopped.
   */
  leave(now: Millis): void {
    if (this.#isLeaving) return;
    this.#leaveDeadline = now + this.#timing.leaveTimeoutMs;
    this.#grants.clear();
    this.#acceptor.releaseOwnSupport();
    // Removing this node from the token's view isn't enough: a node that has just received our
    // `hello` would add it again.
    this.#broadcast({ type: "leave", incarnation: this.#options.incarnation });
    const isOutsideRing = !this.#membership.isMember && this.#location.epoch === null;
    if (isOutsideRing || this.#listChange.waitReason !== null) this.#finishLeaving();
    this.#advance(now);
  }

  /**
   * Handles a suspension of `sleptMs` that the monotonic clock didn't count: leases may have
   * expired. The promises that this node has given last that much longer, which is safe.
   */
  slept(sleptMs: Millis, now: Millis): void {
    this.#grants.subtractSleep(sleptMs, now);
    this.#advance(now);
  }

  tick(now: Millis): void {
    this.#advance(now);
  }

  // --- incoming messages

  /** Handles a well-formed datagram. */
  receive(from: ProcessId, message: RingMessage, now: Millis): void {
    if (this.#hasLeft) return;
    this.#lastMessageAt = now;
    const isFirstFromSender = this.#firstTokenDelay.recordMessage(from, now);
    if (this.#listChange.waitReason !== null && !this.#isHandledWhileWaiting(message)) {
      if (message.type === "hello") this.#listChange.receiveHello(from);
      return;
    }
    switch (message.type) {
      case "query":
        this.#listChange.receiveQuery(from, message, now, this.#startQuorum.isWaiting);
        break;
      case "report":
        this.#receiveReport(from, message, now);
        break;
      case "token":
        this.#receiveToken(from, message, now);
        break;
      case "ack":
        this.#recordReply(from, now);
        if (!this.#acceptor.isSuperseded(message.epoch)) this.#election.resetTimer(now);
        this.#observeToken(message, now);
        break;
      case "hello":
        this.#receiveHello(from, message, now);
        // The sender may have started after our last `hello`, and be waiting for a message from
        // every machine.
        if (isFirstFromSender && !this.#membership.isMember && !this.#isLeaving) {
          this.#outbox.send(from, this.#hello);
        }
        break;
      case "want":
        this.#receiveTokenRequest(from, message, now);
        break;
      case "leave":
        this.#membership.recordLeave(from, message.incarnation);
        break;
      case "renew":
        this.#receiveHeartbeat(from, message, now);
        break;
      case "support":
        this.#receiveHeartbeatAck(from, message, now);
        break;
      case "propose":
        this.#receivePropose(from, message, now);
        break;
      case "promise":
        if ((message.candidate ?? this.#options.self) !== this.#options.self) return;
        this.#recordReply(from, now);
        this.#roundTrips.recordProbeReply(from, now);
        this.#membership.updateMachine(from, message.incarnation, message.next);
        this.#election.receivePromise(from, message, now);
        break;
      case "refuse":
        this.#receiveRefuse(from, message, now);
    }
    this.#advance(now);
  }

  /** Returns whether another machine is expected to send something, but may not be doing so. */
  isAwaited(node: ProcessId): boolean {
    if (node === this.#options.self) return false;
    return this.#quorum.hasQuorum !== true || this.#reachability.isUnreachable(node);
  }

  /**
   * Handles a message from a ring whose list overlaps this node's list. Returns whether the node
   * yields because of it, so that the other nodes must hear of it too.
   */
  onOtherList(other: OtherRing, now: Millis): boolean {
    if (this.#hasLeft || (other.hasQuorum && this.#isLeaving)) return false;
    const isYielding = this.#listChange.receiveOtherList(other, now);
    this.#advance(now);
    return isYielding;
  }

  /** Handles a stopped machine of a previous list whose state file was switched to this list. */
  addStoppedMachine(machine: StoppedMachine, now: Millis): void {
    if (this.#hasLeft) return;
    this.#listChange.addStoppedMachine(machine, now);
    this.#advance(now);
  }

  /** Returns whether this message is handled while the node waits for a list change. */
  #isHandledWhileWaiting({ type }: RingMessage): boolean {
    return type === "query" || type === "report" ||
      (type === "renew" && this.#listChange.endsWaitOnToken);
  }

  #receiveReport(from: ProcessId, report: ListReport, now: Millis): void {
    this.#listChange.receiveReport(from, report, now);
    this.#election.raiseEpochFloor(report.floor);
    const proposal = this.#startQuorum.receiveReport(from, report);
    if (proposal !== null) this.receive(proposal.from, proposal.message, now);
  }

  #receiveToken(from: ProcessId, { toIncarnation, token }: TokenMessage, now: Millis): void {
    if (toIncarnation !== this.#options.incarnation) {
      return RING_COVERAGE_POINTS.tokenMisaddressed.hit();
    }
    const { epoch, sequence } = token;
    if (this.#acceptor.isSuperseded(epoch)) {
      RING_COVERAGE_POINTS.tokenOutdated.hit();
      return this.#refuseSuperseded(from, epoch);
    }
    if (this.#location.isNew(token)) {
      this.#confirmHandover(token);
      this.#takeToken(token, now);
    } else RING_COVERAGE_POINTS.tokenRepeated.hit();
    // Forward the token before acknowledging it, to keep the latency low for waiting nodes.
    this.#advance(now);
    this.#outbox.send(from, { type: "ack", epoch, sequence });
  }

  /**
   * Marks the receiver of the token in transit as reachable, if this version shows that the token
   * has arrived there.
   */
  #confirmHandover({ epoch, sequence }: TokenVersion): void {
    const { handover } = this.#location;
    if (handover?.token.epoch === epoch && sequence >= handover.token.sequence) {
      this.#reachability.reset(handover.to.node);
    }
  }

  #recordReply(from: ProcessId, now: Millis): void {
    this.#membership.recordReply(from);
    this.#quorum.recordReply(from, now);
  }

  /** Probes a machine, unless it was probed very recently. */
  #probe(node: ProcessId, now: Millis): void {
    if (now < this.#reachability.retryAt(node)) return;
    this.#reachability.recordRequest(node, now);
    this.#propose(
      node,
      createPreVote(this.#options.incarnation, this.#location.latestVersion),
      now,
    );
  }

  #propose(node: ProcessId, message: Propose, now: Millis): void {
    if (this.#shouldWithholdPreVotes(now)) return;
    this.#roundTrips.recordProbe(node, now);
    this.#outbox.send(node, message);
  }

  /**
   * Returns whether to withhold pre-votes. A node of an older release that has voted for this node
   * in the first epoch treats each pre-vote as a new proposal, and postpones its campaign. So while
   * this node receives nothing, it withholds pre-votes during every second lease period.
   */
  #shouldWithholdPreVotes(now: Millis): boolean {
    const silentLeases = Math.floor((now - this.#lastMessageAt) / this.#options.leaseMs);
    return this.#acceptor.highestEpoch <= PRE_VOTE_EPOCH && silentLeases % 2 === 1 &&
      this.#rules.hasPreVote;
  }

  #receiveTokenRequest(from: ProcessId, message: Want, now: Millis): void {
    const { incarnation, next } = message;
    if (this.#membership.includes(from, incarnation)) {
      this.#membership.updateMachine(from, incarnation, next);
      if (this.#grants.isInUse) this.#owner.sendHeartbeatTo(from, now);
    } else {
      this.#receiveHello(from, message, now);
      if (this.#membership.recordOutsideRequest(from)) this.#requestTokenFor(from, now);
    }
    this.#membership.recordTokenRequest(from, now);
  }

  /** Requests the token in order to admit a node, which must have replied when the token arrives. */
  #requestTokenFor(joiner: ProcessId, now: Millis): void {
    this.#probe(joiner, now);
    if (this.#isLeaving || !this.#announcements.claimProxyWant(now)) return;
    this.#broadcast({ ...this.#hello, type: "want" });
  }

  #receiveHello(from: ProcessId, { incarnation, next }: Hello | Want, now: Millis): void {
    this.#membership.updateMachine(from, incarnation, next);
    this.#membership.recordJoinRequest(from);
    // Probe the sender, which may join the view soon and must not be removed for requests that went
    // unanswered while it was away.
    if (this.#quorum.isChecking || this.#reachability.isSuspected(from, now)) {
      this.#probe(from, now);
    }
    this.#owner.sendHeartbeatTo(from, now);
  }

  #receiveHeartbeat(from: ProcessId, message: Heartbeat, now: Millis): void {
    const { epoch, incarnation, sentAt } = message;
    if (this.#acceptor.isSuperseded(epoch)) return this.#refuseSuperseded(from, epoch);
    this.#listChange.markEstablished(now);
    // An owner without a quorum must not keep the others from replacing its token. Older releases
    // keep sending heartbeats in that state.
    const isStalledOwner = !message.hasQuorum && message.fence === null &&
      this.#rules.hasCheckQuorum;
    const grantsLease = message.isLease && !isStalledOwner;
    const reply: HeartbeatAck = {
      type: "support",
      epoch,
      incarnation,
      sentAt,
      isLease: grantsLease,
    };
    if (!this.#location.isOutdated(message)) {
      if (!isStalledOwner) this.#election.resetTimer(now);
      this.#recordHeartbeat(from, message, now);
      if (grantsLease) this.#supportRetransmitter.recordSupport(from, reply, now);
      else if (message.fence === null) this.#supportRetransmitter.stop();
    }
    if (grantsLease) this.#acceptor.support(epoch, false, now);
    this.#outbox.send(from, reply);
  }

  #refuseSuperseded(from: ProcessId, epoch: number): void {
    const { highestEpoch } = this.#acceptor;
    this.#outbox.send(from, { type: "refuse", epoch, highestEpoch, waitMs: 0 });
  }

  #recordHeartbeat(from: ProcessId, message: Heartbeat, now: Millis): void {
    const { epoch, view, fence } = message;
    this.#observeToken(message, now);
    const isNewView = this.#membership.adopt(view, epoch);
    const isOutsideRing = !this.#membership.isMember && this.#location.here === null;
    if (isNewView && isOutsideRing && this.#isLeaving) this.#finishLeaving();
    this.#owner.heartbeats.recordReceived(now);
    this.#location.recordOwner(from, fence);
    this.#membership.recordOwner(from);
    if (fence !== null && this.#grants.hasWaitingRequests) this.#outbox.busy(from, fence);
  }

  #receiveHeartbeatAck(from: ProcessId, message: HeartbeatAck, now: Millis): void {
    const { incarnation, sentAt } = message;
    if (incarnation !== this.#options.incarnation || sentAt > now || this.#isLeaving) return;
    if (this.#reachability.recordAckedHeartbeat(from, sentAt)) {
      this.#roundTrips.addSample(from, now - sentAt);
      this.#recordReply(from, now);
    }
    this.#owner.receiveHeartbeatAck(from, message);
  }

  #receivePropose(from: ProcessId, message: Propose, now: Millis): void {
    if (isPreVote(message)) return this.#replyToPreVote(from, message, now);
    if (this.#startQuorum.isWaiting) return this.#startQuorum.defer({ from, message });
    const { epoch, lastToken: candidateVersion } = message;
    const { latestVersion } = this.#location;
    const isOutdated = this.#location.isOutdated(candidateVersion);
    // Node numbers can't break a tie: they depend on the order of each node's file.
    const winsTie = message.incarnation < this.#options.incarnation;
    const refusal = this.#election.checkVoteRequest(from, epoch, isOutdated, winsTie, now);
    if (refusal !== null) return this.#outbox.send(from, { type: "refuse", epoch, ...refusal });
    const hasVoted = epoch <= this.#acceptor.vote.epoch;
    this.#listChange.markUsed();
    if (hasVoted) RING_COVERAGE_POINTS.votedAgain.hit();
    else this.#storeVote(this.#acceptor.castVote(epoch, from, now), candidateVersion);
    // Only the first vote postpones this node's campaign. A candidate that can't receive the vote
    // retries forever, and would otherwise keep this node from campaigning.
    if (!hasVoted || !this.#rules.hasPreVote) this.#election.votedForOther(now);
    const { incarnation, next } = this.#options;
    const { number: viewNumber } = this.#membership.view;
    const promise = {
      candidate: from,
      epoch,
      incarnation,
      next,
      lastToken: latestVersion,
      viewNumber,
    };
    this.#outbox.send(from, { type: "promise", ...promise });
    this.#dropSupersededToken(now);
  }

  /** @param lastToken The latest token that the candidate has seen. */
  #storeVote(vote: Vote, lastToken: TokenVersion): void {
    assert(this.listWait === null, "a node doesn't vote while another list may grant the lock");
    assert(!this.#startQuorum.isWaiting, "a node doesn't vote before it has its start quorum");
    this.#outbox.storeVote(vote);
    const isFirstToken = lastToken.epoch === 0 && !this.#listChange.isEstablished &&
      this.#options.history?.isUsed !== true;
    if (isFirstToken) this.#firstTokenDelay.recordVote();
  }

  #replyToPreVote(from: ProcessId, { epoch, lastToken }: Propose, now: Millis): void {
    // A minority casts no first vote, so only pre-votes show that the ring has been started.
    const { silentCount, until } = this.#firstTokenDelay;
    const isInMinority = now >= until && 2 * silentCount >= this.#options.size;
    if (isInMinority && !this.isStarted && !this.#startQuorum.isWaiting) this.#election.start(now);
    const isCandidateBetterInformed = from === this.#location.owner ||
      this.#location.isNew(lastToken);
    const waitMs = this.#election.preVoteWaitMs(from, isCandidateBetterInformed, now);
    this.#outbox.send(from, {
      type: "refuse",
      epoch,
      highestEpoch: this.#acceptor.highestEpoch,
      waitMs,
    });
  }

  #receiveRefuse(from: ProcessId, message: Refuse, now: Millis): void {
    const { epoch, highestEpoch } = message;
    this.#recordReply(from, now);
    this.#roundTrips.recordProbeReply(from, now);
    this.#election.receiveRefusal(from, message, now);
    if (epoch !== this.#location.epoch || !this.#rules.isSuperseded(epoch, highestEpoch)) return;
    // One refusal is enough to retire the token. A new token is created as soon as the lock is no
    // longer in use.
    this.#election.tokenSuperseded(highestEpoch, now);
    this.#location.retire(epoch);
    this.#dropSupersededToken(now);
  }

  /** Records a token version that another node reported, which may confirm the handover. */
  #observeToken({ epoch, sequence }: TokenVersion, now: Millis): void {
    if (this.#acceptor.isSuperseded(epoch)) return;
    this.#firstTokenDelay.end();
    this.#startQuorum.end();
    this.#quorum.start(now);
    this.#acceptor.observeEpoch(epoch);
    const hasArrived = this.#location.observeVersion({ epoch, sequence });
    if (hasArrived && this.#isLeaving) this.#finishLeaving();
    this.#dropSupersededToken(now);
  }

  // --- timers

  #advance(now: Millis): void {
    if (this.#hasLeft) return;
    const isOwnerSilent = now >= this.#election.tokenSeenAt + this.#options.leaseMs;
    if (isOwnerSilent && this.#location.epoch === null) this.#location.markLost();
    if (this.#listChange.waitReason !== null && !this.#advanceListWait(now)) return;
    if (this.#isWaitingForList) this.#endListWait(now);
    if (this.#startQuorum.isWaiting) this.#advanceStartWait(now);
    this.#grants.revokeIfExpired(now);
    this.#quorum.tick(this.#location.fence !== null, now);
    this.#supportRetransmitter.tick(now);
    this.#dropSupersededToken(now);
    if (this.#location.here !== null) this.#runOwner(now);
    if (this.#location.handover !== null) this.#retransmit(this.#location.handover, now);
    if (this.#location.epoch === null && this.#mayCampaign) this.#campaign(now);
    this.#announce(now);
    const absentNodes = this.#firstTokenDelay.takeAbsentNodes(now);
    if (absentNodes !== null) this.#outbox.startedWithout?.(absentNodes);
    if (this.#leaveDeadline === null || now < this.#leaveDeadline) return;
    RING_COVERAGE_POINTS.leftUnnoticed.hit();
    this.#finishLeaving();
  }

  #advanceStartWait(now: Millis): void {
    // A completed change with a floor of 0 comes from a list that never had a token either.
    const { isEstablished, epochFloor } = this.#listChange;
    if (isEstablished && epochFloor > 0) return this.#startQuorum.end();
    this.#startQuorum.tick(now);
    if (now >= this.#reportStartWaitAt) this.#quorum.suspend(now);
  }

  /** Advances the wait for a list change, and returns whether the wait is over. */
  #advanceListWait(now: Millis): boolean {
    // Delay reporting the loss of quorum, because most changes finish within a lease or two.
    if (!this.#isWaitingForList) this.#reportNoQuorumAt = now + 2 * this.#options.leaseMs;
    this.#isWaitingForList = true;
    this.#grants.revokeIfExpired(now);
    if (this.#listChange.tick(now)) this.#succeedOtherRing();
    if (this.#listChange.waitReason === null) return true;
    if (now >= this.#reportNoQuorumAt) this.#quorum.suspend(now);
    return false;
  }

  /**
   * Moves past the epochs of a ring that is gone without reporting them. The bound is fixed, so that
   * a ring that keeps coming back can't use up the epochs.
   */
  #succeedOtherRing(): void {
    this.#election.raiseEpochFloor(EPOCHS_SKIPPED_FOR_DEAD);
    const knowsOfToken = this.#acceptor.highestEpoch > 0;
    if (knowsOfToken) this.#acceptor.observeEpoch(EPOCHS_SKIPPED_FOR_DEAD);
    this.#outbox.otherRingGone?.();
  }

  #endListWait(now: Millis): void {
    const { epochFloor } = this.#listChange;
    this.#isWaitingForList = false;
    this.#acceptor.observeEpoch(epochFloor);
    // A ring that was already running continues without a `start` command. A node that has just
    // seen the token waits for the next heartbeat.
    if (epochFloor > 0) this.#election.start(now);
    if (this.isStarted) this.#quorum.start(now);
  }

  /** Takes ownership of a token that was received or created here. */
  #takeToken(token: Token, now: Millis): void {
    this.#listChange.markEstablished(now);
    this.#firstTokenDelay.end();
    this.#startQuorum.end();
    this.#announcements.stopWanting();
    this.#supportRetransmitter.stop();
    this.#quorum.start(now);
    this.#election.resetTimer(now);
    this.#owner.take(token, now);
  }

  #runOwner(now: Millis): void {
    const hop = this.#owner.advance(this.#isLeaving, now);
    if (hop !== null) return this.#passToken(hop, now);
    if (!this.#owner.isSteppingDown) this.#election.resetTimer(now);
    this.#dropSupersededToken(now); // The token's epoch may have run out of grants.
  }

  /** Passes the token on. Without other members, the token comes straight back. */
  #passToken(hop: NextHop, now: Millis): void {
    const wantsItBack = this.#grants.hasWaitingRequests || this.#announcements.expectsRequest(now);
    const keptToken = this.#owner.pass(hop, wantsItBack, now);
    if (keptToken === null) {
      const areOthersWaiting = this.#location.handover!.token.waiting.length > 0;
      this.#election.resetTimer(now);
      this.#announcements.tokenPassed(areOthersWaiting, this.#grants.hasWaitingRequests, now);
    } else if (this.#isLeaving) {
      this.#finishLeaving();
    } else {
      RING_COVERAGE_POINTS.noSuccessor.hit();
      this.#takeToken(keptToken, now);
      // Don't spin while alone.
      this.#owner.holdUntil = Math.max(this.#owner.holdUntil, now + 1);
    }
  }

  /** Retransmits a token in transit, and handles the handover's timeout. */
  #retransmit(handover: Handover, now: Millis): void {
    if (!this.#owner.retransmit(handover, now)) return;
    if (this.#isLeaving) this.#finishLeaving();
    else if (this.#rules.onHandoverTimeout === "skip") this.#skipSilentMember(handover, now);
    else this.#election.tokenSuperseded(handover.token.epoch, now);
  }

  /** A planted bug: assumes that a silent member can't have received the token. */
  #skipSilentMember({ token, to }: Handover, now: Millis): void {
    const members = token.view.members.filter(({ node }) => node !== to.node);
    const view = { number: token.view.number + 1, members };
    this.#takeToken({ ...token, view }, now);
    this.#owner.holdUntil = now;
  }

  /** Runs the election: requests votes, and creates a new token once it has enough votes. */
  #campaign(now: Millis): void {
    if (now < this.#firstTokenDelay.until) return;
    const { self, size, incarnation, next } = this.#options;
    const { latestVersion } = this.#location;
    const viewNumber = this.#membership.view.number;
    const runningCount = size - this.#firstTokenDelay.silentCount;
    const proposal = this.#election.advance(latestVersion, viewNumber, now, runningCount);
    if (proposal !== null) {
      const { epoch } = proposal;
      const voters = proposal.voters.map(({ node }) => node);
      const message: Propose = epoch === null
        ? createPreVote(incarnation, latestVersion)
        : { type: "propose", epoch, incarnation, lastToken: latestVersion };
      for (let node = 0; node < size; node++) {
        if (node !== self && !voters.includes(node)) this.#propose(node, message, now);
      }
      this.#quorum.recordBroadcast(now, voters);
    }
    const wonElection = this.#election.tryWin(now);
    if (wonElection === null) return;
    const { vote, campaign: { epoch, sequence, viewNumber: number, voters } } = wonElection;
    this.#listChange.markUsed();
    this.#storeVote(vote, latestVersion);
    // The view contains all voters, and the sequence continues from the last token seen.
    const members = sortIntoRingOrder([...voters, { node: self, incarnation, next }]);
    const waiting = this.#membership.waitingAmong(voters, false, now);
    const view = { number: number + 1, members };
    this.#takeToken({ epoch, sequence: sequence + 1, grants: 0, view, waiting }, now);
    this.#owner.heartbeats.makeDue(now);
    this.#runOwner(now);
  }

  /** Drops a token that is superseded or retired, once any current grant has ended. */
  #dropSupersededToken(now: Millis): void {
    const { epoch } = this.#location;
    if (epoch === null) return;
    const isRetired = this.#location.isRetired(epoch);
    if (!isRetired && !this.#acceptor.isSuperseded(epoch)) return;
    if (this.#grants.isInUse && now < this.#grants.deadline) {
      return RING_COVERAGE_POINTS.supersededInUse.hit();
    }
    this.#location.markLost();
    if (this.#grants.hasWaitingRequests) this.#announcements.tokenDropped();
    if (isRetired) this.#election.tokenSuperseded(epoch, now);
  }

  /**
   * Repeats token requests (`want`) and join requests (`hello`) as they are due. A node without a
   * quorum doesn't request the token.
   */
  #announce(now: Millis): void {
    if (this.#location.here !== null || this.#hasLeft || this.#owner.isSteppingDown) return;
    const { incarnation, next } = this.#options;
    if (!this.#grants.hasWaitingRequests) this.#announcements.stopWanting();
    else if (now >= this.#announcements.wantAt && this.isStarted) {
      this.#announcements.sentWant(now);
      this.#broadcast({ type: "want", incarnation, next });
    }
    if (now < this.#announcements.helloAt || this.#membership.isMember || this.#isLeaving) return;
    this.#announcements.sentHello(now < this.#firstTokenDelay.until, now);
    this.#broadcast(this.#hello);
  }

  get #hello(): Hello {
    const { incarnation, next } = this.#options;
    return { type: "hello", incarnation, next };
  }

  #broadcast(message: RingMessage): void {
    broadcast(message, this.#options, this.#outbox);
  }

  #finishLeaving(): void {
    if (this.#hasLeft) return;
    this.#hasLeft = true;
    this.#location.dropToken();
    this.#outbox.left();
  }
}
