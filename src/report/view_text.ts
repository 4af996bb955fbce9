/** Summarizes a run's membership changes in a sentence. */

import type { Departed } from "../history/view_changes.ts";
import { type RunEvent, runTitle } from "./run_event.ts";

/** The maximum number of departures to list. */
const LISTED_MAX = 6;

/** Describes which processes left the group and which rejoined. Returns nothing if none did. */
export function describeViews(run: RunEvent): string[] {
  const { views } = run;
  if (views === undefined || views.count === 1) return [];
  const { count, departures } = views;
  if (departures.length === 0) {
    return [
      `${runTitle(run)}: the group was interrupted ${times(count - 1)}, and is complete again.`,
    ];
  }
  const listed = departures.slice(0, LISTED_MAX).map(describeDeparture);
  const more = departures.length - listed.length;
  if (more > 0) listed.push(`and so on, ${more} more times`);
  return [`${runTitle(run)}: the membership changed ${times(count - 1)}: ${listed.join("; ")}.`];
}

function describeDeparture({ process, why, returned }: Departed): string {
  const departure = { left: "left", ended: "crashed", silent: "fell silent" }[why];
  const outcome = returned === null
    ? why === "silent" ? " and was excluded" : ""
    : returned === process
    ? " and rejoined"
    : ` and rejoined as process ${returned}`;
  return `process ${process} ${departure}${outcome}`;
}

function times(count: number): string {
  return ["once", "twice"][count - 1] ?? `${count.toLocaleString("en-US")} times`;
}
