/**
 * Sends a participant's requests as a real host does: `msend` on a persistent connection, and every
 * other request on a new connection. Each connection has its own fencing token.
 *
 * The network or a proxy may delay a request, and deliver it long after the process has abandoned
 * the request or has crashed.
 */

import type { Millis } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";
import type { MemberNumber } from "../history/persistent_history.ts";
import { ConnectionFence, FirstAttempt } from "../protocol/fencing.ts";
import type { Reply, Request } from "../protocol/messages.ts";
import { DEFAULT_HEARTBEAT_MS } from "./persistent_bounds.ts";
import type { PersistentWorld } from "./persistent_world.ts";
import {
  type ConnectionEnd,
  type RequestConnection,
  SimulatedConnection,
} from "./simulated_connection.ts";

/**
 * The maximum number of attempts, each with a timeout of one heartbeat interval. A paused process
 * makes fewer attempts.
 */
const MAX_ATTEMPTS = 8;
/** The delay between attempts, in heartbeat intervals. */
const RETRY_DELAY_HEARTBEATS = 0.1;

/** How long duplicates of a granted request may still arrive, in heartbeat intervals. */
export const REQUEST_LIFETIME_HEARTBEATS: number = MAX_ATTEMPTS * (1 + RETRY_DELAY_HEARTBEATS) + 2;

const TIME_RESOLUTION_MS: Millis = 0.001;

/** The caller's side of a connection whose reply is ignored. */
const IGNORE_REPLY: ConnectionEnd<Reply> = { receive: () => {}, closed: () => {} };

/** The machine that sends the requests. */
export interface RequestSource {
  readonly machineNumber: MemberNumber;
  /** The coordinator that the machine sends its requests to. */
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
  readonly firstAttempt: FirstAttempt;
  /** No attempt starts after this time. */
  deadline: Millis;
  readonly onReply: (reply: Reply | null) => void;
}

/** An attempt that is waiting for its reply. */
interface Attempt {
  readonly pending: PendingRequest;
  readonly channel: Channel;
  /** The request, stamped with the channel's fencing token. */
  readonly stampedRequest: Request;
  readonly sentAt: Millis;
  /**
   * Whether the request is still on its way: it hasn't arrived, and hasn't been rescheduled to
   * arrive late.
   */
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
  #currentAttempt: Attempt | null = null;
  /** Whether the timeout timer is running, for the current attempt or an earlier one. */
  #isTimerSet = false;

  /**
   * @param whenRunning Runs an action as soon as the process isn't paused. If the process has
   * crashed, the action never runs.
   */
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
  send(request: Request, onReply: (reply: Reply | null) => void): void {
    if (request.type !== "msend") {
      // The next message must not overtake this request, so it needs a new token.
      this.#persistentChannel?.connection.releaseCaller();
      this.#persistentChannel = null;
    }
    const deadline = this.#world.time.nowMs +
      MAX_ATTEMPTS * (1 + RETRY_DELAY_HEARTBEATS) * this.#heartbeatMs;
    const pending = { request, firstAttempt: new FirstAttempt(), deadline, onReply };
    this.#startAttempt(pending, this.#persistentChannel);
  }

