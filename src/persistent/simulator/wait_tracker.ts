/**
 * Measures how long members wait for the messages that they should receive. The tracker observes
 * from outside, through the logs and the network.
 *
 * No bound applies during a fault. After the fault there is a recovery period, and then the normal
 * bounds apply again.
 */

import type { Millis } from "../../base/process.ts";
import {
  excessMs,
  type MemberNumber,
  type PersistentEvent,
  type Wait,
  type WaitKind,
} from "../history/persistent_history.ts";
import { PersistentBounds } from "./persistent_bounds.ts";
import type { PersistentSimulationOptions } from "./persistent_simulation_options.ts";
import type { SimulatedTcpNetwork } from "./simulated_connection.ts";

/** The tracked state of a participant's process. */
interface TrackedProcess {
  readonly machineNumber: MemberNumber;
  /** The member that the process acts for. */
  readonly owner: MemberNumber;
  /** The number of faults that currently affect the process. */
  activeFaults: number;
  /** The normal bounds apply from this time on. */
  faultFreeSince: Millis;
  /** The process's session, if the coordinator is serving it. */
  session: string | null;
  /**
   * The time since which the delivery connection may have been half-open; null if it isn't
   * half-open.
   */
  halfOpenSince: Millis | null;
  /** The log is complete up to this message. */
  loggedUpTo: number;
  /**
   * The time since which the process has been waiting for its next message; null if the log is up
   * to date.
   */
  waitingSince: Millis | null;
  /** The number of consecutive failed connection attempts. */
  failures: number;
  /**
   * Whether the coordinator must have counted those failures too. It doesn't count them while its
   * store is failing.
   */
  areFailuresCounted: boolean;
  /** When the last heartbeat arrived on the current connection; null if none has arrived. */
  lastHeartbeatAt: Millis | null;
  /**
   * The time since which the next connection attempt has been pending; null if no attempt is
   * pending.
   */
  redialSince: Millis | null;
}

export class WaitTracker {
  readonly #net: SimulatedTcpNetwork;
  readonly #bounds: PersistentBounds;
  readonly #processes: TrackedProcess[] = [];
  readonly #worstWaits = new Map<WaitKind, Wait>();
  #lastSeq = 0;
  /** The number of faults that currently affect all processes. */
  #globalFaultCount = 0;

  constructor(options: PersistentSimulationOptions, net: SimulatedTcpNetwork) {
    this.#net = net;
    this.#bounds = new PersistentBounds(options);
  }

