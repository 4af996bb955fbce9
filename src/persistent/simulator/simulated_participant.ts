/**
 * A participant's machine: its durable log, and its process, which may pause, crash and be
 * restarted.
 */

import type { Address } from "../../base/address.ts";
import { assert } from "../../base/assert.ts";
import type { Millis } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";
import { PauseGate } from "../../simulation/simulator/pause_gate.ts";
import { DeadlineTimer } from "../../simulation/simulator/virtual_time.ts";
import type { MemberNumber } from "../history/persistent_history.ts";
import type { LinkCloseReason, MemberId } from "../protocol/messages.ts";
import { isOutbound } from "../protocol/outbound_address.ts";
import type { Participant, ParticipantCommand } from "../protocol/participant.ts";
import { nextQueuedRequest, queueName, requestInDoubt } from "../protocol/participant_queue.ts";
import type { CommandName, ParticipantState } from "../protocol/participant_states.ts";
import type { BlockMode } from "./firewalls.ts";
import { ParticipantDisk } from "./participant_disk.ts";
import type { PersistentWorld } from "./persistent_world.ts";
import { type OutcomeKind, SimulatedCommands } from "./simulated_commands.ts";
import type { ConnectionEnd, Delivery, DeliveryConnection } from "./simulated_connection.ts";
import { type RequestSource, SimulatedRequests } from "./simulated_requests.ts";
import { type OnLinkClosed, type RouteProcess, SimulatedRoute } from "./simulated_route.ts";

const PORTS_PER_MACHINE = 5;

/** The maximum delay of the crash that is injected after a reconnect during a disk failure. */
const FOLLOW_UP_CRASH_MAX_MS: Millis = 50;

/** How often a participant closes its half-open delivery connections, in heartbeat intervals. */
const IDLE_CHECK_HEARTBEATS = 5;

/** A process from its start to its crash. */
interface Incarnation {
  readonly core: Participant;
  readonly source: RequestSource;
  /** The route of the latest session, granted or not. */
  route: SimulatedRoute | null;
  readonly links: Map<number, DeliveryConnection>;
  /** The callbacks of the links that are outbound connections. */
  readonly closeHandlers: Map<number, OnLinkClosed>;
  /** The highest `after` of any `open`. Messages up to it may be acknowledged without a sync. */
  skippedUpTo: number;
  readonly requests: SimulatedRequests;
  readonly commands: SimulatedCommands;
  readonly timer: DeadlineTimer;
  readonly gate: PauseGate;
}

/** The identity of a participant's machine. */
export interface MachineIdentity {
  readonly host: string;
  /** The index among all participant machines, which also identifies the log. */
  readonly machineNumber: MemberNumber;
  /** The member that the machine acts for. */
  readonly id: MemberId;
  readonly member: MemberNumber;
}

export class SimulatedParticipant implements MachineIdentity {
  readonly host: string;
  readonly machineNumber: MemberNumber;
  readonly id: MemberId;
  readonly member: MemberNumber;
  readonly #world: PersistentWorld;
  readonly #random: Random;
  readonly #disk: ParticipantDisk;
  #process: Incarnation | null = null;
  #requestCount = 0;
  #linkCount = 0;
  /** How connections to each of the machine's earlier addresses are blocked. */
  readonly #blockModeByOldHost = new Map<string, BlockMode>();
  /** How connections to the current address are blocked, if the machine is behind NAT. */
  #natBlockMode: BlockMode | null = null;
  /**
   * Whether the machine's address has changed or its process has closed the port to fall back, and
   * no coordinator has reached a port since. The latency bounds assume that one can.
   */
  #isUnreachable = false;
  /** Whether the machine has had no delivery connection since its address changed. */
  #hasMoved = false;
  /** Whether requests always ask to take over from another process. */
  #alwaysTakesOver = false;
  /** The next fault to inject during a disk failure. */
  #followUpFault: "reset" | "crash" | null = null;
  /** The number of steps before a planned crash; null if none is planned. */
  #stepsUntilCrash: number | null = null;
  /** Called when a planned crash is due. */
  onPlannedCrash: () => void = () => {};
  /**
   * Called when the participant discovers that it is offline although it didn't ask to disconnect.
   */
  onForcedOffline: () => void = () => {};