  /** Sends a request once, on a separate connection. There may be no reply. */
  sendOnce(request: Request, onReply: (reply: Reply) => void): void {
    const fence = new ConnectionFence();
    const connection = this.#connect(this.#machine.coordinator, {
      ...IGNORE_REPLY,
      receive: (reply) =>
        this.#whenRunning(() => {
          if (fence.mustRetry(reply)) return connection.sendToCallee(fence.stamp(request));
          connection.releaseCaller();
          onReply(reply);
        }),
    });
    connection.sendToCallee(fence.stamp(request));
  }

  crash(): void {
    if (this.#currentAttempt !== null) this.#abandon(this.#currentAttempt);
  }

  // --- attempts

  /** Sends a request on `openChannel`, or on a new channel if `openChannel` is null. */
  #startAttempt(pending: PendingRequest, openChannel: Channel | null): void {
    const { time, options: { faults: { lateRate } } } = this.#world;
    if (time.nowMs > pending.deadline) {
      this.#persistentChannel = null;
      return pending.onReply(null);
    }
    const channel = openChannel ?? this.#openChannel();
    if (pending.request.type === "msend") this.#persistentChannel = channel;
    const stampedRequest = channel.fence.stamp(pending.request, pending.firstAttempt);
    const attempt = { pending, channel, stampedRequest, sentAt: time.nowMs, isInFlight: true };
    this.#currentAttempt = attempt;
    if (lateRate > 0 && time.nowMs < this.#faultsEndAt && this.#random.chance(lateRate)) {
      this.#deliverLate(attempt);
      channel.connection.break();
      // The user may abort, as with Ctrl-C.
      if (this.#random.chance(0.5)) pending.deadline = time.nowMs;
    } else channel.connection.sendToCallee(stampedRequest);
    this.#startReplyTimer();
  }

  #openChannel(): Channel {
    const { coordinator } = this.#machine;
    const callerEnd: ConnectionEnd<Reply> = {
      receive: (reply) => this.#whenRunning(() => this.#receive(channel, reply)),
      closed: () =>
        this.#whenRunning(() => {
          if (this.#persistentChannel === channel) this.#persistentChannel = null;
          if (this.#currentAttempt?.channel === channel) this.#retry(this.#currentAttempt);
        }),
    };
    const connection = this.#connect(coordinator, callerEnd, () => {
      if (this.#currentAttempt?.channel === channel) this.#currentAttempt.isInFlight = false;
    });
    const channel: Channel = { connection, coordinator, fence: new ConnectionFence() };
    return channel;
  }

  #receive(channel: Channel, reply: Reply): void {
    const attempt = this.#currentAttempt;
    if (attempt?.channel !== channel) return; // The attempt was abandoned.
    this.#currentAttempt = null;
    this.#world.waitTracker.recordWaitEnd(this.#machine.machineNumber, attempt.sentAt);
    if (channel.fence.mustRetry(reply)) return this.#startAttempt(attempt.pending, channel);
    if (channel !== this.#persistentChannel) channel.connection.releaseCaller();
    const { repeatRate } = this.#world.options.faults;
    if (reply.type === "ok" && this.#random.chance(repeatRate)) this.#sendDuplicate(attempt);
    attempt.pending.onReply(reply);
  }

  /** Starts the timer that retries a request after a timeout. One timer serves all attempts. */
  #startReplyTimer(): void {
    if (this.#isTimerSet) return;
    this.#isTimerSet = true;
    const { time, waitTracker } = this.#world;
    time.at(this.#currentAttempt!.sentAt + this.#heartbeatMs, () =>
      this.#whenRunning(() => {
        this.#isTimerSet = false;
        const attempt = this.#currentAttempt;
        if (attempt === null) return;
        const { sentAt, channel } = attempt;
        if (time.nowMs - sentAt < this.#heartbeatMs - TIME_RESOLUTION_MS) {
          return this.#startReplyTimer();
        }
        if (!channel.connection.isBroken) {
          waitTracker.recordWaitEnd(this.#machine.machineNumber, sentAt);
        }
        this.#retry(attempt);
      }));
  }

  /** Tries the next coordinator, after a delay. */
  #retry(attempt: Attempt): void {
    const { time, options: { coordinators = 1 } } = this.#world;
    this.#abandon(attempt);
    this.#machine.coordinator = (this.#machine.coordinator + 1) % coordinators;
    const startNextAttempt = () => this.#startAttempt(attempt.pending, null);
    time.after(
      RETRY_DELAY_HEARTBEATS * this.#heartbeatMs,
      () => this.#whenRunning(startNextAttempt),
    );
  }

  /** Ends an attempt without a reply. A request in flight is lost, or arrives late. */
  #abandon(attempt: Attempt): void {
    const { time, options: { faults: { lateRate } } } = this.#world;
    this.#currentAttempt = this.#persistentChannel = null;
    attempt.channel.connection.break();
    const mayBeLate = attempt.isInFlight && lateRate > 0 && time.nowMs < this.#faultsEndAt;
    if (mayBeLate && this.#random.chance(0.5)) this.#deliverLate(attempt);
  }

  // --- faults

  get #faultsEndAt(): Millis {
    return this.#world.options.faultPeriodMs;
  }

  /** Delivers a request at a random later time in the fault period. */
  #deliverLate(attempt: Attempt): void {
    const { time, counts, options: { faults } } = this.#world;
    attempt.isInFlight = false;
    const maxDelayMs = Math.min(faults.lateMaxMs, this.#faultsEndAt - time.nowMs);
    time.after(this.#random.between(0, maxDelayMs), () => {
      counts.lateRequests++;
      this.#connect(attempt.channel.coordinator, IGNORE_REPLY).sendToCallee(
        attempt.stampedRequest,
      );
    });
  }

  /** Delivers a retry of a request, some time after it was granted. */
  #sendDuplicate({ stampedRequest, pending }: Attempt): void {
    const retry = { ...stampedRequest, since: pending.firstAttempt.answered };
    this.#world.time.after(this.#random.between(0, this.#heartbeatMs), () => {
      this.#world.counts.repeated++;
      this.#connect(this.#machine.coordinator, IGNORE_REPLY).sendToCallee(retry);
    });
  }

  /**
   * Opens a connection. The caller only learns whether a process is listening once the first
   * request has arrived.
   */
  #connect(
    coordinator: number,
    callerEnd: ConnectionEnd<Reply>,
    onArrival?: () => void,
  ): RequestConnection {
    let callee: ConnectionEnd<Request> | null = null;
    const route = { machine: this.#machine.machineNumber, coordinator, isFromCoordinator: false };
    const connection: RequestConnection = new SimulatedConnection(
      this.#world.net,
      route,
      callerEnd,
      {
        receive: (request) => {
          onArrival?.();
          callee ??= this.#world.coordinatorGroup.accept(coordinator, connection);
          if (callee === null) connection.closeCallee();
          else callee.receive(request);
        },
        closed: () => callee?.closed(),
      },
    );
    return connection;
  }
}
