/** Builds a report from the checked runs of ordered multicast. */

import { plural } from "../../base/plural.ts";
import { nameList } from "../../cli/quote.ts";
import { formatMillis } from "../../report/model/event_text.ts";
import { capitalize, describeRunSize } from "../../report/model/formats.ts";
import { describeViewChangeCosts } from "../../report/model/view_change_text.ts";
import { describeOverload } from "../../report/overload_text.ts";
import { describeBottleneck } from "../../report/path_text.ts";
import {
  createReportData,
  type MulticastRunReport,
  type Provenance,
  type ReportData,
  type ReportedProcess,
  type ReportedVerdict,
  type ViolatingDelivery,
} from "../../report/report_data.ts";
import { formatRunTitle, REPORTED_PROPERTIES, type RunSummary } from "../../report/run_event.ts";
import { describeClockJump, describeOverflow, describeSequencer } from "../../report/run_table.ts";
import { describeViews } from "../../report/view_text.ts";
import { promised } from "../checkers/check_run.ts";
import type { Witness } from "../checkers/verdict.ts";
import { withCommonLowerBound } from "../report/latency_report.ts";
import { buildOrderReport, type OrderSource } from "../report/order_report.ts";
import { summarizeRuns } from "../report/run_summary.ts";
import { INTERRUPTED_PROBLEM, isCutShortProblem } from "./cut_short.ts";
import { explainMessageId } from "./message_notation.ts";
import type { RunResult } from "./summarize_run.ts";

/** The maximum number of processes named in one sentence. */
const MAX_NAMED_PROCESSES = 5;
/** Timestamps from one machine never differ by more than this. */
const CLOCK_TOLERANCE_MS = 1;

/** A run with its check results and everything else that a report shows about it. */
export interface ReportableRun extends Omit<OrderSource, "verdicts"> {
  readonly checkResult: RunResult;
}

/**
 * Builds a run's section of a report. The section is small, so the run's memory can be freed
 * afterwards.
 */
export function buildRunReport(run: ReportableRun): Promise<MulticastRunReport> {
  return buildOrderReport({ ...run, verdicts: reportedVerdicts(run.summary, run.checkResult) });
}

/**
 * Combines runs into one report. `isPlanned` is true if the intended number of messages is known.
 *
 * @param linksOrigin The source of the link delays; null if they aren't known.
 */
export function buildMulticastReport(
  runs: readonly MulticastRunReport[],
  provenance: Provenance,
  linksOrigin: string | null = null,
  { isPlanned = true }: { readonly isPlanned?: boolean } = {},
): ReportData {
  const runReports = withCommonLowerBound(runs, linksOrigin);
  const summaries = runReports.map(({ summary }) => summary);
  const interruptedRuns = runReports.filter((runReport) =>
    runReport.problems?.includes(INTERRUPTED_PROBLEM) ||
    (isUnfinished(runReport) && runReport.summary.properties.total !== "violated")
  );
  const facts = linksOrigin === null ? [] : [["One-way delays", linksOrigin] as const];
  return createReportData({
    title: commonTitle(runReports, isPlanned),
    provenance: { ...provenance, facts: [...provenance.facts, ...facts] },
    summary: [
      ...runReports.flatMap(describeCutShort),
      ...describeOverload(summaries),
      ...summarizeRuns(summaries, new Set(interruptedRuns.map(({ summary }) => summary))),
      ...runReports.flatMap((runReport) => [
        ...describeProblems(runReport),
        ...describeSequencer(runReport.summary),
        ...describeViewChanges(runReport),
        ...describeUnfinished(runReport),
        ...describeBottleneck(runReport.summary),
        ...describeOverflow(runReport.summary),
        ...describeClockErrors(runReport),
      ]),
      ...describeMissingLogs(runReports),
      ...describeNotation(runReports),
    ],
    runs: runReports,
  });
}

/** Explains the notation for messages in the findings. */
function describeNotation(runReports: readonly MulticastRunReport[]): string[] {
  const findings = runReports.flatMap(({ verdicts }) =>
    verdicts.flatMap(({ sentence, reason }) => sentence ?? reason ?? [])
  );
  const explanation = explainMessageId(...findings);
  return explanation === null ? [] : [`${explanation}.`];
}

