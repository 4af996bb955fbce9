/**
 * Finds the messages that a process held back between their arrival and their delivery.
 *
 * A message that is delivered in the very next step wasn't held back. At its sender, a message
 * counts as arriving when it is multicast.
 */

import { findFirstTrue } from "../../base/binary_search.ts";
import { DELIVER } from "../../history/journal.ts";
import type { Axis } from "./axis.ts";
import { type EventIndex, NONE } from "./event_index.ts";
import type { FaultBand } from "./fault_bands.ts";

/** A message that waited between its arrival and its delivery. */
export interface HoldBack {
  readonly message: number;
  /** The message's receipt or, at its sender, its multicast. */
  readonly arrivalEvent: number;
  /** The message's delivery; {@linkcode NONE} if there is none. */
  readonly deliveryEvent: number;
  /**
   * For an undelivered message, the event at which it was discarded; {@linkcode NONE} if it waited
   * until the end.
   */
  readonly droppedAt: number;
  /**
   * The row of the message's bar, from 0. Bars in a row never overlap, and there are as few rows as
   * possible.
   */
  readonly row: number;
}

/** The messages that one process held back. */
export interface HoldBackLane {
  /** In order of arrival. */
  readonly holdBacks: readonly HoldBack[];
  /** The number of rows, which is the maximum number of messages waiting simultaneously. */
  readonly rows: number;
}

/**
 * Finds the messages that each process held back, in O(E log E) time for E events.
 *
 * @param droppedAt Maps the arrival of an undelivered message to the event that discarded it.
 */
export function findHoldBacks(
  index: EventIndex,
  isIncluded: (message: number) => boolean = () => true,
  droppedAt: (arrival: number) => number = () => NONE,
): HoldBackLane[] {
  return Array.from(
    { length: index.processes },
    (_, process) => findHoldBacksAt(index, process, isIncluded, droppedAt),
  );
}

function findHoldBacksAt(
  index: EventIndex,
  process: number,
  isIncluded: (message: number) => boolean,
  droppedAt: (arrival: number) => number,
): HoldBackLane {
  const entries: HoldBack[] = [];
  /** By event: the rows that become free at that event. */
  const rowsFreedAt = new Map<number, number[]>();
  const freeRows: number[] = [];
  let rowCount = 0;
  for (const e of index.lane(process)) {
    for (const row of rowsFreedAt.get(e) ?? []) insertSorted(freeRows, row);
    if (!isIncluded(index.messageOf[e]!) || !isHeldBack(index, e)) continue;
    const deliveryEvent = index.deliveryOf[e]!;
    const row = freeRows.shift() ?? rowCount++;
    const dropEvent = deliveryEvent === NONE ? droppedAt(e) : NONE;
    const endEvent = deliveryEvent === NONE ? dropEvent : deliveryEvent;
    if (endEvent !== NONE) rowsFreedAt.set(endEvent, [...rowsFreedAt.get(endEvent) ?? [], row]);
    entries.push({
      message: index.messageOf[e]!,
      arrivalEvent: e,
      deliveryEvent,
      droppedAt: dropEvent,
      row,
    });
  }
  return { holdBacks: entries, rows: rowCount };
}

/** Whether the message that arrived or was multicast with this event had to wait. */
function isHeldBack(index: EventIndex, event: number): boolean {
  if (index.columns.kind[event] === DELIVER) return false;
  const delivery = index.deliveryOf[event]!;
  if (delivery !== NONE) return index.isHeldBack(delivery);
  return isHeldBackUntilEnd(index, event);
}

/**
 * Whether this event's message is still held back at the end: this is the message's first event at
 * the process, and no delivery follows.
 */
function isHeldBackUntilEnd(index: EventIndex, event: number): boolean {
  const { process, kind } = index.columns;
  return index.eventsOf(index.messageOf[event]!).every((otherEvent) =>
    process[otherEvent] !== process[event] || otherEvent === event ||
    (kind[otherEvent] !== DELIVER && otherEvent > event)
  );
}

/** Returns the number of waiting messages after each event of a lane. */
export function computeQueueLengths(
  index: EventIndex,
  process: number,
  lane: HoldBackLane,
): Uint32Array {
  const events = index.lane(process);
  const lengths = new Uint32Array(events.length);
  const deltas = new Int32Array(events.length + 1);
  for (const { arrivalEvent, deliveryEvent, droppedAt } of lane.holdBacks) {
    deltas[index.rankOf[arrivalEvent]!]!++;
    const endEvent = deliveryEvent === NONE ? droppedAt : deliveryEvent;
    if (endEvent !== NONE) deltas[index.rankOf[endEvent]!]!--;
  }
  let length = 0;
  for (let rank = 0; rank < events.length; rank++) lengths[rank] = length += deltas[rank]!;
  return lengths;
}

/**
 * Returns the position at which a process stopped waiting for undelivered messages: its crash, or
 * the end of the run.
 */
export function findEndOfWait(
  axis: Axis,
  faults: readonly Pick<FaultBand, "fault" | "from">[],
  process: number,
): number {
  const crash = faults.find(({ fault }) => fault.kind === "crash" && fault.process === process);
  return crash === undefined ? axis.end : axis.positionAt(crash.from);
}

function insertSorted(numbers: number[], value: number): void {
  numbers.splice(findFirstTrue(numbers.length, (i) => numbers[i]! >= value), 0, value);
}
