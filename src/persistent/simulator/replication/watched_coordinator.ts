/**
 * Watches what a term hands to its coordinator, and when. Input waits for the servers there, so this is
 * where a request or a heartbeat gets its time.
 *
 * @module
 */

import type { Millis } from "../../../core/protocol/process.ts";
import { withOverrides } from "../../../simulation/simulator/with_overrides.ts";
import type { Coordinator, CoordinatorOptions } from "../../protocol/coordinator.ts";
import type { CoordinatorOutbox, MemberRecord, MessageLog } from "../../protocol/message_log.ts";
import type { MemberId, Message, Request } from "../../protocol/messages.ts";
import { grantedEvent, reconciledEvent } from "../granted_event.ts";
import { USUAL_SIGN_MS } from "../persistent_bounds.ts";
import type { PersistentWorld } from "../persistent_world.ts";
import type { TermWatch, WatchedTerm } from "./term_watch.ts";

/** A coordinator that looks after its members so late may take itself for having slept; in the usual
 * times between two heartbeats. */
const LATE_SIGNS = 0.45;

/** Clocks are rounded by less than this. */
const ROUNDING_MS: Millis = 0.001;

/** Where a coordinator is watched. */
export interface WatchedPlace {
  readonly world: PersistentWorld;
  readonly watch: TermWatch;
  readonly term: WatchedTerm;
  /** When the request on a connection arrived, on the observer's clock. */
  arrivalOf(connection: number): Millis;
}

/** A coordinator, and its observer. */
export class WatchedCoordinator {
  /** What the term drives. */
  readonly coordinator: Coordinator;
  readonly #place: WatchedPlace;
  readonly #signMs: Millis;
  /** Whom the delivery connections serve that the coordinator knows of. */
  readonly #links = new Map<number, { readonly id: MemberId; readonly session: string }>();
  /** Heartbeats that a next leader doesn't know of. */
  #signs: { isUnsaved: boolean }[] = [];
  /** What the request in hand has added to the store; null if nothing. */
  #added: { readonly message: Message | null; readonly key: string } | null = null;
  #request: Request | null = null;
  #isTicking = false;
  /** The group's time at the latest input, and when members are due to be looked after. */
  #time: Millis;
  #tickAt: Millis;

