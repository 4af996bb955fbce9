/** A table that compares runs, with a column for each order. */

import { findOrderTraits } from "../base/order_traits.ts";
import { formatInteger } from "../base/plural.ts";
import { propertyTitle } from "../base/property_title.ts";
import { formatTable } from "../text/table.ts";
import { describeOverload } from "./overload_text.ts";
import { describeBottleneck, formatPathCells, PATH_COLUMNS } from "./path_text.ts";
import {
  formatRunTitle,
  isDisorderTolerated,
  mayBePending,
  permanentlyLost,
  PROMISED_PROPERTIES,
  promisedProperties,
  type RunSummary,
} from "./run_event.ts";
import { describeViews } from "./view_text.ts";

/** Functions that highlight text without changing its width. */
export interface TableStyles {
  readonly bold: (text: string) => string;
  readonly dim: (text: string) => string;
  readonly red: (text: string) => string;
  readonly green: (text: string) => string;
}

/**
 * Formats the table. An asterisk marks the properties that an order promises or, if they differ,
 * the properties that the run was required to have.
 *
 * @param maxWidth Columns that don't fit continue in a second table below.
 */
export function formatRuns(
  runs: readonly RunSummary[],
  styles: TableStyles,
  maxWidth = Infinity,
): string {
  const row = (name: string, cell: (run: RunSummary) => string) => [name, ...runs.map(cell)];
  const hasViews = runs.some(({ views }) => views !== undefined);
  const properties = PROMISED_PROPERTIES.filter((property) =>
    runs.some((run) => run.properties[property] !== undefined)
  );
  const rows = [
    row("rounds", (run) => formatInteger(run.rounds)),
    row(
      "rounds out of order",
      (run) => highlightCount(run.roundsOutOfOrder, styles, isDisorderTolerated(run)),
    ),
    row("lost", (run) => highlightCount(permanentlyLost(run), styles, mayBePending(run))),
    ...(runs.some(({ undelivered }) => undelivered !== undefined)
      ? [row("still undelivered", ({ undelivered = 0 }) => formatInteger(undelivered))]
      : []),
    row("duplicated", (run) => highlightCount(run.duplicated, styles)),
    ...properties.map((property) =>
      row(propertyTitle(property), (run) => {
        const outcome = run.properties[property];
        if (outcome === undefined) return "-";
        const isRequired = (run.demanded ?? promisedProperties(run)).includes(property);
        const text = `${isRequired ? "* " : ""}${outcome}`;
        if (outcome === "holds") return isRequired ? styles.green(text) : text;
        if (outcome === "violated") {
          return isRequired ? styles.bold(styles.red(text)) : styles.red(text);
        }
        return styles.dim(text);
      })
    ),
  ];
  if (runs.some(({ latencyOf }) => latencyOf === "last-delivery")) {
    rows.push(row("latency p50", (run) => formatMs(run.latencyMs?.p50)));
    rows.push(row("latency p99", (run) => formatMs(run.latencyMs?.p99)));
  }
  rows.push(row("own delivery p50", (run) => formatPreciseMs(run.ownLatencyMs?.p50)));
  rows.push(row("own delivery p99", (run) => formatPreciseMs(run.ownLatencyMs?.p99)));
  if (hasViews) {
    const formatViewDuration =
      (key: "longestStandstillMs" | "longestWaitMs") => (run: RunSummary) =>
        formatMs(run.views?.[key] ?? undefined);
    rows.push(row("longest stall", formatViewDuration("longestStandstillMs")));
    rows.push(row("longest wait for a view", formatViewDuration("longestWaitMs")));
  }
  if (runs.some(({ datagrams }) => datagrams !== null)) {
    rows.push(row("datagrams per message", (run) => formatPerMessage(run.datagrams, run, 1)));
    rows.push(row("bytes per message", (run) => formatPerMessage(run.bytes, run, 0)));
  }
  if (runs.some(({ deliveredPerSecond }) => deliveredPerSecond !== undefined)) {
    rows.push(row("delivered per second", (run) => formatPerSecond(run.deliveredPerSecond)));
  }
  const table = formatTable(["", ...runs.map(formatRunTitle)], rows, {
    alignRight: runs.map((_, i) => i + 1),
    styleHeader: (text) => styles.bold(text),
    maxWidth,
  });
  const unknownNote = runs.some(({ log }) => log === "none")
    ? "; a dash means unknown without logs"
    : "";
  const asteriskNote = runs.some(({ demanded }) => demanded !== undefined)
    ? "* checked"
    : "* promised by the order";
  const legend = `${asteriskNote}; latency ${describeLatency(runs)}${
    describeUncounted(runs)
  }${unknownNote}`;
  const notes = [
    describeSequencer,
    describeViews,
    describeBottleneck,
    describeOverflow,
    describeClockJump,
  ]
    .flatMap((describe) => runs.flatMap(describe));
  return [
    table,
    styles.dim(legend),
    ...describeOverload(runs).map((text) => styles.bold(text)),
    ...formatPaths(runs, styles, maxWidth),
    ...notes,
  ].join("\n");
}

