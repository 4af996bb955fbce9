/**
 * Runs a participant's request pipelines on simulated connections.
 *
 * The network or a proxy may delay a request, and deliver it long after the process has abandoned
 * the request or has crashed.
 */

import type { Address } from "../../base/address.ts";
import { BrokenInvariant } from "../../base/assert.ts";
import type { Millis } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";
import { DeadlineTimer } from "../../simulation/simulator/virtual_time.ts";
import type { MemberNumber } from "../history/persistent_history.ts";
import { CoordinatorSelector, RetrySchedule } from "../protocol/failover.ts";
import { RequestRouter } from "../protocol/fencing.ts";
import type { Reply, Request } from "../protocol/messages.ts";
import {
  type PendingRequest,
  RequestPipeline,
  StrayReplyError,
} from "../protocol/request_pipeline.ts";
import type { PersistentWorld } from "./persistent_world.ts";
import {
  type ConnectionEnd,
  type RequestConnection,
  SimulatedConnection,
} from "./simulated_connection.ts";

/**
 * A process gives up after this many heartbeat intervals. It abandons a connection after one, which
 * is sooner than a real host does, so that short runs have many retries.
 */
const REQUEST_TIMEOUT_HEARTBEATS = 9;

/** How long duplicates of a granted request may still arrive, in heartbeat intervals. */
export const REQUEST_LIFETIME_HEARTBEATS: number = REQUEST_TIMEOUT_HEARTBEATS + 2;

const TIME_RESOLUTION_MS: Millis = 0.001;

/** The caller's side of a connection whose reply is ignored. */
const IGNORE_REPLY: ConnectionEnd<Reply> = { receive: () => {}, closed: () => {} };

/** The reply is null if the process has given up. */
type OnReply = (reply: Reply | null) => void;

/** The process that sends the requests. */
export interface RequestSource {
  readonly world: PersistentWorld;
  readonly random: Random;
  readonly machineNumber: MemberNumber;
  /** Runs an action as soon as the process isn't paused, or never if it crashes first. */
  whenRunning(action: () => void): void;
  /** Calls `whenRunning` after a delay. */
  after(delayMs: Millis, action: () => void): void;
}

/** Sends the requests of one process. */
export class SimulatedRequests {
  readonly #source: RequestSource;
  /** The port in each address is the coordinator's number. */
  readonly #selector: CoordinatorSelector;
  readonly #router = new RequestRouter();
  readonly #singleRequestClients = new Set<SimulatedClient>();
  #stream: SimulatedClient | null = null;
  /** The client of the latest request that had its own connection and got no reply. */
  #abandonedClient: SimulatedClient | null = null;

  constructor(source: RequestSource) {
    const { coordinators = 1 } = source.world.options;
    this.#source = source;
    // Different machines start with different coordinators.
    this.#selector = CoordinatorSelector.of(Array.from({ length: coordinators }, (_, i) => ({
      host: "coordinators",
      port: (source.machineNumber + i) % coordinators,
    })));
  }

  get selector(): CoordinatorSelector {
    return this.#selector;
  }

  /** The coordinator that the process tries first. */
  get coordinator(): number {
    return this.#selector.current.port;
  }

  /** Sends a request, with retries. */
  send(request: Request, onReply: OnReply): void {
    const route = this.#router.route(request);
    if (route === "own connection") return this.#sendAlone(request, false, onReply);
    if (route === "reconnected stream") this.#stream?.disconnect();
    this.#stream ??= new SimulatedClient(this.#source, this.#selector, false);
    this.#stream.send(request, (reply) => {
      if (reply === null) this.#stream = null;
      else this.#abandonedClient?.onOvertaken();
      onReply(reply);
    });
  }

  /** Sends a request to each coordinator at most once. */
  sendOnce(request: Request, onReply: OnReply): void {
    this.#sendAlone(request, true, onReply);
  }

  crash(): void {
    this.#stream?.disconnect();
    for (const client of this.#singleRequestClients) client.disconnect();
  }

  #sendAlone(request: Request, isSingleRound: boolean, onReply: OnReply): void {
    const client = new SimulatedClient(this.#source, this.#selector, isSingleRound);
    this.#singleRequestClients.add(client);
    client.send(request, (reply) => {
      this.#singleRequestClients.delete(client);
      client.disconnect();
      if (reply === null) this.#abandonedClient = client;
      onReply(reply);
    });
  }
}

