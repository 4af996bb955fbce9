/** The section with the verdicts, with a column for each run. */

import { propertyTitle } from "../../../base/property_title.ts";
import { describePropertyStatus, isPropertyRequired } from "../../checked_properties.ts";
import { NONE } from "../../model/event_index.ts";
import { formatAverage, formatCount, formatMs } from "../../model/formats.ts";
import { findPromisedOrder } from "../../model/order_promise.ts";
import { findVerdictEvent } from "../../model/violation_events.ts";
import type { MulticastRunReport, ReportedVerdict } from "../../report_data.ts";
import {
  isDisorderTolerated,
  mayBePending,
  permanentlyLost,
  REPORTED_PROPERTIES,
  type RunSummary,
} from "../../run_event.ts";
import { captionedTable, type Child, h, scrollBox, sectionElement, tableRow } from "../elements.ts";
import { nameRuns } from "../labels.ts";
import { getEventIndex } from "../page_data.ts";
import type { LoadedRun, PageContext } from "../section.ts";
import { createOutcomeMark } from "./outcome_mark.ts";
import { createWitnessLink } from "./property_table.ts";

/** The meaning of each property, shown as a tooltip. */
const DESCRIPTIONS: Readonly<Record<string, string>> = {
  integrity: "Every message is delivered at most once, and only if it was multicast",
  validity: "Every process delivers its own messages",
  agreement: "If one process delivers a message, all processes do",
  fifo: "Messages from the same sender are delivered in the order in which it multicast them",
  causal: "No message is delivered before one that it may depend on",
  total: "All processes deliver the messages in the same order",
  views: "Members agree on each view's membership, and on what was delivered before each change",
  clock: "Each event has a later logical time than everything that could have caused it",
  liveness: "After the network heals, every process finishes in time",
  pace: "Messages are delivered as soon as the network allows",
  paxos: "View changes preserve the invariants of Paxos",
  defect: "An error inside a process that its log doesn't show",
};

/**
 * Explains the marks. Narrow screens need this legend, because they show the marks without text.
 */
function describeMarks(runReports: readonly MulticastRunReport[]): string {
  const isAnyChecked = runReports.some(({ verdicts }) =>
    verdicts.some((verdict) => isPropertyRequired(verdict) !== verdict.isPromised)
  );
  return `✓ holds, ✗ violated, ? inconclusive; * ${isAnyChecked ? "checked" : "promised"}.`;
}

/** Creates the table, in a box that scrolls on narrow screens. */
export function createVerdictTable(runReports: readonly MulticastRunReport[]): HTMLElement {
  const runs = runReports.map(({ summary }) => summary);
  const names = nameRuns(runReports);
  const titles = names.map((name) => h("th", { scope: "col" }, name));
  const table = captionedTable(
    "verdicts",
    "Comparison of the runs",
    h("thead", {}, h("tr", {}, h("td"), ...titles)),
    h("tbody", {}, ...countRows(runs)),
    h("tbody", {}, ...propertyRows(runReports)),
    h("tbody", {}, ...costRows(runs)),
  );
  return h(
    "div",
    {},
    scrollBox("Comparison of the runs", table),
    h("p", { class: "muted legend phone-only", "aria-hidden": "true" }, describeMarks(runReports)),
    h("p", { class: "muted legend" }, describeTerms(runs)),
  );
}

function countRows(runs: readonly RunSummary[]): HTMLElement[] {
  return [
    tableRow("messages", runs.map(({ messages }) => formatCount(messages))),
    tableRow("rounds", runs.map(({ rounds }) => formatCount(rounds))),
    tableRow("rounds out of order", runs.map(disorderCell)),
    tableRow("lost", runs.map((run) => highlightCount(permanentlyLost(run), mayBePending(run)))),
    ...(runs.some(({ undelivered }) => undelivered !== undefined)
      ? [tableRow("still undelivered", runs.map(({ undelivered = 0 }) => formatCount(undelivered)))]
      : []),
    tableRow("duplicated", runs.map(({ duplicated }) => highlightCount(duplicated))),
  ];
}

