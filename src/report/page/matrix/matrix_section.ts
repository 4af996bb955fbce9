/**
 * The section with the delivery matrix, which shows what each process delivered in each round, for
 * one run or two.
 */

import { NONE } from "../../model/event_index.ts";
import { chooseComparisonRun } from "../../model/featured_runs.ts";
import { h, labelledButton, sectionElement } from "../elements.ts";
import { nameRuns } from "../labels.ts";
import type { PageContext, SelectionState } from "../section.ts";
import { onThemeChange } from "../theme.ts";
import type { Cell } from "./matrix_geometry.ts";
import { describeVisibleRounds, MatrixLegend } from "./matrix_legend.ts";
import { hasMatrix, MatrixPanel } from "./matrix_panel.ts";

/** The zoom factor of the buttons. */
const ZOOM_STEP = 2;

/** The buttons widen the columns up to this width. */
const MAX_COLUMN_PX = 64;

/** With more processes, two matrices don't fit on a screen one above the other. */
const MAX_STACKED_PROCESSES = 12;

const HINT =
  "A round is a position in the delivery logs, and cell 2:5 means message 5 of process 2. " +
  "Click a cell, or use the arrow keys and Enter, to find it in the space-time diagram.";

const TEXTS_HINT =
  "A round is a position in the delivery logs. Point at a cell, or use the arrow keys, to read " +
  "its entry.";

const TOO_MANY_ROUNDS = "There are more rounds than pixels; widen the columns to see each one.";

/** Creates the section; null if no run has logs. */
export function matrixSection(context: PageContext): HTMLElement | null {
  return context.runs.some(hasMatrix) ? new MatrixSection(context).element : null;
}

