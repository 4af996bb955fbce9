/**
 * Moves the selection: along a lane, to the same message in another lane, to the next violation, or
 * through overlapping events.
 */

import { DELIVER, MULTICAST } from "../../history/journal.ts";
import { type EventIndex, NONE } from "./event_index.ts";
import type { Scene } from "./scene.ts";

/**
 * Returns the next (`step` 1) or previous (-1) visible event of the same process, or {@linkcode
 * NONE}.
 */
export function nextInLane(
  index: EventIndex,
  event: number,
  step: 1 | -1,
  isShown: (event: number) => boolean,
): number {
  let next = index.neighbourOf(event, step);
  while (next !== NONE && !isShown(next)) next = index.neighbourOf(next, step);
  return next;
}

/**
 * Returns an event of the same message in the nearest lane below (`step` 1) or above (-1), or
 * {@linkcode NONE}. If the given event is a delivery, prefers a delivery; otherwise prefers an
 * event that isn't a delivery.
 */
export function nextEventOfMessage(
  index: EventIndex,
  event: number,
  step: 1 | -1,
  lanes: readonly number[],
): number {
  const { process, kind } = index.columns;
  const events = index.eventsOf(index.messageOf[event]!);
  const isSameKind = (e: number) => (kind[e] === DELIVER) === (kind[event] === DELIVER);
  const currentLane = lanes.indexOf(process[event]!);
  for (let lane = currentLane + step; lane >= 0 && lane < lanes.length; lane += step) {
    const candidates = events.filter((e) => process[e] === lanes[lane]);
    if (candidates.length > 0) return candidates.find(isSameKind) ?? candidates[0]!;
  }
  return NONE;
}

/**
 * Returns the event after (`step` 1) or before (-1) `current`, wrapping around; {@linkcode NONE} if
 * there are no events.
 */
export function nextEventCyclic(events: Iterable<number>, current: number, step: 1 | -1): number {
  const sorted = [...events].sort((a, b) => (a - b) * step);
  return sorted.find((event) => (event - current) * step > 0) ?? sorted[0] ?? NONE;
}

/**
 * Sorts overlapping events by how prominently they are drawn: violations (which have a ring),
 * immediate deliveries inside a multicast, the multicast (which has a label), other deliveries, and
 * finally receipts. `events` must be ordered nearest first.
 */
export function sortByStackingOrder(
  { index, violations }: Pick<Scene, "index" | "violations">,
  events: readonly number[],
): number[] {
  const { kind } = index.columns;
  const violatingEvents = new Set(violations.map(({ event }) => event));
  const isInsideMulticast = (event: number) =>
    kind[index.arrivalOf[event]!] === MULTICAST && events.includes(index.arrivalOf[event]!);
  const stackDepth = (event: number) => {
    if (violatingEvents.has(event)) return 0;
    if (kind[event] === MULTICAST) return 2;
    if (kind[event] === DELIVER) return isInsideMulticast(event) ? 1 : 3;
    return 4;
  };
  return events.toSorted((a, b) => stackDepth(a) - stackDepth(b));
}

/**
 * Returns the event that a click selects. If an event of the stack is selected, that is the event
 * below it, wrapping around; otherwise it is the topmost event. Returns {@linkcode NONE} if there
 * are no events.
 */
export function nextInStack(stack: readonly number[], selected: number): number {
  return stack[(stack.indexOf(selected) + 1) % stack.length] ?? NONE;
}
