/**
 * Simulates a user who requests the lock at one node, and the guard that supervises the
 * user's command while the lock is held.
 *
 * The guard is a separate process: it stops the command when the lease expires by the machine's
 * clock, even while the node's process is paused or dead. A command counts as killed from SIGTERM
 * on, but it ignores the signal, which is the worst case for mutual exclusion.
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";
import type { MachineClock } from "../../simulation/simulator/simulated_host.ts";
import { computeGuardDeadline, type GuardDeadline } from "../protocol/guard_deadline.ts";
import type { LockRequestId } from "../protocol/outbox.ts";
import { PLANNED_HOLD_LEASES } from "./ring_simulation_options.ts";
import type { RingWorld } from "./ring_world.ts";
import type { RequestListener, SimulatedLockClient } from "./simulated_lock_client.ts";

/**
 * How long the lock may stay in use after its node's process has crashed, unless the lease expires
 * first.
 */
const MAX_ORPHANED_HOLD_MS: Millis = 1000;

/** One request in this many is a typed `lock`, which runs no command. */
const TYPED_EVERY_NTH = 7;

/** One command in this many is run by a client in another process than the node. */
const CLIENT_EVERY_NTH = 3;

/** In a run with crashes, this share of the clients is killed. Likewise, pauses stop them. */
const CLIENT_FAULT_RATE = 0.1;

/** One period of holding the lock. */
interface LockHold {
  readonly request: LockRequestId;
  /** When the lease expires, on the machine's clock. */
  leaseUntil: Millis;
  isCommandStarted: boolean;
  /** Whether the client was killed or stopped, so that only the guard ends the command. */
  isAbandoned: boolean;
}

/** The node at which a user requests the lock. */
interface LockNode {
  readonly self: ProcessId;
  readonly clock: MachineClock;
  readonly isUp: boolean;
  readonly leaseMs: Millis;
  connect(request: LockRequestId, user: RequestListener): SimulatedLockClient;
  lock(request: LockRequestId, isGuarded: boolean): void;
  unlock(request: LockRequestId): void;
}

export class SimulatedLockUser implements RequestListener {
  readonly #world: RingWorld;
  readonly #random: Random;
  readonly #node: LockNode;
  readonly #onPlannedGrant: (() => void) | null;
  #hasRequested = false;
  #pendingRequest: LockRequestId | null = null;
  #hold: LockHold | null = null;
  /** The client that made the latest request; null if the node's own process did. */
  #client: SimulatedLockClient | null = null;
  /** Whether the user cancels its request when the token arrives, rather than after a timeout. */
  #cancelsOnToken = false;
  /** Identifies the latest scheduled action; scheduling a new one cancels the previous one. */
  #actionId = 0;

  /**
   * @param onPlannedGrant Null for a user that keeps requesting the lock. A planned user requests
   * it once, as soon as its node is up, has no timeout, and calls this when it gets the lock.
   */
  constructor(
    world: RingWorld,
    random: Random,
    node: LockNode,
    onPlannedGrant: (() => void) | null,
  ) {
    this.#world = world;
    this.#random = random;
    this.#node = node;
    this.#onPlannedGrant = onPlannedGrant;
  }

