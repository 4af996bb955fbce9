/** Checks that a process starts anti-entropy when it is due, and no more often. */

import type { Millis } from "../../base/process.ts";
import { formatTime } from "../../history/violation_location.ts";
import type { ExchangeLimits, ExchangeStep } from "../history/exchange_steps.ts";
import type { GossipHistory } from "../history/gossip_history.ts";
import type { GossipViolation } from "./violation.ts";

/** The number of early (ahead of schedule) exchanges that new rumors trigger. */
const EARLY_EXCHANGES = 2;

/** Each interval is random, between these multiples of the mean interval. */
const MIN_INTERVAL_FACTOR = 0.5;
const MAX_INTERVAL_FACTOR = 1.5;

/** The tolerance for rounding errors between clocks. */
const ROUNDING_TOLERANCE_MS: Millis = 0.01;

/**
 * Checks that a process with peers starts an exchange in these cases, and in no others:
 * - at every regular interval;
 * - ahead of schedule, with a peer that has come up;
 * - twice ahead of schedule, after its rumors have cooled or a supply has brought new rumors;
 * - as a retry, if a digest gets no reply.
 */
export function checkSchedule({ exchanges, limits }: GossipHistory): GossipViolation | null {
  for (const { node, steps } of exchanges) {
    const required = new RequiredExchanges(limits.exchange);
    const permitted = new PermittedExchanges(limits.exchange);
    for (const step of steps) {
      const problem = required.check(step) ?? permitted.check(step);
      if (problem !== null) {
        const { at } = step;
        const witness = `at ${formatTime(at)}, node ${node} ${problem}`;
        return { property: "schedule", witness, place: { message: null, processes: [node], at } };
      }
      if (step.step === "stopped") break;
    }
  }
  return null;
}

/** An exchange that must start. */
interface DueExchange {
  readonly reason: string;
  readonly deadline: Millis;
  /** How many exchanges must start by the deadline. */
  count: number;
  /** If set, only an exchange with a peer that came up after this time counts. */
  readonly upSince: Millis | null;
}

/** Tracks the exchanges that one process must start. */
class RequiredExchanges {
  readonly #limits: ExchangeLimits;
  #dueExchanges: DueExchange[] = [];
  #dueRetry: DueExchange | null = null;
  /** When the peer at each address last came up. */
  readonly #upAt = new Map<string, Millis>();
  #peerCount = 0;
  /** The number of digests sent since the last supply was received. */
  #digestsSinceSupply = 0;
  /** When the last pause ended. An exchange that the pause delayed may start as late as this. */
  #resumedAt: Millis = -Infinity;

  constructor(limits: ExchangeLimits) {
    this.#limits = limits;
  }

  /** Describes the exchange that is overdue at this step, if any. */
  check(step: ExchangeStep): string | null {
    const { intervalMs, earlyExchangeMs, maxTimerDelayMs } = this.#limits;
    if (intervalMs === null) return null;
    const now = step.localAt;
    if (step.step === "resumed") {
      this.#resumedAt = now;
      this.#waiveDeadlines();
    }
    // Allow for two late timers, since a retry and an exchange that are due together fire one after
    // the other.
    const isOverdue = ({ deadline, count }: DueExchange) =>
      now > deadline + 2 * (maxTimerDelayMs + ROUNDING_TOLERANCE_MS) && count > 0;
    const overdue = this.#dueExchanges.find(isOverdue) ?? this.#dueRetry;
    if (overdue !== null && isOverdue(overdue)) {
      return `hadn't started the exchange that was due ${
        formatTime(now - overdue.deadline)
      } earlier, ` +
        overdue.reason;
    }
    switch (step.step) {
      case "opened":
        this.#onExchangeStarted(step.sent.to, now);
        this.#expectExchanges(
          "at its interval",
          now + MAX_INTERVAL_FACTOR * Math.max(intervalMs, earlyExchangeMs),
        );
        break;
      case "supply":
        this.#digestsSinceSupply = 0;
        this.#dueRetry = null;
        if (step.isAnyNew) this.#expectEarlyExchanges("after a supply of new rumors", now);
        if (step.sent.length > 0) this.#onDigestSent(now);
        break;
      case "digest":
        if (step.sent.length > 1) this.#onDigestSent(now);
        break;
      case "cooled":
        this.#expectEarlyExchanges("after its rumors had cooled", now);
        break;
      case "peer":
        this.#peerCount += step.isUp ? 1 : -1;
        if (this.#peerCount === 0) this.#waiveDeadlines();
        if (step.isUp) this.#onPeerUp(step.address, now);
    }
    return null;
  }

