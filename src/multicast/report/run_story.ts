/**
 * A comparison's findings, in a few sentences.
 *
 * @module
 */

import { formatInteger } from "../../core/protocol/plural.ts";
import {
  lostForGood,
  type PromisedProperty,
  promisesOf,
  type RunEvent,
  runTitle,
} from "../../report/run_event.ts";

/** Sentences for people; none if there is nothing to say. For runs that were `cutShort` they
 * mention broken promises, but don't treat them as whole. */
export function tellRuns(
  runs: readonly RunEvent[],
  cutShort: ReadonlySet<RunEvent> = new Set(),
): string[] {
  const whole = runs.filter((run) => !cutShort.has(run));
  const told = whole.filter(({ peers, rounds }) => peers >= 2 && rounds > 0);
  const disordered = told.filter(isDisordered);
  return [
    ...(runs.length > 0 && runs.every(isEmpty) ? [NOTHING] : []),
    ...runs.flatMap(tellBroken),
    ...disordered.map(tellDisorder),
    ...Map.groupBy(told.filter(isOrdered), everybodyOf).values().flatMap(tellOrder),
    ...tellCost(told),
  ];
}

const NOTHING =
  "Nothing was multicast, so there was nothing to order, and no promise could be broken.";

/** Is it known that nothing was multicast, and nothing meant to be? */
function isEmpty({ messages, messagesPerPeer, rounds, properties }: RunEvent): boolean {
  return messages === 0 && messagesPerPeer === 0 && rounds === 0 &&
    properties.integrity === "holds";
}

/** Violated properties it was judged by. */
function brokenOf(run: RunEvent): PromisedProperty[] {
  const { demanded = promisesOf(run), properties } = run;
  return demanded.filter((property) => properties[property] === "violated");
}

function tellBroken(run: RunEvent): string[] {
  const broken = brokenOf(run);
  if (broken.length === 0) return [];
  const kind = run.demanded === undefined ? "promised" : "checked";
  const what = broken.length === 1 ? `a ${kind} property was` : `${kind} properties were`;
  return [`With ${runTitle(run)}, ${what} violated: ${list(broken)}.`];
}

/** Is it known that all delivered everything in one order? The last messages of a process that crashed
 * may be lost with it. */
function isOrdered(run: RunEvent): boolean {
  const { roundsOutOfOrder, lost, rounds, messages, properties, views } = run;
  return roundsOutOfOrder === 0 && lost === 0 && (rounds === messages || views !== undefined) &&
    properties.agreement === "holds" && properties.total === "holds";
}

/** Is it known that processes disagreed? */
function isDisordered({ roundsOutOfOrder }: RunEvent): boolean {
  return roundsOutOfOrder !== null && roundsOutOfOrder > 0;
}

function tellDisorder(run: RunEvent): string {
  const { rounds, roundsOutOfOrder, undelivered = 0 } = run;
  const title = runTitle(run);
  const where = rounds === 1
    ? "the only round"
    : `${formatInteger(roundsOutOfOrder!)} of ${formatInteger(rounds)} rounds`;
  const forGood = lostForGood(run) ?? 0;
  const came = [
    ...(forGood > 0 ? [never(forGood)] : []),
    ...(undelivered > 0 ? [notYet(undelivered)] : []),
  ];
  const why = [...came, ...explain(run)].join(", and ");
  return `${NAMES.get(title) ?? `With ${title}`}, ${theProcesses(run)} disagreed in ` +
    `${where}${why === "" ? "" : `: ${why}`}.`;
}

function never(lost: number): string {
  return lost === 1 ? "1 delivery is missing" : `${formatInteger(lost)} deliveries are missing`;
}

function notYet(undelivered: number): string {
  return `${
    undelivered === 1 ? "1 delivery was" : `${formatInteger(undelivered)} deliveries were`
  } still ` +
    "due when the run ended";
}

/** Why processes disagreed although the order kept its promises; nothing if it didn't, or if the
 * reason is unknown. */
