/**
 * The section with the verdicts, with a column for each run.
 *
 * @module
 */

import { describeStanding, isDemanded } from "../../judged_properties.ts";
import { NONE } from "../../model/event_index.ts";
import { formatCount, formatEach, formatMs } from "../../model/formats.ts";
import { eventOfVerdict } from "../../model/violation_events.ts";
import type { OrderReport, ReportedVerdict } from "../../report_data.ts";
import {
  lostForGood,
  mayStillAgree,
  mayStillCome,
  REPORTED_PROPERTIES,
  type RunEvent,
} from "../../run_event.ts";
import { type Child, h, sectionElement } from "../elements.ts";
import { orderNames } from "../labels.ts";
import { eventIndexOf } from "../page_data.ts";
import type { LoadedOrder, PageContext } from "../section.ts";
import { outcomeMark } from "./signs.ts";

/** The meaning of each property, shown as a tooltip. */
const MEANINGS: Readonly<Record<string, string>> = {
  integrity: "Every message is delivered at most once, and only if it was multicast",
  validity: "Every process delivers its own messages",
  agreement: "If one process delivers a message, all processes do",
  fifo: "Messages from the same sender are delivered in the order in which it multicast them",
  causal: "No message is delivered before one that it may depend on",
  total: "All processes deliver the messages in the same order",
  views: "Members agree on who they are, and on what was delivered before each change",
  clock: "Each event has a later logical time than everything that could have caused it",
  liveness: "After the network heals, every process finishes in time",
  pace: "Messages are delivered as soon as their network allows",
  paxos: "View changes keep the invariants of Paxos",
  defect: "An error inside a process that its log doesn't show",
};

/** For narrow screens, where signs have no words beside them. */
function explainSigns(orders: readonly OrderReport[]): string {
  const isAnyChecked = orders.some(({ verdicts }) =>
    verdicts.some((verdict) => isDemanded(verdict) !== verdict.isPromised)
  );
  return `✓ holds, ✗ violated, ? inconclusive; * ${isAnyChecked ? "checked" : "promised"}.`;
}

/** The table, in a box that scrolls on narrow screens. */
export function verdictTable(orders: readonly OrderReport[]): HTMLElement {
  const runs = orders.map(({ event }) => event);
  const names = orderNames(orders);
  const table = h(
    "table",
    { class: "verdicts" },
    h("caption", { class: "unseen" }, "Comparison of the runs"),
    h("thead", {}, row("td", "", names.map((name) => h("th", { scope: "col" }, name)))),
    h("tbody", {}, ...counts(runs)),
    h("tbody", {}, ...properties(orders)),
    h("tbody", {}, ...costs(runs)),
  );
  const box = {
    class: "scroll",
    tabindex: 0,
    role: "region",
    "aria-label": "Comparison of the runs",
  };
  return h(
    "div",
    {},
    h("div", box, table),
    h("p", { class: "muted legend phone-only", "aria-hidden": "true" }, explainSigns(orders)),
    h("p", { class: "muted legend" }, legend(runs)),
  );
}

function counts(runs: readonly RunEvent[]): HTMLElement[] {
  return [
    cells("messages", runs, ({ messages }) => formatCount(messages)),
    cells("rounds", runs, ({ rounds }) => formatCount(rounds)),
    cells("rounds out of order", runs, (run) => alarm(run.roundsOutOfOrder, mayStillAgree(run))),
    cells("lost", runs, (run) => alarm(lostForGood(run), mayStillCome(run))),
    ...(runs.some(({ undelivered }) => undelivered !== undefined)
      ? [cells("still undelivered", runs, ({ undelivered = 0 }) => formatCount(undelivered))]
      : []),
    cells("duplicated", runs, ({ duplicated }) => alarm(duplicated)),
  ];
}

/** The properties in every report, and others that at least one run was judged by. */
function properties(orders: readonly OrderReport[]): HTMLElement[] {
  const judged = orders.flatMap(({ verdicts }) => verdicts.map(({ property }) => property));
  return [...new Set([...REPORTED_PROPERTIES, ...judged])].map((property) =>
    row(
      "th",
      h("span", { title: MEANINGS[property] ?? property }, property),
      orders.map(({ verdicts }) =>
        h("td", {}, standing(verdicts.find((verdict) => verdict.property === property)))
      ),
    )
  );
}

/** The outcome, and whether it was promised or checked; a dash if there is no verdict. */
function standing(verdict: ReportedVerdict | undefined): Child {
  if (verdict === undefined) return formatCount(null);
  const counts = isDemanded(verdict);
  const mark = outcomeMark(verdict.outcome, counts);
  if (counts || verdict.isPromised) {
    mark.append(h("span", { class: "promise" }, ` ${describeStanding(verdict)}`));
  }
  return mark;
}

