/** The algorithm's pseudocode. The lines that have just run are marked with who ran them. */

import { h, sectionElement } from "../../report/page/elements.ts";
import { choosePseudocode } from "../model/pseudocode.ts";
import { listLatestSteps, type Rule, type Timeline } from "../model/run_state.ts";
import type { Guide } from "./guide.ts";
import type { Frame, Player } from "./player.ts";
import { setText, syncChildren } from "./widgets.ts";

export function codePanel(player: Player, guide: Guide): HTMLElement {
  const list = h("ol");
  const remark = h("p", { class: "legend muted" });
  const section = sectionElement("code", "", list, remark);
  let actors = new Map<Rule, Set<string>>();
  player.onFrame((frame) => {
    const { scenario, timeMs, bugExplanation } = frame;
    const { title, lines, difference } = choosePseudocode(scenario, timeMs);
    // After an action, the highlight stays for the moment that the new timeline takes.
    if (frame.timeline !== null) actors = findActors(frame, frame.timeline);
    setText(section.firstElementChild!, `Algorithm: ${title}`);
    setText(
      remark,
      bugExplanation === null ? difference : `This run departs from the code: ${bugExplanation}.`,
    );
    const variable = guide.layout?.focus.variable ?? "";
    syncChildren(
      list,
      lines.map(([rule, text]) => ({
        text,
        names: text.includes(variable) ? [...actors.get(rule) ?? []].join(" ") : "",
      })),
      ({ text, names }) =>
        h("li", { "aria-current": names !== "" && "step" }, h("code", {}, text), h("b", {}, names)),
    );
  });
  return section;
}

/** Names the processes that have applied each rule in the latest steps. */
function findActors(
  { timeMs, isOver, snapshots }: Frame,
  timeline: Timeline,
): Map<Rule, Set<string>> {
  const actors = new Map<Rule, Set<string>>();
  if (isOver) return actors;
  for (const step of listLatestSteps(timeline, timeMs)) {
    if (!("rule" in step)) continue;
    actors.getOrInsert(step.rule, new Set()).add(snapshots[0]!.processes[step.machine]!.name);
  }
  return actors;
}