  /** For each kind of wait, the worst one relative to its bound. */
  get waits(): Wait[] {
    return [...this.#worstWaits.values()];
  }

  /** Starts tracking a new process that acts for member `owner`. */
  add(owner: MemberNumber): void {
    this.#processes.push({
      machineNumber: this.#processes.length,
      owner,
      activeFaults: this.#globalFaultCount,
      faultFreeSince: 0,
      session: null,
      halfOpenSince: null,
      loggedUpTo: 0,
      waitingSince: null,
      failures: 0,
      areFailuresCounted: this.#globalFaultCount === 0,
      lastHeartbeatAt: null,
      redialSince: null,
    });
  }

  // --- faults

  /** Records the start of a fault that affects one process, or all if `machineNumber` is null. */
  faultStarted(machineNumber: MemberNumber | null): void {
    if (machineNumber === null) this.#globalFaultCount++;
    for (const tracked of this.#affectedProcesses(machineNumber)) {
      tracked.activeFaults++;
      if (machineNumber === null) {
        tracked.redialSince = null;
        tracked.areFailuresCounted = false;
      }
    }
  }

  /** Records the end of a fault. See `faultStarted`. */
  faultEnded(machineNumber: MemberNumber | null): void {
    if (machineNumber === null) this.#globalFaultCount--;
    for (const tracked of this.#affectedProcesses(machineNumber)) {
      tracked.activeFaults--;
      // A coordinator that was asleep restarts its silence timers.
      if (machineNumber === null && tracked.halfOpenSince !== null) {
        tracked.halfOpenSince = this.#net.time.nowMs;
      }
      this.#allowRecovery(tracked, this.#bounds.maxRetryDelayMs(tracked.failures));
    }
  }

  /** Records that a delivery connection broke. `isSilent` is true if neither side is notified. */
  recordBreak(machineNumber: MemberNumber, isSilent: boolean): void {
    const tracked = this.#processes[machineNumber]!;
    if (isSilent) tracked.halfOpenSince ??= this.#net.time.nowMs;
    tracked.lastHeartbeatAt = null;
    this.#allowRecovery(tracked, this.#bounds.breakDetectionMs);
  }

  /** Records that a transmission from or to a process was lost, and is sent again after `delayMs`. */
  recordLoss(machineNumber: MemberNumber, delayMs: Millis): void {
    this.#allowRecovery(this.#processes[machineNumber]!, delayMs);
  }

  /** Returns since when the normal bounds apply to a process; Infinity during a fault. */
  faultFreeSince(machineNumber: MemberNumber): Millis {
    const { activeFaults, faultFreeSince } = this.#processes[machineNumber]!;
    return activeFaults === 0 ? faultFreeSince : Infinity;
  }

  #affectedProcesses(machineNumber: MemberNumber | null): readonly TrackedProcess[] {
    return machineNumber === null ? this.#processes : [this.#processes[machineNumber]!];
  }

  /**
   * Suspends the bounds until the coordinator has had time to reconnect. `maxRedialDelayMs` is the
   * time within which the coordinator redials.
   */
  #allowRecovery(tracked: TrackedProcess, maxRedialDelayMs: Millis): void {
    const { maxDelayMs, time } = this.#net;
    const detectionMs = tracked.halfOpenSince === null ? 0 : this.#bounds.halfOpenDetectionMs;
    const recoveryMs = maxRedialDelayMs + detectionMs + this.#bounds.maxConnectMs(maxDelayMs);
    tracked.faultFreeSince = Math.max(tracked.faultFreeSince, time.nowMs + recoveryMs);
  }

  /** Records a restart of the coordinator, which resets its retry counters. */
  recordRestart(): void {
    for (const tracked of this.#processes) tracked.failures = 0;
  }

  /**
   * Records a restore to a state that ends with message `lastSeq`. All current sessions may be
   * lost.
   */
  recordRestore(lastSeq: number): void {
    this.#lastSeq = lastSeq;
    for (const tracked of this.#processes) {
      this.#endSessions(tracked.owner);
      tracked.loggedUpTo = 0;
    }
  }

  // --- sessions

  /** Records events that have reached the coordinator's disk. */
  recordCommit(events: readonly PersistentEvent[]): void {
    for (const event of events) {
      if (event.event === "stored") this.#recordStored(event.seq);
      else if (event.event === "register" || event.event === "reconnect") {
        this.#startSession(event.log ?? event.member, event.request);
      } else if ("member" in event) this.#endSessions(event.member);
    }
  }

  /** Records a session that was granted and made durable. */
  #startSession(machineNumber: MemberNumber, session: string): void {
    const tracked = this.#processes[machineNumber]!;
    this.#endSessions(tracked.owner);
    tracked.session = session;
    tracked.halfOpenSince = null;
    tracked.failures = 0;
    this.#allowRecovery(tracked, 0);
  }

  /** Records that a member no longer has a session. */
  #endSessions(owner: MemberNumber): void {
    for (const tracked of this.#processes) {
      if (tracked.owner !== owner) continue;
      tracked.session =
        tracked.waitingSince =
        tracked.redialSince =
        tracked.lastHeartbeatAt =
          null;
    }
  }

  #findBySession(session: string): TrackedProcess | undefined {
    return this.#processes.find((tracked) => tracked.session === session);
  }

  // --- delivery connections

  /** Records a connection attempt by the coordinator. */
  recordDial(session: string): void {
    const tracked = this.#findBySession(session);
    if (tracked === undefined || tracked.redialSince === null) return;
    const boundMs = this.#bounds.maxRetryDelayMs(tracked.failures);
    this.#recordWait("connection", tracked, tracked.redialSince, boundMs);
    const minDelayMs = this.#bounds.minRetryDelayMs(tracked.failures);
    if (tracked.areFailuresCounted) {
      this.#recordWait("backoff", tracked, tracked.redialSince, minDelayMs);
    }
    tracked.redialSince = null;
  }

  /** Records that the coordinator has noticed a failed attempt or a closed connection. */
  recordDisconnect(session: string, isSilent = false): void {
    const tracked = this.#findBySession(session);
    if (tracked === undefined) return;
    tracked.failures++;
    if (!isSilent) tracked.lastHeartbeatAt = null;
    if (tracked.halfOpenSince !== null) {
      this.#recordWait(
        "detection",
        tracked,
        tracked.halfOpenSince,
        this.#bounds.halfOpenDetectionMs,
      );
      tracked.halfOpenSince = null;
    }
    tracked.redialSince = this.#net.time.nowMs;
    this.#allowRecovery(tracked, this.#bounds.maxRetryDelayMs(tracked.failures));
  }

  /** Records a new delivery connection to a process whose log is complete up to `loggedUpTo`. */
  recordConnect(session: string, loggedUpTo: number): void {
    const tracked = this.#findBySession(session);
    if (tracked === undefined) return;
    tracked.failures = 0;
    tracked.areFailuresCounted = this.#globalFaultCount === 0;
    tracked.halfOpenSince = null;
    tracked.redialSince = null;
    this.#advanceLog(tracked, loggedUpTo);
  }

  /** Records a heartbeat from a process. */
  recordHeartbeat(session: string): void {
    const tracked = this.#findBySession(session);
    if (tracked === undefined) return;
    const { lastHeartbeatAt, faultFreeSince } = tracked;
    tracked.lastHeartbeatAt = this.#net.time.nowMs;
    tracked.halfOpenSince = null;
    if (lastHeartbeatAt === null || lastHeartbeatAt < faultFreeSince) return;
    this.#recordWait(
      "heartbeat",
      tracked,
      lastHeartbeatAt,
      this.#bounds.maxHeartbeatGapMs(this.#net.maxDelayMs),
    );
  }

  // --- messages

  /** Records that the messages up to `seq` are on the coordinator's disk. */
  #recordStored(seq: number): void {
    this.#lastSeq = Math.max(this.#lastSeq, seq);
    for (const tracked of this.#processes) {
      if (tracked.session !== null) tracked.waitingSince ??= this.#net.time.nowMs;
    }
  }

  /** Records a logged message. */
  recordLogged(machineNumber: MemberNumber, seq: number): void {
    const tracked = this.#processes[machineNumber]!;
    if (tracked.waitingSince !== null) {
      const since = Math.max(tracked.waitingSince, tracked.faultFreeSince);
      this.#recordWait(
        "message",
        tracked,
        since,
        this.#bounds.maxMessageGapMs(this.#net.maxDelayMs),
      );
    }
    this.#advanceLog(tracked, seq);
  }

  /** Records that a log needs no message up to `seq`, such as those of a branch that is back. */
  recordResumed(machineNumber: MemberNumber, seq: number): void {
    const tracked = this.#processes[machineNumber]!;
    if (seq > tracked.loggedUpTo) this.#advanceLog(tracked, seq);
  }

  /** Records the end of the wait for a reply to a request that was sent at `since`. */
  recordWaitEnd(machineNumber: MemberNumber, since: Millis): void {
    const tracked = this.#processes[machineNumber]!;
    if (since < tracked.faultFreeSince) return;
    this.#recordWait("reply", tracked, since, this.#bounds.maxReplyMs(this.#net.maxDelayMs));
  }

  #advanceLog(tracked: TrackedProcess, loggedUpTo: number): void {
    tracked.loggedUpTo = Math.max(tracked.loggedUpTo, loggedUpTo);
    const isWaiting = tracked.session !== null && tracked.loggedUpTo < this.#lastSeq;
    tracked.waitingSince = isWaiting ? this.#net.time.nowMs : null;
  }

  /** Records a wait that ends now, if it is the worst of its kind. */
  #recordWait(
    kind: WaitKind,
    { machineNumber, activeFaults }: TrackedProcess,
    since: Millis,
    boundMs: Millis,
  ): void {
    if (activeFaults > 0) return;
    const at = this.#net.time.nowMs;
    const wait = { kind, member: machineNumber, at, durationMs: at - since, boundMs };
    const worst = this.#worstWaits.get(kind);
    if (worst === undefined || excessMs(wait) > excessMs(worst)) this.#worstWaits.set(kind, wait);
  }
}
