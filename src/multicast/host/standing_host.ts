/**
 * A member of a standing group on a real socket and a real clock.
 *
 * @module
 */

import { type Address, formatAddress, isLoopback, unmapHost } from "../../core/protocol/address.ts";
import { fnv1a } from "../../core/protocol/fnv.ts";
import type { Millis, Order } from "../../core/protocol/process.ts";
import { Random } from "../../core/protocol/random.ts";
import {
  largerDatagramBytes,
  loopbackDatagramBytes,
  PATH_DATAGRAM_BYTES,
} from "../../core/host/datagram_sizes.ts";
import type { DatagramHandler, DatagramSocket } from "../../core/host/datagram_socket.ts";
import { EmulatedSender } from "../../core/host/links/emulated_sender.ts";
import type { LinkSpec } from "../../core/host/links/link_spec.ts";
import { pause, waitAtMost } from "../../core/host/pause.ts";
import { resolveHost } from "../../core/host/resolve.ts";
import { WakeUpTimer } from "../../core/host/wake_up_timer.ts";
import { MAX_GROUP_SIZE } from "../protocol/frame.ts";
import { LOCAL_LIMITS } from "../protocol/limits.ts";
import { GroupNumbers } from "../protocol/standing/group_numbers.ts";
import { MemberRoutes } from "../protocol/standing/member_routes.ts";
import type { StandingGroup } from "../protocol/standing/standing_group.ts";
import type {
  StandingGroupOptions,
  StandingOutbox,
} from "../protocol/standing/standing_options.ts";
import type { Contact, Leaver, Presence } from "../protocol/standing/standing_news.ts";
import type { GroupFigures } from "../protocol/views/group_figures.ts";
import type { Member, View } from "../protocol/views/view.ts";
import type { ViewMessage } from "../protocol/views/view_messages.ts";
import { decodeMemberRequest, type MemberReply } from "../wire/member_requests.ts";
import { answerProbe, PROBE_BEGINS } from "../wire/probe_datagram.ts";
import { encodeViewMessage, MAX_MEMBER_HOST } from "../wire/view_messages.ts";
import { DeathNotices } from "./death_notices.ts";
import { GroupNetwork, type GroupTraffic } from "./group_network.ts";
import { Lifelines } from "./lifelines.ts";
import { type Retry, retryWhileUnavailable } from "./manager_client.ts";
import {
  type AddressOptions,
  advertisedAddress,
  type GroupSource,
  isAddressForwarded,
  isBound,
  type ListedMember,
  listenAddress,
} from "./member_address.ts";
import { answerRequest } from "./member_server.ts";
import { type GroupList, StandingRegistration } from "./standing_registration.ts";

export type { GroupSource, Leaver, ListedMember, Presence };

/** A leaving member gives up after this time, not counting a state transfer that it must finish. */
const LEAVE_WITHIN_MS: Millis = 60_000;

/** How often a leaving member checks for such a transfer. */
const LEAVE_CHECK_MS: Millis = 1000;

/** How often a joiner with `replace` checks whether it waits for its predecessor. */
const REPLACE_EVERY_MS: Millis = 250;

/** How many others a careful member watches. The last survivor on a machine goes on only with proof
 * about all the others. */
const CAREFULLY_WATCHED = 15;

/** What the host finds out for its group. */
export type Place = Pick<
  StandingGroupOptions,
  "self" | "kind" | "list" | "fragmentBytes" | "random" | "paths" | "terms" | "isAddressForwarded"
>;

