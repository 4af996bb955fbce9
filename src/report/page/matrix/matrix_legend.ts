/** The legend of the delivery matrix, and its text descriptions. */

import { plural } from "../../../base/plural.ts";
import type { DeliveryMatrix } from "../../model/delivery_matrix.ts";
import { formatCount, processLabels } from "../../model/formats.ts";
import type { ReportedProcess } from "../../report_data.ts";
import { h } from "../elements.ts";
import { type Cell, countDashSlots, dashSlot, MAX_ROW_HEIGHT_PX } from "./matrix_geometry.ts";

const MAX_LEGEND_PROCESSES = 24;

/** The legend's swatches have the maximum row height, like the matrix cells of a small group. */
const SWATCH_DASH_SLOTS = countDashSlots(MAX_ROW_HEIGHT_PX);

/** The legend of all matrices on the page. */
export class MatrixLegend {
  readonly element = h("ul", { class: "keys", "aria-label": "Colours and symbols" });

  /**
   * Lists the processes of the largest run.
   *
   * @param hasRestored Whether any deliveries were received by state transfer.
   */
  show(runs: readonly (readonly ReportedProcess[])[], hasRestored: boolean): void {
    const processes = runs.reduce(
      (largest, run) => run.length > largest.length ? run : largest,
      [],
    );
    const labels = processLabels(processes);
    const processItems = processes.slice(0, MAX_LEGEND_PROCESSES).map(({ region }, process) => {
      const label = labels[process]!;
      const swatch = h("span", { class: "swatch dashed" });
      swatch.style.backgroundColor = `var(--s${process % 8})`;
      const dash = dashSlot(process, processes.length, SWATCH_DASH_SLOTS);
      if (dash !== null) {
        swatch.style.setProperty("--dash", `${100 * dash / (SWATCH_DASH_SLOTS - 1)}%`);
      }
      return h("li", {}, swatch, region === null ? label : `${label}, ${region}`);
    });
    const omittedCount = processes.length - processItems.length;
    const items = [
      ...processItems,
      ...(omittedCount > 0 ? [h("li", {}, `and ${omittedCount} more, reusing the colours`)] : []),
      h("li", {}, h("span", { class: "alarm" }, "▼ "), "round out of order"),
      h("li", {}, h("span", { class: "swatch hatched" }), "nothing delivered"),
      hasRestored
        ? h("li", {}, h("span", { class: "swatch hatched missed" }), "missed, and recovered later")
        : null,
      h("li", {}, "▲ selected"),
    ];
    this.element.replaceChildren(...items.filter((item) => item !== null));
  }
}

/** Describes how many rounds are out of order. */
export function describeMatrix(matrix: DeliveryMatrix): string {
  const outOfOrderCount = matrix.countOutOfOrder();
  const roundsText = plural(
    matrix.columns,
    matrix.columns < matrix.total ? "displayed round" : "round",
  );
  return outOfOrderCount === 0
    ? `all ${roundsText} in order`
    : `${formatCount(outOfOrderCount)} of ${roundsText} out of order`;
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
  const message = matrix.nameAt(process, column) ?? "nothing";
  const roundState = matrix.isOutOfOrder(column) ? "out of order" : "in order";
  if (matrix.hasLeft(process, column)) {
    return `${round}, ${roundState}: ${name} was no longer in the group`;
  }
  const verb = matrix.isRestored(process, column)
    ? "missed the delivery, and recovered it by state transfer:"
    : "delivered";
  return `${round}, ${roundState}: ${name} ${verb} ${message}`;
}

/** Describes the rounds that the report omits; null if there are none. */
export function describeMissingRounds({ first, columns, total }: DeliveryMatrix): string | null {
  if (columns === total) return null;
  return `Rounds ${formatCount(first + 1)} to ${formatCount(first + columns)} of ` +
    `${formatCount(total)}; the report omits the others.`;
}
