/**
 * What a scheduler does for a simulated group: it keeps one process running for each member, moves and
 * replaces them, and rolls out changes of the members file.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import type { Contact } from "../../multicast/protocol/standing/standing_news.ts";
import type { View } from "../../multicast/protocol/views/view.ts";
import { DOMAIN, type Machine } from "./machine_network.ts";
import type { MemberWorld } from "./member_world.ts";
import { SimulatedMember } from "./simulated_member.ts";

/** How often a rolling restart looks whether it can go on. */
const ROLL_EVERY_MS: Millis = 250;

/** A process that stopped with an error is restarted no sooner than this. */
const BACKOFF_MS: Millis = 1000;

/** Ports: a member's own, and the first one that a kernel chooses. */
const FIRST_FIXED_PORT = 7001;
const FIRST_EPHEMERAL_PORT = 40_000;

/** A member that the scheduler keeps running. */
interface Slot {
  name: string;
  /** Counts names from 0, and determines the fixed port. */
  index: number;
  machine: Machine;
  /** The latest process; null before the first. */
  process: SimulatedMember | null;
  /** Whether it is never started again, although it may still be in the members file. */
  isRetired: boolean;
}

/** Starts and restarts the processes. */
export class Deployment {
  readonly #world: MemberWorld;
  readonly #onStart: (process: SimulatedMember) => void;
  #slots: Slot[] = [];
  /** The latest members file; null with a manager. */
  #file: readonly Contact[] | null = null;
  #names = 0;
  #isRolling = false;
  #isHealed = false;

  /** Called when a process has installed a view. It must not call the protocol. */
  onView: (process: SimulatedMember, view: View) => void = () => {};

  /** Starts the first processes within a moment. */
  constructor(world: MemberWorld, onStart: (process: SimulatedMember) => void) {
    const { options: { members, perMachine }, network, processRandom, time } = world;
    this.#world = world;
    this.#onStart = onStart;
    for (let i = 0; i < members; i++) {
      this.#addSlot(i % perMachine === 0 ? network.addMachine() : this.#slots[i - 1]!.machine);
    }
    this.#writeFile();
    for (const slot of this.#slots) {
      time.after(processRandom.between(0, 100), () => this.#start(slot));
    }
  }

  /** All running processes. */
  get running(): SimulatedMember[] {
    return this.#world.processes.filter(({ isRunning }) => isRunning);
  }

  /** The running processes that the scheduler knows of. */
  get current(): SimulatedMember[] {
    return this.#slots.flatMap(({ process }) => process?.isRunning ? [process] : []);
  }

  /** The running processes that have been replaced, or taken out of the group. */
  get superseded(): SimulatedMember[] {
    const { current } = this;
    return this.running.filter((process) => !current.includes(process));
  }

  /** Whether exactly the wanted processes run, with the latest members file. */
  get isSettled(): boolean {
    const isUpToDate = ({ process, isRetired }: Slot) =>
      process?.isRunning ? process.file === this.#file && !process.isLeaving : isRetired;
    return this.#slots.every(isUpToDate) && this.superseded.length === 0;
  }

  /** Starts another process of this one's name on a new machine, without stopping this one. */
  replace(process: SimulatedMember): void {
    const slot = this.#slots.find((each) => each.process === process);
    if (slot === undefined || !process.isRunning) return;
    this.#world.counts.replaced++;
    slot.process = null;
    this.#move(slot);
    this.#start(slot);
  }

  /** Adds a member on a new machine. */
  grow(): void {
    const slot = this.#addSlot(this.#world.network.addMachine());
    this.#writeFile();
    this.#start(slot);
  }

  /** Takes a member out for good, unless it is the last one. */
  shrink(process: SimulatedMember): void {
    const rest = this.#slots.filter((slot) => slot.process !== process);
    if (rest.every(({ isRetired }) => isRetired)) return;
    this.#slots = rest;
    this.#writeFile();
    process.leave();
  }

  /** From now on processes are restarted promptly, and where they were. */
  heal(): void {
    this.#isHealed = true;
    for (const slot of this.#slots) if (!slot.process?.isRunning) this.#startAfter(slot, 0);
  }

  #addSlot(machine: Machine): Slot {
    const slot = { ...this.#newName(), machine, process: null, isRetired: false };
    this.#slots.push(slot);
    return slot;
  }

  #newName(): Pick<Slot, "name" | "index"> {
    const index = this.#names++;
    const letter = String.fromCharCode("a".charCodeAt(0) + index % 26);
    return { name: index < 26 ? letter : `${letter}${Math.floor(index / 26)}`, index };
  }

  #contactOf({ name, index, machine }: Slot): Contact {
    const { options: { addressing, discovery, hasFixedPorts }, processes } = this.#world;
    const hosts = { ip: machine.ip, name: name + DOMAIN, forwarded: `192.0.2.${index + 1}` };
    const isFixed = hasFixedPorts || discovery === "file";
    const port = isFixed ? FIRST_FIXED_PORT + index : FIRST_EPHEMERAL_PORT + processes.length;
    return { name, host: hosts[addressing], port };
  }