  constructor(
    world: PersistentWorld,
    random: Random,
    { host, machineNumber, id, member }: MachineIdentity,
  ) {
    this.#world = world;
    this.#random = random;
    this.host = host;
    this.machineNumber = machineNumber;
    this.id = id;
    this.member = member;
    this.#disk = new ParticipantDisk(world, random, machineNumber, () => this.#onSynced());
  }

  /** The participant's own view of its state; null while the process is down. */
  get state(): ParticipantState | null {
    return this.#process?.core.state ?? null;
  }

  /** The coordinator that the running process sends its requests to. */
  get coordinator(): number {
    return this.#process!.requests.coordinator;
  }

  /** The current host name, in a form that is valid in an address. */
  get hostName(): string {
    const name = this.host.replace("/", "-");
    return this.#blockModeByOldHost.size === 0 ? name : `${name}.${this.#blockModeByOldHost.size}`;
  }

  /**
   * Gives the machine a new address. `blockMode` says how connections to the old address are
   * blocked, and behind NAT also those to the new one. NAT doesn't heal.
   */
  changeAddress(blockMode: BlockMode, isBehindNat: boolean): void {
    this.#blockModeByOldHost.set(this.hostName, blockMode);
    this.#natBlockMode = isBehindNat ? blockMode : null;
    this.#markUnreachable();
    if (!this.#hasMoved) this.#world.spans.start("clog", this.machineNumber);
    this.#hasMoved = true;
  }

  #markUnreachable(): void {
    if (!this.#isUnreachable) this.#world.waitTracker.faultStarted(this.machineNumber);
    this.#isUnreachable = true;
  }

  blockModeForHost(host: string): BlockMode | null {
    const address = this.#listeningAddress;
    // A process that has fallen back has closed its port, but hasn't exited.
    const hasFallenBack = address !== undefined && isOutbound(address);
    return this.#blockModeByOldHost.get(host) ?? this.#natBlockMode ??
      (hasFallenBack ? "reject" : null);
  }

  get isBehindNat(): boolean {
    return this.#natBlockMode !== null;
  }

  get #listeningAddress(): Address | undefined {
    return this.#process?.core.isListening ? this.#process.route?.address : undefined;
  }

  get isPaused(): boolean {
    return this.#process?.gate.isPaused ?? false;
  }

  /** The durable log has, or has skipped, all messages up to this one. */
  get loggedUpTo(): number {
    return this.#disk.durableState.logged;
  }

  /** Whether the log has lines that aren't durable yet. */
  get isWriting(): boolean {
    return this.#disk.hasUnsynced;
  }

  /** Ends the fault period. */
  heal(): void {
    this.#alwaysTakesOver = true;
    this.#stepsUntilCrash = null;
    this.#followUpFault = null;
  }

  /**
   * Makes the disk fail until `until`.
   *
   * @param withFollowUps Whether to reset the delivery connection as soon as a message waits to be
   * written, and to crash the process once it has a new connection. The unwritten messages must
   * then be redelivered.
   */
  failDisk(until: Millis, withFollowUps: boolean): void {
    this.#disk.fail(until);
    if (withFollowUps) this.#followUpFault = "reset";
  }

