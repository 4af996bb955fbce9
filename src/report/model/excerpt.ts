/**
 * Chooses the processes and messages that a diagram shows initially if the run is too large to
 * read.
 */

import { MULTICAST } from "../event_columns.ts";
import { type EventIndex, NONE } from "./event_index.ts";
import type { Scene } from "./scene.ts";
import { relatedEvents } from "./violation_events.ts";

export interface Excerpt {
  /** The processes that have no lane. */
  readonly hidden: ReadonlySet<number>;
  /** The messages that are shown. */
  readonly messages: readonly number[];
  /** Says where the excerpt is from, such as "around a violation". */
  readonly description: string;
}

const PROCESSES_MAX = 12;
/**
 * The maximum number of message lines for showing a run in full. The count depends only on the
 * numbers of processes and messages, so all orders of a report open with the same extent.
 */
const LINES_MAX = 400;
/**
 * The maximum number of events in an excerpt. A dozen messages among six processes can still be
 * followed on a projector.
 */
const EVENTS_MAX = 150;

/**
 * Returns the excerpt around an event ({@linkcode NONE} for the start of the run), or null if the
 * whole run fits. Events that a violation names take priority over nearby ones.
 */
export function excerptAround(
  { index, violations }: Pick<Scene, "index" | "violations">,
  event: number,
): Excerpt | null {
  const violation = relatedEvents(index, violations, event);
  const named = event === NONE ? [] : [...violation, event];
  const description = event === NONE
    ? "from the beginning"
    : violation.size > 0
    ? "around a violation"
    : "around the selected event";
  const multicasts = index.columns.kind.filter((kind) => kind === MULTICAST).length;
  const isSmall = multicasts * (index.processes - 1) <= LINES_MAX;
  if (index.processes <= PROCESSES_MAX && isSmall) return null;
  const { process } = index.columns;
  const senders = named.map((each) => index.senderOf(index.messageOf[each]!));
  const all = Array.from({ length: index.processes }, (_, each) => each);
  const shown = new Set(
    [...new Set([...named.map((each) => process[each]!), ...senders, ...all])]
      .filter((each) => each < index.processes).slice(0, PROCESSES_MAX),
  );
  const hidden = new Set(all.filter((each) => !shown.has(each)));
  return { hidden, messages: messagesNear(index, named, shown), description };
}

/**
 * Selects as many messages of the shown processes as fit: the named ones, then those multicast
 * closest to them.
 */
function messagesNear(
  index: EventIndex,
  named: readonly number[],
  shown: ReadonlySet<number>,
): number[] {
  const { kind, process } = index.columns;
  const wanted = new Set(named.map((event) => index.messageOf[event]!));
  const multicasts = Array.from(kind, (_, event) => event)
    .filter((event) => kind[event] === MULTICAST && shown.has(process[event]!));
  const near = multicasts.flatMap((event, rank) =>
    wanted.has(index.messageOf[event]!) ? [rank] : []
  );
  const middle = near[0] ?? multicasts.findLastIndex((event) => event <= (named[0] ?? 0));
  const distance = (rank: number) => Math.abs(rank - middle);
  const others = [...multicasts.keys()].sort((a, b) => distance(a) - distance(b))
    .map((rank) => index.messageOf[multicasts[rank]!]!);
  // Each message has a receipt and a delivery at each process.
  const capacity = Math.max(wanted.size, Math.floor(EVENTS_MAX / (2 * shown.size)));
  return [...new Set([...wanted, ...others])].slice(0, capacity);
}
