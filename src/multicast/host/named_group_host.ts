/** Runs a member of a named group: its registration, and the requests at its TCP port. */

import { type Address, formatAddress } from "../../base/address.ts";
import type { Millis, Order } from "../../base/process.ts";
import { Random } from "../../base/random.ts";
import type { UdpStatus } from "../../codec/udp_status.ts";
import { answerProbe } from "../../manager/host/address_probe.ts";
import { type RetryOptions, retryWhileUnavailable } from "../../manager/host/manager_client.ts";
import { requireVerifiableAddress } from "../../net/bind.ts";
import { resolveHost } from "../../net/resolve.ts";
import { pause } from "../../os/pause.ts";
import { NamedEndpoint } from "../endpoint/named_endpoint.ts";
import { GroupExistence } from "../protocol/discovery/group_existence.ts";
import {
  type GroupList,
  isBlockedByPredecessor,
  REPLACE_POLL_INTERVAL_MS,
  staticGroupList,
} from "../protocol/discovery/group_list.ts";
import { selectAwaited } from "../protocol/discovery/group_status.ts";
import { hashMemberList, hashNames } from "../protocol/discovery/list_hash.ts";
import type { NamedGroup } from "../protocol/discovery/named_group.ts";
import type { Contact, MemberStatus } from "../protocol/discovery/named_group_events.ts";
import type {
  NamedGroupOptions,
  NamedGroupOutbox,
} from "../protocol/discovery/named_group_options.ts";
import { GROUP_LIMITS } from "../protocol/limits.ts";
import type { Member, View } from "../protocol/views/view.ts";
import { decodeMemberRequest, type MemberReply } from "../wire/member_requests.ts";
import { MAX_MEMBER_HOST_LENGTH } from "../wire/view_messages.ts";
import { DeathNotices } from "./death_notices.ts";
import { GroupMemberHost, type GroupMemberOptions, randomId } from "./group_member_host.ts";
import { GroupRegistration } from "./group_registration.ts";
import {
  advertisedAddress,
  chooseListenAddress,
  type GroupSource,
  isAddressForwarded,
  isBoundTo,
  type ListedMember,
} from "./member_address.ts";
import { handleMemberRequest } from "./member_server.ts";

export type { GroupSource, ListedMember };

/**
 * The number of members to watch, except in a large chat. The last survivor on a machine
 * can continue only if it has proof that all other members have exited.
 */
const WATCHED_COUNT = 15;

/** The group options that the host supplies. */
export type GroupContext = Pick<
  NamedGroupOptions,
  | "self"
  | "kind"
  | "listId"
  | "fragmentBytes"
  | "random"
  | "pathHints"
  | "isWatched"
  | "settingsHash"
  | "isAddressForwarded"
>;

export interface NamedGroupHostOptions<Group extends NamedGroup> extends GroupMemberOptions {
  readonly order: Order;
  /** Settings that all members must share. Processes with different settings can't form a group. */
  readonly sharedSettings?: readonly string[];
  readonly makeGroup: (context: GroupContext, outbox: NamedGroupOutbox, now: Millis) => Group;
  /** A chat starts even if its TCP port is taken, and a large one watches fewer members. */
  readonly noun: NamedGroupOptions["noun"];
  /**
   * Whether to declare an unreachable process with the same name dead, instead of waiting for it.
   *
   * @default {false}
   */
  readonly replace?: boolean | undefined;
  /** Aborts {@linkcode NamedGroupHost.open} while it waits for the manager. */
  readonly signal?: AbortSignal | undefined;
  /** Returns the member's position in the group's message sequence, for `member status`. */
  readonly getPosition?: (group: Group) => number;
  /** Called once the socket is bound. */
  readonly onListening?: (address: Address, udp: UdpStatus) => void;
  readonly onWarning: (reason: string) => void;
  /** Called once this process starts to request admission. */
  readonly onStart?: (host: NamedGroupHost<Group>) => void;
  /** Called when another process that was waiting to join creates the group with an empty state. */
  readonly onPeerBootstrap?: (hasGroupExisted: boolean) => void;
  /** Called at the end of each event loop turn. */
  readonly onTurn?: (group: Group) => void;
}

