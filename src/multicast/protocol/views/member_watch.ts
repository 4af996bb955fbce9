/**
 * Who of a view is still there.
 *
 * Each member tells the next few that it is there, and watches the few before it. So the traffic
 * grows with the group, not with its square. Whoever needs something of another one, and doesn't hear
 * it, asks whether it is there: the path between them may be the only one that is broken. Whoever
 * misses somebody tells everybody.
 *
 * Silence and a refused connection are only suspicions: a firewall or a proxy can produce both. They
 * let a majority exclude a member. Only a proof of death counts towards a smaller quorum.
 *
 * @module
 */

import type { Millis, ProcessId } from "../../../core/protocol/process.ts";
import type { ViewNews } from "./view_messages.ts";

/** A member is missed after this much silence by default.
 *
 * Trade-off: sooner, and a machine that is merely busy stops the group for a moment, or is left out;
 * later, and everybody waits longer for a machine that has vanished. */
export const PATIENCE_MS: Millis = 1000;

/** How many signs of life there are in that time. */
const SIGNS = 10;

/** The first sign of life of somebody new may take this much longer: nobody knows how far away it is. */
export const FIRST_SIGN_MS: Millis = 1000;

/** How many members watch each. */
const WATCHERS = 3;

/** A member that says that it hears no majority is deaf for this many heartbeats from then on. */
const DEAF_SIGNS = 3;

/** Whoever is needed is asked for an answer after this share of the patience. */
const ASKED_AFTER = 0.25;

/** The share of the patience that is left for somebody whom another member has missed already. */
const REPORTED = 0.2;

/** A call that comes this much too late means that this process stood still. */
const LATE_MS: Millis = 20;

/** A member that is heard this long after it seemed to crash is alive. */
const REFUTED_AFTER_MS: Millis = 1000;

/** A proof is withdrawn after this many such datagrams: an operator can remove a living member. */
const REFUTING_DATAGRAMS = 5;

/** A crash is recent for this share of the failure timeout, so the others can't have timed this member
 * out before it; and for at most `RECENT_MS` after the heartbeat that was due. */
const RECENT_SHARE = 0.8;
const RECENT_MS: Millis = 1000;

/** What one member knows of the others' presence. */
export class MemberWatch {
  readonly #self: ProcessId;
  readonly #patienceMs: Millis;
  readonly #tell: (to: ProcessId, news: ViewNews) => void;
  readonly #signs: readonly Sign[];
  /** Whom this member watches, and who watches it. */
  readonly #wards: readonly ProcessId[];
  readonly #watchers: readonly ProcessId[];
  #signAt: Millis;
  /** When there is something to say or to notice, at the earliest. */
  #checkAt: Millis;
  #isTold = true;
  /** After a pause, old heartbeats are still queued. Until this time they don't show contact. */
  #staleUntil: Millis = -Infinity;

  /** When all watched members had last been heard while nobody was missed, in this view or an earlier
   * one. */
  contactAt: Millis = -Infinity;

  /** For member `self` of a view that begins.
   *
   * @param firstMs How long the first sign of life of each member may take. */
  constructor(
    self: ProcessId,
    firstMs: readonly Millis[],
    patienceMs: Millis,
    tell: (to: ProcessId, news: ViewNews) => void,
    now: Millis,
  ) {
    const size = firstMs.length;
    this.#self = self;
    this.#patienceMs = patienceMs;
    this.#tell = tell;
    this.#signs = firstMs.map((ms) => new Sign(now + ms));
    const near = Array.from({ length: Math.min(WATCHERS, size - 1) }, (_, i) => i + 1);
    this.#wards = near.map((step) => (self + size - step) % size);
    this.#watchers = near.map((step) => (self + step) % size);
    this.#signAt = this.#checkAt = size > 1 && patienceMs < Infinity ? now : Infinity;
  }

  /** The time between two signs of life. */
  get signMs(): Millis {
    return this.#patienceMs / SIGNS;
  }

  /** When to call `tick` next. */
  get deadline(): Millis {
    return this.#isTold ? this.#checkAt : -Infinity;
  }

  /** Whether somebody is missed, here or elsewhere. */
  get isSomebodyMissed(): boolean {
    return this.#signs.some((sign) => sign.isMissed);
  }

