/** Summarizes the findings of a comparison in a few sentences. */

import { findOrderTexts } from "../../base/order_texts.ts";
import { findOrderTraits } from "../../base/order_traits.ts";
import { formatInteger, formatList } from "../../base/plural.ts";
import { propertyTitle } from "../../base/property_title.ts";
import {
  formatRunTitle,
  permanentlyLost,
  promisedProperties,
  type PromisedProperty,
  type RunSummary,
} from "../../report/run_event.ts";

/**
 * Returns the summary sentences, possibly none. For interrupted runs, only violations are
 * mentioned.
 */
export function summarizeRuns(
  runs: readonly RunSummary[],
  interruptedRuns: ReadonlySet<RunSummary> = new Set(),
): string[] {
  const completeRuns = runs.filter((run) => !interruptedRuns.has(run));
  const comparableRuns = completeRuns.filter(({ peers, rounds }) => peers >= 2 && rounds > 0);
  const disorderedRuns = comparableRuns.filter(isDisordered);
  return [
    ...(runs.length > 0 && runs.every(isEmpty) ? [NOTHING_MULTICAST] : []),
    ...runs.flatMap(describeViolations),
    ...disorderedRuns.map(describeDisorder),
    ...comparableRuns.flatMap(describeIncompleteOrder),
    ...Map.groupBy(comparableRuns.filter(isOrdered), describeAllProcesses).values().flatMap(
      describeOrder,
    ),
    ...describeOrderingCost(comparableRuns.filter(({ overload }) => overload === undefined)),
  ];
}

/** Returns a summary that fits on a screen below the table, by merging the longest sentences. */
export function summarizeRunsBriefly(runs: readonly RunSummary[]): string[] {
  const unordered = runs.filter((run) => runs.length > 1 && run.properties.total === "violated");
  const regrouped = runs.filter((run) =>
    run.views !== undefined && run.rounds > 0 && isOrdered(run)
  );
  const describe = (group: readonly RunSummary[], outcome: string) =>
    group.length === 0 ? [] : [`With ${formatList(group.map(formatRunTitle))}, ${outcome}.`];
  return [
    ...[...unordered, ...regrouped].flatMap(describeViolations),
    ...describe(unordered, "the processes disagreed on the order of delivery"),
    ...describe(regrouped, "the final members delivered the same messages in the same order"),
    ...summarizeRuns(runs.filter((run) => !unordered.includes(run) && !regrouped.includes(run))),
  ];
}

const NOTHING_MULTICAST =
  "Nothing was multicast, so there was nothing to order, and no promise could be broken.";

/** Whether the run is known to have neither planned nor multicast any message. */
function isEmpty({ messages, messagesPerPeer, rounds, properties }: RunSummary): boolean {
  return messages === 0 && messagesPerPeer === 0 && rounds === 0 &&
    properties.integrity === "holds";
}

/** Returns the violated properties among those that the run was checked for. */
function violatedProperties(run: RunSummary): PromisedProperty[] {
  const { demanded = promisedProperties(run), properties } = run;
  return demanded.filter((property) => properties[property] === "violated");
}

function describeViolations(run: RunSummary): string[] {
  const violated = violatedProperties(run);
  if (violated.length === 0) return [];
  const kind = run.demanded === undefined ? "promised" : "checked";
  const subject = violated.length === 1 ? `a ${kind} property was` : `${kind} properties were`;
  const titles = formatList(violated.map(propertyTitle));
  return [`With ${formatRunTitle(run)}, ${subject} violated: ${titles}.`];
}

/**
 * Whether all processes are known to have delivered everything in one order. The last messages of a
 * crashed process may be lost.
 */
function isOrdered(run: RunSummary): boolean {
  const { roundsOutOfOrder, lost, rounds, messages, properties, views } = run;
  return roundsOutOfOrder === 0 && lost === 0 && (rounds === messages || views !== undefined) &&
    properties.agreement === "holds" && properties.total === "holds";
}

/** Whether the processes are known to have disagreed. */
function isDisordered({ roundsOutOfOrder }: RunSummary): boolean {
  return roundsOutOfOrder !== null && roundsOutOfOrder > 0;
}

function describeDisorder(run: RunSummary): string {
  const { rounds, roundsOutOfOrder } = run;
  const title = formatRunTitle(run);
  const roundsText = rounds === 1
    ? "the only round"
    : `${formatInteger(roundsOutOfOrder!)} of ${formatInteger(rounds)} rounds`;
  const reasons = [...describeShortfalls(run), ...explainDisorder(run)].join(", and ");
  return `${findOrderTexts(title)?.disorder?.opening ?? `With ${title}`}, ${
    describeComparedProcesses(run)
  } disagreed in ` +
    `${roundsText}${reasons === "" ? "" : `: ${reasons}`}.`;
}

/** Describes a run whose logs agree as far as they go, but lack deliveries. */
function describeIncompleteOrder(run: RunSummary): string[] {
  const shortfalls = describeShortfalls(run).join(", and ");
  if (run.roundsOutOfOrder !== 0 || run.properties.total !== "holds" || shortfalls === "") {
    return [];
  }
  return [`With ${formatRunTitle(run)}, ${SAME_ORDER}, but ${shortfalls}.`];
}

