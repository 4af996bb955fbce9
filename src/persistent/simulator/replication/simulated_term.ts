/**
 * Hosts a leader's term: it drives the turns and owns the connections, which all end with the term.
 */

import type { Millis } from "../../../base/process.ts";
import type { MemberView } from "../../protocol/coordinator.ts";
import type { CoordinatorOutbox } from "../../protocol/message_log.ts";
import type { Reply, Request } from "../../protocol/messages.ts";
import type { Term } from "../../protocol/replication/term.ts";
import { type LinksHost, SimulatedLinks } from "../simulated_links.ts";
import type { Cluster } from "./server_connection.ts";
import type { TrackedTerm } from "./term_tracker.ts";

/** The longest turn of the event loop. */
const TURN_MAX_MS: Millis = 1;

/** A client that waits on a connection: a participant, or a coordinator that relays a request. */
export interface Requester {
  /** Null for a status request. */
  readonly request: Request | null;
  /** Replies and closes the connection. Null closes it without a reply. */
  answer(answer: Reply | readonly MemberView[] | null): void;
}

/** The leader's process. */
export interface TermProcess {
  readonly coordinator: number;
  /** Reads the host's clock. */
  now(): Millis;
  /** Runs `action` as soon as the process isn't paused; never, if it has crashed. */
  whenRunning(action: () => void): void;
  /** A point at which the process may crash. Returns whether it survives. */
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
  #lastConnection = 0;
  #turnAt: Millis = Infinity;

  constructor(cluster: Cluster, record: TrackedTerm, process: TermProcess) {
    this.#cluster = cluster;
    this.record = record;
    this.#process = process;
    this.#links = new SimulatedLinks(cluster.world, this.#makeLinksHost());
  }

  get members(): MemberView[] {
    return this.#term!.members(this.#process.now());
  }

  /** Whether the term is waiting for the servers, which may have stored more than it has seen. */
  get isInTurn(): boolean {
    return this.#term!.deadline === Infinity;
  }

  get openLinks(): number {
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

  /** Closes all connections without replying. Unless `isClean`, messages in flight are lost. */
  end(isClean: boolean): void {
    this.record.isActingLeader = false;
    this.#links.end(isClean);
    if (isClean) {
      for (const { requester } of this.#requesters.values()) requester.answer(null);
    }
  }

  handleRequest(requester: Requester): void {
    const { confirmLeadership = (term, onConfirmed) => term.confirmLeadership(onConfirmed) } = this
      .#cluster.world
      .options.makers!;
    const connection = ++this.#lastConnection;
    this.#requesters.set(connection, {
      requester,
      arrivedAt: this.#cluster.world.time.nowMs,
    });
    this.#handleInput((term) => {
      if (requester.request !== null) term.request(connection, requester.request);
      else confirmLeadership(term, () => this.#answer(connection, this.members));
    });
  }

  #answer(connection: number, answer: Reply | readonly MemberView[]): void {
    if (!this.#process.step()) return;
    const { requester, arrivedAt } = this.#requesters.get(connection)!;
    this.#requesters.delete(connection);
    if (arrivedAt >= (this.record.lastAnswered?.arrivedAt ?? 0)) {
      this.record.lastAnswered = {
        kind: requester.request === null ? "status" : "request",
        arrivedAt,
      };
    }
    requester.answer(answer);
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
    if (at >= this.#turnAt) return;
    this.#turnAt = at;
    time.at(at, () =>
      this.#process.whenRunning(() => {
        // An earlier timer may have replaced this one.
        if (this.#turnAt !== at || !this.record.isActingLeader) return;
        this.#turnAt = Infinity;
        this.#term!.endTurn(this.#process.now());
        this.scheduleDeadline();
      }));
  }

  // --- delivery connections

  #makeLinksHost(): LinksHost {
    return {
      coordinator: this.#process.coordinator,
      whenRunning: (action) => this.#process.whenRunning(action),
      onReply: ({ link, id, session }, answer) =>
        this.#handleInput((term, now) => {
          if (answer.type === "logged") return term.acknowledged(link, answer.seq);
          term.linkOpened(link, id, session, answer.logged, now, answer.at, answer.diverged);
        }),
      onFailed: ({ id, session }, hasExited) =>
        this.#handleInput((term, now) => term.linkFailed(id, session, now, hasExited)),
      onClosed: ({ link }) => this.#handleInput((term) => term.linkClosed(link)),
    };
  }

  #makeOutbox(): CoordinatorOutbox {
    const { world } = this.#cluster;
    const outbox: CoordinatorOutbox = {
      reply: (connection, reply) => this.#answer(connection, reply),
      connect: (id, address, session, after, timeline) => {
        if (this.#term === null) {
          this.#pendingDials.push(() => outbox.connect(id, address, session, after, timeline));
        } else if (this.#process.step()) {
          const open = { ...timeline, id, session, after };
          this.#links.connect(++this.#lastConnection, address, open);
        }
      },
      deliver: (link, messages) => {
        if (this.#process.step()) this.#links.deliver(link, messages);
      },
      closeLink: (link, reason) => {
        const linkInfo = this.#process.step() ? this.#links.close(link, reason) : undefined;
        if (linkInfo === undefined || reason === "silent" || reason === "invalid") return;
        const { id, session } = linkInfo;
        world.observe({ event: "dismissed", member: world.memberNumber(id), session });
      },
    };
    return outbox;
  }
}
