/**
 * A TCP-like connection: ordered and lossless until it is closed or breaks. Data sent before a
 * close still arrives. When the connection breaks, the data in flight is lost, and either both
 * sides eventually notice or neither does (half-open). While a path is cut, data on it is delayed,
 * as if TCP retransmitted the data until the path was restored. A lost transmission is sent again,
 * and later data waits for it at the receiver (head-of-line blocking).
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";
import type { PlanOutcomes } from "../../simulation/simulator/plan_outcomes.ts";
import { PlannedLinkFaults, resolvePlan } from "../../simulation/simulator/planned_events.ts";
import { regionLinks } from "../../simulation/simulator/regions.ts";
import type { SimulatedLinks } from "../../simulation/simulator/simulated_network.ts";
import type { Micros, VirtualTime } from "../../simulation/simulator/virtual_time.ts";
import type { LinkCloseReason, Message, Reply, Request } from "../protocol/messages.ts";
import type { MemberSession } from "../protocol/outbound_delivery.ts";
import type { OpenParams } from "../protocol/participant.ts";
import type { LogPosition } from "../protocol/store_history.ts";
import { type Endpoints, Firewalls, type MachineNumber, type Route } from "./firewalls.ts";
import {
  type PersistentFaultCounts,
  type PersistentFaults,
  type PersistentSimulationOptions,
  RETRANSMIT_DELAY_MS,
} from "./persistent_simulation_options.ts";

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

/** A delivery connection that a participant has opened. */
export interface OutboundOffer extends MemberSession {
  readonly connection: DeliveryConnection;
  /** Null until one of the coordinator's connection attempts has claimed the connection. */
  callerEnd: ConnectionEnd<SimulatedDeliveryReply> | null;
}

/** A connection from a participant to the coordinator. */
export type RequestConnection = SimulatedConnection<Reply, Request>;

/** The directions that are cut between the coordinator and a participant. */
export interface Cut {
  readonly toCoordinator: boolean;
  readonly fromCoordinator: boolean;
}

/** What a transmission carries. */
export type Content =
  | Request
  | Reply
  | Delivery
  | SimulatedDeliveryReply
  | { readonly type: "open" | "close" | "status" | "status-reply" };

/** One attempt to transmit. Machines are numbered as in a plan. */
export interface TcpTransmission {
  readonly from: ProcessId;
  readonly to: ProcessId;
  readonly content: Content;
  readonly sentAtMs: Millis;
  /** When it reaches the receiver's machine; null if it is lost. */
  readonly arrivesAtMs: Millis | null;
}

/** One direction of a connection. */
interface Flow {
  readonly endpoints: Endpoints;
  readonly isToCoordinator: boolean;
  /** The earliest time at which the next transmission may arrive. This keeps them in order. */
  nextArrivalAt: Millis;
  /** A broken connection transmits nothing more. */
  isBroken: boolean;
}

export function createFlow(endpoints: Endpoints, isToCoordinator: boolean): Flow {
  return { endpoints, isToCoordinator, nextArrivalAt: 0, isBroken: false };
}

/** The delays and faults that all connections share. */
export class SimulatedTcpNetwork {
  readonly time: VirtualTime;
  readonly counts: PersistentFaultCounts;
  readonly firewalls: Firewalls;
  /** The longest one-way delay so far, excluding cuts and retransmissions. */
  maxDelayMs: Millis = 0;
  onTransmit: ((transmission: TcpTransmission) => void) | null = null;
  /** Called when a transmission is lost, with the time until it is sent again. */
  onLoss: (machine: MachineNumber, delayMs: Millis) => void = () => {};
  /** The time until which each direction is cut, indexed by participant machine. */
  readonly #toCoordinatorCutUntil: Millis[] = [];
  readonly #fromCoordinatorCutUntil: Millis[] = [];
  /** The time until which each coordinator is cut off from all participants. */
  readonly #coordinatorCutUntil: Millis[] = [];
  readonly #random: Random;
  /** When each participant's planned cut ends. */
  readonly #plannedCutEnds = new Map<MachineNumber, Micros>();
  readonly #plannedFaults: PlannedLinkFaults;
  readonly #regionLinks: SimulatedLinks | null;
  /** The coordinator's number in plans and regions. */
  readonly #coordinatorNumber: ProcessId;
  #lossRate: number;
  #faults: PersistentFaults;

