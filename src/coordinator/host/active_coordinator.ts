/**
 * Runs the coordinator protocol on real sockets. With a file store, an instance lives as long as
 * the process; with a replicated store, for one term as leader.
 *
 * Input is handled in batches, called turns. Each turn is one transaction: the coordinator commits,
 * then replies, then delivers.
 */

import type { Address } from "../../base/address.ts";
import type { Millis } from "../../base/process.ts";
import type { Authenticator } from "../../net/authenticator.ts";
import type { TcpConnection } from "../../net/tcp_connection.ts";
import { WakeUpTimer } from "../../os/wake_up_timer.ts";
import type { CoordinatorCore } from "../../persistent/protocol/coordinator.ts";
import type { CoordinatorOutbox } from "../../persistent/protocol/message_log.ts";
import {
  isFinalAcknowledgement,
  type LinkCloseReason,
  type MemberId,
  type Message,
  type Reply,
  type Request,
  startsSession,
} from "../../persistent/protocol/messages.ts";
import type { HistoryLog, LogPosition, Timeline } from "../../persistent/protocol/store_history.ts";
import type { CoordinatorStatus } from "../../persistent/wire/persistent_messages.ts";
import type { CoordinatorEvent } from "./coordinator_events.ts";
import { DeliveryConnections, type DeliveryHandler } from "./delivery_connections.ts";
import { peekReceive, RequestConnections, type RequestHandler } from "./request_connections.ts";

/** The delivery settings in production. */
export const PUSH_OPTIONS = {
  /** Exceeds the number of messages that arrive during one acknowledgement round trip. */
  windowMessages: 4096,
  /** Longer than a member needs to log one batch of messages. */
  pushPauseMs: 1,
  busyPauseFactor: 5,
  /**
   * Each page of messages is sent as one frame. Members up to four windows behind are served from
   * memory.
   */
  limits: { pageMessages: 512, cachedMessages: 16_384 },
} as const;

/**
 * A turn ends after this many requests even if more are waiting, which bounds the latency of the
 * turn's first requests.
 */
const MAX_REQUESTS_PER_TURN = 512;

/** How long a `status` request waits for the store. Shorter than the client's timeout. */
const CONFIRMATION_TIMEOUT_MS = 1500;

/** The settings and callbacks that depend on the kind of store. */
export interface ActiveCoordinatorOptions<Core> {
  /** The persistence threshold. */
  readonly tdMs: Millis;
  readonly authenticator: Authenticator | undefined;
  /** The wall-clock time. */
  now(): Millis;
  /** Creates the protocol core. */
  createCore(outbox: CoordinatorOutbox): Core;
  /** Returns the store's name, history and counters. */
  storeSummary(
    core: Core,
  ): Pick<CoordinatorStatus, "store" | "lastSeq" | "kept"> & Pick<HistoryLog, "history">;
  /** Calls `onConfirmed` once it is certain that no other coordinator has newer state. */
  confirmLeadership(core: Core, onConfirmed: () => void): void;
  describeConfirmationTimeout?(): string;
  /** Returns the store-specific fields of the status. */
  storeStatusFields(): Pick<CoordinatorStatus, "acknowledgement" | "leader" | "location">;
  onTurn?(): void;
  onEvent(event: CoordinatorEvent): void;
  /** Called on a fatal error. */
  onError(error: unknown): void;
}

interface Sample {
  readonly at: number;
  readonly count: number;
}

/** The minimum sampling interval and the number of samples. Rates cover the last five seconds. */
const SAMPLE_INTERVAL_MS = 1000;
const MAX_SAMPLES = 5;

/** Measures the rate of a monotonic counter. */
class RateMeter {
  #samples: Sample[];

  /** @param at The start time, in milliseconds on a monotonic clock. */
  constructor(at: number, count: number) {
    this.#samples = [{ at, count }];
  }

