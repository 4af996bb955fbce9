/**
 * The group manager's list: who is in the group, while they renew their leases.
 *
 * Three things go wrong with a plain list of registrations, and each has its rule here:
 *
 * - The dead stay in it. So a registration is a lease: it ends unless renewed.
 * - A killed process is restarted before its lease has expired, under its old name or on its old
 *   port. So the latest registration wins: a member with the same name, or the same UDP or control
 *   address, which only one living process can own, is replaced.
 * - Two living processes share a name, or a public address. If both registered again whenever
 *   replaced, they would evict each other forever. So a member remembers the leases it replaced,
 *   and their owners are told so instead of being asked to return.
 *
 * A member of a group of programs, named `GROUP/NAME`, may be alive without a lease, and no second
 * group may start then. A {@linkcode GroupRecord} for each group name lists such processes as lost.
 *
 * Leases, which should be hard to guess, and the time are arguments. The time must never go
 * backwards.
 *
 * @module
 */

import type { Address } from "../../core/protocol/address.ts";
import type { Millis } from "../../core/protocol/process.ts";
import {
  groupNameOf,
  type GroupProcess,
  GroupRecord,
  hasTakenAddress,
  isSameAddress,
  isSameProcess,
  type ReportedView,
  type StoredGroup,
} from "./group_record.ts";

/** What the registry must know of a process. Its name and both addresses are unique among the
 * members. Without an `id`, a member of a group of programs counts as one of an older release. */
export interface Registrant extends Omit<GroupProcess, "isSuperseded"> {
  readonly control: Address;
}

/** Which processes to forget, and on whose word. */
export type ForgetRequest =
  /** An operator declares the lost and silent processes of this name dead. */
  | { readonly by: "operator"; readonly name: string }
  /** The same for the superseded ones only. */
  | { readonly by: "replacement"; readonly name: string }
  /** Somebody has proof that this process has exited, even if it was heard a moment ago. */
  | { readonly by: "proof" } & Pick<GroupProcess, "name" | "udp" | "id">;

/** `heard`: nothing was forgotten, and a process of this name renews its lease. */
export type ForgetOutcome = "forgotten" | "heard" | "unknown";

/** A member, when it joined, and when it was heard last. */
export interface Registration<R extends Registrant> {
  readonly registrant: R;
  readonly registeredAt: Millis;
  readonly heardAt: Millis;
}

/** What became of a lease: its owner still holds it, the member `by` has replaced the owner, or it
 * is unknown (it expired, or the registry is younger). */
export type LeaseState<R extends Registrant> =
  | { readonly type: "valid"; readonly registrant: R }
  | { readonly type: "replaced"; readonly by: string }
  | { readonly type: "unknown" };

interface Entry<R extends Registrant> extends Omit<Registration<R>, "heardAt"> {
  readonly lease: string;
  expiresAt: Millis;
  /** Leases of those it replaced, latest last; at most {@linkcode MAX_REPLACED}. */
  readonly replaced: readonly string[];
}

/** How many replaced leases a member remembers. A forgotten owner may register again. */
const MAX_REPLACED = 64;

/** How long a renewal may take. Members renew after a third of the lease, and are silent if they are
 * later than this. */
const RENEWAL_MS: Millis = 1000;

/** How long leases last, and how many there may be. */
export interface RegistryOptions {
  /** A member that hasn't renewed for this long is removed. Short leases reveal a crash early;
   * long ones forgive a pause, and cost fewer messages. */
  readonly leaseMs: Millis;
  /** Further processes are turned away until one leaves; see `MAX_MEMBERS` in
   * `manager_messages.ts`. */
  readonly maxMembers: number;
  /** What an earlier registry knew: see {@linkcode Registry.stored}. */
  readonly stored?: readonly StoredGroup[] | undefined;
}

/**
 * The members of a group.
 *
 * - In: {@linkcode register}, {@linkcode renew}, {@linkcode report}, {@linkcode deregister},
 *   {@linkcode forget}, {@linkcode expire}.
 * - Out: {@linkcode members}, {@linkcode lost}, {@linkcode lostIn}, {@linkcode hasExisted},
 *   {@linkcode stored}, {@linkcode deadline}.
 *
 * Each method first removes members whose lease has expired; only `expire` says who they were, so
 * call it before the others to find out.
 */
