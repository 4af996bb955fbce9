/**
 * Simulates one machine of a gossip network: its clock, and its process, which runs the real
 * protocol and codec. Only the clock survives a restart.
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";
import {
  type MachineProcess,
  SimulatedMachine,
} from "../../simulation/simulator/simulated_machine.ts";
import type {
  ExchangeAction,
  ExchangeLog,
  ExchangeMessage,
  ExchangeStep,
} from "../history/exchange_steps.ts";
import type { HistoryRumorId, NodeIncarnation, RumorDelivered } from "../history/gossip_history.ts";
import { SeenRumorsModel } from "../history/seen_rumors_model.ts";
import { GossipNode, type GossipStatus } from "../protocol/gossip_node.ts";
import {
  GOSSIP_MODES,
  type GossipOutbox,
  type MongeringOptions,
} from "../protocol/gossip_options.ts";
import type { DeliveredRumor, GossipMessage, Rumor, RumorId } from "../protocol/messages.ts";
import { isLarge } from "../protocol/rumor_packer.ts";
import type { GossipFactory, GossipSimulationOptions } from "./gossip_simulation_options.ts";
import type { GossipWorld } from "./gossip_world.ts";
import { fromPacket, type Packet } from "./packet.ts";

const PORT = 7000;

/** The label of the random stream for a process's individual settings. */
const SETTINGS_STREAM = 1;

/** A running process notices within this time that the machines file has changed. */
const FILE_RELOAD_MS: Millis = 2000;

/** A running process resolves the host name of an unresponsive peer again within this time. */
const DNS_REFRESH_MS: Millis = 4000;

/** How many join requests after an `add` may be accepted by any network. */
const INTRODUCTIONS = 6;

export function nodeName(node: ProcessId): string {
  return `n${node}`;
}

/** Returns a node's address after it has moved `moveCount` times. */
function nodeAddress(node: ProcessId, moveCount: number): string {
  return `${nodeName(node)}:${PORT + moveCount}`;
}

/** Returns the node with this name or address. */
export function parseNodeId(nameOrAddress: string): ProcessId {
  return parseInt(nameOrAddress.slice(1), 10);
}

/** Converts a rumor's ID to the form that the history uses. */
export function toHistoryRumor({ origin, run, seq }: RumorId): HistoryRumorId {
  return { origin: parseNodeId(origin), run, seq };
}

/** How a machine's processes start. */
export interface NodeStart {
  /** The one other node that each process knows at its start; null for a founder. */
  readonly contact: ProcessId | null;
  /** Whether the node can change its address freely, because no other node uses it as a contact. */
  readonly mayMove: boolean;
  /** The node whose name this machine's processes reuse; null if the machine has its own name. */
  readonly conflictsWith: SimulatedGossipNode | null;
}

interface Process extends MachineProcess<GossipNode> {
  readonly run: number;
  /** All rumors that the process has received, including its own. */
  readonly seenRumors: SeenRumorsModel;
  readonly exchanges: ExchangeRecorder;
  readonly startedAt: Millis;
  /** The number of rumors that its user has started. */
  createdCount: number;
  /**
   * Whether other nodes acknowledge this process's rumors, so that it can wait for the
   * acknowledgements before it leaves.
   */
  readonly awaitsAcks: boolean;
  introductionsLeft: number;
}

export class SimulatedGossipNode extends SimulatedMachine<GossipNode, GossipWorld, Process> {
  /** The `run` of each process that the machine has started, in order. */
  readonly runNumbers: number[] = [];
  readonly #startOptions: NodeStart;
  #moveCount = 0;
  /**
   * When the host name last got a new IP address (`at`), and by when all running processes have
   * resolved the new address (`knownAt`).
   */
  #ipChange = { at: -Infinity, knownAt: -Infinity };
  #incarnation = 0;
  #isMachineUp = true;
  /** When the current or latest process became ready; Infinity if it hasn't. */
  readyAt: Millis = Infinity;
  /** The planned rumors that wait for the process to resume or restart. */
  readonly #pendingRumors: { readonly text: string; readonly onStart: () => void }[] = [];
  /**
   * How rumors arrive in the current turn (one call into the protocol); "nothing" if no rumor
   * should arrive.
   */
  #arrivalKind: RumorDelivered["by"] | "nothing" = "nothing";

