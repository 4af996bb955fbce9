/** How one session's messages reach a participant: at its port, or over an outbound connection. */

import type { Address } from "../../base/address.ts";
import type { Millis } from "../../base/process.ts";
import type { LinkCloseReason, MemberStatus } from "../protocol/messages.ts";
import { Outage } from "../protocol/outage.ts";
import { isOutbound, outboundAddress } from "../protocol/outbound_address.ts";
import { OutboundSchedule } from "../protocol/outbound_delivery.ts";
import type { Participant } from "../protocol/participant.ts";
import { DEFAULT_HEARTBEAT_MS } from "./persistent_bounds.ts";
import type { ParticipantMachine } from "./persistent_world.ts";
import {
  type ConnectionEnd,
  type Delivery,
  type DeliveryConnection,
  type OutboundOffer,
  SimulatedConnection,
} from "./simulated_connection.ts";
import { CONNECT_TIMEOUT_HEARTBEATS } from "./simulated_links.ts";
import type { RequestSource, SimulatedRequests } from "./simulated_requests.ts";

/** How long a poll waits for the status, in heartbeat intervals. */
const STATUS_TIMEOUT_HEARTBEATS = 2;

export type OnLinkClosed = (reason: LinkCloseReason | null) => void;

/** The process that receives the messages. */
export interface RouteProcess extends RequestSource {
  readonly machine: ParticipantMachine;
  readonly core: Participant;
  readonly requests: SimulatedRequests;
  newRequestId(): string;
  isConnected(): boolean;
  /** Starts receiving on a delivery connection. */
  serve(connection: DeliveryConnection, onClosed: OnLinkClosed): ConnectionEnd<Delivery>;
  mayFallBack(): boolean;
  onFallback(): void;
  onForcedOffline(): void;
}

export class SimulatedRoute {
  /** The address to which the coordinator should deliver. */
  address: Address;
  /** Whether the session has had a delivery connection. */
  hasConnected = false;
  readonly #process: RouteProcess;
  #outage: Outage | null = null;
  /** Null unless the process keeps an outbound connection open. */
  #schedule: OutboundSchedule | null = null;

  constructor(process: RouteProcess, port: number) {
    this.#process = process;
    this.address = { host: process.machine.hostName, port };
  }

