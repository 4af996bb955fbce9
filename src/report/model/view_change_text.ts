/** Describes views and view changes in English. */

import { formatList, plural } from "../../base/plural.ts";
import type { Departure } from "../../history/journal.ts";
import type { ReportedView, ViewInstallation } from "../report_data.ts";
import { formatMillis } from "./event_text.ts";

/** The verb for each reason for leaving, in the singular and the plural. */
const DEPARTURE_VERBS: Readonly<Record<Departure, readonly [singular: string, plural: string]>> = {
  left: ["left", "left"],
  ended: ["crashed", "crashed"],
  silent: ["was silent", "were silent"],
};

/** Describes the members that left or joined: "p2 crashed", "p0 and p1 rejoined". */
export function describeMembershipChanges(
  { left, joined, number }: ReportedView,
  views: readonly ReportedView[],
  names: readonly string[],
): string[] {
  const isRejoining = (process: number) =>
    views.some((view) => view.number < number && view.members.includes(process));
  const describeProcesses = (
    processes: readonly number[],
    [singularVerb, pluralVerb]: readonly [string, string],
  ) =>
    `${formatList(processes.map((process) => processName(names, process)))} ${
      processes.length === 1 ? singularVerb : pluralVerb
    }`;
  return [
    ...Map.groupBy(left, ({ why }) => why).entries()
      .map(([why, departures]) =>
        describeProcesses(departures.map(({ process }) => process), DEPARTURE_VERBS[why])
      ),
    ...Map.groupBy(joined, isRejoining).entries()
      .map(([hasRejoined, joiners]) =>
        describeProcesses(joiners, hasRejoined ? ["rejoined", "rejoined"] : ["joined", "joined"])
      ),
  ];
}

/** Returns the members' names, separated by commas. */
export function memberNames({ members }: ReportedView, names: readonly string[]): string {
  return members.map((process) => processName(names, process)).join(", ");
}

/**
 * Summarizes the cost of all view changes, without a full stop. Returns null if the cost is
 * unknown.
 */
export function describeViewChangeCosts(views: readonly ReportedView[]): string | null {
  const costs = views.slice(1).flatMap((view) => computeViewChangeCost(view) ?? []);
  if (costs.length === 0) return null;
  const maxOf = (select: (cost: ViewChangeCost) => number) => Math.max(...costs.map(select));
  return `the longest stall was ${formatMillis(maxOf((cost) => cost.stallMs))}` +
    (maxOf((cost) => cost.waitingMessages) === 0
      ? ""
      : `, and messages waited for up to ${formatMillis(maxOf((cost) => cost.longestWaitMs))}`);
}

/** Describes a view, in a sentence without a full stop. */
export function describeView(
  view: ReportedView,
  views: readonly ReportedView[],
  names: readonly string[],
): string {
  const changes = describeMembershipChanges(view, views, names);
  return `View ${view.number}: ${memberNames(view, names)}` +
    (changes.length === 0 ? "" : ` (${changes.join(", ")})`);
}

/** Describes how one process installed a view, in a sentence without a full stop. */
export function describeInstallation(
  { process, isJoiner, at, stalledSince, restored, delayedCount, longestMs }: ViewInstallation,
  view: ReportedView,
  views: readonly ReportedView[],
  names: readonly string[],
): string {
  const name = processName(names, process);
  if (isJoiner) {
    const transferText = restored === 0
      ? "had missed nothing"
      : `recovered ${plural(restored, "missed delivery", "missed deliveries")} by state transfer`;
    return `${name} joined in view ${view.number}, and ${transferText}`;
  }
  const changes = describeMembershipChanges(view, views, names);
  const waitText = delayedCount === 0
    ? "no message waited for it"
    : `${plural(delayedCount, "message")} waited for it, for up to ${formatMillis(longestMs)}`;
  return `${name} stalled for ${formatMillis(at - stalledSince)} before view ` +
    `${view.number}${
      changes.length === 0 ? "" : `, because ${changes.join(" and ")}`
    }; ${waitText}`;
}

/** The longest stall before a view, and the messages that it delayed. */
export interface ViewChangeCost {
  readonly stallMs: number;
  /** The largest number of waiting messages at any one process. */
  readonly waitingMessages: number;
  readonly longestWaitMs: number;
}

/**
 * Returns the cost of a view change to the surviving members, or null if no log records a
 * survivor's installation.
 */
export function computeViewChangeCost({ installations }: ReportedView): ViewChangeCost | null {
  const survivors = installations.filter(({ isJoiner }) => !isJoiner);
  if (survivors.length === 0) return null;
  return {
    stallMs: Math.max(...survivors.map(({ at, stalledSince }) => at - stalledSince)),
    waitingMessages: Math.max(...survivors.map(({ delayedCount }) => delayedCount)),
    longestWaitMs: Math.max(...survivors.map(({ longestMs }) => longestMs)),
  };
}

function processName(names: readonly string[], process: number): string {
  return names[process] ?? `p${process}`;
}
