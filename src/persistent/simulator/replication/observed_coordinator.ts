/**
 * Observes the input that a term passes to its coordinator. The term queues input while it waits
 * for the servers, so a request or a heartbeat is timestamped here instead of on arrival.
 */

import type { Millis } from "../../../base/process.ts";
import { withOverrides } from "../../../simulation/simulator/with_overrides.ts";
import type { Coordinator, CoordinatorOptions } from "../../protocol/coordinator.ts";
import type { CoordinatorOutbox, MessageLog } from "../../protocol/message_log.ts";
import type { MemberId } from "../../protocol/messages.ts";
import { ChangeObserver } from "../change_observer.ts";
import type { PersistentWorld } from "../persistent_world.ts";
import type { TermTracker, TrackedTerm } from "./term_tracker.ts";

/**
 * If a tick is late by this many heartbeat intervals, the coordinator may conclude that its machine
 * was asleep.
 */
const LATE_TICK_HEARTBEATS = 0.45;

/** An upper bound on the rounding error of clocks. */
const ROUNDING_ERROR_MS: Millis = 0.001;

export interface ObserverContext {
  readonly world: PersistentWorld;
  readonly termTracker: TermTracker;
  readonly term: TrackedTerm;
  /** Returns when the request on a connection arrived, by the observer's clock. */
  arrivalTime(connection: number): Millis;
}

export class ObservedCoordinator {
  /** The wrapped coordinator, which the term drives. */
  readonly coordinator: Coordinator;
  readonly #context: ObserverContext;
  readonly #changes: ChangeObserver;
  /** The member and session of each open delivery connection. */
  readonly #links = new Map<number, { readonly id: MemberId; readonly session: string }>();
  /**
   * The heartbeats that aren't saved yet, and that the next leader therefore wouldn't know about.
   */
  #unsavedHeartbeats: { isUnsaved: boolean }[] = [];
  /** The group time of the latest input, and of the next periodic tick. */
  #time: Millis;
  #nextTickAt: Millis;

  constructor(
    context: ObserverContext,
    options: CoordinatorOptions,
    outbox: CoordinatorOutbox,
    time: Millis,
  ) {
    const { world, termTracker, term } = this.#context = context;
    this.#changes = new ChangeObserver(
      world,
      () => this.#clampToTermClock(this.#time),
      (event, isCommittedBy) => termTracker.grant(term, event, isCommittedBy),
    );
    this.#time = time;
    this.#nextTickAt = time + world.heartbeatMs;
    if (this.#isCurrentLeader) {
      world.recordEvent({ event: "restart", at: this.#clampToTermClock(time) });
    }
    const closeLink: typeof outbox.closeLink = (link, reason) => {
      this.#links.delete(link);
      outbox.closeLink(link, reason);
    };
    const core = world.makers.makeCoordinator(
      { ...options, log: this.#observeLog(options.log) },
      { ...outbox, closeLink },
      time,
    );
    this.coordinator = this.#observeInput(core, options.log);
  }

  #observeInput(core: Coordinator, log: MessageLog): Coordinator {
    return withOverrides(core, {
      request: (connection, request, time) => {
        const at = this.#clampToTermClock(time, this.#context.arrivalTime(connection));
        const handle = () => core.request(connection, request, this.#advanceTo(time));
        this.#changes.observeRequest(request, log.lastSeq, at, handle);
      },
      linkOpened: (link, id, session, loggedUpTo, time, at, divergedEnd) => {
        this.#links.set(link, { id, session });
        core.linkOpened(link, id, session, loggedUpTo, this.#advanceTo(time), at, divergedEnd);
        this.#onHeartbeat(link, time); // Ignored if the link was closed immediately.
      },
      acknowledged: (link, seq, time) => {
        this.#onHeartbeat(link, this.#advanceTo(time));
        core.acknowledged(link, seq, time);
      },
      linkFailed: (id, session, time, hasExited) => {
        core.linkFailed(id, session, this.#advanceTo(time), hasExited);
        this.#onLinkLost(id, session);
      },
      linkClosed: (link, time) => {
        core.linkClosed(link, this.#advanceTo(time));
        const linkInfo = this.#links.get(link);
        if (linkInfo !== undefined) this.#onLinkLost(linkInfo.id, linkInfo.session);
        this.#links.delete(link);
      },
      tick: (time) => {
        this.#changes.observeTick(() => core.tick(this.#advanceTo(time)));
        if (time >= this.#nextTickAt) this.#nextTickAt = time + this.#context.world.heartbeatMs;
      },
      endTurn: (time) => {
        for (const heartbeat of this.#unsavedHeartbeats) heartbeat.isUnsaved = false;
        this.#unsavedHeartbeats = [];
        core.endTurn(this.#advanceTo(time));
      },
    });
  }

  #observeLog(log: MessageLog): MessageLog {
    return withOverrides(log, {
      append: (message, key) => {
        log.append(message, key);
        this.#changes.onGranted(key, message);
      },
      cacheReply: (key, seq, at) => {
        log.cacheReply(key, seq, at);
        this.#changes.onGranted(key, null);
      },
      saveMember: (record) => {
        log.saveMember(record);
        this.#changes.onMemberSaved(record.id, record, log.lastSeq);
      },
      removeMember: (id) => {
        log.removeMember(id);
        this.#changes.onMemberSaved(id, null, log.lastSeq);
      },
      saveHistory: (name, history) => {
        if (name !== log.store) this.#changes.onRenamed(name);
        log.saveHistory(name, history);
      },
    });
  }

  /**
   * Whether this coordinator's term is still the latest. A deposed leader's observations aren't
   * recorded.
   */
  get #isCurrentLeader(): boolean {
    return this.#context.termTracker.current === this.#context.term;
  }

  /** Clamps `time` to the readings that the term's clock can have had between `since` and now. */
  #clampToTermClock(time: Millis, since: Millis = 0): Millis {
    const { world, term: { aheadMs } } = this.#context;
    const earliest = since + aheadMs - ROUNDING_ERROR_MS;
    return Math.floor(
      Math.min(Math.max(time, earliest), world.time.nowMs + aheadMs + ROUNDING_ERROR_MS),
    );
  }

  /**
   * Advances to `time`. If the leader was paused or waited for the servers, the history records
   * that as a sleep.
   */
  #advanceTo(time: Millis): Millis {
    const isLate = time > this.#time &&
      time > this.#nextTickAt + LATE_TICK_HEARTBEATS * this.#context.world.heartbeatMs;
    if (isLate && this.#isCurrentLeader) {
      const sleptMs = Math.floor(time - this.#time);
      this.#context.world.recordEvent({
        event: "restart",
        at: this.#clampToTermClock(time),
        sleptMs,
      });
    }
    return this.#time = time;
  }

  #onHeartbeat(link: number, time: Millis): void {
    const linkInfo = this.#links.get(link);
    if (linkInfo === undefined || !this.#isCurrentLeader) return;
    const { world } = this.#context;
    const member = world.memberNumber(linkInfo.id);
    const at = this.#clampToTermClock(time);
    const heartbeat = {
      event: "alive" as const,
      member,
      session: linkInfo.session,
      at,
      isUnsaved: true,
    };
    world.recordEvent(heartbeat);
    this.#unsavedHeartbeats.push(heartbeat);
  }

  #onLinkLost(id: MemberId, session: string): void {
    const { world } = this.#context;
    if (this.#isCurrentLeader) {
      world.recordEvent({ event: "lost", member: world.memberNumber(id), session });
    }
  }
}
