/** The group manager: a TCP server around the registry of members. */

import { type Address, isLoopback, isUnspecified } from "../../base/address.ts";
import type { Authenticator } from "../../net/authenticator.ts";
import type { TcpConnection } from "../../net/tcp_connection.ts";
import { type ServerCounters, TcpServer } from "../../net/tcp_server.ts";
import { parseGroupName, type StoredGroup } from "../protocol/group_record.ts";
import { type LeaseState, Registry } from "../protocol/registry.ts";
import {
  decodeManagerRequest,
  lostMember,
  type ManagerReply,
  type ManagerRequest,
  MAX_GROUP_LISTED,
  MAX_MEMBERS,
  type Member,
  type Registrant,
  type Report,
  type Visited,
} from "../wire/manager_messages.ts";

/**
 * A change to the list: `left` deregistered, `expired` missed its lease or was declared dead, and
 * `replaced` lost its name or an address to a later process.
 */
export interface MembershipChange {
  readonly type: "joined" | "left" | "expired" | "replaced";
  readonly member: Registrant;
}

export interface ManagerStats extends ServerCounters {
  readonly members: number;
  /** The number of changes of each type. */
  readonly changes: Readonly<Record<MembershipChange["type"], number>>;
  /** The number of members of groups of programs that are silent, but may be alive. */
  readonly lost: number;
  /** Whether the latest attempt to store the groups has failed. */
  readonly isUnsaved: boolean;
}

/** Durable storage for the manager's groups of programs. */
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
 * Further connections are closed immediately. Each member connects briefly every third of a lease.
 */
const MAX_CONNECTIONS = 256;

/** A connection without a complete request for this long is closed. */
const REQUEST_DEADLINE_MS = 10_000;

export interface ManagerOptions {
  /**
   * A member that hasn't renewed for this long is removed. Members renew after a third of it, so
   * two renewals may be lost. A shorter lease detects crashes sooner and costs more messages.
   *
   * @default {10000}
   */
  readonly leaseMs?: number;
  /**
   * Further processes get an error until one leaves. At most 1000, so that the list fits a frame.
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
  /** Authenticates clients. By default all are accepted. */
  readonly authenticator?: Authenticator | undefined;
  /** Without a store, a restarted manager starts empty. */
  readonly store?: GroupStore | undefined;
  /** Called for each change to the list. */
  readonly onChange?: (change: MembershipChange) => void;
}

/** The source of a request. */
interface Source {
  readonly host: string;
  /** Whether the request came from another machine. */
  readonly isRemote: boolean;
}

type Request<Type> = Extract<ManagerRequest, { readonly type: Type }>;

/** A listening group manager. */
export class ManagerServer {
  readonly #leaseMs: number;
  readonly #now: () => number;
  readonly #since: number;
  readonly #onChange: (change: MembershipChange) => void;
  readonly #changes = { joined: 0, left: 0, expired: 0, replaced: 0 };
  readonly #store: GroupStore | undefined;
  #isUnsaved = false;
  #registry!: Registry<Registrant>;
  #server!: TcpServer;
  #visited: Visited = {};
  #expiryTimer: ReturnType<typeof setTimeout> | undefined;

