/** Summarizes a run's membership changes in a sentence. */

import { formatInteger } from "../base/plural.ts";
import type { DepartedProcess } from "../history/view_changes.ts";
import { formatRunTitle, type RunSummary } from "./run_event.ts";

const MAX_LISTED_DEPARTURES = 6;

/**
 * Describes which processes left the group and which rejoined. Returns an empty list if the view
 * never changed.
 */
export function describeViews(run: RunSummary): string[] {
  const { views } = run;
  if (views === undefined || views.count === 1) return [];
  const { count, departures } = views;
  if (departures.length === 0) {
    return [
      `${formatRunTitle(run)}: the group was interrupted ${
        formatRepeatCount(count - 1)
      }, and is complete again.`,
    ];
  }
  const listed = departures.slice(0, MAX_LISTED_DEPARTURES).map(describeDeparture);
  const omittedCount = departures.length - listed.length;
  if (omittedCount > 0) listed.push(`and so on, ${omittedCount} more times`);
  return [
    `${formatRunTitle(run)}: the membership changed ${formatRepeatCount(count - 1)}: ${
      listed.join("; ")
    }.`,
  ];
}

function describeDeparture({ process, why, returned }: DepartedProcess): string {
  const departure = { left: "left", ended: "crashed", silent: "fell silent" }[why];
  const outcome = returned === null
    ? why === "silent" ? " and was excluded" : ""
    : returned === process
    ? " and rejoined"
    : ` and rejoined as process ${returned}`;
  return `process ${process} ${departure}${outcome}`;
}

function formatRepeatCount(count: number): string {
  return ["once", "twice"][count - 1] ?? `${formatInteger(count)} times`;
}
