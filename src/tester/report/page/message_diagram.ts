/**
 * The space-time diagram of a test run. Time runs downwards, with a row for each event, so that
 * message bodies and stderr fit beside the lanes. Only the visible rows are in the DOM.
 */

import { formatCount, formatTimestamp } from "../../../report/model/formats.ts";
import { button, h } from "../../../report/page/elements.ts";
import { createDropdown } from "../../../report/page/simulated/dropdown.ts";
import { createFaultPatterns } from "../../../report/page/simulated/fault_patterns.ts";
import { ICONS, lineIcon } from "../../../report/page/simulated/icons.ts";
import { createLegend } from "../../../report/page/simulated/legend.ts";
import type { EventKind } from "../diagram_events.ts";
import {
  EVENT_GROUPS,
  eventText,
  filterRows,
  formatEventHeading,
  PACKET_EVENT_GROUPS,
} from "../event_rows.ts";
import type { TestRunReport } from "../test_run_report.ts";
import { LaneDrawing, ROW_PX } from "./lane_drawing.ts";

/** How many extra rows are rendered above and below the view. */
const OVERSCAN_ROWS = 10;

const HINT = "Click a row, or use the arrow keys, to see its full text.";

/** Creates the diagram with its controls. The diagram is initially scrolled to the violation. */
export function createMessageDiagram(report: TestRunReport): HTMLElement {
  return new MessageDiagram(report).element;
}

