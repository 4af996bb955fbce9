/**
 * A TCP-like connection: ordered and lossless until it is closed or breaks. Data sent before a
 * close still arrives. When the connection breaks, the data in flight is lost, and either both
 * sides eventually notice or neither does (half-open). While a path is cut, data on it is delayed,
 * as if TCP retransmitted the data until the path was restored.
 */

import type { Millis } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";
import type { VirtualTime } from "../../simulation/simulator/virtual_time.ts";
import type { LinkCloseReason, Message, Reply, Request } from "../protocol/messages.ts";
import type { OpenParams } from "../protocol/participant.ts";
import type { LogPosition } from "../protocol/store_history.ts";
import { type Endpoints, Firewalls, type MachineNumber, type Route } from "./firewalls.ts";
import type { PersistentFaultCounts, PersistentFaults } from "./persistent_simulation_options.ts";

/** The maximum time that a side takes to detect a broken connection. */
export const MAX_BREAK_DETECTION_MS: Millis = 200;

/**
 * The callbacks of one side of a connection. No callback runs once this side has closed the
 * connection, or has been notified that it is closed.
 */
export interface ConnectionEnd<In> {
  receive(message: In): void;
  closed(): void;
}

/** The coordinator's messages on a delivery connection. */
export type Delivery =
  | ({ readonly type: "open" } & OpenParams)
  | { readonly type: "deliver"; readonly messages: readonly Message[] }
  | { readonly type: "end"; readonly why: LinkCloseReason };

/** The participant's messages on a delivery connection. */
export type SimulatedDeliveryReply =
  | {
    readonly type: "opened";
    /** The sequence number of the last message in the participant's log. */
    readonly logged: number;
    /** The timestamp of message `logged`, if the log has it. */
    readonly at?: Millis | undefined;
    /** Where the log ends, if that contradicts the store's history. */
    readonly diverged?: LogPosition;
  }
  | { readonly type: "logged"; readonly seq: number }
  /** The participant doesn't expect this session. */
  | { readonly type: "refused" };

/** A connection from the coordinator to a participant. */
export type DeliveryConnection = SimulatedConnection<SimulatedDeliveryReply, Delivery>;

/** A connection from a participant to the coordinator. */
export type RequestConnection = SimulatedConnection<Reply, Request>;

/** The directions that are cut between the coordinator and a participant. */
export interface Cut {
  readonly toCoordinator: boolean;
  readonly fromCoordinator: boolean;
}

/** The delays and faults that all connections share. */
export class SimulatedTcpNetwork {
  readonly time: VirtualTime;
  readonly counts: PersistentFaultCounts;
  readonly firewalls: Firewalls;
  /** The longest one-way delay so far, excluding cuts. */
  maxDelayMs: Millis = 0;
  /** The time until which each direction is cut, indexed by participant machine. */
  readonly #toCoordinatorCutUntil: Millis[] = [];
  readonly #fromCoordinatorCutUntil: Millis[] = [];
  /** The time until which each coordinator is cut off from all participants. */
  readonly #coordinatorCutUntil: Millis[] = [];
  readonly #random: Random;
  #faults: PersistentFaults;

  constructor(
    time: VirtualTime,
    random: Random,
    faults: PersistentFaults,
    counts: PersistentFaultCounts,
  ) {
    this.time = time;
    this.firewalls = new Firewalls(time);
    this.#random = random;
    this.#faults = faults;
    this.counts = counts;
  }

  /** Stops breaking connections. */
  heal(): void {
    this.#faults = { ...this.#faults, breakRate: 0 };
  }

  /** Cuts the given directions of a machine's path until `until`. */
  cut(machine: MachineNumber, { toCoordinator, fromCoordinator }: Cut, until: Millis): void {
    if (toCoordinator) this.#toCoordinatorCutUntil[machine] = until;
    if (fromCoordinator) this.#fromCoordinatorCutUntil[machine] = until;
  }

  /** Cuts a coordinator off from all participants until `until`. */
  isolateCoordinator(coordinator: number, until: Millis): void {
    this.#coordinatorCutUntil[coordinator] = until;
  }

  /** Draws the arrival time of a message that is sent now. */
  drawArrivalTime({ machine, coordinator }: Endpoints, isToCoordinator: boolean): Millis {
    const delayMs = this.#drawDelayMs();
    if (delayMs > this.maxDelayMs) this.maxDelayMs = delayMs;
    const cuts = isToCoordinator ? this.#toCoordinatorCutUntil : this.#fromCoordinatorCutUntil;
    const cutUntil = Math.max(cuts[machine] ?? 0, this.#coordinatorCutUntil[coordinator] ?? 0);
    return Math.max(this.time.nowMs, cutUntil) + delayMs;
  }

  #drawDelayMs(): Millis {
    const { delayMinMs, delayMeanMs } = this.#faults;
    if (delayMeanMs <= delayMinMs) return delayMinMs;
    return delayMinMs + this.#random.exponential(delayMeanMs - delayMinMs);
  }

