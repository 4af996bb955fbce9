/**
 * A heartbeat failure detector for the members of one view.
 *
 * Each member sends heartbeats to the next few members in the view, and monitors the few that
 * precede it, so traffic grows linearly with the group size. A member also pings any silent member
 * that it is waiting for, since the path between the two may be the only broken one. Suspicions are
 * reported to all members.
 *
 * A large group saves five heartbeats in six: a member sends them only to the next member, and half
 * as often. If a heartbeat is late, its receiver pings all of its few predecessors, and counts their
 * silence from the last heartbeat. So a failure is noticed as quickly, even if it hits several
 * neighbors, and lost datagrams still cause few suspicions.
 *
 * Silence and a refused connection only raise a suspicion, because a firewall or a proxy can cause
 * both. A suspicion lets a majority exclude the member. Only a proof of death reduces the quorum.
 *
 * If a live member times out early in a view, the next view would probably end in the same way. So
 * it starts with longer timeouts, which double until a view lasts (exponential backoff).
 */

import { assert } from "../../../base/assert.ts";
import { indicesWhere } from "../../../base/indices.ts";
import type { Millis, ProcessId } from "../../../base/process.ts";
import type { ViewMessageBody } from "./view_messages.ts";

/**
 * By default, a member is suspected after it has been silent for this long.
 *
 * Trade-off: with a shorter timeout, a machine that is merely busy blocks the group briefly or is
 * excluded. With a longer one, all members wait longer for a machine that has vanished.
 */
export const FAILURE_TIMEOUT_MS: Millis = 1000;

const HEARTBEATS_PER_TIMEOUT = 10;

/** While heartbeats are saved, their interval is this many times as long. */
const SAVING_INTERVAL_FACTOR = 2;

/** One of those heartbeats is late after this many of its intervals. */
const LATE_HEARTBEAT_INTERVALS = 1.25;

/** Round trips are then measured only once in this many failure timeouts. */
const SAVING_MEASURE_TIMEOUTS = 4;

/** Extra time for a new member's first heartbeat, since its round-trip time is unknown. */
export const NEW_MEMBER_GRACE_MS: Millis = 1000;

/** The longest round trip that timeouts allow for: a queue of 5 s in each direction, and a margin. */
export const MAX_ROUND_TRIP_MS: Millis = 12_000;

/** The early part of a view ends this many timeouts after its handshake. */
const EARLY_TIMEOUTS = 4;

/** The number of members that monitor each member. */
const MONITORS_PER_MEMBER = 3;

/**
 * A member counts as isolated for this many heartbeat intervals after it reports that it can't
 * reach a majority.
 */
const ISOLATION_HEARTBEAT_INTERVALS = 3;

/**
 * A member that this process is waiting for is pinged after this fraction of the failure timeout.
 */
const PING_AFTER_FRACTION = 0.25;

/**
 * A member that others have reported as suspected gets only this fraction of the failure timeout to
 * reply.
 */
const REPORTED_TIMEOUT_FRACTION = 0.2;

/** A tick that is this late means that this process was paused. */
const PAUSE_THRESHOLD_MS: Millis = 20;

/** A datagram that arrives this long after a suspected crash refutes the suspicion. */
const REFUTED_AFTER_MS: Millis = 1000;

/**
 * This many datagrams after `REFUTED_AFTER_MS` refute even a proof of death, since an operator can
 * remove a live member by mistake.
 */
const REFUTING_DATAGRAMS = 5;

/**
 * The last contact with the group counts as recent for this fraction of the failure timeout,
 * because the other members can't have timed this member out yet. The period ends at most
 * `MAX_RECENT_CONTACT_MS` after the next heartbeat was due.
 */
const RECENT_CONTACT_FRACTION = 0.8;
const MAX_RECENT_CONTACT_MS: Millis = 1000;

