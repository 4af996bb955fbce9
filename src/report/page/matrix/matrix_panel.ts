/** The matrix of one run with its heading, linked to the run's events. */

import { DeliveryMatrix } from "../../model/delivery_matrix.ts";
import { type EventIndex, NONE } from "../../model/event_index.ts";
import { processLabels } from "../../model/formats.ts";
import { findViolationEvents, violationsAt } from "../../model/violation_events.ts";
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
  readonly runIndex: number;
  readonly #runName: string;
  readonly #processNames: readonly string[];
  readonly #matrix: DeliveryMatrix;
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
    this.#runName = name;
    this.#processNames = processLabels(processes);
    this.#matrix = new DeliveryMatrix(rounds, matrix, processes, views);
    this.#eventIndex = getEventIndex(run);
    this.#verdicts = verdicts;
    const summary = describeMatrix(this.#matrix);
    const omittedNote = describeMissingRounds(this.#matrix);
    this.view = new MatrixView(this.#matrix, this.#processNames, `${name}: ${summary}`, listener);
    this.element = h(
      "div",
      { class: "matrix" },
      h("h3", {}, name, h("span", { class: "muted" }, ` ${summary}`)),
      this.view.element,
      omittedNote === null ? null : h("p", { class: "muted legend" }, omittedNote),
    );
  }

  describe(cell: Cell): string {
    return `${this.#runName}, ${describeCell(this.#matrix, this.#processNames, cell)}`;
  }

  /** Returns the delivery event of a cell, or {@linkcode NONE} if the report omits it. */
  eventAt({ process, column }: Cell): number {
    return this.#eventIndex?.deliveryAt(process, this.#matrix.first + column) ?? NONE;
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
      ? round - this.#matrix.first
      : this.#matrix.find(process, { sender: index.senderOf(message), seq: index.seqOf(message) });
    return column >= 0 && column < this.#matrix.columns ? { process, column } : null;
  }
}
