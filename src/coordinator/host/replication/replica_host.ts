/**
 * Runs one of several coordinators on NATS JetStream, with real sockets and a real clock.
 *
 * As the leader, it behaves like a coordinator with a file store. As a follower, it relays to the
 * leader.
 */

import { type Address, formatAddress, type ListenAddress } from "../../../base/address.ts";
import type { Millis } from "../../../base/process.ts";
import { splitFrames } from "../../../codec/framing.ts";
import type { Authenticator } from "../../../net/authenticator.ts";
import { isOwnHost } from "../../../net/own_addresses.ts";
import type { TcpConnection } from "../../../net/tcp_connection.ts";
import type { TcpServer } from "../../../net/tcp_server.ts";
import { pause } from "../../../os/pause.ts";
import type { CoordinatorOutbox } from "../../../persistent/protocol/message_log.ts";
import { ClientRouting } from "../../../persistent/protocol/replication/client_routing.ts";
import type { Leader } from "../../../persistent/protocol/replication/entries.ts";
import { Replica, type ReplicaOutbox } from "../../../persistent/protocol/replication/replica.ts";
import type { Call } from "../../../persistent/protocol/replication/tasks.ts";
import type { Term } from "../../../persistent/protocol/replication/term.ts";
import { noLeaderReply } from "../../../persistent/wire/no_leader.ts";
import type { Acknowledgement } from "../../../persistent/wire/persistent_messages.ts";
import { ActiveCoordinator, PUSH_OPTIONS } from "../active_coordinator.ts";
import type {
  CoordinatorEvent,
  CoordinatorStats,
  RunningCoordinator,
} from "../coordinator_events.ts";
import { bootIdOrRandom, MachineClock } from "../machine_clock.ts";
import { listenForRequests, parseRequest } from "../request_connections.ts";
import { detectDurability, findFreeSpace, isDurabilityUncertain } from "./durability.ts";
import type { JetStream } from "./jet_stream.ts";
import { relay } from "./relay.ts";

/** How long a client's connection waits for a leader. Shorter than the client's timeout. */
const LEADER_WAIT_MS: Millis = 1500;

/**
 * How often the servers' durability is polled, and how many consecutive uncertain results are
 * needed before a change is reported.
 */
const POLL_INTERVAL_MS: Millis = 2000;
const MAX_UNCERTAIN_POLLS = 3;

export interface ReplicaHostOptions {
  /** The persistence threshold. */
  readonly tdMs: Millis;
  /** The store, which the host closes when it stops. */
  readonly jetStream: JetStream;
  /** The store's location, for the status. */
  readonly location: string;
  /** The servers' monitoring endpoints, and the durability that they last reported. */
  readonly monitors: readonly Address[];
  readonly acknowledgement: Acknowledgement;
  /**
   * Maps the listening address to the address at which other coordinators can reach this
   * coordinator.
   */
  readonly advertise: (listening: Address) => Address;
  /** Authenticates peers. By default every peer is accepted. */
  readonly authenticator?: Authenticator | undefined;
  readonly onEvent: (event: CoordinatorEvent) => void;
}

export class ReplicaHost implements RunningCoordinator, ReplicaOutbox {
  /** The caller replaces a durability that was predicted because the stream didn't exist yet. */
  acknowledgement: Acknowledgement;
  readonly #options: ReplicaHostOptions;
  readonly #clock: MachineClock;
  readonly #fatalError = Promise.withResolvers<never>();
  readonly #closeController = new AbortController();
  #server!: TcpServer;
  #advertisedAddress!: Address;
  #replica: Replica | null = null;
  /** Null unless this coordinator is the leader. */
  #activeCoordinator: ActiveCoordinator<Term> | null = null;
  /** Null unless another coordinator is known to be the leader. */
  #leader: Leader | null = null;
  /** Aborted and replaced whenever `#activeCoordinator` or `#leader` changes. */
  #roleController = new AbortController();
  /** Background work that `close` waits for. */
  #backgroundWork: Promise<unknown> = Promise.resolve();
  /** The local `HOST:PORT` of each relay connection to the leader. */
  readonly #relayAddresses = new Set<string>();
  /** The last leader whose advertised address turned out to lead back to this coordinator. */
  #misaddressedLeader: Leader | null = null;
  /**
   * The reason why the protocol's calls are failing. Reported as `#storeFailure` unless a root
   * cause is known.
   */
  #callFailure: string | null = null;
  #storeFailure: string | null = null;
  #deliveredInEarlierTerms = 0;