  get #isPlanned(): boolean {
    return this.#onPlannedGrant !== null;
  }

  /** Whether the user neither waits for the lock nor holds it. */
  get isIdle(): boolean {
    return this.#pendingRequest === null && this.#hold === null;
  }

  get isHolding(): boolean {
    return this.#hold !== null;
  }

  ownsRequest(request: LockRequestId): boolean {
    return this.#pendingRequest === request ||
      (this.#hold !== null && this.#hold.request === request);
  }

  /** Makes the planned request, or schedules the next one after a pause. */
  start(): void {
    if (this.#isPlanned) {
      if (!this.#hasRequested) this.#requestLock();
      return;
    }
    const { pauseMinMs, pauseMaxMs } = this.#world.options;
    this.#scheduleAction(this.#random.between(pauseMinMs, pauseMaxMs), () => this.#requestLock());
  }

  /** Releases the lock and withdraws any request, because the process is about to leave. */
  leave(): void {
    this.#actionId++;
    this.#withdraw();
    this.#endHold();
  }

  /** Called when the process has crashed. The guard then stops the command. */
  onCrash(): void {
    this.#actionId++;
    this.#withdraw();
    if (this.#hold === null) return;
    this.#world.counts.crashedHolding++;
    // Stopping may be quick, or take until the lease expires.
    const hold = this.#hold;
    if (this.#random.chance(0.5)) {
      this.#world.time.after(this.#random.between(0, MAX_ORPHANED_HOLD_MS), () => {
        if (this.#hold === hold) this.#endHold();
      });
    }
  }

  /** Takes the lock, unless the grant arrives after its lease has expired. */
  onGranted(request: LockRequestId, fence: number, leaseUntil: Millis): void {
    if (!this.ownsRequest(request)) return; // It was withdrawn meanwhile.
    const { counts } = this.#world;
    if (this.#node.clock.now >= leaseUntil) {
      counts.late++;
      this.#withdraw();
      this.#scheduleAction(0, () => this.#release(request));
      return;
    }
    counts.grants++;
    this.#onPlannedGrant?.();
    this.#pendingRequest = null;
    this.#world.record({ event: "granted", node: this.#node.self, request, fence });
    const hold = { request, leaseUntil, isCommandStarted: false, isAbandoned: false };
    this.#hold = hold;
    this.#startCommand(hold);
    this.#enforceLease(hold);
    this.#scheduleAction(this.#drawHoldMs(), () => {
      hold.isAbandoned = this.#hold === hold && this.#injectClientFault();
      if (hold.isAbandoned) return;
      this.#endHold();
      this.#release(request);
    });
  }

  /** Called when the token has arrived at the node, which now requests a lease. */
  onTokenArrived(): void {
    if (this.#pendingRequest === null || !this.#cancelsOnToken) return;
    this.#cancelsOnToken = false;
    const request = this.#pendingRequest;
    const maxCancelDelayMs = 3 * this.#world.options.faults.delayMeanMs;
    this.#scheduleAction(this.#random.between(0, maxCancelDelayMs), () => {
      this.#withdraw();
      this.#release(request);
    });
  }

  /** Passes a lease extension to the guard. */
  onExtended(request: LockRequestId, leaseUntil: Millis): void {
    if (this.#hold?.request !== request) return;
    this.#hold.leaseUntil = leaseUntil;
    this.#startCommand(this.#hold);
  }

  /** Called after the machine has slept. The guard also detects the sleep, by comparing clocks. */
  onWake(missedMs: Millis): void {
    if (this.#hold !== null) this.#hold.leaseUntil -= missedMs;
  }

  /** Called when the lease has expired. The lock doesn't need to be released then. */
  onLockLost(request: LockRequestId): void {
    if (!this.ownsRequest(request)) return; // The guard has already stopped the command.
    this.#withdraw();
    this.#endHold();
    this.start();
  }

  #requestLock(): void {
    if (!this.#node.isUp || this.#world.isQuiet) return;
    const { timedRequestRate, requestTimeoutMaxMs } = this.#world.options;
    // A grant from a crashed process may not have ended yet.
    if (!this.isIdle) return this.#scheduleAction(MAX_ORPHANED_HOLD_MS, () => this.#requestLock());
    const request = this.#world.nextRequestId();
    this.#hasRequested = true;
    this.#pendingRequest = request;
    this.#world.record({ event: "asked", node: this.#node.self, request });
    const mayCancel = !this.#isPlanned && this.#random.chance(timedRequestRate);
    this.#cancelsOnToken = mayCancel && this.#random.chance(0.3);
    if (mayCancel && !this.#cancelsOnToken) {
      this.#scheduleAction(this.#random.between(0, requestTimeoutMaxMs), () => {
        this.#withdraw();
        this.#release(request);
      });
    }
    const runsCommand = this.#runsCommand(request);
    const hasClient = runsCommand && !this.#isPlanned && request % CLIENT_EVERY_NTH === 0;
    this.#client = hasClient ? this.#node.connect(request, this) : null;
    this.#node.lock(request, runsCommand);
  }

  /** Sometimes kills or stops the client before it releases the lock. Returns whether it did. */
  #injectClientFault(): boolean {
    const { options: { faults }, isHealed } = this.#world;
    if (this.#client === null || isHealed) return false;
    if (faults.crashes > 0 && this.#random.chance(CLIENT_FAULT_RATE)) this.#client.kill();
    else if (faults.pauses > 0 && this.#random.chance(CLIENT_FAULT_RATE)) this.#client.stop();
    else return false;
    return true;
  }

  #runsCommand(request: LockRequestId): boolean {
    return this.#isPlanned || request % TYPED_EVERY_NTH !== 0;
  }

  /** Starts the command once enough of the lease is left. */
  #startCommand(hold: LockHold): void {
    if (hold.isCommandStarted || !this.#runsCommand(hold.request)) return;
    if (this.#node.clock.now > this.#guardDeadline(hold).startBy) return;
    hold.isCommandStarted = true;
    this.#scheduleSigterm(hold, this.#world.time.nowMs);
  }

  #scheduleSigterm(hold: LockHold, startedAt: Millis): void {
    const { leaseUntil } = hold;
    const termAt = this.#node.clock.toVirtualTime(this.#guardDeadline(hold).termAt);
    this.#world.time.at(Math.max(termAt, this.#world.time.nowMs), () => {
      if (this.#hold !== hold || hold.isAbandoned) return;
      if (hold.leaseUntil > leaseUntil) this.#scheduleSigterm(hold, startedAt);
      else this.#world.onJobKilled(this.#node.self, startedAt);
    });
  }

  #guardDeadline({ leaseUntil }: LockHold): GuardDeadline {
    return computeGuardDeadline(leaseUntil, this.#node.leaseMs);
  }

  /** Stops the command when its lease expires, unless the lease is extended first. */
  #enforceLease(hold: LockHold): void {
    const { time, counts } = this.#world;
    const endsAtMicros = this.#lastLeaseMicros(hold);
    time.at(endsAtMicros / 1000, () => {
      if (this.#hold !== hold) return;
      if (this.#lastLeaseMicros(hold) > endsAtMicros) return this.#enforceLease(hold);
      counts.leasesLost++;
      this.#endHold();
      if (hold.isAbandoned) this.start();
    });
  }

  /** Returns the last microsecond before the lease expires. */
  #lastLeaseMicros({ leaseUntil }: LockHold): number {
    return Math.floor(this.#node.clock.toVirtualTime(leaseUntil) * 1000);
  }

  /** Notifies the process that this request is finished, whether or not it was granted. */
  #release(request: LockRequestId): void {
    this.#node.unlock(request);
    if (this.isIdle) this.start();
  }

  #endHold(): void {
    if (this.#hold === null) return;
    const { request } = this.#hold;
    this.#hold = null;
    this.#world.record({ event: "ended", node: this.#node.self, request });
  }

  #withdraw(): void {
    if (this.#pendingRequest === null) return;
    this.#world.counts.withdrawn++;
    this.#world.record({
      event: "withdrawn",
      node: this.#node.self,
      request: this.#pendingRequest,
    });
    this.#pendingRequest = null;
  }

  #drawHoldMs(): Millis {
    if (this.#isPlanned) return PLANNED_HOLD_LEASES * this.#world.options.leaseMs;
    const { holdMaxMs, longHoldRate, longHoldMaxMs } = this.#world.options;
    const maxMs = this.#random.chance(longHoldRate) ? longHoldMaxMs : holdMaxMs;
    return this.#random.between(0, maxMs);
  }

  #scheduleAction(delayMs: Millis, action: () => void): void {
    const actionId = ++this.#actionId;
    this.#world.time.after(delayMs, () => {
      if (actionId === this.#actionId) action();
    });
  }
}
