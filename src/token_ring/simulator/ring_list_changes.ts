/**
 * Simulates an operator who adds and removes machines by rolling restarts, and may start a change
 * before the previous one has finished. At the end of the run, the machines file lists all
 * machines.
 *
 * The operator follows the one rule that the protocol needs: a new file lists a machine that has
 * been in the ring. With the start quorum `majority`, such machines must be half of the file.
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import { sampleProcesses } from "../../simulation/simulator/fault_schedule.ts";
import { majoritySize } from "../protocol/ring_options.ts";
import { RingFaultInjector } from "./ring_fault_injector.ts";
import { RING_PORT, toRingMachine } from "./simulated_list_exchange.ts";
import type { SimulatedRingNode } from "./simulated_ring_node.ts";

/** The longest time from a change of the file to the restart of a node, in leases. */
const MAX_ROLLOUT_LEASES = 6;

/** The longest time for which survivors are cut off before the other machines die, in leases. */
const MAX_ISOLATION_LEASES = 16;

/** The operator switches between the run's lease and this multiple of it. */
const LONG_LEASE_FACTOR = 2;

/**
 * What else happens in a run.
 *
 * - `leases`: changes also switch the lease.
 * - `stale-files`: the state files of earlier lists can't be removed.
 * - `undone`: nodes get their previous file back just as they confirm the new one.
 * - `dead-machines`: the only change is that machines are lost for good.
 * - `lost-state`: the file never changes, but machines are recreated without their state files.
 * - `one-lost-state`: that happens to one machine, between changes.
 */
const VARIANTS = [
  "none",
  "leases",
  "stale-files",
  "undone",
  "dead-machines",
  "lost-state",
  "one-lost-state",
] as const;

export class RingListChanges extends RingFaultInjector {
  /** The files used so far, as indexes into the world's `files`. */
  readonly #usedFileIndexes: number[] = [];
  /** The share of changes in which the stragglers aren't restarted. */
  #unfinishedRate = 0;
  /**
   * A majority of the machines in the first file. They can keep using that file until they are
   * restarted.
   */
  #stragglers: ReadonlySet<ProcessId> = new Set();
  #variant: typeof VARIANTS[number] = "none";
  #hasLostMachines = false;
  /** The file that each machine had before its latest change. */
  readonly #earlierFiles = new Map<ProcessId, number>();
  /** When a majority of the ring's state files may have been lost. */
  readonly stateLosses: Millis[] = [];

