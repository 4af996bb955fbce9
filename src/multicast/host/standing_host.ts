/**
 * A member of a standing group on a real socket and a real clock.
 *
 * @module
 */

import {
  type Address,
  formatAddress,
  isLoopback,
  isUnspecified,
} from "../../core/protocol/address.ts";
import type { Millis, Order } from "../../core/protocol/process.ts";
import { Random } from "../../core/protocol/random.ts";
import {
  largerDatagramBytes,
  loopbackDatagramBytes,
  PATH_DATAGRAM_BYTES,
} from "../../core/host/datagram_sizes.ts";
import type { DatagramHandler, DatagramSocket } from "../../core/host/datagram_socket.ts";
import type { Door } from "../../core/host/door.ts";
import { EmulatedSender } from "../../core/host/links/emulated_sender.ts";
import type { LinkSpec } from "../../core/host/links/link_spec.ts";
import { pause, waitAtMost } from "../../core/host/pause.ts";
import { resolveHost } from "../../core/host/resolve.ts";
import { WakeUpTimer } from "../../core/host/wake_up_timer.ts";
import { LOCAL_LIMITS } from "../protocol/limits.ts";
import type { StandingGroup } from "../protocol/standing/standing_group.ts";
import type {
  StandingGroupOptions,
  StandingOutbox,
} from "../protocol/standing/standing_options.ts";
import type { Contact, Leaver, Presence } from "../protocol/standing/standing_news.ts";
import type { GroupFigures } from "../protocol/views/group_figures.ts";
import type { Member, View } from "../protocol/views/view.ts";
import { MAX_MEMBER_HOST } from "../wire/view_messages.ts";
import { GroupNetwork, type GroupTraffic } from "./group_network.ts";
import { isVacant, Lifelines } from "./lifelines.ts";
import { usualAddress } from "./manager_client.ts";
import { StandingRegistration } from "./standing_registration.ts";
import { answerProbe, PROBE_BEGINS } from "../wire/probe_datagram.ts";

export type { Leaver, Presence };

/** A leaving member is gone after this time at the latest. */
const LEAVE_WITHIN_MS: Millis = 60_000;

/** How often to try whether anybody is at an address. */
const SEEK_EVERY_MS: Millis = 500;

/** A member of a static group. */
export interface ListedMember {
  readonly name: string;
  readonly address: Address;
}

/** Who may be in the group: a fixed list, the same for all, or whoever is registered. */
export type GroupSource =
  | {
    readonly kind: "static";
    readonly members: readonly ListedMember[];
    /** Where members that don't list this one should send, if not to its listed address. Port 0
     * means the socket's. */
    readonly advertise?: Address;
  }
  | {
    readonly kind: "manager";
    readonly manager: Address;
    /** Where others should send, if not to the socket's address. Port 0 means the socket's. */
    readonly advertise?: Address;
  };

/** What the host finds out for its group. */
export type Place = Pick<
  StandingGroupOptions,
  "self" | "kind" | "list" | "fragmentBytes" | "random" | "paths"
>;

/** How a process takes part. */
export interface StandingHostOptions<Group extends StandingGroup> {
  /** 1 to 64 characters, none of them a control character. */
  readonly name: string;
  readonly group: GroupSource;
  /** Distinguishes this group from others at the same manager, or with the same members. */
  readonly title?: string | undefined;
  readonly order: Order;
  /** What must be the same for all members, as words; whoever has others can't share a group with them. */
  readonly terms?: readonly string[];
  /** Where to receive (UDP). Defaults to its address in a static group's list, or any port of the
   * address from which the manager is reached. */
  readonly listen?: Address | undefined;
  /** The emulated link to each other member. */
  readonly link?: Partial<LinkSpec> | undefined;
  /** Lets in who may take part; everybody by default. */
  readonly door?: Door | undefined;
  /** Whether all members know datagrams beyond the usual size.
   *
   * @default {false} */
  readonly largerDatagrams?: boolean;
  readonly makeGroup: (place: Place, outbox: StandingOutbox, now: Millis) => Group;
  /** Whether others must be able to see that this process is still there.
   *
   * @default {false} */
  readonly isCareful?: boolean;
  /** Whether to declare an unreachable process of the same name dead, instead of waiting for it.
   *
   * @default {false} */
  readonly replace?: boolean | undefined;
  /** Aborts {@linkcode StandingHost.open} while it waits for the manager. */
  readonly signal?: AbortSignal | undefined;
  /** Called once it can receive. */
  readonly onListening?: (address: Address) => void;
  /** Called with a line about each problem. */
  readonly onTrouble: (reason: string) => void;
  /** Called once this process asks to be let in. */
  readonly onBegin?: (contacts: readonly Contact[], host: StandingHost<Group>) => void;
  /** Called at the end of each turn. */
  readonly onTurn?: (group: Group) => void;
  /** Takes in what may not be for today's groups; returns whether it wasn't. */
  readonly receiveOther?: (bytes: Uint8Array) => boolean;
}

