/** Describes events in English: what happened, when, and how long it took. */

import { formatInteger, plural } from "../../base/plural.ts";
import { DELIVER, MULTICAST, RECEIVE } from "../../history/journal.ts";
import type { CausalCones } from "./causal_cones.ts";
import { FUTURE, PAST } from "./causal_cones.ts";
import { CONCURRENT } from "./causal_cones.ts";
import { type EventIndex, NONE } from "./event_index.ts";
import type { GroupHistory } from "./group_history.ts";

/** Whether the events cover a whole run, part of a run, or a run in progress. */
export type RunExtent = "whole" | "part" | "growing";

/** The information that event descriptions need. */
export interface EventContext {
  readonly index: EventIndex;
  /** The processes' names, by number. */
  readonly names: readonly string[];
  /** Whether times of different processes can be compared. */
  readonly sharesClock: boolean;
  readonly extent: RunExtent;
  /**
   * A description of the other causes of deliveries, such as acknowledgements, that logs don't
   * record; null if there are none.
   */
  readonly unloggedCauses: string | null;
  /** The views; null if the membership never changed. */
  readonly group: GroupHistory | null;
}

/** The suffix for counts that don't cover a whole run. */
export const EXTENT_SUFFIX: Readonly<Record<RunExtent, string>> = {
  whole: "",
  part: " in this part of the run",
  growing: " so far",
};

/** Describes an event, in one sentence without a full stop. */
export function describeEvent(context: EventContext, event: number): string {
  const { columns: { kind, time } } = context.index;
  const details = kind[event] === MULTICAST
    ? describeMulticast(context, event)
    : kind[event] === RECEIVE
    ? describeReceipt(context, event)
    : describeDelivery(context, event);
  const clock = Number.isNaN(time[event]!) ? [] : [`logical time ${time[event]}`];
  return `${formatEventHeadline(context, event)} ${parenthesize([...details, ...clock])}`.trim();
}

/** Returns a headline such as "p3 delivered 2:17". */
export function formatEventHeadline({ index, names }: EventContext, event: number): string {
  const { kind, process } = index.columns;
  const verb = ["multicast", "received", "delivered"][kind[event]!]!;
  const name = names[process[event]!] ?? `p${process[event]}`;
  return `${name} ${verb} ${index.nameOf(index.messageOf[event]!)}`;
}

/** Describes the sizes of the causal past and future. The text has no final full stop. */
export function describeCones(
  { extent, unloggedCauses }: Pick<EventContext, "extent" | "unloggedCauses">,
  { counts }: CausalCones,
): string {
  return `Causal past: ${plural(counts[PAST]!, "event")}, future: ${
    plural(counts[FUTURE]!, "event")
  }, ` +
    `concurrent: ${plural(counts[CONCURRENT]!, "event")}${
      EXTENT_SUFFIX[extent] && `,${EXTENT_SUFFIX[extent]}`
    }` +
    (unloggedCauses === null
      ? ""
      : `. This counts only messages, since logs don't contain ${unloggedCauses}, which deliveries also depend on`);
}

const DAY_MS = 86_400_000;
const ONE_DECIMAL = { minimumFractionDigits: 1, maximumFractionDigits: 1 };

/** Formats a duration with a suitable unit and precision. */
export function formatMillis(ms: number): string {
  // Durations this long come from incorrect clocks.
  if (Math.abs(ms) >= 2 * DAY_MS) return `${formatInteger(Math.round(ms / DAY_MS))} days`;
  if (Math.abs(ms) >= 10_000) return `${(ms / 1000).toLocaleString("en-US", ONE_DECIMAL)} s`;
  return Math.abs(ms) < 100
    ? `${ms.toFixed(Math.abs(ms) < 1 ? 2 : 1)} ms`
    : `${formatInteger(Math.round(ms))} ms`;
}

function describeMulticast(context: EventContext, event: number): string[] {
  const { index, sharesClock, extent, group } = context;
  const { kind, process, at } = index.columns;
  const message = index.messageOf[event]!;
  const deliveries = index.eventsOf(message).filter((e) =>
    kind[e] === DELIVER && !isRestored(context, e)
  );
  const delivererCount = new Set(Array.from(deliveries, (e) => process[e]!)).size;
  const isDeliveredByAll = delivererCount === index.processes;
  const suffix = isDeliveredByAll ? "" : EXTENT_SUFFIX[extent];
  // Omit the total, because not all processes were in the group at the same time.
  const deliverersText = group !== null
    ? plural(delivererCount, "process", "processes")
    : `${delivererCount} of ${index.processes} processes`;
  const details = [`delivered by ${deliverersText}${suffix}`];
  const lastDelivery = deliveries.at(-1);
  const elapsedMs = lastDelivery === undefined ? NaN : at[lastDelivery]! - at[event]!;
  if (sharesClock && elapsedMs >= 0) details.push(`the last one ${formatMillis(elapsedMs)} later`);
  return details;
}

function describeReceipt(context: EventContext, event: number): string[] {
  const { index, extent } = context;
  const { at } = index.columns;
  const delivery = index.deliveryOf[event]!;
  const details = describeTimeSinceMulticast(context, event);
  if (delivery === NONE) return [...details, `no delivery follows${EXTENT_SUFFIX[extent]}`];
  if (isRestored(context, delivery)) return [...details, "its delivery was missed"];
  const elapsedMs = at[delivery]! - at[event]!;
  const waitText = !index.isHeldBack(delivery)
    ? "delivered immediately"
    : Number.isNaN(elapsedMs)
    ? "held back until delivery"
    : `held back for ${formatMillis(elapsedMs)}`;
  return [...details, waitText];
}

function describeDelivery(context: EventContext, event: number): string[] {
  const { index } = context;
  const { at, kind } = index.columns;
  const arrival = index.arrivalOf[event]!;
  const roundText = `round ${formatInteger(index.positionOf[event]! + 1)}`;
  if (isRestored(context, event)) return [roundText, "missed, and recovered by state transfer"];
  const details = [
    roundText,
    ...describeTimeSinceMulticast(context, event),
  ];
  if (arrival === NONE || kind[arrival] === MULTICAST) return details;
  const elapsedMs = at[event]! - at[arrival]!;
  if (!index.isHeldBack(event)) return [...details, "not held back"];
  return [
    ...details,
    Number.isNaN(elapsedMs) ? "held back" : `held back for ${formatMillis(elapsedMs)}`,
  ];
}

function isRestored({ group }: EventContext, event: number): boolean {
  return group !== null && group.isRestored[event] === 1;
}

/** Describes the time since the message was multicast, if the clocks are comparable. */
function describeTimeSinceMulticast({ index, sharesClock }: EventContext, event: number): string[] {
  const { at, process } = index.columns;
  const multicast = index.multicastOf(index.messageOf[event]!);
  if (multicast === NONE) return ["its multicast is not among these events"];
  if (!sharesClock && process[multicast] !== process[event]) return [];
  if (index.neighbourOf(event, -1) === multicast && !index.isHeldBack(event)) {
    return ["immediately after its multicast"];
  }
  const elapsedMs = at[event]! - at[multicast]!;
  return Number.isNaN(elapsedMs) ? [] : [`${formatMillis(elapsedMs)} after its multicast`];
}

/** Joins the details and puts them in parentheses; empty if there are none. */
function parenthesize(details: readonly string[]): string {
  return details.length === 0 ? "" : `(${details.join(", ")})`;
}
