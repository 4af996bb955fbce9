/** The section with the space-time diagram of the selected run. */

import { findFailures } from "../../model/featured_runs.ts";
import { h, sectionElement } from "../elements.ts";
import { nameRuns } from "../labels.ts";
import type { LoadedRun, PageContext, Section } from "../section.ts";
import { TWO_LINE_GAP_PX } from "./paint_labels.ts";
import { SpaceTimeDiagram } from "./space_time_diagram.ts";

/** The limits for the height of all lanes, if they share the first screen with a violation's banner. */
const MIN_COMPACT_LANES_PX = 300;
const MAX_COMPACT_LANES_PX = 384;

/** Creates the section; null if no run has events. */
export const diagramSection: Section = ({ runs, selection }: PageContext) => {
  if (!runs.some(hasEvents)) return null;
  const names = nameRuns(runs.map(({ report }) => report));
  const title = h("h3", { class: "diagram-title" });
  const emptyNote = h("p");
  const hasFailed = runs.some(({ report }) => findFailures(report).length > 0);
  const diagram = new SpaceTimeDiagram(
    (event) => selection.select({ event }),
    hasFailed
      ? { getLanesHeight: () => compactLanesHeight(runs[selection.current.runIndex]!) }
      : {},
  );
  const section = sectionElement(
    "diagram",
    "Space-time diagram",
    title,
    emptyNote,
    diagram.element,
  );
  let shownRunIndex = -1;
  const update = () => {
    const { runIndex, event, reveal } = selection.current;
    const run = runs[runIndex];
    if (run === undefined) return;
    if (runIndex !== shownRunIndex) {
      shownRunIndex = runIndex;
      title.textContent = names[runIndex] ?? "";
      emptyNote.textContent = run.events === null
        ? "There are no logs of this run, so there is no diagram."
        : "This run has no events.";
      emptyNote.hidden = hasEvents(run);
      diagram.element.hidden = !hasEvents(run);
      diagram.show(run);
    }
    if (reveal) section.scrollIntoView({ block: "start" });
    diagram.select(event, reveal);
  };
  selection.onChange(update);
  update();
  return section;
};

function compactLanesHeight({ report: { processes } }: LoadedRun): number {
  const height = processes.length * TWO_LINE_GAP_PX;
  return Math.min(MAX_COMPACT_LANES_PX, Math.max(MIN_COMPACT_LANES_PX, height));
}

function hasEvents({ events }: LoadedRun): boolean {
  return events !== null && events.kind.length > 0;
}
