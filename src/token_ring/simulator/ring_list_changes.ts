/**
 * Simulates an operator who adds and removes machines by rolling restarts, and may start a change
 * before the previous one has finished. At the end of the run, the machines file lists all
 * machines.
 *
 * The operator follows the one rule that the protocol needs: machines that have never taken part
 * must not start a ring in which they are a majority or, with the start quorum `all`, alone. Once in
 * a run, a change that would break the rule starts a `RivalRing` instead.
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";
import { sampleProcesses } from "../../simulation/simulator/fault_schedule.ts";
import { EPOCHS_SKIPPED_FOR_DEAD } from "../protocol/list_layer.ts";
import { majoritySize } from "../protocol/ring_options.ts";
import type { RingFaultInjector } from "./ring_fault_injector.ts";
import type { RingWorld } from "./ring_world.ts";
import { RivalRing } from "./rival_ring.ts";
import { RING_PORT, toRingMachine } from "./simulated_list_exchange.ts";
import type { SimulatedRingNode } from "./simulated_ring_node.ts";
import { STRAY_ENDINGS, StrayNode } from "./stray_node.ts";

/** The longest time from a change of the file to the restart of a node, in leases. */
const MAX_ROLLOUT_LEASES = 6;

/** The longest time for which survivors are cut off before the other machines die, in leases. */
const MAX_ISOLATION_LEASES = 16;

/** The operator switches between the run's lease and this multiple of it. */
const LONG_LEASE_FACTOR = 2;

/** A stray node has the run's lease, or this multiple of it. */
const STRAY_LEASE_FACTOR = 4;

/** How often nodes that share a folder look for the files of stopped machines. */
const SEARCH_INTERVAL_MS: Millis = 500;

/**
 * What else happens in a run.
 *
 * - `leases`: changes also switch the lease.
 * - `stale-files`: the state files of earlier lists can't be removed.
 * - `shared-folder`: the nodes run on one computer, and find each other's state files.
 * - `dead-machines`: the only change is that machines are lost for good.
 * - `stray-node`: the file never changes, but a listed machine runs a ring of one for a while.
 */
const VARIANTS = [
  "none",
  "leases",
  "stale-files",
  "shared-folder",
  "dead-machines",
  "stray-node",
] as const;

export class RingListChanges {
  readonly #world: RingWorld;
  readonly #nodes: readonly SimulatedRingNode[];
  readonly #injector: RingFaultInjector;
  readonly #random: Random;
  /** The files used so far, as indexes into the world's `files`. */
  readonly #usedFileIndexes: number[] = [];
  /** The share of changes in which the stragglers aren't restarted. */
  #unfinishedRate = 0;
  /**
   * A majority of the machines in the first file. They can keep using that file until they are
   * restarted.
   */
  #stragglers: ReadonlySet<ProcessId> = new Set();
  #hasStartedRival = false;
  #longestStrayLeaseMs: Millis = 0;
  #strayNodeEndsAt: Millis = 0;
  #variant: typeof VARIANTS[number] = "none";
  /** The most epochs that the survivors of dead machines may skip. */
  skippedEpochs = 0;

  constructor(
    world: RingWorld,
    nodes: readonly SimulatedRingNode[],
    injector: RingFaultInjector,
    random: Random,
  ) {
    this.#world = world;
    this.#nodes = nodes;
    this.#injector = injector;
    this.#random = random;
  }

