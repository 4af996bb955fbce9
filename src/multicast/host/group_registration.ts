/**
 * Keeps a member of a named group registered with the manager, and reads the list of other members.
 *
 * Members of a group with a title are registered as `TITLE/NAME`, and members of a chat by their
 * names alone. Experiment peers may use the same manager. A member refuses any run that a
 * comparison server starts on its control address, and the peers then continue without it.
 */

import { type Address, formatAddress, isUnspecified } from "../../base/address.ts";
import {
  fetchMemberList,
  type MemberList,
  Registration,
  type RegistrationState,
  retryWhileUnavailable,
  sendForgetRequest,
} from "../../manager/host/manager_client.ts";
import { isSameProcess } from "../../manager/protocol/group_record.ts";
import type { LostMember, ProcessDetails } from "../../manager/wire/manager_messages.ts";
import type { Authenticator } from "../../net/authenticator.ts";
import { isOwnHost } from "../../net/own_addresses.ts";
import { resolveHost } from "../../net/resolve.ts";
import { connectTcp } from "../../net/tcp_client.ts";
import type { TcpConnection } from "../../net/tcp_connection.ts";
import { TcpServer } from "../../net/tcp_server.ts";
import { ownIdentity } from "../../os/process_identity.ts";
import type { Contact } from "../protocol/discovery/named_group_events.ts";
import type { View } from "../protocol/views/view.ts";
import {
  type ControlReply,
  type ControlRequest,
  decodeControlReply,
} from "../wire/control_messages.ts";
import { isProvenDead } from "./death_proof.ts";

/** The polling interval while the member is looking for its group. */
const POLL_INTERVAL_MS = 500;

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

/**
 * If a process that is registered under the same name doesn't reply within this time, it is assumed
 * to have exited or to be paused.
 */
const CONFLICT_CHECK_TIMEOUT_MS = 1000;

/** Separates a group's title from a member's name. Neither can contain it. */
const SEPARATOR = "/";

/** The possible members of a group. */
export interface GroupList {
  readonly contacts: readonly Contact[];
  /**
   * Whether the list is complete. A manager that has just restarted doesn't know all members yet.
   */
  readonly isComplete: boolean;
  /** Whether a program group with this name had installed a view before this process registered. */
  readonly hasExisted: boolean;
  /**
   * The processes that the local kernel has proved dead. They aren't in `contacts`. Later lists
   * repeat them, because the manager forgets them immediately.
   */
  readonly dead: readonly Contact[];
}

export interface GroupRegistrationOptions {
  readonly manager: Address;
  readonly authenticator: Authenticator | undefined;
  readonly name: string;
  readonly title: string | undefined;
  /** This process's ID in views. */
  readonly id: number;
  /** The advertised UDP address. */
  readonly udp: Address;
  /**
   * Whether `udp` belongs to a NAT router or proxy rather than to this process's socket.
   *
   * @default {false}
   */
  readonly isAddressForwarded?: boolean | undefined;
  /**
   * If a signal is given, a member of a program group waits for an unavailable manager until the
   * signal aborts.
   */
  readonly signal?: AbortSignal | undefined;
  /** The host to listen on for comparison servers. */
  readonly controlHost: string;
  readonly onWarning: (reason: string) => void;
}

/** A member's entry in the manager's list. */
export class GroupRegistration {
  readonly #options: GroupRegistrationOptions;
  readonly #abortController = new AbortController();
  #server!: TcpServer;
  #registration!: Registration;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #pendingPoll: Promise<void> = Promise.resolve();
  #hasWarnedOfConflict = false;
  #reportedView: Pick<View, "group" | "number"> | null = null;
  #recentDeaths: readonly Contact[] = [];
  #lastReadAt = -Infinity;

  /**
   * Registers the member.
   *
   * @throws {Error} with a one-line message, if that fails or another member has this name; or the
   * signal's reason.
   */
  static async open(options: GroupRegistrationOptions): Promise<GroupRegistration> {
    const { title, signal, onWarning } = options;
    const registration = new GroupRegistration(options);
    registration.#server = await TcpServer.listen(
      { host: options.controlHost, port: 0 },
      (connection) => registration.#refuseRequest(connection),
      { deadlineMs: 10_000, authenticator: options.authenticator },
    );
    const retryOptions = title === undefined ? undefined : signal && { signal, onWarning };
    try {
      await retryWhileUnavailable(() => registration.#register(), retryOptions);
    } catch (error) {
      await registration.#server.close();
      throw error;
    }
    return registration;
  }

  private constructor(options: GroupRegistrationOptions) {
    this.#options = options;
  }