  constructor(world: GossipWorld, random: Random, self: ProcessId, start: NodeStart) {
    super(world, random, self, 1 + random.between(-0.5, 0.5) * world.options.faults.driftRate);
    this.#startOptions = start;
  }

  /** The node whose name this machine's processes have. */
  get nameId(): ProcessId {
    return this.#startOptions.conflictsWith?.self ?? this.self;
  }

  /** The address of the current or latest process. */
  get address(): string {
    return nodeAddress(this.self, this.#moveCount);
  }

  /** The process's identity; null if no process is running. */
  get run(): NodeIncarnation | null {
    return this.process === null ? null : { node: this.self, run: this.process.run };
  }

  /** The protocol's state, for display; null if no process is running. */
  get protocol():
    | Pick<GossipNode, "members" | "neighbors" | "hotRumors" | "suspicionDeadline">
    | null {
    return this.process?.node ?? null;
  }

  get status(): GossipStatus | null {
    return this.process?.node.status ?? null;
  }

  get isReady(): boolean {
    return this.process !== null && this.readyAt < Infinity;
  }

  /** The rumors that the process keeps. */
  get storedRumors(): readonly Rumor[] {
    return this.process?.node.rumors ?? [];
  }

  /** All rumors that the process has received. */
  get seenRumors(): SeenRumorsModel | null {
    return this.process?.seenRumors ?? null;
  }

  /** The nodes that the process considers up, including itself, in numerical order. */
  get upNodes(): ProcessId[] {
    const members = this.process?.node.members ?? [];
    return members.filter(({ state }) => state === "alive" || state === "suspect")
      .map(({ name }) => parseNodeId(name)).sort((a, b) => a - b);
  }

  /** Starts a process, unless one is running. */
  start(): void {
    if (this.process !== null) return;
    this.#isMachineUp = true;
    this.readyAt = Infinity;
    const { self } = this;
    const { options } = this.world;
    const run = this.world.nextRunNumber();
    this.runNumbers.push(run);
    const { now } = this.clock;
    const { clockSetBackRate } = options.faults;
    const { conflictsWith } = this.#startOptions;
    const usesNeighbors = options.shape !== "all";
    const isFirstStart = this.#incarnation === 0;
    if (conflictsWith !== null) this.#incarnation = conflictsWith.#incarnation + 1;
    else if (!isFirstStart && this.random.chance(clockSetBackRate)) {
      this.#incarnation = Math.floor(this.random.float() * this.#incarnation);
    } else this.#incarnation = Math.max(Math.floor(now), this.#incarnation + 1);
    if (!isFirstStart) this.#maybeMove();
    const { address } = this;
    const identity = { name: nodeName(this.nameId), address };
    const mixedSettings = drawMixedSettings(options, this.random.fork(run, SETTINGS_STREAM));
    const makeNode: GossipFactory = options.makeNode ?? ((...args) => new GossipNode(...args));
    const exchanges = new ExchangeRecorder(self, this.world.time, this.clock);
    this.world.exchanges.push(exchanges);
    const node = makeNode(
      {
        ...options,
        ...mixedSettings,
        ...identity,
        usesNeighbors,
        // So the playground's first rumor spreads undisturbed by the nodes' start.
        startsReady: options.hasFounder && this.world.time.nowMs === 0,
        run,
        incarnation: this.#incarnation,
      },
      this.#createOutbox(run, exchanges),
      this.random.fork(run),
      now,
    );
    const awaitsAcks = options.wantsReceipts ||
      (options.mixedRate === 0 && options.reaction === "feedback");
    const seenRumors = new SeenRumorsModel(options.maxRanges ?? Infinity);
    this.registerProcess({
      node,
      run,
      seenRumors,
      exchanges,
      startedAt: this.world.time.nowMs,
      createdCount: 0,
      awaitsAcks,
      introductionsLeft: 0,
      isLeaving: false,
    });
    this.world.observe({ event: "began", node: self, run });
    this.handleInput((gossip) => gossip.setMachines(this.world.machines));
    this.#join();
    this.#startPendingRumors();
  }

  /**
   * Starts a process at a new address, which joins through `contact`. No machines file is updated.
   */
  startElsewhere(contact: ProcessId): void {
    this.#moveCount++;
    this.world.counts.moved++;
    this.start();
    this.#join(contact);
  }

  /** Draws whether a new process has a new address, or a new IP address under the old host name. */
  #maybeMove(): void {
    const { world, random } = this;
    const { faults, faultPeriodMs } = world.options;
    const occurs = (rate: number) => rate > 0 && world.isFaultPeriod && random.chance(rate);
    if (this.#startOptions.mayMove ? random.chance(faults.moveRate) : occurs(faults.seedMoveRate)) {
      this.#moveCount++;
      world.onMoved(this.self, !this.#startOptions.mayMove);
    } else if (occurs(faults.ipChangeRate)) {
      const at = world.time.nowMs;
      const knownAt = Math.min(faultPeriodMs, at + random.between(0, DNS_REFRESH_MS));
      this.#ipChange = { at, knownAt };
    } else return;
    world.counts.moved++;
  }

  #join(contact = this.#startOptions.contact): void {
    if (contact === null) return;
    const address = this.world.addressOf(contact);
    this.world.recordAdd(this.nameId, contact);
    this.handleInput((gossip, now) => {
      this.process!.introductionsLeft = INTRODUCTIONS;
      gossip.join({ name: nodeName(contact), address }, now);
    });
  }

