/**
 * The section with the delivery matrix, which shows what each process delivered in each round, for
 * one run or two.
 */

import { NONE } from "../../model/event_index.ts";
import { h, sectionElement } from "../elements.ts";
import { nameRuns } from "../labels.ts";
import type { LoadedRun, PageContext, SelectionState } from "../section.ts";
import { onThemeChange } from "../theme.ts";
import type { Cell } from "./matrix_geometry.ts";
import { MatrixLegend } from "./matrix_legend.ts";
import { hasMatrix, MatrixPanel } from "./matrix_panel.ts";

/** The zoom factor of the buttons. */
const ZOOM_STEP = 2;

const INTRODUCTION =
  "One row per process, one column per round (a position in the delivery logs). " +
  "Colour and dash stand for the sender. Where all processes agree, the column has a single colour.";

const HINT =
  "Point at a cell or use the arrow keys to see what was delivered. Click or press Enter to find it " +
  "in the diagram.";

const TOO_MANY_ROUNDS = "There are more rounds than pixels; widen the columns to see each one.";

/** Creates the section; null if no run has logs. */
export function matrixSection(context: PageContext): HTMLElement | null {
  return context.runs.some(hasMatrix) ? new MatrixSection(context).element : null;
}

class MatrixSection {
  readonly element: HTMLElement;
  readonly #context: PageContext;
  readonly #runNames: readonly string[];
  readonly #container = h("div");
  /** Shown if columns are narrower than a pixel. */
  readonly #tooManyRoundsNote = h("span", { class: "muted", hidden: true }, TOO_MANY_ROUNDS);
  readonly #status = h("p", { class: "matrix-status", role: "status" });
  readonly #compareSelect: HTMLSelectElement;
  readonly #narrowButton = this.#createZoomButton(
    "−",
    "Narrower columns",
    () => this.#zoom / ZOOM_STEP,
  );
  readonly #widenButton = this.#createZoomButton(
    "+",
    "Wider columns",
    () => this.#zoom * ZOOM_STEP,
  );
  readonly #legend = new MatrixLegend();
  /** The zoom factor, relative to the column width at which the whole matrix fits. */
  #zoom = 1;
  /** The indices of the selected run and of the run that it is compared with. */
  #runPair: readonly [number, number | null];
  #panels: readonly MatrixPanel[] = [];
  /** The status text while the pointer isn't on a cell. */
  #idleStatus = HINT;

  constructor(context: PageContext) {
    this.#context = context;
    this.#runNames = nameRuns(context.report.runs);
    const { runIndex } = context.selection.current;
    this.#runPair = [runIndex, chooseComparisonRun(context.runs, runIndex)];
    this.#compareSelect = this.#createCompareSelect();
    this.element = sectionElement(
      "matrix",
      "Delivery matrix",
      h("p", { class: "muted legend" }, INTRODUCTION),
      this.#createControls(),
      this.#container,
      this.#status,
      this.#legend.element,
    );
    this.#show();
    context.selection.onChange((selected) => this.#followSelection(selected));
    onThemeChange(() => this.#panels.forEach(({ view }) => view.recolor()));
  }

  #createControls(): HTMLElement {
    const wholeRunButton = this.#createZoomButton("Whole run", "Whole run", () => 1);
    const canChoose = this.#compareSelect.options.length > 2;
    return h(
      "div",
      { class: "controls" },
      canChoose ? h("label", {}, "Compare with: ", this.#compareSelect) : null,
      h("span", { class: "group" }, this.#narrowButton, this.#widenButton, wholeRunButton),
      this.#tooManyRoundsNote,
    );
  }

  #createZoomButton(text: string, label: string, getZoom: () => number): HTMLButtonElement {
    const applyZoom = () => this.#zoomTo(getZoom());
    return h("button", { type: "button", "aria-label": label, onclick: applyZoom }, text);
  }

  #createCompareSelect(): HTMLSelectElement {
    const applyComparisonChoice = () => {
      const { value } = this.#compareSelect;
      this.#runPair = [this.#runPair[0], value === "" ? null : Number(value)];
      this.#show();
    };
    const options = this.#runNames.flatMap((name, runIndex) =>
      hasMatrix(this.#context.runs[runIndex]!) ? [h("option", { value: runIndex }, name)] : []
    );
    return h(
      "select",
      { onchange: applyComparisonChoice },
      h("option", { value: "" }, "nothing"),
      ...options,
    );
  }

  /** Shows the matrices of the selected run and of the comparison run. */
  #show(): void {
    const { runs } = this.#context;
    const [selectedRun, comparisonRun] = this.#runPair;
    const runIndices = comparisonRun === null || comparisonRun === selectedRun
      ? [selectedRun]
      : [selectedRun, comparisonRun];
    const isAvailable = (runIndex: number) => hasMatrix(runs[runIndex]!);
    this.#panels = runIndices.filter(isAvailable).map((runIndex) => this.#createPanel(runIndex));
    const runsWithoutMatrix = runIndices.filter((runIndex) => !isAvailable(runIndex));
    this.#container.replaceChildren(
      ...runsWithoutMatrix.map((runIndex) =>
        h("p", {}, `${this.#runNames[runIndex]}: no logs were kept.`)
      ),
      ...this.#panels.map(({ element }) => element),
    );
    this.#compareSelect.value = String(runIndices[1] ?? "");
    const reports = runIndices.map((runIndex) => runs[runIndex]!.report);
    const installations = reports.flatMap(({ views = [] }) =>
      views.flatMap((view) => view.installations)
    );
    this.#legend.show(
      reports.map(({ processes }) => processes),
      installations.some(({ restored }) => restored > 0),
    );
    this.#zoomTo(this.#zoom);
    this.#outlineSelection(this.#context.selection.current);
  }

  #createPanel(runIndex: number): MatrixPanel {
    const panel: MatrixPanel = new MatrixPanel(
      this.#context.runs[runIndex]!,
      runIndex,
      this.#runNames[runIndex]!,
      {
        hover: (cell) =>
          this.#status.textContent = cell === null ? this.#idleStatus : panel.describe(cell),
        activate: (cell) => this.#selectCellEvent(panel, cell),
        scroll: (left) => {
          for (const sibling of this.#panels) if (sibling !== panel) sibling.view.scrollTo(left);
        },
        resize: () => this.#updateZoomButtons(),
      },
    );
    return panel;
  }

  #selectCellEvent(panel: MatrixPanel, cell: Cell): void {
    const event = panel.eventAt(cell);
    if (event === NONE) {
      this.#status.textContent = `${panel.describe(cell)}; the report doesn't contain this event`;
    } else this.#context.selection.select({ runIndex: panel.runIndex, event, reveal: true });
  }

  #followSelection(selected: SelectionState): void {
    if (this.#panels.some(({ runIndex }) => runIndex === selected.runIndex)) {
      this.#outlineSelection(selected);
    } else {
      this.#runPair = [
        selected.runIndex,
        chooseComparisonRun(this.#context.runs, selected.runIndex),
      ];
      this.#show();
    }
  }

  /** Outlines and describes the selected event. */
  #outlineSelection({ runIndex, event }: SelectionState): void {
    this.#idleStatus = HINT;
    for (const panel of this.#panels) {
      const isInPanel = event !== null && panel.runIndex === runIndex;
      const cell = isInPanel ? panel.cellOf(event) : null;
      panel.view.select(cell, isInPanel ? panel.violationCells(event) : []);
      if (cell !== null) this.#idleStatus = panel.describe(cell);
    }
    this.#status.textContent = this.#idleStatus;
  }

  #zoomTo(zoom: number): void {
    this.#zoom = Math.max(1, zoom);
    for (const { view } of this.#panels) view.zoomTo(this.#zoom);
    this.#updateZoomButtons();
  }

  /** Disables zoom buttons that have no effect. */
  #updateZoomButtons(): void {
    this.#narrowButton.disabled = this.#zoom <= 1;
    this.#tooManyRoundsNote.hidden = this.#panels.every(({ view }) =>
      view.geometry.columnWidth >= 1
    );
    this.#widenButton.disabled = this.#panels.every(({ view }) => view.geometry.isWidest);
  }
}

/** Chooses the run to compare with, preferring one that differs in whether total order holds. */
function chooseComparisonRun(runs: readonly LoadedRun[], runIndex: number): number | null {
  const hasTotalOrder = runs.map(({ report }) => report.summary.properties.total === "holds");
  const candidates = runs.map((_, i) => i).filter((i) => i !== runIndex && hasMatrix(runs[i]!));
  return candidates.find((i) => hasTotalOrder[i] !== hasTotalOrder[runIndex]) ?? candidates[0] ??
    null;
}