export class FailureDetector {
  readonly #self: ProcessId;
  readonly #failureTimeoutMs: Millis;
  readonly #send: (to: ProcessId, body: ViewMessageBody) => void;
  readonly #peers: readonly PeerState[];
  /** The members that monitor this one. */
  readonly #monitors: readonly ProcessId[];
  /** The members that this one may monitor, the nearest first. */
  readonly #predecessors: readonly PeerState[];
  /** The members that send no heartbeats to this one, the next to be measured first. */
  readonly #unmonitored: ProcessId[];
  #measureAt: Millis;
  readonly #initialGraceMs: readonly Millis[];
  /** Extends the timeouts that would expire before `#earlyUntil`. */
  readonly #backoffMs: Millis;
  /** Infinity until all members have installed the view. */
  #earlyUntil: Millis = Infinity;
  #hasFalseTimeout = false;
  #heartbeatAt: Millis;
  /** The earliest time at which a heartbeat or a timeout is due. */
  #checkAt: Millis;
  #isReportSent = true;
  /**
   * After a pause, stale heartbeats are still queued, so heartbeats don't count as contact until
   * this time.
   */
  #staleUntil: Millis = -Infinity;

  /**
   * The latest time, in this view or an earlier one, at which this member was receiving datagrams
   * from all monitored members and no member was suspected.
   */
  lastContactAt: Millis = -Infinity;

  /** Whether to save heartbeats. All members must do so, and `lastContactAt` is then unreliable. */
  savesHeartbeats = false;

