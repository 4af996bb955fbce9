/**
 * The lease layer: a grant needs the token, and enough remaining lease to warn the lock's user
 * before it expires. After that, the grant depends only on the lease, not on the token.
 *
 * The owner requests the lease with its heartbeats, and the other nodes reply with their support.
 * The rules are in `lease.ts` and `acceptor.ts`.
 */

import { assert } from "../../base/assert.ts";
import type { Millis, ProcessId } from "../../base/process.ts";
import type { Acceptor } from "./acceptor.ts";
import { RING_COVERAGE_POINTS } from "./coverage.ts";
import { FENCE_BLOCK, nextFenceLimit } from "./fencing.ts";
import { HeartbeatSchedule } from "./heartbeat_schedule.ts";
import { Lease } from "./lease.ts";
import type { Heartbeat, HeartbeatAck } from "./messages.ts";
import { broadcast } from "./outbox.ts";
import type { RingContext } from "./ring_options.ts";
import type { RingStep, TokenPassing } from "./token_passing.ts";
import type { TokenTransport } from "./token_transport.ts";

interface SentSupport {
  readonly to: ProcessId;
  readonly reply: HeartbeatAck;
  readonly sentAt: Millis;
  resendAt: Millis;
}

export class LeaseLayer {
  readonly #context: RingContext;
  readonly #ring: TokenPassing;
  readonly #acceptor: Acceptor;
  readonly #transport: TokenTransport;
  readonly #lease: Lease;
  readonly #heartbeats: HeartbeatSchedule;
  /** The latest grant, which is current while the ring has a holder. */
  #grant: { readonly epoch: number; readonly fence: number } = { epoch: 0, fence: 0 };
  /** The highest fencing number that this node's lease requests, and so its lease, cover. */
  #fenceLimit = 0;
  /** This node's reply to the latest lease request; null once the lock has been released. */
  #support: SentSupport | null = null;

  constructor(
    context: RingContext,
    ring: TokenPassing,
    acceptor: Acceptor,
    transport: TokenTransport,
  ) {
    this.#context = context;
    this.#ring = ring;
    this.#acceptor = acceptor;
    this.#transport = transport;
    this.#lease = new Lease(context.leaseMs, context.size);
    this.#heartbeats = new HeartbeatSchedule(context.timing);
  }

