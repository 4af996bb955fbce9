/**
 * Prints the results of `mpcomm test`, as text and as JSON.
 *
 * Everything that comes from the program under test is sanitized for the terminal here.
 */

import { briefJson, truncate } from "../../base/json_text.ts";
import { plural } from "../../base/plural.ts";
import { isScriptCheck, propertyTitle } from "../../base/property_title.ts";
import { formatTable } from "../../text/table.ts";
import { escapeControls } from "../../cli/quote.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { formatDuration } from "../../os/parse_quantity.ts";
import { commandLine } from "../../os/shell_quote.ts";
import type { Verdict } from "../checkers/check_run.ts";
import { readLimits } from "../checkers/limits.ts";
import type { Finding } from "../history/run_history.ts";
import type { TranscriptListener } from "../host/test_run_host.ts";
import { requestTable } from "../report/run_summary.ts";
import type { CheckedRun } from "./checked_run.ts";
import { measureCosts, summarizeRun } from "./run_costs.ts";
import {
  comparesLogs,
  DEFAULTS,
  hasScenario,
  testArgs,
  type TestOptions,
  type TestSpec,
} from "./test_options.ts";
import { resolveTestSize } from "./test_settings.ts";

const MAX_TRACED_LENGTH = 400;

/** These say whether a run of socket programs was a valid test, and earn no partial credit. */
const RUN_PROPERTIES: ReadonlySet<string> = new Set(["protocol", "termination", "faults"]);

/** A check of a scenario, as the JSON events have it. */
export interface NamedCheck extends Pick<Finding, "outcome" | "sentence"> {
  readonly name: string;
  readonly details: readonly string[];
}

/** Returns the command line that runs a test. */
export function testCommandLine(test: TestSpec, ...extra: readonly string[]): string {
  return commandLine(["mpcomm", ...testArgs(test, ...extra)]);
}

/** Returns the program's command line, the path of the scenario, or the assignment. */
export function describeProgram({ scenario, assignment, command }: TestSpec): string {
  if (assignment !== undefined) return `the ${assignment} assignment`;
  return scenario ?? commandLine(command);
}

/** Formats a size such as "5 nodes, 100 requests a second for 5s". */
export function describeSize(test: TestSpec): string {
  const { nodes, rate, timeMs } = resolveTestSize(test);
  if (test.workload === "sockets") {
    const limit = formatDuration(timeMs + (test.settleMs ?? DEFAULTS.settleMs));
    const hostCount = new Set(test.hosts?.map(({ address }) => address)).size || nodes;
    const duration = test.endless ? ` for ${limit}` : ` for at most ${limit}`;
    return plural(hostCount, "host") + (comparesLogs(test) ? duration : " and a script");
  }
  return `${plural(nodes, "node")}, ${plural(rate, "request")} a second for ${
    formatDuration(timeMs)
  }`;
}

/** Builds the `trial` JSON event for a run. */
export function testRunEvent(run: CheckedRun): Readonly<Record<string, unknown>> {
  const { test, record, verdict, findings, warnings } = run;
  const stats = summarizeRun(run);
  const costs = measureCosts(test, record, stats);
  return {
    event: "trial",
    workload: test.workload,
    seed: test.seed,
    nodes: resolveTestSize(test).nodes,
    verdict,
    ...reasonFields(run),
    properties: findings.map(({ property, isPromised, outcome, sentence }) => (
      { property, promised: isPromised, outcome, sentence }
    )),
    warnings: warnings.map(({ property, sentence }) => ({ property, sentence })),
    ...stats,
    msgsPerOp: costs.msgsPerOp,
    limits: readLimits(test, costs),
    ...run.eventFields,
    command: testCommandLine(test),
  };
}

/**
 * Returns the JSON event fields that explain why a run didn't pass. They are null if the run
 * passed.
 */
export function reasonFields(run: CheckedRun | null) {
  const { property = null, sentence = null, advice = null, witness = null } = run?.reason ?? {};
  return {
    property,
    sentence,
    advice,
    witness: witness && {
      nodes: witness.nodes.map((node) => run!.names[node]),
      atMs: Math.round(witness.at),
      requests: witness.requests.map((
        { client, node, body, answer, requestedAt, answeredAt },
      ) => ({
        client,
        node: run!.names[node],
        body,
        answer,
        askedAtMs: requestedAt,
        answeredAtMs: answer && answeredAt,
      })),
      stderr: run!.stderrExcerpt?.lines ?? [],
    },
    // A socket program that hangs is inconclusive, so it has no witness.
    ...run?.test.workload === "sockets" && { stderr: run.stderrExcerpt?.lines ?? [] },
    ...run !== null && hasScenario(run.test) && { checks: listChecks(run) },
  };
}

/** Lists the checks of a scenario's script, and the properties of its logs. */
function listChecks({ findings }: CheckedRun): NamedCheck[] {
  return findings.filter(({ property, isPromised }) => isPromised && !RUN_PROPERTIES.has(property))
    .map(({ property, outcome, sentence, details = [] }) => (
      { name: propertyTitle(property), outcome, sentence, details }
    ));
}

