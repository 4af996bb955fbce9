/** The names of the lanes, which stay visible to the left of the plot. */

import type { LaneLayout } from "../../model/lane_layout.ts";
import type { Scene } from "../../model/scene.ts";
import { h } from "../elements.ts";

/** Lanes closer together than this, in pixels, have no second line of text. */
const TWO_LINES_PX = 34;

/** The number at the end of a name, which is kept even if the name is truncated. */
const NUMBER = / \(\d+\)$/;

/** Fills a list with the names of the visible lanes. */
export function showLaneNames(list: HTMLElement, scene: Scene, layout: LaneLayout): void {
  list.replaceChildren(...layout.shown.map((process) => laneNameElement(scene, layout, process)));
  list.classList.toggle("two-lines", layout.gap >= TWO_LINES_PX);
  list.style.height = `${layout.height}px`;
}

function laneNameElement(scene: Scene, { yOf, gap }: LaneLayout, process: number): HTMLElement {
  const { region, hasLog, hasHoles, isComplete } = scene.report.processes[process]!;
  const name = scene.names[process]!;
  const faults = scene.report.trace?.faults ?? [];
  const hasCrashed = faults.some((fault) => fault.kind === "crash" && fault.process === process);
  const end = hasCrashed ? "crashed" : scene.group?.exitReason(process) ?? null;
  const number = NUMBER.exec(name)?.[0].trim();
  const remark = !hasLog
    ? "no log"
    : hasHoles
    ? "log damaged"
    : end !== null
    ? end
    : !isComplete
    ? "incomplete"
    : region;
  const item = h(
    "li",
    {
      title: [name, `process ${process}`, region, remark === region ? null : remark]
        .filter(Boolean).join(", "),
    },
    h("span", { class: "diagram-chip" }),
    h(
      "span",
      { class: "diagram-label" },
      h("span", { class: "diagram-name" }, name.replace(NUMBER, "")),
      number === undefined ? null : h("span", {}, number),
    ),
    remark !== null && gap >= TWO_LINES_PX ? h("small", {}, remark) : null,
  );
  item.style.top = `${yOf[process]}px`;
  item.style.setProperty("--chip", `var(--s${process % 8})`);
  return item;
}