  /**
   * Listens on `address`; port 0 means any port.
   *
   * @throws {Error} with a one-line message that names the address, if that fails; or the store's
   * error.
   */
  static async listen(address: Address, options: ManagerOptions = {}): Promise<ManagerServer> {
    const manager = new ManagerServer(options);
    manager.#server = await TcpServer.listen(address, (connection) => manager.#serve(connection), {
      maxConnections: MAX_CONNECTIONS,
      deadlineMs: REQUEST_DEADLINE_MS,
      authenticator: options.authenticator,
    });
    try {
      // Only the port's owner may use the store. No request is served before this turn ends.
      manager.#registry = new Registry({
        leaseMs: manager.#leaseMs,
        maxMembers: Math.min(options.maxMembers ?? MAX_MEMBERS, MAX_MEMBERS),
        stored: options.store?.load(),
      });
    } catch (error) {
      await manager.close();
      throw error;
    }
    return manager;
  }

  private constructor(options: ManagerOptions) {
    this.#leaseMs = options.leaseMs ?? 10_000;
    this.#now = options.now ?? (() => performance.now());
    this.#since = this.#now();
    this.#onChange = (change) => {
      this.#changes[change.type]++;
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
      members: this.members().length,
      changes: this.#changes,
      lost: this.#registry.lostInGroups,
      isUnsaved: this.#isUnsaved,
    };
  }

  /** Returns the current members, in order of registration. */
  members(): Member[] {
    const now = this.#now();
    this.#expire(now);
    return this.#registry.members(now).map(({ registrant, registeredAt, heardAt }) => ({
      ...registrant,
      ageMs: Math.max(0, Math.round(now - registeredAt)),
      silentMs: Math.max(0, Math.round(now - heardAt)),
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
      if (isRemote) this.#visited = { reachedAt: local.host };
      await connection.send(this.#answerDurably(request, { host: remote.host, isRemote }));
      this.#scheduleExpiry();
    }
  }

  /** Handles a request, and persists its changes before the reply is sent. */
  #answerDurably(request: ManagerRequest, source: Source): ManagerReply {
    if (this.#store === undefined || request.type === "list") return this.#answer(request, source);
    // Renewals are frequent, and rarely change anything: compare only the member's own group.
    const group = parseGroupName(request.name);
    const ownPart = () => JSON.stringify(group === null ? null : this.#registry.storedOf(group));
    const before = ownPart();
    const reply = this.#answer(request, source);
    if (request.type === "register" || this.#isUnsaved || ownPart() !== before) {
      this.#isUnsaved = !this.#store.save(this.#registry.stored);
    }
    return reply;
  }

  #answer(request: ManagerRequest, source: Source): ManagerReply {
    const now = this.#now();
    this.#expire(now);
    switch (request.type) {
      case "register":
        return this.#register(request, source, now);
      case "renew": {
        const state = this.#registry.renew(request.name, request.lease, now);
        this.#report(request, now);
        if (state.type !== "valid") return lost(state);
        return { type: "renewed", leaseMs: this.#leaseMs, ...this.#visited };
      }
      case "deregister":
        return this.#deregister(request, now);
      case "list":
        if (request.group === undefined) return this.#list(now);
        return this.#listGroup(request.group, source, now);
      case "forget":
        return this.#forget(request, now);
    }
  }

  #report({ name, id, view }: Report & { readonly name: string }, now: number): void {
    if (view !== undefined) this.#registry.report({ name, id }, view, now);
  }

  #list(now: number): ManagerReply {
    const members = this.members().map(withoutDetails);
    // Members and lost processes together must fit in one frame.
    const lost = this.#registry.lost.slice(0, MAX_MEMBERS - members.length)
      .map(({ name, udp }) => ({ name, udp }));
    const upMs = Math.round(now - this.#since);
    return { type: "members", members, upMs, ...(lost.length === 0 ? {} : { lost }) };
  }

  #listGroup(group: string, source: Source, now: number): ManagerReply {
    const heard = this.members().filter(({ name }) => parseGroupName(name) === group);
    const lost = this.#registry.lostIn(group, now).map((process) => lostMember(process, "lost"));
    const members = heard.slice(0, MAX_GROUP_LISTED);
    return {
      type: "members",
      members,
      upMs: Math.round(now - this.#since),
      lost: lost.slice(0, MAX_GROUP_LISTED - members.length),
      group,
      seenAt: source.host,
      isTruncated: heard.length + lost.length > MAX_GROUP_LISTED,
    };
  }

  #register(request: Request<"register">, source: Source, now: number): ManagerReply {
    const registrant = toRegistrant(request, source);
    const lease = crypto.randomUUID();
    const group = parseGroupName(registrant.name);
    const history = group === null ? {} : { hasExisted: this.#registry.hasExisted(group) };
    const replaced = this.#registry.register(registrant, lease, now);
    if (replaced === "full") return { type: "error", reason: "The group is full" };
    this.#report(request, now);
    for (const member of replaced) this.#onChange({ type: "replaced", member });
    this.#onChange({ type: "joined", member: registrant });
    const leaseMs = this.#leaseMs;
    return {
      type: "registered",
      lease,
      leaseMs,
      ...this.#visited,
      seenAt: source.host,
      ...history,
    };
  }

  #deregister(request: Request<"deregister">, now: number): ManagerReply {
    this.#report(request, now);
    const outcome = this.#registry.deregister(request.name, request.lease, now, request.id);
    if (outcome.type !== "valid") return lost(outcome);
    this.#onChange({ type: "left", member: outcome.registrant });
    return { type: "deregistered" };
  }

  #forget({ name, by, udp, id }: Request<"forget">, now: number): ManagerReply {
    const request = by === "proof" ? udp && { by, name, udp, id } : { by, name };
    if (request === undefined) return { type: "error", reason: "A proof needs the field udp" };
    const holder = () =>
      this.#registry.members(now).find(({ registrant }) => registrant.name === name)?.registrant;
    const member = holder();
    const type = this.#registry.forget(request, now);
    if (member !== undefined && holder() === undefined) this.#onChange({ type: "expired", member });
    return { type };
  }

  #expire(now: number): void {
    for (const member of this.#registry.expire(now)) this.#onChange({ type: "expired", member });
  }

  /** Sets a timer so that leases expire even if no request arrives. */
  #scheduleExpiry(): void {
    clearTimeout(this.#expiryTimer);
    const waitMs = this.#registry.deadline - this.#now();
    if (waitMs === Infinity) return;
    this.#expiryTimer = setTimeout(() => {
      this.#expire(this.#now());
      this.#scheduleExpiry();
    }, Math.max(1, waitMs));
  }
}

/** Returns the reply for a lease that is no longer valid. */
function lost(state: Exclude<LeaseState<Registrant>, { type: "valid" }>): ManagerReply {
  return state.type === "replaced" ? { type: "replaced", by: state.by } : { type: "unknown" };
}

function toRegistrant(request: Request<"register">, source: Source): Registrant {
  const { type: _type, view: _view, udp, control, lasting = false, ...rest } = request;
  // Another machine's loopback address isn't the one that this machine's processes bind.
  const isElsewhere = source.isRemote && isLoopback(udp.host);
  return {
    ...rest,
    udp: reachable(udp, source.host),
    control: reachable(control, source.host),
    lasting,
    ...(isElsewhere ? { isAddressForwarded: true } : {}),
  };
}

function withoutDetails(member: Member): Member {
  const { id: _id, isAddressForwarded: _isForwarded, identity: _identity, ...rest } = member;
  return rest;
}

/** Replaces a wildcard host with the request's source host. */
function reachable(address: Address, observedHost: string): Address {
  return isUnspecified(address.host) ? { host: observedHost, port: address.port } : address;
}