class MessageDiagram {
  readonly element: HTMLElement;
  readonly #report: TestRunReport;
  readonly #drawing: LaneDrawing;
  readonly #hiddenKinds = new Set<EventKind>();
  readonly #laneFilter;
  readonly #searchInput = h("input", {
    type: "search",
    size: 12,
    oninput: () => this.#applyFilter(),
  });
  readonly #countLabel = h("output", { class: "muted" });
  readonly #content = h("div", { class: "tester-sheet" });
  readonly #scrollBox: HTMLElement;
  readonly #detail = h("pre", { class: "tester-text", role: "status", tabindex: 0 }, HINT);
  /** The indices of the events that are shown. */
  #rows: readonly number[];
  #selected: number | null = null;

  constructor(report: TestRunReport) {
    const { lanes, events } = report;
    this.#report = report;
    this.#drawing = new LaneDrawing(report);
    this.#rows = [...events.keys()];
    this.#laneFilter = createDropdown("Node", "all", lanes, () => this.#applyFilter());
    const hasStderr = events.some(({ kind }) => kind === "stderr");
    this.#scrollBox = h(
      "div",
      {
        class: `tester-view${hasStderr ? " with-stderr" : ""}`,
        tabindex: 0,
        role: "group",
        "aria-label": "All events, from the first to the last. Arrow keys go from one to the next",
        onscroll: () => this.#draw(),
        onkeydown: (event) => this.#handleKey(event as KeyboardEvent),
      },
      h(
        "div",
        { class: "tester-row tester-head" },
        h("span", {}, "time"),
        this.#drawing.createLaneNames(),
        h("span", {}, "what happened"),
        hasStderr ? h("span", {}, "stderr") : null,
      ),
      this.#content,
    );
    this.#scrollBox.style.setProperty("--lanes", `${this.#drawing.width}px`);
    this.element = h(
      "div",
      {},
      createFaultPatterns(),
      this.#createControls(),
      this.#scrollBox,
      this.#detail,
      createDiagramLegend(report),
    );
    let isFirstLayout = true;
    new ResizeObserver(() => {
      this.#draw();
      if (isFirstLayout) this.#goToViolation();
      isFirstLayout = false;
    }).observe(this.#scrollBox);
  }

  #createControls(): HTMLElement {
    const { events, hasPackets } = this.#report;
    const groups = hasPackets ? PACKET_EVENT_GROUPS : EVENT_GROUPS;
    const checkboxes = Object.entries(groups).map(([name, kinds]) => {
      const onchange = ({ target }: Event) => {
        for (const kind of kinds) {
          this.#hiddenKinds[(target as HTMLInputElement).checked ? "delete" : "add"](kind);
        }
        this.#applyFilter();
      };
      return h("label", {}, h("input", { type: "checkbox", checked: true, onchange }), ` ${name}`);
    });
    const nextWitnessButton = button(" Next step of the violation", () => this.#goToNextWitness());
    nextWitnessButton.prepend(h("span", { class: "alarm" }, "✗"));
    return h(
      "div",
      { class: "controls" },
      events.some(({ isWitness }) => isWitness) ? nextWitnessButton : null,
      this.#laneFilter.element,
      h("label", {}, "Containing ", this.#searchInput),
      ...checkboxes,
      this.#countLabel,
    );
  }

  /** Applies the filter, and keeps the view scrolled to the same point in time. */
  #applyFilter(): void {
    const middleRow = Math.floor(
      (this.#scrollBox.scrollTop + this.#scrollBox.clientHeight / 2) / ROW_PX,
    );
    const anchor = this.#selected ?? this.#rows[Math.min(middleRow, this.#rows.length - 1)] ?? 0;
    const filter = {
      hiddenKinds: this.#hiddenKinds,
      lane: this.#laneFilter.value,
      search: this.#searchInput.value,
    };
    this.#rows = filterRows(this.#report, filter);
    this.#draw();
    this.#centreOnRow(this.#rows.findLastIndex((index) => index <= anchor));
  }

  /** Goes to the violation itself, or to the end of a failed run whose violation has no time. */
  #goToViolation(): void {
    const { events, findings, reason } = this.#report;
    const index = events.findIndex(({ kind }) => kind === "violation");
    if (index >= 0) {
      this.#select(index);
      this.#centreOnRow(index);
    } else if (
      findings.some(({ property, outcome }) => property === reason && outcome === "violated")
    ) {
      this.#centreOnRow(events.length - 1);
    }
  }

  #goToNextWitness(): void {
    const witnesses = this.#rows.filter((index) => this.#report.events[index]!.isWitness);
    const next = witnesses.find((index) => index > (this.#selected ?? -1)) ?? witnesses[0];
    if (next === undefined) return;
    this.#select(next);
    this.#centreOnRow(this.#rows.indexOf(next));
  }

  #handleKey(event: KeyboardEvent): void {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (step === undefined) return;
    event.preventDefault();
    const topRow = Math.ceil(this.#scrollBox.scrollTop / ROW_PX);
    const selectedRow = this.#rows.indexOf(this.#selected ?? -1);
    const row = Math.max(
      0,
      Math.min(selectedRow < 0 ? topRow : selectedRow + step, this.#rows.length - 1),
    );
    if (this.#rows.length > 0) this.#select(this.#rows[row]!);
    if (
      row < topRow || (row + 2) * ROW_PX > this.#scrollBox.scrollTop + this.#scrollBox.clientHeight
    ) {
      this.#centreOnRow(row);
    }
  }

  #select(index: number): void {
    const { lanes, events } = this.#report;
    const event = events[index]!;
    const pairedEvent = events[event.pairedEvent ?? -1];
    const durationText = pairedEvent &&
      ` after ${Math.abs(pairedEvent.at - event.at).toFixed(1)} ms`;
    const suffix = event.kind === "send" ? `; it arrives${durationText}` : durationText;
    this.#selected = index;
    this.#detail.textContent =
      `${formatTimestamp(event.at)}: ${formatEventHeading(lanes, event)}${
        pairedEvent ? suffix : ""
      }\n` +
      eventText(events, event);
    this.#draw();
  }

  #centreOnRow(row: number): void {
    this.#scrollBox.scrollTop = row * ROW_PX - this.#scrollBox.clientHeight / 2;
    this.#draw();
  }

  #draw(): void {
    const rowCount = this.#rows.length;
    this.#content.style.height = `${rowCount * ROW_PX}px`;
    const { scrollTop, clientHeight } = this.#scrollBox;
    const first = Math.max(0, Math.min(rowCount, Math.floor(scrollTop / ROW_PX)) - OVERSCAN_ROWS);
    const end = Math.min(rowCount, Math.ceil((scrollTop + clientHeight) / ROW_PX) + OVERSCAN_ROWS);
    const renderedRows = h(
      "div",
      { class: "tester-part" },
      ...this.#rows.slice(first, end).map((index) => this.#createRow(index)),
      this.#drawing.draw(this.#rows, first, end, this.#selected),
    );
    renderedRows.style.top = `${first * ROW_PX}px`;
    this.#content.replaceChildren(renderedRows);
    const totalCount = this.#report.events.length;
    this.#countLabel.textContent = `${rowCount < totalCount ? `${formatCount(rowCount)} of ` : ""}${
      formatCount(totalCount)
    } events`;
  }

  #createRow(index: number): HTMLElement {
    const { lanes, events } = this.#report;
    const event = events[index]!;
    const isSelected = index === this.#selected || event.pairedEvent === this.#selected;
    const classes = [event.kind, event.isWitness && "witness-row", isSelected && "chosen"];
    return h(
      "div",
      {
        class: `tester-row ${classes.filter(Boolean).join(" ")}`,
        onclick: () => this.#select(index),
      },
      h("span", { class: "muted" }, (Math.round(10 * event.at) / 10_000 + 0).toFixed(4)),
      h(
        "span",
        { class: "tester-event" },
        h(
          "b",
          {},
          `${event.isWitness && event.lane >= 0 ? "✗ " : ""}${formatEventHeading(lanes, event)} `,
        ),
        eventText(events, event),
      ),
    );
  }
}

function createDiagramLegend({ hasPackets }: TestRunReport): HTMLElement {
  const clientItems = [
    { icon: ICONS.input, text: "client request" },
    { icon: ICONS.answer, text: "answer" },
  ];
  return createLegend([
    { icon: lineIcon("var(--fg)", "none"), text: "message, in the colour of its sender" },
    { icon: ICONS.arrival, text: "received" },
    { icon: lineIcon("var(--fg)", "9 3 2 3"), text: "duplicated by the network" },
    { icon: ICONS.loss, text: "lost, cut off, or sent to a crashed node" },
    ...hasPackets ? [] : clientItems,
    { icon: ICONS.output, text: "delivered" },
    { icon: ICONS.stderr, text: "line of stderr" },
    {
      icon: ICONS.crash,
      text: "crashed; between lanes: link is cut; faint: some links are cut",
    },
    { icon: ICONS.pause, text: "paused" },
  ]);
}
