/**
 * Firewalls between participants and coordinators, and changes of their addresses. Both end the
 * connections that they affect, where a cut only delays them.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import type { VirtualTime } from "../../simulation/simulator/virtual_time.ts";

/** A participant's machine, as its number. The other end of each connection is a coordinator's. */
export type MachineNumber = number;

/** A participant's machine, and a coordinator's. */
export interface Ends {
  readonly machine: MachineNumber;
  readonly coordinator: number;
}

/** Who calls whom. */
export interface Way extends Ends {
  readonly isFromCoordinator: boolean;
  /** It breaks; `isSilent` if neither side is told. */
  readonly onBreak?: (isSilent: boolean) => void;
  /** A firewall rejects it. */
  readonly onRejected?: () => void;
}

/** What happens to packets that don't get through: a TCP reset comes back, or nothing. */
export type Block = "reject" | "drop";

/** Why a connection is refused. The coordinator's machine sees the same in both cases.
 *
 * - `absent`: the process with that session is gone.
 * - `blocked`: a firewall rejects the connection, or another machine has the address now. */
export type Refusal = "absent" | "blocked";

/** A participant's machine, or a coordinator's. */
export type Site = { readonly machine: MachineNumber } | { readonly coordinator: number };

/** A firewall in front of a machine. */
export interface Firewall {
  readonly site: Site;
  /** The connections that it blocks, by who opens them. Blocking only one kind is a one-way fault. */
  readonly blocksFromCoordinator: boolean;
  readonly blocksToCoordinator: boolean;
  readonly block: Block;
  readonly until: Millis;
}

/** Decides which connections get through. */
export class Firewalls {
  readonly #time: VirtualTime;
  readonly #firewalls: Firewall[] = [];
  /** Each change of an address, in order. */
  readonly #moves: Site[] = [];

  constructor(time: VirtualTime) {
    this.#time = time;
  }

  /** Counts the changes of addresses. A connection remembers it from when it was opened. */
  get epoch(): number {
    return this.#moves.length;
  }

  add(firewall: Firewall): void {
    this.#firewalls.push(firewall);
  }

  /** A machine gets a new address, so nothing arrives on the connections that it has. */
  move(site: Site): void {
    this.#moves.push(site);
  }

  /** What happens now to a packet of a connection that was opened in this epoch; null if it passes. */
  blockOf(way: Way, epoch: number = this.epoch): Block | null {
    for (let move = epoch; move < this.#moves.length; move++) {
      if (isEnd(this.#moves[move]!, way)) return "drop";
    }
    for (
      const { site, blocksFromCoordinator, blocksToCoordinator, block, until } of this.#firewalls
    ) {
      const isAimed = way.isFromCoordinator ? blocksFromCoordinator : blocksToCoordinator;
      if (isAimed && this.#time.nowMs < until && isEnd(site, way)) return block;
    }
    return null;
  }

  /** Whether a coordinator accepts connections from the others. */
  isOpen(coordinator: number): boolean {
    return this.blockOf({ machine: -1, coordinator, isFromCoordinator: false }) === null;
  }
}

function isEnd(site: Site, { machine, coordinator }: Ends): boolean {
  return "machine" in site ? site.machine === machine : site.coordinator === coordinator;
}
