/** The whole run, drawn by the components of the report. */

import { gossipSection } from "../../gossip/report/page/gossip_section.ts";
import { persistentSection } from "../../persistent/report/page/persistent_section.ts";
import { SpaceTimeDiagram } from "../../report/page/diagram/space_time_diagram.ts";
import { h } from "../../report/page/elements.ts";
import { loadRuns } from "../../report/page/page_data.ts";
import { type LoadedRun, Selection } from "../../report/page/section.ts";
import { createReportData, type ReportData } from "../../report/report_data.ts";
import { ringSection } from "../../token_ring/report/page/ring_section.ts";
import type { DiagramData } from "../model/run_state.ts";
import type { Player } from "./player.ts";

const EMPTY_REPORT: ReportData = createReportData({
  title: "",
  provenance: { version: "", command: null, facts: [] },
  summary: [],
});

export class DiagramPanel {
  readonly element: HTMLDetailsElement;
  readonly #player: Player;
  readonly #content = h("div");
  #data: DiagramData | null = null;
  #run: LoadedRun | null = null;
  #spaceTimeDiagram: SpaceTimeDiagram | null = null;

  constructor(player: Player) {
    this.#player = player;
    this.element = h(
      "details",
      { class: "whole-run", ontoggle: () => player.setNeedsDiagram(this.element.open) },
      h("summary", {}, "Diagram of the whole run"),
      this.#content,
    );
    player.onFrame(({ diagram }) => {
      if (diagram !== null && diagram !== this.#data) void this.#show(diagram);
    });
  }

  async #show(data: DiagramData): Promise<void> {
    this.#data = data;
    const [run] = await loadRuns(data.runs ?? []);
    if (data !== this.#data) return;
    if (run === undefined) this.#showTimeline(data);
    else this.#showSpaceTime(run);
  }

  #showTimeline(data: DiagramData): void {
    const context = { report: { ...EMPTY_REPORT, ...data }, runs: [], selection: new Selection(0) };
    const sections = [ringSection, gossipSection, persistentSection];
    this.#content.replaceChildren(...sections.flatMap((section) => section(context) ?? []));
  }

  #showSpaceTime(run: LoadedRun): void {
    if (!run.events?.kind.length) {
      return this.#content.replaceChildren(h("p", {}, "Nothing is multicast in this run."));
    }
    this.#run = run;
    this.#spaceTimeDiagram ??= new SpaceTimeDiagram((event) => this.#select(event));
    this.#content.replaceChildren(
      h(
        "p",
        { class: "muted" },
        "Times count from the first multicast. Click an event to see that moment above.",
      ),
      this.#spaceTimeDiagram.element,
    );
    this.#spaceTimeDiagram.show(run);
  }

  /** Selecting an event also takes the rest of the page to its time. */
  #select(event: number | null): void {
    this.#spaceTimeDiagram!.select(event);
    const { report: { log }, events } = this.#run!;
    const timeMs = event === null ? NaN : (log!.startAt ?? 0) + events!.at[event]!;
    if (Number.isNaN(timeMs)) return;
    this.#player.pauseAt(Math.round(timeMs * 1000) / 1000);
  }
}
