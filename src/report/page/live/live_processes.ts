/** The table of processes in a running experiment, with their event counts. */

import type { LiveMember } from "../../live_message.ts";
import type { LiveRun } from "../../live_run.ts";
import { formatCount } from "../../model/formats.ts";
import { h, scrollBox, tableHead } from "../elements.ts";

/** The cells of a process's row that change during a run. */
interface ProcessRow {
  readonly region: HTMLElement;
  readonly multicast: HTMLElement;
  readonly received: HTMLElement;
  readonly delivered: HTMLElement;
}

export class LiveProcessesTable {
  readonly element: HTMLElement;
  readonly #body = h("tbody");
  #run: LiveRun | null = null;
  #rows: ProcessRow[] = [];

  constructor() {
    const head = tableHead(["process", "region", "multicast", "received", "delivered"]);
    const table = h("table", { class: "live-processes" }, head, this.#body);
    this.element = scrollBox("Processes", table);
  }

  /** Shows the processes registered so far. They are numbered only when the run starts. */
  showRegistered(members: readonly LiveMember[]): void {
    this.#run = null;
    this.#body.replaceChildren(...members.map(({ name, region }) =>
      h(
        "tr",
        {},
        h("th", { scope: "row" }, name),
        h("td", {}, region ?? "–"),
        h("td", { colspan: 3, class: "muted" }, "registered"),
      )
    ));
  }

  /** Shows the processes of a new run. */
  startRun(run: LiveRun): void {
    this.#run = run;
    this.#rows = [];
    this.#body.replaceChildren();
    this.refresh();
  }

  /** Updates the counts, and adds restarted processes. */
  refresh(): void {
    const run = this.#run;
    if (run === null) return;
    const { counts: allCounts } = run;
    run.names.slice(this.#rows.length).forEach((name) => {
      const { row, element } = createRow(name, this.#rows.length);
      this.#rows.push(row);
      this.#body.append(element);
    });
    this.#rows.forEach(({ region, multicast, received, delivered }, process) => {
      const counts = allCounts[process]!;
      region.textContent = run.regions[process] ?? "–";
      multicast.textContent = formatCount(counts.multicast);
      received.textContent = formatCount(counts.received);
      delivered.textContent = formatCount(counts.delivered);
    });
  }
}

function createRow(name: string, process: number): { row: ProcessRow; element: HTMLElement } {
  const region = h("td");
  const multicast = h("td");
  const received = h("td");
  const delivered = h("td");
  const swatch = h("span", { class: "swatch", "aria-hidden": "true" });
  swatch.style.background = `var(--s${process % 8})`;
  const nameCell = h("th", { scope: "row", title: name }, swatch, name);
  return {
    row: { region, multicast, received, delivered },
    element: h("tr", {}, nameCell, region, multicast, received, delivered),
  };
}
