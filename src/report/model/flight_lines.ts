/**
 * Prepares a network trace for drawing. A flight is one transmitted copy of a message, and is drawn
 * as a line from the sender's lane to the receiver's.
 */

import { DELIVER, RECEIVE } from "../../history/journal.ts";
import type { Flight, NetworkTrace } from "../../history/network_trace.ts";
import type { Axis } from "./axis.ts";
import { type EventIndex, NONE } from "./event_index.ts";

/**
 * How a copy is drawn. A "cut" copy was dropped by a partition, an "overflowed" one by the
 * receiver's full buffer. An "unheard" copy reached a crashed process, and an "underway" one was
 * still in flight when the run ended.
 */
export type FlightStyle =
  | "message"
  | "retransmission"
  | "duplicate"
  | "lost"
  | "cut"
  | "overflowed"
  | "unheard"
  | "underway";

/** A copy of a message, linked to the run's events. */
export interface FlightLine {
  readonly flight: Flight;
  readonly style: FlightStyle;
  /** The message's number in the event index; {@linkcode NONE} if the message has no events. */
  readonly message: number;
  /**
   * The multicast event that sent the copy; {@linkcode NONE} if the copy was sent after the
   * multicast.
   */
  readonly sendEvent: number;
  /** The receipt (or delivery) that the copy caused, or {@linkcode NONE}. */
  readonly arrivalEvent: number;
  /**
   * When the copy was sent, and when it arrived or would have arrived, in milliseconds since the
   * run's first event. A lost copy is due after the link's typical delay, but no later than the end
   * of the partition that dropped it.
   */
  readonly sentAt: number;
  readonly dueAt: number;
  /** Whether the copy arrived without causing an event. */
  readonly isIgnored: boolean;
}

/** The tolerance for comparing trace times with log times, which are rounded differently. */
const TOLERANCE_MS = 0.002;
/** The quantile that serves as a link's typical delay. */
const TYPICAL_QUANTILE = 0.1;

/**
 * Returns a line for each copy.
 *
 * @param startAt The time of the run's first event.
 * @param isExcerpt Whether the events are only a part of the run.
 */
export function buildFlightLines(
  index: EventIndex,
  trace: NetworkTrace,
  startAt: number,
  isExcerpt = false,
): FlightLine[] {
  // The events after an excerpt are unknown.
  const knownUntil = isExcerpt
    ? index.columns.at.reduce((a, b) => Math.max(a, b), -Infinity)
    : Infinity;
  const typicalDelays = new TypicalDelays(trace.flights);
  const dueTime = (flight: Flight) =>
    flight.arrivedAt ??
      Math.min(flight.sentAt + typicalDelays.get(flight), partitionEnd(trace, flight));
  return trace.flights.map((flight) => {
    const sentAt = flight.sentAt - startAt;
    const dueAt = dueTime(flight) - startAt;
    const message = index.find(flight.sender, flight.seq);
    const multicast = message < 0 ? NONE : index.multicastOf(message);
    const isSentByMulticast = multicast !== NONE &&
      index.columns.process[multicast] === flight.from &&
      Math.abs(index.columns.at[multicast]! - sentAt) < TOLERANCE_MS;
    const hasArrived = flight.outcome === "arrived";
    const arrivalEvent = hasArrived ? findArrival(index, message, flight.to, dueAt) : NONE;
    return {
      flight,
      style: flightStyle(flight),
      message,
      sendEvent: isSentByMulticast ? multicast : NONE,
      arrivalEvent,
      sentAt,
      dueAt,
      isIgnored: hasArrived && message >= 0 && arrivalEvent === NONE && dueAt < knownUntil,
    };
  });
}

/** Whether a copy never arrived, and is therefore drawn as a stub (a shortened line). */
export function isStub({ style }: FlightLine): boolean {
  return style === "lost" || style === "cut" || style === "underway";
}

/** Returns the axis position at which a copy's line starts. */
export function lineStart({ sendEvent, sentAt }: FlightLine, axis: Axis): number {
  return sendEvent === NONE ? axis.positionAt(sentAt) : axis.positions[sendEvent]!;
}

/**
 * Returns the axis position at which a copy's line ends, or would have ended had the copy arrived.
 */
export function lineEnd({ arrivalEvent, dueAt }: FlightLine, axis: Axis): number {
  return arrivalEvent === NONE ? axis.positionAt(dueAt) : axis.positions[arrivalEvent]!;
}

function flightStyle({ outcome, isDuplicate, isRetransmission }: Flight): FlightStyle {
  if (outcome !== "arrived") return outcome;
  return isDuplicate ? "duplicate" : isRetransmission ? "retransmission" : "message";
}

function findArrival(index: EventIndex, message: number, receiver: number, atMs: number): number {
  if (message < 0) return NONE;
  const { kind, process, at } = index.columns;
  return index.eventsOf(message).find((e) =>
    process[e] === receiver &&
    (kind[e] === RECEIVE || (kind[e] === DELIVER && index.causeOf[e] !== NONE)) &&
    Math.abs(at[e]! - atMs) < TOLERANCE_MS
  ) ?? NONE;
}

/**
 * The typical delay of each link: the 10th percentile of the delays of the copies that arrived on
 * the link or, if none did, on any link. The percentile is low because pauses and blocked links
 * delay most copies.
 */
class TypicalDelays {
  readonly #byLink = new Map<string, number>();
  readonly #overallDelay: number;

  constructor(flights: readonly Flight[]) {
    const arrived = flights.filter(({ arrivedAt }) => arrivedAt !== null);
    for (const [link, linkFlights] of Map.groupBy(arrived, linkKey)) {
      this.#byLink.set(link, typicalDelay(linkFlights)!);
    }
    this.#overallDelay = typicalDelay(arrived) ?? 1;
  }

  get(flight: Flight): number {
    return this.#byLink.get(linkKey(flight)) ?? this.#overallDelay;
  }
}

function linkKey({ from, to }: Flight): string {
  return `${from} ${to}`;
}

function typicalDelay(arrived: readonly Flight[]): number | undefined {
  const delays = arrived.map(({ sentAt, arrivedAt }) => arrivedAt! - sentAt);
  return delays.sort((a, b) => a - b)[Math.floor(delays.length * TYPICAL_QUANTILE)];
}

/**
 * Returns the end time of the partition that dropped a copy. Returns Infinity if no partition
 * dropped the copy, or if the partition never ended.
 */
function partitionEnd({ faults }: NetworkTrace, { outcome, from, to, sentAt }: Flight): number {
  if (outcome !== "cut") return Infinity;
  const ends = faults.filter(({ kind, at, end, links }) =>
    kind === "partition" && at <= sentAt && sentAt <= (end ?? Infinity) &&
    links.some((link) => link.from === from && link.to === to)
  ).map(({ end }) => end ?? Infinity);
  return ends.length === 0 ? Infinity : Math.max(...ends);
}