  #start(slot: Slot): void {
    if (slot.process?.isRunning || slot.isRetired || !this.#slots.includes(slot)) return;
    const contact = this.#contactOf(slot);
    this.#world.network.point(contact.host, slot.machine);
    slot.process = new SimulatedMember(this.#world, {
      contact,
      machine: slot.machine,
      file: this.#file,
      onView: (process, view) => this.onView(process, view),
      onEnd: (process) => {
        if (slot.process === process) this.#restart(slot, process);
      },
    });
    this.#onStart(slot.process);
  }

  #restart(slot: Slot, ended: SimulatedMember): void {
    if (this.#isHealed) return this.#startAfter(slot, 0);
    const { options: { faults, discovery }, processRandom: random } = this.#world;
    const isLast = this.#slots.every((other) => other === slot || other.isRetired);
    slot.isRetired = !isLast && random.chance(faults.retireRate);
    if (slot.isRetired) return this.#world.note("is never restarted", ended);
    if (random.chance(faults.moveRate)) {
      if (discovery === "manager" && random.chance(0.5)) Object.assign(slot, this.#newName());
      this.#move(slot);
    }
    this.#startAfter(slot, random.between(0, faults.downMaxMs));
  }

  #startAfter(slot: Slot, delayMs: Millis): void {
    const { process } = slot;
    const backoffMs = process?.ending === "failed" ? BACKOFF_MS : 10;
    this.#world.time.after(Math.max(delayMs, backoffMs), () => {
      if (slot.process === process) this.#start(slot);
    });
  }

  #move(slot: Slot): void {
    slot.machine = this.#world.network.addMachine();
    if (this.#world.options.addressing === "ip") this.#writeFile();
  }

  #writeFile(): void {
    const world = this.#world;
    if (world.options.discovery !== "file") return;
    const isChange = this.#file !== null;
    this.#file = this.#slots.map((slot) => this.#contactOf(slot));
    if (!isChange) return;
    world.counts.fileChanges++;
    world.note(`the members file changes to ${this.#file.map(({ name }) => name).join(", ")}`);
    if (!this.#isRolling) this.#roll();
  }

  /** Restarts the processes that have an old file, one at a time, each when the others are ready. */
  #roll(): void {
    this.#isRolling = true;
    this.#world.time.after(ROLL_EVERY_MS, () => {
      const outdated = this.current.filter(({ file }) => file !== this.#file);
      this.#isRolling = outdated.length > 0;
      if (!this.#isRolling) return;
      // A process without the state has nothing to hand over.
      for (const process of outdated) {
        if (!process.group?.view && process.program.sequence.length === 0) process.leave();
      }
      if (this.#slots.every((slot) => this.#isReady(slot, outdated))) outdated[0]!.leave();
      this.#roll();
    });
  }

  /** Whether a rolling restart need not wait for this member. */
  #isReady({ process, isRetired }: Slot, outdated: readonly SimulatedMember[]): boolean {
    if (!process?.isRunning) return isRetired;
    if (process.isLeaving) return false;
    if (process.group?.status(process.now).state === "member") return true;
    // It may never get ready while an old file has its former address, or its own file another member's.
    return outdated.some((other) => other.hasStaleAddressOf(process)) ||
      this.current.some((other) => process.hasStaleAddressOf(other));
  }
}
