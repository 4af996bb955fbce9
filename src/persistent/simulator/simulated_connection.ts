/**
 * A connection like TCP's: in order, without loss, until it is closed or breaks. What was sent
 * before closing still arrives; a break loses what is in flight, and both sides notice sooner or
 * later, or never: then the connection is half-open. While a way is cut, everything on it waits, as
 * what TCP repeats until it gets through.
 *
 * @module
 */

import type { LinkEnd, Message, Reply, Request } from "../protocol/messages.ts";
import type { OpenWords } from "../protocol/participant.ts";
import type { LogPosition } from "../protocol/store_history.ts";
import type { Millis } from "../../core/protocol/process.ts";
import type { Random } from "../../core/protocol/random.ts";
import { type Ends, Firewalls, type MachineNumber, type Way } from "./firewalls.ts";
import type { PersistentFaultCounts, PersistentFaults } from "./persistent_simulation_options.ts";
import type { VirtualTime } from "../../simulation/simulator/virtual_time.ts";

/** How long it may take to notice a broken connection. */
export const NOTICE_MAX_MS: Millis = 200;

/** What happens to one side of a connection. Nothing follows `closed`, or its own closing of the
 * connection. */
export interface ConnectionEnd<In> {
  receive(message: In): void;
  closed(): void;
}

/** What the coordinator says on a delivery connection. */
export type Delivery =
  | ({ readonly type: "open" } & OpenWords)
  | { readonly type: "deliver"; readonly messages: readonly Message[] }
  | { readonly type: "end"; readonly why: LinkEnd };

/** What a participant says on it. */
export type DeliveryAnswer =
  | {
    readonly type: "opened";
    readonly logged: number;
    /** When that message was sent, if the log has it. */
    readonly at?: Millis | undefined;
    /** Where the log ends, if that contradicts the store's history. */
    readonly diverged?: LogPosition;
  }
  | { readonly type: "logged"; readonly seq: number }
  /** This session isn't expected here. */
  | { readonly type: "refused" };

/** A connection from the coordinator to a participant. */
export type DeliveryConnection = SimulatedConnection<DeliveryAnswer, Delivery>;

/** A connection from a participant to the coordinator. */
export type RequestConnection = SimulatedConnection<Reply, Request>;

/** In which directions nothing gets through between the coordinator and a participant. */
export interface Cut {
  readonly toCoordinator: boolean;
  readonly fromCoordinator: boolean;
}

/** Makes the connections. */
export class SimulatedInternet {
  readonly time: VirtualTime;
  readonly counts: PersistentFaultCounts;
  readonly firewalls: Firewalls;
  /** The longest that a message has taken, not counting cuts. */
  longestMs: Millis = 0;
  /** Until when each way is cut, by the machine at its end. */
  readonly #toCoordinator: Millis[] = [];
  readonly #fromCoordinator: Millis[] = [];
  /** Until when each coordinator is cut off from all participants. */
  readonly #coordinators: Millis[] = [];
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

  /** Nothing breaks from now on. */
  heal(): void {
    this.#faults = { ...this.#faults, breakRate: 0 };
  }

  /** Cuts the ways to and from a machine until then. */
  cut(machine: MachineNumber, { toCoordinator, fromCoordinator }: Cut, until: Millis): void {
    if (toCoordinator) this.#toCoordinator[machine] = until;
    if (fromCoordinator) this.#fromCoordinator[machine] = until;
  }

  /** Cuts a coordinator off from all participants until then. */
  cutOff(coordinator: number, until: Millis): void {
    this.#coordinators[coordinator] = until;
  }

  /** When the next message arrives that is sent now. */
  arrivalMs({ machine, coordinator }: Ends, isToCoordinator: boolean): Millis {
    const delayMs = this.#delayMs();
    if (delayMs > this.longestMs) this.longestMs = delayMs;
    const cuts = isToCoordinator ? this.#toCoordinator : this.#fromCoordinator;
    const cutUntil = Math.max(cuts[machine] ?? 0, this.#coordinators[coordinator] ?? 0);
    return Math.max(this.time.nowMs, cutUntil) + delayMs;
  }

  #delayMs(): Millis {
    const { delayMinMs, delayMeanMs } = this.#faults;
    if (delayMeanMs <= delayMinMs) return delayMinMs;
    return delayMinMs + this.#random.exponential(delayMeanMs - delayMinMs);
  }

