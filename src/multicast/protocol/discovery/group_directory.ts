/**
 * A member's use of the manager's list: when to read it, which entries are contacts, and which are
 * proved dead.
 *
 * Members of a group with a title are listed as `TITLE/NAME`, and members of a chat by their names
 * alone.
 */

import { type Address, formatAddress } from "../../../base/address.ts";
import type { Millis } from "../../../base/process.ts";
import { CHAT_GROUP, isSameProcess, qualifyName } from "../../../manager/protocol/group_record.ts";
import type { LeaseHolder } from "../../../manager/protocol/lease_holder.ts";
import type { ForgetOutcome, ForgetRequest } from "../../../manager/protocol/registry.ts";
import type { View } from "../views/view.ts";
import { isProvenDead, type ListedProcess, type LocalKernel } from "./death_proof.ts";
import type { GroupList } from "./group_list.ts";
import type { NamedGroup } from "./named_group.ts";
import type { Contact } from "./named_group_events.ts";

/** The polling interval while the member is looking for its group. */
export const LIST_POLL_INTERVAL_MS = 500;

/**
 * How often the first member of a view polls the list, to detect another group with the same name
 * (split brain).
 */
const SPLIT_CHECK_INTERVAL_MS = 2000;

/**
 * Each `GroupList` repeats the known dead processes, as long as reads are at most this far apart.
 * After a longer gap, a new process may have reused a dead one's name and address unnoticed.
 */
const DEATH_RETENTION_MS = 5000;

const MAX_RECENT_DEATHS = 200;

/** A request to the manager. */
export type DirectoryCall =
  | { readonly type: "list" }
  | { readonly type: "forget"; readonly request: ForgetRequest };

export type DirectoryOutcome<Entry> = ManagerList<Entry> | ForgetOutcome;

/** A sequence of requests. The host resumes it with each outcome, or throws the failure into it. */
export type DirectoryTask<Result> = Generator<DirectoryCall, Result, unknown>;

interface ManagerList<Entry> {
  readonly members: readonly Entry[];
  readonly lost: readonly Entry[];
  readonly isComplete: boolean;
  readonly isManagerLocal: boolean;
  readonly receivedAt: Millis;
}

export type PollingGroup = Pick<NamedGroup, "isSearching" | "members">;

export interface GroupDirectoryOptions {
  readonly name: string;
  readonly title: string | undefined;
  readonly id: number;
  /** The advertised UDP address. */
  readonly udp: Address;
}

export class GroupDirectory<Entry extends ListedProcess> {
  readonly #options: GroupDirectoryOptions;
  readonly #kernel: LocalKernel<Entry>;
  #reportedView: Pick<View, "group" | "number"> | null = null;
  #recentDeaths: readonly Contact[] = [];
  #lastReadAt: Millis = -Infinity;

  /** The group's name at the manager. */
  readonly group: string;
  /** This member's name in the manager's list. */
  readonly listedName: string;

  constructor(options: GroupDirectoryOptions, kernel: LocalKernel<Entry>) {
    this.#options = options;
    this.#kernel = kernel;
    this.group = options.title ?? CHAT_GROUP;
    this.listedName = this.#qualifiedName(options.name);
  }