  /** Draws whether a break goes unnoticed by both sides. */
  drawIsSilentBreak(): boolean {
    const { silentBreakRate } = this.#faults;
    return silentBreakRate > 0 && this.#random.chance(silentBreakRate);
  }

  /**
   * Draws whether a send breaks the connection. Returns the delay until the break, or null for no
   * break.
   */
  drawBreakDelayMs(): Millis | null {
    const { breakRate } = this.#faults;
    if (breakRate === 0 || !this.#random.chance(breakRate)) return null;
    return this.#random.between(0, 2 * this.#faults.delayMeanMs + 1);
  }

  /** Draws how long a side takes to notice a break. */
  drawDetectionDelayMs(): Millis {
    return this.#random.between(0, MAX_BREAK_DETECTION_MS);
  }
}

/** The state of one side. */
interface Side<In> {
  readonly end: ConnectionEnd<In>;
  readonly isCoordinator: boolean;
  /**
   * The earliest time at which the next message may arrive at this side. This keeps messages in
   * order.
   */
  nextArrivalAt: Millis;
  isClosed: boolean;
}

/** A connection between a caller (the side that opened it) and a callee. */
export class SimulatedConnection<ToCaller, ToCallee> {
  readonly #net: SimulatedTcpNetwork;
  readonly #caller: Side<ToCaller>;
  readonly #callee: Side<ToCallee>;
  readonly #route: Route;
  readonly #firewallEpoch: number;
  #isBroken = false;

  constructor(
    net: SimulatedTcpNetwork,
    route: Route,
    caller: ConnectionEnd<ToCaller>,
    callee: ConnectionEnd<ToCallee>,
  ) {
    this.#net = net;
    this.#route = route;
    this.#firewallEpoch = net.firewalls.epoch;
    const { isFromCoordinator } = route;
    this.#caller = {
      end: caller,
      isCoordinator: isFromCoordinator,
      nextArrivalAt: 0,
      isClosed: false,
    };
    this.#callee = {
      end: callee,
      isCoordinator: !isFromCoordinator,
      nextArrivalAt: 0,
      isClosed: false,
    };
  }

  /** Whether the connection is broken, even if neither side has noticed. */
  get isBroken(): boolean {
    return this.#isBroken;
  }

  /** Sends a message from the caller. */
  sendToCallee(message: ToCallee): void {
    this.#send(this.#caller, this.#callee, message);
  }

  /** Sends a message from the callee. */
  sendToCaller(message: ToCaller): void {
    this.#send(this.#callee, this.#caller, message);
  }

  /** Closes the connection from the caller's side. */
  closeCaller(): void {
    this.#close(this.#caller, this.#callee);
  }

  /**
   * Closes the caller's side without notifying the callee, which has already finished with the
   * connection.
   */
  releaseCaller(): void {
    this.#caller.isClosed = true;
  }

  /** Closes the connection from the callee's side. */
  closeCallee(): void {
    this.#close(this.#callee, this.#caller);
  }

  /** Breaks the connection, losing the messages in flight. */
  break(): void {
    if (!this.#isBroken) this.#break(this.#net.drawIsSilentBreak());
  }

  #break(isSilent: boolean): void {
    this.#isBroken = true;
    this.#route.onBreak?.(isSilent);
    // A planned break may come after both sides have closed the connection.
    if (!this.#caller.isClosed || !this.#callee.isClosed) {
      this.#net.counts.broken++;
      if (isSilent) this.#net.counts.halfOpen++;
    }
    if (isSilent) return;
    for (const side of [this.#caller, this.#callee]) {
      this.#net.time.after(this.#net.drawDetectionDelayMs(), () => this.#notifyClosed(side));
    }
  }

  #send<In>(from: Side<unknown>, to: Side<In>, message: In): void {
    if (from.isClosed) return;
    const breaksAfterMs = this.#net.drawBreakDelayMs();
    if (breaksAfterMs !== null) this.#net.time.after(breaksAfterMs, () => this.break());
    this.#transmit(to, () => to.end.receive(message));
  }

  #close(from: Side<unknown>, to: Side<unknown>): void {
    if (from.isClosed) return;
    from.isClosed = true;
    this.#transmit(to, () => this.#notifyClosed(to));
  }

  #transmit(to: Side<unknown>, action: () => void): void {
    const { time, firewalls } = this.#net;
    const blockMode = this.#isBroken
      ? null
      : firewalls.findBlockMode(this.#route, this.#firewallEpoch);
    if (blockMode === "reject") this.#route.onRejected?.();
    if (blockMode !== null) return this.#break(blockMode === "drop");
    const arrivalAt = this.#net.drawArrivalTime(this.#route, to.isCoordinator);
    to.nextArrivalAt = Math.max(to.nextArrivalAt, arrivalAt);
    time.at(to.nextArrivalAt, () => {
      if (!this.#isBroken && !to.isClosed) action();
    });
  }

  #notifyClosed(side: Side<unknown>): void {
    if (side.isClosed) return;
    side.isClosed = true;
    side.end.closed();
  }
}
