/**
 * A coordinator while it answers requests and delivers messages: its protocol on real sockets. With a
 * file, that is all its life; with a replicated store, one term.
 *
 * Each turn is one transaction: committed, then answered, then acted on.
 *
 * @module
 */

import type { Door } from "../../core/host/door.ts";
import type { TcpConnection } from "../../core/host/tcp_connection.ts";
import { WakeUpTimer } from "../../core/host/wake_up_timer.ts";
import type { Address } from "../../core/protocol/address.ts";
import type { Millis } from "../../core/protocol/process.ts";
import type { CoordinatorCore } from "../protocol/coordinator.ts";
import type { CoordinatorOutbox } from "../protocol/message_log.ts";
import {
  isStart,
  type LinkEnd,
  type MemberId,
  type Message,
  type Reply,
  type Request,
} from "../protocol/messages.ts";
import type { HistoryLog, LogPosition, Timeline } from "../protocol/store_history.ts";
import { CoordinatorClients, leadingReceive, type RequestHandler } from "./coordinator_clients.ts";
import type { CoordinatorEvent, CoordinatorStatus } from "./coordinator_news.ts";
import { DeliveryConnections, type DeliveryHandler } from "./delivery_connections.ts";

/** How messages are pushed. */
export const PUSHING = {
  /** More than arrive while a member's acknowledgement is on its way. */
  windowMessages: 4096,
  /** More than a push costs a member that logs it. */
  pushPauseMs: 1,
  busyPauseTimes: 5,
  /** A page is a frame, and whoever is up to four windows behind is served from memory. */
  limits: { pageMessages: 512, keptMessages: 16_384 },
} as const;

/** A turn ends after this many requests, even if more have come, so that the first ones get their
 * answers soon. */
const REQUESTS_PER_TURN = 512;

/** How long a status waits for the store: less than its client waits. */
const CONFIRMATION_MS = 1500;

/** What differs with the store. */
export interface ActingOptions<Core> {
  /** The persistence threshold. */
  readonly tdMs: Millis;
  readonly door: Door | undefined;
  /** The time of day. */
  now(): Millis;
  /** Makes the protocol. */
  begin(outbox: CoordinatorOutbox): Core;
  /** The store's name and numbers. */
  log(
    core: Core,
  ): Pick<CoordinatorStatus, "store" | "lastSeq" | "kept"> & Pick<HistoryLog, "history">;
  /** Calls back once it is certain that no other coordinator knows more. */
  confirm(core: Core, onConfirmed: () => void): void;
  /** Why that may take long, as a sentence. */
  whyUnconfirmed?(): string;
  /** What the status says about the store besides. */
  describe(): Pick<CoordinatorStatus, "acknowledgement" | "leader" | "location">;
  onTurn?(): void;
  onEvent(event: CoordinatorEvent): void;
  /** It can't go on. */
  onError(error: unknown): void;
}

/** A count at a time. */
interface Sample {
  readonly at: number;
  readonly count: number;
}

/** The minimum interval of samples, and how many to keep: rates cover the last five seconds. */
const APART_MS = 1000;
const SAMPLES = 5;

/** Measures the rate of a count that only grows. */
class RateMeter {
  #samples: Sample[];

  /** Begins at this time, in milliseconds on a clock that only advances. */
  constructor(at: number, count: number) {
    this.#samples = [{ at, count }];
  }