/** A connection, and the requests on it. */
interface Channel {
  readonly address: Address;
  readonly connection: RequestConnection;
  /** Oldest first. */
  readonly unanswered: { readonly request: Request; readonly sentAt: Millis }[];
  /** How many of those have reached the coordinator. */
  arrivedCount: number;
  /** Whether its requests have been rescheduled to arrive late. */
  isDelayed: boolean;
}

/** The connections and the timer of one pipeline. */
class SimulatedClient {
  readonly #source: RequestSource;
  readonly #world: PersistentWorld;
  readonly #selector: CoordinatorSelector;
  readonly #pipeline = new RequestPipeline<OnReply>();
  readonly #retries: RetrySchedule;
  readonly #timer: DeadlineTimer;
  #channel: Channel | null = null;
  #isBackingOff = false;
  /** Delivers the latest delayed requests now, unless they have arrived. */
  #endDelay: (() => void) | null = null;

  constructor(source: RequestSource, selector: CoordinatorSelector, isSingleRound: boolean) {
    const { time, heartbeatMs } = source.world;
    const timeoutMs = REQUEST_TIMEOUT_HEARTBEATS * heartbeatMs;
    this.#source = source;
    this.#world = source.world;
    this.#selector = selector;
    this.#retries = new RetrySchedule(selector, { timeoutMs, isSingleRound }, time.nowMs);
    this.#timer = new DeadlineTimer(time, () => source.whenRunning(() => this.#checkTimeout()));
  }

  send(request: Request, onReply: OnReply): void {
    if (this.#pipeline.pendingCount === 0) this.#retries.recordProgress(this.#world.time.nowMs);
    this.#pipeline.add(request, onReply);
    if (!this.#isBackingOff) this.#sendPending();
  }

  /** Closes the connection. The requests in flight are lost, or arrive late. */
  disconnect(): void {
    const channel = this.#channel;
    if (channel === null) return;
    this.#channel = null;
    if (channel.unanswered.length === 0) return channel.connection.releaseCaller();
    channel.connection.break();
    if (this.#mayDelay(channel) && this.#source.random.chance(0.5)) this.#deliverLate(channel);
  }

  #sendPending(): void {
    const { time, options: { faults: { lateRate } } } = this.#world;
    const channel = this.#channel ??= this.#openChannel();
    for (const request of this.#pipeline.takeRequests()) {
      channel.unanswered.push({ request, sentAt: time.nowMs });
      if (this.#mayDelay(channel) && this.#source.random.chance(lateRate)) {
        this.#deliverLate(channel);
        channel.connection.break();
      } else channel.connection.sendToCallee(request);
    }
    this.#setTimer(channel);
  }

  #openChannel(): Channel {
    const address = this.#selector.current;
    const ifCurrent = (action: () => void) =>
      this.#source.whenRunning(() => {
        if (this.#channel === channel) action();
      });
    const connection = this.#connect(address, {
      receive: (reply) => ifCurrent(() => this.#receive(channel, reply)),
      closed: () => ifCurrent(() => this.#onFailure(channel)),
    }, () => channel.arrivedCount++);
    const channel: Channel = {
      address,
      connection,
      unanswered: [],
      arrivedCount: 0,
      isDelayed: false,
    };
    this.#pipeline.startConnection();
    return channel;
  }

  #receive(channel: Channel, reply: Reply): void {
    const { time, waitTracker, options: { faults: { repeatRate } } } = this.#world;
    const { request, sentAt } = channel.unanswered.shift()!;
    channel.arrivedCount--;
    waitTracker.recordWaitEnd(this.#source.machineNumber, sentAt);
    const completed = this.#matchReply(reply);
    const hasLaterRequests = this.#pipeline.pendingCount > 0;
    this.#sendPending();
    if (completed === null) return;
    this.#retries.recordProgress(time.nowMs);
    this.#retries.succeeded(channel.address);
    // A client must not repeat a queued message after the next one, which replaces its cached reply.
    const isQueued = request.type === "msend" && request.queued === true;
    if (reply.type === "ok" && !isQueued && this.#source.random.chance(repeatRate)) {
      this.#sendDuplicate({ ...request, since: completed.firstAttempt.answered });
    }
    completed.caller(reply);
    // As with `msend --stdin`, the messages behind a refused one aren't sent again.
    if (reply.type === "error" && hasLaterRequests) this.#abandon();
  }