const SAME_ORDER = "what was delivered came in the same order everywhere";

function describeShortfalls(run: RunSummary): string[] {
  const { undelivered = 0 } = run;
  const lostCount = permanentlyLost(run) ?? 0;
  return [
    ...(lostCount > 0 ? [describeMissing(lostCount)] : []),
    ...(undelivered > 0 ? [describePending(undelivered)] : []),
  ];
}

function describeMissing(lostCount: number): string {
  return lostCount === 1
    ? "1 delivery is missing"
    : `${formatInteger(lostCount)} deliveries are missing`;
}

function describePending(undeliveredCount: number): string {
  return `${
    undeliveredCount === 1 ? "1 delivery was" : `${formatInteger(undeliveredCount)} deliveries were`
  } still ` +
    "due when the run ended";
}

/**
 * Explains why the processes disagreed although the order's promised properties hold. Returns an
 * empty list if a promised property is violated, or if the reason is unknown.
 */
function explainDisorder(run: RunSummary): string[] {
  const { order, properties, lost } = run;
  if (properties.total === "holds" && lost !== null && lost > 0) return [SAME_ORDER];
  if (promisedProperties(run).some((property) => properties[property] === "violated")) return [];
  const cause = findOrderTexts(order)?.disorder?.cause;
  if (cause === undefined) return [];
  const isAnswerEarly = findOrderTraits(order)?.isReliable && properties.causal === "violated";
  return [isAnswerEarly ? `${cause}, and an answer even came before its question` : cause];
}

/** Returns one sentence for all runs of the same size that delivered in a total order. */
function describeOrder(runs: readonly RunSummary[]): string[] {
  const [first] = runs;
  if (first === undefined) return [];
  const allProcesses = describeAllProcesses(first);
  const roundCounts = new Set(runs.map((run) => run.rounds));
  const orders = formatList(runs.map(formatRunTitle));
  if (roundCounts.size === 1 && first.rounds === 1) {
    return [`With ${orders}, ${allProcesses} delivered the only message.`];
  }
  const messagesText = roundCounts.size === 1
    ? `the same ${formatInteger(first.rounds)} messages`
    : "the same messages";
  return [`With ${orders}, ${allProcesses} delivered ${messagesText} in the same order.`];
}

/** Compares the latency of the totally ordered runs with that of a run without total order. */
function describeOrderingCost(runs: readonly RunSummary[]): string[] {
  const baseline = runs.find((run) => isDisordered(run) && run.latencyMs !== null);
  if (baseline === undefined) return [];
  const slowerRuns = runs.filter((run) =>
    isOrdered(run) && run.latencyMs !== null && run.latencyMs.p50 > baseline.latencyMs!.p50
  );
  if (slowerRuns.length === 0) return [];
  const describeLatency = (run: RunSummary) =>
    `${formatMs(run.latencyMs!.p50)} with ${formatRunTitle(run)}`;
  const reasons = new Set(
    slowerRuns.flatMap(({ order }) => findOrderTexts(order)?.latencyCause ?? []),
  );
  const latencies = formatList(slowerRuns.map(describeLatency));
  // Without a total order, a sender's own delivery involves no network, so it is no baseline.
  const cost = baseline.latencyOf === "last-delivery"
    ? `median latency was ${latencies}, and ${describeLatency(baseline)}`
    : `a sender's median wait to deliver its own message was ${latencies}`;
  return [
    [`That is the price of order: ${cost}.`, ...reasons].join(" "),
    ...[...slowerRuns, baseline].flatMap(describeLatencyCoverage),
  ];
}

/** Says how many messages the latency is based on, unless it is based on all of them. */
function describeLatencyCoverage(run: RunSummary): string[] {
  const { messages, latencyMessages, latencyOf } = run;
  if (latencyMessages === undefined || messages === null) return [];
  const receivers = latencyOf === "last-delivery" ? "everybody" : "their senders";
  return [
    `For ${formatRunTitle(run)}, this counts only the ${formatInteger(latencyMessages)} of ${
      formatInteger(messages)
    } ` +
    `messages that ${receivers} delivered.`,
  ];
}

function describeComparedProcesses({ peers, views }: RunSummary): string {
  if (views !== undefined) return `those ${IN_GROUP_AT_END}`;
  return peers === 2 ? "the two processes" : `the ${peers} processes`;
}

function describeAllProcesses({ peers, views }: RunSummary): string {
  if (views !== undefined) return `all ${IN_GROUP_AT_END}`;
  return peers === 2 ? "both processes" : `all ${peers} processes`;
}

/** If the membership changed, only these processes can be compared. */
const IN_GROUP_AT_END = "who were in the group at the end";

/** Formats a duration, with one decimal place below 10 ms. */
function formatMs(ms: number): string {
  return `${ms < 10 ? ms.toFixed(1) : formatInteger(Math.round(ms))} ms`;
}