  /**
   * @param self This member's position in the view.
   * @param initialGraceMs For each member, the extra time allowed for its first heartbeat.
   * @param backoffMs The previous view's `nextBackoffMs`.
   */
  constructor(
    self: ProcessId,
    initialGraceMs: readonly Millis[],
    failureTimeoutMs: Millis,
    send: (to: ProcessId, body: ViewMessageBody) => void,
    now: Millis,
    backoffMs: Millis = 0,
  ) {
    const size = initialGraceMs.length;
    this.#self = self;
    this.#failureTimeoutMs = failureTimeoutMs;
    this.#send = send;
    this.#initialGraceMs = initialGraceMs;
    this.#backoffMs = backoffMs;
    const neighbourOffsets = Array.from(
      { length: Math.min(MONITORS_PER_MEMBER, size - 1) },
      (_, i) => i + 1,
    );
    const monitored = neighbourOffsets.map((offset) => (self + size - offset) % size);
    this.#peers = initialGraceMs.map((ms, p) => new PeerState(p, monitored.includes(p), now + ms));
    this.#predecessors = monitored.map((p) => this.#peers[p]!);
    this.#monitors = neighbourOffsets.map((offset) => (self + offset) % size);
    this.#unmonitored = Array.from(
      { length: size - 1 - monitored.length },
      (_, i) => (self + 1 + i) % size,
    );
    this.#measureAt = now + failureTimeoutMs;
    this.#heartbeatAt = this.#checkAt = size > 1 && failureTimeoutMs < Infinity ? now : Infinity;
  }

  get heartbeatMs(): Millis {
    return this.#failureTimeoutMs / HEARTBEATS_PER_TIMEOUT;
  }

  /** See `FailureDetectorQueries.promiseTimeoutMs`. */
  get promiseTimeoutMs(): Millis {
    return this.#failureTimeoutMs + MAX_ROUND_TRIP_MS;
  }

  /** When to call `tick` next. */
  get deadline(): Millis {
    return this.#isReportSent ? this.#checkAt : -Infinity;
  }

  /** Whether any member is suspected, by this member or by another. */
  get isAnySuspected(): boolean {
    return this.#peers.some((peer) => peer.isSuspected);
  }

  /** The members that this one can't reach, or that are isolated. */
  get unreachable(): ProcessId[] {
    return this.#selectMembers(({ isUnreachable }) => isUnreachable);
  }

  /** The number of members that aren't unreachable, including this one. */
  get reachableCount(): number {
    let count = 0;
    for (const peer of this.#peers) if (!peer.isUnreachable) count++;
    return count;
  }

  /** The number of members that are proven dead. */
  get deadCount(): number {
    let count = 0;
    for (const peer of this.#peers) if (peer.isDead) count++;
    return count;
  }

  /** Whether this member or another one suspects p. */
  isSuspected(p: ProcessId): boolean {
    return this.#peers[p]!.isSuspected;
  }

  /** Whether this member can't reach p, or p is isolated. */
  isUnreachable(p: ProcessId): boolean {
    return this.#peers[p]!.isUnreachable;
  }

  /** Whether p seems to have crashed, or is proven dead. */
  hasCrashed(p: ProcessId): boolean {
    return this.#peers[p]!.hasCrashed;
  }

  /** Whether p is proven dead. */
  isDead(p: ProcessId): boolean {
    return this.#peers[p]!.isDead;
  }

  /**
   * The members that were proven dead only long after this member had lost contact with the group.
   * They may have continued without this member in the meantime.
   */
  get deadAfterContactLoss(): ProcessId[] {
    return this.#selectMembers(({ isDead, diedInContact }) => isDead && !diedInContact);
  }

  /** Records that the view's handshake is complete. Only the first call counts. */
  markReady(now: Millis): void {
    const earlyMs = EARLY_TIMEOUTS * (this.#failureTimeoutMs + this.#backoffMs);
    this.#earlyUntil = Math.min(this.#earlyUntil, now + earlyMs);
  }

  /** Returns the backoff for the next view, given when this one stopped working. */
  nextBackoffMs(frozenAt: Millis): Millis {
    if (frozenAt >= this.#earlyUntil) return 0;
    if (!this.#hasFalseTimeout) return this.#backoffMs;
    return Math.min(2 * this.#backoffMs + this.#failureTimeoutMs, MAX_ROUND_TRIP_MS);
  }

  /** Records a datagram from p, which counts as a heartbeat. */
  recordHeartbeat(p: ProcessId, now: Millis): void {
    this.#hasFalseTimeout ||= this.#peers[p]!.isSilent;
    const expectedIntervalMs = this.savesHeartbeats ? this.#savingIntervalMs : 0;
    this.#peers[p]!.recordHeartbeat(this.#failureTimeoutMs, expectedIntervalMs, now);
  }

  /**
   * Records a message that p sent before it installed this view. Behind a long queue, nothing else
   * arrives for a round trip.
   */
  recordMessageBeforeInstall(p: ProcessId, now: Millis): void {
    const peer = this.#peers[p]!;
    if (peer.receivedAt === -Infinity) peer.restartTimeout(now + this.#initialGraceMs[p]!);
  }

  /**
   * Records that p seems to have crashed: its connection has closed, and its port refuses a new
   * one.
   */
  suspect(p: ProcessId, now: Millis): void {
    const peer = this.#peers[p]!;
    if (peer.hasCrashed || p === this.#self) return;
    peer.crashSuspectedAt = now;
    this.#isReportSent = false;
  }

  /** Records that p is proven dead. */
  markDead(p: ProcessId): void {
    const peer = this.#peers[p]!;
    if (peer.isDead || p === this.#self) return;
    peer.isDead = true;
    this.#isReportSent = false;
  }

  /**
   * Handles another member's suspicion report. If the sender can reach neither this member nor a
   * majority, it is treated as unreachable, because it would otherwise coordinate without ever
   * getting a quorum. A member in both lists is suspected to have crashed; a member that is only in
   * `crashedMembers` is proven dead.
   */
  receiveReport(
    from: ProcessId,
    silentMembers: readonly ProcessId[],
    crashedMembers: readonly ProcessId[],
    now: Millis,
  ): void {
    let reachableCount = 0;
    for (let p = 0; p < this.#peers.length; p++) {
      if (!silentMembers.includes(p) && !crashedMembers.includes(p)) reachableCount++;
    }
    const sender = this.#peers[from]!;
    const senderHasNoQuorum = silentMembers.includes(this.#self) &&
      2 * reachableCount <= this.#peers.length;
    if (!senderHasNoQuorum || now >= sender.isolatedUntil) sender.noQuorumSince = Infinity;
    if (senderHasNoQuorum) {
      sender.noQuorumSince = Math.min(sender.noQuorumSince, now);
      sender.isolatedUntil = now + ISOLATION_HEARTBEAT_INTERVALS * this.heartbeatMs;
    }
    // Just after a partition heals, both sides briefly report that they have no quorum.
    const isPersistent =
      now - sender.noQuorumSince >= ISOLATION_HEARTBEAT_INTERVALS * this.heartbeatMs;
    sender.isIsolated = senderHasNoQuorum && (reachableCount === 1 || isPersistent);
    for (const p of silentMembers) if (p !== this.#self) this.#peers[p]!.isSuspectedByOthers = true;
    for (const p of crashedMembers) {
      if (p === this.#self) continue;
      const peer = this.#peers[p]!;
      // Two members could otherwise keep a false report alive by repeating it to each other.
      if (peer.wasRefuted && now - peer.receivedAt < this.#failureTimeoutMs) continue;
      if (silentMembers.includes(p)) peer.crashSuspectedAt = Math.min(peer.crashSuspectedAt, now);
      else peer.isDead = true;
    }
  }

  /**
   * Expects a reply from all members, not only the monitored ones. Members that others already
   * suspect get less time.
   */
  expectRepliesFromAll(earliestReplyAt: Millis): void {
    for (const peer of this.#peers) peer.expectReply(earliestReplyAt, this.#failureTimeoutMs);
    this.#checkAt = Math.min(this.#checkAt, this.#nextCheckAt());
  }

  /**
   * Starts pinging the silent members that this member is waiting for but doesn't monitor. `tick`
   * repeats each ping until a reply arrives.
   */
  ping(neededMembers: readonly ProcessId[], roundTripMs: Millis, now: Millis): void {
    for (const peer of this.#peers) {
      const isNeeded = !peer.isMonitored && !peer.isDead && neededMembers.includes(peer.position);
      if (isNeeded) peer.ping(PING_AFTER_FRACTION * this.#failureTimeoutMs, roundTripMs, now);
      else if (!peer.isSilent) peer.isPinged = false;
    }
  }

  /**
   * Returns the members whose round-trip times should be measured now. The unmonitored members take
   * turns, since only a reply shows that they are alive, and a queue may have built up. After a long
   * round trip, all are measured until the queue has drained.
   */
  takeMembersToMeasure(roundTripMs: Millis, now: Millis): ProcessId[] {
    if (now < this.#measureAt) return [];
    const timeoutCount = this.savesHeartbeats ? SAVING_MEASURE_TIMEOUTS : 1;
    this.#measureAt = now + timeoutCount * this.#failureTimeoutMs;
    if (roundTripMs > this.#failureTimeoutMs) return [...this.#peers.keys()];
    const next = this.#unmonitored.splice(0, 1);
    this.#unmonitored.push(...next);
    return next;
  }

  /**
   * Expects heartbeats only from the monitored members again, because the other members now reply
   * to a different coordinator.
   */
  expectMonitoredOnly(): void {
    for (const peer of this.#peers) {
      if (!peer.isReplyExpected) continue;
      peer.isReplyExpected = false;
      if (!peer.isMonitored) peer.isSilent = false;
    }
  }

  /** Sends heartbeats and detects timeouts. Returns whether a heartbeat was due. */
  tick(now: Millis): boolean {
    if (now < this.deadline) return false;
    const lateMs = now - this.#checkAt;
    // After a pause, don't count the paused time as silence: the other members' heartbeats may be
    // waiting to be read.
    if (lateMs > PAUSE_THRESHOLD_MS) {
      for (const peer of this.#peers) peer.discountPause(lateMs, now);
    }
    if (lateMs > this.#recentContactMs / 2) this.#staleUntil = now + this.#recentContactMs / 2;
    const isHeartbeatDue = now >= this.#heartbeatAt;
    if (isHeartbeatDue) {
      this.#chooseMonitored(now);
      const isSlow = this.savesHeartbeats && this.#isAllWell;
      this.#heartbeatAt = now + (isSlow ? this.#savingIntervalMs : this.heartbeatMs);
      // Repeat the report: some members may still receive this member's datagrams, and must learn
      // that they have to continue without it.
      if (this.#isIsolated) this.#isReportSent = false;
      const monitors = this.savesHeartbeats ? this.#monitors.slice(0, 1) : this.#monitors;
      for (const p of monitors) this.#send(p, { type: "alive" });
      for (const peer of this.#peers) {
        if (peer.isPinged) this.#send(peer.position, { type: "ask" });
      }
    }
    for (const peer of this.#peers) {
      if (now >= peer.isolatedUntil) peer.isIsolated = false;
      if (!this.#canTimeOut(peer) || now < this.#timeoutAt(peer)) continue;
      peer.isSilent = true;
      this.#isReportSent = false;
    }
    if (!this.#isReportSent) this.#sendReport();
    this.#checkAt = this.#nextCheckAt();
    return isHeartbeatDue;
  }

  /**
   * Updates `lastContactAt`, and records which members were proven dead while this member was in
   * contact with its group. Call it after `tick`.
   *
   * @param isViewStable Whether no view change is in progress.
   */
  trackContact(isViewStable: boolean, now: Millis): void {
    if (isViewStable && now >= this.#staleUntil && !this.isAnySuspected) {
      let oldestReceivedAt = now;
      for (const peer of this.#peers) {
        if (peer.isMonitored) oldestReceivedAt = Math.min(oldestReceivedAt, peer.receivedAt);
      }
      this.lastContactAt = Math.max(this.lastContactAt, oldestReceivedAt);
    }
    if (this.savesHeartbeats || now - this.lastContactAt >= this.#recentContactMs) return;
    for (const peer of this.#peers) peer.diedInContact = peer.isDead;
  }

  get #savingIntervalMs(): Millis {
    return SAVING_INTERVAL_FACTOR * this.heartbeatMs;
  }

  get #isAllWell(): boolean {
    return !this.#peers.some((peer) => peer.isPinged || peer.isSuspected);
  }

  /** While heartbeats are saved, only the nearest predecessor is monitored, unless it is late. */
  #chooseMonitored(now: Millis): void {
    const { silentSince } = this.#predecessors[0]!;
    const isLate = this.savesHeartbeats &&
      now - silentSince > LATE_HEARTBEAT_INTERVALS * this.#savingIntervalMs;
    for (const [i, peer] of this.#predecessors.entries()) {
      const isMonitored = i === 0 || isLate || !this.savesHeartbeats;
      if (isMonitored && !peer.isMonitored) peer.restartTimeout(isLate ? silentSince : now);
      peer.isMonitored = isMonitored;
      if (isLate && !peer.isDead) peer.isPinged = true;
    }
  }

  get #recentContactMs(): Millis {
    return Math.min(
      RECENT_CONTACT_FRACTION * this.#failureTimeoutMs,
      this.heartbeatMs + MAX_RECENT_CONTACT_MS,
    );
  }

  /**
   * Whether this member can't reach a majority, and some of the unreachable members may be alive.
   */
  get #isIsolated(): boolean {
    return 2 * this.reachableCount <= this.#peers.length &&
      this.#peers.some(({ isSilent }) => isSilent);
  }

  #sendReport(): void {
    assert(!this.isSuspected(this.#self), "a member never suspects itself");
    this.#isReportSent = true;
    // An isolated member may never see its suspicions refuted, so it reports suspected crashes as
    // mere silence. The suspected members get the report too, because they may still receive this
    // member's datagrams and would wait for its replies.
    const isIsolated = this.#isIsolated;
    const isReportedCrashed = (peer: PeerState) => isIsolated ? peer.isDead : peer.hasCrashed;
    const report: ViewMessageBody = {
      type: "missed",
      silent: this.#selectMembers(({ isSilent, hasCrashed, isDead }) =>
        (isSilent || hasCrashed) && !isDead
      ),
      ended: this.#selectMembers(isReportedCrashed),
    };
    for (const peer of this.#listReportRecipients()) {
      if (peer.position === this.#self || isReportedCrashed(peer)) continue;
      this.#send(peer.position, report);
    }
  }

  /**
   * All members may notice a crash at once. In a large group, only the crashed member's monitors then
   * tell all. The others tell the member that will coordinate.
   */
  #listReportRecipients(): readonly PeerState[] {
    const tellsAll = !this.savesHeartbeats || this.#peers.some(({ isSilent }) => isSilent) ||
      this.#predecessors.some(({ hasCrashed }) => hasCrashed);
    return tellsAll ? this.#peers : [this.#peers.find(({ isSuspected }) => !isSuspected)!];
  }

  /** Whether a datagram is expected from a member that hasn't timed out yet. */
  #canTimeOut(peer: PeerState): boolean {
    if (peer.position === this.#self || peer.isSilent) return false;
    return peer.isMonitored || peer.isReplyExpected || peer.isPinged;
  }

  #timeoutAt(peer: PeerState): Millis {
    const timeoutAt = peer.timeoutAt(this.#failureTimeoutMs);
    // A member that reports a timeout has already waited for the backoff.
    const backsOff = timeoutAt < this.#earlyUntil && !peer.isSuspectedByOthers;
    return backsOff ? timeoutAt + this.#backoffMs : timeoutAt;
  }

  #nextCheckAt(): Millis {
    let checkAt = this.#peers.length > 1 ? this.#heartbeatAt : Infinity;
    for (const peer of this.#peers) {
      if (!this.#canTimeOut(peer)) continue;
      checkAt = Math.min(checkAt, this.#timeoutAt(peer));
    }
    return checkAt;
  }

  #selectMembers(condition: (peer: PeerState) => boolean): ProcessId[] {
    return indicesWhere(this.#peers, condition);
  }
}

/** The detector's state for one member. */
class PeerState {
  #silentSince: Millis;
  #isNew = true;
  /**
   * When the first datagram arrived after the member was proven dead, and how many datagrams have
   * arrived since the grace period ended.
   */
  #firstDatagramAfterDeathAt: Millis = Infinity;
  #datagramCountAfterDeath = 0;
  /**
   * The smoothed interval between heartbeats, and its deviation (Jacobson 1988, as for round
   * trips).
   */
  #meanIntervalMs: Millis = 0;
  #deviationMs: Millis = 0;

  /** The member's position in the view. */
  readonly position: ProcessId;
  /** Whether this process expects heartbeats from the member. */
  isMonitored: boolean;
  /** Whether this detector has timed the member out. */
  isSilent = false;
  isSuspectedByOthers = false;
  /** When the member was first suspected to have crashed; Infinity if it isn't suspected. */
  crashSuspectedAt: Millis = Infinity;
  isDead = false;
  /** Whether the member has turned out to be alive after a report of its crash. */
  wasRefuted = false;
  /** Whether the member was proven dead before this process lost contact with the group. */
  diedInContact = false;
  /** When the member's last datagram arrived. */
  receivedAt: Millis = -Infinity;
  /** Whether the member has reported that it can't reach a majority. */
  isIsolated = false;
  isolatedUntil: Millis = Infinity;
  /** When the member started reporting continuously that it has no quorum. */
  noQuorumSince: Millis = Infinity;
  /** Whether a view change is waiting for a reply from the member. */
  isReplyExpected = false;
  /** Whether the member has been pinged and hasn't replied. */
  isPinged = false;

  constructor(position: ProcessId, isMonitored: boolean, graceEndsAt: Millis) {
    this.position = position;
    this.isMonitored = isMonitored;
    this.#silentSince = graceEndsAt;
  }

  get silentSince(): Millis {
    return this.#silentSince;
  }

  get hasCrashed(): boolean {
    return this.isDead || this.crashSuspectedAt < Infinity;
  }

  get isUnreachable(): boolean {
    return this.isSilent || this.isIsolated || this.hasCrashed;
  }

  get isSuspected(): boolean {
    return this.isUnreachable || this.isSuspectedByOthers;
  }

  /** @param expectedIntervalMs Only the part of an interval beyond this one extends the timeout. */
  recordHeartbeat(failureTimeoutMs: Millis, expectedIntervalMs: Millis, now: Millis): void {
    if (this.#isNew) this.#silentSince = now;
    this.#isNew = false;
    // Cap the sample. A longer gap was a timeout or a local pause, and would distort the estimate.
    const silenceMs = now - this.#silentSince - expectedIntervalMs;
    const intervalMs = Math.min(Math.max(0, silenceMs), failureTimeoutMs);
    this.#deviationMs += (Math.abs(intervalMs - this.#meanIntervalMs) - this.#deviationMs) / 4;
    this.#meanIntervalMs += (intervalMs - this.#meanIntervalMs) / 8;
    this.#silentSince = Math.max(now, this.#silentSince);
    this.isSilent = this.isSuspectedByOthers = this.isPinged = false;
    this.receivedAt = now;
    if (this.hasCrashed) this.#refute(failureTimeoutMs, now);
  }

  #refute(failureTimeoutMs: Millis, now: Millis): void {
    // A crashed process's last datagrams may arrive after the report, but not this late.
    const graceMs = Math.min(failureTimeoutMs, REFUTED_AFTER_MS);
    if (now - this.crashSuspectedAt >= graceMs) this.crashSuspectedAt = Infinity;
    if (this.isDead) {
      this.#firstDatagramAfterDeathAt = Math.min(this.#firstDatagramAfterDeathAt, now);
      if (now - this.#firstDatagramAfterDeathAt >= graceMs) this.#datagramCountAfterDeath++;
      if (this.#datagramCountAfterDeath < REFUTING_DATAGRAMS) return;
      this.isDead = this.diedInContact = false;
      this.#firstDatagramAfterDeathAt = Infinity;
      this.#datagramCountAfterDeath = 0;
    }
    this.wasRefuted ||= !this.hasCrashed;
  }

  /** Starts pinging the member if it has been silent for at least `minSilenceMs`. */
  ping(minSilenceMs: Millis, roundTripMs: Millis, now: Millis): void {
    if (this.isPinged || now - this.#silentSince < minSilenceMs) return;
    this.isPinged = true;
    this.restartTimeout(now + roundTripMs); // No heartbeat is expected before the reply.
  }

  restartTimeout(at: Millis): void {
    this.#silentSince = Math.max(this.#silentSince, at);
  }

  expectReply(earliestReplyAt: Millis, failureTimeoutMs: Millis): void {
    if (this.isReplyExpected) return;
    this.isReplyExpected = true;
    const reductionMs = this.isSuspectedByOthers
      ? failureTimeoutMs * (1 - REPORTED_TIMEOUT_FRACTION)
      : 0;
    this.#silentSince = Math.max(this.#silentSince, earliestReplyAt - reductionMs);
  }

  discountPause(lateMs: Millis, now: Millis): void {
    this.#silentSince = Math.max(this.#silentSince, Math.min(this.#silentSince + lateMs, now));
  }

  /** Returns when the member times out. */
  timeoutAt(failureTimeoutMs: Millis): Millis {
    return this.#silentSince + failureTimeoutMs + 4 * this.#deviationMs;
  }
}