/** Prints the tables of a run. After a node error, only a script's checks are worth showing. */
export function printTables(run: CheckedRun, terminal: Terminal): void {
  if (run.record.nodeError !== null && !run.test.hasChecks) return;
  const summary = summarizeRun(run);
  const style = { styleHeader: terminal.bold, maxWidth: terminal.tableWidth };
  const [header, rows] = requestTable(summary);
  const verdicts = run.findings.map((finding) => [
    propertyTitle(finding.property),
    formatOutcome(finding, run, terminal),
  ]);
  const blocks = [
    rows.length > 0 && formatTable(header, rows, { ...style, alignRight: [1, 2, 3, 4, 5, 6, 7] }),
    run.describeStats(summary).join("\n"),
    formatTable(["property", "verdict"], verdicts, style),
    run.test.workload === "sockets" && listOtherDoubts(run),
  ];
  terminal.print(`\n${blocks.filter(Boolean).join("\n\n")}\n`);
}

function formatOutcome(finding: Finding, { test, reason }: CheckedRun, terminal: Terminal): string {
  const { property, outcome, isPromised, sentence } = finding;
  if (!isPromised) return terminal.dim(`${outcome} (not promised)`);
  if (outcome !== "inconclusive") return terminal[outcome === "holds" ? "green" : "red"](outcome);
  // The reasons of `sockets` are too long for a cell, and are printed below the table.
  if (property === reason?.property || test.workload === "sockets") return outcome;
  return escapeControls(`${outcome}: ${truncate(sentence!, 60)}`);
}

/** Lists each reason why a property is inconclusive once, except for the verdict's own. */
function listOtherDoubts({ findings, reason }: CheckedRun): string {
  const doubts = findings.filter(({ outcome, isPromised, sentence }) =>
    isPromised && outcome === "inconclusive" && sentence !== reason?.sentence
  );
  const lines = doubts.map(({ sentence }) => escapeControls(`Note: ${sentence}.`));
  return [...new Set(lines)].join("\n");
}

/** Prints a warning on stderr and, with `--json`, as an event. */
export function printWarning(text: string, terminal: Terminal): void {
  terminal.warn(text);
  terminal.event({ event: "warning", text });
}

/** Colours a verdict. */
export function styleVerdict(verdict: Verdict, terminal: Terminal, word: string = verdict): string {
  return terminal[verdict === "right" ? "green" : verdict === "wrong" ? "red" : "bold"](word);
}

/** Formats a finding as a full sentence: "FIFO order was violated: ...". */
export function describeFinding({ property, outcome, sentence }: Finding): string {
  const needsNoPrefix = outcome === "inconclusive" || property === "protocol";
  return withFullStop(needsNoPrefix ? sentence! : `${describeViolation(property)}: ${sentence}`);
}

export function describeViolation(property: string): string {
  const title = propertyTitle(property);
  return isScriptCheck(property) ? `the check "${title}" failed` : `${title} was violated`;
}

/** Returns the lines that explain a failure and give advice. */
export function explainFailure(run: CheckedRun): string[] {
  const { advice } = run.reason!;
  const otherChecks = run.findings.filter((finding) => finding !== run.reason && finding.details);
  const indentDetails = ({ details = [] }: Finding) => details.map((line) => `  ${line}`);
  return [
    describeFinding(run.reason!),
    ...indentDetails(run.reason!),
    ...otherChecks.flatMap((check) => [`Also, ${describeFinding(check)}`, ...indentDetails(check)]),
    ...advice === null ? [] : [withFullStop(advice)],
    ...stderrLines(run),
  ]
    .map(escapeControls);
}

/** Returns the stderr lines that may explain a failure, with a heading. */
export function stderrLines({ stderrExcerpt, reason, names }: CheckedRun): string[] {
  if (stderrExcerpt === null || reason === null) return [];
  const name = names[stderrExcerpt.node];
  return [
    stderrExcerpt.isException
      ? `${name} also wrote an exception to stderr:`
      : `The end of ${name}'s stderr:`,
    ...stderrExcerpt.lines.map((line) => `  ${line.replaceAll("\t", "  ")}`),
  ];
}

export function withFullStop(sentence: string): string {
  return sentence.endsWith("?") ? sentence : `${sentence}.`;
}

/** The options that select what is traced. */
export type TraceOptions = Pick<TestOptions, "trace" | "logStderr" | "logNetSend" | "logNetRecv">;

export function isTraced({ trace, logStderr, logNetSend, logNetRecv }: TraceOptions): boolean {
  return trace || logStderr || logNetSend || logNetRecv;
}

/** Creates a listener that prints messages when they arrive or are dropped, and lines of stderr. */
export function createTracer(
  { trace, logStderr, logNetSend, logNetRecv }: TraceOptions,
  terminal: Terminal,
  names: readonly string[],
  toRunTime: (at: number) => number | null,
): TranscriptListener {
  const print = (at: number, text: string, event: Readonly<Record<string, unknown>>) => {
    const atMs = toRunTime(at);
    if (terminal.json) return terminal.event({ ...event, atMs });
    const time = atMs === null ? "start" : (atMs / 1000).toFixed(4);
    terminal.result(`${terminal.dim(time.padStart(8))}  ${escapeControls(text)}`);
  };
  return {
    onFlight({ from, to, body, endedAt, outcome, isDuplicate }) {
      if (!(trace || logNetSend && !isDuplicate || logNetRecv && outcome === "arrived")) return;
      const suffix = outcome !== "arrived" ? ` (${outcome})` : isDuplicate ? " (again)" : "";
      const event = { event: "message", from, to, body, fate: outcome, duplicate: isDuplicate };
      print(endedAt, `${from} -> ${to}${suffix} ${briefJson(body, MAX_TRACED_LENGTH)}`, event);
    },
    onStderrLine({ node, at, text }) {
      if (!(trace || logStderr)) return;
      const name = names[node];
      print(at, `${name} stderr: ${text}`, { event: "stderr", node: name, text });
    },
  };
}