function describeCutShort({ summary, problems = [] }: MulticastRunReport): string[] {
  return problems.filter(isCutShortProblem).map((problem) =>
    `${formatRunTitle(summary)}: ${problem}.`
  );
}

function describeProblems({ summary, problems = [] }: MulticastRunReport): string[] {
  const others = problems.filter((problem) => !isCutShortProblem(problem));
  return [...others.slice(0, MAX_NAMED_PROCESSES), ...summary.caveats ?? []].map((problem) =>
    `${formatRunTitle(summary)}: ${problem}.`
  );
}

/** Describes the view changes and their cost. */
function describeViewChanges({ summary, views = [] }: MulticastRunReport): string[] {
  const costs = describeViewChangeCosts(views);
  return describeViews(summary).map((description) =>
    costs === null ? description : `${description} ${capitalize(costs)}.`
  );
}

/** Warns about impossible timestamps. */
function describeClockErrors({ summary, latency }: MulticastRunReport): string[] {
  if (summary.clockJumpMs !== undefined) return describeClockJump(summary);
  const quantileLists = [
    latency?.lastDeliveryMs,
    latency?.ownDeliveryMs,
    ...latency?.pairs.map((pair) => pair.quantiles) ?? [],
  ];
  if (!quantileLists.some((quantiles) => (quantiles?.[0] ?? 0) < -CLOCK_TOLERANCE_MS)) return [];
  return [
    `${formatRunTitle(summary)}: according to the logs, messages were delivered before they were ` +
    "multicast. A clock was changed, or the clocks disagree, so these latencies mean little.",
  ];
}

/** Explains which runs have no diagrams, and why. */
function describeMissingLogs(runReports: readonly MulticastRunReport[]): string[] {
  const runsWithoutLogs = runReports.filter(({ matrix }) => matrix === null);
  if (runsWithoutLogs.length === 0) return [];
  const names = runsWithoutLogs.length === runReports.length
    ? "these runs"
    : runsWithoutLogs.map(({ summary }) => formatRunTitle(summary)).join(" and ");
  return [
    runsWithoutLogs.every(({ summary }) => summary.log === "none")
      ? `No logs were kept of ${names}: they are checked by counts and fingerprints of what each ` +
        "process delivered, and there are no diagrams."
      : `There are no events of ${names}, so there are no diagrams.`,
  ];
}

/** Returns the runs' common title, or their count if the titles differ. */
function commonTitle(runReports: readonly MulticastRunReport[], isPlanned: boolean): string {
  const [title = "No run", ...otherTitles] = new Set(
    runReports.map((runReport) => describeRun(runReport, isPlanned)),
  );
  return otherTitles.length === 0 ? title : `${runReports.length} runs`;
}

/**
 * Returns a short description of the run.
 *
 * @param isPlanned Whether the intended number of messages per sender is known.
 */
function describeRun({ summary, processes }: MulticastRunReport, isPlanned: boolean): string {
  // A restarted process counts once.
  const peerCount =
    processes.filter(({ previousIncarnation }) => previousIncarnation === undefined).length;
  const { messagesPerPeer, senders = peerCount, messages: totalMessages } = summary;
  if (!isPlanned && totalMessages !== null && totalMessages !== messagesPerPeer * senders) {
    return `${plural(peerCount, "process", "processes")}, ${
      plural(totalMessages, "message")
    } in all`;
  }
  return describeRunSize(peerCount, messagesPerPeer, senders);
}

/**
 * Returns the verdicts that a report shows: the standard properties, `views` if the membership
 * changed, and Lamport's clock condition if it is violated. A violated clock condition is a bug.
 */
