/**
 * Hosts a leader's term: drives its event loop turns and owns its connections. All connections are
 * closed when the term ends.
 */

import type { Millis } from "../../../base/process.ts";
import type { MemberSummary } from "../../protocol/coordinator.ts";
import type { CoordinatorOutbox } from "../../protocol/message_log.ts";
import type { Reply, Request } from "../../protocol/messages.ts";
import type { Term } from "../../protocol/replication/term.ts";
import type { OutboundOffer } from "../simulated_connection.ts";
import { type LinksHost, SimulatedLinks } from "../simulated_links.ts";
import type { Cluster } from "./server_connection.ts";
import type { TrackedTerm } from "./term_tracker.ts";

/** The maximum duration of an event loop turn. */
const TURN_MAX_MS: Millis = 1;

/**
 * A client that is waiting for a reply on a connection: a participant, or a coordinator that relays
 * a request.
 */
export interface Requester {
  /** Null for a status request or an offer. */
  readonly request: Request | null;
  /** It is routed like a request, but its data then bypasses the relay. */
  readonly offer?: OutboundOffer;
  /**
   * Sends the reply and closes the connection. If the reply is null, only closes the connection.
   */
  reply(answer: Reply | readonly MemberSummary[] | null): void;
}

/** The leader's process. */
export interface TermProcess {
  readonly coordinator: number;
  /** Reads the host's clock. */
  now(): Millis;
  /**
   * Runs `action` as soon as the process isn't paused. If the process has crashed, `action` never
   * runs.
   */
  whenRunning(action: () => void): void;
  /** Marks a point at which the process may crash. Returns whether the process survives. */
  step(): boolean;
}

export class SimulatedTerm {
  readonly record: TrackedTerm;
  readonly #cluster: Cluster;
  readonly #process: TermProcess;
  readonly #links: SimulatedLinks;
  readonly #requesters = new Map<
    number,
    { readonly requester: Requester; readonly arrivedAt: Millis }
  >();
  #term: Term | null = null;
  /** Connection attempts that the coordinator made while the term was still being constructed. */
  readonly #pendingDials: (() => void)[] = [];
  #lastConnectionId = 0;
  #turnEndsAt: Millis = Infinity;

  constructor(cluster: Cluster, record: TrackedTerm, process: TermProcess) {
    this.#cluster = cluster;
    this.record = record;
    this.#process = process;
    this.#links = new SimulatedLinks(cluster.world, this.#makeLinksHost());
  }

  get members(): MemberSummary[] {
    return this.#term!.members(this.#process.now());
  }

  /**
   * Whether the term is waiting for the servers, which may have stored entries that the term
   * doesn't know about yet.
   */
  get isInTurn(): boolean {
    return this.#term!.deadline === Infinity;
  }

  get openLinkCount(): number {
    return this.#links.openCount;
  }

  /** Returns when the request on a connection arrived. */
  arrivalTime(connection: number): Millis {
    return this.#requesters.get(connection)!.arrivedAt;
  }

  start(createTerm: (outbox: CoordinatorOutbox) => Term): void {
    this.record.isActingLeader = true;
    this.#term = createTerm(this.#makeOutbox());
    for (const dial of this.#pendingDials) dial();
    this.scheduleDeadline();
  }

  /**
   * Ends the term, and closes all connections without replying. Unless `isClean` is true, messages
   * in flight are lost.
   */
  end(isClean: boolean): void {
    this.record.isActingLeader = false;
    this.#links.end(isClean);
    if (isClean) {
      for (const { requester } of this.#requesters.values()) requester.reply(null);
    }
  }

  handleRequest(requester: Requester): void {
    if (requester.offer !== undefined) return this.#links.accept(requester.offer);
    const { makers, time } = this.#cluster.world;
    const connection = ++this.#lastConnectionId;
    this.#requesters.set(connection, { requester, arrivedAt: time.nowMs });
    this.#handleInput((term) => {
      if (requester.request !== null) term.request(connection, requester.request);
      else makers.confirmLeadership(term, () => this.#sendReply(connection, this.members));
    });
  }

  #sendReply(connection: number, answer: Reply | readonly MemberSummary[]): void {
    if (!this.#process.step()) return;
    const { requester, arrivedAt } = this.#requesters.get(connection)!;
    this.#requesters.delete(connection);
    if (arrivedAt >= (this.record.lastAnswered?.arrivedAt ?? 0)) {
      this.record.lastAnswered = {
        kind: requester.request === null ? "status" : "request",
        arrivedAt,
      };
    }
    requester.reply(answer);
  }

  // --- turns

  #handleInput(handle: (term: Term, now: Millis) => void): void {
    if (!this.record.isActingLeader) return;
    handle(this.#term!, this.#process.now());
    const { random } = this.#cluster;
    this.#endTurnAfter(random.chance(0.5) ? 0 : random.between(0, TURN_MAX_MS));
  }

  /** Schedules a turn at the term's deadline. */
  scheduleDeadline(): void {
    if (!this.record.isActingLeader) return;
    this.#endTurnAfter(Math.max(this.#term!.deadline - this.#process.now(), 0.001));
  }

  #endTurnAfter(delayMs: Millis): void {
    const { time } = this.#cluster.world;
    const at = time.nowMs + delayMs;
    if (at >= this.#turnEndsAt) return;
    this.#turnEndsAt = at;
    time.at(at, () =>
      this.#process.whenRunning(() => {
        // An earlier timer may have replaced this one.
        if (this.#turnEndsAt !== at || !this.record.isActingLeader) return;
        this.#turnEndsAt = Infinity;
        this.#term!.endTurn(this.#process.now());
        this.scheduleDeadline();
      }));
  }

  // --- delivery connections

  #makeLinksHost(): LinksHost {
    return {
      coordinator: this.#process.coordinator,
      whenRunning: (action) => this.#process.whenRunning(action),
      expectsConnection: (id, session) =>
        this.record.isActingLeader && this.#term!.expectsConnection(id, session),
      onReply: ({ link, id, session }, reply) =>
        this.#handleInput((term, now) => {
          if (reply.type === "logged") return term.acknowledged(link, reply.seq);
          term.linkOpened(link, id, session, reply.logged, now, reply.at, reply.diverged);
        }),
      onFailed: ({ id, session }, hasExited) =>
        this.#handleInput((term, now) => term.linkFailed(id, session, now, hasExited)),
      onClosed: ({ link }) => this.#handleInput((term) => term.linkClosed(link)),
    };
  }

  #makeOutbox(): CoordinatorOutbox {
    const { world } = this.#cluster;
    const outbox: CoordinatorOutbox = {
      reply: (connection, reply) => this.#sendReply(connection, reply),
      connect: (id, address, session, after, timeline) => {
        if (this.#term === null) {
          this.#pendingDials.push(() => outbox.connect(id, address, session, after, timeline));
        } else if (this.#process.step()) {
          const openParams = { ...timeline, id, session, after };
          this.#links.connect(++this.#lastConnectionId, address, openParams);
        }
      },
      deliver: (link, messages) => {
        if (this.#process.step()) this.#links.deliver(link, messages);
      },
      closeLink: (link, reason) => {
        const linkInfo = this.#process.step() ? this.#links.close(link, reason) : undefined;
        if (linkInfo === undefined || reason === "silent" || reason === "invalid") return;
        const { id, session } = linkInfo;
        world.recordEvent({ event: "dismissed", member: world.memberNumber(id), session });
      },
    };
    return outbox;
  }
}
