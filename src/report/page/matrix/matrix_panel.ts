/** The matrix of one run with its heading, linked to the run's events. */

import { isPropertyRequired } from "../../checked_properties.ts";
import { DeliveryMatrix } from "../../model/delivery_matrix.ts";
import { type EventIndex, NONE } from "../../model/event_index.ts";
import { findFailures } from "../../model/featured_runs.ts";
import { processLabels } from "../../model/formats.ts";
import {
  findInitialViolation,
  findViolationEvents,
  violationsAt,
} from "../../model/violation_events.ts";
import type { ReportedVerdict } from "../../report_data.ts";
import { h } from "../elements.ts";
import { getEventIndex } from "../page_data.ts";
import type { LoadedRun } from "../section.ts";
import type { Cell } from "./matrix_geometry.ts";
import { describeCell, describeMatrix, describeMissingRounds } from "./matrix_legend.ts";
import { type MatrixListener, MatrixView } from "./matrix_view.ts";

export function hasMatrix({ rounds, report: { matrix } }: LoadedRun): boolean {
  return rounds !== null && matrix !== null && matrix.count > 0;
}

export class MatrixPanel {
  readonly element: HTMLElement;
  readonly view: MatrixView;
  readonly matrix: DeliveryMatrix;
  readonly runIndex: number;
  readonly runName: string;
  readonly #processNames: readonly string[];
  readonly #hasDisorder: boolean;
  readonly #eventIndex: EventIndex | null;
  readonly #verdicts: readonly ReportedVerdict[];

  /**
   * @param name The name of the run.
   * @throws {RangeError} If the run has no matrix.
   */
  constructor(run: LoadedRun, runIndex: number, name: string, listener: MatrixListener) {
    const { rounds, report: { matrix, processes, verdicts, views } } = run;
    if (rounds === null || matrix === null) throw new RangeError("No logs of this run were kept");
    this.runIndex = runIndex;
    this.runName = name;
    this.#processNames = processLabels(processes);
    this.matrix = new DeliveryMatrix(rounds, matrix, processes, views);
    this.#hasDisorder = (run.report.summary.roundsOutOfOrder ?? this.matrix.countOutOfOrder()) > 0;
    this.#eventIndex = getEventIndex(run);
    this.#verdicts = verdicts;
    const summary = describeMatrix(this.matrix, run.report.summary);
    const omittedNote = describeMissingRounds(this.matrix);
    this.view = new MatrixView(this.matrix, this.#processNames, `${name}: ${summary}`, listener);
    this.element = h(
      "div",
      { class: "matrix" },
      h("h3", {}, name, h("span", { class: "muted" }, ` ${summary}`)),
      this.view.element,
      omittedNote === null ? null : h("p", { class: "muted legend" }, omittedNote),
    );
  }

  /** Whether the rows differ; null if there is only one row. */
  get isDisordered(): boolean | null {
    return this.matrix.processes < 2 ? null : this.#hasDisorder;
  }

  get hasTexts(): boolean {
    return this.matrix.texts !== undefined;
  }

  /** Returns the cells of the first violation of a required property. */
  firstViolationCells(): Cell[] {
    if (this.#eventIndex === null) return this.#firstWitnessCells();
    const violation = findInitialViolation(
      this.#eventIndex,
      this.#verdicts.filter(isPropertyRequired),
    );
    return violation === null ? [] : this.violationCells(violation.event);
  }

  /** Locates the first violation by its positions in the logs, for a run without events. */
  #firstWitnessCells(): Cell[] {
    const [failure] = findFailures({ verdicts: this.#verdicts });
    return (failure?.violatingDeliveries ?? [])
      .map(({ process, position }) => ({ process, column: position - this.matrix.first }))
      .filter(({ column }) => column >= 0 && column < this.matrix.columns);
  }

  /** Scrolls to the first violation, or else to the first round that is out of order. */
  scrollToDisorder(): void {
    const column = this.firstViolationCells()[0]?.column ?? this.matrix.findOutOfOrder();
    if (column >= 0) this.view.scrollToColumn(column);
  }

  describe(cell: Cell): string {
    return `${this.runName}, ${describeCell(this.matrix, this.#processNames, cell)}`;
  }

  /** Returns the delivery event of a cell, or {@linkcode NONE} if the report omits it. */
  eventAt({ process, column }: Cell): number {
    return this.#eventIndex?.deliveryAt(process, this.matrix.first + column) ?? NONE;
  }

  /** Returns the cells of all violations that include an event. */
  violationCells(event: number): Cell[] {
    if (this.#eventIndex === null) return [];
    const violations = findViolationEvents(this.#eventIndex, this.#verdicts);
    return violationsAt(violations, event).flat().flatMap((violationEvent) =>
      this.cellOf(violationEvent) ?? []
    );
  }

  /**
   * Returns the cell of a delivery. For other events, returns the cell in which the same process
   * delivered the message. Returns null if that cell isn't in the matrix.
   */
  cellOf(event: number): Cell | null {
    const index = this.#eventIndex;
    if (index === null) return null;
    const process = index.columns.process[event]!;
    const round = index.positionOf[event]!;
    const message = index.messageOf[event]!;
    const column = round >= 0
      ? round - this.matrix.first
      : this.matrix.find(process, { sender: index.senderOf(message), seq: index.seqOf(message) });
    return column >= 0 && column < this.matrix.columns ? { process, column } : null;
  }
}
