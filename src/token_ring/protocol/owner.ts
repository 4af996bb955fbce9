/**
 * The node that has the token: it grants the lock, asks for the lease a grant needs, tells all
 * machines that it has the token, adds and removes members, and passes the token on.
 *
 * It passes the token only to a member that answers it. If no majority answers, it steps down: it
 * gives no more signs, passes the token on if it can, and leaves the view until it has a quorum again.
 *
 * @module
 */

import type { Millis, ProcessId } from "../../core/protocol/process.ts";
import type { Acceptor } from "./acceptor.ts";
import { RING_LANDMARKS } from "./landmarks.ts";
import type { LockGrants } from "./lock_grants.ts";
import type { Membership, NextHop } from "./membership.ts";
import { GRANTS_PER_EPOCH, type Renew, type Support, type Token } from "./messages.ts";
import { broadcast, type TokenRingOutbox } from "./outbox.ts";
import type { Quorum } from "./quorum.ts";
import type { Reachability } from "./reachability.ts";
import type { RingRules, RingTimes, TokenRingOptions } from "./ring_options.ts";
import { Handover, type TokenLocation } from "./token_location.ts";

/** When the token's owner tells all machines that it is here, and asks them for a lease. Without
 * these signs the others have a new token made; without a lease the lock can't be granted. */
export class OwnerSigns {
  readonly #times: RingTimes;
  #at: Millis = Infinity;
  #leaseAskedAt: Millis = -Infinity;
  /** When all machines were last told where the token is, by this node or, as far as it heard, by
   * another. */
  #toldAt: Millis = -Infinity;

  constructor(times: RingTimes) {
    this.#times = times;
  }

  /** When to give the next sign, if the token is still here. */
  get at(): Millis {
    return this.#at;
  }

  /** The token has come. However fast it goes round, signs don't become rarer. */
  came(now: Millis): void {
    const dueAt = Math.max(now, this.#toldAt + this.#times.renewMs);
    this.#at = Math.min(now + this.#times.firstSignMs, dueAt);
  }

  /** There is news to tell. */
  hasten(now: Millis): void {
    this.#at = now;
  }

  /** The lock is wanted or in use here, with this much of its lease left. */
  leaseNeeded(leftMs: Millis, now: Millis): void {
    const { leaseLowMs, renewMs, askAgainMs } = this.#times;
    const pauseMs = leftMs > leaseLowMs ? renewMs : askAgainMs;
    this.#at = Math.min(this.#at, Math.max(now, this.#leaseAskedAt + pauseMs));
  }

  /** This node gives a sign, with or without asking for a lease. */
  given(isLease: boolean, now: Millis): void {
    this.#at = now + this.#times.renewMs;
    this.#toldAt = now;
    if (isLease) this.#leaseAskedAt = now;
  }

  /** Another node gave a sign. */
  heard(now: Millis): void {
    this.#toldAt = now;
  }
}

/** The parts of a node that its owner works with. */
export interface OwnerParts {
  readonly times: RingTimes;
  readonly rules: RingRules;
  readonly acceptor: Acceptor;
  readonly location: TokenLocation;
  readonly grants: LockGrants;
  readonly membership: Membership;
  readonly reachability: Reachability;
  readonly quorum: Quorum;
  /** Asks a machine for an answer, unless it was asked a moment ago. */
  readonly probe: (node: ProcessId, now: Millis) => void;
}

/** What a node does with the token. */
export class Owner {
  readonly #options: TokenRingOptions;
  readonly #outbox: TokenRingOutbox;
  readonly #times: RingTimes;
  readonly #acceptor: Acceptor;
  readonly #location: TokenLocation;
  readonly #grants: LockGrants;
  readonly #membership: Membership;
  readonly #quorum: Quorum;
  readonly #rules: RingRules;
  readonly #reachability: Reachability;
  readonly #probe: OwnerParts["probe"];
  /** The token should move on, but no member that answers is known: when to look again. */
  #stalledUntil: Millis = -Infinity;
  /** When to tell the others that the token is here. */
  readonly signs: OwnerSigns;
  /** The token moves on then, even if unwanted. */
  restUntil: Millis = Infinity;

