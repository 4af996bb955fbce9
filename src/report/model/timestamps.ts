/** The Lamport timestamps that the diagram shows above multicasts and deliveries. */

import { RECEIVE } from "../../history/journal.ts";
import { type EventIndex, NONE } from "./event_index.ts";

/** The width of a digit, and the space between two timestamps, in pixels. */
const DIGIT_PX = 8.5;
const GAP_PX = 7;

/**
 * Returns the timestamp of the message that an event multicasts or delivers. Returns null for a
 * receipt, or if the logs don't have the timestamp.
 */
export function timestampOf(index: EventIndex, event: number): number | null {
  const { kind, time } = index.columns;
  if (kind[event] === RECEIVE) return null;
  const multicast = index.multicastOf(index.messageOf[event]!);
  return multicast === NONE || Number.isNaN(time[multicast]!) ? null : time[multicast]!;
}

/** Returns the width that a column of the order axis needs for the timestamps of some events. */
export function timestampColumnPx(index: EventIndex, events: Int32Array): number {
  const highest = events.reduce((max, event) => Math.max(max, timestampOf(index, event) ?? 0), 0);
  return String(highest).length * DIGIT_PX + GAP_PX;
}
