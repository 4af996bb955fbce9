/**
 * Sends a participant's requests as its host does: `msend` on a persistent connection, every other
 * request on a new one, and each connection with its own fencing token.
 *
 * The network or a proxy may delay a request, and deliver it long after the process has abandoned
 * it or has crashed.
 */

import type { Millis } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";
import type { MemberNumber } from "../history/persistent_history.ts";
import { ConnectionFence } from "../protocol/fencing.ts";
import type { Reply, Request } from "../protocol/messages.ts";
import { DEFAULT_HEARTBEAT_MS } from "./persistent_bounds.ts";
import type { PersistentWorld } from "./persistent_world.ts";
import {
  type ConnectionEnd,
  type RequestConnection,
  SimulatedConnection,
} from "./simulated_connection.ts";

/**
 * The number of attempts, each with a timeout of one heartbeat interval. A paused process makes
 * fewer.
 */
const MAX_ATTEMPTS = 8;
/** The delay between attempts, in heartbeat intervals. */
const RETRY_DELAY_HEARTBEATS = 0.1;

/** How long a granted request may arrive again, in heartbeat intervals. */
export const REQUEST_LIFETIME_HEARTBEATS: number = MAX_ATTEMPTS * (1 + RETRY_DELAY_HEARTBEATS) + 2;

const TIME_RESOLUTION_MS: Millis = 0.001;

/** The caller's side of a connection whose reply is ignored. */
const IGNORE_REPLY: ConnectionEnd<Reply> = { receive: () => {}, closed: () => {} };

/** The machine that sends the requests. */
export interface RequestSource {
  readonly machineNumber: MemberNumber;
  /** The coordinator that requests go to. */
  coordinator: number;
}

/** A connection and its fencing token. */
interface Channel {
  readonly connection: RequestConnection;
  readonly coordinator: number;
  readonly fence: ConnectionFence;
}

/** A request, from its first attempt to its outcome. */
interface PendingRequest {
  readonly request: Request;
  /** No attempt starts after this time. */
  deadline: Millis;
  readonly onAnswer: (reply: Reply | null) => void;
}

/** One attempt that waits for its reply. */
interface Exchange {
  readonly pending: PendingRequest;
  readonly channel: Channel;
  /** The request with its token. */
  readonly stampedRequest: Request;
  readonly sentAt: Millis;
  /** Whether the request has neither arrived nor been delayed. */
  isInFlight: boolean;
}

/** Sends the requests of one process. */
export class SimulatedRequests {
  readonly #world: PersistentWorld;
  readonly #random: Random;
  readonly #machine: RequestSource;
  readonly #whenRunning: (action: () => void) => void;
  readonly #heartbeatMs: Millis;
  /** The persistent connection for `msend`; null until the next `msend` opens it. */
  #persistentChannel: Channel | null = null;
  #exchange: Exchange | null = null;
  /** Whether the timeout timer is running, for this exchange or an earlier one. */
  #isTimerSet = false;

  /** @param whenRunning Runs an action once the process isn't paused; never, if it has crashed. */
  constructor(
    world: PersistentWorld,
    random: Random,
    machine: RequestSource,
    whenRunning: (action: () => void) => void,
  ) {
    this.#world = world;
    this.#random = random;
    this.#machine = machine;
    this.#whenRunning = whenRunning;
    this.#heartbeatMs = world.options.heartbeatMs ?? DEFAULT_HEARTBEAT_MS;
  }

  /**
   * Sends a request, with retries. The reply is null if all attempts fail. Only one request may be
   * outstanding.
   */
  send(request: Request, onAnswer: (reply: Reply | null) => void): void {
    if (request.type !== "msend") {
      // The next message must not overtake this request, so it needs a new token.
      this.#persistentChannel?.connection.releaseCaller();
      this.#persistentChannel = null;
    }
    const deadline = this.#world.time.nowMs +
      MAX_ATTEMPTS * (1 + RETRY_DELAY_HEARTBEATS) * this.#heartbeatMs;
    this.#attempt({ request, deadline, onAnswer }, this.#persistentChannel);
  }

