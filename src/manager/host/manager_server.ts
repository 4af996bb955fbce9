/** The group manager: a TCP server around the registry of members. */

import {
  type Address,
  isLoopback,
  isPrivate,
  isUnspecified,
  type ListenAddress,
} from "../../base/address.ts";
import type { Authenticator } from "../../net/authenticator.ts";
import type { TcpConnection } from "../../net/tcp_connection.ts";
import { listenTcp, type ServerCounters, TcpServer } from "../../net/tcp_server.ts";
import { CHAT_GROUP, groupOf, parseGroupName, type StoredGroup } from "../protocol/group_record.ts";
import {
  grantLease,
  type LeaseIssuer,
  releaseLease,
  renewLease,
} from "../protocol/lease_requests.ts";
import { Registry } from "../protocol/registry.ts";
import {
  decodeManagerRequest,
  type ExternalAddressField,
  lostMember,
  type ManagerReply,
  type ManagerRequest,
  MAX_GROUP_LIST_LENGTH,
  MAX_MEMBERS,
  MAX_TOTAL_HOST_LENGTH,
  type Member,
  type Registrant,
} from "../wire/manager_messages.ts";

/**
 * A change to the list of members.
 *
 * - `joined`: the member registered.
 * - `left`: it deregistered.
 * - `expired`: it didn't renew its lease in time, or was declared dead.
 * - `replaced`: a later process took its name or one of its addresses.
 */
export interface MembershipChange {
  readonly type: "joined" | "left" | "expired" | "replaced";
  readonly member: Registrant;
}

export interface ManagerStats extends ServerCounters {
  readonly memberCount: number;
  /** The number of changes of each type. */
  readonly changes: Readonly<Record<MembershipChange["type"], number>>;
  /** The number of program group members that are silent, but may be alive. */
  readonly lostCount: number;
  /** Whether the latest attempt to store the groups has failed. */
  readonly isUnsaved: boolean;
}

/** Durable storage for the manager's program groups. */
export interface GroupStore {
  /**
   * Called once, after the manager has bound its port.
   *
   * @throws {Error} with a one-line message, if the manager must not start.
   */
  load(): readonly StoredGroup[];
  /** Returns true once the groups are durable. The store reports failures itself. */
  save(groups: readonly StoredGroup[]): boolean;
}

/**
 * The maximum number of open connections; further ones are closed immediately. Each member connects
 * briefly, three times per lease period.
 */
const MAX_CONNECTIONS = 256;

/** A connection without a complete request for this long is closed. */
const REQUEST_DEADLINE_MS = 10_000;

export interface ManagerOptions {
  /**
   * The duration of a lease. A member that hasn't renewed its lease for this long is removed.
   * Members renew after a third of this time, so the lease survives two lost renewals. A shorter
   * lease detects crashes sooner and costs more messages.
   *
   * @default {10000}
   */
  readonly leaseMs?: number;
  /**
   * The maximum number of registered processes; further ones get an error until a member leaves.
   * Capped at 1000, so that the list fits in one frame.
   *
   * @default {1000}
   */
  readonly maxMembers?: number;
  /**
   * A monotonic clock, in milliseconds.
   *
   * @default {performance.now}
   */
  readonly now?: () => number;
  /** Another IP address and port at which to serve. */
  readonly secondAddress?: Address | undefined;
  /** Authenticates clients. By default all are accepted. */
  readonly authenticator?: Authenticator | undefined;
  /** Without a store, a restarted manager starts empty. */
  readonly store?: GroupStore | undefined;
  /** Called for each change to the list. */
  readonly onChange?: (change: MembershipChange) => void;
}

/** The source of a request. */
interface RequestSource {
  readonly host: string;
  /** Whether the request came from another machine. */
  readonly isRemote: boolean;
}

type Request<Type> = Extract<ManagerRequest, { readonly type: Type }>;

export class ManagerServer {
  readonly #leaseMs: number;
  readonly #now: () => number;
  readonly #startedAt: number;
  readonly #onChange: (change: MembershipChange) => void;
  readonly #changeCounts = { joined: 0, left: 0, expired: 0, replaced: 0 };
  readonly #store: GroupStore | undefined;
  #hasSaveFailed = false;
  #registry!: Registry<Registrant>;
  #server!: TcpServer;
  #externalAddress: ExternalAddressField = {};
  #expiryTimer: ReturnType<typeof setTimeout> | undefined;