/** A member of a group. */
export class StandingHost<Group extends StandingGroup> implements DatagramHandler {
  readonly #options: StandingHostOptions<Group>;
  readonly #left = Promise.withResolvers<void>();
  #socket!: DatagramSocket;
  #sender!: EmulatedSender;
  #network!: GroupNetwork;
  #group: Group | null = null;
  /** The latest view. */
  #view: View | null = null;
  readonly #lifelines: Lifelines;
  #registration: StandingRegistration | null = null;
  readonly #timer = new WakeUpTimer(() => this.endTurn());
  /** The names of those whose addresses are being tried, or were a moment ago. */
  readonly #sought = new Set<string>();
  /** The names of those who are there, though their ports refuse connections. */
  readonly #refusing = new Set<string>();
  readonly #closing = new AbortController();
  #closed: Promise<void> | undefined;
  #hasGroupExisted = false;
  #addressOf: (member: Member) => Address = (member) => member;

  /**
   * Opens the socket, registers if a manager keeps the group, and starts.
   *
   * @throws {Error} in one line that names the address, if that fails.
   * @throws {RangeError} The name isn't in the static group.
   */
  static async open<Group extends StandingGroup>(
    options: StandingHostOptions<Group>,
  ): Promise<StandingHost<Group>> {
    const host = new StandingHost(options);
    host.#socket = await host.#lifelines.open(await listenAddress(options), host);
    try {
      if (options.isCareful && !host.#lifelines.isListening) {
        const where = formatAddress(host.address);
        throw new Error(
          `Another program listens at ${where} on TCP, where members look for this one`,
        );
      }
      await host.#begin();
    } catch (error) {
      await host.close();
      throw error;
    }
    return host;
  }

