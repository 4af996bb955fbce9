/**
 * What a report shows of a token ring, and how that is derived.
 *
 * @module
 */

import { RING_MEANINGS, type RingHistory, type TokenArrived } from "../history/ring_history.ts";
import type { Millis, ProcessId } from "../../core/protocol/process.ts";
import {
  type Excerpt,
  excerpt,
  inMicros,
  type SimulatedRunParts,
  type SimulatedWorld,
  simulatedWorld,
  timeOrNull,
} from "../../report/simulated_run.ts";

/** A run of a token ring. Times are in milliseconds since its start. */
export interface RingReport extends SimulatedWorld {
  /** The names of the nodes. */
  readonly nodes: readonly string[];
  /** When there had been time to make a token; null if the run ended before. */
  readonly settledAt: Millis | null;
  /** In order of their beginnings. */
  readonly stays: Excerpt<TokenStay>;
  /** In the order they were made. */
  readonly requests: Excerpt<LockUse>;
  /** When the first visible violation happened; null if the picture shows none. */
  readonly focusAt: Millis | null;
}

/** The token at a node, from its arrival until its arrival at another. */
export interface TokenStay {
  readonly node: ProcessId;
  readonly from: Millis;
  /** If it was never seen again: when one of a later epoch was, or the end. */
  readonly to: Millis;
  readonly epoch: number;
  readonly sequence: number;
  /** It was never seen again, though the run went on with another. */
  readonly isLast: boolean;
}

/** A request for the lock, and its outcome. */
export interface LockUse {
  readonly node: ProcessId;
  readonly askedAt: Millis;
  /** Null if never granted. */
  readonly grantedAt: Millis | null;
  /** When its use or its wait ended; null for neither. */
  readonly endedAt: Millis | null;
  readonly fence: number | null;
  /** It was granted during another use, or with a fencing number that was not higher. */
  readonly isWrong: boolean;
}

/** The most of each to keep. */
export const RING_ITEMS_MAX = 5000;

/** What to show of a run. */
export interface RingReportParts extends SimulatedRunParts {
  readonly history: RingHistory;
}

/** Makes the report of a run. */
export function ringReport(parts: RingReportParts): RingReport {
  const { history } = parts;
  const { nodes, endAt, settledAt } = history;
  const requests = lockUses(history);
  const stays = tokenStays(history);
  const wrong = requests.find(({ isWrong }) => isWrong) ?? null;
  const focusAt = wrong?.grantedAt ?? secondToken(history);
  return {
    ...simulatedWorld(parts, endAt, RING_MEANINGS),
    nodes: Array.from({ length: nodes }, (_, node) => `node ${node}`),
    settledAt: timeOrNull(settledAt),
    stays: excerpt(stays, RING_ITEMS_MAX, ({ to }) => focusAt !== null && to >= focusAt),
    requests: excerpt(
      requests,
      RING_ITEMS_MAX,
      ({ grantedAt }) => focusAt !== null && grantedAt !== null && grantedAt >= focusAt,
    ),
    focusAt: focusAt === null ? null : inMicros(focusAt),
  };
}

/** Where the token was, and when. */
function tokenStays({ events, endAt }: RingHistory): TokenStay[] {
  const arrivals = events.filter((event) => event.event === "arrived");
  const next = new Map<number, TokenArrived>();
  const stays: TokenStay[] = [];
  // Backwards, so that what came next is known.
  for (const arrival of arrivals.toReversed()) {
    const { node, at, epoch, sequence } = arrival;
    const following = next.get(epoch);
    const replacement = following === undefined ? later(next, epoch) : null;
    const to = following?.at ?? replacement?.at ?? endAt;
    stays.push({
      node,
      from: inMicros(at),
      to: inMicros(Math.max(at, to)),
      epoch,
      sequence,
      isLast: following === undefined && replacement !== null,
    });
    next.set(epoch, arrival);
  }
  return stays.reverse();
}

/** The first later arrival of a token of a later epoch; null if there is none. */
function later(next: ReadonlyMap<number, TokenArrived>, epoch: number): TokenArrived | null {
  let first: TokenArrived | null = null;
  for (const arrival of next.values()) {
    if (arrival.epoch > epoch && (first === null || arrival.at < first.at)) first = arrival;
  }
  return first;
}

/** Who waited for the lock, and who got it. */
function lockUses({ events }: RingHistory): LockUse[] {
  const uses = new Map<number, { -readonly [Key in keyof LockUse]: LockUse[Key] }>();
  const inUse = new Set<number>();
  let lastFence = -Infinity;
  for (const event of events) {
    if (event.event === "arrived") continue;
    const { request, node, at: exactly } = event;
    const at = inMicros(exactly);
    const unknown = { node, askedAt: at, grantedAt: null, endedAt: null, fence: null };
    const use = uses.get(request) ?? { ...unknown, isWrong: false };
    uses.set(request, use);
    if (event.event === "granted") {
      use.grantedAt = at;
      use.fence = event.fence;
      use.isWrong = inUse.size > 0 || event.fence <= lastFence;
      lastFence = Math.max(lastFence, event.fence);
      inUse.add(request);
    } else if (event.event !== "asked") {
      use.endedAt = at;
      inUse.delete(request);
    }
  }
  return [...uses.values()];
}

/** When a token's number first didn't follow the previous one in its epoch; null if it always
 * did. */
function secondToken({ events }: RingHistory): Millis | null {
  const last = new Map<number, number>();
  for (const event of events) {
    if (event.event !== "arrived") continue;
    const before = last.get(event.epoch);
    if (before !== undefined && event.sequence !== before + 1) return event.at;
    last.set(event.epoch, event.sequence);
  }
  return null;
}
