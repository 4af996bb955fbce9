/**
 * Runs one of several coordinators on NATS JetStream, with real sockets and a real clock.
 *
 * As the leader, it behaves like a coordinator with a file store. As a follower, it relays to the
 * leader.
 */

import { type Address, formatAddress } from "../../../base/address.ts";
import type { Millis } from "../../../base/process.ts";
import { splitFrames } from "../../../codec/framing.ts";
import type { Authenticator } from "../../../net/authenticator.ts";
import { isOwnHost } from "../../../net/own_addresses.ts";
import type { TcpConnection } from "../../../net/tcp_connection.ts";
import type { TcpServer } from "../../../net/tcp_server.ts";
import { pause } from "../../../os/pause.ts";
import type { CoordinatorOutbox } from "../../../persistent/protocol/message_log.ts";
import type { Leader } from "../../../persistent/protocol/replication/entries.ts";
import { Replica, type ReplicaOutbox } from "../../../persistent/protocol/replication/replica.ts";
import type { Call } from "../../../persistent/protocol/replication/tasks.ts";
import type { Term } from "../../../persistent/protocol/replication/term.ts";
import { NO_LEADER_TEXTS, noLeaderReply } from "../../../persistent/wire/no_leader.ts";
import { ActiveCoordinator, PUSH_OPTIONS } from "../active_coordinator.ts";
import type {
  Acknowledgement,
  CoordinatorEvent,
  CoordinatorStats,
  RunningCoordinator,
} from "../coordinator_events.ts";
import { MachineClock, readBoot } from "../machine_clock.ts";
import { listenForRequests, parseRequest } from "../request_connections.ts";
import { findAcknowledgement, findFreeSpace, isUncertain } from "./acknowledgement.ts";
import type { JetStream } from "./jet_stream.ts";
import { relay } from "./relay.ts";

/** How long a client's connection waits for a leader. Shorter than the client's timeout. */
const LEADER_WAIT_MS: Millis = 1500;

/**
 * How often the servers' durability is polled, and how many uncertain results in a row it takes to
 * report a change.
 */
const POLL_INTERVAL_MS: Millis = 2000;
const MAX_UNCERTAIN_POLLS = 3;

export interface ReplicaHostOptions {
  /** The persistence threshold. */
  readonly tdMs: Millis;
  /** The store, which the host closes when it stops. */
  readonly jetStream: JetStream;
  /** The store's location, for the status. */
  readonly location?: string;
  /** The servers' monitoring endpoints, and the durability that they last reported. */
  readonly monitors: readonly Address[];
  readonly acknowledgement: Acknowledgement;
  /** Maps the listening address to the one at which other coordinators reach this one. */
  readonly advertise: (listening: Address) => Address;
  /** Authenticates peers. By default all are admitted. */
  readonly authenticator?: Authenticator | undefined;
  readonly onEvent: (event: CoordinatorEvent) => void;
}

export class ReplicaHost implements RunningCoordinator, ReplicaOutbox {
  readonly #options: ReplicaHostOptions;
  readonly #clock: MachineClock;
  readonly #failed = Promise.withResolvers<never>();
  readonly #closing = new AbortController();
  #acknowledgement: Acknowledgement;
  #server!: TcpServer;
  /** The address at which other coordinators reach this one. */
  #advertised!: Address;
  #replica: Replica | null = null;
  /** Null unless this coordinator is the leader. */
  #active: ActiveCoordinator<Term> | null = null;
  /** Null unless another coordinator is known to be the leader. */
  #leader: Leader | null = null;
  /** Aborted and replaced whenever `#active` or `#leader` changes. */
  #role = new AbortController();
  /** Background work that `close` waits for. */
  #background: Promise<unknown> = Promise.resolve();
  /** The local `HOST:PORT` of each connection to the leader. */
  readonly #relaying = new Set<string>();
  /** The leader that was last found to have this coordinator's address. */
  #misaddressed: Leader | null = null;
  /**
   * Why the protocol's calls fail, and the reason that was last reported. A known root cause takes
   * precedence.
   */
  #callFailure: string | null = null;
  #storeFailure: string | null = null;
  #deliveredBefore = 0;

