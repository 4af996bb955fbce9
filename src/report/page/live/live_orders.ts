/** The orders of a running experiment, with their progress and verdicts. */

import { propertyTitle } from "../../../base/property_title.ts";
import { sum } from "../../../base/sum.ts";
import type { LiveProgress, LiveRunStart, LiveVerdict } from "../../live_message.ts";
import { formatCount } from "../../model/formats.ts";
import { findPromisedOrder } from "../../model/order_promise.ts";
import { promisedProperties, REPORTED_PROPERTIES, type RunSummary } from "../../run_event.ts";
import { h, scrollBox, tableHead } from "../elements.ts";
import { createOutcomeMark } from "../verdict/outcome_mark.ts";

interface OrderRow {
  readonly order: string;
  readonly state: HTMLElement;
  readonly outOfOrder: HTMLElement;
  readonly promiseCell: HTMLElement;
  /** The cell for notes, in a second table row that spans the full width. */
  readonly notes: HTMLElement;
  readonly element: HTMLElement;
  expectedDeliveries: number;
}

/** A table with a row for each order. */
export class LiveOrdersTable {
  readonly #head = tableHead(["order", "progress", "out of order", "promised"]);
  readonly #table = h("table", { class: "live-orders" }, this.#head);
  readonly element: HTMLElement = scrollBox("Orders", this.#table);
  #rows: readonly OrderRow[] = [];
  #currentIndex = -1;

  /** Lists the orders of a new experiment. */
  reset(orders: readonly string[]): void {
    this.#rows = orders.map(createRow);
    this.#currentIndex = -1;
    this.#table.replaceChildren(this.#head, ...this.#rows.map(({ element }) => element));
  }

  /** Marks the next order as running. */
  startRun({ order, messages, processes }: LiveRunStart): void {
    const nextIndex = this.#rows.findIndex((row, i) =>
      i > this.#currentIndex && row.order === order
    );
    if (nextIndex < 0) return;
    this.#currentIndex = nextIndex;
    this.#rows[nextIndex]!.expectedDeliveries = messages * processes.length;
    this.progress({ delivered: [] });
  }

  /** Updates the progress of the current run. */
  progress({ delivered }: Pick<LiveProgress, "delivered">): void {
    const row = this.#rows[this.#currentIndex];
    if (row === undefined) return;
    const { state, expectedDeliveries } = row;
    const count = sum(delivered);
    const text = `${formatCount(count)} of ${formatCount(expectedDeliveries)} delivered`;
    const bar = h("progress", { max: Math.max(1, expectedDeliveries), value: count });
    state.replaceChildren(h("label", {}, `${text} `, bar));
  }

  /** Shows the verdict of the current run. */
  showVerdict({ run, problems }: LiveVerdict): void {
    const row = this.#rows[this.#currentIndex];
    if (row === undefined) return;
    row.state.textContent = "finished";
    row.outOfOrder.textContent = `${formatCount(run.roundsOutOfOrder)} of ${
      formatCount(run.rounds)
    }`;
    row.promiseCell.replaceChildren(...promiseMarks(run));
    row.notes.replaceChildren(
      ...unpromisedViolations(run),
      ...problems.map((problem) => h("div", { class: "alarm" }, problem)),
    );
    row.notes.parentElement!.hidden = row.notes.childElementCount === 0;
  }
}

function createRow(order: string): OrderRow {
  const state = h("td", { class: "muted" }, "waiting");
  const outOfOrder = h("td");
  const promiseCell = h("td");
  const notes = h("td", { colspan: 3 });
  const element = h(
    "tbody",
    {},
    h("tr", {}, h("th", { scope: "row" }, order), state, outOfOrder, promiseCell),
    h("tr", { hidden: true }, h("td"), notes),
  );
  return { order, state, outOfOrder, promiseCell, notes, element, expectedDeliveries: 0 };
}

/**
 * Names the promised order if all promised properties hold, because a bare "holds" beside rounds
 * that are out of order would mislead. Otherwise returns a mark for each promised property that is
 * violated or inconclusive.
 */
function promiseMarks(run: RunSummary): HTMLElement[] {
  const { properties } = run;
  const failingProperties = promisedProperties(run).filter((property) =>
    properties[property] !== "holds"
  );
  if (failingProperties.length === 0) {
    const order = findPromisedOrder(run);
    return order === null
      ? [h("span", { class: "muted" }, "no order promised")]
      : [h("span", { class: "outcome holds promised" }, `✓ ${propertyTitle(order)}`)];
  }
  return failingProperties.map((property) =>
    h("div", {}, `${propertyTitle(property)} `, createOutcomeMark(properties[property]!, true))
  );
}

function unpromisedViolations({ properties, promised }: RunSummary): HTMLElement[] {
  const violated = REPORTED_PROPERTIES.filter((property) =>
    !promised.includes(property) && properties[property] === "violated"
  );
  if (violated.length === 0) return [];
  return [
    h(
      "div",
      { class: "muted" },
      `violated, but not promised: ${violated.map(propertyTitle).join(", ")}`,
    ),
  ];
}