  /**
   * Returns the possible members: first the registered ones, in order of registration, and then
   * those that the manager lists as lost.
   *
   * @throws {Error} with a one-line message that names the manager, if the manager doesn't reply.
   */
  async read(): Promise<GroupList> {
    const list = await this.#fetchList(this.#abortController.signal);
    if (performance.now() - this.#lastReadAt > DEATH_RETENTION_MS) this.#recentDeaths = [];
    this.#lastReadAt = performance.now();
    const { groupHasExisted } = this.#registration;
    const isComplete = list.isComplete;
    if (this.#options.title === undefined) {
      // A chat may start without its lost members.
      const contacts = list.members.map((member) => this.#toContact(member));
      return { contacts, isComplete, hasExisted: groupHasExisted, dead: [] };
    }
    const entries = [...list.members, ...list.lost];
    const dead = await this.#findDead(entries);
    if (list.isForGroup) await this.#forgetDead(dead);
    const contacts = entries.filter((entry) => !dead.includes(entry))
      .map((entry) => this.#toContact(entry));
    return {
      contacts,
      isComplete,
      hasExisted: groupHasExisted,
      dead: this.#recordDeaths(dead, contacts),
    };
  }

  /**
   * Reports this member's view to the manager; null means that it is in no view. Repeated calls
   * with the same view do nothing.
   */
  reportView(view: Pick<View, "group" | "number" | "members"> | null): void {
    if (this.#options.title === undefined) return; // Split chats merge again, so the manager doesn't need their views.
    const lastView = this.#reportedView;
    if (view?.group === lastView?.group && view?.number === lastView?.number) return;
    this.#reportedView = view;
    if (view === null) return this.#registration.reportView(null);
    const members = view.members.map(({ name, host, port, id }) => ({
      name: this.#qualifiedName(name),
      udp: { host, port },
      id,
    }));
    this.#registration.reportView({ group: view.group, number: view.number, members });
  }

  /**
   * Makes the manager forget the superseded processes with this name. Returns whether the manager
   * had listed any.
   *
   * @throws {Error} like `read`.
   */
  async forget(name: string): Promise<boolean> {
    const { manager, authenticator } = this.#options;
    const { signal } = this.#abortController;
    // Older managers list no superseded processes.
    if (!(await this.#fetchList(signal)).isForGroup) return false;
    const request = { by: "replacement", name: this.#qualifiedName(name) } as const;
    return await sendForgetRequest(manager, request, { signal, authenticator }) === "forgotten";
  }

  /**
   * Polls the list: frequently while `isSeekingGroup()` is true, and less frequently while
   * `isFirstMember()` says that this process is the first member of its view.
   */
  watch(
    isSeekingGroup: () => boolean,
    onList: (list: GroupList) => void,
    isFirstMember: () => boolean = () => false,
  ): void {
    const isDue = () =>
      isSeekingGroup() ||
      (isFirstMember() && performance.now() - this.#lastReadAt >= SPLIT_CHECK_INTERVAL_MS);
    this.#timer = setTimeout(() => {
      this.#pendingPoll = this.#poll(isDue, onList).then(() => {
        if (!this.#abortController.signal.aborted) {
          this.watch(isSeekingGroup, onList, isFirstMember);
        }
      });
    }, POLL_INTERVAL_MS);
  }

  async close(): Promise<void> {
    this.#abortController.abort(new Error("closed here"));
    clearTimeout(this.#timer);
    await this.#pendingPoll;
    await this.#registration.close();
    await this.#server.close();
  }

  /** Reads this group's part of the manager's list. */
  async #fetchList(signal: AbortSignal | undefined): Promise<MemberList> {
    const { manager, authenticator, title } = this.#options;
    const list = await fetchMemberList(manager, { signal, authenticator, group: title });
    const isInOurGroup = ({ name }: LostMember) =>
      title === undefined ? !name.includes(SEPARATOR) : name.startsWith(this.#qualifiedName(""));
    return {
      ...list,
      members: list.members.filter(isInOurGroup),
      lost: list.lost.filter(isInOurGroup),
    };
  }

  #toContact(entry: LostMember): Contact {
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

  #isSelf({ name, id }: LostMember): boolean {
    return name === this.#qualifiedName(this.#options.name) && id === this.#options.id;
  }

  async #findDead(entries: readonly LostMember[]): Promise<LostMember[]> {
    const { host } = this.#options.manager;
    const isManagerLocal = isOwnHost(await resolveHost(host).catch(() => host));
    return entries.filter((entry) => !this.#isSelf(entry) && isProvenDead(entry, isManagerLocal));
  }

  async #forgetDead(dead: readonly LostMember[]): Promise<void> {
    const { manager, authenticator } = this.#options;
    const { signal } = this.#abortController;
    try {
      for (const { name, udp, id } of dead) {
        await sendForgetRequest(manager, { by: "proof", name, udp, id }, { signal, authenticator });
      }
    } catch {
      // The processes are proved dead regardless, and the next read repeats the requests.
    }
  }

  /**
   * Adds `dead` to the known dead processes, and returns all of them. If IDs are missing, a contact
   * with the same name and address as a dead process is a newer process, and must not be reported
   * as dead.
   */
  #recordDeaths(dead: readonly LostMember[], contacts: readonly Contact[]): readonly Contact[] {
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

  /**
   * Throws if a live member already has this name, since registering would replace that member in
   * the list.
   */
  async #checkNameConflict({ members }: MemberList): Promise<void> {
    const { name, udp, authenticator } = this.#options;
    const sameNameMember = members.find((member) => member.name === this.#qualifiedName(name));
    if (sameNameMember === undefined || formatAddress(sameNameMember.udp) === formatAddress(udp)) {
      return;
    }
    if (await isLiveMember(sameNameMember.control, authenticator)) {
      throw new Error(`${name} is already in the ${this.#groupNoun}; choose another name`);
    }
  }

  /** Returns a member's name in the manager's list. */
  #qualifiedName(name: string): string {
    const { title } = this.#options;
    return title === undefined ? name : `${title}${SEPARATOR}${name}`;
  }

  get #groupNoun(): string {
    return this.#options.title === undefined ? "chat" : "group";
  }

  /** Refuses any request on the control port. */
  async #refuseRequest(connection: TcpConnection): Promise<void> {
    const { name, onWarning } = this.#options;
    for await (const request of connection) {
      const reason = `${name} is in a ${this.#groupNoun}, and can't take part in a run`;
      await connection.send({ type: "refused", reason } satisfies ControlReply);
      // Only a process that is checking for a name conflict sends "alive" as its first request.
      const isConflictCheck = (request as { readonly type?: unknown } | null)?.type === "alive";
      if (!isConflictCheck || this.#hasWarnedOfConflict) return;
      this.#hasWarnedOfConflict = true;
      return onWarning(`another process called ${name} tried to join, and was refused`);
    }
  }

  async #register(): Promise<void> {
    const { manager, authenticator, name, title, udp, signal, onWarning } = this.#options;
    const list = await this.#fetchList(signal);
    await this.#checkNameConflict(list);
    const registrant = {
      name: this.#qualifiedName(name),
      udp,
      control: { host: udp.host, port: this.#server.address.port },
      region: null,
      lasting: true,
      ...(title === undefined ? {} : this.#buildProcessDetails(list)),
    };
    this.#registration = await Registration.open(manager, registrant, {
      authenticator,
      onState: (state) => this.#warnAboutState(state),
      onUnreachable: onWarning,
    });
  }