  /** When the next timer is due. */
  get deadline(): Millis {
    const sendsHeartbeats = this.#ring.token !== null && !this.#transport.isSteppingDown;
    const heartbeatAt = sendsHeartbeats ? this.#heartbeats.dueAt : Infinity;
    return Math.min(this.expiresAt, heartbeatAt, this.#support?.resendAt ?? Infinity);
  }

  /** When the current grant's lease expires; Infinity without a grant. */
  get expiresAt(): Millis {
    return this.#ring.holder === null ? Infinity : this.#lease.expiresAt(this.#grant.epoch);
  }

  /** The current grant's fencing number; null without a grant. */
  get fence(): number | null {
    return this.#ring.holder === null ? null : this.#grant.fence;
  }

  // --- the owner

  tokenArrived(now: Millis): void {
    this.#support = null;
    this.#heartbeats.stopRenewing();
    this.#heartbeats.tokenArrived(now);
  }

  /** Makes a heartbeat due immediately, to announce a change. */
  makeHeartbeatDue(now: Millis): void {
    this.#heartbeats.makeDue(now);
  }

  /** Called while the owner requests no lease, so that a late reply doesn't start a command. */
  stopRenewing(): void {
    this.#heartbeats.stopRenewing();
  }

  /** Grants the lock if that is the ring's next step, and sends heartbeats as they are due. */
  grantAndRenew(step: RingStep, now: Millis): void {
    const { needsToken } = this.#ring;
    if (step === "grant") {
      this.#coverNextFence(now);
      this.#grantIfPossible(now);
    }
    const { holder } = this.#ring;
    if (needsToken) this.#heartbeats.scheduleLeaseRequest(now, holder?.isGuarded === false);
    else this.#heartbeats.stopRenewing();
    if (now >= this.#heartbeats.dueAt) this.#sendHeartbeat(needsToken, now);
    // A node that is a majority by itself got its lease from the heartbeat above.
    if (step === "grant" && holder === null) this.#grantIfPossible(now);
  }

  /** Replaces the lease with one for the next block of fencing numbers, if it has none left. */
  #coverNextFence(now: Millis): void {
    const block = this.#context.fenceBlock?.() ?? FENCE_BLOCK;
    const { epoch, fence } = this.#ring.token!;
    const limit = nextFenceLimit(fence, block);
    if (fence < this.#fenceLimit || limit === this.#fenceLimit) return;
    if (this.#lease.expiresAt(epoch) > now) RING_COVERAGE_POINTS.fencesExhausted.hit();
    this.#fenceLimit = limit;
    this.#lease.release();
    this.#heartbeats.makeDue(now);
  }

  /** Grants the lock if the lease covers the next fencing number, and enough of it remains. */
  #grantIfPossible(now: Millis): void {
    const { outbox, timing } = this.#context;
    const { epoch, fence } = this.#ring.token!;
    const expiresAt = this.#lease.expiresAt(epoch);
    const { longestMs } = this.#transport.reachability.roundTrips;
    if (fence >= this.#fenceLimit || expiresAt - now < timing.leaseNeededMs(longestMs)) return;
    // The rest of a lease from before the current series of renewals may be too short for a command
    // to survive an outage.
    const isFresh = this.#lease.isRenewedSince(this.#heartbeats.renewingSince(now));
    if (this.#ring.queue[0]!.isGuarded && !isFresh) return;
    assert(!this.#acceptor.isSuperseded(epoch), "a superseded token grants nothing");
    const { id } = this.#ring.grant();
    this.#grant = { epoch, fence: this.#ring.token!.fence };
    outbox.granted(id, this.#grant.fence, expiresAt);
  }

  sendHeartbeatTo(to: ProcessId, now: Millis): void {
    if (this.#ring.token !== null) this.#context.outbox.send(to, this.#createHeartbeat(false, now));
  }

  #sendHeartbeat(requestsLease: boolean, now: Millis): void {
    const { epoch } = this.#ring.token!;
    this.#transport.quorum.recordBroadcast(now);
    this.#heartbeats.recordSent(requestsLease, now);
    if (requestsLease) this.#acceptor.reserveFences(this.#fenceLimit);
    broadcast(this.#createHeartbeat(requestsLease, now), this.#context);
    // A superseded token may only be used until its current lease expires.
    if (!requestsLease || this.#acceptor.isSuperseded(epoch)) return;
    this.#acceptor.support(epoch, true, now);
    this.#recordSupport(epoch, this.#context.self, now);
    this.#heartbeats.scheduleLeaseRequest(now);
  }

  #createHeartbeat(requestsLease: boolean, now: Millis): Heartbeat {
    const { epoch, sequence, view } = this.#ring.token!;
    return {
      type: "renew",
      epoch,
      sequence,
      view,
      incarnation: this.#context.incarnation,
      sentAt: now,
      isLease: requestsLease,
      fenceLimit: this.#fenceLimit,
      fence: this.fence,
      hasQuorum: this.#transport.quorum.hasQuorum !== false,
    };
  }

  /** Handles the reply to a heartbeat, which may extend the lease. */
  receiveHeartbeatAck(from: ProcessId, message: HeartbeatAck, now: Millis): void {
    const { epoch, incarnation, sentAt, isLease, fenceLimit } = message;
    if (incarnation !== this.#context.incarnation || sentAt > now || this.#ring.isLeaving) return;
    const { location, reachability } = this.#transport;
    if (reachability.recordAckedHeartbeat(from, sentAt, now)) {
      this.#transport.recordReply(from, now);
    }
    // The token may have moved on, and be back before the next renewal is due.
    const token = this.#ring.token ?? location.latestVersion;
    const isCurrent = epoch === token.epoch && fenceLimit === this.#fenceLimit;
    if (isLease && isCurrent) this.#recordSupport(epoch, from, sentAt);
  }

  #recordSupport(epoch: number, node: ProcessId, sentAt: Millis): void {
    const { holder } = this.#ring;
    const isExtended = this.#lease.recordSupport(epoch, node, sentAt);
    if (isExtended && holder !== null && this.#grant.epoch === epoch) {
      this.#context.outbox.extended(holder.id, this.expiresAt);
    }
  }

  /** Revokes the current grant if its lease has expired. */
  revokeIfExpired(now: Millis): void {
    const { holder } = this.#ring;
    if (holder === null || now < this.expiresAt) return;
    RING_COVERAGE_POINTS.leaseExpired.hit();
    this.#ring.revoke();
    this.#context.outbox.lost(holder.id);
  }

  subtractSleep(sleptMs: Millis, now: Millis): void {
    this.#lease.subtractSleep(sleptMs, now);
  }

  /** Gives up the lease, because the node is leaving. */
  release(): void {
    this.#lease.release();
    this.#acceptor.releaseOwnSupport();
  }

  // --- the other nodes

  /** Returns whether this node supports another node's lease, which it hasn't seen released. */
  isSupporting(now: Millis): boolean {
    return this.#support !== null && now < this.#support.sentAt + this.#context.leaseMs;
  }

  /** @param isCurrent Whether the heartbeat is for the latest token version seen. */
  receiveHeartbeat(from: ProcessId, message: Heartbeat, isCurrent: boolean, now: Millis): void {
    const { outbox, rules, timing } = this.#context;
    const { epoch, incarnation, sentAt, fence, fenceLimit } = message;
    const isLease = message.isLease && !rules.mustStepDown(message.hasQuorum, fence !== null);
    const reply = { type: "support", epoch, incarnation, sentAt, isLease, fenceLimit } as const;
    if (isCurrent) {
      this.#heartbeats.recordReceived(now);
      if (fence !== null && this.#ring.queue.length > 0) outbox.busy(from, fence);
      // Most grants end before their first renewal, so silence after a single request is normal.
      const resendAt = this.#support?.to === from ? now + 2 * timing.leaseRetryMs : Infinity;
      if (isLease) this.#support = { to: from, reply, sentAt: now, resendAt };
      else if (fence === null) this.#support = null;
    }
    if (isLease) {
      this.#acceptor.reserveFences(fenceLimit);
      this.#acceptor.support(epoch, false, now);
    }
    outbox.send(from, reply);
  }

  /**
   * Retransmits this node's latest support when the holder's renewals stop arriving.
   *
   * An outage also drops the replies that are in flight, so the holder knows of less support than
   * it has. Without retransmissions, an outage would use up its own length and two round trips of
   * the lease, instead of one round trip. To the holder, a retransmission is an ordinary duplicate.
   */
  retransmitSupport(now: Millis): void {
    if (this.#support === null || now < this.#support.resendAt) return;
    const { outbox, timing } = this.#context;
    if (now > this.#support.sentAt + timing.supportRetransmitMs) {
      this.#support = null;
      return;
    }
    RING_COVERAGE_POINTS.supportRetransmitted.hit();
    this.#support.resendAt = now + timing.leaseRetryMs;
    outbox.send(this.#support.to, this.#support.reply);
  }
}