/** The cost of messages; only rows that are known for at least one run. */
function costs(runs: readonly RunEvent[]): HTMLElement[] {
  const row = (
    name: string,
    isKnown: (run: RunEvent) => boolean,
    cell: (run: RunEvent) => string,
  ): HTMLElement[] => runs.some(isKnown) ? [cells(name, runs, cell)] : [];
  const isTimed = ({ latencyMs }: RunEvent) => latencyMs !== null;
  const isCounted = ({ datagrams, messages }: RunEvent) => datagrams !== null && messages !== 0;
  return [
    ...row("latency p50", isTimed, ({ latencyMs }) => formatMs(latencyMs?.p50)),
    ...row("latency p99", isTimed, ({ latencyMs }) => formatMs(latencyMs?.p99)),
    ...row(
      "own delivery p50",
      ({ ownLatencyMs }) => ownLatencyMs !== null,
      ({ ownLatencyMs }) => formatMs(ownLatencyMs?.p50),
    ),
    ...row(
      "longest standstill",
      ({ views }) => (views?.longestStandstillMs ?? null) !== null,
      ({ views }) => formatMs(views?.longestStandstillMs),
    ),
    ...row(
      "longest wait for it",
      ({ views }) => (views?.longestWaitMs ?? null) !== null,
      ({ views }) => formatMs(views?.longestWaitMs),
    ),
    ...row(
      "datagrams per message",
      isCounted,
      ({ datagrams, messages }) => formatEach(datagrams, messages),
    ),
    ...row("bytes per message", isCounted, ({ bytes, messages }) => formatEach(bytes, messages)),
    ...row(
      "delivered per second",
      ({ deliveredPerSecond }) => (deliveredPerSecond ?? null) !== null,
      ({ deliveredPerSecond }) =>
        formatCount(Number.isFinite(deliveredPerSecond) ? Math.round(deliveredPerSecond!) : null),
    ),
  ];
}

/** Explains the terms in the table. */
function legend(runs: readonly RunEvent[]): string {
  const sentences = [
    "A round is a position in the delivery logs. It is out of order if at least one process delivered a " +
    "different message there.",
  ];
  if (runs.some(({ latencyMs }) => latencyMs !== null)) {
    const isToLast = runs.every(({ latencyOf }) => latencyOf === "last-delivery");
    sentences.push(
      isToLast
        ? "Latency is the time from multicast to the last process's delivery; p50 is the median."
        : "Latency is the time from multicast to the sender's own delivery, because clocks on " +
          "different machines are not compared; p50 is the median.",
      ...(runs.some(({ latencyMessages }) => latencyMessages !== undefined)
        ? ["Messages that never got that far are not counted: see Latency and cost."]
        : []),
    );
  }
  if (runs.some(({ log }) => log === "none")) {
    sentences.push("No logs were kept, so some values are unknown (–).");
  }
  return sentences.join(" ");
}

function cells(
  name: Child,
  runs: readonly RunEvent[],
  cell: (run: RunEvent) => Child,
): HTMLElement {
  return row("th", name, runs.map((run) => h("td", {}, cell(run))));
}

function row(kind: "th" | "td", name: Child, rest: readonly HTMLElement[]): HTMLElement {
  return h("tr", {}, h(kind, kind === "th" ? { scope: "row" } : {}, name), ...rest);
}

/** A count that should be 0, unless `mayBe` says that others are fine. */
function alarm(count: number | null, mayBe = false): Child {
  const text = formatCount(count);
  return count === null || count === 0 || mayBe ? text : h("strong", { class: "alarm" }, text);
}

/** Creates the section; null without runs of ordered multicast. */
export function verdictSection(context: PageContext): HTMLElement | null {
  const { report } = context;
  // A trial has verdicts of its own.
  if (report.orders.length === 0 || report.trial !== undefined) return null;
  return sectionElement(
    "verdict",
    "Verdict",
    h(
      "div",
      { class: "beside" },
      verdictTable(report.orders),
      h(
        "div",
        {},
        ...report.story.map((sentence) => h("p", { class: "story" }, sentence)),
        ...findings(context),
      ),
    ),
  );
}

/** The findings of all runs. */
function findings(context: PageContext): HTMLElement[] {
  const names = orderNames(context.report.orders);
  return context.orders.flatMap((order, i) => {
    const items = order.report.verdicts.filter(isTold)
      .map((verdict) => finding(context, order, i, verdict));
    if (items.length === 0) return [];
    return [h("h3", {}, names[i]!), h("ul", { class: "findings" }, ...items)];
  });
}

/** An inconclusive verdict only matters if the run was judged by it, or if it is in the table. */
function isTold(verdict: ReportedVerdict): boolean {
  const { outcome, property } = verdict;
  const shown: readonly string[] = REPORTED_PROPERTIES;
  return outcome === "violated" ||
    (outcome === "inconclusive" && (isDemanded(verdict) || shown.includes(property)));
}

function finding(
  context: PageContext,
  order: LoadedOrder,
  number: number,
  verdict: ReportedVerdict,
): HTMLElement {
  const { property, outcome } = verdict;
  return h(
    "li",
    { "data-property": property },
    h("strong", {}, property),
    " ",
    outcomeMark(outcome, isDemanded(verdict)),
    h("span", { class: "muted" }, ` (${describeStanding(verdict)}): `),
    outcome === "violated"
      ? witness(context, order, number, verdict)
      : h("span", {}, sentence(verdict.reason ?? "Unknown")),
  );
}

/** The description of the violation: a button if the report contains the event. */
function witness(
  { selection }: PageContext,
  order: LoadedOrder,
  number: number,
  verdict: ReportedVerdict,
): HTMLElement {
  const words = sentence(verdict.sentence ?? "Violated");
  const index = eventIndexOf(order);
  const event = index === null ? NONE : eventOfVerdict(index, verdict);
  if (event === NONE) return h("span", { class: "witness" }, words);
  const show = () => selection.select({ order: number, event, reveal: true });
  return h("button", { type: "button", class: "witness link", onclick: show }, words);
}

function sentence(text: string): string {
  return text.endsWith(".") ? text : `${text}.`;
}