export class Registry<R extends Registrant> {
  readonly #leaseMs: Millis;
  readonly #maxMembers: number;
  /** By name, in order of registration. No two entries share a name, a UDP address or a control
   * address. */
  readonly #entries = new Map<string, Entry<R>>();
  /** Peers and members of chats whose lease has expired, by name, the latest last. */
  readonly #lost = new Map<string, R>();
  /** By group name, oldest first; at most `maxMembers`. */
  readonly #groups = new Map<string, GroupRecord>();

  constructor({ leaseMs, maxMembers, stored = [] }: RegistryOptions) {
    this.#leaseMs = leaseMs;
    this.#maxMembers = maxMembers;
    for (const group of stored) this.#groups.set(group.name, new GroupRecord(group));
  }

  /** When the next lease expires unless renewed; Infinity if there is none. */
  get deadline(): Millis {
    let earliest = Infinity;
    for (const { expiresAt } of this.#entries.values()) earliest = Math.min(earliest, expiresAt);
    return earliest;
  }

  /** Makes the process a member until `now + leaseMs` and returns those it replaces; or `"full"`,
   * changing nothing, if there are too many members, or too many groups that may be alive. */
  register(registrant: R, lease: string, now: Millis): readonly R[] | "full" {
    this.expire(now);
    const rivals = [...this.#entries.values()].filter((entry) =>
      conflict(entry.registrant, registrant)
    );
    if (this.#entries.size - rivals.length >= this.#maxMembers) return "full";
    const record = this.#openRecord(registrant.name);
    if (record === "full") return "full";

    for (const { registrant: { name } } of rivals) {
      this.#entries.delete(name);
      this.#recordOf(name)?.lose(name);
    }
    for (const lost of this.#lost.values()) {
      if (conflict(lost, registrant)) this.#lost.delete(lost.name);
    }
    for (const group of this.#groups.values()) {
      for (const lost of group.lost) if (hasTakenAddress(registrant, lost)) group.remove(lost);
    }
    record?.register(registrant);
    const replaced = rivals.flatMap((rival) => [...rival.replaced, rival.lease]);
    this.#entries.set(registrant.name, {
      registrant,
      registeredAt: now,
      lease,
      expiresAt: now + this.#leaseMs,
      replaced: replaced.slice(-MAX_REPLACED),
    });
    return rivals.map((rival) => rival.registrant);
  }

  /** Extends the lease to `now + leaseMs` if it is valid. */
  renew(name: string, lease: string, now: Millis): LeaseState<R> {
    this.expire(now);
    const entry = this.#entries.get(name);
    if (entry?.lease !== lease) return this.#fateOf(lease);
    entry.expiresAt = now + this.#leaseMs;
    this.#recordOf(name)?.renew(name);
    return { type: "valid", registrant: entry.registrant };
  }

  /** Takes in the view that a member of a group of programs is in. The member needs no lease: it may
   * have been replaced. Members report when their view changes, and with every renewal. */
  report(reporter: Pick<GroupProcess, "name" | "id">, view: ReportedView, now: Millis): void {
    this.expire(now);
    const record = this.#openRecord(reporter.name);
    // Without room for its group the reporter can't register either, and is told so then.
    if (record === "full") return;
    const group = groupNameOf(reporter.name);
    const members = view.members.filter(({ name }) => groupNameOf(name) === group);
    record?.report(reporter, { ...view, members });
  }

  /** Removes the member if the lease is valid. With its `id`, it is also removed if it is lost. */
  deregister(name: string, lease: string, now: Millis, id?: number): LeaseState<R> {
    this.expire(now);
    const entry = this.#entries.get(name);
    const record = this.#recordOf(name);
    if (entry?.lease === lease) {
      this.#entries.delete(name);
      record?.remove(entry.registrant);
      return { type: "valid", registrant: entry.registrant };
    }
    const lost = record?.lost.find((other) => other.name === name && other.id === id);
    if (lost?.id !== undefined) record?.remove(lost);
    return this.#fateOf(lease);
  }

  /** Removes members of a group of programs that are declared dead. One that is alive after all is
   * listed again when it registers. */
  forget(request: ForgetRequest, now: Millis): ForgetOutcome {
    this.expire(now);
    const record = this.#recordOf(request.name);
    if (record === undefined) return "unknown";
    const dead = record.lost.filter((process) => isMeant(process, request));
    const entry = this.#entries.get(request.name);
    if (entry !== undefined && this.#mayForget(entry, request, now)) {
      this.#entries.delete(request.name);
      dead.push(entry.registrant);
    }
    for (const process of dead) record.remove(process);
    if (dead.length > 0) return "forgotten";
    return entry !== undefined && request.by === "operator" ? "heard" : "unknown";
  }