/** How a process takes part. */
export interface StandingHostOptions<Group extends StandingGroup> extends AddressOptions {
  /** Distinguishes this group from others at the same manager, or with the same members. */
  readonly title?: string | undefined;
  readonly order: Order;
  /** What must be the same for all members, as words; whoever has others can't share a group with them. */
  readonly terms?: readonly string[];
  /** The emulated link to each other member. */
  readonly link?: Partial<LinkSpec> | undefined;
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
  /** How many messages of the group's sequence this member has, for `member status`. */
  readonly positionOf?: (group: Group) => number;
  /** Called once it can receive. */
  readonly onListening?: (address: Address) => void;
  /** Called with a line about each problem. */
  readonly onTrouble: (reason: string) => void;
  /** Called once this process asks to be let in. */
  readonly onBegin?: (contacts: readonly Contact[], host: StandingHost<Group>) => void;
  /** Called when a process that was waiting together with this one starts the group, with an empty state. */
  readonly onFellowBootstrap?: () => void;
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
  readonly #id = drawNumber();
  /** The hash of the title and the terms. */
  readonly #terms: number;
  /** The others who may be in the group. */
  #contacts: readonly Contact[] = [];
  readonly #notices: DeathNotices;
  #routes!: MemberRoutes;
  /** The source of the datagram that is being received. */
  #source!: Deno.NetAddr;
  #replacing: Promise<void> | undefined;
  readonly #closing = new AbortController();
  #closed: Promise<void> | undefined;
  #hasGroupExisted = false;
  /** The `id` of each process that has asked to join while this one was in no group yet. */
  readonly #fellowJoiners = new Set<number>();
  /** The one of them that has started the group; 0 for none. */
  #founder = 0;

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
    const address = await listenAddress(options, host.#retry);
    host.#socket = await host.#lifelines.open(address, host);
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
    const { door, isCareful } = options;
    this.#terms = hashOf(termWords(options));
    this.#notices = new DeathNotices({ terms: this.#terms, door, signal: this.#closing.signal });
    this.#lifelines = new Lifelines({
      onSuspect: (member) => this.act((group) => group.suspect(member)),
      onExit: (member) => this.act((group) => group.end(member)),
      answer: (request) => this.#answer(request),
      door,
      ...(isCareful && { watchedCount: CAREFULLY_WATCHED }),
    });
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

  /** Says goodbye. Resolves when the others can go on without it, or after a bounded time; then the
   * group's `leaveFailure` says what was lost. A joiner's state transfer may take as long as it needs.
   * The sockets stay open until {@linkcode close}. */
  async leave(): Promise<void> {
    const group = this.#group;
    if (this.#closed !== undefined || group === null) return;
    this.act(() => group.leave());
    let isGone = false;
    // The last words may still be on an emulated network: without them others would wait long.
    const gone = this.#left.promise.then(() => this.#sender.drained()).then(() => isGone = true);
    let giveUpAt = performance.now() + LEAVE_WITHIN_MS;
    while (!isGone && performance.now() < giveUpAt) {
      await waitAtMost(LEAVE_CHECK_MS, gone);
      if (group.isHandingOver) giveUpAt = performance.now() + LEAVE_WITHIN_MS;
    }
    if (!group.left) group.abandon();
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
    this.#source = from;
    this.#network.receive(bytes, this.#group, performance.now());
  }

  endTurn(): void {
    const group = this.#group;
    if (group === null || this.#closed !== undefined) return;
    const now = performance.now();
    group.tick(now);
    if (group.left) this.#left.resolve();
    this.#watch(group);
    this.#options.onTurn?.(group);
    this.#schedule(group.deadline);
  }

  /** How to wait for a manager that is down. A chat doesn't: its user would rather hear at once. */
  get #retry(): Retry | undefined {
    const { title, signal, onTrouble } = this.#options;
    return title === undefined ? undefined : signal && { signal, onTrouble };
  }

  async #begin(): Promise<void> {
    const { group: source, name, link, onListening, replace } = this.#options;
    this.#sender = new EmulatedSender(this.#socket, link ?? {}, this.#id);
    onListening?.(this.address);
    if (source.kind === "manager") await this.#register(source.manager);
    else {
      const contacts = source.members.map(({ name, address }) => ({ name, ...address }));
      const self = {
        name,
        ...advertisedAddress(this.#options, this.address),
        id: this.#id,
        life: 0,
      };
      const list = { contacts, isComplete: true, hasExisted: false, dead: [] };
      await this.#join(self, "static", list, isAddressForwarded(this.#options, this.address));
    }
    if (replace) this.#replacing = this.#replacePredecessor();
  }

  /** Registers, and takes this member's public address from the list. */
  async #register(manager: Address): Promise<void> {
    const { name, title, door, signal, onTrouble } = this.#options;
    const id = this.#id;
    const isForwarded = isAddressForwarded(this.#options, this.address);
    const registration = await StandingRegistration.open({
      manager,
      door,
      name,
      title,
      id,
      udp: advertisedAddress(this.#options, this.address),
      isAddressForwarded: isForwarded,
      controlHost: this.address.host,
      signal,
      onTrouble,
    });
    this.#registration = registration;
    const list = await retryWhileUnavailable(() => registration.read(), this.#retry);
    const own = list.contacts.find((contact) => contact.name === name && !contact.isSuperseded) ??
      this.address;
    const host = own.host.length <= MAX_MEMBER_HOST ? own.host : await resolveHost(own.host);
    const self = { name, host, port: own.port, id, life: 0 };
    // For a wildcard, the manager lists the host that it sees, which may be a NAT router's.
    await this.#join(self, "open", list, isForwarded || !isBound(own, this.address));
    const group = this.#group!;
    registration.watch(
      () => group.isSeeking,
      (list) => this.#meet(list),
      () => group.members[0]?.id === id,
    );
  }

  async #join(
    self: Member,
    kind: "static" | "open",
    list: GroupList,
    isAddressForwarded: boolean,
  ): Promise<void> {
    const { order, door, largerDatagrams = false, link, makeGroup } = this.#options;
    const { contacts } = list;
    const listed = kind === "static" ? contacts : [];
    const routes = new MemberRoutes(listed);
    // Only processes on this machine reach a loopback address.
    const isLocal = largerDatagrams && link === undefined && isLoopback(self.host);
    const roomIn = (bytes: number) => this.#socket.roomIn(bytes);
    const datagramBytes = roomIn(
      isLocal ? await loopbackDatagramBytes((door?.seal ?? null) !== null) : PATH_DATAGRAM_BYTES,
    );
    const larger = largerDatagrams && !isLocal ? largerDatagramBytes(self.host).map(roomIn) : [];
    const listHash = listNumber([...listed.map(({ name }) => name), ...termWords(this.#options)]);
    const network = new GroupNetwork({
      order,
      maxDatagramBytes: datagramBytes,
      send: (to, datagram, isForAll) => {
        this.#sender.send(routes.addressOf(to), datagram, isForAll);
      },
      hears: (_from, message) => {
        if (message !== null) this.#observe(message, listHash);
        return true;
      },
    });
    this.#network = network;
    this.#routes = routes;
    const place: Place = {
      self,
      kind,
      list: listHash,
      terms: this.#terms,
      isAddressForwarded,
      fragmentBytes: network.fragmentBytes,
      random: new Random([self.id, drawNumber()]),
      paths: {
        datagramBytes,
        largerDatagrams: larger,
        ...(isLocal ? { isLocal, limits: LOCAL_LIMITS } : {}),
      },
    };
    this.#group = makeGroup(place, {
      open: (...channel) => network.open(...channel),
      close: (run) => network.close(run),
      tell: (to, message) => this.#tell(to, message),
    }, performance.now());
    this.#meet(list);
    this.#options.onBegin?.(contacts, this);
  }

  /** Takes in who may be in the group, and passes on the proofs of death that came with it. */
  #meet({ contacts, isComplete, hasExisted, dead }: GroupList): void {
    const { name } = this.#options;
    this.#hasGroupExisted ||= hasExisted;
    this.#contacts = contacts.filter((contact) => contact.name !== name);
    this.act((group) => {
      for (const contact of dead) group.confirmDead(contact);
      group.meet(contacts, isComplete);
      // A running group needs no proof.
      if (group.status(performance.now()).state === "member") return;
      this.#notices.sendProofs(dead, this.#contacts);
    });
  }

  /** Declares the earlier process of this name dead, whenever this one has to wait for it. */
  async #replacePredecessor(): Promise<void> {
    const { name } = this.#options;
    const { signal } = this.#closing;
    while (!signal.aborted) {
      const { state, reason, waitingFor } = this.#group!.status(performance.now());
      const isHeldUp = reason === "name-conflict" || reason === "outdated" ||
        waitingFor.includes(name);
      if (state === "joining" && isHeldUp) {
        this.act((group) => group.remove(name, performance.now()));
        this.#notices.sendRemoval(name, this.#contacts);
        // The registration reports a manager that is down, and the next round tries again.
        await this.#registration?.forget(name).catch(() => {});
      }
      await pause(REPLACE_EVERY_MS, signal);
    }
  }

  /** Answers a request at the TCP port. */
  #answer(request: unknown): MemberReply {
    const { name, title = null, positionOf } = this.#options;
    const group = this.#group;
    const position = group === null ? null : positionOf?.(group) ?? null;
    const facts = { name, id: this.#id, title, terms: this.#terms, position };
    const reply = answerRequest(decodeMemberRequest(request), facts, group, performance.now());
    if (group !== null) this.#socket.scheduleTurn();
    return reply;
  }

  /** Looks at a message about views before the group does. */
  #observe(message: ViewMessage, list: number): void {
    const { group, news } = message;
    const { hostname, port } = this.#source;
    this.#routes.note(message, { host: unmapHost(hostname), port }, this.#view);
    const isWaiting = this.#view === null && this.#fellowJoiners.size < MAX_GROUP_SIZE;
    if (news.type === "join" && isWaiting) this.#fellowJoiners.add(message.from.id);
    const isOurGroup = news.type === "terms"
      ? news.terms === this.#terms
      : news.type === "inside" && new GroupNumbers(list).includes(group);
    if (!isOurGroup || !("members" in news)) return;
    const isLoneFounder = message.view === 1 && news.members.length === 1;
    if (isLoneFounder && this.#fellowJoiners.delete(message.from.id)) {
      this.#options.onFellowBootstrap?.();
      this.#founder = message.from.id;
    }
    if (message.from.id === this.#founder && message.view <= 1) return; // It may still refuse to start.
    this.#hasGroupExisted ||= news.members.every(({ id }) => id !== this.#id);
  }

  #tell(to: Member, message: ViewMessage): void {
    this.#network.tell(to, message);
    const copy = this.#routes.copyOf(message, to, this.#view);
    if (copy !== null) this.#sender.send(copy.address, encodeViewMessage(copy.message));
  }

  /** Reports a new view to the manager, and connects to its members, so that a crash shows at once. */
  #watch({ view, self }: StandingGroup): void {
    if (view === this.#view) return;
    this.#hasGroupExisted ||= view === null;
    this.#view = view;
    this.#registration?.report(view);
    if (view === null) return this.#lifelines.rest();
    const members = view.members.map((member) => {
      const { host, port } = this.#routes.addressOf(member);
      return { ...member, host, port };
    });
    this.#lifelines.watch(view.group, self, members);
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
    await Promise.all([
      this.#registration?.close(),
      this.#lifelines.close(),
      this.#notices.settled(),
      this.#replacing,
    ]);
    await this.#socket.close();
  }
}

/** The title and the terms, as words that no member's name equals: names contain no slash. */
function termWords(
  { title, terms = [] }: Pick<StandingHostOptions<StandingGroup>, "title" | "terms">,
): string[] {
  return [title ?? [], ...terms].flat().map((word) => `/${word}`);
}

/** The number of a list: 24 bits, and the same for the same names in any order. Addresses are left out:
 * each place may write them differently. */
function listNumber(names: readonly string[]): number {
  return (hashOf(names) >>> 8) || 1;
}

/** FNV-1a. */
export function hashOf(names: readonly string[]): number {
  return fnv1a(new TextEncoder().encode(names.toSorted().join("\0"))) || 1;
}

/** 1 to 2^32 - 1. */
function drawNumber(): number {
  return crypto.getRandomValues(new Uint32Array(1))[0]! || 1;
}