  /** Reacts to a change of the participant's state or connection. */
  update(): void {
    const { core, requests, random, isConnected } = this.#process;
    if (!core.isListening) return this.close();
    if (core.state !== "online" || isConnected()) return void (this.#outage = null);
    if (isOutbound(this.address) && this.#schedule === null) {
      this.#schedule = new OutboundSchedule(requests.selector, () => random.between(0, 1));
      this.#connectOutbound();
    }
    if (this.#outage !== null) return;
    this.#outage = new Outage(this.hasConnected);
    this.#schedulePoll(this.#outage);
  }

  switchToOutbound(): void {
    const { world, machine, newRequestId, onFallback } = this.#process;
    this.address = outboundAddress(newRequestId().replace("/", "-"));
    world.addAddress(machine, this.address);
    onFallback();
  }

  close(): void {
    this.#outage = this.#schedule = null;
  }

  // --- diagnosing an outage

  #schedulePoll(outage: Outage): void {
    const { world, after } = this.#process;
    after(outage.pollDelayMs * world.heartbeatMs / DEFAULT_HEARTBEAT_MS, () => {
      if (this.#outage === outage) this.update();
      if (this.#outage === outage) this.#poll(outage);
    });
  }

  #poll(outage: Outage): void {
    const { core, machine, world, whenRunning, after } = this.#process;
    const { stateVersion } = core;
    let isPending = true;
    outage.startPoll();
    world.queryStatus(machine, (member) =>
      whenRunning(() => {
        if (!isPending) return;
        isPending = false;
        this.#applyStatus(core.statusFrom(member), stateVersion);
        if (core.stateVersion !== stateVersion) this.#schedulePoll(outage);
        else if (this.#outage === outage) this.#repair(outage, member!.address);
      }));
    after(STATUS_TIMEOUT_HEARTBEATS * world.heartbeatMs, () => {
      if (!isPending) return;
      isPending = false;
      outage.clearSuspicion();
      this.#schedulePoll(outage);
    });
  }

  /** Listens at the machine's new address or falls back, and tells the coordinator. */
  #repair(outage: Outage, registeredAddress: Address): void {
    const { core, machine: { hostName }, requests, newRequestId } = this.#process;
    const { stateVersion } = core;
    outage.recordStatusReply(registeredAddress);
    const wasOutbound = isOutbound(this.address);
    const hasNewPort = !wasOutbound && this.address.host !== hostName;
    if (hasNewPort) this.address = { ...this.address, host: hostName };
    // No simulated NAT forwards a port.
    const route = {
      mayFallBack: !wasOutbound && this.#process.mayFallBack(),
      hasNewPort,
      mayBeForwarded: false,
    };
    if (outage.decideFallback(route) === "outbound") this.switchToOutbound();
    const request = core.move(this.address, registeredAddress, newRequestId());
    if (request === null) return this.#endPoll(outage);
    requests.sendOnce(request, (reply) => {
      const status = reply?.type === "error" ? reply.standing : undefined;
      if (status !== undefined) this.#applyStatus(status, stateVersion);
      if (this.#outage === outage) this.#endPoll(outage);
    });
  }

  #endPoll(outage: Outage): void {
    this.update();
    if (this.#outage === outage) this.#schedulePoll(outage);
  }

  #applyStatus(status: MemberStatus, stateVersion: number): void {
    const { core, onForcedOffline } = this.#process;
    core.applyStatus(status, stateVersion);
    if (core.state !== "online") onForcedOffline();
  }

  // --- the outbound connection

  #connectOutbound(): void {
    const { core, world: { time, heartbeatMs }, whenRunning, after, serve } = this.#process;
    const schedule = this.#schedule;
    if (schedule === null || !core.isListening) return;
    const address = schedule.startAttempt();
    const retryAfter = (delayMs: Millis) => after(delayMs, () => this.#connectOutbound());
    let link: ConnectionEnd<Delivery> | null = null;
    let hasFailed = false;
    const failUnlessOpen = () => {
      if (link !== null || hasFailed) return;
      hasFailed = true;
      connection.closeCallee();
      retryAfter(schedule.failed(address));
    };
    const startLink = (openedAt: Millis) =>
      serve(connection, (reason) => {
        retryAfter(schedule.closed(address, reason, time.nowMs - openedAt));
      });
    const connection = this.#offerConnection(address, {
      receive: (message) =>
        whenRunning(() => {
          if (this.#schedule === null) failUnlessOpen();
          if (!hasFailed) (link ??= startLink(time.nowMs)).receive(message);
        }),
      closed: () => whenRunning(() => link === null ? failUnlessOpen() : link.closed()),
    });
    after(CONNECT_TIMEOUT_HEARTBEATS * heartbeatMs, failUnlessOpen);
  }

  #offerConnection(
    { port: coordinator }: Address,
    calleeEnd: ConnectionEnd<Delivery>,
  ): DeliveryConnection {
    const { core, machine: { id, machineNumber: machine }, world } = this.#process;
    const route = { machine, coordinator, isFromCoordinator: false, isReversed: true };
    const connection: DeliveryConnection = new SimulatedConnection(world.net, route, {
      receive: (reply) => offer.callerEnd?.receive(reply),
      closed: () => offer.callerEnd?.closed(),
    }, calleeEnd);
    const offer: OutboundOffer = { id, session: core.session!, connection, callerEnd: null };
    connection.openFromCallee(() => world.coordinatorGroup.acceptOutbound(coordinator, offer));
    return connection;
  }
}
