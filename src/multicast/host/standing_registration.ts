/**
 * A member of a standing group at the group manager: registered while it takes part, and reading who else
 * is.
 *
 * Members of a group with a title are registered as `TITLE/NAME`, those of a chat by their names alone.
 * Experiment peers may be registered with the same manager. A comparison server that finds a member
 * among them is told, on its control address, that it takes part in no run. The peers then go on without
 * it.
 *
 * @module
 */

import { type Address, formatAddress, isUnspecified } from "../../core/protocol/address.ts";
import {
  type ControlReply,
  type ControlRequest,
  decodeControlReply,
} from "../wire/control_messages.ts";
import type { LostMember, ProcessDetails } from "../wire/manager_messages.ts";
import { isProvenDead } from "./death_proof.ts";
import {
  askToForget,
  type MemberList,
  readList,
  Registration,
  type RegistrationState,
  retryWhileUnavailable,
} from "./manager_client.ts";
import { isOwnHost } from "../../core/host/own_addresses.ts";
import { ownIdentity } from "../../core/host/process_identity.ts";
import { resolveHost } from "../../core/host/resolve.ts";
import { isSameProcess } from "../protocol/group_record.ts";
import type { View } from "../protocol/views/view.ts";
import type { Door } from "../../core/host/door.ts";
import { connectTcp } from "../../core/host/tcp_client.ts";
import type { TcpConnection } from "../../core/host/tcp_connection.ts";
import { TcpServer } from "../../core/host/tcp_server.ts";
import type { Contact } from "../protocol/standing/standing_news.ts";

/** How often to read the list while it matters. */
const READ_EVERY_MS = 500;

/** How often the first member of a view reads the list, to find another group of the same name. */
const LOOK_AROUND_MS = 2000;

/** A death is repeated in each list while reads are at most this far apart. After a longer gap, a new
 * process may have used the name and address unnoticed. */
const DEATHS_KEPT_MS = 5000;

/** How many deaths are repeated: the latest. */
const MAX_DEATHS = 200;

/** Whoever is registered under the same name has answered by then, unless it has ended or is stopped. */
const ANSWERED_WITHIN_MS = 1000;

/** What separates a group's title from a member's name. Neither can contain it. */
const SEPARATOR = "/";

/** Who may be in the group. */
export interface GroupList {
  readonly contacts: readonly Contact[];
  /** Whether nobody else can be: a manager that was restarted doesn't know all members yet. */
  readonly isComplete: boolean;
  /** Whether a group of programs with this name had had a view before this process registered. */
  readonly hasExisted: boolean;
  /** The processes that this machine proves dead. They aren't among the contacts. Later lists repeat
   * them, because the manager forgets them at once. */
  readonly dead: readonly Contact[];
}

/** A member's registration. */
export interface StandingRegistrationOptions {
  readonly manager: Address;
  readonly door: Door | undefined;
  readonly name: string;
  readonly title: string | undefined;
  /** This process's ID in views. */
  readonly id: number;
  /** Where others send to. */
  readonly udp: Address;
  /** Whether that isn't an address that this process has bound itself: NAT, a proxy.
   *
   * @default {false} */
  readonly isAddressForwarded?: boolean | undefined;
  /** With a signal, a member of a group of programs waits for a manager that is unavailable, until the
   * signal aborts. */
  readonly signal?: AbortSignal | undefined;
  /** The host to listen on for comparison servers. */
  readonly controlHost: string;
  /** Called with a line about each problem. */
  readonly onTrouble: (reason: string) => void;
}

/** A member's entry in the manager's list. */
export class StandingRegistration {
  readonly #options: StandingRegistrationOptions;
  readonly #abort = new AbortController();
  #server!: TcpServer;
  #registration!: Registration;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #reading: Promise<void> = Promise.resolve();
  #isNamesakeTold = false;
  #reportedView: Pick<View, "group" | "number"> | null = null;
  #dead: readonly Contact[] = [];
  #readAt = -Infinity;

  /**
   * Registers.
   *
   * @throws {Error} in one line that names the address, if that fails; or that says that somebody else
   *   in the group has this name; or the signal's reason.
   */
  static async open(options: StandingRegistrationOptions): Promise<StandingRegistration> {
    const { title, signal, onTrouble } = options;
    const registration = new StandingRegistration(options);
    registration.#server = await TcpServer.listen(
      { host: options.controlHost, port: 0 },
      (connection) => registration.#refuse(connection),
      { deadlineMs: 10_000, door: options.door },
    );
    const retry = title === undefined ? undefined : signal && { signal, onTrouble };
    try {
      await retryWhileUnavailable(() => registration.#register(), retry);
    } catch (error) {
      await registration.#server.close();
      throw error;
    }
    return registration;
  }

