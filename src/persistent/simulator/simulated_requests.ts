/**
 * The requests of a participant's process, sent as its host sends them: `msend` on a kept connection,
 * each other request on its own, and every connection with its own fencing token.
 *
 * The network or a proxy may hold a request up, and deliver it long after the process has given it up
 * or has crashed.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import type { Random } from "../../core/protocol/random.ts";
import type { MemberNumber } from "../history/persistent_history.ts";
import { ConnectionFence } from "../protocol/fencing.ts";
import type { Reply, Request } from "../protocol/messages.ts";
import { USUAL_SIGN_MS } from "./persistent_bounds.ts";
import type { PersistentWorld } from "./persistent_world.ts";
import {
  type ConnectionEnd,
  type RequestConnection,
  SimulatedConnection,
} from "./simulated_connection.ts";

/** A request is retried if there is no answer within one heartbeat interval; and this often, unless a
 * pause of the process makes it fewer. */
const ATTEMPTS = 8;
/** Pause between attempts, as a share of that interval. */
const RETRY_SHARE = 0.1;

/** For how many of these intervals a request that was granted may arrive again. */
export const REQUEST_SIGNS: number = ATTEMPTS * (1 + RETRY_SHARE) + 2;

/** Times are rounded to this. */
const MICRO_MS: Millis = 0.001;

/** For a connection on which nobody waits for an answer. */
const NOBODY: ConnectionEnd<Reply> = { receive: () => {}, closed: () => {} };

/** The machine that sends the requests. */
export interface Requester {
  readonly number: MemberNumber;
  /** The coordinator that it asks. */
  coordinator: number;
}

/** A connection and its token. */
interface Channel {
  readonly connection: RequestConnection;
  readonly coordinator: number;
  readonly fence: ConnectionFence;
}

/** A request, from its first attempt to its outcome. */
interface Pending {
  readonly request: Request;
  /** No attempt begins after this time. */
  giveUpAt: Millis;
  readonly onAnswer: (reply: Reply | null) => void;
}

/** A request that was sent once, and waits for its answer. */
interface Exchange {
  readonly pending: Pending;
  readonly channel: Channel;
  /** With the token. */
  readonly sent: Request;
  readonly sentAt: Millis;
  /** Whether it has neither arrived nor been held up. */
  isInFlight: boolean;
}

/** Sends the requests of one process. */
export class SimulatedRequests {
  readonly #world: PersistentWorld;
  readonly #random: Random;
  readonly #machine: Requester;
  readonly #asProcess: (action: () => void) => void;
  /** The heartbeat interval. */
  readonly #signMs: Millis;
  /** The connection for `msend`; null if the next one opens it. */
  #kept: Channel | null = null;
  #exchange: Exchange | null = null;
  /** Whether a timer runs for the exchange, or for an earlier one. */
  #isAwaiting = false;

  /** @param asProcess Does something once the process isn't paused; never if it has crashed. */
  constructor(
    world: PersistentWorld,
    random: Random,
    machine: Requester,
    asProcess: (action: () => void) => void,
  ) {
    this.#world = world;
    this.#random = random;
    this.#machine = machine;
    this.#asProcess = asProcess;
    this.#signMs = world.options.signOfLifeMs ?? USUAL_SIGN_MS;
  }

  /** Sends a request until it is answered, or given up: then the reply is null. One at a time. */
  send(request: Request, onAnswer: (reply: Reply | null) => void): void {
    if (request.type !== "msend") {
      // The next message must not overtake this request, so it needs a new token.
      this.#kept?.connection.leave();
      this.#kept = null;
    }
    const giveUpAt = this.#world.time.nowMs + ATTEMPTS * (1 + RETRY_SHARE) * this.#signMs;
    this.#attempt({ request, giveUpAt, onAnswer }, this.#kept);
  }