function reportedVerdicts(summary: RunSummary, { verdicts }: RunResult): ReportedVerdict[] {
  const promisedProperties: readonly string[] = promised(summary.order);
  const requiredProperties: readonly string[] | undefined = summary.demanded;
  const standardVerdicts = REPORTED_PROPERTIES.map((property) => ({
    ...verdicts[property],
    // The summary's outcome is inconclusive for a run without messages.
    outcome: summary.properties[property],
  }));
  const { views: outcome } = summary.properties;
  const viewVerdicts = outcome === undefined ? [] : [{ ...verdicts.views, outcome }];
  const clockViolations = verdicts.clock.outcome === "violated" ? [verdicts.clock] : [];
  return [...standardVerdicts, ...viewVerdicts, ...clockViolations].map((
    { property, outcome, witness, reason },
  ) => ({
    property,
    outcome,
    isPromised: promisedProperties.includes(property),
    ...(requiredProperties === undefined
      ? {}
      : { isRequired: requiredProperties.includes(property) }),
    sentence: witness?.sentence ?? null,
    reason,
    violatingDeliveries: witness === null ? [] : toViolatingDeliveries(witness),
  }));
}

function toViolatingDeliveries({ processes, positions, messages }: Witness): ViolatingDelivery[] {
  return messages.map((message, i) => ({
    process: processes[i]!,
    position: positions[i]!,
    message,
  }));
}

/** Returns true if no process finished. In that case, missing messages may merely be late. */
function isUnfinished({ processes }: MulticastRunReport): boolean {
  return processes.every(({ isComplete, isLogDamaged }) => !isComplete && !isLogDamaged);
}

/** Describes crashed processes, and those with incomplete logs. */
function describeUnfinished(runReport: MulticastRunReport): string[] {
  const { summary, processes, views } = runReport;
  // A process that left the group permanently isn't expected to finish.
  const members = views?.at(-1)?.members;
  const incomplete = processes.filter(({ isComplete }, process) =>
    !isComplete && members?.includes(process) !== false
  );
  const withDamagedLogs = incomplete.filter(({ isLogDamaged }) => isLogDamaged);
  const stoppedEarly = incomplete.filter(({ isLogDamaged }) => !isLogDamaged);
  const crashes = unrecoveredCrashes(runReport);
  const descriptions = crashes.slice(0, MAX_NAMED_PROCESSES).map((crash) =>
    describeCrash(crash, runReport)
  );
  if (stoppedEarly.length > 0 && stoppedEarly.length === (members ?? processes).length) {
    const reason = crashes.length > 0 && crashes.length < stoppedEarly.length
      ? ", because the others waited for those that had crashed"
      : "";
    descriptions.push(`no process is known to have finished the run${reason}`);
  } else if (stoppedEarly.length > 0) {
    const reason = stoppedEarly.length === 1
      ? "it didn't finish the run, or its log is missing"
      : "they didn't finish the run, or their logs are missing";
    descriptions.push(`what ${listNames(stoppedEarly)} did is only partly known: ${reason}`);
  }
  if (withDamagedLogs.length > 0) {
    const reason = withDamagedLogs.length === 1
      ? "its log has lines that can't be read"
      : "their logs have lines that can't be read";
    descriptions.push(
      `what ${
        listNames(withDamagedLogs)
      } did is only partly known: ${reason}, and messages that may have ` +
        "been in them don't count as lost or out of order",
    );
  }
  if (stoppedEarly.length > 0 && summary.rounds === 0 && (summary.messages ?? 0) > 0) {
    descriptions.push("nothing was delivered");
  }
  return descriptions.map((sentence) => `${formatRunTitle(summary)}: ${sentence}.`);
}

type TracedFault = NonNullable<MulticastRunReport["trace"]>["faults"][number];

/**
 * Returns the crashes that weren't followed by a view change. `describeViewChanges` covers the
 * other crashes.
 */
function unrecoveredCrashes({ trace, views }: MulticastRunReport): readonly TracedFault[] {
  const members = views?.at(-1)?.members;
  return (trace?.faults ?? []).filter(({ kind, process }) =>
    kind === "crash" && members?.includes(process!) !== false
  );
}

function describeCrash(
  { process, at }: TracedFault,
  { log, processes }: MulticastRunReport,
): string {
  const name = processes[process!]?.name ?? `process ${process}`;
  const elapsedMs = at - (log?.startAt ?? 0);
  return elapsedMs > 0
    ? `${name} crashed after ${formatMillis(elapsedMs)}`
    : `${name} crashed at the start`;
}

function listNames(processes: readonly ReportedProcess[]): string {
  return nameList(processes.map(({ name }) => name), MAX_NAMED_PROCESSES);
}