/** The maximum number of paths in the table, which is enough for four processes. */
const MAX_PATHS_SHOWN = 12;

/**
 * Formats the paths if the delivery rate was measured in exactly one run. In a comparison of
 * several runs, the paths would be a distraction.
 */
function formatPaths(runs: readonly RunSummary[], styles: TableStyles, maxWidth: number): string[] {
  const [run, secondRun] = runs.filter(({ paths, deliveredPerSecond }) =>
    paths !== undefined && deliveredPerSecond !== undefined
  );
  if (run === undefined || secondRun !== undefined) return [];
  const paths = run.paths!;
  const rows = paths.slice(0, MAX_PATHS_SHOWN).map((path) => [
    `${path.from} → ${path.to}`,
    ...formatPathCells(path),
  ]);
  const table = formatTable([formatRunTitle(run), ...PATH_COLUMNS], rows, {
    alignRight: [2, 3, 4, 5],
    styleHeader: (text) => styles.bold(text),
    maxWidth,
  });
  const omittedCount = paths.length - rows.length;
  const omittedNote = omittedCount > 0
    ? [styles.dim(`${omittedCount} more with --json and --report`)]
    : [];
  return ["", table, ...omittedNote, ""];
}

function describeLatency(runs: readonly RunSummary[]): string {
  return runs.every((run) => run.latencyOf === "last-delivery")
    ? "from multicast to the last process's delivery"
    : "from multicast to the sender's own delivery (clocks on different machines are not compared)";
}

/**
 * Explains deliveries that were lost because the machine was too busy. This only matters with the
 * order `none`, because the other orders retransmit.
 */
export function describeOverflow(run: RunSummary): string[] {
  const { order, overflowed } = run;
  const isBestEffort = findOrderTraits(order)?.isReliable === false;
  if (!isBestEffort || overflowed === undefined || permanentlyLost(run) === 0) return [];
  const droppedText = overflowed === 1
    ? "1 datagram was"
    : `${formatInteger(overflowed)} datagrams were`;
  return [
    `${
      formatRunTitle(run)
    }: the machine was too busy: ${droppedText} dropped on arrival, because the ` +
    "processes couldn't read fast enough. Use fewer processes, or a longer --interval.",
  ];
}

/** Names the sequencer, if the user asked for its placement. */
export function describeSequencer(run: RunSummary): string[] {
  if (run.sequencer === undefined) return [];
  const { process, name, region } = run.sequencer;
  const when = run.views === undefined ? "" : "in the last view, ";
  const where = region === null ? "" : ` in ${region}`;
  return [
    `${formatRunTitle(run)}: ${when}process ${process} (${name})${where} ordered the messages.`,
  ];
}

/** Warns that a clock jumped during the run, if one did. */
export function describeClockJump(run: RunSummary): string[] {
  const { clockJumpMs } = run;
  if (clockJumpMs === undefined) return [];
  const jumpText = clockJumpMs < 1000
    ? "less than 1 s"
    : `${formatInteger(Math.round(clockJumpMs / 1000))} s`;
  return [
    `${
      formatRunTitle(run)
    }: a machine's clock jumped by ${jumpText}, because it was set or the machine slept. ` +
    "Latencies measured then may be wrong by as much.",
  ];
}

/** Describes how many messages have a latency, if some weren't delivered everywhere. */
function describeUncounted(runs: readonly RunSummary[]): string {
  const parts = runs.flatMap((run) => {
    const { latencyMessages, messages } = run;
    if (latencyMessages === undefined || messages === null) return [];
    return [
      `${formatInteger(latencyMessages)} of ${formatInteger(messages)} with ${formatRunTitle(run)}`,
    ];
  });
  return parts.length === 0 ? "" : `, counting only delivered messages: ${parts.join(", ")}`;
}

/**
 * Highlights a non-zero count, unless `isAllowed` is true. Returns a dash if the count is unknown.
 */
function highlightCount(count: number | null, styles: TableStyles, isAllowed = false): string {
  if (count === null) return "-";
  return count === 0 || isAllowed ? formatInteger(count) : styles.red(formatInteger(count));
}

function formatMs(ms: number | undefined): string {
  return ms === undefined ? "-" : `${ms.toFixed(1)} ms`;
}

/** Shows more digits below 1 ms, because a tenth of a millisecond matters on a local network. */
function formatPreciseMs(ms: number | undefined): string {
  return ms === undefined || ms >= 1 ? formatMs(ms) : `${ms.toFixed(3)} ms`;
}

/** Formats the average cost per message. */
function formatPerMessage(total: number | null, { messages }: RunSummary, digits: number): string {
  if (total === null || messages === null || messages === 0) return "-";
  const cost = total / messages;
  return cost < 1 ? cost.toPrecision(2) : cost.toFixed(digits);
}

function formatPerSecond(rate: number | null | undefined): string {
  return rate === undefined || rate === null ? "-" : formatInteger(Math.round(rate));
}
