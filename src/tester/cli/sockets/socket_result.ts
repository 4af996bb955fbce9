/** Checks a run of socket programs, and prepares what the terminal and the report say about it. */

import { formatSeconds } from "../../../base/format_seconds.ts";
import { indicesWhere } from "../../../base/indices.ts";
import { formatInteger, plural } from "../../../base/plural.ts";
import { isScriptCheck } from "../../../base/property_title.ts";
import { sum } from "../../../base/sum.ts";
import { escapeControls, nameList } from "../../../cli/quote.ts";
import { describeSelection } from "../../../multicast/checkers/check_entries.ts";
import type { Property, Witness } from "../../../multicast/checkers/verdict.ts";
import type { CheckedDeliveries } from "../../checkers/multicast.ts";
import { checkSocketRun } from "../../checkers/sockets/check_sockets.ts";
import {
  compareLogs,
  entryTime,
  type LoggedRun,
  quoteFirstEntry,
  readLogs,
  type SocketClaims,
} from "../../checkers/sockets/host_logs.ts";
import { joinHints, listUnknownAddresses } from "../../checkers/sockets/socket_advice.ts";
import type { Finding } from "../../history/run_history.ts";
import type { SocketRunResult, SocketRunSettings } from "../../host/sockets/socket_run_host.ts";
import type { StderrExcerpt } from "../../host/transcript.ts";
import {
  describeFaultCounts,
  describeLateness,
  type TestRunStats,
} from "../../report/run_summary.ts";
import type { CheckedRun, RunWarning } from "../checked_run.ts";
import { comparesLogs, DEFAULTS, formatFlags, hasScenario } from "../test_options.ts";
import { withFullStop } from "../test_output.ts";
import { hasRandomFaults, type SeededTest } from "../test_settings.ts";

/** However short `--settle` is, a stall lasts at least this long, plus `STALL_DELAYS` link delays. */
const MIN_STALL_MS = 1000;
const STALL_DELAYS = 10;

/** How many entries of each log are kept for the diagram, besides those of the violation. */
const MAX_LOG_LINES = 50_000;

const RANDOM_GOSSIP_ADVICE =
  "If the peers draw their own random words, use --assignment random-gossip";

const ENDINGS: Readonly<Record<LoggedRun["ending"], string>> = {
  exited: "when the programs had exited",
  role: "when the role that ends it had exited",
  deliveries: "when the running programs' logs had enough entries",
  script: "when the script was over",
  violation: "at a violation that nothing could undo",
  error: "because of an error",
  timeLimit: "at its time limit",
};

/** Sentences by what they are about. Those that don't apply are falsy. */
type Caveats = Readonly<Record<string, string | false | null | undefined>>;

export function toCheckedRun(
  test: SeededTest,
  settings: SocketRunSettings,
  result: SocketRunResult,
): CheckedRun {
  const run = readLogs(result, socketClaims(test, settings));
  const comparison = compareLogs(run);
  const { verdict, findings, reason, problem } = checkSocketRun(run, comparison);
  const witness = comparison.checkResult.verdicts[reason?.property as Property]?.witness ?? null;
  return {
    test,
    verdict,
    findings,
    reason: test.assignment === "gossip" && reason?.outcome === "inconclusive"
      ? { ...reason, advice: joinHints([reason.advice, RANDOM_GOSSIP_ADVICE]) }
      : reason,
    record: { ...result.record, isPlanInjected: true },
    names: result.hosts.map(({ name }) => name),
    transcript: settings.network.keepsFlights
      ? withLogLines(result.transcript, run, witness)
      : result.transcript,
    stderrExcerpt: findStderr(run, problem?.host) ?? result.stderrExcerpt ??
      findHangingStderr(run, reason),
    warnings: toWarnings({
      ...describeRunCaveats(run),
      ...describeVerdictCaveats(run, comparison, findings, reason),
    }),
    eventFields: eventFields(run),
    describeStats: (stats) => describeStats(run, stats),
    checkDeliveries: () =>
      run.claims.comparesLogs && run.logs.some(({ entries }) => entries.length > 0)
        ? comparison
        : null,
  };
}

function socketClaims(test: SeededTest, settings: SocketRunSettings): SocketClaims {
  const { order = DEFAULTS.order, uniform, pattern, deliveries = null } = test;
  const { settleMs, delayMs } = settings;
  const stallMs = Math.max(settleMs, MIN_STALL_MS + STALL_DELAYS * delayMs);
  const relays = indicesWhere(settings.scenario.hosts, ({ isRelay }) => isRelay);
  return {
    comparesLogs: comparesLogs(test),
    isEndless: test.endless,
    order,
    uniform,
    pattern,
    deliveries,
    stallMs,
    relays,
    delaysMs: isTimedByScenario(settings.scenario)
      ? null
      : settings.network.links.map((links) => links.map(({ delayMs }) => delayMs)),
    hasRandomFaults: hasRandomFaults(test),
    givesCredit: hasScenario(test),
    unchecked: settings.scenario.unchecked,
  };
}

