/** The scenario as a link and as a command line. */

import { button, h, sectionElement } from "../../report/page/elements.ts";
import { copyText } from "../../report/page/provenance_section.ts";
import type { Timeline } from "../model/run_state.ts";
import { EMPTY_PLAN } from "../model/scenario.ts";
import type { Player } from "./player.ts";

export function sharePanel(player: Player): HTMLElement {
  const link = h("code", { id: "link" });
  const command = h("code", { id: "command" });
  const traceHash = h("code", { id: "trace-hash" });
  const status = h("span", { role: "status", class: "muted" });
  let shownTimeline: Timeline | null = null;
  player.onFrame(({ timeline }) => {
    if (timeline === null || timeline === shownTimeline) return;
    shownTimeline = timeline;
    link.textContent = location.href;
    command.textContent = timeline.command;
    traceHash.textContent = timeline.traceHash;
    status.textContent = "";
  });
  return sectionElement(
    "share",
    "Share",
    h(
      "div",
      { class: "row" },
      button("Copy link", () => void copyText(link, status)),
      button("Copy command", () => void copyText(command, status)),
      button("Clear all actions", () => player.change(EMPTY_PLAN)),
      status,
    ),
    h("pre", {}, link),
    h("pre", {}, command),
    h(
      "p",
      { class: "muted" },
      "The command runs the same code as this page, and prints the same trace hash: ",
      traceHash,
    ),
  );
}
