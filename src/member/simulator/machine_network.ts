/** The machines of a simulated group, their addresses, and the firewalls between them. */

import type { Millis } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";
import type { FaultCounts, Faults } from "../../simulation/simulator/faults.ts";
import { ReorderDetector, SimulatedNetwork } from "../../simulation/simulator/simulated_network.ts";
import type { VirtualTime } from "../../simulation/simulator/virtual_time.ts";
import type { MemberFaults } from "./member_options.ts";

/** Only a state transfer produces datagrams above this size; program messages are small. */
const BULK_THRESHOLD_BYTES = 1000;

/** A bulk datagram is dropped if it would wait longer than this for its sender's link. */
const MAX_QUEUE_DELAY_MS: Millis = 300;

/**
 * As in `AddressBook`: a peer counts as silent after `SILENCE_TIMEOUT_MS`, and its name is then resolved
 * again every `RESOLVE_INTERVAL_MS`.
 */
const SILENCE_TIMEOUT_MS: Millis = 1000;
const RESOLVE_INTERVAL_MS: Millis = 2000;

/**
 * Arrival order is tracked separately for this many machines. Additional machines share counters
 * with earlier ones.
 */
const TRACKED_MACHINES = 16;

/** All host names end with this. */
export const HOST_NAME_SUFFIX = ".example";

export class Machine {
  /** Machines are numbered from 1. */
  readonly number: number;
  /** The machine's initial IP address. It routes to the machine even after an address change. */
  readonly ip: string;
  /** The number of times that the machine's IP address has changed. */
  addressChanges = 0;
  /** When the machine's link will have sent all queued bulk datagrams. */
  linkBusyUntil: Millis = 0;
  /** The receiver at each bound port. */
  readonly ports = new Map<number, (datagram: Datagram, from: Socket) => void>();

  constructor(number: number) {
    this.number = number;
    this.ip = `10.0.${number >> 8}.${number & 255}`;
  }
}

export interface Socket {
  readonly machine: Machine;
  readonly port: number;
}

/** Encoded bytes, or a message object that bypasses the codec. */
export type Datagram = Uint8Array | object;

/** Returns whether traffic from one machine to another is blocked. */
export type Firewall = (from: Machine, to: Machine) => boolean;

type NetworkFaults = Faults & Pick<MemberFaults, "transferDelayMs">;

export class MachineNetwork {
  readonly #time: VirtualTime;
  readonly #faults: NetworkFaults;
  readonly #counts: FaultCounts;
  readonly #links: SimulatedNetwork;
  readonly #arrivalOrder = new ReorderDetector(TRACKED_MACHINES);
  /** The machine to which each IP address and host name currently routes. */
  readonly #hosts = new Map<string, Machine>();
  readonly #firewalls = new Set<Firewall>();
  #machineCount = 0;
  #isHealed = false;

  constructor(time: VirtualTime, faults: NetworkFaults, counts: FaultCounts, random: Random) {
    this.#time = time;
    this.#faults = faults;
    this.#counts = counts;
    // All links have the same properties, so one simulated link draws all delays and losses.
    this.#links = new SimulatedNetwork({ size: 1, faults, links: null, random, counts });
  }

  get sentCount(): number {
    return this.#arrivalOrder.sentCount;
  }

  /** The mean round-trip time. */
  get roundTripMs(): Millis {
    return 2 * this.#faults.delayMeanMs;
  }