  constructor(
    place: WatchedPlace,
    options: CoordinatorOptions,
    outbox: CoordinatorOutbox,
    time: Millis,
  ) {
    const { world } = this.#place = place;
    this.#signMs = world.options.signOfLifeMs ?? USUAL_SIGN_MS;
    this.#time = time;
    this.#tickAt = time + this.#signMs;
    if (this.#isCurrent) world.observe({ event: "restart", at: this.#clock(time) });
    const closeLink: typeof outbox.closeLink = (link, why) => {
      this.#links.delete(link);
      outbox.closeLink(link, why);
    };
    const core = world.options.makers!.makeCoordinator(
      { ...options, log: this.#watchLog(options.log) },
      { ...outbox, closeLink },
      time,
    );
    this.coordinator = this.#watchInput(core, options.log);
  }

  #watchInput(core: Coordinator, log: MessageLog): Coordinator {
    return withOverrides(core, {
      request: (connection, request, time) => {
        const { lastSeq } = log;
        const at = this.#clock(time, this.#place.arrivalOf(connection));
        this.#request = request;
        core.request(connection, request, this.#reach(time));
        this.#request = null;
        this.#handled(request, lastSeq, at);
      },
      linkOpened: (link, id, session, logged, time, at, diverged) => {
        this.#links.set(link, { id, session });
        core.linkOpened(link, id, session, logged, this.#reach(time), at, diverged);
        this.#heard(link, time); // Unless it was closed at once.
      },
      acknowledged: (link, seq, time) => {
        this.#heard(link, this.#reach(time));
        core.acknowledged(link, seq, time);
      },
      linkFailed: (id, session, time, isGone) => {
        core.linkFailed(id, session, this.#reach(time), isGone);
        this.#lost(id, session);
      },
      linkClosed: (link, time) => {
        core.linkClosed(link, this.#reach(time));
        const served = this.#links.get(link);
        if (served !== undefined) this.#lost(served.id, served.session);
        this.#links.delete(link);
      },
      tick: (time) => {
        this.#isTicking = true;
        core.tick(this.#reach(time));
        this.#isTicking = false;
        if (time >= this.#tickAt) this.#tickAt = time + this.#signMs;
      },
      endTurn: (time) => {
        for (const sign of this.#signs) sign.isUnsaved = false;
        this.#signs = [];
        core.endTurn(this.#reach(time));
      },
    });
  }

  #watchLog(log: MessageLog): MessageLog {
    return withOverrides(log, {
      append: (message, key) => {
        log.append(message, key);
        this.#added = { message, key };
      },
      remember: (key, seq, at) => {
        log.remember(key, seq, at);
        this.#added = { message: null, key };
      },
      saveMember: (record) => {
        log.saveMember(record);
        if (this.#isTicking && record.state === "offline") this.#givenUp(record.id);
        this.#saved(record.id, record, log.lastSeq);
      },
      removeMember: (id) => {
        log.removeMember(id);
        this.#saved(id, null, log.lastSeq);
      },
      saveHistory: (name, history) => {
        if (name !== log.store) this.#renamed(name);
        log.saveHistory(name, history);
      },
    });
  }

  /** Whether no other coordinator has taken over. What one hears after that is of no account. */
  get #isCurrent(): boolean {
    return this.#place.watch.current === this.#place.term;
  }

  /** The time that the coordinator was given, if the term's clock can have shown it since a moment. */
  #clock(time: Millis, since: Millis = 0): Millis {
    const { world, term: { aheadMs } } = this.#place;
    const earliest = since + aheadMs - ROUNDING_MS;
    return Math.floor(Math.min(Math.max(time, earliest), world.time.nowMs + aheadMs + ROUNDING_MS));
  }

  /** For members, a leader that was stopped or has waited for the servers is one that has slept. */
  #reach(time: Millis): Millis {
    const isLate = time > this.#time && time > this.#tickAt + LATE_SIGNS * this.#signMs;
    if (isLate && this.#isCurrent) {
      const sleptMs = Math.floor(time - this.#time);
      this.#place.world.observe({ event: "restart", at: this.#clock(time), sleptMs });
    }
    return this.#time = time;
  }

  #handled(request: Request, lastSeq: number, at: Millis): void {
    if (this.#added === null) return;
    const { world, watch, term } = this.#place;
    const { message, key } = this.#added;
    this.#added = null;
    const event = grantedEvent(world, request, { message, lastSeq, at });
    if (event === null) return;
    watch.grant(term, event, ({ answers }) => answers.some(({ request }) => request === key));
  }

  #saved(id: MemberId, record: MemberRecord | null, lastSeq: number): void {
    const { world, watch, term } = this.#place;
    const event = this.#request && reconciledEvent(world, this.#request, { id, record, lastSeq });
    if (event === null) return;
    watch.grant(
      term,
      event,
      ({ members, removed }) => removed.includes(id) || members.some((saved) => saved.id === id),
    );
  }

  #renamed(name: string): void {
    const { watch, term } = this.#place;
    const event = { event: "renamed", at: this.#clock(this.#time) } as const;
    watch.grant(term, event, ({ store }) => store === name);
  }

  #givenUp(id: MemberId): void {
    const { world, watch, term } = this.#place;
    watch.grant(
      term,
      { event: "givenUp", member: world.numberOf(id), at: this.#clock(this.#time) },
      ({ members }) => members.some((record) => record.id === id && record.state === "offline"),
    );
  }

  #heard(link: number, time: Millis): void {
    const served = this.#links.get(link);
    if (served === undefined || !this.#isCurrent) return;
    const { world } = this.#place;
    const member = world.numberOf(served.id);
    const at = this.#clock(time);
    const sign = { event: "alive" as const, member, session: served.session, at, isUnsaved: true };
    world.observe(sign);
    this.#signs.push(sign);
  }

  #lost(id: MemberId, session: string): void {
    const { world } = this.#place;
    if (this.#isCurrent) world.observe({ event: "lost", member: world.numberOf(id), session });
  }
}
