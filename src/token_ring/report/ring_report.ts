/** Builds the report data for a token ring run from its history. */

import type { Millis, ProcessId } from "../../base/process.ts";
import {
  buildSimulatedRunReport,
  type Excerpt,
  roundToMicros,
  type SimulatedRunInput,
  type SimulatedRunReport,
  takeExcerpt,
  timeOrNull,
} from "../../report/simulated_run.ts";
import {
  RING_PROPERTY_DESCRIPTIONS,
  type RingHistory,
  type TokenArrived,
} from "../history/ring_history.ts";

/** A run of a token ring. Times are in milliseconds since its start. */
export interface RingReport extends SimulatedRunReport {
  readonly nodes: readonly string[];
  /** The time by which the ring should have created a token; null if the run ended earlier. */
  readonly settledAt: Millis | null;
  /** In order of arrival. */
  readonly visits: Excerpt<TokenVisit>;
  /** In request order. */
  readonly requests: Excerpt<LockRequestRecord>;
  /** The time of the first violation that the timeline shows; null if it shows none. */
  readonly focusAt: Millis | null;
}

/** The token's stay at one node, until it arrives at another. */
export interface TokenVisit {
  readonly node: ProcessId;
  readonly from: Millis;
  /**
   * When the token arrived at the next node. If the token was never seen again, this is when a
   * token of a later epoch appeared, or else the end of the run.
   */
  readonly to: Millis;
  readonly epoch: number;
  readonly sequence: number;
  /** Whether this is the token's last visit before another token replaced it. */
  readonly isLast: boolean;
}

/** A request for the lock, and its outcome. */
export interface LockRequestRecord {
  readonly node: ProcessId;
  readonly requestedAt: Millis;
  /** Null if never granted. */
  readonly grantedAt: Millis | null;
  /** When the node released the lock or stopped waiting; null if it did neither. */
  readonly endedAt: Millis | null;
  readonly fence: number | null;
  /**
   * Whether the lock was granted while another request held it, or with a fencing number that
   * didn't increase.
   */
  readonly isViolation: boolean;
}

/** The maximum number of visits, and of requests, in a report. */
export const MAX_RING_ITEMS = 5000;

export interface RingReportInput extends SimulatedRunInput {
  readonly history: RingHistory;
}

export function ringReport(input: RingReportInput): RingReport {
  const { history } = input;
  const { nodes, endAt, settledAt } = history;
  const requests = lockRequests(history);
  const visits = tokenVisits(history);
  const violatingRequest = requests.find(({ isViolation }) => isViolation) ?? null;
  const focusAt = violatingRequest?.grantedAt ?? firstDuplicateTokenAt(history);
  // Majority availability is checked only under a persistent fault.
  const { majority: _, ...otherProperties } = RING_PROPERTY_DESCRIPTIONS;
  const properties = history.persistentFault === undefined
    ? otherProperties
    : RING_PROPERTY_DESCRIPTIONS;
  return {
    ...buildSimulatedRunReport(input, endAt, properties),
    nodes: Array.from({ length: nodes }, (_, node) => `node ${node}`),
    settledAt: timeOrNull(settledAt),
    visits: takeExcerpt(visits, MAX_RING_ITEMS, ({ to }) => focusAt !== null && to >= focusAt),
    requests: takeExcerpt(
      requests,
      MAX_RING_ITEMS,
      ({ grantedAt }) => focusAt !== null && grantedAt !== null && grantedAt >= focusAt,
    ),
    focusAt: focusAt === null ? null : roundToMicros(focusAt),
  };
}

function tokenVisits({ events, endAt }: RingHistory): TokenVisit[] {
  const arrivals = events.filter((event) => event.event === "arrived");
  const nextArrivals = new Map<number, TokenArrived>();
  const visits: TokenVisit[] = [];
  // Iterate backwards, so that each token's next arrival is already known.
  for (const arrival of arrivals.toReversed()) {
    const { node, at, epoch, sequence } = arrival;
    const nextArrival = nextArrivals.get(epoch);
    const replacement = nextArrival === undefined
      ? findLaterEpochArrival(nextArrivals, epoch)
      : null;
    const to = nextArrival?.at ?? replacement?.at ?? endAt;
    visits.push({
      node,
      from: roundToMicros(at),
      to: roundToMicros(Math.max(at, to)),
      epoch,
      sequence,
      isLast: nextArrival === undefined && replacement !== null,
    });
    nextArrivals.set(epoch, arrival);
  }
  return visits.reverse();
}

/** Returns the earliest upcoming arrival of a token with a higher epoch, or null. */
function findLaterEpochArrival(
  nextArrivals: ReadonlyMap<number, TokenArrived>,
  epoch: number,
): TokenArrived | null {
  let earliest: TokenArrived | null = null;
  for (const arrival of nextArrivals.values()) {
    if (arrival.epoch > epoch && (earliest === null || arrival.at < earliest.at)) {
      earliest = arrival;
    }
  }
  return earliest;
}

/** Returns all requests, in the order in which they were made. */
export function lockRequests({ events }: RingHistory): LockRequestRecord[] {
  const records = new Map<
    number,
    { -readonly [Key in keyof LockRequestRecord]: LockRequestRecord[Key] }
  >();
  const holdingRequests = new Set<number>();
  let highestFence = -Infinity;
  for (const event of events) {
    if (event.event === "arrived") continue;
    const { request, node, at: exactAt } = event;
    const at = roundToMicros(exactAt);
    const pending = { node, requestedAt: at, grantedAt: null, endedAt: null, fence: null };
    const record = records.get(request) ?? { ...pending, isViolation: false };
    records.set(request, record);
    if (event.event === "granted") {
      record.grantedAt = at;
      record.fence = event.fence;
      record.isViolation = holdingRequests.size > 0 || event.fence <= highestFence;
      highestFence = Math.max(highestFence, event.fence);
      holdingRequests.add(request);
    } else if (event.event !== "asked") {
      record.endedAt = at;
      holdingRequests.delete(request);
    }
  }
  return [...records.values()];
}

/**
 * Returns the time of the first arrival whose sequence number isn't consecutive within its epoch,
 * which indicates a duplicate token. Returns null if there is none.
 */
function firstDuplicateTokenAt({ events }: RingHistory): Millis | null {
  const lastSequences = new Map<number, number>();
  for (const event of events) {
    if (event.event !== "arrived") continue;
    const previousSequence = lastSequences.get(event.epoch);
    if (previousSequence !== undefined && event.sequence !== previousSequence + 1) return event.at;
    lastSequences.set(event.epoch, event.sequence);
  }
  return null;
}