  /**
   * Returns the process that has this member's name at another address. Registering would replace
   * it, which is allowed only if it doesn't reply. This process may be listed too, if the reply to
   * its registration was lost.
   */
  findNameHolder<Member extends Entry>(members: readonly Member[]): Member | undefined {
    return members.find(({ name, id, udp }) =>
      name === this.listedName && id !== this.#options.id &&
      formatAddress(udp) !== formatAddress(this.#options.udp)
    );
  }

  /** Has the lease's requests report this view, unless they already do. */
  reportView(view: Omit<View, "joiners"> | null, lease: LeaseHolder): void {
    const lastView = this.#reportedView;
    if (view?.group === lastView?.group && view?.number === lastView?.number) return;
    this.#reportedView = view;
    if (view === null) return lease.reportView(null);
    const members = view.members.map(({ name, host, port, id }) => ({
      name: this.#qualifiedName(name),
      udp: { host, port },
      id,
    }));
    lease.reportView({ group: view.group, number: view.number, members });
  }

  /** Must run every `LIST_POLL_INTERVAL_MS`. Returns null if the group needs no list now. */
  *poll(lease: LeaseHolder, group: PollingGroup, now: Millis): DirectoryTask<GroupList | null> {
    yield* this.#reclaimName(lease);
    const isSplitCheckDue = group.members[0]?.id === this.#options.id &&
      now - this.#lastReadAt >= SPLIT_CHECK_INTERVAL_MS;
    return group.isSearching || isSplitCheckDue ? yield* this.read(lease) : null;
  }

  /**
   * Returns the possible members: first the registered ones, in order of registration, and then
   * those that the manager lists as lost.
   */
  *read({ groupHasExisted: hasExisted }: LeaseHolder): DirectoryTask<GroupList> {
    const list = (yield { type: "list" }) as ManagerList<Entry>;
    const { isComplete, isManagerLocal, receivedAt } = list;
    if (receivedAt - this.#lastReadAt > DEATH_RETENTION_MS) this.#recentDeaths = [];
    this.#lastReadAt = receivedAt;
    const entries = [...list.members, ...list.lost];
    const dead = entries.filter((entry) =>
      !this.#isSelf(entry) && isProvenDead(entry, isManagerLocal, this.#kernel)
    );
    yield* forgetDead(dead);
    const contacts = entries.filter((entry) => !dead.includes(entry))
      .map((entry) => this.#toContact(entry));
    return { contacts, isComplete, hasExisted, dead: this.#recordDeaths(dead, contacts) };
  }

  /** Returns whether the manager had listed any superseded process with this name. */
  *forgetSuperseded(name: string): DirectoryTask<boolean> {
    const request = { by: "replacement", name: this.#qualifiedName(name) } as const;
    return (yield { type: "forget", request }) === "forgotten";
  }

  /** Registers again if the process that took over this name is gone. */
  *#reclaimName(lease: LeaseHolder): DirectoryTask<void> {
    const { state } = lease;
    if (state.type !== "replaced" || state.by !== this.listedName) return;
    const { members } = (yield { type: "list" }) as ManagerList<Entry>;
    if (members.every(({ name }) => name !== this.listedName)) lease.reclaim();
  }

  #toContact(entry: ListedProcess): Contact {
    const { udp: { host, port }, id } = entry;
    const contact = {
      name: entry.name.slice(this.#qualifiedName("").length),
      host,
      port,
      ...(id !== undefined && { id }),
    };
    return entry.isSuperseded && !this.#isSelf(entry)
      ? { ...contact, isSuperseded: true }
      : contact;
  }

  #isSelf({ name, id }: ListedProcess): boolean {
    return name === this.listedName && id === this.#options.id;
  }

  /**
   * Adds `dead` to the known dead processes, and returns all of them. If IDs are missing, a contact
   * with the same name and address as a dead process is a newer process, and must not be reported
   * as dead.
   */
  #recordDeaths(dead: readonly ListedProcess[], contacts: readonly Contact[]): readonly Contact[] {
    const newDeaths = dead.map(({ name, udp, id }) => this.#toContact({ name, udp, id }));
    const allDeaths = [...this.#recentDeaths, ...newDeaths];
    const isSame = (a: Contact, b: Contact) =>
      isSameProcess({ name: a.name, udp: a, id: a.id }, { name: b.name, udp: b, id: b.id });
    this.#recentDeaths = allDeaths.filter((contact, i) =>
      allDeaths.findIndex((candidate) => isSame(contact, candidate)) === i &&
      !contacts.some((candidate) => isSame(contact, candidate))
    ).slice(-MAX_RECENT_DEATHS);
    return this.#recentDeaths;
  }

  #qualifiedName(name: string): string {
    return qualifyName(this.group, name);
  }
}

function* forgetDead(dead: readonly ListedProcess[]): DirectoryTask<void> {
  try {
    for (const { name, udp, id } of dead) {
      yield { type: "forget", request: { by: "proof", name, udp, id } };
    }
  } catch {
    // The processes are proved dead regardless, and the next read repeats the requests.
  }
}