  /**
   * Listens on `address`; port 0 picks a free port. The replica starts with `begin`.
   *
   * @throws {Error} with a one-line message that names the address.
   */
  static async listen(address: Address, options: ReplicaHostOptions): Promise<ReplicaHost> {
    const host = new ReplicaHost(options, await readBoot());
    const serve = (connection: TcpConnection) => host.#serve(connection);
    host.#server = await listenForRequests(
      address,
      serve,
      options.authenticator,
      host.#failed.reject,
    );
    return host;
  }

  private constructor(options: ReplicaHostOptions, boot: string) {
    this.#options = options;
    this.#acknowledgement = options.acknowledgement;
    this.#clock = new MachineClock(boot);
    this.#failed.promise.catch(() => {}); // The caller may never await it.
  }

  /** Reads the store, and follows the leader or becomes it. */
  begin(): void {
    const { tdMs, jetStream, advertise } = this.#options;
    const name = crypto.randomUUID();
    const seed = crypto.getRandomValues(new Uint32Array(1))[0]!;
    this.#advertised = advertise(this.address);
    const options = { ...PUSH_OPTIONS, tdMs, name, seed, address: this.#advertised };
    jetStream.quota.query = () => findFreeSpace(jetStream, this.#options.monitors);
    jetStream.answerPings(name, () => replica.pinged(this.#clock.now()));
    const replica = this.#replica = new Replica(options, this, this.#clock.now());
    this.#clock.subscribe(null, ({ at }, aheadMs) => replica.clockSetAhead(aheadMs, at));
    this.#background = this.#watchServers();
    jetStream.onProblem = () => this.#reportStore();
    jetStream.forbidden.catch(this.#failed.reject);
  }

  get address(): Address {
    return this.#server.address;
  }

  get acknowledgement(): Acknowledgement {
    return this.#acknowledgement;
  }

  /** Replaces the prediction for a stream that didn't exist when the host started listening. */
  set acknowledgement(acknowledgement: Acknowledgement) {
    this.#acknowledgement = acknowledgement;
  }

  get failed(): Promise<never> {
    return this.#failed.promise;
  }

  get stats(): CoordinatorStats {
    return {
      ...this.#server.counters,
      status: this.#active?.status() ?? null,
      delivered: this.#deliveredBefore + (this.#active?.core.delivered ?? 0),
      storeFailure: this.#storeFailure,
    };
  }

  /**
   * Pending requests are left to the next leader, which detects immediately that this one is gone.
   */
  async close(): Promise<void> {
    this.#closing.abort();
    this.#changeRole(null);
    await this.#options.jetStream.close();
    await this.#server.close();
    await this.#background;
  }

  // --- ReplicaOutbox

  call(number: number, call: Call): void {
    void this.#options.jetStream.perform(call).then((outcome) => {
      if (this.#closing.signal.aborted) return;
      this.#replica!.answered(number, outcome, this.#clock.now());
      this.#active?.afterTurn();
    }).catch(this.#failed.reject);
  }

  lead(createCore: (outbox: CoordinatorOutbox) => Term): void {
    const { tdMs, authenticator, onEvent, location } = this.#options;
    this.#changeRole(null);
    onEvent({ type: "leading" });
    const leader = formatAddress(this.#advertised);
    this.#active = new ActiveCoordinator({
      tdMs,
      authenticator,
      createCore,
      onEvent,
      onError: this.#failed.reject,
      now: () => this.#clock.now(),
      log: (term) => term.log,
      confirm: (term, onConfirmed) => term.confirm(onConfirmed),
      whyUnconfirmed: () =>
        `${NO_LEADER_TEXTS.storeUnavailable}: ${this.#storeFailure ?? "the servers don't answer"}`,
      describe: () => ({ acknowledgement: this.#acknowledgement, leader, location }),
    });
  }

  follow(leader: Leader | null): void {
    this.#changeRole(leader);
    this.#options.onEvent(
      leader === null
        ? { type: "leaderless" }
        : { type: "following", leader: leader.address, tdMs: leader.tdMs },
    );
  }

  reportFailure(failure: string | null): void {
    this.#callFailure = failure;
    this.#reportStore();
  }

  warn(reason: string): void {
    this.#options.onEvent({ type: "warning", reason });
  }

  #reportStore(): void {
    const failure = this.#options.jetStream.problem ?? this.#callFailure;
    if (failure === this.#storeFailure) return;
    this.#storeFailure = failure;
    this.#options.onEvent({ type: "store", failure });
  }

  // --- roles

  #changeRole(leader: Leader | null): void {
    if (this.#active !== null) {
      this.#deliveredBefore += this.#active.core.delivered;
      this.#background = Promise.all([this.#background, this.#active.close()]).then(() => {});
    }
    this.#active = null;
    this.#leader = leader;
    this.#role.abort();
    this.#role = new AbortController();
  }

  /**
   * Without a leader, requests get no reply. An error would mean that nothing was changed, but an
   * earlier attempt may have been executed.
   */
  async #serve(connection: TcpConnection): Promise<void> {
    const first = await connection.receiveFrames();
    if (first === undefined) return;
    const isLoop = this.#relaying.has(formatAddress(connection.remote));
    const reason = isLoop ? this.#reportLoop() : await this.#serveOrRelay(connection, first);
    if (reason === null) return;
    if (parseRequest(connection.decode(splitFrames(first)[0]!), "").type !== "status") return;
    await connection.send(noLeaderReply(reason));
  }

  /**
   * Serves a connection locally or relays it to the leader. Returns the reason if neither is
   * possible, otherwise null.
   */
  async #serveOrRelay(connection: TcpConnection, first: Uint8Array): Promise<string | null> {
    let unreachable: string | null = null;
    for (const end = performance.now() + LEADER_WAIT_MS; performance.now() < end;) {
      if (this.#closing.signal.aborted) return null;
      if (this.#active !== null) return this.#active.serve(connection, first).then(() => null);
      const { signal } = this.#role;
      const options = {
        authenticator: this.#options.authenticator,
        signal,
        localAddresses: this.#relaying,
      };
      try {
        if (this.#leader !== null) {
          return await relay(connection, first, this.#leader.address, options).then(() => null);
        }
      } catch (error) {
        if (!signal.aborted) unreachable = (error as Error).message;
      }
      await pause(end - performance.now(), signal);
    }
    return this.#leader !== null && unreachable !== null
      ? unreachable
      : `${NO_LEADER_TEXTS.noLeader}: ${this.#storeFailure ?? "one is taking over"}`;
  }

  /** Handles a relayed connection that has looped back to this coordinator. */
  #reportLoop(): string {
    const reason = `${NO_LEADER_TEXTS.misaddressed}: give each one an address ` +
      "that the others can reach, with --listen or --advertise";
    if (this.#misaddressed !== this.#leader) this.#options.onEvent({ type: "warning", reason });
    this.#misaddressed = this.#leader;
    return reason;
  }

  /** Handles a change of this machine's address. */
  #checkAddress(): void {
    const address = this.#options.advertise(this.address);
    const { host } = this.#advertised;
    if (address.host === host || isOwnHost(host)) return;
    this.#advertised = address;
    this.#replica!.moved(address);
  }

  async #watchServers(): Promise<void> {
    const { signal } = this.#closing;
    const { jetStream, monitors, onEvent } = this.#options;
    let uncertainPolls = 0;
    for (
      await pause(POLL_INTERVAL_MS, signal);
      !signal.aborted;
      await pause(POLL_INTERVAL_MS, signal)
    ) {
      try {
        const acknowledgement = await findAcknowledgement(jetStream, monitors);
        this.#checkAddress();
        await jetStream.quota.refresh();
        // A server that has just exited is still counted for a few seconds.
        uncertainPolls = isUncertain(acknowledgement) ? uncertainPolls + 1 : 0;
        const hasChanged = acknowledgement.means !== this.#acknowledgement.means ||
          acknowledgement.servers?.length !== this.#acknowledgement.servers?.length;
        if (
          signal.aborted || hasChanged && uncertainPolls > 0 && uncertainPolls < MAX_UNCERTAIN_POLLS
        ) continue;
        this.#acknowledgement = acknowledgement;
        if (hasChanged) onEvent({ type: "acknowledgement", acknowledgement });
      } catch {
        // Unsafe settings are reported through `onProblem`, and unreachable servers by the calls
        // that fail.
      }
    }
  }
}