  /** The members, in order of registration. */
  members(now: Millis): readonly Registration<R>[] {
    this.expire(now);
    return [...this.#entries.values()].map(({ registrant, registeredAt, expiresAt }) => ({
      registrant,
      registeredAt,
      heardAt: expiresAt - this.#leaseMs,
    }));
  }

  /** Those whose lease has expired, and whose place nobody has taken since. They may still be there. */
  get lost(): readonly GroupProcess[] {
    const inGroups = [...this.#groups.values()].flatMap(({ lost }) => lost);
    return [...inGroups.filter(({ isSuperseded }) => !isSuperseded), ...this.#lost.values()];
  }

  /** The processes of this group of programs that hold no lease but may be alive, superseded ones
   * included. Those that once registered have all the fields that they registered. */
  lostIn(group: string, now: Millis): readonly GroupProcess[] {
    this.expire(now);
    return this.#groups.get(group)?.lost ?? [];
  }

  /** How many processes `lostIn` lists for all groups together. */
  get lostInGroups(): number {
    return [...this.#groups.values()].reduce((count, { lost }) => count + lost.length, 0);
  }

  /** Whether a group of programs with this name has ever reported a view. */
  hasExisted(group: string): boolean {
    return this.#groups.get(group)?.hasExisted ?? false;
  }

  /** What a later registry must know of the groups of programs, as plain data. The passing of time
   * doesn't change it, and `renew` and `report` change only the part of the member's group. */
  get stored(): readonly StoredGroup[] {
    return [...this.#groups.keys()].flatMap((group) => this.storedOf(group) ?? []);
  }

  /** One group's part of that; null if it has none. */
  storedOf(group: string): StoredGroup | null {
    const record = this.#groups.get(group);
    return record === undefined || (record.isEmpty && !record.hasExisted) ? null : record.stored;
  }

  /** Removes members whose lease has expired, and returns them. */
  expire(now: Millis): readonly R[] {
    const expired: R[] = [];
    for (const [name, { registrant, expiresAt }] of this.#entries) {
      if (expiresAt > now) continue;
      this.#entries.delete(name);
      this.#lose(registrant);
      expired.push(registrant);
    }
    return expired;
  }

  #lose(registrant: R): void {
    const { name } = registrant;
    const record = this.#recordOf(name);
    if (record !== undefined) return record.lose(name);
    this.#lost.delete(name);
    this.#lost.set(name, registrant);
    if (this.#lost.size > this.#maxMembers) this.#lost.delete([...this.#lost.keys()][0]!);
  }

  /** Whether the request applies to a process that still holds its lease. */
  #mayForget({ registrant, expiresAt }: Entry<R>, request: ForgetRequest, now: Millis): boolean {
    if (request.by === "proof") return isMeant(registrant, request);
    const silentMs = now - (expiresAt - this.#leaseMs);
    return request.by === "operator" && silentMs > this.#leaseMs / 3 + RENEWAL_MS;
  }

  /** The record of this process's group, if it is a group of programs and has one. */
  #recordOf(name: string): GroupRecord | undefined {
    const group = groupNameOf(name);
    return group === null ? undefined : this.#groups.get(group);
  }

  /** The same, but adds a missing record. Only a group without processes may make room for it. */
  #openRecord(name: string): GroupRecord | undefined | "full" {
    const group = groupNameOf(name);
    if (group === null || this.#groups.has(group)) return this.#recordOf(name);
    if (this.#groups.size >= this.#maxMembers) {
      const ended = [...this.#groups].find(([, record]) => record.isEmpty);
      if (ended === undefined) return "full";
      this.#groups.delete(ended[0]);
    }
    const record = new GroupRecord({ name: group, processes: [], views: [], departed: [] });
    this.#groups.set(group, record);
    return record;
  }

  /** What became of an invalid lease. */
  #fateOf(lease: string): Exclude<LeaseState<R>, { type: "valid" }> {
    for (const { registrant, replaced } of this.#entries.values()) {
      if (replaced.includes(lease)) return { type: "replaced", by: registrant.name };
    }
    return { type: "unknown" };
  }
}

function conflict(a: Registrant, b: Registrant): boolean {
  return a.name === b.name || isSameAddress(a.udp, b.udp) || isSameAddress(a.control, b.control);
}

function isMeant(process: GroupProcess, request: ForgetRequest): boolean {
  if (request.by === "proof") return process.id === request.id && isSameProcess(process, request);
  return process.name === request.name && (request.by === "operator" || !!process.isSuperseded);
}