  /**
   * Chooses the first file, and schedules the changes. That file includes the `starters`, the nodes
   * whose users type `start`.
   */
  schedule(starters: ReadonlySet<ProcessId>): void {
    const { faults: { listChanges }, startQuorum } = this.world.options;
    if (listChanges === 0) return;
    this.#variant = this.random.pick(VARIANTS);
    // A majority can't tell what a lost state file held.
    if (this.#variant.endsWith("lost-state") && startQuorum !== "all") this.#variant = "none";
    // The start quorum only matters if a ring can more than double.
    const startsSmall = startQuorum === "all" &&
      !["lost-state", "undone"].includes(this.#variant) &&
      this.random.chance(0.3);
    const others = startsSmall ? [] : this.#drawMachines();
    const firstFileIndex = this.#useFile([...new Set([...starters, ...others])]);
    for (const node of this.nodes) node.nextFile = firstFileIndex;
    this.#unfinishedRate = this.random.chance(0.4) ? 0.9 : 0.1;
    const machines = this.world.files[firstFileIndex]!;
    this.#stragglers = new Set(machines.slice(0, majoritySize(machines.length)));
    this.world.scheduleFaults(listChanges, () => this.#rollOutChange());
    for (const { folder } of this.nodes) folder.failsToRemove = this.#variant === "stale-files";
  }

  /** Returns whether the user of a machine may type `start`. */
  mayStart(node: SimulatedRingNode): boolean {
    const [firstFileIndex] = this.#usedFileIndexes;
    if (firstFileIndex === undefined || this.#variant === "lost-state") return true;
    return this.nodes.every(({ isNew }) => isNew)
      ? node.nextFile === firstFileIndex || this.world.isHealed
      : this.#keepsEnoughMachines(this.world.files[node.nextFile]!);
  }

  /**
   * Gives a machine the file that lists all machines, and kills its process if the process uses
   * another list or lease.
   */
  switchToFullFile(node: SimulatedRingNode): void {
    node.nextFile = 0;
    node.nextLeaseMs = this.world.options.leaseMs;
    if (node.machines.length < this.nodes.length || node.leaseMs !== node.nextLeaseMs) {
      node.crash(0);
    }
  }

  /** Restarts a node without `--lease`, if the others keep a quorum from which it can learn it. */
  startTemporaryNode(): void {
    const isSettled = this.nodes.every((node) =>
      node.isUp && node.takesPart && node.hasQuorumSince < Infinity
    );
    if (this.#usedFileIndexes.length === 0 || this.nodes.length < 3 || !isSettled) return;
    this.nodes[0]!.guessLease(LONG_LEASE_FACTOR * this.world.options.leaseMs);
  }

  /** Recreates some or all machines of the first file at once. */
  #loseState(): void {
    const { files, time } = this.world;
    const listed = files[this.#usedFileIndexes[0]!]!.map((machine) => this.nodes[machine]!);
    const share = this.random.between(0.2, 1);
    for (const node of listed) if (this.random.chance(share)) node.erase();
    const newCount = listed.filter(({ isNew }) => isNew).length;
    if (2 * newCount >= listed.length) this.stateLosses.push(time.nowMs);
  }

  /** Recreates a machine, unless it is the only one in some file that has been in the ring. */
  #loseOneState(): void {
    const node = this.random.pick(this.nodes);
    const lists = this.#usedFileIndexes.map((index) => this.world.files[index]!);
    const isInformed = (machine: ProcessId) => machine !== node.self && !this.nodes[machine]!.isNew;
    if (node.isNew || !lists.every((machines) => machines.some(isInformed))) return;
    this.#hasLostMachines = true;
    node.erase();
  }

  /** Called when a node has confirmed its list. The operator may undo the change at that moment. */
  onConfirmed(node: SimulatedRingNode): void {
    const earlier = this.#earlierFiles.get(node.self);
    if (this.#variant !== "undone" || earlier === undefined || this.random.chance(0.5)) return;
    if (!this.#keepsEnoughMachines(this.world.files[earlier]!)) return;
    this.world.time.after(0, () => this.#restart(node, earlier, node.nextLeaseMs, true));
  }

  /**
   * Destroys all but one or two machines of the first file. Either the survivors continue alone
   * with `--dead`, or they wait for the last file, in which new machines have the same addresses.
   *
   * The operator must finish such a change before the next one, but a run may heal at any time.
   * That is only safe if the survivors have no majority without each of them.
   */
  #loseMachines(): void {
    const { files, time, options: { leaseMs } } = this.world;
    const listed = files[this.#usedFileIndexes[0]!]!.map((machine) => this.nodes[machine]!);
    const survivors = listed.filter(({ isNew }) => !isNew).slice(0, 1 + this.random.below(2));
    const dead = listed.filter((node) => !survivors.includes(node));
    if (this.#hasLostMachines || survivors.length === 0 || dead.length === 0) return;
    this.#hasLostMachines = true;
    // First, the others have epochs and leases that the survivors know nothing of.
    const isolationMs = this.random.between(0, MAX_ISOLATION_LEASES * leaseMs);
    this.cutFor(
      survivors.flatMap(({ self }) => this.linksToAndFrom(self)),
      isolationMs,
    );
    time.after(isolationMs, () => this.#replace(dead, survivors));
  }

  #replace(dead: readonly SimulatedRingNode[], survivors: readonly SimulatedRingNode[]): void {
    const { isHealed, replacements, counts, options: { leaseMs } } = this.world;
    if (isHealed) return;
    counts.listChanges++;
    this.stateLosses.push(this.world.time.nowMs);
    const fileIndex = this.#useFile(survivors.map(({ self }) => self));
    const reusesAddresses = this.random.chance(0.3);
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
    if (this.#variant === "lost-state") return this.#loseState();
    if (this.#variant === "one-lost-state" && !this.#hasLostMachines && this.random.chance(0.3)) {
      return this.#loseOneState();
    }
    // The files that list all machines are reserved for the replacements.
    if (this.#variant === "dead-machines" && this.#usedFileIndexes[0] !== 0) {
      return this.#loseMachines();
    }
    const { time, options: { leaseMs, startQuorum }, files, counts } = this.world;
    const machines = this.random.chance(0.3)
      ? files[this.random.pick(this.#usedFileIndexes)]!
      : this.#variant === "undone"
      ? this.#replaceMinority()
      : this.#drawMachines();
    if (!this.#keepsEnoughMachines(machines)) return;
    counts.listChanges++;
    if (startQuorum === "all" && this.random.chance(0.3)) this.#blockNewMachines();
    const fileIndex = this.#useFile(machines);
    const rolloutMs = this.random.between(0, MAX_ROLLOUT_LEASES * leaseMs);
    const isUnfinished = this.random.chance(this.#unfinishedRate);
    const isLongLease = this.#variant === "leases" && this.random.chance(0.5);
    const nextLeaseMs = isLongLease ? LONG_LEASE_FACTOR * leaseMs : leaseMs;
    for (const node of this.nodes) {
      // Operators often forget a removed machine, which then keeps running with its old file.
      if (!machines.includes(node.self) && this.random.chance(0.7)) continue;
      if (isUnfinished && this.#stragglers.has(node.self)) continue;
      time.after(
        this.random.between(0, rolloutMs),
        () => this.#restart(node, fileIndex, nextLeaseMs),
      );
    }
  }

  /** Cuts the new machines off for a while, as firewalls do that haven't been opened for them. */
  #blockNewMachines(): void {
    const links = this.nodes.filter(({ isNew }) => isNew)
      .flatMap(({ self }) => this.linksToAndFrom(self))
      .filter(({ from, to }) => this.nodes[from]!.isNew !== this.nodes[to]!.isNew);
    const maxMs = 2 * MAX_ROLLOUT_LEASES * this.world.options.leaseMs;
    if (links.length > 0) this.cutFor(links, this.random.between(0, maxMs));
  }

  #restart(node: SimulatedRingNode, fileIndex: number, leaseMs: Millis, isUndo = false): void {
    if (this.world.isHealed || (node.nextFile === fileIndex && node.nextLeaseMs === leaseMs)) {
      return;
    }
    if (isUndo) this.#earlierFiles.delete(node.self);
    else this.#earlierFiles.set(node.self, node.nextFile);
    node.nextFile = fileIndex;
    node.nextLeaseMs = leaseMs;
    if (!node.isRunning) node.crash(0); // A process may be waiting for a longer lease to expire.
    if (!node.isUp) this.world.start(node.self);
    else if (this.random.chance(0.5)) this.leave(node.self);
    else node.crash(0);
  }

  #keepsEnoughMachines(machines: readonly ProcessId[]): boolean {
    const newMachines = machines.filter((machine) => this.nodes[machine]!.isNew);
    const isAll = this.world.options.startQuorum === "all";
    return newMachines.length < (isAll ? machines.length : majoritySize(machines.length));
  }

  /** Returns a bare majority of the latest file, and all machines that it doesn't list. */
  #replaceMinority(): ProcessId[] {
    const latest = this.world.files[this.#usedFileIndexes.at(-1)!]!;
    const removed = latest.slice(majoritySize(latest.length));
    return [...this.nodes.keys()].filter((machine) => !removed.includes(machine));
  }

  #drawMachines(): ProcessId[] {
    const size = this.nodes.length;
    return sampleProcesses(size, 1 + this.random.below(size), this.random);
  }

  /** Returns the index of the file with these machines, which is added if it is new. */
  #useFile(machines: readonly ProcessId[]): number {
    const { files } = this.world;
    const sortedMachines = machines.toSorted((a, b) => a - b);
    const existingIndex = files.findIndex((file) => file.join() === sortedMachines.join());
    const fileIndex = existingIndex >= 0 ? existingIndex : files.push(sortedMachines) - 1;
    this.#usedFileIndexes.push(fileIndex);
    return fileIndex;
  }
}