  private constructor(options: StandingRegistrationOptions) {
    this.#options = options;
  }

  /** Who may be in the group: the registered members in order of registration, then the lost ones.
   *
   * @throws {Error} in one line that names the manager, if it doesn't answer. */
  async read(): Promise<GroupList> {
    const list = await this.#list(this.#abort.signal);
    if (performance.now() - this.#readAt > DEATHS_KEPT_MS) this.#dead = [];
    this.#readAt = performance.now();
    const { hasExisted } = this.#registration;
    const isComplete = list.knowsAll;
    if (this.#options.title === undefined) {
      // A chat may begin without its lost members.
      const contacts = list.members.map((member) => this.#contactOf(member));
      return { contacts, isComplete, hasExisted, dead: [] };
    }
    const entries = [...list.members, ...list.lost];
    const dead = await this.#findDead(entries);
    if (list.isForGroup) await this.#forgetDead(dead);
    const contacts = entries.filter((entry) => !dead.includes(entry))
      .map((entry) => this.#contactOf(entry));
    return { contacts, isComplete, hasExisted, dead: this.#noteDeaths(dead, contacts) };
  }

  /** Tells the manager which view this member is in; null if it is in none. Repeating a view costs
   * nothing. */
  report(view: Pick<View, "group" | "number" | "members"> | null): void {
    if (this.#options.title === undefined) return; // Chats merge, so the manager needn't know.
    const last = this.#reportedView;
    if (view?.group === last?.group && view?.number === last?.number) return;
    this.#reportedView = view;
    if (view === null) return this.#registration.report(null);
    const members = view.members.map(({ name, host, port, id }) => ({
      name: this.#listed(name),
      udp: { host, port },
      id,
    }));
    this.#registration.report({ group: view.group, number: view.number, members });
  }

  /** Makes the manager forget the superseded processes of this name. Returns whether it listed any.
   *
   * @throws {Error} as `read` does. */
  async forget(name: string): Promise<boolean> {
    const { manager, door } = this.#options;
    const { signal } = this.#abort;
    // Older managers list no superseded processes.
    if (!(await this.#list(signal)).isForGroup) return false;
    const request = { by: "replacement", name: this.#listed(name) } as const;
    return await askToForget(manager, request, { signal, door }) === "forgotten";
  }

  /** Rereads the list often while `isWanted` says so, and otherwise less often while `isFirst` says that
   * this is the first member of its view. */
  watch(
    isWanted: () => boolean,
    onList: (list: GroupList) => void,
    isFirst: () => boolean = () => false,
  ): void {
    const isDue = () =>
      isWanted() || (isFirst() && performance.now() - this.#readAt >= LOOK_AROUND_MS);
    this.#timer = setTimeout(() => {
      this.#reading = this.#poll(isDue, onList).then(() => {
        if (!this.#abort.signal.aborted) this.watch(isWanted, onList, isFirst);
      });
    }, READ_EVERY_MS);
  }

  /** Leaves the list. */
  async close(): Promise<void> {
    this.#abort.abort(new Error("closed here"));
    clearTimeout(this.#timer);
    await this.#reading;
    await this.#registration.close();
    await this.#server.close();
  }

  /** This group's part of the manager's list. */
  async #list(signal: AbortSignal | undefined): Promise<MemberList> {
    const { manager, door, title } = this.#options;
    const list = await readList(manager, { signal, door, group: title });
    const isOurs = ({ name }: LostMember) =>
      title === undefined ? !name.includes(SEPARATOR) : name.startsWith(this.#listed(""));
    return { ...list, members: list.members.filter(isOurs), lost: list.lost.filter(isOurs) };
  }

  #contactOf(entry: LostMember): Contact {
    const { udp: { host, port }, id } = entry;
    const contact = {
      name: entry.name.slice(this.#listed("").length),
      host,
      port,
      ...(id !== undefined && { id }),
    };
    return entry.isSuperseded && !this.#isOwn(entry) ? { ...contact, isSuperseded: true } : contact;
  }

  #isOwn({ name, id }: LostMember): boolean {
    return name === this.#listed(this.#options.name) && id === this.#options.id;
  }

  async #findDead(entries: readonly LostMember[]): Promise<LostMember[]> {
    const { host } = this.#options.manager;
    const isManagerLocal = isOwnHost(await resolveHost(host).catch(() => host));
    return entries.filter((entry) => !this.#isOwn(entry) && isProvenDead(entry, isManagerLocal));
  }

  async #forgetDead(dead: readonly LostMember[]): Promise<void> {
    const { manager, door } = this.#options;
    const { signal } = this.#abort;
    try {
      for (const { name, udp, id } of dead) {
        await askToForget(manager, { by: "proof", name, udp, id }, { signal, door });
      }
    } catch {
      // The proofs hold anyway, and the next read sends them again.
    }
  }

  /** Adds to the known deaths, and returns them. Without IDs, a contact with the same name and address
   * is a later process, which must not be mistaken for the dead one. */
  #noteDeaths(dead: readonly LostMember[], contacts: readonly Contact[]): readonly Contact[] {
    const added = dead.map(({ name, udp, id }) => this.#contactOf({ name, udp, id }));
    const all = [...this.#dead, ...added];
    const isSame = (a: Contact, b: Contact) =>
      isSameProcess({ name: a.name, udp: a, id: a.id }, { name: b.name, udp: b, id: b.id });
    this.#dead = all.filter((one, i) =>
      all.findIndex((other) => isSame(one, other)) === i &&
      !contacts.some((other) => isSame(one, other))
    ).slice(-MAX_DEATHS);
    return this.#dead;
  }

  /** Throws if somebody else in the group has this name: to register would put it off the list. */
  async #findNamesake({ members }: MemberList): Promise<void> {
    const { name, udp, door } = this.#options;
    const other = members.find((member) => member.name === this.#listed(name));
    if (other === undefined || formatAddress(other.udp) === formatAddress(udp)) return;
    if (await isInGroup(other.control, door)) {
      throw new Error(`${name} is already in the ${this.#noun}; choose another name`);
    }
  }

  /** A member's name in the manager's list. */
  #listed(name: string): string {
    const { title } = this.#options;
    return title === undefined ? name : `${title}${SEPARATOR}${name}`;
  }

  get #noun(): string {
    return this.#options.title === undefined ? "chat" : "group";
  }

  /** Refuses one request, whatever it is. */
  async #refuse(connection: TcpConnection): Promise<void> {
    const { name, onTrouble } = this.#options;
    for await (const request of connection) {
      const reason = `${name} is in a ${this.#noun}, and can't take part in a run`;
      await connection.send({ type: "refused", reason } satisfies ControlReply);
      // Only a namesake begins with this.
      const isNamesake = (request as { readonly type?: unknown } | null)?.type === "alive";
      if (!isNamesake || this.#isNamesakeTold) return;
      this.#isNamesakeTold = true;
      return onTrouble(`somebody else called ${name} tried to join, and was refused`);
    }
  }

  async #register(): Promise<void> {
    const { manager, door, name, title, udp, signal, onTrouble } = this.#options;
    const list = await this.#list(signal);
    await this.#findNamesake(list);
    const registrant = {
      name: this.#listed(name),
      udp,
      control: { host: udp.host, port: this.#server.address.port },
      region: null,
      lasting: true,
      ...(title === undefined ? {} : this.#details(list)),
    };
    this.#registration = await Registration.open(manager, registrant, {
      door,
      onState: (state) => this.#warn(state),
      onHidden: onTrouble,
    });
  }

  #details({ seenAt }: MemberList): ProcessDetails {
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
      // The registration notices too, and reports it.
    }
  }

  /** Registers again if the process that took this one's name has gone. */
  async #reclaimName(): Promise<void> {
    const listed = this.#listed(this.#options.name);
    const { state } = this.#registration;
    if (state.type !== "replaced" || state.by !== listed) return;
    const { members } = await this.#list(this.#abort.signal);
    if (members.every(({ name }) => name !== listed)) this.#registration.reclaim();
  }

  #warn(state: RegistrationState): void {
    const { name, onTrouble } = this.#options;
    if (state.type === "unreachable") onTrouble(`${state.reason}; trying again`);
    if (state.type === "replaced") {
      const who = state.by === this.#listed(name) ? `another ${name}` : state.by;
      onTrouble(`${who} has registered in place of this process`);
    }
  }
}

/** Whether a member of a group has this control address. */
async function isInGroup(control: Address, door: Door | undefined): Promise<boolean> {
  const timeoutMs = ANSWERED_WITHIN_MS;
  try {
    const connection = await connectTcp("process", control, {
      timeoutMs,
      door,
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
