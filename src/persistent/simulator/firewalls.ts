/**
 * Firewalls between participants and coordinators, and address changes. Both break the connections
 * that they affect, whereas a cut link only delays their messages.
 */

import type { Millis } from "../../base/process.ts";
import type { VirtualTime } from "../../simulation/simulator/virtual_time.ts";

/** Identifies a participant's machine. The other end of every connection is a coordinator. */
export type MachineNumber = number;

/** The two machines that a connection joins. */
export interface Endpoints {
  readonly machine: MachineNumber;
  readonly coordinator: number;
}

/** The endpoints of a connection, and which of them opened it. */
export interface Route extends Endpoints {
  readonly isFromCoordinator: boolean;
  /** Whether the side that opened it acts as the callee, as on an outbound delivery connection. */
  readonly isReversed?: boolean;
  /** Called when the connection breaks. `isSilent` is true if neither side is notified. */
  readonly onBreak?: (isSilent: boolean) => void;
  /** Called when a firewall rejects the connection. */
  readonly onRejected?: () => void;
}

/** What happens to blocked packets: they get a TCP reset, or are dropped silently. */
export type BlockMode = "reject" | "drop";

/**
 * Why a connection is refused. The coordinator can't tell the two cases apart.
 *
 * - `absent`: the process with that session has exited.
 * - `blocked`: a firewall rejects the connection, or another machine now has the address.
 */
export type ConnectionRefusal = "absent" | "blocked";

/** A participant's or a coordinator's machine. */
export type MachineRef = { readonly machine: MachineNumber } | { readonly coordinator: number };

/** A firewall in front of a machine. */
export interface Firewall {
  readonly site: MachineRef;
  /**
   * Which connections are blocked, by the side that opens them. Blocking only one kind is a one-way
   * fault.
   */
  readonly blocksFromCoordinator: boolean;
  readonly blocksToCoordinator: boolean;
  readonly blockMode: BlockMode;
  readonly until: Millis;
}

/** Decides which connections get through. */
export class Firewalls {
  readonly #time: VirtualTime;
  readonly #firewalls: Firewall[] = [];
  /** The address changes, in order. */
  readonly #addressChanges: MachineRef[] = [];

  constructor(time: VirtualTime) {
    this.#time = time;
  }

  /**
   * The number of address changes so far. Each connection records this number when it is opened, to
   * detect later changes.
   */
  get epoch(): number {
    return this.#addressChanges.length;
  }

  add(firewall: Firewall): void {
    this.#firewalls.push(firewall);
  }

  /** Gives a machine a new address, which silently breaks its existing connections. */
  changeAddress(machineRef: MachineRef): void {
    this.#addressChanges.push(machineRef);
  }

  /**
   * Returns how a packet is blocked on a connection that was opened in `epoch`; null if it passes.
   */
  findBlockMode(route: Route, epoch: number = this.epoch): BlockMode | null {
    for (let i = epoch; i < this.#addressChanges.length; i++) {
      if (isEndpoint(this.#addressChanges[i]!, route)) return "drop";
    }
    for (
      const { site, blocksFromCoordinator, blocksToCoordinator, blockMode, until } of this
        .#firewalls
    ) {
      const blocksDirection = route.isFromCoordinator ? blocksFromCoordinator : blocksToCoordinator;
      if (blocksDirection && this.#time.nowMs < until && isEndpoint(site, route)) return blockMode;
    }
    return null;
  }

  /** Returns whether a coordinator accepts connections from the other coordinators. */
  isOpen(coordinator: number): boolean {
    return this.findBlockMode({ machine: -1, coordinator, isFromCoordinator: false }) === null;
  }
}

function isEndpoint(machineRef: MachineRef, { machine, coordinator }: Endpoints): boolean {
  return "machine" in machineRef
    ? machineRef.machine === machine
    : machineRef.coordinator === coordinator;
}
