/**
 * Simulates a request from another process on the node's machine: the client with its own clock,
 * and the node's end of the connection, which runs the real `ClientLease`.
 */

import type { Millis } from "../../base/process.ts";
import type { MachineClock } from "../../simulation/simulator/simulated_host.ts";
import type { VirtualTime } from "../../simulation/simulator/virtual_time.ts";
import { clientHeartbeatIntervalMs, ClientLease } from "../protocol/client_lease.ts";
import type { LockRequestId } from "../protocol/outbox.ts";

/** Receives the node's outputs for a request. Times are on the machine's clock. */
export interface RequestListener {
  onGranted(request: LockRequestId, fence: number, leaseUntil: Millis): void;
  onExtended(request: LockRequestId, leaseUntil: Millis): void;
  onLockLost(request: LockRequestId): void;
}

/** A client's connection to the process of its node. */
export interface ClientConnection {
  readonly time: VirtualTime;
  readonly clock: MachineClock;
  /** Runs `handle` in the node's process once it isn't paused. */
  send(handle: (now: Millis) => void): void;
  /** Ends the request. */
  unlock(): void;
}

export class SimulatedLockClient implements RequestListener {
  readonly #connection: ClientConnection;
  readonly #user: RequestListener;
  readonly #lease: ClientLease;
  readonly #heartbeatIntervalMs: Millis;
  /** The client's clock counts from this time on the machine's clock. */
  readonly #startedAt: Millis;
  #isRunning = true;

  constructor(connection: ClientConnection, user: RequestListener, leaseMs: Millis) {
    this.#connection = connection;
    this.#user = user;
    this.#startedAt = connection.clock.now;
    this.#lease = new ClientLease(leaseMs, 0, this.#startedAt);
    this.#heartbeatIntervalMs = clientHeartbeatIntervalMs(leaseMs);
    this.#scheduleHeartbeat();
  }

  /** Stops the client for good without telling the node, as SIGSTOP does. */
  stop(): void {
    this.#isRunning = false;
  }

  /** Kills the client, which closes its connection. */
  kill(): void {
    this.stop();
    this.#connection.send(() => this.#releaseAtExpiry());
  }

  onGranted(request: LockRequestId, fence: number, leaseUntil: Millis): void {
    this.#user.onGranted(request, fence, this.#startedAt + this.#lease.grant(leaseUntil));
  }

  /** Even a stopped client's guard gets each extension, which is the worst case for exclusion. */
  onExtended(request: LockRequestId, leaseUntil: Millis): void {
    const extension = this.#lease.extend(leaseUntil, this.#connection.clock.now);
    if (extension === "silent") this.#releaseAtExpiry();
    else if (extension !== "ended") this.#user.onExtended(request, this.#startedAt + extension);
  }

  onLockLost(request: LockRequestId): void {
    this.stop();
    this.#user.onLockLost(request);
  }

  #releaseAtExpiry(): void {
    this.#connection.clock.at(this.#lease.end(), 0, () => this.#connection.unlock());
  }

  #scheduleHeartbeat(): void {
    const { clock, time } = this.#connection;
    time.after(this.#heartbeatIntervalMs, () => {
      if (!this.#isRunning) return;
      const sentAt = clock.now - this.#startedAt;
      this.#connection.send((now) => this.#lease.receiveHeartbeat(sentAt, now));
      this.#scheduleHeartbeat();
    });
  }
}