  /** Takes a sample if the latest is old enough. Call it about every second. */
  sample(at: number, count: number): void {
    if (at - this.#samples.at(-1)!.at < APART_MS) return;
    this.#samples = [...this.#samples.slice(1 - SAMPLES), { at, count }];
  }

  /** The rate since the oldest sample. */
  perSecond(at: number, count: number): number {
    const { at: from, count: before } = this.#samples[0]!;
    return at > from ? ((count - before) / (at - from)) * 1000 : 0;
  }
}

/** A coordinator that acts. */
export class ActingCoordinator<Core extends CoordinatorCore>
  implements CoordinatorOutbox, RequestHandler, DeliveryHandler {
  /** The protocol. */
  readonly core: Core;
  readonly #options: ActingOptions<Core>;
  readonly #clients = new CoordinatorClients(this);
  readonly #links: DeliveryConnections;
  readonly #timer = new WakeUpTimer(() => this.endTurn());
  readonly #startedAt: Millis;
  readonly #stored: RateMeter;
  readonly #delivered: RateMeter;
  /** Members reported as lost that aren't back yet. */
  readonly #lost = new Set<MemberId>();
  /** Who waits for a status. */
  readonly #asking = new Set<(status: null) => void>();
  /** The store's name after the latest turn, and who has first contradicted the store since. */
  #store: string;
  #doubter: MemberId | undefined;
  /** When the requests of the current read arrived; null between two reads. */
  #readAt: Millis | null = null;
  #requestsInTurn = 0;
  #isTurnScheduled = false;
  #isClosed = false;

  /** Connects to the members that are online. */
  constructor(options: ActingOptions<Core>) {
    this.#options = options;
    this.#links = new DeliveryConnections(this, options.door);
    this.core = options.begin(this);
    this.#store = this.#log.store;
    this.#startedAt = options.now();
    this.#stored = new RateMeter(this.#startedAt, this.#log.lastSeq);
    this.#delivered = new RateMeter(this.#startedAt, 0);
  }

  /** Serves a connection until it ends: answers its requests, or delivers over it.
   *
   * @param first Frames that have been received already. */
  async serve(connection: TcpConnection, first?: Uint8Array): Promise<void> {
    first ??= await connection.receiveFrames();
    if (first === undefined || this.#isClosed) return;
    const receive = leadingReceive(connection, first);
    if (receive === null) await this.#clients.serve(connection, first);
    else await this.#links.accept(connection, receive);
  }

  /** Its status and its members', as far as it knows. */
  status(): CoordinatorStatus {
    const { tdMs, door } = this.#options;
    const { store, lastSeq, kept } = this.#log;
    const now = this.#options.now();
    return {
      store, tdMs, lastSeq, kept, uptimeMs: Math.round(now - this.#startedAt),
      rates: {
        storedPerSecond: this.#stored.perSecond(now, lastSeq),
        deliveredPerSecond: this.#delivered.perSecond(now, this.core.delivered),
      },
      members: this.core.members(now),
      refused: door?.refused,
      acceptsMove: true,
      acceptsReceive: true,
      ...this.#options.describe(),
    };
  }

  /** Closes all connections, after the answers that have been given. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer.stop();
    this.#clients.flush();
    for (const answer of this.#asking) answer(null);
    await Promise.all([this.#clients.close(), this.#links.close()]);
  }

  get #log() {
    return this.#options.log(this.core);
  }

  // --- RequestHandler

  request(connection: number, request: Request): void {
    this.#requestsInTurn++;
    if (isStart(request) && request.position !== undefined) this.#doubter ??= request.id;
    this.core.request(connection, request, this.#readAt ??= this.#options.now());
  }

  taken(isAlone: boolean): void {
    this.#readAt = null;
    if (isAlone || this.#requestsInTurn >= REQUESTS_PER_TURN) this.endTurn();
    else this.wake();
  }

  async confirmedStatus(): Promise<CoordinatorStatus | string | null> {
    if (this.#isClosed) return null;
    const { confirm, whyUnconfirmed } = this.#options;
    const { promise, resolve } = Promise.withResolvers<CoordinatorStatus | string | null>();
    const timer = whyUnconfirmed && setTimeout(() => resolve(whyUnconfirmed()), CONFIRMATION_MS);
    this.#asking.add(resolve);
    this.endTurn(); // So that nothing is told that isn't durable.
    confirm(this.core, () => resolve(this.status()));
    this.wake();
    const answer = await promise;
    clearTimeout(timer);
    this.#asking.delete(resolve);
    return answer;
  }

  granted(request: Request): void {
    // A move is reported when the member is connected again.
    if (request.type === "msend" || request.type === "move") return;
    this.#options.onEvent({ type: request.type, id: request.id });
  }

  // --- DeliveryHandler

  awaits(id: MemberId, session: string): boolean {
    return this.core.awaits(id, session);
  }

  linkOpened(
    link: number,
    id: MemberId,
    session: string,
    logged: number,
    at?: number,
    diverged?: LogPosition,
  ): void {
    this.#lost.delete(id);
    if (diverged !== undefined || logged > this.#log.lastSeq) this.#doubter ??= id;
    this.#options.onEvent({ type: "connected", id });
    this.core.linkOpened(link, id, session, logged, this.#options.now(), at, diverged);
    this.wake();
  }

  linkFailed(id: MemberId, session: string, reason: string | null, isGone: boolean): void {
    if (reason !== null) this.#tellLost({ type: "lost", id, reason });
    this.core.linkFailed(id, session, this.#options.now(), isGone);
    this.wake();
  }

  acknowledged(link: number, seq: number): void {
    this.core.acknowledged(link, seq, this.#options.now());
    this.wake();
  }

  linkClosed(link: number, id: MemberId, reason: string, isOutbound: boolean): void {
    if (this.#isClosed) return;
    const lost = { type: "lost", id, reason } as const;
    this.#tellLost(isOutbound ? { ...lost, isOutbound } : lost);
    this.core.linkClosed(link, this.#options.now());
    this.wake();
  }

  // --- CoordinatorOutbox

  reply(connection: number, reply: Reply): void {
    this.#clients.reply(connection, reply);
  }

  connect(
    id: MemberId,
    address: Address,
    session: string,
    after: number,
    timeline: Timeline,
  ): void {
    this.#links.connect(address, { ...timeline, id, session, after });
  }

  deliver(link: number, messages: readonly Message[]): void {
    this.#clients.flush(); // Senders wait for their answers, so those go first.
    this.#links.deliver(link, messages);
  }

  closeLink(link: number, why: LinkEnd): void {
    const id = this.#links.closeLink(link, why);
    if (why === "invalid") this.#doubter ??= id;
  }

  // --- turns

  /** Ends the turn when the event loop has handled what has arrived. */
  wake(): void {
    if (this.#isTurnScheduled) return;
    this.#isTurnScheduled = true;
    setImmediate(this.#onTurn);
  }

  readonly #onTurn = (): void => {
    this.#isTurnScheduled = false;
    this.endTurn();
  };

  /** Ends the turn at once. */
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

  /** Sends what the protocol has said, and sees to its next turn. With a replicated store, that is
   * needed after each answer of the servers. */
  afterTurn(): void {
    if (this.#isClosed) return;
    this.#clients.flush();
    this.#options.onTurn?.();
    const { deadline } = this.core;
    if (deadline === Infinity) return; // The turn still waits for the servers.
    const { store, history } = this.#log;
    const loss = store === this.#store ? undefined : history.restores.at(-1);
    if (loss) this.#options.onEvent({ type: "restored", id: this.#doubter ?? null, loss });
    this.#store = store;
    this.#doubter = undefined;
    const now = this.#options.now();
    if (deadline <= now) this.wake();
    else this.#timer.set(Math.max(deadline, now + 1), now);
    this.#stored.sample(now, this.#log.lastSeq);
    this.#delivered.sample(now, this.core.delivered);
  }

  /** Once, however many attempts fail. */
  #tellLost(event: CoordinatorEvent & { readonly type: "lost" }): void {
    if (this.#lost.has(event.id)) return;
    this.#lost.add(event.id);
    this.#options.onEvent(event);
  }
}
