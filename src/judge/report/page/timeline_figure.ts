/** A timeline's drawing, with its legend and the details of the selected operation. */

import { plural } from "../../../base/plural.ts";
import { collapsibleTable, dataTable } from "../../../report/page/chart.ts";
import { h, linkButton, runKeyAction, whenLaidOut } from "../../../report/page/elements.ts";
import type { Timeline } from "../../history/timeline.ts";
import { drawTimeline, withNoun } from "./timeline_drawing.ts";

export function createTimelineFigure(timeline: Timeline, timeLabel: string): HTMLElement {
  const { operations, order, blocked, witness } = timeline;
  if (operations.length === 0) {
    return h("p", { class: "muted" }, "There are no operations to draw.");
  }
  const { view, bars, shade, reveal } = drawTimeline(timeline, timeLabel);
  const details = h("p", { class: "history-details" });
  const describe = (i: number) => `${operations[i]!.description}. ${describeRole(timeline, i)}`;
  let selected = blocked ?? witness.at(-1) ?? 0;

  // Only the selected bar is a tab stop.
  const select = (i: number) => {
    bars[selected]!.tabIndex = -1;
    bars[i]!.tabIndex = 0;
    selected = i;
    details.textContent = describe(i);
    shade(i);
  };
  const goTo = (i: number) => {
    reveal([i]);
    bars[i]!.focus({ preventScroll: true });
  };
  for (const [i, bar] of bars.entries()) {
    bar.tabIndex = -1;
    bar.role = "img";
    bar.ariaLabel = describe(i);
    bar.addEventListener("focus", () => select(i));
    // Unlike `mouseenter`, this doesn't fire when the drawing scrolls under a resting pointer.
    bar.addEventListener("mousemove", () => select(i));
  }
  view.addEventListener("keydown", (event) =>
    runKeyAction(event, {
      ArrowLeft: () => goTo(Math.max(0, selected - 1)),
      ArrowRight: () => goTo(Math.min(selected + 1, bars.length - 1)),
      Home: () => goTo(0),
      End: () => goTo(bars.length - 1),
    }));
  select(selected);

  const lastOrdered = order.slice(-1).map(({ operation }) => operation);
  const violation = blocked === null ? witness.toReversed() : [blocked, ...lastOrdered, ...witness];
  whenLaidOut(view, () => reveal(violation));

  return h(
    "figure",
    { class: "history-figure" },
    createLegend(timeline),
    view,
    details,
    createWitnessLinks(timeline, goTo),
    h("p", { class: "legend muted" }, describeScope(timeline)),
    collapsibleTable("The operations", () => createTable(timeline)),
  );
}

/** Says what an operation has to do with the order and the violation. */
function describeRole(timeline: Timeline, index: number): string {
  const { operations, order, initialState, blocked, witness } = timeline;
  const { end, failed } = operations[index]!;
  const position = order.findIndex(({ operation }) => operation === index);
  const sentences: string[] = [];
  if (failed) sentences.push("It failed, and had no effect.");
  else if (end === null) sentences.push("It got no response.");
  if (index === blocked) {
    const state = order.at(-1)?.state ?? initialState;
    const predecessor = order.length === 0 ? "come first" : `follow #${order.length}`;
    sentences.push(`It can't ${predecessor}${state === null ? "" : `, in state ${state}`}.`);
  } else if (position !== -1) {
    const { state } = order[position]!;
    sentences.push(`It is #${position + 1} in the order, and the state after it is ${state}.`);
  } else if (order.length > 0 && !failed) {
    sentences.push("It isn't in the order shown.");
  }
  if (witness.includes(index)) sentences.push("It is part of the conflict.");
  return sentences.join(" ");
}

/** Creates a legend of the signs that the timeline uses. */
function createLegend({ operations, order, blocked, witness, explanation }: Timeline): HTMLElement {
  const entry = (isUsed: boolean, className: string, sign: string, text: string) =>
    isUsed ? h("li", {}, h("span", { class: className, "aria-hidden": "true" }, sign), text) : null;
  const hasOpen = operations.some(({ end, failed }) => end === null && !failed);
  const blockedMeaning = order.length === 0 ? "can't come first" : "can't follow that order";
  const orderName = explanation === null ? "an order" : "the longest order";
  return h(
    "ul",
    { class: "legend signs history-legend" },
    entry(true, "history-bar", "", "from request to response"),
    entry(order.length > 0, "history-point", "#1", `takes effect, in ${orderName} that works`),
    entry(blocked !== null, "history-point blocked", "✗", blockedMeaning),
    entry(witness.length > 0, "history-bar conflicting", "", "part of the conflict"),
    entry(hasOpen, "history-bar open", "", "no response: may take effect later, or never"),
    entry(operations.some(({ failed }) => failed), "history-bar failed", "op", "failed"),
  );
}

function createWitnessLinks(
  { operations, witness }: Timeline,
  goTo: (operation: number) => void,
): HTMLElement | null {
  if (witness.length === 0) return null;
  const links = witness.map((i) => {
    const { client, label } = operations[i]!;
    return linkButton(`${withNoun("client", client)}: ${label}`, () => goTo(i));
  });
  return h("p", { class: "legend history-links" }, "Go to the conflict:", ...links);
}

function describeScope({ operations, omittedCount }: Timeline): string {
  const total = plural(operations.length + omittedCount, "operation");
  const scope = omittedCount === 0
    ? `This shows ${total}.`
    : `This excerpt shows ${operations.length} of ${total}.`;
  return `${scope} Time runs from left to right, and isn't to scale. ` +
    "For details, point at an operation, or select it and use the arrow keys.";
}

function createTable(timeline: Timeline): HTMLElement {
  const rows = timeline.operations.map((
    { client, label, start, end },
    i,
  ) => [client, label, String(start), String(end ?? ""), describeRole(timeline, i)]);
  return dataTable("The operations", ["client", "operation", "start", "end", "remarks"], rows);
}