  /**
   * Repeats the `add` of a process that no machines file lists. A restarted contact can't tell it
   * from a node of another network.
   */
  addAgainIfUnlisted(): void {
    if (this.process !== null && this.#startOptions.conflictsWith !== null) this.#join();
  }

  /** Returns whether a message that the process sends now carries out its user's `add`. */
  countIntroduction(message: GossipMessage): boolean {
    const { process } = this;
    if (process === null || message.type !== "join" || !message.isIntroduction) return false;
    return process.node.members.length === 1 || process.introductionsLeft-- > 0;
  }

  /** Called when the machines file has a new address for `node`. */
  onMachinesFileChanged(node: ProcessId, isSeed: boolean): void {
    const { process, world } = this;
    if (process === null) return;
    world.time.after(this.random.between(0, FILE_RELOAD_MS), () => {
      if (this.process !== process) return;
      process.node.setMachines(world.machines);
      if (isSeed && this.#startOptions.contact === node) this.#join();
    });
  }

  /**
   * Returns whether this process still sends datagrams to a former IP address of the other machine.
   */
  hasOldIpOf(other: SimulatedGossipNode): boolean {
    const { at, knownAt } = other.#ipChange;
    return this.world.time.nowMs < knownAt && this.process !== null && this.process.startedAt < at;
  }

  /** Records that the process is no longer expected to start anti-entropy. */
  stopExchangeLog(): void {
    if (this.isPaused) this.process?.exchanges.add({ step: "resumed" });
    this.process?.exchanges.add({ step: "stopped" });
  }

  /**
   * Whether the machine is up, in which case it refuses connections while no process is running.
   */
  get isMachineUp(): boolean {
    return this.#isMachineUp;
  }

  /** Kills the process, and sometimes its machine. */
  crash(): void {
    if (this.process === null) return;
    this.#isMachineUp = !this.random.chance(this.world.options.faults.silentRate);
    this.removeProcess("crash");
  }

  /** Pauses the process until `untilMs`, or until it exits. */
  pauseUntil(untilMs: Millis): void {
    const { gate } = this;
    this.pause();
    this.world.time.at(untilMs, () => {
      if (!gate.isCrashed) this.resume();
    });
  }

  /** Makes the process leave gracefully. */
  leave(): void {
    if (!this.isUp) return;
    this.process!.isLeaving = true;
    this.stopExchangeLog();
    this.handleInput((gossip, now) => gossip.leave(now));
  }

  // --- input

  /** Receives a message for this address. Returns false if no process is there. */
  receive(packet: Packet, address: string): boolean {
    if (this.process === null || address !== this.address) return false;
    if (!this.reserveBuffer(packet.bytes)) return true;
    const message = fromPacket(packet);
    const { exchanges } = this.process;
    if (message === null) this.world.reportDefect("a message is malformed");
    else {
      this.#handleInputAs(
        arrivalKind(message),
        (gossip, now) => exchanges.deliver(message, gossip, now),
      );
    }
    return true;
  }

  /** Reports the outcome of a connection attempt to the protocol. */
  onConnectResult(address: string, isAccepted: boolean): void {
    if (!isAccepted) this.world.counts.refused++;
    this.handleInput((gossip, now) => gossip[isAccepted ? "accepted" : "refused"](address, now));
  }

  /** Starts a rumor. */
  say(text: string): void {
    const process = this.process;
    if (process === null) return;
    this.#handleInputAs("self", (gossip, now) => {
      if (process.isLeaving) return;
      const { run } = process;
      const seq = ++process.createdCount;
      this.world.counts.said++;
      this.world.observe({ event: "said", node: this.self, run, seq, text });
      gossip.say(text, now);
    });
  }

  /** Starts a rumor now, or as soon as a process is up and isn't paused. */
  sayWhenRunning(text: string, onStart: () => void): void {
    this.#pendingRumors.push({ text, onStart });
    this.#startPendingRumors();
  }

  #startPendingRumors(): void {
    if (!this.isUp || this.isPaused) return;
    for (const { text, onStart } of this.#pendingRumors.splice(0)) {
      this.say(text);
      onStart();
    }
  }

  /**
   * Passes input to the protocol, and records `by` as the way in which any resulting rumors
   * arrived.
   */
  #handleInputAs(
    by: RumorDelivered["by"] | "nothing",
    input: (gossip: GossipNode, now: Millis) => void,
  ): void {
    this.handleInput((gossip, now) => {
      this.#arrivalKind = by;
      input(gossip, now);
      this.#arrivalKind = "nothing";
    });
  }

  // --- output

  #createOutbox(run: number, exchanges: ExchangeRecorder): GossipOutbox {
    const emit = (action: () => void) => {
      if (this.process !== null && this.process.run !== run) return;
      // A node may produce output during its construction, but not between turns.
      if (!this.isInProtocol && this.process !== null) {
        this.world.reportDefect("the protocol produced output outside a turn");
      }
      action();
    };
    const nodeRun = { node: this.self, run };
    return {
      send: (address, message) => emit(() => this.#send(nodeRun, address, message)),
      checkPort: (address) => emit(() => this.world.probeConnection(this.self, address)),
      deliver: (rumor) => emit(() => this.#onRumor(nodeRun, rumor)),
      peerChanged: (name, isUp, address) =>
        emit(() => {
          if (this.world.options.shape === "all") exchanges.add({ step: "peer", address, isUp });
          this.world.observe({ event: "peer", ...nodeRun, peerNode: parseNodeId(name), isUp });
        }),
      neighborChanged: (_name, isUp, address) =>
        emit(() => exchanges.add({ step: "peer", address, isUp })),
      displaced: (address) => emit(() => this.#onDisplaced(address)),
      ready: () => emit(() => this.readyAt = this.world.time.nowMs),
      left: () => emit(() => this.removeProcess("leave")),
    };
  }

  /** Stops the process, because another one has the same name. */
  #onDisplaced(address: string): void {
    if (this.world.options.faults.nameConflicts === 0) {
      return this.world.reportDefect(`node ${this.self} was displaced by ${address}`);
    }
    this.world.counts.displaced++;
    this.removeProcess("crash");
  }

  #send(nodeRun: NodeIncarnation, address: string, message: GossipMessage): void {
    if (message.type === "offer") {
      for (const rumor of message.rumors) this.world.recordSend(nodeRun, rumor);
    } else if (message.type === "push") {
      for (const rumor of message.rumors) {
        if (!isLarge(rumor)) this.world.recordSend(nodeRun, rumor);
      }
    }
    this.process?.exchanges.recordSend(address, message);
    this.world.transmit(this.self, address, message);
  }

  #onRumor(nodeRun: NodeIncarnation, rumor: DeliveredRumor): void {
    const by = this.#arrivalKind;
    if (by === "nothing") {
      this.world.reportDefect(`node ${this.self} reported a rumor that it hadn't received`);
      return;
    }
    const rumorId = toHistoryRumor(rumor);
    this.process!.seenRumors.add(rumorId);
    this.process!.exchanges.recordDelivery(rumor);
    const { text, isEarlier } = rumor;
    this.world.observe({ event: "heard", ...nodeRun, rumor: rumorId, text, by, isEarlier });
  }

  protected override catchUp(): void {
    this.process?.exchanges.add({ step: "resumed" });
    super.catchUp();
    this.#startPendingRumors();
  }

  /** Called after every turn. */
  protected override setTimer(): void {
    this.process?.exchanges.onTurnEnd(this.process.node);
    super.setTimer();
  }

  protected override removeProcess(cause: "crash" | "leave"): void {
    this.stopExchangeLog();
    const { run, awaitsAcks } = this.process!;
    super.removeProcess(cause);
    const isGraceful = cause === "leave" && awaitsAcks;
    this.world.observe({ event: "ended", node: this.self, run, isGraceful });
    this.world.onExit(this.self);
  }
}