export class NamedGroupHost<Group extends NamedGroup>
  extends GroupMemberHost<NamedEndpoint<Group>> {
  readonly #options: NamedGroupHostOptions<Group>;
  /** The latest view. */
  #view: View | null = null;
  #prospectiveMembers: NamedGroup["prospectiveMembers"] = [];
  #registration: GroupRegistration | null = null;
  readonly #id: number;
  /** The hash of the title and the shared settings. It is called `terms` on the wire. */
  readonly #settingsHash: number;
  /** The other possible members of the group. */
  #contacts: readonly Contact[] = [];
  readonly #deathNotices: DeathNotices;
  /** Whether any of the contacts is outside the view. */
  #hasAbsentContacts = true;
  #replacementTask: Promise<void> | undefined;
  readonly #closeController = new AbortController();

  /**
   * Opens the socket, registers with the manager if there is one, and starts the member.
   *
   * @throws {Error} with a one-line message that names the address, if that fails.
   * @throws {RangeError} if the name isn't in the static group.
   */
  static async open<Group extends NamedGroup>(
    options: NamedGroupHostOptions<Group>,
  ): Promise<NamedGroupHost<Group>> {
    const host = new NamedGroupHost(options);
    // A chat, which has no title, doesn't wait for a manager that has never replied.
    const retry = options.title === undefined ? undefined : host.#retryOptions;
    await host.bind(await chooseListenAddress(options, retry));
    try {
      const { name, group } = options;
      if (group.kind === "static") {
        requireVerifiableAddress(name, host.socket.foreignAddress, group.members);
      }
      if (options.noun === "group") host.liveness.requireListening(host.address);
      await host.#start();
    } catch (error) {
      await host.close();
      throw error;
    }
    return host;
  }

  private constructor(options: NamedGroupHostOptions<Group>) {
    const id = randomId();
    super(options, {
      uniqueId: id,
      onSuspect: (member) => this.act((group) => group.suspect(member)),
      onExit: (member) => this.act((group) => group.markDead(member)),
      handleRequest: (request) => this.#handleRequest(request),
      handleSession: (request, connection) => answerProbe(request, connection, id),
    });
    this.#options = options;
    this.#id = id;
    this.#settingsHash = hashNames(prefixedSettings(options));
    this.#deathNotices = new DeathNotices({
      settingsHash: this.#settingsHash,
      authenticator: options.authenticator,
      signal: this.#closeController.signal,
    });
  }

  /** Whether the group is known to have existed before this process joined or recreated it. */
  get hasGroupExisted(): boolean {
    return this.endpoint!.existence.hasExisted;
  }

  /** The current members in join order, followed by known non-members. */
  get memberStatuses(): readonly MemberStatus[] {
    return this.group.memberStatuses(performance.now());
  }

  /**
   * Declares all processes dead that this one waits for and can't reach: here, at the manager, and at
   * the reachable processes. Returns the names of those that are spared, because the manager still
   * hears from them.
   */
  async removeUnreachable(): Promise<string[]> {
    const names = this.group.unreachableNames(performance.now());
    const presentNames = [this.#options.name, ...this.group.status(performance.now()).joiners];
    const isAbsent = (name: string) => names.includes(name) && !presentNames.includes(name);
    const recipients = this.#contacts.filter(({ name }) => !isAbsent(name));
    const sparedNames: string[] = [];
    await Promise.all(names.map(async (name) => {
      // If the manager is down, the registration prints a warning.
      const outcome = await this.#registration?.forgetSilent(name).catch(() => null);
      if (this.isClosed) return;
      if (outcome === "heard" && isAbsent(name)) return void sparedNames.push(name);
      const replacement = name === this.#options.name ? this.#id : undefined;
      this.act((group) => group.remove(name, performance.now(), replacement));
      this.#deathNotices.sendRemoval(name, replacement, recipients);
    }));
    return sparedNames;
  }

  protected override runEndpoint(endpoint: NamedEndpoint<Group>): void {
    super.runEndpoint(endpoint);
    const { group } = endpoint;
    this.#handleViewChange(group);
    this.#watchProspectiveMembers(group);
    this.udpMonitor?.setActive(group.isWaiting || this.#hasAbsentContacts);
    this.#options.onTurn?.(group);
  }

  protected override release(): Promise<unknown> {
    this.#closeController.abort();
    return Promise.all([
      this.#registration?.close(),
      this.#deathNotices.untilIdle(),
      this.#replacementTask,
    ]);
  }

  /** The options for retrying while the manager is down. */
  get #retryOptions(): RetryOptions | undefined {
    const { signal, onWarning } = this.#options;
    return signal && { signal, onWarning };
  }

  async #start(): Promise<void> {
    const { group: source, name, onListening, replace } = this.#options;
    onListening?.(this.address, this.socket.status);
    if (source.kind === "manager") await this.#register(source.manager);
    else {
      const contacts = source.members.map(({ name, address }) => ({ name, ...address }));
      const self = {
        name,
        ...advertisedAddress(this.#options, this.address),
        id: this.#id,
        incarnation: 0,
      };
      const list = staticGroupList(contacts);
      this.#join(self, "static", list, isAddressForwarded(this.#options, this.address));
    }
    if (replace) this.#replacementTask = this.#replacePredecessor();
  }

  /**
   * Registers with the manager and joins the group, using the public address that the manager lists
   * for this member.
   */
  async #register(manager: Address): Promise<void> {
    const { name, title, authenticator, signal, onWarning } = this.#options;
    const id = this.#id;
    const isForwarded = isAddressForwarded(this.#options, this.address);
    const registration = await GroupRegistration.open({
      manager,
      authenticator,
      name,
      title,
      id,
      udp: advertisedAddress(this.#options, this.address),
      isAddressForwarded: isForwarded,
      controlHost: this.address.host,
      signal,
      onWarning,
    });
    this.#registration = registration;
    const list = await retryWhileUnavailable(() => registration.read(), this.#retryOptions);
    if (title === undefined && !list.contacts.some((contact) => contact.id === id)) {
      throw new Error(
        `The manager at ${formatAddress(manager)} runs an older mpcomm, which doesn't keep track ` +
          "of a chat's members: upgrade it",
      );
    }
    const selfEntry =
      list.contacts.find((contact) => contact.name === name && !contact.isSuperseded) ??
        this.address;
    const host = selfEntry.host.length <= MAX_MEMBER_HOST_LENGTH
      ? selfEntry.host
      : await resolveHost(selfEntry.host);
    const self = { name, host, port: selfEntry.port, id, incarnation: 0 };
    // If the socket is bound to a wildcard address, the manager lists the source address that it
    // sees, which may belong to a NAT router.
    this.#join(self, "open", list, isForwarded || !isBoundTo(selfEntry, this.address));
    registration.watch(this.group, (list) => this.#applyList(list));
  }

  #join(self: Member, kind: "static" | "open", list: GroupList, isAddressForwarded: boolean): void {
    const { order, makeGroup, onPeerBootstrap, onWarning, onStart } = this.#options;
    const file = kind === "static" ? list.contacts : [];
    const settingsHash = this.#settingsHash;
    const listId = hashMemberList([
      ...file.map(({ name }) => name),
      ...prefixedSettings(this.#options),
    ]);
    const existence = new GroupExistence({
      selfId: self.id,
      listId,
      settingsHash,
      onPeerBootstrap,
    });
    const endpoint = new NamedEndpoint<Group>(order, file, existence, this.createNetwork(self));
    const context: GroupContext = {
      self,
      kind,
      listId,
      settingsHash,
      isAddressForwarded,
      fragmentBytes: endpoint.fragmentBytes,
      random: new Random([self.id, randomId()]),
      pathHints: endpoint.pathHints,
      isWatched: (member) => this.liveness.isWatchedInAdvance(member),
    };
    endpoint.group = makeGroup(context, endpoint.outbox, performance.now());
    this.start(endpoint, {
      listAwaited: () => selectAwaited(this.group.status(performance.now()), this.#contacts),
      onWarning,
    });
    this.#applyList(list);
    onStart?.(this);
  }

  /**
   * Passes the list of possible members to the group, and forwards the list's proofs of death to
   * the other contacts.
   */
  #applyList(list: GroupList): void {
    this.#contacts = list.contacts.filter(({ name }) => name !== this.#options.name);
    this.#findAbsentContacts();
    const proofs = this.act(() => this.endpoint!.applyList(list, performance.now()));
    this.#deathNotices.sendProofs(proofs, this.#contacts);
  }

  /**
   * Declares the earlier process with this name dead whenever it keeps this process from joining.
   */
  async #replacePredecessor(): Promise<void> {
    const { name } = this.#options;
    const { signal } = this.#closeController;
    while (!signal.aborted) {
      if (isBlockedByPredecessor(name, this.group.status(performance.now()))) {
        this.act((group) => group.remove(name, performance.now()));
        this.#deathNotices.sendRemoval(name, this.#id, this.#contacts);
        // If the manager is down, the registration prints a warning, and the next iteration
        // retries.
        await this.#registration?.forget(name).catch(() => {});
      }
      await pause(REPLACE_POLL_INTERVAL_MS, signal);
    }
  }

  /** Handles a request at the TCP port. */
  #handleRequest(request: unknown): MemberReply {
    const { name, title = null, getPosition } = this.#options;
    const group = this.endpoint?.group ?? null;
    const position = group === null ? null : getPosition?.(group) ?? null;
    const udp = this.socket.status;
    const hostFields = { name, id: this.#id, title, terms: this.#settingsHash, position, udp };
    const reply = handleMemberRequest(
      decodeMemberRequest(request),
      hostFields,
      group,
      performance.now(),
    );
    if (group !== null) this.socket.scheduleTurn();
    return reply;
  }

  /** Reports a new view to the manager, and opens liveness connections to its members. */
  #handleViewChange({ view }: NamedGroup): void {
    if (view === this.#view) return;
    this.#view = view;
    this.#findAbsentContacts();
    this.#registration?.reportView(view);
    if (view === null) return this.liveness.unwatch();
    const isLargeChat = this.#options.noun === "chat" &&
      view.members.length > GROUP_LIMITS.smallGroupSize;
    this.watchMembers(view, isLargeChat ? undefined : WATCHED_COUNT);
  }

  #findAbsentContacts(): void {
    const names = new Set(this.#view?.members.map(({ name }) => name));
    this.#hasAbsentContacts = this.#contacts.some(({ name }) => !names.has(name));
  }

  #watchProspectiveMembers({ prospectiveMembers }: NamedGroup): void {
    if (prospectiveMembers === this.#prospectiveMembers) return;
    this.#prospectiveMembers = prospectiveMembers;
    this.liveness.watchInAdvance(
      prospectiveMembers.map(({ group, member }) => ({ group, member: this.withRoute(member) })),
    );
  }
}

/**
 * Returns the title and the shared settings with a slash prefix, so that they can't collide with a
 * member's name.
 */
function prefixedSettings(
  { title, sharedSettings = [] }: Pick<
    NamedGroupHostOptions<NamedGroup>,
    "title" | "sharedSettings"
  >,
): string[] {
  return [title ?? [], ...sharedSettings].flat().map((setting) => `/${setting}`);
}