/** A scenario that types at the programs, or gives them one host, decides what is concurrent. */
function isTimedByScenario({ roles, script }: SocketRunSettings["scenario"]): boolean {
  return script.some(({ kind }) => kind === "type") ||
    roles.some(({ log, input, guestOf }) => log !== null && (input.length > 0 || guestOf));
}

/** Adds the entries whose times are known to a transcript. */
function withLogLines(
  transcript: CheckedRun["transcript"],
  run: LoggedRun,
  witness: Witness | null,
): CheckedRun["transcript"] {
  const logLines = run.logs.flatMap(({ entries }, node) => {
    const witnessPositions = new Set(
      witness?.positions.filter((_, i) => witness.processes[i] === node),
    );
    return entries.flatMap(({ text }, position) => {
      const at = entryTime(run, node, position);
      const isWitness = witnessPositions.has(position);
      return at !== null && (isWitness || position < MAX_LOG_LINES)
        ? { node, at, text: escapeControls(text), isWitness }
        : [];
    });
  });
  const hasAllLines = run.logs.every(({ entries }) => entries.length <= MAX_LOG_LINES);
  return { ...transcript, logLines, isComplete: transcript.isComplete && hasAllLines };
}

function findStderr({ hosts }: LoggedRun, node: number | undefined): StderrExcerpt | null {
  if (node === undefined || hosts[node]!.stderrTail.length === 0) return null;
  return { node, isException: false, lines: hosts[node]!.stderrTail };
}

/** Returns the end of a hanging program's stderr, preferably of one that the verdict names. */
function findHangingStderr(run: LoggedRun, reason: Finding | null): StderrExcerpt | null {
  const { ending, hosts, logs } = run;
  if (reason === null || !["timeLimit", "role", "script"].includes(ending)) return null;
  const node = [...reason.witness?.nodes.toReversed() ?? [], ...logs.keys()]
    .find((host) => hosts[host]!.end === "running" && hosts[host]!.stderrTail.length > 0);
  return findStderr(run, node);
}

function toWarnings(caveats: Caveats): RunWarning[] {
  return Object.entries(caveats).flatMap(([property, sentence]) =>
    sentence ? { property, sentence, text: escapeControls(withFullStop(sentence)) } : []
  );
}

/** Says how the run differed from the one that was asked for. */
function describeRunCaveats(run: LoggedRun): Caveats {
  const { record, network, hosts, notes, ending, claims } = run;
  const logAddresses = hosts.flatMap(({ address, log }) => log === null ? [] : address);
  const unknownAddresses = listUnknownAddresses(run);
  const { kernelDrops, queueDrops, latePackets } = network.overload;
  const dropped = kernelDrops + queueDrops;
  const bufferDrops = sum(network.receiveBufferDrops);
  // Other logs are always killed while they are open.
  const needsWholeLogs = claims.comparesLogs && !claims.isEndless;
  const logWarnings = needsWholeLogs ? hosts.flatMap(({ log }) => log?.warning ?? []) : [];
  const otherLogs = logWarnings.length > 1 ? ` (${logWarnings.length} logs have warnings)` : "";
  return {
    faults: ending !== "error" && record.plan.cuts.length > 0 && record.traffic.cut === 0 &&
      "no packet met a cut: if the programs send at other times, move --cut, or with --faults, " +
        "set --time to how long they run",
    delay: new Set(logAddresses).size < logAddresses.length &&
      "programs that share a host ran without delay or loss, so even one without ordering may pass",
    addresses: unknownAddresses && `no host has the address ${unknownAddresses}`,
    overload: dropped + latePackets > 0 &&
      `this machine couldn't keep up: it dropped ${plural(dropped, "packet")}, and forwarded ` +
        `${formatInteger(latePackets)} much too late`,
    buffers: bufferDrops > 0 &&
      `the programs' full receive buffers dropped ${plural(bufferDrops, "datagram")}`,
    capture: network.hitCaptureLimit && "--out: the capture reached its size limit, and ends early",
    packets: network.hitFlightLimit &&
      `only the first ${plural(network.flights.length, "packet")} are shown`,
    logs: logWarnings.length > 0 && logWarnings[0] + otherLogs,
    folder: notes.join(". "),
  };
}