  /**
   * Chooses the first file, and schedules the changes. That file includes the `starters`, the nodes
   * whose users type `start`.
   */
  schedule(starters: ReadonlySet<ProcessId>): void {
    const { faults: { listChanges }, startQuorum } = this.#world.options;
    if (listChanges === 0) return;
    // The start quorum only matters if a ring can more than double.
    const others = startQuorum === "all" && this.#random.chance(0.7) ? [] : this.#drawMachines();
    const firstFileIndex = this.#useFile([...new Set([...starters, ...others])]);
    for (const node of this.#nodes) node.nextFile = firstFileIndex;
    this.#unfinishedRate = this.#random.chance(0.4) ? 0.9 : 0.1;
    const machines = this.#world.files[firstFileIndex]!;
    this.#stragglers = new Set(machines.slice(0, majoritySize(machines.length)));
    this.#injector.scheduleRandomly(listChanges, () => this.#rollOutChange());
    this.#variant = VARIANTS[this.#random.below(VARIANTS.length)]!;
    for (const { folder } of this.#nodes) folder.failsToRemove = this.#variant === "stale-files";
    if (this.#variant === "shared-folder") this.#searchSharedFolder();
  }

  /** Returns whether the user of a machine may type `start`. */
  mayStart(node: SimulatedRingNode): boolean {
    const isFirstFile = this.#usedFileIndexes.length === 0 ||
      node.nextFile === this.#usedFileIndexes[0];
    return isFirstFile || !node.isNew ||
      this.#keepsEnoughMachines(this.#world.files[node.nextFile]!) ||
      this.#nodes.every(({ isNew }) => isNew);
  }

  /**
   * Gives a machine the file that lists all machines, and kills its process if the process uses
   * another list or lease.
   */
  switchToFullFile(node: SimulatedRingNode): void {
    node.nextFile = 0;
    node.nextLeaseMs = this.#world.options.leaseMs;
    if (node.machines.length < this.#nodes.length || node.leaseMs !== node.nextLeaseMs) {
      node.crash(0);
    }
  }

  /** Restarts a node without `--lease`, if the others keep a quorum from which it can learn it. */
  startTemporaryNode(): void {
    const isSettled = this.#nodes.every((node) =>
      node.isUp && node.takesPart && node.hasQuorumSince < Infinity
    );
    if (this.#usedFileIndexes.length === 0 || this.#nodes.length < 3 || !isSettled) return;
    this.#nodes[0]!.guessLease(LONG_LEASE_FACTOR * this.#world.options.leaseMs);
  }

  #searchSharedFolder(): void {
    if (this.#world.isHealed) return;
    for (const node of this.#nodes) node.switchStoppedMachines(this.#nodes);
    this.#world.time.after(SEARCH_INTERVAL_MS, () => this.#searchSharedFolder());
  }

  /**
   * Destroys all but one or two machines of the first file. Either the survivors continue alone
   * with `--dead`, or they wait for the last file, in which new machines have the same addresses.
   *
   * The operator must finish such a change before the next one, but a run may heal at any time.
   * That is only safe if the survivors have no majority without each of them.
   */
  #loseMachines(): void {
    const { files, time, options: { leaseMs } } = this.#world;
    const listed = files[this.#usedFileIndexes[0]!]!.map((machine) => this.#nodes[machine]!);
    const survivors = listed.filter(({ isNew }) => !isNew).slice(0, 1 + this.#random.below(2));
    const dead = listed.filter((node) => !survivors.includes(node));
    if (this.skippedEpochs > 0 || survivors.length === 0 || dead.length === 0) return;
    this.skippedEpochs = survivors.length * EPOCHS_SKIPPED_FOR_DEAD;
    // First, the others have epochs and leases that the survivors know nothing of.
    const isolationMs = this.#random.between(0, MAX_ISOLATION_LEASES * leaseMs);
    this.#injector.cutFor(
      survivors.flatMap(({ self }) => this.#injector.linksToAndFrom(self)),
      isolationMs,
    );
    time.after(isolationMs, () => this.#replace(dead, survivors));
  }

  #replace(dead: readonly SimulatedRingNode[], survivors: readonly SimulatedRingNode[]): void {
    const { isHealed, replacements, counts, options: { leaseMs } } = this.#world;
    if (isHealed) return;
    counts.listChanges++;
    const fileIndex = this.#useFile(survivors.map(({ self }) => self));
    const reusesAddresses = this.#random.chance(0.3);
    for (const node of dead) {
      node.nextFile = fileIndex;
      node.erase();
      const port = reusesAddresses ? RING_PORT : RING_PORT + 1;
      replacements.set(node.self, toRingMachine(node.self, `new-${node.self}`, port));
    }
    if (reusesAddresses) return;
    for (const node of survivors) {
      node.deadNames = dead.map(({ self }) => toRingMachine(self).name);
      this.#restart(node, fileIndex, leaseMs);
    }
  }

  #rollOutChange(): void {
    if (this.#variant === "stray-node") return this.#startStrayNode();
    // The files that list all machines are reserved for the replacements.
    if (this.#variant === "dead-machines" && this.#usedFileIndexes[0] !== 0) {
      return this.#loseMachines();
    }
    const { time, options: { leaseMs, startQuorum }, files, counts } = this.#world;
    const machines = this.#random.chance(0.3)
      ? files[this.#usedFileIndexes[this.#random.below(this.#usedFileIndexes.length)]!]!
      : this.#drawMachines();
    if (!this.#keepsEnoughMachines(machines)) return this.#startRivalRing();
    if (machines.some((machine) => this.#nodes[machine]!.isRival)) return;
    counts.listChanges++;
    if (startQuorum === "all") this.#blockNewMachines();
    const fileIndex = this.#useFile(machines);
    const rolloutMs = this.#random.between(0, MAX_ROLLOUT_LEASES * leaseMs);
    const isUnfinished = this.#random.chance(this.#unfinishedRate);
    const isLongLease = this.#variant === "leases" && this.#random.chance(0.5);
    const nextLeaseMs = isLongLease ? LONG_LEASE_FACTOR * leaseMs : leaseMs;
    for (const node of this.#nodes) {
      // Operators often forget a removed machine, which then keeps running with its old file.
      if (!machines.includes(node.self) && this.#random.chance(0.7)) continue;
      if (isUnfinished && this.#stragglers.has(node.self)) continue;
      time.after(
        this.#random.between(0, rolloutMs),
        () => this.#restart(node, fileIndex, nextLeaseMs),
      );
    }
  }

  /** Starts the machines that no file has listed, if there are enough of them and enough time. */
  #startRivalRing(): void {
    const { files, options: { startQuorum, faultPeriodMs } } = this.#world;
    if (this.#hasStartedRival || startQuorum === "all") return;
    const listedMachines = this.#usedFileIndexes.flatMap((index) => files[index]!);
    const rivals = this.#nodes.filter(({ self }) => !listedMachines.includes(self));
    const oldNode = this.#nodes.find(({ hasQuorumSince }) => hasQuorumSince < Infinity);
    if (rivals.length < 2 || oldNode === undefined) return;
    const ring = new RivalRing(this.#world, oldNode, rivals, this.#random.chance(0.6));
    if (ring.endAt >= faultPeriodMs) return;
    this.#hasStartedRival = true;
    const file = this.#findOrAddFile(ring.machines);
    const restartsOldNode = this.#random.chance(0.5);
    const thirdFile = this.#random.chance(0.5)
      ? this.#findOrAddFile(rivals.map(({ self }) => self))
      : null;
    ring.start(file, thirdFile, this.#injector, restartsOldNode);
  }

  /** Starts a ring of one on a machine of the running ring, if there is enough time. */
  #startStrayNode(): void {
    const { time, files, options: { leaseMs, faultPeriodMs } } = this.#world;
    const members = files[this.#usedFileIndexes[0]!]!.map((machine) => this.#nodes[machine]!);
    if (members.length < 2 || time.nowMs <= this.#strayNodeEndsAt) return;
    const node = members[this.#random.below(members.length)]!;
    const strayLeaseMs = this.#random.chance(0.5) ? STRAY_LEASE_FACTOR * leaseMs : leaseMs;
    const others = members.filter((member) => member !== node);
    const ending = STRAY_ENDINGS[this.#random.below(STRAY_ENDINGS.length)]!;
    const longestLeaseMs = Math.max(this.#longestStrayLeaseMs, strayLeaseMs);
    const stray = new StrayNode(this.#world, node, others, strayLeaseMs, longestLeaseMs, ending);
    if (stray.endAt >= faultPeriodMs) return;
    this.#strayNodeEndsAt = stray.endAt;
    this.#longestStrayLeaseMs = longestLeaseMs;
    stray.start(this.#findOrAddFile([node.self]), this.#findOrAddFile([]), this.#injector);
  }

  /** Cuts the new machines off for a while, as firewalls do that haven't been opened for them. */
  #blockNewMachines(): void {
    const links = this.#nodes.filter(({ isNew }) => isNew)
      .flatMap(({ self }) => this.#injector.linksToAndFrom(self))
      .filter(({ from, to }) => this.#nodes[from]!.isNew !== this.#nodes[to]!.isNew);
    const maxMs = 2 * MAX_ROLLOUT_LEASES * this.#world.options.leaseMs;
    if (links.length > 0) this.#injector.cutFor(links, this.#random.between(0, maxMs));
  }

  #restart(node: SimulatedRingNode, fileIndex: number, leaseMs: Millis): void {
    if (this.#world.isHealed || (node.nextFile === fileIndex && node.nextLeaseMs === leaseMs)) {
      return;
    }
    node.nextFile = fileIndex;
    node.nextLeaseMs = leaseMs;
    if (!node.isRunning) node.crash(0); // A process may be waiting for a longer lease to expire.
    if (!node.isUp) this.#world.start(node.self);
    else if (this.#random.chance(0.5)) this.#injector.leave(node.self);
    else node.crash(0);
  }

  #keepsEnoughMachines(machines: readonly ProcessId[]): boolean {
    const newMachines = machines.filter((machine) => this.#nodes[machine]!.isNew);
    if (this.#world.options.startQuorum !== "all") {
      return newMachines.length < majoritySize(machines.length);
    }
    // New machines can go from list to list among themselves, without ever meeting the ring.
    const informed = this.#nodes.filter(({ hasSeenToken }) => hasSeenToken);
    const keepsRing = informed.length === 0 || informed.some(({ self }) => machines.includes(self));
    return keepsRing && newMachines.length < machines.length;
  }

  #drawMachines(): ProcessId[] {
    const size = this.#nodes.length;
    return sampleProcesses(size, 1 + this.#random.below(size), this.#random);
  }

  /** Like `#findOrAddFile`, and records the file as used. */
  #useFile(machines: readonly ProcessId[]): number {
    const fileIndex = this.#findOrAddFile(machines);
    this.#usedFileIndexes.push(fileIndex);
    return fileIndex;
  }

  /** Returns the index of the file with these machines, adding the file if it is new. */
  #findOrAddFile(machines: readonly ProcessId[]): number {
    const { files } = this.#world;
    const sortedMachines = machines.toSorted((a, b) => a - b);
    const existingIndex = files.findIndex((file) => file.join() === sortedMachines.join());
    return existingIndex >= 0 ? existingIndex : files.push(sortedMachines) - 1;
  }
}
