/**
 * The host of a term: it drives the turns, and keeps the connections, all of which end with the term.
 *
 * @module
 */

import type { Millis } from "../../../core/protocol/process.ts";
import type { MemberView } from "../../protocol/coordinator.ts";
import type { CoordinatorOutbox } from "../../protocol/message_log.ts";
import type { Reply, Request } from "../../protocol/messages.ts";
import type { Term } from "../../protocol/replication/term.ts";
import { type LinksHost, SimulatedLinks } from "../simulated_links.ts";
import type { Cluster } from "./server_connection.ts";
import type { WatchedTerm } from "./term_watch.ts";

/** The longest turn of the event loop. */
const TURN_MAX_MS: Millis = 1;

/** Somebody who waits on a connection: a participant, or a coordinator that has passed a request on. */
export interface Asker {
  /** Null: it asks for the status. */
  readonly request: Request | null;
  /** Answers and closes the connection. Null: without a word. */
  answer(answer: Reply | readonly MemberView[] | null): void;
}

/** The process that leads. */
export interface TermProcess {
  readonly coordinator: number;
  /** The host's clock. */
  now(): Millis;
  /** Does something as soon as the process runs; never, if it has crashed. */
  awake(action: () => void): void;
  /** A step before which it may crash. Returns whether it survives. */
  step(): boolean;
}

/** A term and its host. */
export class SimulatedTerm {
  readonly watched: WatchedTerm;
  readonly #cluster: Cluster;
  readonly #process: TermProcess;
  readonly #links: SimulatedLinks;
  readonly #askers = new Map<number, { readonly asker: Asker; readonly arrivedAt: Millis }>();
  #term: Term | null = null;
  /** Whom the coordinator has called before the term was there. */
  readonly #dials: (() => void)[] = [];
  #numbers = 0;
  #turnAt: Millis = Infinity;

  constructor(cluster: Cluster, watched: WatchedTerm, process: TermProcess) {
    this.#cluster = cluster;
    this.watched = watched;
    this.#process = process;
    this.#links = new SimulatedLinks(cluster.world, this.#linksHost());
  }

  get members(): MemberView[] {
    return this.#term!.members(this.#process.now());
  }

  /** Whether it waits for the servers, which may have more than it knows. */
  get isInTurn(): boolean {
    return this.#term!.deadline === Infinity;
  }

  get openLinks(): number {
    return this.#links.open;
  }

  /** When the request on a connection arrived. */
  arrivalOf(connection: number): Millis {
    return this.#askers.get(connection)!.arrivedAt;
  }

  /** Begins the term. */
  begin(make: (outbox: CoordinatorOutbox) => Term): void {
    this.watched.isActing = true;
    this.#term = make(this.#outbox());
    for (const dial of this.#dials) dial();
    this.watchDeadline();
  }

  /** Closes all connections without a word. Unless that `isClean`, what is in flight is lost. */
  end(isClean: boolean): void {
    this.watched.isActing = false;
    this.#links.end(isClean);
    if (isClean) { for (const { asker } of this.#askers.values()) asker.answer(null); }
  }

  /** Takes a request. */
  ask(asker: Asker): void {
    const { confirm = (term, then) => term.confirm(then) } = this.#cluster.world.options.makers!;
    const connection = ++this.#numbers;
    this.#askers.set(connection, { asker, arrivedAt: this.#cluster.world.time.nowMs });
    this.#input((term) => {
      if (asker.request !== null) term.request(connection, asker.request);
      else confirm(term, () => this.#answer(connection, this.members));
    });
  }

  #answer(connection: number, answer: Reply | readonly MemberView[]): void {
    if (!this.#process.step()) return;
    const { asker, arrivedAt } = this.#askers.get(connection)!;
    this.#askers.delete(connection);
    if (arrivedAt >= (this.watched.answered?.arrivedAt ?? 0)) {
      this.watched.answered = { what: asker.request === null ? "status" : "request", arrivedAt };
    }
    asker.answer(answer);
  }

  // --- turns

  #input(handle: (term: Term, now: Millis) => void): void {
    if (!this.watched.isActing) return;
    handle(this.#term!, this.#process.now());
    const { random } = this.#cluster;
    this.#endTurnAfter(random.chance(0.5) ? 0 : random.between(0, TURN_MAX_MS));
  }

  /** Sees to it that a turn begins at the term's deadline. */
  watchDeadline(): void {
    if (!this.watched.isActing) return;
    this.#endTurnAfter(Math.max(this.#term!.deadline - this.#process.now(), 0.001));
  }

  #endTurnAfter(delayMs: Millis): void {
    const { time } = this.#cluster.world;
    const at = time.nowMs + delayMs;
    if (at >= this.#turnAt) return;
    this.#turnAt = at;
    time.at(at, () =>
      this.#process.awake(() => {
        if (this.#turnAt !== at || !this.watched.isActing) return; // Replaced by an earlier one.
        this.#turnAt = Infinity;
        this.#term!.endTurn(this.#process.now());
        this.watchDeadline();
      }));
  }

  // --- delivery connections

  #linksHost(): LinksHost {
    return {
      coordinator: this.#process.coordinator,
      awake: (action) => this.#process.awake(action),
      heard: ({ link, id, session }, answer) =>
        this.#input((term, now) => {
          if (answer.type === "logged") return term.acknowledged(link, answer.seq);
          term.linkOpened(link, id, session, answer.logged, now, answer.at, answer.diverged);
        }),
      failed: ({ id, session }, isGone) =>
        this.#input((term, now) => term.linkFailed(id, session, now, isGone)),
      closed: ({ link }) => this.#input((term) => term.linkClosed(link)),
    };
  }

  #outbox(): CoordinatorOutbox {
    const { world } = this.#cluster;
    const outbox: CoordinatorOutbox = {
      reply: (connection, reply) => this.#answer(connection, reply),
      connect: (id, address, session, after, timeline) => {
        if (this.#term === null) {
          this.#dials.push(() => outbox.connect(id, address, session, after, timeline));
        } else if (this.#process.step()) {
          const words = { ...timeline, id, session, after };
          this.#links.connect(++this.#numbers, address, words);
        }
      },
      deliver: (link, messages) => {
        if (this.#process.step()) this.#links.deliver(link, messages);
      },
      closeLink: (link, why) => {
        const served = this.#process.step() ? this.#links.close(link, why) : undefined;
        if (served === undefined || why === "silent" || why === "invalid") return;
        const { id, session } = served;
        world.observe({ event: "dismissed", member: world.numberOf(id), session });
      },
    };
    return outbox;
  }
}
