/**
 * One of several coordinators on NATS JetStream: its protocol on real sockets and a real clock.
 *
 * While it leads, it acts as a coordinator with a file does. Otherwise it relays to the leader.
 *
 * @module
 */

import type { Door } from "../../../core/host/door.ts";
import { isOwnHost } from "../../../core/host/own_addresses.ts";
import { pause } from "../../../core/host/pause.ts";
import type { TcpConnection } from "../../../core/host/tcp_connection.ts";
import type { TcpServer } from "../../../core/host/tcp_server.ts";
import { type Address, formatAddress } from "../../../core/protocol/address.ts";
import type { Millis } from "../../../core/protocol/process.ts";
import { bodiesOf } from "../../../core/wire/framing.ts";
import type { CoordinatorOutbox } from "../../protocol/message_log.ts";
import type { Leader } from "../../protocol/replication/entries.ts";
import { Replica, type ReplicaOutbox } from "../../protocol/replication/replica.ts";
import type { Call } from "../../protocol/replication/tasks.ts";
import type { Term } from "../../protocol/replication/term.ts";
import { ActingCoordinator, PUSHING } from "../acting_coordinator.ts";
import { listenForRequests, typed } from "../coordinator_clients.ts";
import type {
  Acknowledgement,
  CoordinatorEvent,
  CoordinatorFigures,
  RunningCoordinator,
} from "../coordinator_news.ts";
import { MachineClock, readBoot } from "../machine_time.ts";
import type { JetStream } from "./jet_stream.ts";
import { relay } from "./relay.ts";
import { findAcknowledgement, findRoom, isUncertain } from "./acknowledgement.ts";
import { NO_LEADER_TEXTS, noLeaderReply } from "../../wire/no_leader.ts";

/** How long a client is kept waiting for a leader: less than it waits for an answer. */
const LEADER_MS: Millis = 1500;

/** How often the servers are asked what an acknowledgement means; and how often in a row that may be
 * unknown before it is said. */
const LOOK_MS: Millis = 2000;
const DOUBTS_MAX = 3;

/** How a coordinator of a replicated store runs. */
export interface ReplicaHostOptions {
  /** The persistence threshold. */
  readonly tdMs: Millis;
  /** The store, which the host closes at the end. */
  readonly jetStream: JetStream;
  /** Where the status says that the store is. */
  readonly location?: string;
  /** The servers' monitoring endpoints, and what they have said last. */
  readonly monitors: readonly Address[];
  readonly acknowledgement: Acknowledgement;
  /** Where other coordinators reach this one, if it listens at this address. */
  readonly advertise: (listening: Address) => Address;
  /** Lets in who may take part; everybody by default. */
  readonly door?: Door | undefined;
  /** Called for every change. */
  readonly onEvent: (event: CoordinatorEvent) => void;
}

/** A coordinator that listens. */
export class ReplicaHost implements RunningCoordinator, ReplicaOutbox {
  readonly #options: ReplicaHostOptions;
  readonly #clock: MachineClock;
  readonly #failed = Promise.withResolvers<never>();
  readonly #closing = new AbortController();
  #acknowledgement: Acknowledgement;
  #server!: TcpServer;
  /** Where other coordinators reach this one. */
  #advertised!: Address;
  #replica: Replica | null = null;
  /** Null while it doesn't lead. */
  #acting: ActingCoordinator<Term> | null = null;
  /** Null unless another one is known to lead. */
  #leader: Leader | null = null;
  /** Aborted, and replaced, whenever either of the two changes. */
  #role = new AbortController();
  /** What must end before this does. */
  #ending: Promise<unknown> = Promise.resolve();
  /** This end of its connections to the leader, as `HOST:PORT`. */
  readonly #relaying = new Set<string>();
  /** The leader that was last found to have this coordinator's address. */
  #misaddressed: Leader | null = null;
  /** Why the protocol's calls fail, and the reason that was reported: a known cause goes first. */
  #callFailure: string | null = null;
  #storeFailure: string | null = null;
  #deliveredBefore = 0;

  /**
   * Listens on `address`, port 0 for any. It takes part from `begin` on.
   *
   * @throws {Error} in one line that names the address, if that fails.
   */
  static async listen(address: Address, options: ReplicaHostOptions): Promise<ReplicaHost> {
    const host = new ReplicaHost(options, await readBoot());
    const serve = (connection: TcpConnection) => host.#serve(connection);
    host.#server = await listenForRequests(address, serve, options.door, host.#failed.reject);
    return host;
  }

  private constructor(options: ReplicaHostOptions, boot: string) {
    this.#options = options;
    this.#acknowledgement = options.acknowledgement;
    this.#clock = new MachineClock(boot);
    this.#failed.promise.catch(() => {}); // It may not be awaited.
  }

