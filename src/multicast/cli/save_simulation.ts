/** Saves the run that a campaign of ordered multicasts selects, as logs and a report. */

import { assert } from "../../base/assert.ts";
import { formatInteger } from "../../base/plural.ts";
import { propertyTitle } from "../../base/property_title.ts";
import { nameList } from "../../cli/quote.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { BUILD_DESCRIPTION } from "../../cli/version.ts";
import { minOneWayDelayMs } from "../../net/emulation/link_spec.ts";
import type { Topology } from "../../net/emulation/topology.ts";
import { SHAREABLE } from "../../os/file_modes.ts";
import { commandLine } from "../../os/shell_quote.ts";
import { isPropertyRequired } from "../../report/checked_properties.ts";
import { writeReport } from "../../report/cli/write_report.ts";
import type { MulticastRunReport, ReportData, ReportedVerdict } from "../../report/report_data.ts";
import { PROMISED_PROPERTIES } from "../../report/run_event.ts";
import type { CampaignOptions } from "../../simulation/cli/campaign.ts";
import type { CampaignPlan } from "../../simulation/cli/campaign_plan.ts";
import type { FinishedRun } from "../../simulation/cli/finished_run.ts";
import { findMinimalArgs } from "../../simulation/cli/run_command_line.ts";
import {
  describeOutcome,
  formatRunCounts,
  listBugFacts,
  listSkippedEvents,
} from "../../simulation/cli/simulation_report.ts";
import type { SimulationTally } from "../../simulation/cli/simulation_tally.ts";
import { runInSlices, Yielder } from "../../simulation/cli/yielder.ts";
import { checkLatencyBounds } from "../checkers/bounded_latency.ts";
import { checkRun } from "../checkers/check_run.ts";
import type { Property } from "../checkers/verdict.ts";
import type { RunNotes } from "../history/run_notes.ts";
import { writeRun } from "../host/run_folder.ts";
import { NetworkRecorder } from "../simulator/network_recorder.ts";
import { OrderSimulation } from "../simulator/order_simulation.ts";
import type {
  OrderCounts,
  OrderSimulationOptions,
  OrderSimulationResult,
} from "../simulator/order_simulation_options.ts";
import { buildMulticastReport, buildRunReport, type ReportableRun } from "./multicast_report.ts";
import { buildRunSummary } from "./summarize_run.ts";

type OrderRun = FinishedRun<OrderSimulationOptions, OrderSimulationResult>;

/** The part of a campaign's plan that is needed to save a run. */
interface SavedPlan extends CampaignPlan<OrderRun> {
  readonly requiredProperties: readonly Property[];
  readonly hasCheckOption: boolean;
  getTopology(options: OrderSimulationOptions): Topology | null;
}

/** A run to save, and its campaign. */
export interface RunToSave {
  readonly run: OrderRun;
  readonly plan: SavedPlan;
  readonly tally: SimulationTally;
  /** Whether the run was shrunk from the one that the campaign found. */
  readonly isShrunk: boolean;
  /** The command that replays the run. */
  readonly command: string;
}

type SimulationTrace = NonNullable<ReportableRun["trace"]>;

/**
 * Saves the run to the paths in the options, and prints them.
 *
 * @throws {Error} naming the file, if it can't be written.
 */
export async function saveSimulation(
  runToSave: RunToSave,
  { history, report }: Pick<CampaignOptions, "history" | "report">,
  terminal: Terminal,
): Promise<void> {
  if (history === undefined && report === undefined) return;
  const trace = await recordTrace(runToSave.run, terminal);
  if (history !== undefined) await writeLogs(history, runToSave, trace, terminal);
  if (report !== undefined) {
    await writeReport(report, await buildReport(runToSave, trace, report), terminal);
  }
}

/**
 * Replays the run with a network recorder. The user still wants the results of an interrupted
 * campaign, so the replay ignores the first signal. A second signal exits the program.
 */
async function recordTrace(
  { options, result }: OrderRun,
  terminal: Terminal,
): Promise<SimulationTrace> {
  const recorder = new NetworkRecorder(options);
  const simulation = new OrderSimulation(options, recorder);
  const neverAborted = new AbortController().signal;
  await runInSlices(
    simulation,
    new Yielder(neverAborted, () => terminal.progress(`Recording seed ${options.seed}`)),
  );
  terminal.progress("");
  assert(simulation.result().traceHash === result.traceHash, "recording doesn't change the run");
  return recorder.trace();
}