/** Says what the verdict's own sentence leaves out. */
function describeVerdictCaveats(
  run: LoggedRun,
  { checkResult: { verdicts } }: CheckedDeliveries,
  findings: readonly Finding[],
  reason: Finding | null,
): Caveats {
  const { stderrExcerpt, hosts, logs, ending } = run;
  const integrity = findings.find(({ property }) => property === "integrity");
  const count = findings.find(({ property }) => property === "deliveries");
  const otherViolation = findings.find((finding) =>
    finding !== reason && finding.isPromised && finding.outcome === "violated" &&
    !isScriptCheck(finding.property)
  );
  const order = verdicts.total.outcome === "holds" ? ", all in the same order" : "";
  return {
    integrity: integrity?.isPromised === false &&
      `duplicates weren't ruled out: ${integrity.sentence}`,
    deliveries: count?.isPromised === false && count.sentence,
    // After a program has failed, the tables that show these two aren't printed.
    violation: ending === "error" && otherViolation && `in addition, ${otherViolation.sentence}`,
    entries: ending === "error" && run.claims.comparesLogs &&
      `log entries when a program failed: ${formatEntryCounts(logs)}${order}`,
    exception: reason === null && stderrExcerpt?.isException &&
      `${hosts[stderrExcerpt.node]!.name} wrote an exception to stderr; --trace shows it`,
  };
}

function describeStats(run: LoggedRun, stats: TestRunStats): string[] {
  const { logs, record, ending, claims } = run;
  const packetCounts = Object.entries(stats.messageTypes)
    .map(([protocol, count]) => `${formatInteger(count)} ${protocol.toUpperCase()}`);
  const firstEntry = quoteFirstEntry(run);
  const example = firstEntry === null ? "" : `; the first is ${firstEntry}`;
  const runSentences = [
    `The run ended after ${formatSeconds(record.endedAt, 1)}, ${ENDINGS[ending]}.`,
    `Packets between hosts: ${packetCounts.join(", ") || "none"}${describeFaultCounts(stats)}.`,
    ...describeLateness(stats),
    ...describeFaults(run),
  ];
  const unchecked = escapeControls(`Not checked: ${listUnchecked(run).join("; ")}.`);
  if (!claims.comparesLogs) return [...runSentences, unchecked];
  return [
    ...runSentences,
    `Log entries: ${formatEntryCounts(logs)}${example}.`,
    ...claims.pattern === undefined ? [] : [`${describeSelection(logs)}.`],
    unchecked,
  ];
}

function describeFaults({ record, missedFaults }: LoggedRun): string[] {
  const injected = formatFlags(record.plan).join(" ");
  const missed = formatFlags(missedFaults).join(" ");
  return [
    ...injected === "" ? [] : [`Faults: ${injected}.`],
    ...missed === "" ? [] : [`Faults that came too late: ${missed}.`],
  ];
}

function formatEntryCounts(logs: LoggedRun["logs"]): string {
  return logs.map(({ name, entries }) => `${formatInteger(entries.length)} at ${name}`).join(", ");
}

function listUnchecked({ hosts, claims }: LoggedRun): readonly string[] {
  const { pattern, deliveries, uniform, unchecked } = claims;
  if (!claims.comparesLogs) {
    return unchecked.length > 0 ? unchecked : ["whatever the script has no check for"];
  }
  const crashed = hosts.filter(({ end, log }) => end === "crashed" && log !== null).map((
    { name },
  ) => name);
  return [
    ...unchecked,
    "validity and causal order (logs don't show multicasts)",
    !pattern?.hasMessageIds && "FIFO order (needs sender and seq in --pattern)",
    claims.isEndless && "messages that all logs lack",
    deliveries === null && !claims.isEndless && "messages that all logs lack (needs --deliveries)",
    !uniform && crashed.length > 0 &&
    `entries that only the crashed ${nameList(crashed)} logged (needs --uniform)`,
  ].filter((text) => text !== false);
}

function eventFields(run: LoggedRun): Readonly<Record<string, unknown>> {
  const { ending, hosts, logs, network } = run;
  return {
    ending,
    hosts: hosts.map(({ name, address, end }, host) => ({
      name,
      address,
      state: end,
      entries: logs[host]?.entries.length ?? null,
      sent: network.hosts[host]!.sent,
      received: network.hosts[host]!.received,
    })),
    faults: { injected: formatFlags(run.record.plan), missed: formatFlags(run.missedFaults) },
    overload: network.overload,
    unchecked: listUnchecked(run),
  };
}