  constructor(options: TokenRingOptions, outbox: TokenRingOutbox, parts: OwnerParts) {
    this.#options = options;
    this.#outbox = outbox;
    this.#times = parts.times;
    this.#rules = parts.rules;
    this.#acceptor = parts.acceptor;
    this.#location = parts.location;
    this.#grants = parts.grants;
    this.#membership = parts.membership;
    this.#reachability = parts.reachability;
    this.#quorum = parts.quorum;
    this.#probe = parts.probe;
    this.signs = new OwnerSigns(parts.times);
  }

  /** When `use` has something to do, if the token is here. */
  get deadline(): Millis {
    if (this.isSteppingDown) return this.#stalledUntil;
    // The token stays while it is needed here.
    const passAt = this.#stalledUntil > -Infinity ? this.#stalledUntil : this.restUntil;
    return Math.min(this.#grants.isNeeded ? Infinity : passAt, this.signs.at);
  }

  /** Whether this node has no use for the token, because no majority answers it. A grant lasts
   * until its lease is over. */
  get isSteppingDown(): boolean {
    return this.#quorum.isReached === false && !this.#grants.isInUse && this.#rules.hasCheckQuorum;
  }

  /** The token has come, or was made here. */
  take(token: Token, now: Millis): void {
    this.#acceptor.heard(token.epoch);
    this.#location.came(token);
    this.#stalledUntil = -Infinity;
    this.restUntil = now + this.#options.paceMs;
    this.signs.came(now);
    this.#membership.adopt(token.view, token.epoch);
    for (const node of token.waiting) {
      if (node !== this.#options.self) this.#membership.wants(node, now);
    }
    this.#grants.queue.serveAll();
    this.#outbox.arrived(token);
  }

  /** Does what is due with the token. Returns where it should go now, if anywhere. */
  use(isLeaving: boolean, now: Millis): NextHop | null {
    const grants = this.#grants;
    this.#stalledUntil = -Infinity;
    this.#reviseView(isLeaving, now);
    if (this.isSteppingDown) return this.#stepDown(isLeaving, now);
    if (!grants.isNeeded && !this.#membership.someWait(now)) grants.queue.serveAll();
    if (grants.isDue && !this.#grant(now)) return null;
    const { isNeeded } = grants;
    if (!isNeeded && (isLeaving || this.#membership.someWait(now) || now >= this.restUntil)) {
      if (!isLeaving && now >= this.signs.at) this.#giveSign(false, now);
      const hop = this.#route(isLeaving, now);
      if (hop !== null || !isLeaving) return hop;
    }
    if (isNeeded) this.#needLease(now);
    if (now >= this.signs.at) this.#giveSign(isNeeded, now);
    // A node that is a majority by itself needn't wait for others.
    if (grants.isDue) this.#grant(now);
    return null;
  }

  /** Passes the token on. If there is no other member, returns it as it comes back. */
  pass({ view, to }: NextHop, now: Millis): Token | null {
    const token = this.#token;
    const waiting = this.#membership.waitingAmong(view.members, this.#grants.isWanted, now);
    const next = { ...token, sequence: token.sequence + 1, view, waiting };
    if (to === null) return next;
    this.#membership.served(waiting);
    this.#membership.adopt(view, token.epoch);
    const handover = new Handover(next, to, this.#times.handoverMs, now);
    this.#location.passed(handover);
    this.#send(handover);
    return null;
  }

  /** Makes sure a token in transit arrives. Returns whether it has given up: the token may be
   * lost. */
  pursue(handover: Handover, now: Millis): boolean {
    if (now >= handover.endsAt) {
      RING_LANDMARKS.tokenUnanswered.pass();
      this.#location.release();
      this.#reachability.missed(handover.to.node);
      return true;
    }
    if (handover.isDue(now)) this.#send(handover);
    return false;
  }

  /** Tells a node that asks whether the token is here, and how it is used. */
  answer(to: ProcessId, now: Millis): void {
    if (this.#location.here !== null) this.#outbox.send(to, this.#renewal(false, now));
  }

  /** A node has heard a sign, and supports the token if asked to. */
  supported(from: ProcessId, { epoch, sentAt, isLease }: Support): void {
    const { here } = this.#location;
    if (here === null) return;
    if (isLease && epoch === here.epoch) this.#grants.supported(epoch, from, sentAt);
  }

  get #token(): Token {
    return this.#location.here!;
  }

  /** The next hop; null while it is open whether the next member answers. */
  #route(isLeaving: boolean, now: Millis): NextHop | null {
    const hop = this.#membership.nextHop(this.#token, isLeaving, now);
    if (hop.to === null || !this.#reachability.isSuspected(hop.to.node, now)) return hop;
    if (!this.#rules.checksSuccessor) return hop;
    this.#probe(hop.to.node, now);
    const { view, to } = this.#membership.detour(this.#token, hop.view);
    if (to === null && isLeaving) return hop;
    if (to === null || this.#reachability.isSuspected(to.node, now)) {
      const { node } = to ?? hop.to;
      this.#probe(node, now);
      // If that was its last chance, the member after it is next.
      if (to !== null && this.#reachability.isUnreachable(node)) return this.#route(isLeaving, now);
      this.#stalledUntil = this.#reachability.retryAt(node);
      return null;
    }
    return { view: isLeaving ? view : this.#membership.bypass(view, to, now), to };
  }

  /** Passes the token to a member that answers, in a view without this node. If there is none, it
   * keeps the token, in case the others come back before they have made another. */
  #stepDown(isLeaving: boolean, now: Millis): NextHop | null {
    const hop = this.#route(true, now);
    if (hop === null || isLeaving) return hop;
    if (hop.to === null || this.#reachability.isUnreachable(hop.to.node)) {
      this.#stalledUntil = Infinity;
      return null;
    }
    RING_LANDMARKS.steppedDown.pass();
    return hop;
  }

  /** Adds joining nodes and removes leaving ones. */
  #reviseView(isLeaving: boolean, now: Millis): void {
    const token = this.#token;
    const view = this.#membership.revise(token, isLeaving, now);
    if (view === token.view) return;
    this.signs.hasten(now);
    this.#location.changed({ ...token, view });
  }

  /** Grants the lock if the lease is long enough. Returns false if the epoch has no grants left. */
  #grant(now: Millis): boolean {
    const token = this.#token;
    if (!this.#grants.mayGrant(token, now)) return true;
    const { grantsPerEpoch = GRANTS_PER_EPOCH } = this.#options;
    if (token.grants >= grantsPerEpoch - 1) {
      RING_LANDMARKS.epochUsedUp.pass();
      this.#location.doom(token.epoch);
      return false;
    }
    this.#location.changed(this.#grants.grant(token));
    return true;
  }

  #needLease(now: Millis): void {
    this.signs.leaseNeeded(this.#grants.leaseLeftMs(this.#token.epoch, now), now);
  }

  /** Tells all machines that the token is here, and asks for their support if needed. */
  #giveSign(isLease: boolean, now: Millis): void {
    const { epoch } = this.#token;
    this.#quorum.askedAll(now);
    this.signs.given(isLease, now);
    broadcast(this.#renewal(isLease, now), this.#options, this.#outbox);
    // A dead token may be used only until its lease ends.
    if (!isLease || this.#acceptor.isDead(epoch)) return;
    this.#acceptor.support(epoch, true, now);
    this.#grants.supported(epoch, this.#options.self, now);
    this.#needLease(now);
  }

  #renewal(isLease: boolean, now: Millis): Renew {
    const { epoch, sequence, view } = this.#token;
    return {
      type: "renew",
      epoch,
      sequence,
      view,
      incarnation: this.#options.incarnation,
      sentAt: now,
      isLease,
      fence: this.#grants.fence,
      hasQuorum: this.#quorum.isReached !== false,
    };
  }

  #send({ token, to }: Handover): void {
    this.#outbox.send(to.node, { type: "token", to: to.incarnation, token });
  }
}
