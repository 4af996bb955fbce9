/**
 * The datagrams of a simulated world: on their way, waiting at whoever is slow or paused, and lost
 * where there is no room for them.
 *
 * @module
 */

import type { ProcessId } from "../../core/protocol/process.ts";
import { HEADER_BYTES } from "../../simulation/simulator/bottleneck.ts";
import {
  ArrivalOrder,
  type CopyFate,
  type SimulatedNetwork,
} from "../../simulation/simulator/simulated_network.ts";
import type { Micros, VirtualTime } from "../../simulation/simulator/virtual_time.ts";
import { answerProbe, PROBE_BEGINS } from "../wire/probe_datagram.ts";
import { AIMED_LOSS } from "./aims.ts";
import type { GroupObserver } from "./network_recorder.ts";
import type { CalmWatch } from "./order_bounds.ts";
import type { OrderCounts, SimulationOptions } from "./order_simulation_options.ts";
import { type Body, type Packet, traceEvent } from "./simulated_body.ts";

/** What datagrams need of their world. */
export interface TrafficWorld {
  readonly options: SimulationOptions;
  readonly observer: GroupObserver | null;
  readonly network: SimulatedNetwork;
  readonly counts: OrderCounts;
  readonly watch: CalmWatch;
  readonly time: VirtualTime;
  /** Who runs on each machine, or did last. */
  readonly places: readonly (Body | undefined)[];
  /** A process has got a datagram. */
  received(process: ProcessId): void;
}

/** Brings datagrams to their receivers. */
export class OrderTraffic {
  readonly #world: TrafficWorld;
  readonly #arrivals: ArrivalOrder;

  /** What has been sent, in bytes. */
  bytes = 0;

  constructor(world: TrafficWorld, places: number) {
    this.#world = world;
    this.#arrivals = new ArrivalOrder(places);
  }

  /** How many datagrams have been sent. */
  get datagrams(): number {
    return this.#arrivals.sentCount;
  }

  /** Sends a datagram to a machine. Targets are lost more often. */
  send(sender: Body, to: number, bytes: Uint8Array, isTarget: boolean): void {
    const { network, watch, observer, places, time: { now } } = this.#world;
    const from = sender.place;
    const sequence = this.#arrivals.sent();
    this.bytes += bytes.length;
    const passage = network.transmit(
      from,
      to,
      now,
      (at, isDuplicate) => {
        watch.pass(at - now);
        this.arriveAt(at, { from, to, sequence, isDuplicate, bytes });
      },
      isTarget ? AIMED_LOSS : 0,
      bytes.length + HEADER_BYTES,
    );
    if (passage === "lost" || passage === "cut") watch.disturb(now);
    if (observer === null) return;
    const receiver = places[to]!.number;
    const datagram = { number: sequence, from: sender.number, to: receiver, bytes, passage };
    observer.sent(datagram, now / 1000);
  }

  /** Schedules the arrival of a packet. */
  arriveAt(at: Micros, packet: Packet): void {
    this.#world.time.atMicros(at, () => this.#arrive(packet));
  }

  #arrive(packet: Packet): void {
    const { to, from, sequence, bytes } = packet;
    const { places, counts, time, options } = this.#world;
    traceEvent(time, "arrive", to);
    const body = places[to]!;
    if (body.gone) return this.drop(packet);
    if (this.#arrivals.isOvertaken(sequence, from, to)) counts.reordered++;
    time.note(bytes.length);
    if (body.isSlow && time.now < options.faultPeriodMs * 1000) this.#queueUp(body, packet);
    else if (body.pauses > 0) this.#keep(body, packet);
    else this.take(packet);
  }

  /** It is a datagram's turn at a slow receiver. */
  #serve(packet: Packet): void {
    traceEvent(this.#world.time, "served", packet.to);
    const body = this.#world.places[packet.to]!;
    // It may have been for an earlier process.
    body.waitingBytes = Math.max(0, body.waitingBytes - packet.bytes.length);
    if (body.gone) return this.drop(packet);
    if (body.pauses > 0) this.#keep(body, packet);
    else this.take(packet);
  }

  /** A process gets a datagram. */
  take(packet: Packet): void {
    const { places, received, time } = this.#world;
    const { process, number } = places[packet.to]!;
    this.#settle(packet, "arrived");
    const bytes = packet.bytes;
    const answer = bytes[0] === PROBE_BEGINS ? answerProbe(bytes) : null;
    if (answer !== null) return this.send(places[packet.to]!, packet.from, answer, false);
    process.receive(bytes, time.nowMs);
    received(number);
  }

  /** Nobody is there who could take a datagram. */
  drop(packet: Packet): void {
    this.#settle(packet, "unheard");
  }

  /** A slow receiver's datagram waits in its buffer until earlier ones have been handled. */
  #queueUp(body: Body, packet: Packet): void {
    if (!this.#store(body, packet)) return;
    const { time, options: { faults: { slowMs } } } = this.#world;
    body.busyUntil = Math.max(time.now, body.busyUntil) + Math.max(1, Math.round(slowMs * 1000));
    time.atMicros(body.busyUntil, () => this.#serve(packet));
  }

  /** Datagrams for a paused process wait in the kernel. */
  #keep(body: Body, packet: Packet): void {
    if (this.#store(body, packet)) body.waiting.push(packet);
  }

  /** Whether there is room for a datagram; otherwise it is lost. */
  #store(body: Body, packet: Packet): boolean {
    const { options, counts, watch, time } = this.#world;
    const { length } = packet.bytes;
    if (body.waitingBytes + length <= options.faults.bufferBytes) {
      body.waitingBytes += length;
      return true;
    }
    counts.overflowed++;
    watch.disturb(time.now);
    this.#settle(packet, "overflowed");
    return false;
  }

  /** A copy of a datagram has ended. */
  #settle({ sequence, isDuplicate }: Packet, fate: CopyFate): void {
    this.#world.observer?.settled(sequence, isDuplicate, fate, this.#world.time.nowMs);
  }
}
