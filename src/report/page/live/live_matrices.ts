/** The delivery matrix of the run in progress, below that of an earlier run for comparison. */

import type { LiveRun } from "../../live_run.ts";
import type { DeliveryMatrix } from "../../model/delivery_matrix.ts";
import type { RunSummary } from "../../run_event.ts";
import { h } from "../elements.ts";
import type { Cell } from "../matrix/matrix_geometry.ts";
import { describeCell, describeRounds } from "../matrix/matrix_legend.ts";
import { MatrixView } from "../matrix/matrix_view.ts";
import { onThemeChange } from "../theme.ts";

const INTRODUCTION =
  "Each row shows the order in which one process delivers; ▼ marks rounds in which the rows differ.";

/** The matrix of one run, with its heading. */
class GrowingMatrix {
  readonly element = h("div", { class: "matrix", hidden: true });
  readonly #run: LiveRun;
  readonly #summary = h("span", { class: "muted" });
  readonly #onHover: (text: string | null) => void;
  #shown: { readonly view: MatrixView; readonly matrix: DeliveryMatrix } | null = null;

  constructor(run: LiveRun, onHover: (text: string | null) => void) {
    this.#run = run;
    this.#onHover = onHover;
  }

  get isDisordered(): boolean {
    return (this.#shown?.matrix.countOutOfOrder() ?? 0) > 0;
  }

  /** Shows the deliveries so far. `verdict` is the run's summary, once it has finished. */
  refresh(verdict?: RunSummary): void {
    const matrix = this.#run.matrix();
    if (matrix.columns === 0) return;
    // A restarted process adds a row, and thus a name.
    const view = this.#shown?.matrix.processes === matrix.processes
      ? this.#shown.view
      : this.#createView(matrix);
    this.#shown = { view, matrix };
    const summary = verdict === undefined || verdict.roundsOutOfOrder === null
      ? this.#describeProgress(matrix)
      : describeRounds(verdict.roundsOutOfOrder, verdict.rounds, verdict);
    this.#summary.textContent = ` ${summary}`;
    view.grow(matrix, `${this.#run.order.order}: ${summary}`);
  }

  /** Scrolls back to the first round that is out of order, if there is one. */
  scrollToDisorder(): void {
    if (this.isDisordered) this.#shown!.view.scrollToColumn(this.#shown!.matrix.findOutOfOrder());
  }

  recolor(): void {
    this.#shown?.view.recolor();
  }

  #describeProgress(matrix: DeliveryMatrix): string {
    const text = describeRounds(matrix.countOutOfOrder(), matrix.columns);
    const isAtLimit = this.#run.counts.some(({ received }) => received === null);
    return isAtLimit ? `${text}; later rounds aren't shown live` : `${text} so far`;
  }

  #createView(matrix: DeliveryMatrix): MatrixView {
    const { names, order: { order } } = this.#run;
    const describe = (cell: Cell | null) =>
      this.#onHover(cell && `${order}, ${describeCell(this.#shown!.matrix, names, cell)}`);
    const ignore = () => {
      // Each matrix scrolls by itself, and has no controls to update.
    };
    const view = new MatrixView(matrix, names, order, {
      hover: describe,
      activate: describe,
      scroll: ignore,
      paint: ignore,
    });
    this.element.replaceChildren(h("h3", {}, order, this.#summary), view.element);
    this.element.hidden = false;
    return view;
  }
}

export class LiveMatrices {
  readonly element: HTMLElement;
  readonly #container = h("div", { class: "matrices" });
  /** The first run that showed disorder, or else the previous run. */
  #earlier: GrowingMatrix | null = null;
  #current: GrowingMatrix | null = null;
  readonly #cellText = h("p", { class: "muted legend matrix-status" });

  constructor() {
    this.element = h(
      "div",
      { id: "live-matrices" },
      h("p", { class: "muted legend" }, INTRODUCTION),
      this.#container,
      this.#cellText,
    );
    onThemeChange(() => {
      this.#earlier?.recolor();
      this.#current?.recolor();
    });
  }

  startRun(run: LiveRun): void {
    if (this.#earlier?.isDisordered) this.#current?.element.remove();
    else {
      this.#earlier?.element.remove();
      this.#earlier = this.#current;
      this.#earlier?.scrollToDisorder();
    }
    this.#current = new GrowingMatrix(run, (text) => this.#cellText.textContent = text ?? "");
    this.#container.append(this.#current.element);
  }

  /** Shows the current run's deliveries so far. `verdict` is its summary, once it has finished. */
  refresh(verdict?: RunSummary): void {
    this.#current?.refresh(verdict);
  }
}