  constructor(
    time: VirtualTime,
    random: Random,
    options: PersistentSimulationOptions,
    counts: PersistentFaultCounts,
    planOutcomes?: PlanOutcomes,
  ) {
    this.time = time;
    this.firewalls = new Firewalls(time);
    this.#random = random;
    this.#faults = options.faults;
    this.#plannedFaults = new PlannedLinkFaults(resolvePlan(options), planOutcomes);
    this.#regionLinks = regionLinks(options.regions);
    this.#coordinatorNumber = options.participants;
    this.#lossRate = options.lossRate ?? 0;
    this.counts = counts;
  }

  /** Stops breaking connections, and losing transmissions at random. */
  heal(): void {
    this.#lossRate = 0;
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

  /** Loses all transmissions from and to a participant until `untilMs`. They are sent again then. */
  loseAllUntil(machine: MachineNumber, untilMs: Millis): void {
    const end = Math.max(Math.round(untilMs * 1000), this.#plannedCutEnds.get(machine) ?? 0);
    this.#plannedCutEnds.set(machine, end);
  }

  /** Transmits `content`, and retransmits it until it arrives or its connection breaks. */
  transmit(flow: Flow, content: Content, onArrival: () => void): void {
    const { time } = this;
    const { machine } = flow.endpoints;
    const from = flow.isToCoordinator ? machine : this.#coordinatorNumber;
    const to = flow.isToCoordinator ? this.#coordinatorNumber : machine;
    // The delay is drawn even for a lost transmission, so that later ones keep their draws.
    const dueAt = Math.max(flow.nextArrivalAt, this.#drawArrivalTime(flow, from, to));
    flow.nextArrivalAt = dueAt;
    if (flow.isBroken) return time.at(dueAt, onArrival); // The receiver ignores it.
    const retransmitAt = this.#drawRetransmitTime(machine, from, to, dueAt);
    const arrivesAtMs = retransmitAt === null ? Math.round(dueAt * 1000) / 1000 : null;
    this.onTransmit?.({ from, to, content, sentAtMs: time.nowMs, arrivesAtMs });
    if (retransmitAt === null) return time.at(dueAt, onArrival);
    this.onLoss(machine, retransmitAt - time.nowMs);
    time.at(retransmitAt, () => this.transmit(flow, content, onArrival));
  }

  /** Returns when to repeat the transmission that starts now; null if it isn't lost. */
  #drawRetransmitTime(
    machine: MachineNumber,
    from: ProcessId,
    to: ProcessId,
    dueAt: Millis,
  ): Millis | null {
    const { now } = this.time;
    const isDropped = this.#plannedFaults.shouldDrop(from, to, now);
    const cutEnd = this.#plannedCutEnds.get(machine) ?? 0;
    if (now < cutEnd) return cutEnd / 1000;
    const isLost = this.#lossRate > 0 && this.#random.chance(this.#lossRate);
    if (!isLost && !isDropped) return null;
    this.counts.lost++;
    return dueAt + RETRANSMIT_DELAY_MS;
  }

  #drawArrivalTime({ endpoints, isToCoordinator }: Flow, from: ProcessId, to: ProcessId): Millis {
    const { machine, coordinator } = endpoints;
    const delayMs = this.#drawDelayMs() + this.#drawRegionDelayMs(from, to) +
      this.#plannedFaults.extraDelayMs(from, to, this.time.now);
    if (delayMs > this.maxDelayMs) this.maxDelayMs = delayMs;
    const cuts = isToCoordinator ? this.#toCoordinatorCutUntil : this.#fromCoordinatorCutUntil;
    const cutUntil = Math.max(cuts[machine] ?? 0, this.#coordinatorCutUntil[coordinator] ?? 0);
    return Math.max(this.time.nowMs, cutUntil) + delayMs;
  }

  #drawRegionDelayMs(from: ProcessId, to: ProcessId): Millis {
    if (this.#regionLinks === null) return 0;
    const { delayMs, jitterMs } = this.#regionLinks(from, to);
    return delayMs + this.#random.between(-jitterMs, jitterMs);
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
  /** The flow towards this side. */
  readonly flow: Flow;
  /** The numbers of segments that were sent to this side, and that it has received in order. */
  sentCount: number;
  receivedCount: number;
  /** The handlers of the segments that wait for a lost one, by sequence number. */
  earlySegments: Map<number, () => void> | null;
  isClosed: boolean;
}

function createSide<In>(end: ConnectionEnd<In>, flow: Flow): Side<In> {
  return { end, flow, sentCount: 0, receivedCount: 0, earlySegments: null, isClosed: false };
}

/** A connection between a caller (the side that opened it) and a callee. */
export class SimulatedConnection<ToCaller extends Content, ToCallee extends Content> {
  readonly #net: SimulatedTcpNetwork;
  readonly #caller: Side<ToCaller>;
  readonly #callee: Side<ToCallee>;
  readonly #route: Route;
  readonly #firewallEpoch: number;

  constructor(
    net: SimulatedTcpNetwork,
    route: Route,
    caller: ConnectionEnd<ToCaller>,
    callee: ConnectionEnd<ToCallee>,
  ) {
    this.#net = net;
    this.#route = route;
    this.#firewallEpoch = net.firewalls.epoch;
    const isCoordinatorCaller = route.isFromCoordinator !== (route.isReversed ?? false);
    this.#caller = createSide(caller, createFlow(route, isCoordinatorCaller));
    this.#callee = createSide(callee, createFlow(route, !isCoordinatorCaller));
  }

  /** Whether the connection is broken, even if neither side has noticed. */
  get isBroken(): boolean {
    return this.#caller.flow.isBroken;
  }

  /** Opens a reversed connection. `onArrival` runs on the caller's machine. */
  openFromCallee(onArrival: () => void): void {
    this.#transmit(this.#caller, { type: "open" }, onArrival);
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
    if (!this.isBroken) this.#break(this.#net.drawIsSilentBreak());
  }

  #break(isSilent: boolean): void {
    this.#caller.flow.isBroken = this.#callee.flow.isBroken = true;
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

  #send<In extends Content>(from: Side<unknown>, to: Side<In>, message: In): void {
    if (from.isClosed) return;
    const breaksAfterMs = this.#net.drawBreakDelayMs();
    if (breaksAfterMs !== null) this.#net.time.after(breaksAfterMs, () => this.break());
    this.#transmit(to, message, () => to.end.receive(message));
  }

  #close(from: Side<unknown>, to: Side<unknown>): void {
    if (from.isClosed) return;
    from.isClosed = true;
    this.#transmit(to, { type: "close" }, () => this.#notifyClosed(to));
  }

  #transmit(to: Side<unknown>, content: Content, action: () => void): void {
    const { firewalls } = this.#net;
    const blockMode = this.isBroken
      ? null
      : firewalls.findBlockMode(this.#route, this.#firewallEpoch);
    if (blockMode === "reject") this.#route.onRejected?.();
    if (blockMode !== null) return this.#break(blockMode === "drop");
    const seq = to.sentCount++;
    this.#net.transmit(to.flow, content, () => this.#receive(to, seq, action));
  }

  #receive(side: Side<unknown>, seq: number, action: () => void): void {
    if (seq > side.receivedCount) return void (side.earlySegments ??= new Map()).set(seq, action);
    let next: (() => void) | undefined = action;
    while (next !== undefined) {
      side.earlySegments?.delete(side.receivedCount);
      side.receivedCount++;
      if (!this.isBroken && !side.isClosed) next();
      next = side.earlySegments?.get(side.receivedCount);
    }
  }

  #notifyClosed(side: Side<unknown>): void {
    if (side.isClosed) return;
    side.isClosed = true;
    side.end.closed();
  }
}