  private constructor(options: StandingHostOptions<Group>) {
    this.#options = options;
    this.#lifelines = new Lifelines((member) => {
      this.#group?.end(member);
      this.#socket.scheduleTurn();
    }, options.door);
  }

  /** Where it receives. */
  get address(): Address {
    return this.#socket.address;
  }

  /** The protocol. Whoever changes something calls {@linkcode act} instead. */
  get group(): Readonly<Group> {
    return this.#group!;
  }

  /** Malformed datagrams received. */
  get malformed(): number {
    return this.#network.malformed;
  }

  /** Whether this group is known to have run before this process joined or bootstrapped it. */
  get hasGroupExisted(): boolean {
    return this.#hasGroupExisted;
  }

  /** Whether this process takes no more part. */
  get isClosed(): boolean {
    return this.#closed !== undefined;
  }

  /** Everybody in the group, in the order they came; then those known but not in it. */
  get who(): readonly Presence[] {
    const everybody = this.#group?.who(performance.now()) ?? [];
    return everybody.map(({ path, ...presence }) =>
      path === undefined ? presence : { ...presence, path: this.#network.sized(path) }
    );
  }

  /** How the group and this member's part in it are, in numbers. */
  get figures(): GroupFigures & GroupTraffic {
    return { ...this.#group!.figures, ...this.#socket.counts, malformed: this.malformed };
  }

  /** Does something with the group, which then goes on. */
  act<Result>(action: (group: Group) => Result): Result {
    const result = action(this.#group!);
    this.#socket.scheduleTurn();
    return result;
  }

  /** Sends a datagram that isn't the group's. */
  send(to: Address, datagram: Uint8Array): void {
    this.#sender.send(to, datagram);
  }

  /** Counts a datagram that made no sense. */
  refuse(): void {
    this.#network.malformed++;
  }

  /** Says goodbye. Resolves when the others can go on without it, or after a bounded time. The
   * sockets stay open until {@linkcode close}. */
  async leave(): Promise<void> {
    if (this.#closed !== undefined || this.#group === null) return;
    this.act((group) => group.leave());
    // The last words may still be on an emulated network: without them others would wait long.
    const gone = this.#left.promise.then(() => this.#sender.drained());
    await waitAtMost(LEAVE_WITHIN_MS, gone);
  }

  /** Closes now. */
  close(): Promise<void> {
    return this.#closed ??= this.#close();
  }

  // --- DatagramHandler

  receive(bytes: Uint8Array, from: Deno.NetAddr): void {
    // The others send larger datagrams only after an answer to a probe of that size. The small probes
    // that this process sends to itself get none: their pacing slows members on a busy machine.
    const isLarge = bytes.length > this.#socket.roomIn(PATH_DATAGRAM_BYTES);
    const answer = isLarge && bytes[0] === PROBE_BEGINS ? answerProbe(bytes) : null;
    if (answer !== null) return this.#socket.send(answer, from);
    if (this.#group === null || this.#options.receiveOther?.(bytes)) return;
    this.#network.receive(bytes, this.#group, performance.now());
  }

  endTurn(): void {
    const group = this.#group;
    if (group === null || this.#closed !== undefined) return;
    const now = performance.now();
    group.tick(now);
    if (group.left) this.#left.resolve();
    this.#watch(group);
    this.#seek(group, now);
    this.#options.onTurn?.(group);
    this.#schedule(group.deadline);
  }

  async #begin(): Promise<void> {
    const { group: source, name, link, onListening, listen } = this.#options;
    const { address } = this;
    const id = drawNumber();
    this.#sender = new EmulatedSender(this.#socket, link ?? {}, id);
    onListening?.(address);
    if (source.kind === "manager") return await this.#register(id, source);
    const contacts = source.members.map(({ name, address }) => ({ name, ...address }));
    const own = contacts.find((contact) => contact.name === name)!;
    // If it only says where to listen, others reach it at the address in their list.
    const isElsewhere = listen !== undefined && !isUnspecified(address.host);
    const reachedAt = source.advertise === undefined
      ? isElsewhere ? address : own
      : advertised(source.advertise, address);
    await this.#join({ name, ...reachedAt, id, life: 0 }, "static", contacts);
  }

  /** Registers, and takes this member's public address from the list. */
  async #register(id: number, source: GroupSource & { kind: "manager" }): Promise<void> {
    const { name, title, door, onTrouble } = this.#options;
    const registration = await StandingRegistration.open({
      ...{ manager: source.manager, door, name, title, onTrouble },
      id,
      udp: advertised(source.advertise, this.address),
      isAddressForwarded: source.advertise !== undefined,
      controlHost: this.address.host,
    });
    this.#registration = registration;
    const list = await registration.read();
    const own = list.contacts.find((contact) => contact.name === name) ??
      { name, ...this.address };
    const host = own.host.length <= MAX_MEMBER_HOST ? own.host : await resolveHost(own.host);
    await this.#join({ ...own, host, id, life: 0 }, "open", list.contacts, list.isComplete);
    registration.watch(() => this.#group?.isSeeking ?? false, ({ contacts, isComplete }) => {
      this.act((group) => group.meet(contacts, isComplete));
    });
  }

  async #join(
    self: Member,
    kind: "static" | "open",
    contacts: readonly Contact[],
    isComplete = true,
  ): Promise<void> {
    const { title, terms = [], order, door, largerDatagrams = false, link, makeGroup } =
      this.#options;
    const listed = new Map(
      kind === "static" ? contacts.map((contact) => [contact.name, contact]) : [],
    );
    // Each place may write the addresses differently, so this member's own list decides.
    const addressOf = (member: Member): Address => listed.get(member.name) ?? member;
    // Only processes on this machine reach a loopback address.
    const isLocal = largerDatagrams && link === undefined && isLoopback(self.host);
    const roomIn = (bytes: number) => this.#socket.roomIn(bytes);
    const datagramBytes = roomIn(
      isLocal ? await loopbackDatagramBytes((door?.seal ?? null) !== null) : PATH_DATAGRAM_BYTES,
    );
    const larger = largerDatagrams && !isLocal ? largerDatagramBytes(self.host).map(roomIn) : [];
    const network = new GroupNetwork({
      order,
      maxDatagramBytes: datagramBytes,
      send: (to, datagram, isForAll) => {
        this.#sender.send(addressOf(to), datagram, isForAll);
      },
    });
    this.#network = network;
    this.#addressOf = addressOf;
    const place: Place = {
      self,
      kind,
      // No name of a member contains a slash.
      list: listNumber([
        ...listed.keys(),
        ...[title ?? [], ...terms].flat().map((word) => `/${word}`),
      ]),
      fragmentBytes: network.fragmentBytes,
      random: new Random([self.id, drawNumber()]),
      paths: {
        ...{ datagramBytes, largerDatagrams: larger },
        ...(isLocal ? { isLocal, limits: LOCAL_LIMITS } : {}),
      },
    };
    this.#group = makeGroup(place, {
      open: (...channel) => network.open(...channel),
      close: (run) => network.close(run),
      tell: (to, message) => network.tell(to, message),
    }, performance.now());
    this.act((group) => group.meet(contacts, isComplete));
    this.#options.onBegin?.(contacts, this);
  }

  /** Keeps connections to other members of the view, so that a death shows at once. */
  #watch({ view, self }: StandingGroup): void {
    if (view === this.#view) return;
    this.#view = view;
    if (view === null) return this.#lifelines.rest();
    const members = view.members.map((member) => {
      const { host, port } = this.#addressOf(member);
      return { ...member, host, port };
    });
    this.#lifelines.watch(view.group, self, members);
  }

  /** Finds out whether anybody is where the group doubts it. */
  #seek(group: Group, now: Millis): void {
    for (const contact of group.doubted(now)) {
      if (this.#sought.has(contact.name)) continue;
      this.#sought.add(contact.name);
      void this.#visit(contact);
    }
  }

  async #visit(contact: Contact): Promise<void> {
    const { signal } = this.#closing;
    if (await isVacant(contact, signal) && await this.#isGone(contact)) {
      this.act((group) => group.vacate(contact, performance.now()));
    }
    await pause(SEEK_EVERY_MS, signal);
    this.#sought.delete(contact.name);
  }

  /** Whether it has ended, if its port refuses connections: a firewall may do that too. */
  async #isGone(contact: Contact): Promise<boolean> {
    if (this.#registration === null || this.#group!.view !== null) return true;
    try {
      if (await this.#registration.hasLost(contact)) return true;
    } catch {
      return false; // The registration reports it.
    }
    if (!this.#refusing.has(contact.name)) {
      this.#refusing.add(contact.name);
      const where = formatAddress(contact);
      this.#options.onTrouble(
        `${contact.name} is at the manager, but ${where} refuses connections: look for a firewall`,
      );
    }
    return false;
  }

  #schedule(at: Millis): void {
    const now = performance.now();
    if (at <= now) this.#socket.scheduleTurn();
    else this.#timer.set(at, now);
  }

  async #close(): Promise<void> {
    this.#timer.stop();
    this.#closing.abort();
    this.#left.resolve();
    this.#group?.abandon();
    this.#sender?.close();
    await Promise.all([this.#registration?.close(), this.#lifelines.close()]);
    await this.#socket.close();
  }
}