  #abandon(): void {
    this.disconnect();
    for (const onReply of this.#pipeline.abandon()) onReply(null);
  }

  /** Both sides run our code, so a stray reply is a bug. */
  #matchReply(reply: Reply): PendingRequest<OnReply> | null {
    try {
      return this.#pipeline.handleReply(reply);
    } catch (error) {
      if (!(error instanceof StrayReplyError)) throw error;
      throw new BrokenInvariant("each reply is for the oldest pending request", { cause: error });
    }
  }

  #setTimer({ unanswered: [oldest] }: Channel): void {
    if (oldest === undefined) return;
    const waitingSince = Math.max(oldest.sentAt, this.#retries.progressAt);
    this.#timer.fireBy(waitingSince + this.#world.heartbeatMs + TIME_RESOLUTION_MS);
  }

  #checkTimeout(): void {
    const channel = this.#channel;
    const sentAt = channel?.unanswered[0]?.sentAt;
    if (channel === null || sentAt === undefined) return;
    const { machineNumber, world: { time, heartbeatMs, waitTracker } } = this.#source;
    if (this.#retries.exceededTimeout(sentAt, heartbeatMs, time.nowMs) === null) {
      return this.#setTimer(channel);
    }
    if (!channel.connection.isBroken) waitTracker.recordWaitEnd(machineNumber, sentAt);
    this.#onFailure(channel);
  }

  #onFailure({ address, isDelayed }: Channel): void {
    const { time } = this.#world;
    this.disconnect();
    if (this.#pipeline.pendingCount === 0) return;
    const delayMs = this.#retries.failed(address, time.nowMs);
    const isCancelled = isDelayed && this.#source.random.chance(0.5); // As with Ctrl-C.
    if (delayMs === null || isCancelled) return this.#abandon();
    this.#isBackingOff = true;
    this.#source.after(delayMs, () => {
      this.#isBackingOff = false;
      this.#sendPending();
    });
  }

  // --- faults

  /** Called when a later request has been answered: the worst time for a late one to arrive. */
  onOvertaken(): void {
    if (this.#endDelay !== null && this.#source.random.chance(0.5)) this.#endDelay();
  }

  /**
   * Whether the unanswered requests may arrive late. They then use another connection, so none of
   * them may have arrived yet: TCP wouldn't let the others overtake it.
   */
  #mayDelay({ arrivedCount, isDelayed }: Channel): boolean {
    const { time, options: { faults, faultPeriodMs } } = this.#world;
    return faults.lateRate > 0 && time.nowMs < faultPeriodMs && arrivedCount === 0 && !isDelayed;
  }

  /** Delivers the unanswered requests at a random later time in the fault period. */
  #deliverLate(channel: Channel): void {
    const { time, counts, options: { faults, faultPeriodMs } } = this.#world;
    channel.isDelayed = true;
    const maxDelayMs = Math.min(faults.lateMaxMs, faultPeriodMs - time.nowMs);
    let hasArrived = false;
    const deliver = this.#endDelay = () => {
      if (this.#endDelay === deliver) this.#endDelay = null;
      if (hasArrived) return;
      hasArrived = true;
      counts.lateRequests += channel.unanswered.length;
      const connection = this.#connect(channel.address, IGNORE_REPLY);
      for (const { request } of channel.unanswered) connection.sendToCallee(request);
    };
    time.after(this.#source.random.between(0, maxDelayMs), deliver);
  }

  /** Delivers a retry of a request, some time after it was granted. */
  #sendDuplicate(retry: Request): void {
    this.#world.time.after(this.#source.random.between(0, this.#world.heartbeatMs), () => {
      this.#world.counts.repeated++;
      this.#connect(this.#selector.current, IGNORE_REPLY).sendToCallee(retry);
    });
  }

  /**
   * Opens a connection. The caller only learns whether a process is listening once the first
   * request has arrived.
   */
  #connect(
    { port: coordinator }: Address,
    callerEnd: ConnectionEnd<Reply>,
    onArrival?: () => void,
  ): RequestConnection {
    let callee: ConnectionEnd<Request> | null = null;
    const route = { machine: this.#source.machineNumber, coordinator, isFromCoordinator: false };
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