  /**
   * Listens on `address`; port 0 means any port.
   *
   * @throws {Error} with a one-line message that names the address, if the port can't be bound.
   * Errors from loading the store are passed on.
   */
  static async listen(
    address: ListenAddress,
    options: ManagerOptions = {},
  ): Promise<ManagerServer> {
    const manager = new ManagerServer(options);
    using cleanup = new DisposableStack();
    const listeners = [cleanup.use(await listenTcp(address))];
    const { secondAddress, authenticator } = options;
    if (secondAddress !== undefined && !covers(listeners[0]!.addr, secondAddress)) {
      listeners.push(cleanup.use(await listenTcp(secondAddress)));
    }
    // Load the store only after binding the ports, so that two managers never share a store.
    manager.#registry = new Registry({
      leaseMs: manager.#leaseMs,
      maxMembers: Math.min(options.maxMembers ?? MAX_MEMBERS, MAX_MEMBERS),
      stored: options.store?.load(),
    });
    manager.#server = new TcpServer(listeners, (connection) => manager.#serve(connection), {
      maxConnections: MAX_CONNECTIONS,
      deadlineMs: REQUEST_DEADLINE_MS,
      authenticator,
    });
    cleanup.move();
    return manager;
  }

  private constructor(options: ManagerOptions) {
    this.#leaseMs = options.leaseMs ?? 10_000;
    this.#now = options.now ?? (() => performance.now());
    this.#startedAt = this.#now();
    this.#onChange = (change) => {
      this.#changeCounts[change.type]++;
      options.onChange?.(change);
    };
    this.#store = options.store;
  }

  /** The listen address, with the actual port. */
  get address(): Address {
    return this.#server.address;
  }

  get counters(): Readonly<ServerCounters> {
    return this.#server.counters;
  }

  get stats(): ManagerStats {
    return {
      ...this.counters,
      memberCount: this.members().length,
      changes: this.#changeCounts,
      lostCount: this.#registry.lostGroupMemberCount,
      isUnsaved: this.#hasSaveFailed,
    };
  }

  /** Returns the current members, in order of registration. */
  members(): Member[] {
    const now = this.#now();
    this.#expire(now);
    return this.#registry.members(now).map(({ registrant, registeredAt, renewedAt }) => ({
      ...registrant,
      ageMs: Math.max(0, Math.round(now - registeredAt)),
      silentMs: Math.max(0, Math.round(now - renewedAt)),
    }));
  }

  /** Stops listening and closes all connections. Members notice at their next renewal. */
  async close(): Promise<void> {
    await this.#server.close();
    clearTimeout(this.#expiryTimer);
  }

  async #serve(connection: TcpConnection): Promise<void> {
    for await (const message of connection) {
      let request: ManagerRequest;
      try {
        request = decodeManagerRequest(message);
      } catch (error) {
        const { message: reason } = error as Error;
        void connection.send({ type: "error", reason } satisfies ManagerReply);
        return await connection.reject(reason);
      }
      const { remote, local } = connection;
      const isRemote = remote.host !== local.host && !isLoopback(remote.host);
      if (isRemote) this.#externalAddress = { reachedAt: local.host };
      await connection.send(this.#handleDurably(request, { host: remote.host, isRemote }));
      this.#scheduleExpiry();
    }
  }

  /** Handles a request, and persists its changes before the reply is sent. */
  #handleDurably(request: ManagerRequest, source: RequestSource): ManagerReply {
    if (this.#store === undefined || request.type === "list") {
      return this.#handleRequest(request, source);
    }
    // Renewals are frequent and rarely change anything, so look for changes only in the member's
    // own group.
    const group = parseGroupName(request.name) ?? CHAT_GROUP;
    const serializeGroup = () => JSON.stringify(this.#registry.storedGroup(group));
    const previousState = serializeGroup();
    const reply = this.#handleRequest(request, source);
    if (request.type === "register" || this.#hasSaveFailed || serializeGroup() !== previousState) {
      this.#hasSaveFailed = !this.#store.save(this.#registry.stored);
    }
    // After a restart, the manager wouldn't know this process, and might let a second group start.
    const isNewcomer = request.type === "register" && request.view === undefined &&
      groupOf(request) !== null;
    if (!this.#hasSaveFailed || !isNewcomer || reply.type !== "registered") return reply;
    releaseLease(this.#issuer, { ...request, type: "deregister", lease: reply.lease }, this.#now());
    return { type: "error", reason: "It can't write its state file, so it admits no new members" };
  }

  #handleRequest(request: ManagerRequest, source: RequestSource): ManagerReply {
    const now = this.#now();
    this.#expire(now);
    switch (request.type) {
      case "register":
        return this.#register(request, source, now);
      case "renew": {
        const reply = renewLease(this.#issuer, request, now);
        if (reply.type !== "renewed") return reply;
        // A running VM gets a new public address when an elastic address is attached.
        if (isPublic(source)) this.#registry.relocate(request.name, source.host);
        return { ...reply, ...this.#externalAddress };
      }
      case "deregister":
        return releaseLease(this.#issuer, request, now);
      case "list":
        if (request.group === undefined) return this.#list(now);
        return this.#listGroup(request.group, source, now);
      case "forget":
        return this.#forget(request, now);
    }
  }

  get #issuer(): LeaseIssuer<Registrant> {
    return { registry: this.#registry, leaseMs: this.#leaseMs, onChange: this.#onChange };
  }

  #list(now: number): ManagerReply {
    const members = this.members().map(withoutDetails);
    // Members and lost processes together must fit in one frame.
    const lost = this.#registry.lost.slice(0, MAX_MEMBERS - members.length)
      .map(({ name, udp }) => ({ name, udp }));
    const upMs = Math.round(now - this.#startedAt);
    return { type: "members", members, upMs, ...(lost.length === 0 ? {} : { lost }) };
  }

  #listGroup(group: string, source: RequestSource, now: number): ManagerReply {
    const leaseHolders = this.members().filter((member) => groupOf(member) === group);
    const lost = this.#registry.listLost(group, now).map((process) => lostMember(process, "lost"));
    const members = leaseHolders.slice(0, MAX_GROUP_LIST_LENGTH);
    return {
      type: "members",
      members,
      upMs: Math.round(now - this.#startedAt),
      lost: lost.slice(0, MAX_GROUP_LIST_LENGTH - members.length),
      group,
      seenAt: source.host,
      isTruncated: leaseHolders.length + lost.length > MAX_GROUP_LIST_LENGTH,
    };
  }

  #register(request: Request<"register">, source: RequestSource, now: number): ManagerReply {
    const registrant = toRegistrant(request, source);
    const grant = grantLease(this.#issuer, request, registrant, crypto.randomUUID(), now);
    if (grant === "full") return { type: "error", reason: "The group is full" };
    const { publicHost } = registrant;
    return {
      ...grant,
      ...this.#externalAddress,
      seenAt: source.host,
      ...(publicHost && { publicHost }),
    };
  }

  #forget({ name, by, udp, id }: Request<"forget">, now: number): ManagerReply {
    const request = by === "proof" ? udp && { by, name, udp, id } : { by, name };
    if (request === undefined) return { type: "error", reason: "A proof needs the field udp" };
    const findLeaseHolder = () =>
      this.#registry.members(now).find(({ registrant }) => registrant.name === name)?.registrant;
    const member = findLeaseHolder();
    const outcome = this.#registry.forget(request, now);
    if (member !== undefined && findLeaseHolder() === undefined) {
      this.#onChange({ type: "expired", member });
    }
    return { type: outcome };
  }

  #expire(now: number): void {
    for (const member of this.#registry.expire(now)) this.#onChange({ type: "expired", member });
  }

  /** Sets a timer so that leases expire even if no request arrives. */
  #scheduleExpiry(): void {
    clearTimeout(this.#expiryTimer);
    const waitMs = this.#registry.nextExpiryAt - this.#now();
    if (waitMs === Infinity) return;
    this.#expiryTimer = setTimeout(() => {
      this.#expire(this.#now());
      this.#scheduleExpiry();
    }, Math.max(1, waitMs));
  }
}

function toRegistrant(request: Request<"register">, source: RequestSource): Registrant {
  const {
    type: _type,
    view: _view,
    publicHost: _,
    probeId,
    udp,
    control,
    lasting = false,
    ...fields
  } = request;
  const publicHost = findPublicHost(request, source);
  // The loopback address of a remote process doesn't refer to the manager's machine, so treat the
  // address as forwarded.
  const isRemoteLoopback = source.isRemote && isLoopback(udp.host);
  return {
    ...fields,
    udp: replaceWildcard(udp, source.host),
    control: replaceWildcard(control, source.host),
    lasting,
    ...(publicHost && probeId !== undefined ? { publicHost, probeId } : {}),
    ...(isRemoteLoopback ? { isAddressForwarded: true } : {}),
  };
}

/** Returns where a peer may be reached from other networks, unless it has registered that host. */
function findPublicHost(
  { udp, control, publicHost: claimedHost }: Request<"register">,
  source: RequestSource,
): string | undefined {
  if (isLoopback(udp.host)) return undefined;
  // Containers and local VMs have NAT between two private addresses.
  const innerNatHost = source.isRemote && isPrivate(udp.host) ? source.host : undefined;
  const host = isPublic(source) ? source.host : claimedHost ?? innerNatHost;
  if (`${udp.host}${control.host}${host}`.length > MAX_TOTAL_HOST_LENGTH) return undefined;
  return host === replaceWildcard(udp, source.host).host ? undefined : host;
}

function isPublic({ host, isRemote }: RequestSource): boolean {
  return isRemote && !isPrivate(host);
}

function withoutDetails(member: Member): Member {
  const { id: _id, isAddressForwarded: _isForwarded, identity: _identity, ...fields } = member;
  return fields;
}

/** Replaces a wildcard host with the request's source host. */
function replaceWildcard(address: Address, sourceHost: string): Address {
  return isUnspecified(address.host) ? { host: sourceHost, port: address.port } : address;
}

/** Whether connections to `address` reach a listener. */
function covers({ hostname, port }: Deno.NetAddr, address: Address): boolean {
  return port === address.port && (hostname === address.host || isUnspecified(hostname));
}