  /**
   * Listens on `address`; port 0 picks a free port. Call `start` to run the replica.
   *
   * @throws {Error} with a one-line message that names the address.
   */
  static async listen(address: ListenAddress, options: ReplicaHostOptions): Promise<ReplicaHost> {
    const host = new ReplicaHost(options, await bootIdOrRandom());
    const serve = (connection: TcpConnection) => host.#serve(connection);
    host.#server = await listenForRequests(
      address,
      serve,
      options.authenticator,
      host.#fatalError.reject,
    );
    return host;
  }

  private constructor(options: ReplicaHostOptions, bootId: string) {
    this.#options = options;
    this.acknowledgement = options.acknowledgement;
    this.#clock = new MachineClock(bootId);
    this.#fatalError.promise.catch(() => {}); // The caller may never await this promise.
  }

  /** Reads the store, and then either follows the current leader or becomes the leader. */
  start(): void {
    const { tdMs, jetStream, advertise } = this.#options;
    const name = crypto.randomUUID();
    const seed = crypto.getRandomValues(new Uint32Array(1))[0]!;
    this.#advertisedAddress = advertise(this.address);
    const options = { ...PUSH_OPTIONS, tdMs, name, seed, address: this.#advertisedAddress };
    jetStream.quota.query = () => findFreeSpace(jetStream, this.#options.monitors);
    jetStream.replyToPings(name, () => replica.handlePing(this.#clock.now()));
    const replica = this.#replica = new Replica(options, this, this.#clock.now());
    this.#clock.subscribe(null, ({ at }, aheadMs) => replica.clockSetAhead(aheadMs, at));
    this.#backgroundWork = this.#pollServers();
    jetStream.onProblem = () => this.#reportStoreFailure();
    jetStream.permissionDenied.catch(this.#fatalError.reject);
  }

  get address(): Address {
    return this.#server.address;
  }

  get failed(): Promise<never> {
    return this.#fatalError.promise;
  }

  get stats(): CoordinatorStats {
    return {
      ...this.#server.counters,
      status: this.#activeCoordinator?.status() ?? null,
      delivered: this.#deliveredInEarlierTerms +
        (this.#activeCoordinator?.core.deliveredCount ?? 0),
      storeFailure: this.#storeFailure,
    };
  }

  /**
   * Stops the replica. Pending requests are left to the next leader, which detects immediately that
   * this coordinator has stopped.
   */
  async close(): Promise<void> {
    this.#closeController.abort();
    this.#changeRole(null);
    await this.#options.jetStream.close();
    await this.#server.close();
    await this.#backgroundWork;
  }

  // --- ReplicaOutbox

  call(callId: number, call: Call): void {
    void this.#options.jetStream.perform(call).then((outcome) => {
      if (this.#closeController.signal.aborted) return;
      this.#replica!.callCompleted(callId, outcome, this.#clock.now());
      this.#activeCoordinator?.afterTurn();
    }).catch(this.#fatalError.reject);
  }

  lead(createCore: (outbox: CoordinatorOutbox) => Term): void {
    const { tdMs, authenticator, onEvent, location } = this.#options;
    this.#changeRole(null);
    onEvent({ type: "leading" });
    const leader = formatAddress(this.#advertisedAddress);
    this.#activeCoordinator = new ActiveCoordinator({
      tdMs,
      authenticator,
      createCore,
      onEvent,
      onError: this.#fatalError.reject,
      now: () => this.#clock.now(),
      storeSummary: (term) => term.log,
      confirmLeadership: (term, onConfirmed) => term.confirmLeadership(onConfirmed),
      describeConfirmationTimeout: () =>
        `The leading coordinator waits for its store: ${
          this.#storeFailure ?? "the servers don't answer"
        }`,
      storeStatusFields: () => ({ acknowledgement: this.acknowledgement, leader, location }),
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
    this.#reportStoreFailure();
  }

  warn(reason: string): void {
    this.#options.onEvent({ type: "warning", reason });
  }

  #reportStoreFailure(): void {
    const failure = this.#options.jetStream.problem ?? this.#callFailure;
    if (failure === this.#storeFailure) return;
    this.#storeFailure = failure;
    this.#options.onEvent({ type: "store", failure });
  }

  // --- roles

  #changeRole(leader: Leader | null): void {
    if (this.#activeCoordinator !== null) {
      this.#deliveredInEarlierTerms += this.#activeCoordinator.core.deliveredCount;
      this.#backgroundWork = Promise.all([this.#backgroundWork, this.#activeCoordinator.close()])
        .then(() => {});
    }
    this.#activeCoordinator = null;
    this.#leader = leader;
    this.#roleController.abort();
    this.#roleController = new AbortController();
  }

  /** Serves a client's connection. While there is no leader, only `status` gets a reply. */
  async #serve(connection: TcpConnection): Promise<void> {
    const initialFrames = await connection.receiveFrames();
    if (initialFrames === undefined) return;
    const isLoop = this.#relayAddresses.has(formatAddress(connection.remote));
    const reason = isLoop
      ? this.#reportLoop()
      : await this.#serveOrRelay(connection, initialFrames);
    if (reason === null) return;
    if (parseRequest(connection.decode(splitFrames(initialFrames)[0]!), "").type !== "status") {
      return;
    }
    await connection.send(noLeaderReply(reason));
  }

  /**
   * Serves a connection locally or relays it to the leader. Returns the reason if neither is
   * possible, otherwise null.
   */
  async #serveOrRelay(
    connection: TcpConnection,
    initialFrames: Uint8Array,
  ): Promise<string | null> {
    let relayFailure: string | null = null;
    const routing = new ClientRouting(performance.now() + LEADER_WAIT_MS);
    while (!this.#closeController.signal.aborted) {
      const { signal } = this.#roleController;
      const step = routing.next(this.#activeCoordinator !== null, this.#leader, performance.now());
      switch (step.type) {
        case "serve":
          await this.#activeCoordinator!.serve(connection, initialFrames);
          return null;
        case "relay":
          try {
            const { authenticator } = this.#options;
            const options = { authenticator, signal, localAddresses: this.#relayAddresses };
            await relay(connection, initialFrames, step.address, options);
            return null;
          } catch (error) {
            if (!signal.aborted) relayFailure = (error as Error).message;
          }
          break;
        case "wait":
          await pause(step.ms, signal);
          break;
        case "close":
          return this.#leader !== null && relayFailure !== null
            ? `${relayFailure}. If the leader has another address, restart it with --advertise ADDRESS:PORT`
            : `No coordinator leads at the moment: ${this.#storeFailure ?? "one is taking over"}`;
      }
    }
    return null;
  }

  /**
   * Warns about a relayed connection that has looped back to this coordinator, once per leader.
   * Returns the warning's text.
   */
  #reportLoop(): string {
    const reason = "The leader's address leads to another coordinator: give each one an address " +
      "that the others can reach, with --listen or --advertise";
    if (this.#misaddressedLeader !== this.#leader) {
      this.#options.onEvent({ type: "warning", reason });
    }
    this.#misaddressedLeader = this.#leader;
    return reason;
  }

  /** Updates the advertised address if this machine's address has changed. */
  #updateAdvertisedAddress(): void {
    const address = this.#options.advertise(this.address);
    const { host } = this.#advertisedAddress;
    if (address.host === host || isOwnHost(host)) return;
    this.#advertisedAddress = address;
    this.#replica!.setAddress(address);
  }

  async #pollServers(): Promise<void> {
    const { signal } = this.#closeController;
    const { jetStream, monitors, onEvent } = this.#options;
    let uncertainPolls = 0;
    for (
      await pause(POLL_INTERVAL_MS, signal);
      !signal.aborted;
      await pause(POLL_INTERVAL_MS, signal)
    ) {
      try {
        const acknowledgement = await detectDurability(jetStream, monitors);
        this.#updateAdvertisedAddress();
        await jetStream.quota.refresh();
        // A server that has just exited is still reported as reachable for a few seconds.
        uncertainPolls = isDurabilityUncertain(acknowledgement) ? uncertainPolls + 1 : 0;
        const hasChanged = acknowledgement.means !== this.acknowledgement.means ||
          acknowledgement.servers?.length !== this.acknowledgement.servers?.length;
        if (
          signal.aborted || hasChanged && uncertainPolls > 0 && uncertainPolls < MAX_UNCERTAIN_POLLS
        ) continue;
        this.acknowledgement = acknowledgement;
        if (hasChanged) onEvent({ type: "acknowledgement", acknowledgement });
      } catch {
        // Unsafe settings are reported through `onProblem`, and unreachable servers by the calls
        // that fail.
      }
    }
  }
}