  #onPeerUp(address: string, now: Millis): void {
    const { earlyExchangeMs, maxTimerDelayMs } = this.#limits;
    this.#upAt.set(address, now);
    // One exchange serves all peers that come up while it is pending.
    const pendingMs = earlyExchangeMs + 2 * (maxTimerDelayMs + ROUNDING_TOLERANCE_MS);
    const upSince = now - pendingMs <= this.#resumedAt ? -Infinity : now - pendingMs;
    this.#dueExchanges.push({
      reason: "with a peer that came up",
      deadline: now + earlyExchangeMs,
      count: 1,
      upSince,
    });
  }

  #onExchangeStarted(address: string, now: Millis): void {
    const upAt = this.#upAt.get(address) ?? -Infinity;
    for (const due of this.#dueExchanges) {
      if (due.upSince === null || upAt >= due.upSince) due.count--;
    }
    this.#dueExchanges = this.#dueExchanges.filter(({ count }) => count > 0);
    this.#onDigestSent(now);
  }

  #onDigestSent(now: Millis): void {
    const { replyTimeoutMs, maxRetries } = this.#limits;
    const reason = "because its digest got no answer";
    const mustRetry = ++this.#digestsSinceSupply <= maxRetries && this.#peerCount > 0;
    this.#dueRetry = mustRetry
      ? { reason, deadline: now + replyTimeoutMs, count: 1, upSince: null }
      : null;
  }

  #expectEarlyExchanges(reason: string, now: Millis): void {
    const { earlyExchangeMs, maxTimerDelayMs } = this.#limits;
    this.#expectExchanges(reason, now + earlyExchangeMs);
    this.#expectExchanges(
      reason,
      now + earlyExchangeMs + MAX_INTERVAL_FACTOR * earlyExchangeMs + 2 * maxTimerDelayMs,
      EARLY_EXCHANGES,
    );
  }

  #expectExchanges(reason: string, deadline: Millis, count = 1): void {
    if (this.#peerCount > 0) this.#dueExchanges.push({ reason, deadline, count, upSince: null });
  }

  /**
   * Cancels all deadlines, because a process that is paused or has no peers can't start an
   * exchange.
   */
  #waiveDeadlines(): void {
    this.#dueExchanges = [];
    this.#dueRetry = null;
    this.#digestsSinceSupply = Infinity;
  }
}

/** Tracks the exchanges that one process may start. */
class PermittedExchanges {
  readonly #limits: ExchangeLimits;
  /** How many early exchanges the process may still start. */
  #earlyExchangesLeft = 0;
  #peerCount = 0;
  /** How many retries the process may still send, and the earliest time for the next retry. */
  #retriesLeft = 0;
  #retryAt: Millis = Infinity;
  /** When the process last started an exchange other than a retry. */
  #startedAt: Millis = -Infinity;

  constructor(limits: ExchangeLimits) {
    this.#limits = limits;
  }

  /** Describes the error if this step starts an exchange without a cause. */
  check(step: ExchangeStep): string | null {
    const now = step.localAt;
    switch (step.step) {
      case "opened":
        return this.#onExchangeStarted(now);
      case "supply":
        this.#retryAt = Infinity;
        if (step.sent.length > 0) this.#onDigestSent(now);
        break;
      case "digest":
        if (step.sent.length > 1) this.#onDigestSent(now);
        break;
      // A delivery also permits early exchanges, because no "cooled" step is recorded if one rumor
      // cools in the same turn in which another arrives.
      case "heard":
      case "cooled":
        this.#earlyExchangesLeft = Math.max(this.#earlyExchangesLeft, EARLY_EXCHANGES);
        break;
      case "peer":
        this.#peerCount += step.isUp ? 1 : -1;
        if (!step.isUp) break;
        // An exchange that found no partner may be retried with the first peer that comes up.
        this.#earlyExchangesLeft = Math.max(
          this.#earlyExchangesLeft,
          this.#peerCount === 1 ? 1 + this.#limits.maxRetries : 1,
        );
    }
    return null;
  }

  #onExchangeStarted(now: Millis): string | null {
    const { intervalMs, replyTimeoutMs } = this.#limits;
    if (intervalMs === null) return "started an exchange although anti-entropy is off";
    if (this.#retriesLeft > 0 && now + ROUNDING_TOLERANCE_MS >= this.#retryAt) {
      this.#retriesLeft--;
      this.#retryAt = now + replyTimeoutMs;
      return null;
    }
    const gapMs = now - this.#startedAt;
    this.#startedAt = now;
    this.#onDigestSent(now);
    if (this.#earlyExchangesLeft > 0) this.#earlyExchangesLeft--;
    else if (gapMs + ROUNDING_TOLERANCE_MS < MIN_INTERVAL_FACTOR * intervalMs) {
      return `started an exchange without a cause, ${formatTime(gapMs)} after the last one`;
    }
    return null;
  }

  #onDigestSent(now: Millis): void {
    this.#retriesLeft = this.#limits.maxRetries;
    this.#retryAt = now + this.#limits.replyTimeoutMs;
  }
}