/** Shows the rounds that are out of order, and says so if the run didn't promise otherwise. */
function disorderCell(run: RunSummary): Child {
  const { roundsOutOfOrder } = run;
  if (!roundsOutOfOrder || findPromisedOrder(run) === "total") {
    return highlightCount(roundsOutOfOrder, isDisorderTolerated(run));
  }
  return h("span", {}, formatCount(roundsOutOfOrder), h("span", { class: "promise" }, " allowed"));
}

/**
 * Returns a row for each standard property, and for any other property that was checked in at least
 * one run.
 */
function propertyRows(runReports: readonly MulticastRunReport[]): HTMLElement[] {
  const checkedProperties = runReports.flatMap(({ verdicts }) =>
    verdicts.map(({ property }) => property)
  );
  return [...new Set([...REPORTED_PROPERTIES, ...checkedProperties])].map((property) =>
    tableRow(
      h("span", { title: DESCRIPTIONS[property] ?? property }, propertyTitle(property)),
      runReports.map(({ verdicts }) =>
        verdictCell(verdicts.find((verdict) => verdict.property === property))
      ),
    )
  );
}

/**
 * Shows the outcome, and whether the property was promised or checked; a dash if there is no
 * verdict.
 */
function verdictCell(verdict: ReportedVerdict | undefined): Child {
  if (verdict === undefined) return formatCount(null);
  const isRequired = isPropertyRequired(verdict);
  const mark = createOutcomeMark(verdict.outcome, isRequired);
  if (isRequired || verdict.isPromised || verdict.outcome === "violated") {
    mark.append(h("span", { class: "promise" }, ` ${describePropertyStatus(verdict)}`));
  }
  return mark;
}

/** Returns the cost rows that are known for at least one run. */
function costRows(runs: readonly RunSummary[]): HTMLElement[] {
  const rowIfKnown = (
    name: string,
    isKnown: (run: RunSummary) => boolean,
    cell: (run: RunSummary) => string,
  ): HTMLElement[] => runs.some(isKnown) ? [tableRow(name, runs.map(cell))] : [];
  const hasLastDelivery = runs.some(({ latencyOf }) => latencyOf === "last-delivery");
  const latencyName = hasLastDelivery ? "latency" : "own delivery";
  const hasLatency = ({ latencyMs }: RunSummary) => latencyMs !== null;
  const hasTrafficCounts = ({ datagrams, messages }: RunSummary) =>
    datagrams !== null && messages !== 0;
  return [
    ...rowIfKnown(`${latencyName} p50`, hasLatency, ({ latencyMs }) => formatMs(latencyMs?.p50)),
    ...rowIfKnown(`${latencyName} p99`, hasLatency, ({ latencyMs }) => formatMs(latencyMs?.p99)),
    ...rowIfKnown(
      "own delivery p50",
      ({ ownLatencyMs }) => hasLastDelivery && ownLatencyMs !== null,
      ({ ownLatencyMs }) => formatMs(ownLatencyMs?.p50),
    ),
    ...rowIfKnown(
      "longest stall",
      ({ views }) => (views?.longestStandstillMs ?? null) !== null,
      ({ views }) => formatMs(views?.longestStandstillMs),
    ),
    ...rowIfKnown(
      "longest wait for a view",
      ({ views }) => (views?.longestWaitMs ?? null) !== null,
      ({ views }) => formatMs(views?.longestWaitMs),
    ),
    ...rowIfKnown(
      "datagrams per message",
      hasTrafficCounts,
      ({ datagrams, messages }) => formatAverage(datagrams, messages),
    ),
    ...rowIfKnown(
      "bytes per message",
      hasTrafficCounts,
      ({ bytes, messages }) => formatAverage(bytes, messages),
    ),
    ...rowIfKnown(
      "delivered per second",
      ({ deliveredPerSecond }) => (deliveredPerSecond ?? null) !== null,
      ({ deliveredPerSecond }) =>
        formatCount(Number.isFinite(deliveredPerSecond) ? Math.round(deliveredPerSecond!) : null),
    ),
  ];
}