  #buildProcessDetails({ seenAt }: MemberList): ProcessDetails {
    const { id, udp, isAddressForwarded = false } = this.#options;
    // The manager fills in the host that it sees, which may be a NAT router's.
    const isBehindNat = isUnspecified(udp.host) && seenAt !== undefined && !isOwnHost(seenAt);
    const identity = ownIdentity() ?? undefined;
    return { id, isAddressForwarded: isAddressForwarded || isBehindNat, identity };
  }

  async #poll(isDue: () => boolean, onList: (list: GroupList) => void): Promise<void> {
    try {
      await this.#reclaimName();
      if (isDue()) onList(await this.read());
    } catch {
      // `#registration` also notices the failure, and reports it.
    }
  }

  /** Registers again if the process that took over this name is gone. */
  async #reclaimName(): Promise<void> {
    const qualifiedName = this.#qualifiedName(this.#options.name);
    const { state } = this.#registration;
    if (state.type !== "replaced" || state.by !== qualifiedName) return;
    const { members } = await this.#fetchList(this.#abortController.signal);
    if (members.every(({ name }) => name !== qualifiedName)) this.#registration.reclaim();
  }

  #warnAboutState(state: RegistrationState): void {
    const { name, onWarning } = this.#options;
    if (state.type === "unreachable") onWarning(`${state.reason}; trying again`);
    if (state.type === "replaced") {
      const replacement = state.by === this.#qualifiedName(name) ? `another ${name}` : state.by;
      onWarning(`${replacement} has registered in place of this process`);
    }
  }
}

/** Returns whether a live group member has this control address. */
async function isLiveMember(
  control: Address,
  authenticator: Authenticator | undefined,
): Promise<boolean> {
  const timeoutMs = CONFLICT_CHECK_TIMEOUT_MS;
  try {
    const connection = await connectTcp("process", control, {
      timeoutMs,
      authenticator,
      deadlineMs: timeoutMs,
    });
    try {
      void connection.send({ type: "alive" } satisfies ControlRequest);
      return decodeControlReply(await connection.receive()).type === "refused";
    } finally {
      connection.close();
    }
  } catch {
    return false;
  }
}
