/** The machines of a simulated durable group: their disks, their processes and their power. */

import type { Millis } from "../../../base/process.ts";
import type { Contact } from "../../../multicast/protocol/discovery/named_group_events.ts";
import { type DurableView, isMajority, type Roster } from "../../protocol/durable/roster.ts";
import type { MemberState } from "../../protocol/durable/store.ts";
import type { Machine } from "../machine_network.ts";
import { memberName } from "../member_options.ts";
import type { Moment } from "./durable_options.ts";
import { DurableProcess } from "./durable_process.ts";
import type { DurableWorld } from "./durable_world.ts";
import { SimulatedDisk } from "./simulated_disk.ts";

const PORT = 7000;

/** A machine with one member. */
export interface Server {
  readonly contact: Contact;
  readonly machine: Machine;
  disk: SimulatedDisk;
  /** The running process; null while the member is down. */
  process: DurableProcess | null;
  /** When the member will be started; Infinity if that isn't planned. */
  startAt: Millis;
}

export class Cluster {
  readonly #world: DurableWorld;
  readonly #storedViews = new Set<string>();

  /** The machines in the members file. */
  servers: Server[] = [];
  /** All processes so far, indexed by number. */
  readonly processes: DurableProcess[] = [];
  /** The latest view that is known to have run, or that a recovery has created. */
  latest: { readonly groupId: string; readonly view: DurableView } | null = null;

  onStart: (process: DurableProcess) => void = () => {};
  onExit: (server: Server, isDiskUnusable: boolean) => void = () => {};
  onMoment: (moment: Moment, process: DurableProcess) => void = () => {};

  /** Creates the machines with empty disks, and starts nothing. */
  constructor(world: DurableWorld) {
    this.#world = world;
    for (let i = 0; i < world.options.members; i++) this.addServer(memberName(i));
  }

  get runningProcesses(): DurableProcess[] {
    return this.servers.flatMap(({ process }) => process ?? []);
  }

  /**
   * The rosters whose majorities the group may need to go on: that of the latest running view, and
   * those of later views and proposals.
   */
  get possibleRosters(): Roster[] {
    const { latest } = this;
    const rosters = latest === null ? [] : [latest.view.roster];
    for (const { disk: { cached: { state } } } of this.servers) {
      if (!state?.view) continue;
      const isOutdated = latest !== null &&
        (state.groupId !== latest.groupId || state.view.number < latest.view.number);
      if (isOutdated) continue;
      rosters.push(state.view.roster);
      if (state.vote.accepted !== null) rosters.push(state.vote.accepted.successor.roster);
    }
    return rosters;
  }

  /** Whether the intact disks of these servers are a majority of each roster. */
  isMajority(servers: readonly Server[], rosters = this.possibleRosters): boolean {
    const diskIds = servers.filter(({ disk }) => disk.isIntact)
      .map(({ disk }) => disk.cached.state?.diskId);
    return rosters.every((roster) =>
      isMajority(roster.filter(({ diskId }) => diskId && diskIds.includes(diskId)).length, roster)
    );
  }

  addServer(name: string): Server {
    const machine = this.#world.network.addMachine();
    const contact = { name, host: `${name}.example`, port: PORT };
    this.#world.network.route(contact.host, machine);
    const server = { contact, machine, disk: this.newDisk(), process: null, startAt: Infinity };
    this.servers.push(server);
    return server;
  }

  /** Takes a machine out of the members file, and switches it off. */
  removeServer(server: Server): void {
    this.servers = this.servers.filter((other) => other !== server);
    this.switchOff(server);
  }

  newDisk(): SimulatedDisk {
    return new SimulatedDisk(this.#world.diskRandom, this.#world.counts);
  }

  /** Starts the member after a delay, in place of any planned start, unless it is running. */
  start(server: Server, delayMs: Millis = 0): void {
    const { time } = this.#world;
    if (server.process !== null) return;
    const startAt = server.startAt = time.nowMs + delayMs;
    time.at(startAt, () => {
      if (server.startAt === startAt) this.#launch(server);
    });
  }

  /** Cuts a machine's power, and cancels its planned start. */
  switchOff(server: Server): void {
    server.process?.kill(true);
    server.disk.losePower();
    server.startAt = Infinity;
  }

  /** Kills the member, and gives it another disk. */
  replaceDisk(server: Server, disk = this.newDisk()): void {
    server.process?.kill(false);
    server.disk = disk;
  }

  #launch(server: Server): void {
    const { contact, machine, disk } = server;
    server.startAt = Infinity;
    server.process = new DurableProcess(this.#world, {
      contact,
      machine,
      disk,
      contacts: this.servers.map((each) => each.contact),
      processes: this.processes,
      onMoment: (moment, process) => this.onMoment(moment, process),
      onViewStored: (groupId, view) => this.#countView(groupId, view),
      onView: (state) => this.#recordRunningView(state),
      onExit: (isDiskUnusable) => {
        server.process = null;
        this.onExit(server, isDiskUnusable);
      },
    });
    this.onStart(server.process);
  }

  #countView(groupId: string, { number }: DurableView): boolean {
    const key = `${groupId} ${number}`;
    if (this.#storedViews.has(key)) return false;
    this.#storedViews.add(key);
    this.#world.counts.views++;
    return true;
  }

  #recordRunningView({ groupId, view }: MemberState): void {
    if (view!.number <= (this.latest?.view.number ?? -1)) return;
    this.latest = { groupId: groupId!, view: view! };
  }
}