/** Where to receive.
 *
 * @throws {RangeError} The name isn't in the static group. */
async function listenAddress(
  { name, group, listen, door }: Pick<
    StandingHostOptions<StandingGroup>,
    "name" | "group" | "listen" | "door"
  >,
): Promise<Address> {
  if (group.kind === "manager") return listen ?? await usualAddress(group.manager, { door });
  const own = group.members.find((member) => member.name === name);
  if (own === undefined) throw new RangeError(`${name} is not among the members`);
  return listen ?? own.address;
}

function advertised(advertise: Address | undefined, own: Address): Address {
  if (advertise === undefined) return own;
  return advertise.port === 0 ? { host: advertise.host, port: own.port } : advertise;
}

/** The number of a list: 24 bits, and the same for the same names in any order. Addresses are left out:
 * each place may write them differently. */
function listNumber(names: readonly string[]): number {
  return (hashOf(names) >>> 8) || 1;
}

/** FNV-1a. */
export function hashOf(names: readonly string[]): number {
  let hash = 0x811c9dc5;
  for (const byte of new TextEncoder().encode(names.toSorted().join("\0"))) {
    hash = Math.imul(hash ^ byte, 0x01000193);
  }
  return (hash >>> 0) || 1;
}

/** 1 to 2^32 - 1. */
function drawNumber(): number {
  return crypto.getRandomValues(new Uint32Array(1))[0]! || 1;
}