  /** Those that this member can't hear itself, or that are deaf. */
  get unheard(): ProcessId[] {
    return this.#select(({ isUnheard }) => isUnheard);
  }

  /** Whether anybody misses p. */
  isMissed(p: ProcessId): boolean {
    return this.#signs[p]!.isMissed;
  }

  /** Whether this member and p can't hear each other. */
  isUnheard(p: ProcessId): boolean {
    return this.#signs[p]!.isUnheard;
  }

  /** Whether p seems to have crashed, or is proven dead. */
  hasEnded(p: ProcessId): boolean {
    return this.#signs[p]!.hasEnded;
  }

  /** Whether p is proven dead. */
  isDead(p: ProcessId): boolean {
    return this.#signs[p]!.isDead;
  }

  /** The members whose death was proven only long after this one had lost contact. They may have gone on
   * without it in between. */
  get deadAfterGap(): ProcessId[] {
    return this.#select(({ isDead, diedInContact }) => isDead && !diedInContact);
  }

  /** Something came from p. */
  hear(p: ProcessId, now: Millis): void {
    this.#signs[p]!.hear(this.#patienceMs, now);
  }

  /** p seems to have crashed: its connection has closed, and its port refuses another. */
  suspect(p: ProcessId, now: Millis): void {
    const sign = this.#signs[p]!;
    if (sign.hasEnded || p === this.#self) return;
    sign.suspectedAt = now;
    this.#isTold = false;
  }

  /** p has shown that it is alive, though not in this view. */
  refute(p: ProcessId, now: Millis): void {
    this.#signs[p]!.refute(this.#patienceMs, now);
  }

  /** p is proven dead. */
  end(p: ProcessId): void {
    const sign = this.#signs[p]!;
    if (sign.isDead || p === this.#self) return;
    sign.isDead = true;
    this.#isTold = false;
  }

  /** Takes in whom another member misses. If it hears neither this one nor a majority, it might as well be
   * gone: it would coordinate without ever getting a quorum. A member in both
   * lists is suspected to have crashed; one that is only in `ended` is proven dead. */
  learn(
    from: ProcessId,
    silent: readonly ProcessId[],
    ended: readonly ProcessId[],
    now: Millis,
  ): void {
    const heard = this.#signs.filter((_, p) => !silent.includes(p) && !ended.includes(p)).length;
    const sender = this.#signs[from]!;
    const lacksQuorum = silent.includes(this.#self) && 2 * heard <= this.#signs.length;
    if (!lacksQuorum || now >= sender.deafUntil) sender.lacksQuorumSince = Infinity;
    if (lacksQuorum) {
      sender.lacksQuorumSince = Math.min(sender.lacksQuorumSince, now);
      sender.deafUntil = now + DEAF_SIGNS * this.signMs;
    }
    // Both sides of a partition that has just healed say the same, for a moment.
    const hasLasted = now - sender.lacksQuorumSince >= DEAF_SIGNS * this.signMs;
    sender.isDeaf = lacksQuorum && (heard === 1 || hasLasted);
    for (const p of silent) if (p !== this.#self) this.#signs[p]!.isReported = true;
    for (const p of ended) {
      if (p === this.#self) continue;
      const sign = this.#signs[p]!;
      // Two members could otherwise keep a false report alive by repeating it to each other.
      if (sign.wasRefuted && now - sign.receivedAt < this.#patienceMs) continue;
      if (silent.includes(p)) sign.suspectedAt = Math.min(sign.suspectedAt, now);
      else sign.isDead = true;
    }
  }

  /** Expects an answer from all, not only from those that it watches. Those that others already miss
   * get less time.
   *
   * @param from When the answers can be here. */
  expectAll(from: Millis): void {
    for (const sign of this.#signs) sign.expect(from, this.#patienceMs);
    this.#checkAt = Math.min(this.#checkAt, this.#nextAt());
  }

  /** Asks those whether they are there without whom this member can't go on, and whom it doesn't watch. The
   * next ticks do so until they answer. */
  ask(needed: readonly ProcessId[], now: Millis): void {
    for (const [p, sign] of this.#signs.entries()) {
      const isNeeded = needed.includes(p) && !this.#wards.includes(p) && !sign.isDead;
      if (isNeeded) sign.ask(ASKED_AFTER * this.#patienceMs, now);
      else if (!sign.isSilent) sign.isAsked = false;
    }
  }

  /** Expects signs of life only from those that it watches: the others answer somebody else. */
  expectNone(): void {
    for (const [p, sign] of this.#signs.entries()) {
      if (!sign.isExpected) continue;
      sign.isExpected = false;
      if (!this.#wards.includes(p)) sign.isSilent = false;
    }
  }

  /** Says that this member is there, and notices who isn't. Returns whether it was time for a sign of
   * life. */
  tick(now: Millis): boolean {
    if (now < this.deadline) return false;
    const lateMs = now - this.#checkAt;
    // Whoever stood still has heard nobody meanwhile; what they said may be waiting to be read.
    if (lateMs > LATE_MS) { for (const sign of this.#signs) sign.excuse(lateMs, now); }
    if (lateMs > this.#recentMs / 2) this.#staleUntil = now + this.#recentMs / 2;
    const isTime = now >= this.#signAt;
    if (isTime) {
      this.#signAt = now + this.signMs;
      // Somebody may hear this member, and has to go on without it.
      if (this.#isDeaf) this.#isTold = false;
      for (const p of this.#watchers) this.#tell(p, { type: "alive" });
      for (const [p, { isAsked }] of this.#signs.entries()) {
        if (isAsked) this.#tell(p, { type: "ask" });
      }
    }
    for (const [p, sign] of this.#signs.entries()) {
      if (now >= sign.deafUntil) sign.isDeaf = false;
      if (p === this.#self || sign.isSilent || !this.#isExpected(p)) continue;
      if (now < sign.missedAt(this.#patienceMs)) continue;
      sign.isSilent = true;
      this.#isTold = false;
    }
    if (!this.#isTold) this.#tellMissed();
    this.#checkAt = this.#nextAt();
    return isTime;
  }

  /** Notes which deaths were proven while this member was in contact with its group. Call it after `tick`.
   *
   * @param isOpen Whether no view change is under way. */
  trackContact(isOpen: boolean, now: Millis): void {
    if (isOpen && now >= this.#staleUntil && !this.isSomebodyMissed) {
      const heardAt = Math.min(now, ...this.#wards.map((p) => this.#signs[p]!.receivedAt));
      this.contactAt = Math.max(this.contactAt, heardAt);
    }
    if (now - this.contactAt >= this.#recentMs) return;
    for (const sign of this.#signs) sign.diedInContact = sign.isDead;
  }

  get #recentMs(): Millis {
    return Math.min(RECENT_SHARE * this.#patienceMs, this.signMs + RECENT_MS);
  }

  /** Whether this member hears no majority, though more may be alive. */
  get #isDeaf(): boolean {
    const heard = this.#signs.filter(({ isUnheard }) => !isUnheard).length;
    return this.#signs.some(({ isSilent }) => isSilent) && 2 * heard <= this.#signs.length;
  }

  #tellMissed(): void {
    this.#isTold = true;
    // A deaf member may never be able to refute its suspicions. It reports them as silence, to the
    // suspects too: they may hear it, and would wait for its answers.
    const isDeaf = this.#isDeaf;
    const isGone = (sign: Sign) => isDeaf ? sign.isDead : sign.hasEnded;
    const news: ViewNews = {
      type: "missed",
      silent: this.#select(({ isSilent, hasEnded, isDead }) => (isSilent || hasEnded) && !isDead),
      ended: this.#select(isGone),
    };
    for (const [p, sign] of this.#signs.entries()) {
      if (p !== this.#self && !isGone(sign)) this.#tell(p, news);
    }
  }

  #isExpected(p: ProcessId): boolean {
    const { isExpected, isAsked } = this.#signs[p]!;
    return this.#wards.includes(p) || isExpected || isAsked;
  }

  #nextAt(): Millis {
    let at = this.#signs.length > 1 ? this.#signAt : Infinity;
    for (const [p, sign] of this.#signs.entries()) {
      if (p === this.#self || sign.isSilent || !this.#isExpected(p)) continue;
      at = Math.min(at, sign.missedAt(this.#patienceMs));
    }
    return at;
  }

  #select(condition: (sign: Sign) => boolean): ProcessId[] {
    return this.#signs.flatMap((sign, p) => condition(sign) ? [p] : []);
  }
}

/** The signs of life of one member. */
class Sign {
  #heardAt: Millis;
  #isNew = true;
  /** When it was first heard after its proven death; and how often since the grace period. */
  #heardDeadAt: Millis = Infinity;
  #heardDeadCount = 0;
  /** The usual time between two signs, and its spread (Jacobson 1988, as for round trips). */
  #usualMs: Millis = 0;
  #spreadMs: Millis = 0;

  /** Missed by this member. */
  isSilent = false;
  /** Missed by another one. */
  isReported = false;
  /** Since when it seems to have crashed; Infinity if it doesn't. */
  suspectedAt: Millis = Infinity;
  isDead = false;
  /** Whether it has turned out to be alive after a report of its crash. */
  wasRefuted = false;
  /** Whether it was proven dead before this member had lost contact with the group. */
  diedInContact = false;
  /** When its last datagram arrived. */
  receivedAt: Millis = -Infinity;
  /** Whether it hears no majority itself, as far as is known. */
  isDeaf = false;
  deafUntil: Millis = Infinity;
  /** Since when it has kept saying that it hears no majority. */
  lacksQuorumSince: Millis = Infinity;
  /** Whether it was asked for something. */
  isExpected = false;
  /** Whether it was asked if it is there, and hasn't answered. */
  isAsked = false;

  constructor(firstAt: Millis) {
    this.#heardAt = firstAt;
  }

  get hasEnded(): boolean {
    return this.isDead || this.suspectedAt < Infinity;
  }

  get isUnheard(): boolean {
    return this.isSilent || this.isDeaf || this.hasEnded;
  }

  get isMissed(): boolean {
    return this.isUnheard || this.isReported;
  }

  hear(patienceMs: Millis, now: Millis): void {
    if (this.#isNew) this.#heardAt = now;
    this.#isNew = false;
    // After a longer pause this process has missed it, or stood still itself: that isn't usual.
    const ms = Math.min(Math.max(0, now - this.#heardAt), patienceMs);
    this.#spreadMs += (Math.abs(ms - this.#usualMs) - this.#spreadMs) / 4;
    this.#usualMs += (ms - this.#usualMs) / 8;
    this.#heardAt = Math.max(now, this.#heardAt);
    this.isSilent = this.isReported = this.isAsked = false;
    this.receivedAt = now;
    this.refute(patienceMs, now);
  }

  refute(patienceMs: Millis, now: Millis): void {
    if (!this.hasEnded) return;
    // A crashed process's last datagrams may arrive after the report, but not this late.
    const graceMs = Math.min(patienceMs, REFUTED_AFTER_MS);
    if (now - this.suspectedAt >= graceMs) this.suspectedAt = Infinity;
    if (this.isDead) {
      this.#heardDeadAt = Math.min(this.#heardDeadAt, now);
      if (now - this.#heardDeadAt >= graceMs) this.#heardDeadCount++;
      if (this.#heardDeadCount < REFUTING_DATAGRAMS) return;
      this.isDead = this.diedInContact = false;
      this.#heardDeadAt = Infinity;
      this.#heardDeadCount = 0;
    }
    this.wasRefuted ||= !this.hasEnded;
  }

  /** Expects an answer from now on if it has been silent for this long. */
  ask(silentMs: Millis, now: Millis): void {
    if (this.isAsked || now - this.#heardAt < silentMs) return;
    this.isAsked = true;
    this.#heardAt = now; // It wasn't expected to say anything before.
  }

  expect(from: Millis, patienceMs: Millis): void {
    if (this.isExpected) return;
    this.isExpected = true;
    const lostMs = this.isReported ? patienceMs * (1 - REPORTED) : 0;
    this.#heardAt = Math.max(this.#heardAt, from - lostMs);
  }

  excuse(lateMs: Millis, now: Millis): void {
    this.#heardAt = Math.max(this.#heardAt, Math.min(this.#heardAt + lateMs, now));
  }

  /** When its silence is too long. */
  missedAt(patienceMs: Millis): Millis {
    return this.#heardAt + patienceMs + 4 * this.#spreadMs;
  }
}