  /** Sends a request once, on a separate connection. There may be no reply. */
  sendOnce(request: Request, onAnswer: (reply: Reply) => void): void {
    const fence = new ConnectionFence();
    const connection = this.#connect(this.#machine.coordinator, {
      ...IGNORE_REPLY,
      receive: (reply) =>
        this.#whenRunning(() => {
          if (fence.mustRetry(reply)) return connection.sendToCallee(fence.stamp(request));
          connection.releaseCaller();
          onAnswer(reply);
        }),
    });
    connection.sendToCallee(fence.stamp(request));
  }

  crash(): void {
    if (this.#exchange !== null) this.#abandon(this.#exchange);
  }

  // --- attempts

  /** Sends a request on `openChannel`, or on a new channel if that is null. */
  #attempt(pending: PendingRequest, openChannel: Channel | null): void {
    const { time, options: { faults: { lateRate } } } = this.#world;
    if (time.nowMs > pending.deadline) {
      this.#persistentChannel = null;
      return pending.onAnswer(null);
    }
    const channel = openChannel ?? this.#openChannel();
    if (pending.request.type === "msend") this.#persistentChannel = channel;
    const stampedRequest = channel.fence.stamp(pending.request);
    const exchange = { pending, channel, stampedRequest, sentAt: time.nowMs, isInFlight: true };
    this.#exchange = exchange;
    if (lateRate > 0 && time.nowMs < this.#faultsEndAt && this.#random.chance(lateRate)) {
      this.#delay(exchange);
      this.#world.counts.broken++;
      channel.connection.break();
      // The user may abort, as with Ctrl-C.
      if (this.#random.chance(0.5)) pending.deadline = time.nowMs;
    } else channel.connection.sendToCallee(stampedRequest);
    this.#awaitAnswer();
  }

  #openChannel(): Channel {
    const { coordinator } = this.#machine;
    const end: ConnectionEnd<Reply> = {
      receive: (reply) => this.#whenRunning(() => this.#receive(channel, reply)),
      closed: () =>
        this.#whenRunning(() => {
          if (this.#persistentChannel === channel) this.#persistentChannel = null;
          if (this.#exchange?.channel === channel) this.#retry(this.#exchange);
        }),
    };
    const connection = this.#connect(coordinator, end, () => {
      if (this.#exchange?.channel === channel) this.#exchange.isInFlight = false;
    });
    const channel: Channel = { connection, coordinator, fence: new ConnectionFence() };
    return channel;
  }

  #receive(channel: Channel, reply: Reply): void {
    const exchange = this.#exchange;
    if (exchange?.channel !== channel) return; // The attempt was abandoned.
    this.#exchange = null;
    this.#world.waitTracker.recordReply(this.#machine.machineNumber, exchange.sentAt);
    if (channel.fence.mustRetry(reply)) return this.#attempt(exchange.pending, channel);
    if (channel !== this.#persistentChannel) channel.connection.releaseCaller();
    const { repeatRate } = this.#world.options.faults;
    if (reply.type === "ok" && this.#random.chance(repeatRate)) this.#sendDuplicate(exchange);
    exchange.pending.onAnswer(reply);
  }

  /** Retries a request that times out. One timer serves all exchanges. */
  #awaitAnswer(): void {
    if (this.#isTimerSet) return;
    this.#isTimerSet = true;
    const { time, waitTracker } = this.#world;
    time.at(this.#exchange!.sentAt + this.#heartbeatMs, () =>
      this.#whenRunning(() => {
        this.#isTimerSet = false;
        const exchange = this.#exchange;
        if (exchange === null) return;
        const { sentAt, channel } = exchange;
        if (time.nowMs - sentAt < this.#heartbeatMs - TIME_RESOLUTION_MS) {
          return this.#awaitAnswer();
        }
        if (!channel.connection.isBroken) {
          waitTracker.recordReply(this.#machine.machineNumber, sentAt);
        }
        this.#retry(exchange);
      }));
  }

  /** Tries the next coordinator, after a delay. */
  #retry(exchange: Exchange): void {
    const { time, options: { coordinators = 1 } } = this.#world;
    this.#abandon(exchange);
    this.#machine.coordinator = (this.#machine.coordinator + 1) % coordinators;
    const next = () => this.#attempt(exchange.pending, null);
    time.after(RETRY_DELAY_HEARTBEATS * this.#heartbeatMs, () => this.#whenRunning(next));
  }

  /** Ends an exchange without a reply. A request in flight is lost, or arrives late. */
  #abandon(exchange: Exchange): void {
    const { time, options: { faults: { lateRate } } } = this.#world;
    this.#exchange = this.#persistentChannel = null;
    exchange.channel.connection.break();
    const mayBeLate = exchange.isInFlight && lateRate > 0 && time.nowMs < this.#faultsEndAt;
    if (mayBeLate && this.#random.chance(0.5)) this.#delay(exchange);
  }

  // --- faults

  get #faultsEndAt(): Millis {
    return this.#world.options.faultPeriodMs;
  }

  /** Delivers a request at a random later time in the fault period. */
  #delay(exchange: Exchange): void {
    const { time, counts, options: { faults } } = this.#world;
    exchange.isInFlight = false;
    const maxDelayMs = Math.min(faults.lateMaxMs, this.#faultsEndAt - time.nowMs);
    time.after(this.#random.between(0, maxDelayMs), () => {
      counts.lateRequests++;
      this.#connect(exchange.channel.coordinator, IGNORE_REPLY).sendToCallee(
        exchange.stampedRequest,
      );
    });
  }

  /** Delivers a request again, some time after it was granted. */
  #sendDuplicate({ stampedRequest }: Exchange): void {
    this.#world.time.after(this.#random.between(0, this.#heartbeatMs), () => {
      this.#world.counts.repeated++;
      this.#connect(this.#machine.coordinator, IGNORE_REPLY).sendToCallee(stampedRequest);
    });
  }

  /**
   * Opens a connection. Whether a process is listening only shows when the first request arrives.
   */
  #connect(
    coordinator: number,
    end: ConnectionEnd<Reply>,
    onArrival?: () => void,
  ): RequestConnection {
    let callee: ConnectionEnd<Request> | null = null;
    const route = { machine: this.#machine.machineNumber, coordinator, isFromCoordinator: false };
    const connection: RequestConnection = new SimulatedConnection(this.#world.net, route, end, {
      receive: (request) => {
        onArrival?.();
        callee ??= this.#world.coordinatorGroup.accept(coordinator, connection);
        if (callee === null) connection.closeCallee();
        else callee.receive(request);
      },
      closed: () => callee?.closed(),
    });
    return connection;
  }
}