  /** Reads the store, and follows the leader or becomes it. */
  begin(): void {
    const { tdMs, jetStream, advertise } = this.#options;
    const name = crypto.randomUUID();
    const seed = crypto.getRandomValues(new Uint32Array(1))[0]!;
    this.#advertised = advertise(this.address);
    const options = { ...PUSHING, tdMs, name, seed, address: this.#advertised };
    jetStream.room.ask = () => findRoom(jetStream, this.#options.monitors);
    jetStream.answerPings(name, () => replica.pinged(this.#clock.now()));
    const replica = this.#replica = new Replica(options, this, this.#clock.now());
    this.#clock.follow(null, ({ at }, aheadMs) => replica.clockSetAhead(aheadMs, at));
    this.#ending = this.#watchServers();
    jetStream.onProblem = () => this.#reportStore();
    jetStream.forbidden.catch(this.#failed.reject);
  }

  get address(): Address {
    return this.#server.address;
  }

  get acknowledgement(): Acknowledgement {
    return this.#acknowledgement;
  }

  /** Replaces the prediction for a stream that didn't exist when this began to listen. */
  set acknowledgement(acknowledgement: Acknowledgement) {
    this.#acknowledgement = acknowledgement;
  }

  get failed(): Promise<never> {
    return this.#failed.promise;
  }

  get figures(): CoordinatorFigures {
    return {
      ...this.#server.counters,
      status: this.#acting?.status() ?? null,
      delivered: this.#deliveredBefore + (this.#acting?.core.delivered ?? 0),
      storeFailure: this.#storeFailure,
    };
  }

  /** Unanswered requests are left to the next leader, which notices at once that this one is gone. */
  async close(): Promise<void> {
    this.#closing.abort();
    this.#changeRole(null);
    await this.#options.jetStream.close();
    await this.#server.close();
    await this.#ending;
  }

  // --- ReplicaOutbox

  call(number: number, call: Call): void {
    void this.#options.jetStream.perform(call).then((outcome) => {
      if (this.#closing.signal.aborted) return;
      this.#replica!.answered(number, outcome, this.#clock.now());
      this.#acting?.afterTurn();
    }).catch(this.#failed.reject);
  }

  lead(begin: (outbox: CoordinatorOutbox) => Term): void {
    const { tdMs, door, onEvent, location } = this.#options;
    this.#changeRole(null);
    onEvent({ type: "leading" });
    const leader = formatAddress(this.#advertised);
    this.#acting = new ActingCoordinator({
      tdMs, door, begin, onEvent, onError: this.#failed.reject,
      now: () => this.#clock.now(),
      log: (term) => term.log,
      confirm: (term, onConfirmed) => term.confirm(onConfirmed),
      whyUnconfirmed: () =>
        `${NO_LEADER_TEXTS.storeUnavailable}: ${
          this.#storeFailure ?? "the servers don't answer"
        }`,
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

  trouble(failure: string | null): void {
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
    if (this.#acting !== null) {
      this.#deliveredBefore += this.#acting.core.delivered;
      this.#ending = Promise.all([this.#ending, this.#acting.close()]).then(() => {});
    }
    this.#acting = null;
    this.#leader = leader;
    this.#role.abort();
    this.#role = new AbortController();
  }

  /** Without a leader, a request gets no answer: an error would say that nothing has been done, but an
   * earlier attempt may have been. */
  async #serve(connection: TcpConnection): Promise<void> {
    const first = await connection.receiveFrames();
    if (first === undefined) return;
    const isOwn = this.#relaying.has(formatAddress(connection.remote));
    const reason = isOwn ? this.#tellMisaddressed() : await this.#passOn(connection, first);
    if (reason === null) return;
    if (typed(connection.decode(bodiesOf(first)[0]!), "").type !== "status") return;
    await connection.send(noLeaderReply(reason));
  }

  /** Has a connection served by whoever leads. Returns why that isn't possible, or null. */
  async #passOn(connection: TcpConnection, first: Uint8Array): Promise<string | null> {
    let unreachable: string | null = null;
    for (const end = performance.now() + LEADER_MS; performance.now() < end;) {
      if (this.#closing.signal.aborted) return null;
      if (this.#acting !== null) return this.#acting.serve(connection, first).then(() => null);
      const { signal } = this.#role;
      const options = { door: this.#options.door, signal, ends: this.#relaying };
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

  /** What it has passed on has come back to it. */
  #tellMisaddressed(): string {
    const reason = `${NO_LEADER_TEXTS.misaddressed}: give each one an address ` +
      "that the others can reach, with --listen or --advertise";
    if (this.#misaddressed !== this.#leader) this.#options.onEvent({ type: "warning", reason });
    this.#misaddressed = this.#leader;
    return reason;
  }

  /** Follows a change of this machine's address. */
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
    let doubts = 0;
    for (await pause(LOOK_MS, signal); !signal.aborted; await pause(LOOK_MS, signal)) {
      try {
        const acknowledgement = await findAcknowledgement(jetStream, monitors);
        this.#checkAddress();
        await jetStream.room.refresh();
        // A server that has just ended is still counted for some seconds.
        doubts = isUncertain(acknowledgement) ? doubts + 1 : 0;
        const hasChanged = acknowledgement.means !== this.#acknowledgement.means ||
          acknowledgement.servers?.length !== this.#acknowledgement.servers?.length;
        if (signal.aborted || hasChanged && doubts > 0 && doubts < DOUBTS_MAX) continue;
        this.#acknowledgement = acknowledgement;
        if (hasChanged) onEvent({ type: "acknowledgement", acknowledgement });
      } catch {
        // Unsafe settings are reported through `onProblem`, and absent servers by the calls that fail.
      }
    }
  }
}
