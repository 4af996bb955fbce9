/**
 * What a manager knows about the groups of programs of one name: which processes may be alive.
 *
 * A process bootstraps a group only if the manager lists nobody else who may be in one. So silence
 * never removes a process from this record. Only these do:
 *
 * - It deregisters, or an operator or a process with proof declares it dead.
 * - A new process has itself bound its IP address and port.
 * - The manager doesn't hear it, and a running group reports a view without it.
 *
 * Members of a reported view are recorded even if they never registered with this manager. Two groups
 * of one name have different group numbers, and each has its own latest view, so neither's report
 * removes the other's members.
 *
 * @module
 */

import { type Address, isLoopback } from "../../core/protocol/address.ts";

/** A process that may be in a group. */
export interface GroupProcess {
  /** `GROUP/NAME`. */
  readonly name: string;
  readonly udp: Address;
  /** Its ID in views, which tells it from other processes with its name and address. Older members
   * don't register one. */
  readonly id?: number | undefined;
  /** Whether `udp` isn't an address that it has bound itself: NAT, a proxy. Older members don't say. */
  readonly isAddressForwarded?: boolean | undefined;
  /** Whether another process has registered its name since. */
  readonly isSuperseded?: boolean | undefined;
}

/** A view as a member reports it. The members' names are `GROUP/NAME`. */
export interface ReportedView {
  readonly group: number;
  readonly number: number;
  readonly members: readonly Pick<GroupProcess, "name" | "udp" | "id">[];
}

/** The part of a record that outlasts a restart of the manager. */
export interface StoredGroup {
  readonly name: string;
  /** With all the fields that they registered. */
  readonly processes: readonly GroupProcess[];
  readonly views: readonly ReportedView[];
  readonly departed: readonly GroupProcess[];
}

/** How many group numbers of one name have their latest view kept. */
export const MAX_VIEWS = 4;

/** How many lost processes, and how many departed ones, are kept besides the members of those views.
 * The oldest are dropped first: the others still prevent a bootstrap. */
export const MAX_OUTSIDE_VIEWS = 64;

interface Entry {
  process: GroupProcess;
  /** Whether it holds a lease. */
  isHeard: boolean;
  /** Whether its group has excluded it since it was last heard. Only true while `isHeard`. */
  isExcluded: boolean;
}

/** The processes and views of one group name. */
export class GroupRecord {
  readonly #name: string;
  /** Oldest first. At most one entry of a name is heard. */
  #entries: Entry[];
  /** The latest view of each group number, oldest first. */
  #views: ReportedView[];
  /** Processes known to have exited, so that a late report doesn't bring them back. */
  #departed: GroupProcess[];

  /** All stored processes start as lost. */
  constructor({ name, processes, views, departed }: StoredGroup) {
    this.#name = name;
    this.#entries = processes.map((process) => ({ process, isHeard: false, isExcluded: false }));
    this.#views = [...views];
    this.#departed = [...departed];
  }

  /** The processes that hold no lease, but may be alive. */
  get lost(): readonly GroupProcess[] {
    return this.#entries.filter(({ isHeard }) => !isHeard).map(({ process }) => process);
  }

  /** Whether a group of this name has ever reported a view. */
  get hasExisted(): boolean {
    return this.#views.length > 0;
  }

  /** Whether no process may be alive. */
  get isEmpty(): boolean {
    return this.#entries.length === 0;
  }