async function writeLogs(
  historyFolder: string,
  runToSave: RunToSave,
  trace: SimulationTrace,
  terminal: Terminal,
): Promise<void> {
  const { options, result } = runToSave.run;
  const { run, traceHash } = result;
  const { order, seed } = options;
  const { command, ...notes } = buildSimulationNotes(runToSave);
  const runInfo = {
    processes: run.processes,
    incomplete: run.incomplete,
    latencyOf: "last-delivery",
    metadata: { order, seed, traceHash, replay: command, ...notes },
  } as const;
  const journals = run.journals.values();
  const directory = await writeRun(historyFolder, order, journals, runInfo, trace, SHAREABLE);
  terminal.event({ event: "history", directory, seed });
  terminal.print(`Logs of seed ${seed}: ${directory}`);
}

/** Returns the notes that are saved alongside a run's journals. */
export function buildSimulationNotes(
  runToSave: RunToSave,
): Omit<
  RunNotes,
  | "senders"
  | "isUnpaced"
  | "clockJumpMs"
  | "overflowed"
  | "paths"
  | "busyRates"
  | "corrupted"
  | "ended"
  | "problems"
> {
  const { run: { options, result }, plan, command } = runToSave;
  const { processes, messages } = options;
  const regions = options.regions?.names ?? plan.getTopology(options)?.regions;
  const processIds = Array.from({ length: processes }, (_, process) => process);
  return {
    messagesPerPeer: messages,
    names: processIds.map((process) => `p${process}`),
    regions: processIds.map((process) => regions?.[process % regions.length] ?? null),
    delaysMs: processIds.map((from) =>
      processIds.map((to) => from === to ? null : minDelayMs(options, from, to))
    ),
    datagrams: result.datagrams,
    bytes: result.bytes,
    version: BUILD_DESCRIPTION,
    command,
    facts: buildRunFacts(runToSave),
  };
}

/** Returns the minimum one-way delay between two processes. */
function minDelayMs({ links, faults }: OrderSimulationOptions, from: number, to: number): number {
  return faults.delayMinMs + (links === null ? 0 : minOneWayDelayMs(links(from, to)));
}

/** Builds the report that will be written to `file`. */
async function buildReport(
  runToSave: RunToSave,
  trace: SimulationTrace,
  file: string,
): Promise<ReportData> {
  const notes = buildSimulationNotes(runToSave);
  const runReport = withSimulatedVerdicts(
    await buildRunReport(toReportableRun(runToSave, notes, trace)),
    runToSave,
  );
  const report = buildMulticastReport([runReport], {
    version: BUILD_DESCRIPTION,
    command: `${notes.command} ${commandLine(["--report", file])}`,
    facts: notes.facts,
  });
  const title = `${report.title}, seed ${runToSave.run.options.seed}`;
  return {
    ...report,
    title,
    summary: [...summarizeCampaign(runToSave, runReport), ...report.summary],
  };
}

function toReportableRun(
  { run: { options, result }, plan }: RunToSave,
  { names, regions, delaysMs }: Pick<RunNotes, "names" | "regions" | "delaysMs">,
  trace: SimulationTrace,
): ReportableRun {
  const { order, processes, messages } = options;
  const { run, datagrams, bytes } = result;
  const checkResult = checkRun(run, { order });
  const demanded = PROMISED_PROPERTIES.filter((property) =>
    plan.requiredProperties.includes(property)
  );
  const summary = buildRunSummary({
    order,
    peers: processes,
    messagesPerPeer: messages,
    latencyOf: "last-delivery",
    traffic: { datagrams, bytes },
    measuresRate: false,
    ...(plan.hasCheckOption ? { demanded } : {}),
  }, checkResult);
  return { summary, checkResult, run, names, regions, delays: delaysMs, trace };
}

/**
 * Adds the verdicts that only simulations have, and marks Lamport's clock condition as required.
 */
function withSimulatedVerdicts(
  runReport: MulticastRunReport,
  { run: { verdict, result }, plan }: RunToSave,
): MulticastRunReport {
  const toVerdict = (property: string): ReportedVerdict => {
    const violation = verdict.violations.find((candidate) => candidate.property === property);
    const outcome = violation === undefined ? "holds" : "violated";
    const sentence = violation?.witness ?? null;
    return { property, outcome, isPromised: true, sentence, reason: null, violatingDeliveries: [] };
  };
  const latencyVerdict = toVerdict("pace");
  const latencyViolation = checkLatencyBounds(
    result.run,
    result.latencyBounds,
    plan.requiredProperties.includes("agreement"),
  );
  const violatedVerdicts = [
    { ...latencyVerdict, violatingDeliveries: latencyViolation?.witnessEvents ?? [] },
    toVerdict("paxos"),
    toVerdict("defect"),
  ]
    .filter(({ outcome }) => outcome === "violated");
  const verdicts = runReport.verdicts.map((verdict) =>
    verdict.property === "clock" ? { ...verdict, isPromised: true, isRequired: true } : verdict
  );
  return {
    ...runReport,
    verdicts: [...verdicts, refineLiveness(toVerdict("liveness"), result), ...violatedVerdicts],
  };
}