  addMachine(): Machine {
    const machine = new Machine(++this.#machineCount);
    this.#hosts.set(machine.ip, machine);
    return machine;
  }

  /** Routes a host name or a proxy's address to this machine. */
  route(host: string, machine: Machine): void {
    this.#hosts.set(host, machine);
  }

  lookUp(host: string): Machine | undefined {
    return this.#hosts.get(host);
  }

  /** Adds a firewall for the given time, or until the network heals. */
  block(firewall: Firewall, durationMs: Millis): void {
    this.#firewalls.add(firewall);
    this.#time.after(durationMs, () => this.#firewalls.delete(firewall));
  }

  /** Returns whether TCP works between two machines, which needs both directions. */
  canConnect(a: Machine, b: Machine): boolean {
    return !this.#isBlocked(a, b) && !this.#isBlocked(b, a);
  }

  /** Sends a datagram, which may be lost, delayed or duplicated. */
  transmit(source: Socket, to: Machine, port: number, datagram: Datagram): void {
    const from = source.machine;
    const datagramNumber = this.#arrivalOrder.nextNumber();
    if (this.#isBlocked(from, to)) return void this.#counts.cut++;
    const queuedMs = this.#enqueue(from, datagram);
    if (queuedMs === null) return void this.#counts.overflowed++;
    const arrive = () => {
      const sender = from.number % TRACKED_MACHINES;
      const receiver = to.number % TRACKED_MACHINES;
      if (this.#arrivalOrder.recordArrival(datagramNumber, sender, receiver)) {
        this.#counts.reordered++;
      }
      to.ports.get(port)?.(datagram, source);
    };
    this.#links.transmit(0, 0, 0, (micros) => this.#time.after(queuedMs + micros / 1000, arrive));
  }

  /** From now on, no datagram is blocked, lost or held back. */
  heal(): void {
    this.#isHealed = true;
    this.#firewalls.clear();
    this.#links.heal();
  }

  #isBlocked(from: Machine, to: Machine): boolean {
    if (from === to) return false;
    for (const firewall of this.#firewalls) if (firewall(from, to)) return true;
    return false;
  }

  /** Returns how long a datagram waits for its sender's link; null if it is dropped there. */
  #enqueue(from: Machine, datagram: Datagram): Millis | null {
    const isBulk = datagram instanceof Uint8Array && datagram.length > BULK_THRESHOLD_BYTES;
    if (!isBulk || this.#isHealed) return 0;
    const { nowMs } = this.#time;
    if (from.linkBusyUntil - nowMs > MAX_QUEUE_DELAY_MS) return null;
    from.linkBusyUntil = Math.max(nowMs, from.linkBusyUntil) + this.#faults.transferDelayMs;
    return from.linkBusyUntil - nowMs;
  }
}

/** A cached name resolution. */
interface DnsEntry {
  readonly machine: Machine;
  /** The machine's number of address changes when the name was resolved. */
  readonly addressChanges: number;
  readonly resolvedAt: Millis;
}

/**
 * One process's cache of resolved host names. It keeps an address for as long as datagrams arrive
 * from the peer.
 */
export class DnsCache {
  readonly #network: MachineNetwork;
  readonly #entries = new Map<string, DnsEntry>();
  /** When the last datagram from each socket arrived, by `socketKey`. */
  readonly #lastArrivalAt = new Map<number, Millis>();

  constructor(network: MachineNetwork) {
    this.#network = network;
  }

  /** Records that a datagram has arrived from this socket. */
  recordArrival({ machine, port }: Socket, now: Millis): void {
    this.#lastArrivalAt.set(socketKey(machine, port), now);
  }

  /**
   * Returns the machine that datagrams for a host name reach; undefined if no machine has the
   * cached address.
   */
  resolve(host: string, port: number, now: Millis): Machine | undefined {
    const cacheKey = `${host}:${port}`;
    let entry = this.#entries.get(cacheKey);
    if (entry === undefined || this.#needsRefresh(entry, port, now)) {
      const machine = this.#network.lookUp(host);
      if (machine === undefined) return undefined;
      entry = { machine, addressChanges: machine.addressChanges, resolvedAt: now };
      this.#entries.set(cacheKey, entry);
    }
    return entry.addressChanges === entry.machine.addressChanges ? entry.machine : undefined;
  }

  #needsRefresh(
    { machine, addressChanges, resolvedAt }: DnsEntry,
    port: number,
    now: Millis,
  ): boolean {
    if (now - resolvedAt < RESOLVE_INTERVAL_MS) return false;
    const lastArrivalAt = this.#lastArrivalAt.get(socketKey(machine, port)) ?? -Infinity;
    return addressChanges !== machine.addressChanges || now - lastArrivalAt >= SILENCE_TIMEOUT_MS;
  }
}

function socketKey(machine: Machine, port: number): number {
  return machine.number * 2 ** 16 + port;
}