  /** Sends a request on one connection, beside the others. There may be no answer. */
  sendOnce(request: Request, onAnswer: (reply: Reply) => void): void {
    const fence = new ConnectionFence();
    const connection = this.#connect(this.#machine.coordinator, {
      ...NOBODY,
      receive: (reply) =>
        this.#asProcess(() => {
          if (fence.mustRepeat(reply)) return connection.call(fence.stamp(request));
          connection.leave();
          onAnswer(reply);
        }),
    });
    connection.call(fence.stamp(request));
  }

  /** The process dies. */
  crash(): void {
    if (this.#exchange !== null) this.#abandon(this.#exchange);
  }

  // --- attempts

  /** Sends a request on a connection, or on a new one. */
  #attempt(pending: Pending, open: Channel | null): void {
    const { time, options: { faults: { lateRate } } } = this.#world;
    if (time.nowMs > pending.giveUpAt) {
      this.#kept = null;
      return pending.onAnswer(null);
    }
    const channel = open ?? this.#open();
    if (pending.request.type === "msend") this.#kept = channel;
    const sent = channel.fence.stamp(pending.request);
    const exchange = { pending, channel, sent, sentAt: time.nowMs, isInFlight: true };
    this.#exchange = exchange;
    if (lateRate > 0 && time.nowMs < this.#faultsEndAt && this.#random.chance(lateRate)) {
      this.#holdUp(exchange);
      this.#world.counts.broken++;
      channel.connection.break();
      // Its user may lose patience, as with Ctrl-C.
      if (this.#random.chance(0.5)) pending.giveUpAt = time.nowMs;
    } else channel.connection.call(sent);
    this.#awaitAnswer();
  }

  #open(): Channel {
    const { coordinator } = this.#machine;
    const end: ConnectionEnd<Reply> = {
      receive: (reply) => this.#asProcess(() => this.#receive(channel, reply)),
      closed: () =>
        this.#asProcess(() => {
          if (this.#kept === channel) this.#kept = null;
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
    if (exchange?.channel !== channel) return; // Given up.
    this.#exchange = null;
    this.#world.watch.answered(this.#machine.number, exchange.sentAt);
    if (channel.fence.mustRepeat(reply)) return this.#attempt(exchange.pending, channel);
    if (channel !== this.#kept) channel.connection.leave();
    const { repeatRate } = this.#world.options.faults;
    if (reply.type === "ok" && this.#random.chance(repeatRate)) this.#repeat(exchange);
    exchange.pending.onAnswer(reply);
  }

  /** Retries a request that has no answer in time. One timer serves all exchanges. */
  #awaitAnswer(): void {
    if (this.#isAwaiting) return;
    this.#isAwaiting = true;
    const { time, watch } = this.#world;
    time.at(this.#exchange!.sentAt + this.#signMs, () =>
      this.#asProcess(() => {
        this.#isAwaiting = false;
        const exchange = this.#exchange;
        if (exchange === null) return;
        const { sentAt, channel } = exchange;
        if (time.nowMs - sentAt < this.#signMs - MICRO_MS) return this.#awaitAnswer();
        if (!channel.connection.isBroken) watch.answered(this.#machine.number, sentAt);
        this.#retry(exchange);
      }));
  }

  /** Tries the next coordinator, after a pause. */
  #retry(exchange: Exchange): void {
    const { time, options: { coordinators = 1 } } = this.#world;
    this.#abandon(exchange);
    this.#machine.coordinator = (this.#machine.coordinator + 1) % coordinators;
    const next = () => this.#attempt(exchange.pending, null);
    time.after(RETRY_SHARE * this.#signMs, () => this.#asProcess(next));
  }

  /** Ends an exchange without an answer. A request that is in flight is lost, or arrives late. */
  #abandon(exchange: Exchange): void {
    const { time, options: { faults: { lateRate } } } = this.#world;
    this.#exchange = this.#kept = null;
    exchange.channel.connection.break();
    const mayBeLate = exchange.isInFlight && lateRate > 0 && time.nowMs < this.#faultsEndAt;
    if (mayBeLate && this.#random.chance(0.5)) this.#holdUp(exchange);
  }

  // --- faults

  get #faultsEndAt(): Millis {
    return this.#world.options.faultPeriodMs;
  }

  /** Delivers a request at any later time before the faults end. */
  #holdUp(exchange: Exchange): void {
    const { time, counts, options: { faults } } = this.#world;
    exchange.isInFlight = false;
    const longestMs = Math.min(faults.lateMaxMs, this.#faultsEndAt - time.nowMs);
    time.after(this.#random.between(0, longestMs), () => {
      counts.lateRequests++;
      this.#connect(exchange.channel.coordinator, NOBODY).call(exchange.sent);
    });
  }

  /** Delivers a request again, some time after it was granted. */
  #repeat({ sent }: Exchange): void {
    this.#world.time.after(this.#random.between(0, this.#signMs), () => {
      this.#world.counts.repeated++;
      this.#connect(this.#machine.coordinator, NOBODY).call(sent);
    });
  }

  /** Whether anybody listens shows when the first request arrives. */
  #connect(
    coordinator: number,
    end: ConnectionEnd<Reply>,
    onArrival?: () => void,
  ): RequestConnection {
    let callee: ConnectionEnd<Request> | null = null;
    const way = { machine: this.#machine.number, coordinator, isFromCoordinator: false };
    const connection: RequestConnection = new SimulatedConnection(this.#world.net, way, end, {
      receive: (request) => {
        onArrival?.();
        callee ??= this.#world.coordination.accept(coordinator, connection);
        if (callee === null) connection.end();
        else callee.receive(request);
      },
      closed: () => callee?.closed(),
    });
    return connection;
  }
}