function explain(run: RunEvent): string[] {
  const { order, properties, lost } = run;
  if (properties.total === "holds" && lost !== null && lost > 0) {
    return ["what was delivered came in the same order everywhere"];
  }
  if (promisesOf(run).some((property) => properties[property] === "violated")) return [];
  switch (order) {
    case "none":
      return ["each process delivered the messages in its own order"];
    case "fifo":
      return [
        "each sender's messages came in order, but messages from different senders didn't" +
        (properties.causal === "violated" ? ", and an answer even came before its question" : ""),
      ];
    case "causal":
      return [
        "messages came after everything that they may depend on, but those that don't depend on each " +
        "other came in any order",
      ];
    default:
      return [];
  }
}

/** How a sentence about an order starts. */
const NAMES: ReadonlyMap<string, string> = new Map([
  ["none", "Without coordination (none)"],
  ["fifo", "With fifo"],
  ["causal", "With vector clocks (causal)"],
]);

/** One sentence for all runs of equally many processes that gave one order. */
function tellOrder(runs: readonly RunEvent[]): string[] {
  const [first] = runs;
  if (first === undefined) return [];
  const everybody = everybodyOf(first);
  const rounds = new Set(runs.map((run) => run.rounds));
  const orders = list(runs.map(runTitle));
  if (rounds.size === 1 && first.rounds === 1) {
    return [`With ${orders}, ${everybody} delivered the only message.`];
  }
  const messages = rounds.size === 1
    ? `the same ${formatInteger(first.rounds)} messages`
    : "the same messages";
  return [`With ${orders}, ${everybody} delivered ${messages} in the same order.`];
}

/** What total order cost, compared with an order without it. */
function tellCost(runs: readonly RunEvent[]): string[] {
  const before = runs.find((run) => isDisordered(run) && run.latencyMs !== null);
  if (before === undefined) return [];
  const dearer = runs.filter((run) =>
    isOrdered(run) && run.latencyMs !== null && run.latencyMs.p50 > before.latencyMs!.p50
  );
  if (dearer.length === 0) return [];
  const each = (run: RunEvent) => `${milliseconds(run.latencyMs!.p50)} with ${runTitle(run)}`;
  const reasons = new Set(dearer.flatMap(({ order }) => PRICES.get(order) ?? []));
  return [
    `That is the price of order: median latency was ${list(dearer.map(each))}, and ` +
    `${each(before)}.${[...reasons].map((reason) => ` ${reason}`).join("")}`,
    ...[...dearer, before].flatMap(tellLeftOut),
  ];
}

/** How many messages a latency covers, if not all have one. */
function tellLeftOut(run: RunEvent): string[] {
  const { messages, latencyMessages, latencyOf } = run;
  if (latencyMessages === undefined || messages === null) return [];
  const whose = latencyOf === "last-delivery" ? "everybody" : "their senders";
  return [
    `For ${runTitle(run)}, this counts only the ${formatInteger(latencyMessages)} of ${
      formatInteger(messages)
    } ` +
    `messages that ${whose} delivered.`,
  ];
}

/** What an order waits for. */
const PRICES: ReadonlyMap<string, string> = new Map([
  [
    "lamport",
    "lamport waits until no earlier message can arrive, and until everybody is known to have the " +
    "message.",
  ],
  ["sequencer", "sequencer waits for the decision of one process on every message."],
]);

function theProcesses({ peers, views }: RunEvent): string {
  if (views !== undefined) return `those ${AT_THE_END}`;
  return peers === 2 ? "the two processes" : `the ${peers} processes`;
}

function everybodyOf({ peers, views }: RunEvent): string {
  if (views !== undefined) return `all ${AT_THE_END}`;
  return peers === 2 ? "both processes" : `all ${peers} processes`;
}

/** If members came and went, only these can be compared. */
const AT_THE_END = "who were in the group at the end";

/** `a`, `a and b`, `a, b and c`. */
function list(words: readonly string[]): string {
  if (words.length < 2) return words.join("");
  return `${words.slice(0, -1).join(", ")} and ${words.at(-1)}`;
}

/** With tenths if it is short. */
function milliseconds(ms: number): string {
  return `${ms < 10 ? ms.toFixed(1) : formatInteger(Math.round(ms))} ms`;
}