/**
 * Makes the liveness verdict inconclusive if the unfinished processes are only waiting for crashed
 * ones.
 */
function refineLiveness(
  verdict: ReportedVerdict,
  { crashed, unfinished }: OrderRun["result"],
): ReportedVerdict {
  if (verdict.outcome === "violated" || unfinished.length === 0) return verdict;
  const crashedNames = nameList([...crashed].map((process) => `process ${process}`));
  const reason = `${crashedNames} crashed, and the others wait for ${
    crashed.size === 1 ? "it" : "them"
  }`;
  return { ...verdict, outcome: "inconclusive", reason };
}

/** Summarizes how the run was found, and whether the required properties held. */
function summarizeCampaign(
  { run, plan, tally, isShrunk }: RunToSave,
  { verdicts }: MulticastRunReport,
): string[] {
  const isInconclusive = verdicts.some((verdict) =>
    verdict.outcome === "inconclusive" && isPropertyRequired(verdict)
  );
  const { hasCheckOption, requiredProperties } = plan;
  const propertyLabel = hasCheckOption
    ? `checked property (${requiredProperties.map(propertyTitle).join(", ")})`
    : "promised property";
  return [
    describeOutcome(tally, run, isShrunk, propertyLabel),
    ...listSkippedEvents(run),
    ...(plan.bug === null ? [] : [`The bug: ${plan.bug.explanation}.`]),
    ...(isInconclusive
      ? ["Some properties can't be checked, because a process didn't finish."]
      : []),
  ];
}

function buildRunFacts({ run: { options, result }, plan, tally }: RunToSave): RunNotes["facts"] {
  const topology = plan.getTopology(options);
  return [
    ["Processes", String(options.processes)],
    ["Messages per process", String(options.messages)],
    ["Order", options.order],
    ...listBugFacts(plan.bug),
    ...(plan.hasCheckOption
      ? [["Checked", plan.requiredProperties.map(propertyTitle).join(", ")]] as const
      : []),
    ["Options", commandLine(findMinimalArgs(plan.commandLine, options))],
    ...(topology === null ? [] : [["Topology", topology.name]] as const),
    ["Seed", String(options.seed)],
    ["Runs", formatRunCounts(tally)],
    ...buildFaultFacts(result.faults),
    ["Virtual time", formatVirtualTime(result.virtualMs)],
    ["Trace hash", result.traceHash],
  ];
}

function formatVirtualTime(ms: number): string {
  return ms < 1000 ? `${ms.toFixed(1)} ms` : `${(ms / 1000).toFixed(1)} s`;
}

const FAULT_LABELS: Readonly<Record<keyof OrderCounts, string>> = {
  lost: "Datagrams lost",
  duplicated: "Datagrams duplicated",
  reordered: "Datagrams reordered",
  forged: "Datagrams forged by an attacker",
  cut: "Datagrams cut by partitions",
  clogged: "Datagrams delayed by slow links",
  overflowed: "Datagrams lost to full buffers",
  swallowed: "Datagrams too large for a link",
  crashed: "Crashes",
  paused: "Pauses",
  partitions: "Partitions",
  started: "Processes started late or restarted",
  moved: "Processes back at a new address",
  refused: "Connections refused by firewalls",
  oneWay: "One-way faults that never healed",
  excluded: "Live processes excluded",
  views: "View changes",
  interrupted: "Phases of view changes interrupted",
  stale: "Messages from earlier ballots",
};

/** Lists the faults that occurred, with their counts. */
function buildFaultFacts(counts: OrderCounts): RunNotes["facts"] {
  const kinds = Object.keys(FAULT_LABELS) as (keyof OrderCounts)[];
  const occurredKinds = kinds.filter((kind) => counts[kind] > 0);
  if (occurredKinds.length === 0) return [["Faults", "none"]];
  return occurredKinds.map((kind) => [FAULT_LABELS[kind], formatInteger(counts[kind])]);
}
