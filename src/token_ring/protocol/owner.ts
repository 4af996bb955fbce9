/**
 * The duties of the node that has the token. The owner grants the lock, requests the lease that a
 * grant needs, sends heartbeats, adds and removes members, and passes the token on.
 *
 * The owner only passes the token to a member that replies. An owner that gets no replies from a
 * majority steps down: it stops sending heartbeats, passes the token on if it can, and leaves the
 * view until it has a quorum again.
 */

import { assert } from "../../base/assert.ts";
import type { Millis, ProcessId } from "../../base/process.ts";
import type { Acceptor } from "./acceptor.ts";
import { RING_COVERAGE_POINTS } from "./coverage.ts";
import type { LockGrants } from "./lock_grants.ts";
import type { Membership, NextHop } from "./membership.ts";
import {
  GRANTS_PER_EPOCH,
  type Heartbeat,
  type HeartbeatAck,
  type RingMember,
  type RingView,
  type Token,
} from "./messages.ts";
import { broadcast, type TokenRingOutbox } from "./outbox.ts";
import type { QuorumChecker } from "./quorum.ts";
import type { Reachability } from "./reachability.ts";
import type { RingRules, RingTiming, TokenRingOptions } from "./ring_options.ts";
import { Handover, type TokenLocation } from "./token_location.ts";

/**
 * Schedules the owner's heartbeats and lease requests. Without heartbeats the other nodes elect a
 * new owner; without a lease the lock can't be granted.
 */
export class HeartbeatSchedule {
  readonly #timing: RingTiming;
  #dueAt: Millis = Infinity;
  #leaseRequestedAt: Millis = -Infinity;
  /** Whether the lock has been needed here ever since the last lease request. */
  #isRenewing = false;
  #renewingSince: Millis = Infinity;
  /** When this node last sent a heartbeat or received one. */
  #lastHeartbeatAt: Millis = -Infinity;

  constructor(timing: RingTiming) {
    this.#timing = timing;
  }

  /** When the next heartbeat is due, if the token is still here. */
  get dueAt(): Millis {
    return this.#dueAt;
  }

  /**
   * Schedules the first heartbeat after the token arrives. The ring's heartbeat rate stays the same
   * however fast the token circulates.
   */
  tokenArrived(now: Millis): void {
    const dueAt = Math.max(now, this.#lastHeartbeatAt + this.#timing.heartbeatIntervalMs);
    this.#dueAt = Math.min(now + this.#timing.firstHeartbeatMs, dueAt);
  }

  /** Makes a heartbeat due immediately, to announce a change. */
  makeDue(now: Millis): void {
    this.#dueAt = now;
  }

  /**
   * Schedules a lease request, because the lock is requested or in use here.
   *
   * @param mayDefer Whether the first renewal can wait for a heartbeat interval. That saves most
   * requests while the lock changes hands quickly.
   */
  scheduleLeaseRequest(now: Millis, mayDefer = false): void {
    const { heartbeatIntervalMs, leaseRetryMs } = this.#timing;
    const retryMs = this.#renewingSince === Infinity ? 0 : leaseRetryMs;
    const intervalMs = mayDefer && !this.#isRenewing ? heartbeatIntervalMs : retryMs;
    this.#dueAt = Math.min(this.#dueAt, Math.max(now, this.#leaseRequestedAt + intervalMs));
  }

  /** Called when the lock is neither requested nor in use here. */
  stopRenewing(): void {
    this.#isRenewing = false;
  }

  /** Returns since when the lease has been requested without a gap; Infinity during a gap. */
  renewingSince(now: Millis): Millis {
    const isRecent = now <= this.#leaseRequestedAt + this.#timing.leaseGapMs;
    return this.#isRenewing || isRecent ? this.#renewingSince : Infinity;
  }

  /** Records a heartbeat sent by this node. */
  recordSent(requestsLease: boolean, now: Millis): void {
    this.#dueAt = now + this.#timing.heartbeatIntervalMs;
    this.#lastHeartbeatAt = now;
    this.#renewingSince = requestsLease ? Math.min(this.renewingSince(now), now) : Infinity;
    this.#isRenewing = requestsLease;
    if (requestsLease) this.#leaseRequestedAt = now;
  }

  /** Records a heartbeat from another node. */
  recordReceived(now: Millis): void {
    this.#lastHeartbeatAt = now;
  }
}

/** The components that the owner shares with the rest of the node. */
export interface OwnerComponents {
  readonly timing: RingTiming;
  readonly rules: RingRules;
  readonly acceptor: Acceptor;
  readonly location: TokenLocation;
  readonly grants: LockGrants;
  readonly membership: Membership;
  readonly reachability: Reachability;
  readonly quorum: QuorumChecker;
  /** Probes a machine, unless it was probed very recently. */
  readonly probe: (node: ProcessId, now: Millis) => void;
}

export class TokenOwner {
  readonly #options: TokenRingOptions;
  readonly #outbox: TokenRingOutbox;
  readonly #timing: RingTiming;
  readonly #acceptor: Acceptor;
  readonly #location: TokenLocation;
  readonly #grants: LockGrants;
  readonly #membership: Membership;
  readonly #quorum: QuorumChecker;
  readonly #rules: RingRules;
  readonly #reachability: Reachability;
  readonly #probe: OwnerComponents["probe"];
  /** When to retry passing the token, after no reachable member was found. */
  #stalledUntil: Millis = -Infinity;
  readonly heartbeats: HeartbeatSchedule;
  /** When the token is passed on even if no other node has requested it. */
  holdUntil: Millis = Infinity;