function arrivalKind({ type }: GossipMessage): RumorDelivered["by"] | "nothing" {
  return type === "push" ? "rumor" : type === "supply" ? "supply" : "nothing";
}

/** Draws the settings in which a process differs from the others. */
function drawMixedSettings(
  { mixedRate }: GossipSimulationOptions,
  random: Random,
): Partial<MongeringOptions> {
  if (!random.chance(mixedRate)) return {};
  return {
    mode: random.pick(GOSSIP_MODES),
    reaction: random.chance(0.5) ? "feedback" : "blind",
  };
}

/** Records the anti-entropy of one process, for the exchange and schedule checkers. */
class ExchangeRecorder implements ExchangeLog {
  readonly node: ProcessId;
  readonly steps: ExchangeStep[] = [];
  readonly #time: { readonly nowMs: Millis };
  readonly #clock: { readonly now: Millis };
  /** The messages sent while a digest or a supply is being handled; null at other times. */
  #replies: ExchangeMessage[] | null = null;
  #deliveryCount = 0;
  #wasHot = false;

  constructor(node: ProcessId, time: { readonly nowMs: Millis }, clock: { readonly now: Millis }) {
    this.node = node;
    this.#time = time;
    this.#clock = clock;
  }

  add(action: ExchangeAction): void {
    this.steps.push(Object.assign(action, { at: this.#time.nowMs, localAt: this.#clock.now }));
  }

  /** Records that the process has received a rumor. */
  recordDelivery(rumor: Rumor): void {
    this.#deliveryCount++;
    this.add({ step: "heard", rumor });
  }

  /** Records an outgoing message, if it belongs to anti-entropy. */
  recordSend(to: string, message: GossipMessage): void {
    if (message.type !== "digest" && message.type !== "supply") return;
    if (this.#replies !== null) return void this.#replies.push({ to, message });
    // The catch-up and the handover have their own schedules.
    const isCatchUp = message.phase === "starting" && message.type === "digest" &&
      !message.isOpening;
    if (isCatchUp || message.phase === "leaving") return;
    this.add({ step: "opened", sent: { to, message } });
  }

  /** Passes a message to the process, and records it if it belongs to anti-entropy. */
  deliver(message: GossipMessage, gossip: GossipNode, now: Millis): void {
    if (message.type !== "digest" && message.type !== "supply") return gossip.receive(message, now);
    const from = message.from.address;
    // A restarted process ignores the members that it has yet to hear of.
    if (
      !gossip.accepts(message) && !gossip.members.slice(1).some(({ address }) => address === from)
    ) {
      return gossip.receive(message, now);
    }
    const deliveriesBefore = this.#deliveryCount;
    const sent: ExchangeMessage[] = this.#replies = [];
    gossip.receive(message, now);
    this.#replies = null;
    if (message.type === "digest") {
      this.add({ step: "digest", from, message, kept: gossip.rumors, sent });
    } else {this.add({
        step: "supply",
        from,
        message,
        isAnyNew: this.#deliveryCount > deliveriesBefore,
        sent,
      });}
  }

  /**
   * Adds a "cooled" step if the process stopped spreading rumors in this turn (one call into the
   * protocol).
   */
  onTurnEnd(gossip: GossipNode): void {
    const isHot = gossip.hotCount > 0;
    if (this.#wasHot && !isHot) this.add({ step: "cooled" });
    this.#wasHot = isHot;
  }
}
