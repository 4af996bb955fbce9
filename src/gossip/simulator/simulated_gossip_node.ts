/**
 * A machine of a simulated gossip network: its clock, and at times a process on it, which is the
 * real protocol behind the real codec. Only the clock outlives a process.
 *
 * @module
 */

import type { NodeRun, RumorHeard, SaidRumor } from "../history/gossip_history.ts";
import { HeardRumors } from "../history/heard_rumors.ts";
import { GossipNode, type GossipStatus } from "../protocol/gossip_node.ts";
import type { GossipMessage, Rumor, RumorId } from "../protocol/messages.ts";
import {
  GOSSIP_MODES,
  type GossipOutbox,
  type MongeringOptions,
} from "../protocol/gossip_options.ts";
import { RumorPacker } from "../protocol/rumor_packer.ts";
import type { Millis, ProcessId } from "../../core/protocol/process.ts";
import type { Random } from "../../core/protocol/random.ts";
import type { GossipMaker, GossipSimulationOptions } from "./gossip_simulation_options.ts";
import type { GossipSimulation } from "./gossip_simulation.ts";
import { ExchangeRecorder } from "./exchange_recorder.ts";
import { type Parcel, unpack } from "./parcel.ts";
import {
  type MachineProcess,
  SimulatedMachine,
} from "../../simulation/simulator/simulated_machine.ts";

const PACKER = new RumorPacker();

const PORT = 7000;

/** The stream of a process's own settings. */
const MIXED = 1;

/** A running process notices within this time that the machines file has changed. */
const READ_AGAIN_MS: Millis = 2000;

/** A running process resolves a silent host name again within this time. */
const RESOLVE_AGAIN_MS: Millis = 4000;

/** A node's name. */
function nodeName(node: ProcessId): string {
  return `n${node}`;
}

/** Its address, after it has moved so many times. */
function nodeAddress(node: ProcessId, moves: number): string {
  return `${nodeName(node)}:${PORT + moves}`;
}

/** The node with this name or at this address. */
export function nodeOf(nameOrAddress: string): ProcessId {
  return parseInt(nameOrAddress.slice(1), 10);
}

/** A rumor as the observer names it. */
export function saidRumor({ origin, run, seq }: RumorId): SaidRumor {
  return { origin: nodeOf(origin), run, seq };
}

/** How a machine's processes start. */
export interface NodeStart {
  /** The one other node that each process knows; null if it knows none. */
  readonly contact: ProcessId | null;
  /** Whether no other node starts with its address. */
  readonly mayMove: boolean;
  /** The node whose name its processes have by mistake; null for a name of its own. */
  readonly namesake: SimulatedGossipNode | null;
}

/** A running process. */
interface Process extends MachineProcess<GossipNode> {
  readonly run: number;
  /** All it has heard, its own included. */
  readonly heard: HeardRumors;
  readonly exchanges: ExchangeRecorder;
  readonly beganAt: Millis;
  /** Its user's rumors. */
  said: number;
  /** Whether others answer it, so that it can wait for them before it leaves. */
  readonly isPatient: boolean;
}

/** A machine. */
export class SimulatedGossipNode extends SimulatedMachine<GossipNode, GossipSimulation, Process> {
  readonly #start: NodeStart;
  #moves = 0;
  /** When its host name last got a new IP address, and when all running processes will know. */
  #ipChange = { at: -Infinity, knownAt: -Infinity };
  #incarnation = 0;
  #isOn = true;
  /** How it hears rumors right now. */
  #hearing: RumorHeard["by"] | "nothing" = "nothing";

  constructor(world: GossipSimulation, random: Random, self: ProcessId, start: NodeStart) {
    super(world, random, self, 1 + random.between(-0.5, 0.5) * world.options.faults.driftRate);
    this.#start = start;
  }