/** Explains the terms in the table. */
function describeTerms(runs: readonly RunSummary[]): string {
  const sentences = [
    "A round is a position in the delivery logs. It is out of order if at least one process delivered a " +
    "different message there.",
  ];
  if (runs.some(({ latencyMs }) => latencyMs !== null)) {
    const isToLastDelivery = runs.every(({ latencyOf }) => latencyOf === "last-delivery");
    sentences.push(
      isToLastDelivery
        ? "Latency is the time from multicast to the last process's delivery; p50 is the median."
        : "Latency is the time from multicast to the sender's own delivery, because clocks on " +
          "different machines are not compared; p50 is the median.",
      ...(runs.some(({ latencyMessages }) => latencyMessages !== undefined)
        ? ['Undelivered messages are excluded; see the section "Latency and cost".']
        : []),
    );
  }
  if (runs.some(({ log }) => log === "none")) {
    sentences.push("No logs were kept, so some values are unknown (–).");
  }
  return sentences.join(" ");
}

/** Highlights a non-zero count, unless `isAllowed` is true. */
function highlightCount(count: number | null, isAllowed = false): Child {
  const text = formatCount(count);
  return count === null || count === 0 || isAllowed ? text : h("strong", { class: "alarm" }, text);
}

/** Creates the section; null without runs of ordered multicast. */
export function verdictSection(context: PageContext): HTMLElement | null {
  const { report } = context;
  // `mpcomm test` has its own verdict section.
  if (report.runs.length === 0 || report.testRun !== undefined) return null;
  return sectionElement(
    "verdict",
    "Verdict",
    h(
      "div",
      { class: "beside" },
      createVerdictTable(report.runs),
      h(
        "div",
        {},
        ...report.summary.map((sentence) => h("p", { class: "prose" }, sentence)),
        ...createFindings(context),
      ),
    ),
  );
}

/**
 * Lists the violations of all runs, with links to the diagram, and the properties that couldn't be
 * checked.
 */
function createFindings(context: PageContext): HTMLElement[] {
  const names = nameRuns(context.report.runs);
  return context.runs.flatMap((run, i) => {
    const items = run.report.verdicts.filter(isFinding)
      .map((verdict) => createFindingItem(context, run, i, verdict));
    if (items.length === 0) return [];
    return [h("h3", {}, names[i]!), h("ul", { class: "findings" }, ...items)];
  });
}

/**
 * Whether to list a verdict. Violations are always listed; an inconclusive verdict is listed only
 * if the property was required or is a standard property.
 */
function isFinding(verdict: ReportedVerdict): boolean {
  const { outcome, property } = verdict;
  const standardProperties: readonly string[] = REPORTED_PROPERTIES;
  return outcome === "violated" ||
    (outcome === "inconclusive" &&
      (isPropertyRequired(verdict) || standardProperties.includes(property)));
}

function createFindingItem(
  context: PageContext,
  run: LoadedRun,
  runIndex: number,
  verdict: ReportedVerdict,
): HTMLElement {
  const { property, outcome } = verdict;
  return h(
    "li",
    { "data-property": property },
    h("strong", {}, propertyTitle(property)),
    " ",
    createOutcomeMark(outcome, isPropertyRequired(verdict)),
    h("span", { class: "muted" }, ` (${describePropertyStatus(verdict)}): `),
    outcome === "violated"
      ? createWitness(context, run, runIndex, verdict)
      : h("span", {}, withFullStop(verdict.reason ?? "Unknown")),
  );
}

/** Shows the description of a violation, as a button if the report contains the event. */
function createWitness(
  { selection }: PageContext,
  run: LoadedRun,
  runIndex: number,
  verdict: ReportedVerdict,
): HTMLElement {
  const text = withFullStop(verdict.sentence ?? "Violated");
  const index = getEventIndex(run);
  const event = index === null ? NONE : findVerdictEvent(index, verdict);
  const showViolation = () => selection.select({ runIndex, event, reveal: true });
  return createWitnessLink(text, event === NONE ? undefined : showViolation);
}

function withFullStop(text: string): string {
  return text.endsWith(".") ? text : `${text}.`;
}