  /** Takes a sample if the latest one is old enough. Call it about once per second. */
  sample(at: number, count: number): void {
    if (at - this.#samples.at(-1)!.at < SAMPLE_INTERVAL_MS) return;
    this.#samples = [...this.#samples.slice(1 - MAX_SAMPLES), { at, count }];
  }

  /** The rate since the oldest sample. */
  perSecond(at: number, count: number): number {
    const { at: oldestAt, count: oldestCount } = this.#samples[0]!;
    return at > oldestAt ? ((count - oldestCount) / (at - oldestAt)) * 1000 : 0;
  }
}

export class ActiveCoordinator<Core extends CoordinatorCore>
  implements CoordinatorOutbox, RequestHandler, DeliveryHandler {
  readonly core: Core;
  readonly #options: ActiveCoordinatorOptions<Core>;
  readonly #requestConnections = new RequestConnections(this);
  readonly #deliveryConnections: DeliveryConnections;
  readonly #timer = new WakeUpTimer(() => this.endTurn());
  readonly #startedAt: Millis;
  readonly #storeRate: RateMeter;
  readonly #deliveryRate: RateMeter;
  /** Members whose delivery connection has been reported as lost and hasn't been reopened yet. */
  readonly #lostMembers = new Set<MemberId>();
  readonly #pendingStatusRequests = new Set<(status: null) => void>();
  /** The store's name after the last turn. A restore changes the name. */
  #storeName: string;
  #restoreDetectedBy: MemberId | undefined;
  /** The arrival time of the requests from the current socket read. Null between reads. */
  #requestsArrivedAt: Millis | null = null;
  #requestsInTurn = 0;
  #isTurnScheduled = false;
  #isClosed = false;

  /** Starts connecting to the online members. */
  constructor(options: ActiveCoordinatorOptions<Core>) {
    this.#options = options;
    this.#deliveryConnections = new DeliveryConnections(this, options.authenticator);
    this.core = options.createCore(this);
    this.#storeName = this.#storeSummary.store;
    this.#startedAt = options.now();
    this.#storeRate = new RateMeter(this.#startedAt, this.#storeSummary.lastSeq);
    this.#deliveryRate = new RateMeter(this.#startedAt, 0);
  }

  /**
   * Serves a request or delivery connection until it closes.
   *
   * @param initialFrames Frames that have already been received.
   */
  async serve(connection: TcpConnection, initialFrames?: Uint8Array): Promise<void> {
    initialFrames ??= await connection.receiveFrames();
    if (initialFrames === undefined || this.#isClosed) return;
    const receiveMessage = peekReceive(connection, initialFrames);
    if (receiveMessage === null) await this.#requestConnections.serve(connection, initialFrames);
    else await this.#deliveryConnections.accept(connection, receiveMessage);
  }

  /** Returns the status from local state, without confirming it with the store. */
  status(): CoordinatorStatus {
    const { tdMs, authenticator } = this.#options;
    const { store, lastSeq, kept } = this.#storeSummary;
    const now = this.#options.now();
    return {
      store,
      tdMs,
      lastSeq,
      kept,
      uptimeMs: Math.round(now - this.#startedAt),
      rates: {
        storedPerSecond: this.#storeRate.perSecond(now, lastSeq),
        deliveredPerSecond: this.#deliveryRate.perSecond(now, this.core.deliveredCount),
      },
      members: this.core.members(now),
      refused: authenticator?.refusalCounts,
      acceptsMove: true,
      acceptsReceive: true,
      ...this.#options.storeStatusFields(),
    };
  }

  /** Sends the buffered replies and closes all connections. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer.stop();
    this.#requestConnections.flush();
    for (const resolveStatus of this.#pendingStatusRequests) resolveStatus(null);
    await Promise.all([this.#requestConnections.close(), this.#deliveryConnections.close()]);
  }

  get #storeSummary() {
    return this.#options.storeSummary(this.core);
  }

  // --- RequestHandler

  request(connection: number, request: Request): void {
    this.#requestsInTurn++;
    if (startsSession(request) && request.position !== undefined) {
      this.#restoreDetectedBy ??= request.id;
    }
    this.core.request(connection, request, this.#requestsArrivedAt ??= this.#options.now());
  }

  onEndOfRead(isOnlyClient: boolean): void {
    this.#requestsArrivedAt = null;
    if (isOnlyClient || this.#requestsInTurn >= MAX_REQUESTS_PER_TURN) this.endTurn();
    else this.wake();
  }

  async confirmedStatus(): Promise<CoordinatorStatus | string | null> {
    if (this.#isClosed) return null;
    const { confirmLeadership, describeConfirmationTimeout } = this.#options;
    const { promise, resolve } = Promise.withResolvers<CoordinatorStatus | string | null>();
    const timer = describeConfirmationTimeout &&
      setTimeout(() => resolve(describeConfirmationTimeout()), CONFIRMATION_TIMEOUT_MS);
    this.#pendingStatusRequests.add(resolve);
    this.endTurn(); // Commit first, so that the status reports only durable state.
    confirmLeadership(this.core, () => resolve(this.status()));
    this.wake();
    const result = await promise;
    clearTimeout(timer);
    this.#pendingStatusRequests.delete(resolve);
    return result;
  }

  onGranted(request: Request): void {
    // A `move` request is reported later, when the member has reconnected.
    if (request.type === "msend" || request.type === "move") return;
    if (isFinalAcknowledgement(request)) return; // The disconnection has been reported.
    this.#options.onEvent({ type: request.type, id: request.id });
  }

  // --- DeliveryHandler

  expectsConnection(id: MemberId, session: string): boolean {
    return this.core.expectsConnection(id, session);
  }

  linkOpened(
    link: number,
    id: MemberId,
    session: string,
    lastLoggedSeq: number,
    at?: number,
    diverged?: LogPosition,
  ): void {
    this.#lostMembers.delete(id);
    if (diverged !== undefined || lastLoggedSeq > this.#storeSummary.lastSeq) {
      this.#restoreDetectedBy ??= id;
    }
    this.#options.onEvent({ type: "connected", id });
    this.core.linkOpened(link, id, session, lastLoggedSeq, this.#options.now(), at, diverged);
    this.wake();
  }

  linkFailed(id: MemberId, session: string, reason: string | null, hasExited: boolean): void {
    if (reason !== null) this.#reportLost({ type: "lost", id, reason });
    this.core.linkFailed(id, session, this.#options.now(), hasExited);
    this.wake();
  }

  acknowledged(link: number, seq: number): void {
    this.core.acknowledged(link, seq, this.#options.now());
    this.wake();
  }

  linkClosed(link: number, id: MemberId, reason: string, isOutbound: boolean): void {
    if (this.#isClosed) return;
    const lostEvent = { type: "lost", id, reason } as const;
    this.#reportLost(isOutbound ? { ...lostEvent, isOutbound } : lostEvent);
    this.core.linkClosed(link, this.#options.now());
    this.wake();
  }

  // --- CoordinatorOutbox

  reply(connection: number, reply: Reply): void {
    this.#requestConnections.reply(connection, reply);
  }

  connect(
    id: MemberId,
    address: Address,
    session: string,
    after: number,
    timeline: Timeline,
  ): void {
    this.#deliveryConnections.connect(address, { ...timeline, id, session, after });
  }

  deliver(link: number, messages: readonly Message[]): void {
    this.#requestConnections.flush(); // Replies go first, because senders are blocked on them.
    this.#deliveryConnections.deliver(link, messages);
  }

  closeLink(link: number, reason: LinkCloseReason): void {
    const id = this.#deliveryConnections.closeLink(link, reason);
    if (reason === "invalid") this.#restoreDetectedBy ??= id;
  }

  // --- turns

  /** Schedules the end of the turn for when the event loop has handled all pending input. */
  wake(): void {
    if (this.#isTurnScheduled) return;
    this.#isTurnScheduled = true;
    setImmediate(this.#endScheduledTurn);
  }

  readonly #endScheduledTurn = (): void => {
    this.#isTurnScheduled = false;
    this.endTurn();
  };

  /** Ends the turn immediately. */
  endTurn(): void {
    if (this.#isClosed) return;
    this.#requestsInTurn = 0;
    const now = this.#options.now();
    try {
      if (this.core.deadline <= now) this.core.tick(now);
      this.core.endTurn(now);
    } catch (error) {
      this.#options.onError(error);
      return;
    }
    this.afterTurn();
  }

  /**
   * Flushes the protocol's output and schedules its next turn. With a replicated store, call this
   * after every reply from the NATS servers.
   */
  afterTurn(): void {
    if (this.#isClosed) return;
    this.#requestConnections.flush();
    this.#options.onTurn?.();
    const { deadline } = this.core;
    if (deadline === Infinity) return; // The turn is still waiting for the NATS servers.
    const { store, history } = this.#storeSummary;
    const loss = store === this.#storeName ? undefined : history.restores.at(-1);
    if (loss) {
      this.#options.onEvent({ type: "restored", id: this.#restoreDetectedBy ?? null, loss });
    }
    this.#storeName = store;
    // A replicated store may still have the input that reveals the restore in its queue.
    const now = this.#options.now();
    if (loss || deadline > now) this.#restoreDetectedBy = undefined;
    if (deadline <= now) this.wake();
    else this.#timer.set(Math.max(deadline, now + 1), now);
    this.#storeRate.sample(now, this.#storeSummary.lastSeq);
    this.#deliveryRate.sample(now, this.core.deliveredCount);
  }

  /** Reports a lost member only once, no matter how many connection attempts fail. */
  #reportLost(event: CoordinatorEvent & { readonly type: "lost" }): void {
    if (this.#lostMembers.has(event.id)) return;
    this.#lostMembers.add(event.id);
    this.#options.onEvent(event);
  }
}