class MatrixSection {
  readonly element: HTMLElement;
  readonly #context: PageContext;
  readonly #runNames: readonly string[];
  readonly #introduction = h("p", { class: "lead" });
  readonly #container = h("div", { class: "matrices" });
  readonly #visibleRounds = h("span", { class: "muted matrix-range" });
  /** Shown if columns are narrower than a pixel. */
  readonly #tooManyRoundsNote = h("span", { class: "muted", hidden: true }, TOO_MANY_ROUNDS);
  readonly #status = h("p", { class: "matrix-status muted legend", role: "status" });
  readonly #runSelect: HTMLSelectElement;
  readonly #compareSelect: HTMLSelectElement;
  readonly #earlierButton = labelledButton("◀", "Earlier rounds", () => this.#turnPage(-1));
  readonly #laterButton = labelledButton("▶", "Later rounds", () => this.#turnPage(1));
  readonly #narrowButton = labelledButton(
    "−",
    "Narrower columns",
    () => this.#zoomBy(1 / ZOOM_STEP),
  );
  readonly #widenButton = labelledButton("+", "Wider columns", () => this.#zoomBy(ZOOM_STEP));
  readonly #wholeRunButton = labelledButton("Whole run", "Whole run", () => this.#zoomTo(0));
  readonly #legend = new MatrixLegend();
  /** The minimum column width that the user chose; null for the width at which cells are readable. */
  #minColumnWidth: number | null = null;
  /** The indices of the selected run and of the run that it is compared with. */
  #runPair: readonly [number, number | null];
  #panels: readonly MatrixPanel[] = [];
  /** The status text while the pointer isn't on a cell. */
  #idleStatus = HINT;

  constructor(context: PageContext) {
    this.#context = context;
    this.#runNames = nameRuns(context.report.runs);
    const { runIndex } = context.selection.current;
    this.#runPair = [runIndex, chooseComparisonRun(context.report.runs, runIndex)];
    this.#runSelect = this.#createRunSelect();
    this.#compareSelect = this.#createCompareSelect();
    this.element = sectionElement(
      "matrix",
      "Delivery matrix",
      this.#introduction,
      this.#createControls(),
      this.#container,
      this.#legend.element,
      this.#status,
    );
    this.#show();
    context.selection.onChange((selected) => this.#followSelection(selected));
    onThemeChange(() => this.#panels.forEach(({ view }) => view.recolor()));
  }

  #createControls(): HTMLElement {
    const canChoose = this.#runSelect.options.length > 2;
    const runChoice = h("span", {}, "Compare ", this.#runSelect, " with ", this.#compareSelect);
    return h(
      "div",
      { class: "controls" },
      h("span", { class: "group" }, this.#earlierButton, this.#laterButton),
      h("span", { class: "group" }, this.#narrowButton, this.#widenButton, this.#wholeRunButton),
      this.#visibleRounds,
      this.#tooManyRoundsNote,
      canChoose ? runChoice : null,
    );
  }

  #createRunSelect(): HTMLSelectElement {
    const applyChoice = () => {
      this.#runPair = [Number(this.#runSelect.value), this.#runPair[1]];
      this.#show();
    };
    return h(
      "select",
      { "aria-label": "First run", onchange: applyChoice },
      ...this.#createRunOptions(),
    );
  }

  #createCompareSelect(): HTMLSelectElement {
    const applyComparisonChoice = () => {
      const { value } = this.#compareSelect;
      this.#runPair = [this.#runPair[0], value === "" ? null : Number(value)];
      this.#show();
    };
    return h(
      "select",
      { "aria-label": "Compare with", onchange: applyComparisonChoice },
      h("option", { value: "" }, "nothing"),
      ...this.#createRunOptions(),
    );
  }

  #createRunOptions(): HTMLElement[] {
    return this.#runNames.flatMap((name, runIndex) =>
      hasMatrix(this.#context.runs[runIndex]!) ? [h("option", { value: runIndex }, name)] : []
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
    this.#introduction.replaceChildren(...introduce(this.#panels, runs.length > 1));
    this.#runSelect.value = String(selectedRun);
    this.#compareSelect.value = String(runIndices[1] ?? "");
    const reports = runIndices.map((runIndex) => runs[runIndex]!.report);
    const installations = reports.flatMap(({ views = [] }) =>
      views.flatMap((view) => view.installations)
    );
    this.#legend.show(
      reports.map(({ processes }) => processes),
      {
        hasGaps: this.#panels.some(({ matrix }) => matrix.hasGaps),
        hasRestored: installations.some(({ restored }) => restored > 0),
        hasTexts: this.#hasTexts,
      },
    );
    this.#container.classList.toggle(
      "large",
      this.#panels.length > 1 && reports[0]!.processes.length > MAX_STACKED_PROCESSES,
    );
    for (const { view } of this.#panels) view.zoomTo(this.#minColumnWidth ?? this.#readableWidth);
    this.#panels[0]?.scrollToDisorder();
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
        paint: () => this.#updateControls(),
      },
    );
    return panel;
  }

  #selectCellEvent(panel: MatrixPanel, cell: Cell): void {
    if (panel.hasTexts) return; // There is no diagram to show the entry in.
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
        chooseComparisonRun(this.#context.report.runs, selected.runIndex),
      ];
      this.#show();
    }
  }

  /** Outlines and describes the selected event. */
  #outlineSelection({ runIndex, event }: SelectionState): void {
    this.#idleStatus = this.#hasTexts ? TEXTS_HINT : HINT;
    for (const panel of this.#panels) {
      const isInPanel = event !== null && panel.runIndex === runIndex;
      const cell = isInPanel ? panel.cellOf(event) : null;
      panel.view.select(
        cell,
        isInPanel ? panel.violationCells(event) : panel.firstViolationCells(),
      );
      if (cell !== null) this.#idleStatus = panel.describe(cell);
    }
    this.#status.textContent = this.#idleStatus;
  }

  get #hasTexts(): boolean {
    return this.#panels.some(({ hasTexts }) => hasTexts);
  }

  get #readableWidth(): number {
    return Math.max(0, ...this.#panels.map(({ view }) => view.readableColumnWidth));
  }

  get #maxColumnWidth(): number {
    return Math.max(MAX_COLUMN_PX, this.#readableWidth);
  }

  #turnPage(direction: -1 | 1): void {
    this.#longestPanel?.view.turnPage(direction);
  }

  /** The panel with the most rounds, whose position the controls show. */
  get #longestPanel(): MatrixPanel | undefined {
    return this.#panels.toSorted((a, b) => b.matrix.columns - a.matrix.columns)[0];
  }

  #zoomBy(factor: number): void {
    const columnWidth = this.#longestPanel?.view.geometry.columnWidth ?? 0;
    this.#zoomTo(Math.min(this.#maxColumnWidth, columnWidth * factor));
  }

  #zoomTo(minColumnWidth: number): void {
    this.#minColumnWidth = minColumnWidth;
    for (const { view } of this.#panels) view.zoomTo(minColumnWidth);
    this.#updateControls();
  }

  /** Says which rounds are visible, and disables the buttons that have no effect. */
  #updateControls(): void {
    const panel = this.#longestPanel;
    if (panel === undefined) return;
    const { columnWidth, showsAll, fullWidth, visibleColumns, dimensions } = panel.view.geometry;
    const { scrollLeft, width } = dimensions;
    this.#visibleRounds.textContent = describeVisibleRounds(panel.matrix, visibleColumns);
    this.#earlierButton.disabled = scrollLeft <= 0;
    this.#laterButton.disabled = scrollLeft + width >= fullWidth - 1;
    this.#narrowButton.disabled = showsAll;
    this.#wholeRunButton.disabled = showsAll;
    this.#widenButton.disabled = columnWidth >= this.#maxColumnWidth;
    this.#tooManyRoundsNote.hidden = columnWidth >= 1;
  }
}

/** Returns one sentence that says how to read the matrices, and what they show. */
function introduce(panels: readonly MatrixPanel[], hasSeveralRuns: boolean): (Node | string)[] {
  const findings = panels.filter(({ isDisordered }) => isDisordered !== null)
    .flatMap(({ runName, isDisordered }, i) => [
      i === 0 ? ": " : ", and ",
      ...(hasSeveralRuns ? ["with ", h("code", {}, runName), " "] : []),
      `${i === 0 ? "the rows" : "they"} ${isDisordered ? "differ" : "agree"}`,
    ]);
  return ["Each row shows the order in which one process delivered the messages", ...findings, "."];
}
