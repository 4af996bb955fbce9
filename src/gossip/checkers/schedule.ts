/** Checks that a process starts anti-entropy when it is due, and no more often. */

import type { Millis } from "../../base/process.ts";
import { formatTime } from "../../history/violation_location.ts";
import type { ExchangeLimits, ExchangeStep } from "../history/exchange_steps.ts";
import type { GossipHistory } from "../history/gossip_history.ts";
import type { GossipViolation } from "./violation.ts";

/** How many early exchanges follow new rumors. */
const EARLY_EXCHANGES = 2;

/** Intervals are drawn between these multiples of their mean. */
const MIN_FACTOR = 0.5;
const MAX_FACTOR = 1.5;

/** Allows for rounding between clocks. */
const ROUNDING_MS: Millis = 0.01;

/**
 * Checks that a process with peers starts an exchange at every interval, early with a peer that
 * came up, twice early after rumors have cooled or were supplied, and again if a digest isn't
 * answered; and that it starts no exchange without one of these causes.
 */
export function checkSchedule({ exchanges, limits }: GossipHistory): GossipViolation | null {
  for (const { node, steps } of exchanges) {
    const deadlines = new Deadlines(limits.exchange);
    const causes = new Causes(limits.exchange);
    for (const step of steps) {
      const problem = deadlines.check(step) ?? causes.check(step);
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
  readonly by: Millis;
  /** How many exchanges must start by then. */
  count: number;
  /** Only an exchange with a peer that came up since then counts; null if any exchange does. */
  readonly upSince: Millis | null;
}

/** Tracks the exchanges that one process must start. */
class Deadlines {
  readonly #limits: ExchangeLimits;
  #due: DueExchange[] = [];
  #retry: DueExchange | null = null;
  /** When the peer at each address last came up. */
  readonly #upAt = new Map<string, Millis>();
  #peers = 0;
  /** Digests since the last supply. */
  #unanswered = 0;
  /** Exchanges that a pause has delayed may start until then. */
  #resumedAt: Millis = -Infinity;

  constructor(limits: ExchangeLimits) {
    this.#limits = limits;
  }

  /** Describes the exchange that is overdue at this step, if any. */
  check(step: ExchangeStep): string | null {
    const { intervalMs, soonMs, lateMs } = this.#limits;
    if (intervalMs === null) return null;
    const now = step.localAt;
    if (step.step === "resumed") {
      this.#resumedAt = now;
      this.#waive();
    }
    // A retry and an exchange that are due together take two timers.
    const isOverdue = ({ by, count }: DueExchange) =>
      now > by + 2 * (lateMs + ROUNDING_MS) && count > 0;
    const overdue = this.#due.find(isOverdue) ?? this.#retry;
    if (overdue !== null && isOverdue(overdue)) {
      return `hadn't started the exchange that was due ${formatTime(now - overdue.by)} earlier, ` +
        overdue.reason;
    }
    switch (step.step) {
      case "opened":
        this.#opened(step.sent.to, now);
        this.#expect("at its interval", now + MAX_FACTOR * Math.max(intervalMs, soonMs));
        break;
      case "supply":
        this.#unanswered = 0;
        this.#retry = null;
        if (step.isAnyNew) this.#expectEarly("after a supply of new rumors", now);
        if (step.sent.length > 0) this.#digestSent(now);
        break;
      case "digest":
        if (step.sent.length > 1) this.#digestSent(now);
        break;
      case "cooled":
        this.#expectEarly("after its rumors had cooled", now);
        break;
      case "peer":
        this.#peers += step.isUp ? 1 : -1;
        if (this.#peers === 0) this.#waive();
        if (step.isUp) this.#peerUp(step.address, now);
    }
    return null;
  }

  #peerUp(address: string, now: Millis): void {
    const { soonMs, lateMs } = this.#limits;
    this.#upAt.set(address, now);
    // One exchange serves all peers that come up while it is pending.
    const pendingMs = soonMs + 2 * (lateMs + ROUNDING_MS);
    const upSince = now - pendingMs <= this.#resumedAt ? -Infinity : now - pendingMs;
    this.#due.push({ reason: "with a peer that came up", by: now + soonMs, count: 1, upSince });
  }

  #opened(address: string, now: Millis): void {
    const upAt = this.#upAt.get(address) ?? -Infinity;
    for (const due of this.#due) if (due.upSince === null || upAt >= due.upSince) due.count--;
    this.#due = this.#due.filter(({ count }) => count > 0);
    this.#digestSent(now);
  }

  #digestSent(now: Millis): void {
    const { answerMs, retries } = this.#limits;
    const reason = "because its digest got no answer";
    const isRetried = ++this.#unanswered <= retries && this.#peers > 0;
    this.#retry = isRetried ? { reason, by: now + answerMs, count: 1, upSince: null } : null;
  }

  #expectEarly(reason: string, now: Millis): void {
    const { soonMs, lateMs } = this.#limits;
    this.#expect(reason, now + soonMs);
    this.#expect(reason, now + soonMs + MAX_FACTOR * soonMs + 2 * lateMs, EARLY_EXCHANGES);
  }

  #expect(reason: string, by: Millis, count = 1): void {
    if (this.#peers > 0) this.#due.push({ reason, by, count, upSince: null });
  }

  /** A process that is paused or has no peers can't start an exchange. */
  #waive(): void {
    this.#due = [];
    this.#retry = null;
    this.#unanswered = Infinity;
  }
}

/** Tracks the exchanges that one process may start. */
class Causes {
  readonly #limits: ExchangeLimits;
  /** How many early exchanges it may still start. */
  #early = 0;
  #peers = 0;
  /** How many retries it may still send, and from when. */
  #retries = 0;
  #retryAt: Millis = Infinity;
  /** When it last started an exchange other than a retry. */
  #startedAt: Millis = -Infinity;

  constructor(limits: ExchangeLimits) {
    this.#limits = limits;
  }

  /** Describes the error if this step starts an exchange without a cause. */
  check(step: ExchangeStep): string | null {
    const now = step.localAt;
    switch (step.step) {
      case "opened":
        return this.#opened(now);
      case "supply":
        this.#retryAt = Infinity;
        if (step.sent.length > 0) this.#digestSent(now);
        break;
      case "digest":
        if (step.sent.length > 1) this.#digestSent(now);
        break;
      // The observer misses a rumor that cools in the same turn in which another arrives.
      case "heard":
      case "cooled":
        this.#early = Math.max(this.#early, EARLY_EXCHANGES);
        break;
      case "peer":
        this.#peers += step.isUp ? 1 : -1;
        if (!step.isUp) break;
        // An exchange that found no partner may be retried with the first one.
        this.#early = Math.max(this.#early, this.#peers === 1 ? 1 + this.#limits.retries : 1);
    }
    return null;
  }

  #opened(now: Millis): string | null {
    const { intervalMs, answerMs } = this.#limits;
    if (intervalMs === null) return "started an exchange although anti-entropy is off";
    if (this.#retries > 0 && now + ROUNDING_MS >= this.#retryAt) {
      this.#retries--;
      this.#retryAt = now + answerMs;
      return null;
    }
    const pauseMs = now - this.#startedAt;
    this.#startedAt = now;
    this.#digestSent(now);
    if (this.#early > 0) this.#early--;
    else if (pauseMs + ROUNDING_MS < MIN_FACTOR * intervalMs) {
      return `started an exchange without a cause, ${formatTime(pauseMs)} after the last one`;
    }
    return null;
  }

  #digestSent(now: Millis): void {
    this.#retries = this.#limits.retries;
    this.#retryAt = now + this.#limits.answerMs;
  }
}
