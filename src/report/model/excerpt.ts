/**
 * Chooses the processes and messages that a diagram initially shows if the whole run would be too
 * large to be legible.
 */

import { MULTICAST } from "../../history/journal.ts";
import { type EventIndex, NONE } from "./event_index.ts";
import type { Scene } from "./scene.ts";
import { findRelatedEvents } from "./violation_events.ts";

export interface Excerpt {
  /** The processes that have no lane. */
  readonly hiddenProcesses: ReadonlySet<number>;
  /** The messages that are shown. */
  readonly messages: readonly number[];
  /** Where in the run the excerpt lies, such as "around a violation". */
  readonly description: string;
}

const MAX_PROCESSES = 12;
/**
 * A run is shown in full only if it has at most this many message lines. The number of lines
 * depends only on the numbers of processes and messages, so all runs in a report initially show the
 * same extent.
 */
const MAX_LINES = 400;
/**
 * The maximum number of events in an excerpt. An audience can still follow a dozen messages among
 * six processes on a projector.
 */
const MAX_EVENTS = 150;

/**
 * Returns the excerpt around an event ({@linkcode NONE} for the start of the run), or null if the
 * whole run fits. Events that are involved in a violation take priority over nearby events.
 */
export function chooseExcerpt(
  { index, violations }: Pick<Scene, "index" | "violations">,
  event: number,
): Excerpt | null {
  const violationEvents = findRelatedEvents(index, violations, event);
  const priorityEvents = event === NONE ? [] : [...violationEvents, event];
  const description = event === NONE
    ? "from the beginning"
    : violationEvents.size > 0
    ? "around a violation"
    : "around the selected event";
  const multicastCount = index.columns.kind.filter((kind) => kind === MULTICAST).length;
  const isSmall = multicastCount * (index.processes - 1) <= MAX_LINES;
  if (index.processes <= MAX_PROCESSES && isSmall) return null;
  const { process } = index.columns;
  const senders = priorityEvents.map((e) => index.senderOf(index.messageOf[e]!));
  const allProcesses = Array.from({ length: index.processes }, (_, p) => p);
  const shownProcesses = new Set(
    [...new Set([...priorityEvents.map((e) => process[e]!), ...senders, ...allProcesses])]
      .filter((p) => p < index.processes).slice(0, MAX_PROCESSES),
  );
  const hiddenProcesses = new Set(allProcesses.filter((p) => !shownProcesses.has(p)));
  return {
    hiddenProcesses,
    messages: selectNearbyMessages(index, priorityEvents, shownProcesses),
    description,
  };
}

/**
 * Selects as many messages of the shown processes as fit: first the messages of `priorityEvents`,
 * then the messages that were multicast closest to those events.
 */
function selectNearbyMessages(
  index: EventIndex,
  priorityEvents: readonly number[],
  shownProcesses: ReadonlySet<number>,
): number[] {
  const { kind, process } = index.columns;
  const priorityMessages = new Set(priorityEvents.map((event) => index.messageOf[event]!));
  const multicasts = Array.from(kind, (_, event) => event)
    .filter((event) => kind[event] === MULTICAST && shownProcesses.has(process[event]!));
  const priorityRanks = multicasts.flatMap((event, rank) =>
    priorityMessages.has(index.messageOf[event]!) ? [rank] : []
  );
  const centerRank = priorityRanks[0] ??
    multicasts.findLastIndex((event) => event <= (priorityEvents[0] ?? 0));
  const distance = (rank: number) => Math.abs(rank - centerRank);
  const messagesByDistance = [...multicasts.keys()].sort((a, b) => distance(a) - distance(b))
    .map((rank) => index.messageOf[multicasts[rank]!]!);
  // Each message has a receipt and a delivery at each process.
  const capacity = Math.max(
    priorityMessages.size,
    Math.floor(MAX_EVENTS / (2 * shownProcesses.size)),
  );
  return [...new Set([...priorityMessages, ...messagesByDistance])].slice(0, capacity);
}
