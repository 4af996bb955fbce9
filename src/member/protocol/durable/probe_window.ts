/**
 * The latest rounds of probes, and what they say about who keeps a majority waiting.
 *
 * A reply's cost is its round trip plus its sender's sync time, which is what a commit pays for that
 * sender. Costs count only against the fastest majority's, so a group whose members are all distant,
 * or all busy, has no slow member.
 *
 * Loss counts in a process's favor. A learner follows over TCP, which copes with loss worse than the
 * group's own transport, so it would fall behind, and a crash would then stop the group for long.
 */

import type { Millis } from "../../../base/process.ts";

export const PROBE_INTERVAL_MS: Millis = 50;

/** The number of rounds in which late replies count, and in which losses do. */
const WINDOW_ROUNDS = 32;
const LOSS_WINDOW_ROUNDS = 128;

/** This many missing replies in a row are an outage. A shorter gap is one loss. */
const OUTAGE_ROUNDS = 5;

/** Each loss excuses this many late replies, so that four in the window excuse all. */
const LATE_REPLIES_PER_LOSS = 8;

/** A link with this many losses is certain to be lossy. */
const LOSSY_COUNT = 12;

/** A process is slow if this many of its replies cost over `factor` times the majority's, plus slack. */
interface Limit {
  readonly factor: number;
  readonly slackMs: Millis;
  readonly roundCount: number;
}

const LIMITS: readonly Limit[] = [
  // A stall, an outage, or a long distance.
  { factor: 2, slackMs: 20, roundCount: 5 },
  // A small but steady delay. Load and syncs add to all costs, and so shrink the ratios of distances.
  { factor: 1.4, slackMs: 2, roundCount: 24 },
];

interface Round {
  readonly number: number;
  readonly sentAt: Millis;
  readonly ownSyncMs: Millis;
  /** By the IDs of the probed processes; null until the reply. */
  readonly costs: Map<number, Millis | null>;
  /** A process that may reply late, because it does most of the group's sending. */
  readonly busyId: number | null;
}

export class ProbeWindow {
  readonly #rounds: Round[] = [];
  #roundCount = 0;

  /** Starts a round, and returns its number. */
  start(ids: readonly number[], ownSyncMs: Millis, busyId: number | null, now: Millis): number {
    const number = ++this.#roundCount;
    const costs = new Map(ids.map((id) => [id, null]));
    this.#rounds.push({ number, sentAt: now, ownSyncMs, costs, busyId });
    if (this.#rounds.length > LOSS_WINDOW_ROUNDS) this.#rounds.shift();
    return number;
  }

  recordReply(roundNumber: number, id: number, syncMs: Millis, now: Millis): void {
    const round = this.#rounds.findLast(({ number }) => number === roundNumber);
    if (round?.costs.get(id) === null) round.costs.set(id, now - round.sentAt + syncMs);
  }

  clear(): void {
    this.#rounds.length = 0;
  }

  /** Returns the lowest cost of a process's recent replies, which load affects least; or Infinity. */
  lowestCost(id: number): Millis {
    const rounds = this.#rounds.slice(-WINDOW_ROUNDS);
    return Math.min(...rounds.map(({ costs }) => costs.get(id) ?? Infinity));
  }

  isLossy(id: number): boolean {
    return this.#countLosses(id) >= LOSSY_COUNT;
  }

  /**
   * Returns those of the processes that are slow.
   *
   * @param neededCount How many of them make a majority with this process.
   */
  findSlow(ids: readonly number[], neededCount: number, now: Millis): number[] {
    if (ids.length <= neededCount) return [];
    const rounds = this.#rounds.slice(-WINDOW_ROUNDS);
    const majorityCosts = rounds.map(({ costs, ownSyncMs }) =>
      Math.max(ownSyncMs, nthLowest([...costs.values()].map((ms) => ms ?? Infinity), neededCount))
    );
    const slowIds = LIMITS.flatMap(({ factor, slackMs, roundCount }) => {
      const lateCounts = ids.map((id) =>
        rounds.filter((round, r) => costOf(id, round, now) > factor * majorityCosts[r]! + slackMs)
          .length
      );
      // Where all links lose or jitter, everybody is late at times.
      const allowedCount = roundCount + 2 * nthLowest(lateCounts, neededCount);
      return ids.filter((id, p) => {
        const excessCount = lateCounts[p]! - allowedCount;
        return excessCount >= 0 && excessCount >= LATE_REPLIES_PER_LOSS * this.#countLosses(id);
      });
    });
    return ids.filter((id) => slowIds.includes(id));
  }

  #countLosses(id: number): number {
    const costs = this.#rounds.map((round) => round.costs.get(id)).filter((ms) => ms !== undefined);
    return costs.filter((_, r) => isLossAfter(costs, r)).length;
  }
}

/**
 * Whether the link has lost the replies that follow this one. A stalled process loses probes too,
 * once its socket is full, but it then answers the previous one late.
 */
function isLossAfter(costs: readonly (Millis | null)[], r: number): boolean {
  const costMs = costs[r] ?? null;
  if (costMs === null || costs[r + 1] !== null) return false;
  const isGapShort = costs.slice(r + 1, r + 1 + OUTAGE_ROUNDS).some((ms) => ms !== null);
  const recentCosts = costs.slice(Math.max(0, r - WINDOW_ROUNDS), r).filter((ms) => ms !== null);
  return isGapShort && costMs < Math.min(...recentCosts) + PROBE_INTERVAL_MS;
}

/** A missing reply has cost the time until now. */
function costOf(id: number, { costs, sentAt, busyId }: Round, now: Millis): Millis {
  const costMs = costs.get(id);
  if (costMs === null) return now - sentAt;
  return costMs === undefined || id === busyId ? 0 : costMs;
}

function nthLowest(values: readonly number[], n: number): number {
  return values.toSorted((a, b) => a - b)[n - 1] ?? Infinity;
}
