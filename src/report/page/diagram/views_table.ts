/** A table of the group's views: their members, who joined or left, and the cost of each change. */

import { plural } from "../../../base/plural.ts";
import { formatMillis } from "../../model/event_text.ts";
import type { Scene } from "../../model/scene.ts";
import {
  computeViewChangeCost,
  describeMembershipChanges,
  memberNames,
} from "../../model/view_change_text.ts";
import type { ReportedView } from "../../report_data.ts";
import { h, linkButton, scrollBox, tableHead, tableRow } from "../elements.ts";

const HEADER = ["view", "installed at", "members", "change", "longest stall", "delayed messages"];

/**
 * Creates the table if the membership changed. `goToTime` moves the diagram to a time, in
 * milliseconds since the run's first event.
 */
export function createViewsTable(
  { report, names }: Scene,
  goToTime: (ms: number) => void,
): HTMLElement[] {
  const { views } = report;
  if (views === undefined) return [];
  const createRow = (view: ReportedView, i: number) => {
    const installedAt = Math.min(...view.installations.map((installation) => installation.at));
    const changes = describeMembershipChanges(view, views, names);
    const cost = i === 0 ? null : computeViewChangeCost(view);
    const installedAtCell = i === 0
      ? "start"
      : linkButton(formatMillis(installedAt), () => goToTime(installedAt));
    return tableRow(String(view.number), [
      installedAtCell,
      memberNames(view, names),
      changes.length === 0 ? "–" : changes.join(", "),
      cost === null ? "–" : formatMillis(cost.stallMs),
      cost === null || cost.waitingMessages === 0
        ? "–"
        : `${plural(cost.waitingMessages, "message")}, up to ${formatMillis(cost.longestWaitMs)}`,
    ]);
  };
  const table = h(
    "table",
    {},
    h("caption", {}, "Views of the group"),
    tableHead(HEADER),
    h("tbody", {}, ...views.map(createRow)),
  );
  return [scrollBox("Views of the group", table, "diagram-views")];
}