  /** Whether neither side is told of a break. */
  isSilentBreak(): boolean {
    const { silentBreakRate } = this.#faults;
    return silentBreakRate > 0 && this.#random.chance(silentBreakRate);
  }

  /** How long until the connection breaks, if it does this time. */
  breaksAfterMs(): Millis | null {
    const { breakRate } = this.#faults;
    if (breakRate === 0 || !this.#random.chance(breakRate)) return null;
    return this.#random.between(0, 2 * this.#faults.delayMeanMs + 1);
  }

  /** When a side notices that its connection broke. */
  noticeMs(): Millis {
    return this.#random.between(0, NOTICE_MAX_MS);
  }
}

/** One side's state, and what is in flight to it. */
interface Side<In> {
  readonly end: ConnectionEnd<In>;
  readonly isCoordinator: boolean;
  /** Its next message won't arrive before this. */
  nextMs: Millis;
  isOver: boolean;
}

/** A connection between a caller and a callee. */
export class SimulatedConnection<ToCaller, ToCallee> {
  readonly #net: SimulatedInternet;
  readonly #caller: Side<ToCaller>;
  readonly #callee: Side<ToCallee>;
  readonly #way: Way;
  readonly #epoch: number;
  #isBroken = false;

  constructor(
    net: SimulatedInternet,
    way: Way,
    caller: ConnectionEnd<ToCaller>,
    callee: ConnectionEnd<ToCallee>,
  ) {
    this.#net = net;
    this.#way = way;
    this.#epoch = net.firewalls.epoch;
    const { isFromCoordinator } = way;
    this.#caller = { end: caller, isCoordinator: isFromCoordinator, nextMs: 0, isOver: false };
    this.#callee = { end: callee, isCoordinator: !isFromCoordinator, nextMs: 0, isOver: false };
  }

  /** Whether nothing gets through any more, even if nobody has noticed. */
  get isBroken(): boolean {
    return this.#isBroken;
  }

  /** The caller says something. */
  call(message: ToCallee): void {
    this.#send(this.#caller, this.#callee, message);
  }

  /** The callee says something. */
  answer(message: ToCaller): void {
    this.#send(this.#callee, this.#caller, message);
  }

  /** The caller, or its machine, closes it. */
  hangUp(): void {
    this.#close(this.#caller, this.#callee);
  }

  /** The caller is done with it, and so is the callee. */
  leave(): void {
    this.#caller.isOver = true;
  }

  /** The callee, or its machine, closes it. */
  end(): void {
    this.#close(this.#callee, this.#caller);
  }

  /** Loses what is in flight. */
  break(): void {
    if (!this.#isBroken) this.#break(this.#net.isSilentBreak());
  }

  #break(isSilent: boolean): void {
    this.#isBroken = true;
    this.#way.onBreak?.(isSilent);
    if (isSilent) {
      this.#net.counts.halfOpen++;
      return;
    }
    for (const side of [this.#caller, this.#callee]) {
      this.#net.time.after(this.#net.noticeMs(), () => this.#finish(side));
    }
  }

  #send<In>(from: Side<unknown>, to: Side<In>, message: In): void {
    if (from.isOver) return;
    const breaksAfterMs = this.#net.breaksAfterMs();
    if (breaksAfterMs !== null) {
      this.#net.counts.broken++;
      this.#net.time.after(breaksAfterMs, () => this.break());
    }
    this.#arrive(to, () => to.end.receive(message));
  }

  #close(from: Side<unknown>, to: Side<unknown>): void {
    if (from.isOver) return;
    from.isOver = true;
    this.#arrive(to, () => this.#finish(to));
  }

  #arrive(to: Side<unknown>, what: () => void): void {
    const { time, firewalls } = this.#net;
    const block = this.#isBroken ? null : firewalls.blockOf(this.#way, this.#epoch);
    if (block === "reject") this.#way.onRejected?.();
    if (block !== null) return this.#break(block === "drop");
    const arrivalMs = this.#net.arrivalMs(this.#way, to.isCoordinator);
    to.nextMs = Math.max(to.nextMs, arrivalMs);
    time.at(to.nextMs, () => {
      if (!this.#isBroken && !to.isOver) what();
    });
  }

  #finish(side: Side<unknown>): void {
    if (side.isOver) return;
    side.isOver = true;
    side.end.closed();
  }
}
