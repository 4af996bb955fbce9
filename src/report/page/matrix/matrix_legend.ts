/** The legend of the delivery matrix, and its text descriptions. */

import { plural } from "../../../base/plural.ts";
import type { DeliveryMatrix } from "../../model/delivery_matrix.ts";
import { formatCount, processLabels } from "../../model/formats.ts";
import { describeWeakPromise } from "../../model/order_promise.ts";
import type { ReportedProcess } from "../../report_data.ts";
import type { RunSummary } from "../../run_event.ts";
import { h } from "../elements.ts";
import type { Cell } from "./matrix_geometry.ts";

const MAX_LEGEND_PROCESSES = 24;

interface LegendOptions {
  /** Whether any cell has no delivery. */
  readonly hasGaps: boolean;
  /** Whether any deliveries were received by state transfer. */
  readonly hasRestored: boolean;
  /** Whether the cells show opaque entries, whose colours don't stand for senders. */
  readonly hasTexts: boolean;
}

/** The legend of all matrices on the page. */
export class MatrixLegend {
  readonly element = h("ul", { class: "keys", "aria-label": "Colours and symbols" });

  /** Lists the processes of the largest run. */
  show(
    runs: readonly (readonly ReportedProcess[])[],
    { hasGaps, hasRestored, hasTexts }: LegendOptions,
  ): void {
    const processes = runs.reduce(
      (largest, run) => run.length > largest.length ? run : largest,
      [],
    );
    const labels = processLabels(processes);
    const processItems = processes.slice(0, MAX_LEGEND_PROCESSES).map(({ region }, process) => {
      const label = labels[process]!;
      const swatch = h("span", { class: "swatch" });
      swatch.style.backgroundColor = `var(--s${process % 8})`;
      return h("li", {}, swatch, region === null ? label : `${label}, ${region}`);
    });
    const omittedCount = processes.length - processItems.length;
    const senderItems = [
      h("li", { class: "muted" }, "Sender:"),
      ...processItems,
      ...(omittedCount > 0 ? [h("li", {}, `and ${omittedCount} more, reusing the colours`)] : []),
    ];
    const items = [
      ...(hasTexts
        ? [h("li", { class: "muted" }, "Equal entries have the same colour")]
        : senderItems),
      h("li", {}, h("span", { class: "alarm" }, "▼ "), "round out of order"),
      hasGaps ? h("li", {}, h("span", { class: "swatch hatched" }), "nothing delivered") : null,
      hasRestored
        ? h("li", {}, h("span", { class: "swatch hatched missed" }), "missed, and recovered later")
        : null,
    ];
    this.element.replaceChildren(...items.filter((item) => item !== null));
  }
}

/** Describes how many rounds are out of order, and says so if the run didn't promise otherwise. */
export function describeRounds(outOfOrderCount: number, rounds: number, run?: RunSummary): string {
  const roundsText = plural(rounds, "round");
  if (outOfOrderCount === 0) return `${rounds === 1 ? "" : "all "}${roundsText} in order`;
  const promise = run === undefined ? null : describeWeakPromise(run);
  return `${formatCount(outOfOrderCount)} of ${roundsText} out of order` +
    (promise === null ? "" : ` (${promise})`);
}

/** Describes the rounds of a finished run, including those that the matrix omits. */
export function describeMatrix(matrix: DeliveryMatrix, run: RunSummary): string {
  return matrix.columns < matrix.total && run.roundsOutOfOrder !== null
    ? describeRounds(run.roundsOutOfOrder, run.rounds, run)
    : describeRounds(matrix.countOutOfOrder(), matrix.columns, run);
}

/** Describes what one process delivered in one round. */
export function describeCell(
  matrix: DeliveryMatrix,
  names: readonly string[],
  { process, column }: Cell,
): string {
  const round = `round ${formatCount(matrix.first + column + 1)}`;
  const name = names[process] ?? `process ${process}`;
  if (!matrix.hasLog(process)) return `${round}: no log of ${name}`;
  const message = matrix.nameAt(process, column) ?? (matrix.isGrowing ? "nothing yet" : "nothing");
  const roundState = matrix.isOutOfOrder(column) ? "out of order" : "in order";
  if (matrix.hasLeft(process, column)) {
    return `${round}, ${roundState}: ${name} was no longer in the group`;
  }
  const verb = matrix.isRestored(process, column)
    ? "missed the delivery, and recovered it by state transfer:"
    : "delivered";
  return `${round}, ${roundState}: ${name} ${verb} ${message}`;
}

/** Says which rounds are on the screen. */
export function describeVisibleRounds(
  { first, total }: DeliveryMatrix,
  { from, to }: { readonly from: number; readonly to: number },
): string {
  if (to - from === total) {
    return `Showing ${total === 1 ? "the only round" : `all ${formatCount(total)} rounds`}`;
  }
  return `Showing rounds ${formatCount(first + from + 1)} to ${formatCount(first + to)} of ${
    formatCount(total)
  }`;
}

/** Describes the rounds that the report omits; null if there are none. */
export function describeMissingRounds({ first, columns, total }: DeliveryMatrix): string | null {
  if (columns === total) return null;
  return `The report contains only rounds ${formatCount(first + 1)} to ` +
    `${formatCount(first + columns)} of ${formatCount(total)}.`;
}