  /** Where its process is, or was. */
  get address(): string {
    return nodeAddress(this.self, this.#moves);
  }

  /** The process; null if none runs. */
  get run(): NodeRun | null {
    return this.process === null ? null : { node: this.self, run: this.process.run };
  }

  /** The process status; null if none runs. */
  get status(): GossipStatus | null {
    return this.process?.node.status ?? null;
  }

  /** The rumors the process keeps. */
  get kept(): readonly Rumor[] {
    return this.process?.node.rumors ?? [];
  }

  /** All the process has heard. */
  get heard(): HeardRumors | null {
    return this.process?.heard ?? null;
  }

  /** The nodes that the process takes for up, itself included, in numerical order. */
  get up(): ProcessId[] {
    const members = this.process?.node.members ?? [];
    return members.filter(({ state }) => state === "alive" || state === "suspect")
      .map(({ name }) => nodeOf(name)).sort((one, other) => one - other);
  }

  /** Starts a process if none runs. */
  start(): void {
    if (this.process !== null) return;
    this.#isOn = true;
    const { self } = this;
    const { options } = this.world;
    const run = this.world.newRun();
    const { now } = this.clock;
    const { setBackRate } = options.faults;
    const { namesake } = this.#start;
    const isFirst = this.#incarnation === 0;
    if (namesake !== null) this.#incarnation = namesake.#incarnation + 1;
    else if (!isFirst && this.random.chance(setBackRate)) {
      this.#incarnation = Math.floor(this.random.float() * this.#incarnation);
    } else this.#incarnation = Math.max(Math.floor(now), this.#incarnation + 1);
    if (!isFirst) this.#move();
    const { address } = this;
    const identity = { name: nodeName(namesake?.self ?? self), address };
    const mixed = drawMixed(options, this.random.fork(run, MIXED));
    const makeNode: GossipMaker = options.makeNode ?? ((...gossip) => new GossipNode(...gossip));
    const exchanges = new ExchangeRecorder(self, this.world.time, this.clock);
    this.world.exchanges.push(exchanges);
    const node = makeNode(
      { ...options, ...mixed, ...identity, run, incarnation: this.#incarnation },
      this.#outbox(run, exchanges),
      this.random.fork(run),
      now,
    );
    const isPatient = options.wantsReceipts ||
      (options.mixedRate === 0 && options.reaction === "feedback");
    const heard = new HeardRumors(options.maxPieces ?? Infinity);
    this.began({
      node,
      run,
      heard,
      exchanges,
      beganAt: this.world.time.nowMs,
      said: 0,
      isPatient,
      tickAt: Infinity,
      isLeaving: false,
    });
    this.world.observe({ event: "began", node: self, run });
    this.#join();
  }

  /** Starts a process at a new address, and tells it of this node. No machines file is updated. */
  startElsewhere(contact: ProcessId): void {
    this.#moves++;
    this.world.counts.moved++;
    this.start();
    this.#join(contact);
  }

  /** Draws whether a new process has a new address, or a new IP address under the old host name. */
  #move(): void {
    const { world, random } = this;
    const { faults, faultPeriodMs } = world.options;
    const strikes = (rate: number) => rate > 0 && world.isFaultPeriod && random.chance(rate);
    if (this.#start.mayMove ? random.chance(faults.moveRate) : strikes(faults.seedMoveRate)) {
      this.#moves++;
      if (!this.#start.mayMove) world.seedMoved(this.self);
    } else if (strikes(faults.ipChangeRate)) {
      const at = world.time.nowMs;
      const knownAt = Math.min(faultPeriodMs, at + random.between(0, RESOLVE_AGAIN_MS));
      this.#ipChange = { at, knownAt };
    } else return;
    world.counts.moved++;
  }

  #join(contact = this.#start.contact): void {
    if (contact === null) return;
    const address = this.world.addressOf(contact);
    this.enter((gossip, now) => gossip.join({ name: nodeName(contact), address }, now));
  }

  /** The machines file has a new address for this node. */
  fileChanged(seed: ProcessId): void {
    const { process, world } = this;
    if (process === null || this.#start.contact !== seed) return;
    world.time.after(this.random.between(0, READ_AGAIN_MS), () => {
      if (this.process === process) this.#join();
    });
  }

  /** Whether its process still sends datagrams to an earlier IP address of the other machine. */
  hasOldIpOf(other: SimulatedGossipNode): boolean {
    const { at, knownAt } = other.#ipChange;
    return this.world.time.nowMs < knownAt && this.process !== null && this.process.beganAt < at;
  }

  /** From now on, its process need not start anti-entropy. */
  endLog(): void {
    if (this.isPaused) this.process?.exchanges.add({ step: "resumed" });
    this.process?.exchanges.add({ step: "stopped" });
  }

  /** Whether the machine is up, so that it refuses connections if no process runs. */
  get isOn(): boolean {
    return this.#isOn;
  }

  /** Ends the process, and in some cases stops its machine. */
  crash(): void {
    if (this.process === null) return;
    this.#isOn = !this.random.chance(this.world.options.faults.silentRate);
    this.ended("crash");
  }

  /** Tells the process to leave. */
  leave(): void {
    if (!this.isUp) return;
    this.process!.isLeaving = true;
    this.endLog();
    this.enter((gossip, now) => gossip.leave(now));
  }

  // --- input

  /** Takes in a message to this address. Returns false if no process is there. */
  receive(parcel: Parcel, address: string): boolean {
    if (this.process === null || address !== this.address) return false;
    if (!this.hasRoom(parcel.bytes)) return true;
    const message = unpack(parcel);
    const { exchanges } = this.process;
    if (message === null) this.world.defect("a message is malformed");
    else this.#hear(hearingOf(message), (gossip, now) => exchanges.deliver(message, gossip, now));
    return true;
  }

  /** A check's connection was accepted or refused. */
  checked(address: string, isAccepted: boolean): void {
    if (!isAccepted) this.world.counts.refused++;
    this.enter((gossip, now) => gossip[isAccepted ? "accepted" : "refused"](address, now));
  }

  /** Its user says something. */
  say(text: string): void {
    const process = this.process;
    if (process === null) return;
    this.#hear("self", (gossip, now) => {
      if (process.isLeaving) return;
      const { run } = process;
      const seq = ++process.said;
      this.world.counts.said++;
      this.world.observe({ event: "said", node: this.self, run, seq, text });
      gossip.say(text, now);
    });
  }