  constructor(options: TokenRingOptions, outbox: TokenRingOutbox, components: OwnerComponents) {
    this.#options = options;
    this.#outbox = outbox;
    this.#timing = components.timing;
    this.#rules = components.rules;
    this.#acceptor = components.acceptor;
    this.#location = components.location;
    this.#grants = components.grants;
    this.#membership = components.membership;
    this.#reachability = components.reachability;
    this.#quorum = components.quorum;
    this.#probe = components.probe;
    this.heartbeats = new HeartbeatSchedule(components.timing);
  }

  /** When `advance` must be called next, if the token is here. */
  get deadline(): Millis {
    if (this.isSteppingDown) return this.#stalledUntil;
    // The token stays while it is needed here.
    const passAt = this.#stalledUntil > -Infinity ? this.#stalledUntil : this.holdUntil;
    return Math.min(this.#grants.needsToken ? Infinity : passAt, this.heartbeats.dueAt);
  }

  /**
   * Whether this node should hand the token over because it gets no replies from a majority. A
   * current grant still lasts until its lease expires.
   */
  get isSteppingDown(): boolean {
    return this.#quorum.hasQuorum === false && !this.#grants.isInUse && this.#rules.hasCheckQuorum;
  }

  /** Takes ownership of a token that was received or created here. */
  take(token: Token, now: Millis): void {
    assert(!this.#acceptor.isSuperseded(token.epoch), "a superseded token is never taken");
    this.#acceptor.observeEpoch(token.epoch);
    this.#location.recordArrival(token);
    this.#stalledUntil = -Infinity;
    this.heartbeats.stopRenewing();
    this.holdUntil = now + this.#options.idleHoldMs;
    this.heartbeats.tokenArrived(now);
    this.#membership.adopt(token.view, token.epoch);
    for (const node of token.waiting) {
      if (node !== this.#options.self) this.#membership.recordTokenRequest(node, now);
    }
    this.#grants.queue.scheduleAll();
    this.#outbox.tokenArrived(token);
  }

  /**
   * Grants the lock and sends heartbeats as they are due. Returns the next hop if the token should
   * be passed on.
   */
  advance(isLeaving: boolean, now: Millis): NextHop | null {
    const grants = this.#grants;
    this.#stalledUntil = -Infinity;
    this.#reviseView(isLeaving, now);
    if (this.isSteppingDown) return this.#stepDown(isLeaving, now);
    if (!grants.needsToken && !this.#membership.hasWaiters(now)) grants.queue.scheduleAll();
    if (!grants.needsToken) this.heartbeats.stopRenewing();
    if (grants.isGrantDue && this.#grantIfPossible(now) === "epoch exhausted") return null;
    const { needsToken } = grants;
    if (!needsToken && (isLeaving || this.#membership.hasWaiters(now) || now >= this.holdUntil)) {
      if (!isLeaving && now >= this.heartbeats.dueAt) this.#sendHeartbeat(false, now);
      const hop = this.#chooseNextHop(isLeaving, now);
      if (hop !== null || !isLeaving) return hop;
    }
    if (needsToken) this.heartbeats.scheduleLeaseRequest(now, grants.isHeldUnguarded);
    if (now >= this.heartbeats.dueAt) this.#sendHeartbeat(needsToken, now);
    // A node that is a majority by itself got its lease from the heartbeat above.
    if (grants.isGrantDue) this.#grantIfPossible(now);
    return null;
  }

  /**
   * Passes the token on. If there is no other member, returns the token, which stays here.
   *
   * @param wantsItBack Whether to add this node to the token's waiting list.
   */
  pass({ view, to }: NextHop, wantsItBack: boolean, now: Millis): Token | null {
    assert(!this.#grants.isInUse, "the token stays while the lock is held");
    const token = this.#token;
    const waiting = this.#membership.waitingAmong(view.members, wantsItBack, now);
    const nextToken = { ...token, sequence: token.sequence + 1, view, waiting };
    if (to === null) return nextToken;
    this.#membership.clearTokenRequests(waiting);
    this.#membership.adopt(view, token.epoch);
    const handover = new Handover(nextToken, to, this.#timing.handoverTimeoutMs, now);
    this.#location.recordHandover(handover);
    this.#sendToken(handover);
    return null;
  }

  /**
   * Retransmits a token in transit when that is due. Returns true if the handover has timed out, in
   * which case the token may be lost.
   */
  retransmit(handover: Handover, now: Millis): boolean {
    if (now >= handover.timeoutAt) {
      RING_COVERAGE_POINTS.tokenUnanswered.hit();
      this.#location.dropToken();
      this.#reachability.markUnreachable(handover.to.node);
      return true;
    }
    if (handover.claimDueResend(now)) this.#sendToken(handover);
    return false;
  }

  sendHeartbeatTo(to: ProcessId, now: Millis): void {
    if (this.#location.here !== null) this.#outbox.send(to, this.#createHeartbeat(false, now));
  }

  /** Handles the reply to a heartbeat, which may extend the lease. */
  receiveHeartbeatAck(from: ProcessId, { epoch, sentAt, isLease }: HeartbeatAck): void {
    // The token may have moved on, and be back before the next renewal is due.
    const token = this.#location.here ?? this.#location.latestVersion;
    if (isLease && epoch === token.epoch) this.#grants.recordSupport(epoch, from, sentAt);
  }

  get #token(): Token {
    return this.#location.here!;
  }

  /** Returns the next hop, or null while the next member is being probed. */
  #chooseNextHop(isLeaving: boolean, now: Millis): NextHop | null {
    const hop = this.#membership.nextHop(this.#token, isLeaving, now);
    if (hop.to === null) return hop;
    if (!this.#reachability.isSuspected(hop.to.node, now)) {
      return isLeaving ? hop : this.#skipIdleMembers(hop.view, hop.to, now);
    }
    if (!this.#rules.checksSuccessor) return hop;
    this.#probe(hop.to.node, now);
    const { view, to } = this.#membership.firstReachableHop(this.#token, hop.view);
    if (to === null && isLeaving) return hop;
    if (to === null || this.#reachability.isSuspected(to.node, now)) {
      const { node } = to ?? hop.to;
      this.#probe(node, now);
      // If that probe made the member unreachable, try the following member.
      if (to !== null && this.#reachability.isUnreachable(node)) {
        return this.#chooseNextHop(isLeaving, now);
      }
      this.#stalledUntil = this.#reachability.retryAt(node);
      return null;
    }
    return { view: isLeaving ? view : this.#membership.bypassUnreachable(view, to, now), to };
  }

  /** Returns the hop towards the next waiting member, or null while its receiver is being probed. */
  #skipIdleMembers(view: RingView, successor: RingMember, now: Millis): NextHop | null {
    const to = this.#membership.nextWaitingMember(view, successor, now);
    if (to.node === successor.node) return { view, to };
    // The token doesn't usually take this link, so a fault in it may have gone unnoticed.
    if (!this.#membership.hasJustReplied(to.node, now)) {
      this.#probe(to.node, now);
      this.#stalledUntil = this.#reachability.retryAt(to.node);
      return null;
    }
    RING_COVERAGE_POINTS.idleMembersSkipped.hit();
    return { view, to };
  }

  /**
   * Returns the hop to a reachable member, with a view that excludes this node. If no member is
   * reachable, the node keeps the token, in case the others become reachable before they regenerate
   * the token.
   */
  #stepDown(isLeaving: boolean, now: Millis): NextHop | null {
    const hop = this.#chooseNextHop(true, now);
    if (hop === null || isLeaving) return hop;
    if (hop.to === null || this.#reachability.isUnreachable(hop.to.node)) {
      this.#stalledUntil = Infinity;
      return null;
    }
    RING_COVERAGE_POINTS.steppedDown.hit();
    return hop;
  }

  /** Adds joining nodes and removes leaving ones. */
  #reviseView(isLeaving: boolean, now: Millis): void {
    const token = this.#token;
    const view = this.#membership.reviseView(token, isLeaving, now);
    if (view === token.view) return;
    this.heartbeats.makeDue(now);
    this.#location.updateToken({ ...token, view });
  }

  /**
   * Grants the lock if enough of the lease remains. Retires the token instead if its epoch has no
   * grants left.
   */
  #grantIfPossible(now: Millis): "granted" | "no lease" | "epoch exhausted" {
    const token = this.#token;
    if (!this.#grants.mayGrant(token, now)) return "no lease";
    if (this.#grants.needsNewerLease(this.heartbeats.renewingSince(now))) return "no lease";
    const grantsPerEpoch = this.#options.grantsPerEpoch?.() ?? GRANTS_PER_EPOCH;
    if (token.grants >= grantsPerEpoch - 1) {
      RING_COVERAGE_POINTS.epochExhausted.hit();
      this.#location.retire(token.epoch);
      return "epoch exhausted";
    }
    assert(!this.#acceptor.isSuperseded(token.epoch), "a superseded token grants nothing");
    this.#location.updateToken(this.#grants.grant(token));
    return "granted";
  }

  #sendHeartbeat(requestsLease: boolean, now: Millis): void {
    const { epoch } = this.#token;
    this.#quorum.recordBroadcast(now);
    this.heartbeats.recordSent(requestsLease, now);
    broadcast(this.#createHeartbeat(requestsLease, now), this.#options, this.#outbox);
    // A superseded token may only be used until its current lease expires.
    if (!requestsLease || this.#acceptor.isSuperseded(epoch)) return;
    this.#acceptor.support(epoch, true, now);
    this.#grants.recordSupport(epoch, this.#options.self, now);
    this.heartbeats.scheduleLeaseRequest(now);
  }

  #createHeartbeat(requestsLease: boolean, now: Millis): Heartbeat {
    const { epoch, sequence, view } = this.#token;
    return {
      type: "renew",
      epoch,
      sequence,
      view,
      incarnation: this.#options.incarnation,
      sentAt: now,
      isLease: requestsLease,
      fence: this.#grants.fence,
      hasQuorum: this.#quorum.hasQuorum !== false,
    };
  }

  #sendToken({ token, to }: Handover): void {
    this.#outbox.send(to.node, { type: "token", toIncarnation: to.incarnation, token });
  }
}