  get stored(): StoredGroup {
    return {
      name: this.#name,
      processes: this.#entries.filter((entry) => !entry.isExcluded).map(({ process }) => process),
      views: [...this.#views],
      departed: [...this.#departed],
    };
  }

  /** The process has got a lease. Call `lose` first for those whose leases it takes. */
  register(process: GroupProcess): void {
    this.#entries = this.#entries.filter((entry) => !isReplacedBy(entry.process, process));
    this.#departed = this.#departed.filter((other) => !isSameProcess(other, process));
    for (const entry of this.#entries) {
      if (entry.process.name !== process.name) continue;
      entry.process = { ...entry.process, isSuperseded: true };
    }
    this.#entries.push({ process, isHeard: true, isExcluded: false });
    this.#trim();
  }

  /** The process of this name has renewed its lease, so it may join a group again. */
  renew(name: string): void {
    const entry = this.#heard(name);
    if (entry !== undefined) entry.isExcluded = false;
  }

  /** The lease of this name has expired, or another process has taken it. */
  lose(name: string): void {
    const entry = this.#heard(name);
    if (entry === undefined) return;
    entry.isHeard = false;
    if (entry.isExcluded) this.#entries = this.#entries.filter((other) => other !== entry);
  }

  /** The process has exited. */
  remove(process: GroupProcess): void {
    const isIt = (other: GroupProcess) => isSameProcess(other, process);
    const isExactly = (other: GroupProcess) => other.id === process.id && isIt(other);
    this.#entries = this.#entries.filter((entry) => !isExactly(entry.process));
    // The views know the IDs of older members, which outlast a restart at the same address.
    const inViews = this.#views.flatMap(({ members }) => members).find(isIt);
    const { name, udp, id } = inViews ?? process;
    this.#departed = this.#departed.filter((other) => other.id !== id || !isIt(other));
    this.#departed.push(id === undefined ? { name, udp } : { name, udp, id });
    this.#trim();
  }

  /** A member says which view it is in. Members repeat this, and reports may arrive late. */
  report(reporter: Pick<GroupProcess, "name" | "id">, view: ReportedView): void {
    const latest = this.#views.find(({ group }) => group === view.group);
    if (latest !== undefined && view.number < latest.number) return;
    // A process is in one group at a time, and nobody may be left to report that it left the other.
    const isOther = ({ name, id }: GroupProcess) => name !== reporter.name || id !== reporter.id;
    this.#views = this.#views.map((other) =>
      other.group === view.group ? other : { ...other, members: other.members.filter(isOther) }
    );
    if (latest === undefined || view.number > latest.number) this.#install(view, latest);
    this.#entries = this.#entries.filter((entry) => entry.isHeard || this.#isInView(entry.process));
    this.#addUnheard();
    this.#trim();
  }

  #install(view: ReportedView, previous: ReportedView | undefined): void {
    this.#views = this.#views.filter((other) => other !== previous);
    if (this.#views.length >= MAX_VIEWS) {
      const ended = this.#views.findIndex(({ members }) =>
        members.every((member) => includes(this.#departed, member))
      );
      this.#views.splice(Math.max(0, ended), 1);
    }
    this.#views.push(view);
    for (const entry of this.#entries) {
      if (this.#isInView(entry.process)) entry.isExcluded = false;
      else if (includes(previous?.members ?? [], entry.process)) entry.isExcluded = true;
    }
  }

  /** Records the members of views that haven't registered with this manager. */
  #addUnheard(): void {
    for (const member of this.#views.flatMap(({ members }) => members)) {
      const isKnown = this.#entries.some(({ process }) => isSameProcess(process, member));
      if (isKnown || includes(this.#departed, member)) continue;
      const isSuperseded = this.#heard(member.name) !== undefined;
      const process = isSuperseded ? { ...member, isSuperseded } : member;
      this.#entries.push({ process, isHeard: false, isExcluded: false });
    }
  }

  #trim(): void {
    const isOutside = (process: GroupProcess) => !this.#isInView(process);
    const lost = this.lost.filter(isOutside).slice(0, -MAX_OUTSIDE_VIEWS);
    this.#entries = this.#entries.filter(({ process }) => !lost.includes(process));
    const departed = this.#departed.filter(isOutside).slice(0, -MAX_OUTSIDE_VIEWS);
    this.#departed = this.#departed.filter((process) => !departed.includes(process));
  }

  #heard(name: string): Entry | undefined {
    return this.#entries.find(({ process, isHeard }) => isHeard && process.name === name);
  }

  #isInView(process: GroupProcess): boolean {
    return this.#views.some(({ members }) => includes(members, process));
  }
}

/** The `GROUP` of `GROUP/NAME`; null for the names of peers and of members of chats. */
export function groupNameOf(name: string): string | null {
  const end = name.indexOf("/");
  return end <= 0 ? null : name.slice(0, end);
}

/** Compares IDs, or addresses if either has no ID. */
export function isSameProcess(a: GroupProcess, b: GroupProcess): boolean {
  if (a.name !== b.name) return false;
  return a.id === undefined || b.id === undefined ? isSameAddress(a.udp, b.udp) : a.id === b.id;
}

/** Host names are compared without regard to case. */
export function isSameAddress(a: Address, b: Address): boolean {
  return a.port === b.port && a.host.toLowerCase() === b.host.toLowerCase();
}

/** Whether `later` proves that `earlier` has exited: two processes can't bind one address. A host name
 * proves nothing, because it may lead to another machine by now. */
export function hasTakenAddress(later: GroupProcess, earlier: GroupProcess): boolean {
  if (!isSameAddress(later.udp, earlier.udp) || isReplacedBy(earlier, later)) return false;
  const { host } = later.udp;
  const isLiteral = /^[\d.]+$|:/.test(host);
  const isForwarded = later.isAddressForwarded ?? !isLoopback(host);
  return isLiteral && !isForwarded && earlier.isAddressForwarded !== true;
}

/** Whether a registration simply updates this entry: the same process registers again. Older members
 * have no ID, and also replace older members of their name, as they do in their groups. */
function isReplacedBy(entry: GroupProcess, registrant: GroupProcess): boolean {
  if (entry.name !== registrant.name) return false;
  return entry.id === registrant.id ||
    (registrant.id === undefined && isSameAddress(entry.udp, registrant.udp));
}

function includes(processes: readonly GroupProcess[], process: GroupProcess): boolean {
  return processes.some((other) => isSameProcess(other, process));
}