  /** Gives the process input through which it may hear rumors. */
  #hear(by: RumorHeard["by"] | "nothing", input: (gossip: GossipNode, now: Millis) => void): void {
    this.enter((gossip, now) => {
      this.#hearing = by;
      input(gossip, now);
      this.#hearing = "nothing";
    });
  }

  // --- output

  #outbox(run: number, exchanges: ExchangeRecorder): GossipOutbox {
    const step = (action: () => void) => {
      if (this.process !== null && this.process.run !== run) return;
      // A node may act while being constructed, but not between two turns.
      if (!this.isInTurn && this.process !== null) this.world.defect("a call back");
      action();
    };
    const who = { node: this.self, run };
    return {
      send: (address, message) => step(() => this.#send(who, address, message)),
      check: (address) => step(() => this.world.check(this.self, address)),
      heard: (rumor) => step(() => this.#heard(who, rumor)),
      peer: (name, isUp, address) =>
        step(() => {
          exchanges.add({ step: "peer", address, isUp });
          this.world.observe({ event: "peer", ...who, other: nodeOf(name), isUp });
        }),
      displaced: (address) => step(() => this.#displaced(address)),
      left: () => step(() => this.ended("leave")),
    };
  }

  /** Another process has the same name: this one gives way. */
  #displaced(address: string): void {
    if (this.world.options.faults.namesakes === 0) {
      return this.world.defect(`node ${this.self} was displaced by ${address}`);
    }
    this.world.counts.displaced++;
    this.ended("crash");
  }

  #send(who: NodeRun, address: string, message: GossipMessage): void {
    if (message.type === "offer") {
      for (const rumor of message.rumors) this.world.told(who, rumor);
    } else if (message.type === "push") {
      for (const rumor of message.rumors) {
        if (!PACKER.isLarge(rumor)) this.world.told(who, rumor);
      }
    }
    this.process?.exchanges.sent(address, message);
    this.world.transmit(this.self, address, message);
  }

  #heard(who: NodeRun, rumor: Rumor): void {
    const by = this.#hearing;
    if (by === "nothing") {
      this.world.defect(`node ${this.self} heard a rumor from nobody`);
      return;
    }
    const said = saidRumor(rumor);
    this.process!.heard.add(said);
    this.process!.exchanges.heard(rumor);
    this.world.observe({ event: "heard", ...who, rumor: said, text: rumor.text, by });
  }

  protected override goOn(): void {
    this.process?.exchanges.add({ step: "resumed" });
    super.goOn();
  }

  /** Follows every turn. */
  protected override setTimer(): void {
    this.process?.exchanges.turnEnded(this.process.node);
    super.setTimer();
  }

  protected override ended(why: "crash" | "leave"): void {
    this.endLog();
    const { run, isPatient } = this.process!;
    super.ended(why);
    const isGoodbye = why === "leave" && isPatient;
    this.world.observe({ event: "ended", node: this.self, run, isGoodbye });
    this.world.ended(this.self);
  }
}

function hearingOf({ type }: GossipMessage): RumorHeard["by"] | "nothing" {
  return type === "push" ? "rumor" : type === "supply" ? "supply" : "nothing";
}

/** Settings that a process has of its own. */
function drawMixed(
  { mixedRate }: GossipSimulationOptions,
  random: Random,
): Partial<MongeringOptions> {
  if (!random.chance(mixedRate)) return {};
  return {
    mode: GOSSIP_MODES[random.below(GOSSIP_MODES.length)]!,
    reaction: random.chance(0.5) ? "feedback" : "blind",
  };
}