  /**
   * Crashes the process after `steps` more steps. Steps are the points between receiving a message
   * and acknowledging it, and around each change to the queue.
   */
  crashAfter(steps: number): void {
    if (this.#process !== null) this.#stepsUntilCrash ??= steps;
  }

  #step(): void {
    if (this.#stepsUntilCrash === null || this.#stepsUntilCrash-- > 0) return;
    this.#stepsUntilCrash = null;
    this.onPlannedCrash();
  }

  // --- the process

  /** Starts the process, which recovers its state from its log. */
  start(): void {
    const { makers, options: { heartbeatMs } } = this.#world;
    const gate = new PauseGate();
    const source: RequestSource = {
      world: this.#world,
      random: this.#random,
      machineNumber: this.machineNumber,
      whenRunning: (action) => gate.run(action),
      after: (delayMs, action) => this.#world.time.after(delayMs, () => gate.run(action)),
    };
    const core = makers.makeParticipant(this.id, this.#disk.durableState, heartbeatMs);
    const requests = new SimulatedRequests(source);
    const incarnation: Incarnation = {
      core,
      source,
      route: null,
      links: new Map(),
      closeHandlers: new Map(),
      skippedUpTo: 0,
      requests,
      commands: new SimulatedCommands({
        ...source,
        member: this.member,
        core,
        disk: this.#disk,
        requests,
        newRequestId: () => this.#newRequestId(),
        step: () => this.#step(),
      }),
      timer: new DeadlineTimer(
        this.#world.time,
        () => gate.run(() => this.#acknowledgeSoon(incarnation)),
      ),
      gate,
    };
    this.#process = incarnation;
    this.#scheduleIdleCheck(incarnation);
  }

  crash(): void {
    const incarnation = this.#process;
    if (incarnation === null) return;
    this.#world.counts.participantCrashes++;
    if (incarnation.gate.isPaused) this.#world.waitTracker.faultEnded(this.machineNumber);
    incarnation.gate.crash();
    this.#process = null;
    this.#stepsUntilCrash = null;
    this.#followUpFault = null;
    this.#disk.crash();
    const isClean = this.#random.chance(0.5);
    for (const link of incarnation.links.values()) {
      if (isClean) link.closeCallee();
      else link.break();
    }
    incarnation.requests.crash();
  }

  pause(): void {
    if (!this.#process?.gate.pause()) return;
    this.#world.counts.paused++;
    this.#world.waitTracker.faultStarted(this.machineNumber);
  }

  resume(): void {
    if (!this.#process?.gate.isPaused) return;
    this.#world.waitTracker.faultEnded(this.machineNumber);
    this.#process.gate.resume();
  }

  // --- commands

  /** Returns why a command would be refused, or null if it would be accepted. */
  refusalReason(command: CommandName): string | null {
    return this.#process === null ? "down" : this.#process.core.refusalReason(command);
  }

  /** Runs a command and reports its outcome. After a crash, `onOutcome` isn't called. */
  runCommand(
    name: CommandName,
    payload: Uint8Array,
    onOutcome: (outcome: OutcomeKind) => void,
  ): void {
    const incarnation = this.#process!;
    incarnation.gate.run(() => {
      if (incarnation.core.refusalReason(name) !== null) return onOutcome("refused");
      incarnation.commands.run(this.#makeCommand(incarnation, name, payload), (outcome) => {
        incarnation.route?.update();
        onOutcome(outcome);
      });
    });
  }

  /** Whether `enqueue` is allowed. */
  get isQueueing(): boolean {
    return this.#process?.core.isQueueing ?? false;
  }

  get hasQueued(): boolean {
    return this.#disk.queue.messages.length > 0;
  }

  /** Whether the coordinator may have the first queued message. */
  get hasQueuedInDoubt(): boolean {
    return this.#disk.queue.messages[0]?.mayHaveBeenSent ?? false;
  }

  enqueue(payload: Uint8Array): void {
    const request = nextQueuedRequest(this.#disk.queue, this.#newRequestId());
    this.#disk.queue.add({ request, payload, mayHaveBeenSent: false });
  }

  sendQueued(onOutcome: (outcome: OutcomeKind) => void): void {
    const { gate, commands } = this.#process!;
    gate.run(() => commands.sendQueued(onOutcome));
  }

  #makeCommand(
    incarnation: Incarnation,
    name: CommandName,
    payload: Uint8Array,
  ): ParticipantCommand {
    if (name === "msend") return { type: name, payload };
    if (name === "disconnect" || name === "deregister") return { type: name };
    // Often reuse the same port.
    const port = this.machineNumber * PORTS_PER_MACHINE + 1 +
      this.#random.below(this.#random.chance(0.5) ? 1 : PORTS_PER_MACHINE);
    incarnation.route?.close();
    const { address } = incarnation.route = this.#makeRoute(incarnation, port, name === "join");
    const takeOver = this.#alwaysTakesOver || this.#random.chance(0.5);
    const { queue } = this.#disk;
    return {
      type: name,
      address,
      takeOver,
      inDoubt: requestInDoubt(queue),
      queue: queueName(queue),
    };
  }

  #newRequestId(): string {
    return `${this.host}-${++this.#requestCount}`;
  }

  // --- outages

  /** Stands for a real host's timeout on the coordinator's heartbeats. */
  #scheduleIdleCheck(incarnation: Incarnation): void {
    incarnation.source.after(IDLE_CHECK_HEARTBEATS * this.#world.heartbeatMs, () => {
      for (const [link, { isBroken }] of incarnation.links) {
        if (isBroken) this.#closeLink(incarnation, link);
      }
      this.#scheduleIdleCheck(incarnation);
    });
  }

  #makeRoute(incarnation: Incarnation, port: number, isJoin: boolean): SimulatedRoute {
    const { source, core, requests, links } = incarnation;
    const process: RouteProcess = {
      ...source,
      machine: this,
      core,
      requests,
      newRequestId: () => this.#newRequestId(),
      isConnected: () => links.size > 0,
      serve: (connection, onClosed) => this.#serve(incarnation, connection, onClosed),
      // The other sessions stand for clients that only have a port. If all fell back, that would
      // hide a coordinator that fails to connect again.
      mayFallBack: () => isJoin || this.isBehindNat,
      onFallback: () => this.#markUnreachable(),
      onForcedOffline: () => this.onForcedOffline(),
    };
    const route = new SimulatedRoute(process, port);
    if (this.isBehindNat && this.#random.chance(0.5)) route.switchToOutbound(); // --no-listen
    return route;
  }

  // --- deliveries

  accept({ host, port }: Address, connection: DeliveryConnection): ConnectionEnd<Delivery> | null {
    const address = this.#listeningAddress;
    if (address?.host !== host || address.port !== port) return null;
    if (this.#isUnreachable) this.#world.waitTracker.faultEnded(this.machineNumber);
    this.#isUnreachable = false;
    return this.#serve(this.#process!, connection);
  }

  #serve(
    incarnation: Incarnation,
    connection: DeliveryConnection,
    onClosed?: OnLinkClosed,
  ): ConnectionEnd<Delivery> {
    if (this.#hasMoved) this.#world.spans.end("clog", this.machineNumber);
    this.#hasMoved = false;
    const link = ++this.#linkCount;
    incarnation.links.set(link, connection);
    if (onClosed !== undefined) incarnation.closeHandlers.set(link, onClosed);
    return {
      receive: (message) => incarnation.gate.run(() => this.#receive(incarnation, link, message)),
      closed: () => incarnation.gate.run(() => this.#onLinkClosed(incarnation, link, null)),
    };
  }

  #receive(incarnation: Incarnation, link: number, message: Delivery): void {
    const { core, links } = incarnation;
    switch (message.type) {
      case "open": {
        const openResult = core.open(link, message, this.#world.time.nowMs);
        if (openResult.type !== "opened") {
          links.get(link)?.sendToCaller(
            openResult.type === "refused"
              ? openResult
              : { type: "opened", logged: message.after, diverged: openResult.position },
          );
          return this.#closeLink(incarnation, link);
        }
        if (openResult.replaces !== null) this.#closeLink(incarnation, openResult.replaces);
        incarnation.skippedUpTo = Math.max(incarnation.skippedUpTo, message.after);
        incarnation.route!.hasConnected = true;
        incarnation.route?.update();
        this.#disk.write(openResult.update.markers);
        const { logged, at } = openResult;
        links.get(link)?.sendToCaller({ type: "opened", logged, at });
        this.#injectFollowUpCrash(incarnation);
        return incarnation.timer.fireBy(incarnation.core.deadline);
      }
      case "deliver": {
        const newMessages = core.deliver(link, message.messages);
        if (newMessages === null) return this.#closeLink(incarnation, link);
        for (const { seq, at } of newMessages) {
          this.#world.recordEvent({ event: "accepted", member: this.machineNumber, seq, at });
        }
        this.#disk.write(newMessages);
        // At this point, only a participant with a planted bug has anything to acknowledge.
        this.#acknowledge(incarnation);
        this.#step();
        return this.#injectFollowUpReset(incarnation, link);
      }
      case "end": {
        const wasOnline = core.state === "online";
        this.#onLinkClosed(incarnation, link, message.why);
        if (wasOnline && core.state !== "online") this.onForcedOffline();
      }
    }
  }

  #closeLink(incarnation: Incarnation, link: number): void {
    incarnation.links.get(link)?.closeCallee();
    this.#onLinkClosed(incarnation, link, null);
  }

  #onLinkClosed(incarnation: Incarnation, link: number, reason: LinkCloseReason | null): void {
    incarnation.links.delete(link);
    incarnation.core.linkClosed(link, reason);
    incarnation.closeHandlers.get(link)?.(reason);
    incarnation.closeHandlers.delete(link);
    incarnation.route?.update();
  }

  #injectFollowUpReset(incarnation: Incarnation, link: number): void {
    if (this.#followUpFault !== "reset" || !this.#disk.hasUnsynced) return;
    this.#followUpFault = "crash";
    this.#closeLink(incarnation, link);
  }

  #injectFollowUpCrash(incarnation: Incarnation): void {
    if (this.#followUpFault !== "crash") return;
    this.#followUpFault = null;
    if (!this.#disk.hasUnsynced) return;
    this.#world.time.after(this.#random.between(0, FOLLOW_UP_CRASH_MAX_MS), () => {
      if (this.#process === incarnation) this.onPlannedCrash();
    });
  }

  // --- acknowledgements

  /** Called when more lines of the log have become durable. */
  #onSynced(): void {
    const incarnation = this.#process!;
    this.#step();
    incarnation.gate.run(() => {
      const { logged, store } = this.#disk.durableState;
      incarnation.core.markSynced(logged, store);
      this.#acknowledgeSoon(incarnation);
      this.#disk.startNextSync();
    });
  }

  /**
   * Sends any acknowledgement that is due. Sometimes delays it slightly, so that a crash can happen
   * before it is sent.
   */
  #acknowledgeSoon(incarnation: Incarnation): void {
    if (this.#random.chance(0.5)) return this.#acknowledge(incarnation);
    incarnation.source.after(1, () => this.#acknowledge(incarnation));
  }

  #acknowledge(incarnation: Incarnation): void {
    const acknowledgement = incarnation.core.takeAcknowledgement(this.#world.time.nowMs);
    if (acknowledgement !== null) {
      const { link, seq } = acknowledgement;
      const restoredAfter = this.#disk.unsyncedRestorePosition ?? Infinity;
      assert(
        seq <= Math.max(restoredAfter, incarnation.skippedUpTo),
        "a sync from before a restore acknowledges no message after it",
      );
      incarnation.links.get(link)?.sendToCaller({ type: "logged", seq });
      this.#step();
    }
    incarnation.timer.fireBy(incarnation.core.deadline);
  }
}
