/** Checks runs and formats the results. */

import { UNKNOWN_ORDER } from "../../base/order_texts.ts";
import { plural } from "../../base/plural.ts";
import { ORDERS } from "../../base/process.ts";
import { propertyTitle } from "../../base/property_title.ts";
import { UsageError } from "../../cli/exit_codes.ts";
import { escapeControls, nameList } from "../../cli/quote.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import {
  type PromisedProperty,
  REPORTED_PROPERTIES,
  type RunSummary,
} from "../../report/run_event.ts";
import { checkEntries } from "../checkers/check_entries.ts";
import { type CheckResult, checkRun, promised } from "../checkers/check_run.ts";
import {
  chooseRequiredProperties,
  describeCaveats,
  hasOnlyDeliveries,
} from "../checkers/foreign_logs.ts";
import { verdictsWithLogNames, withLogNames } from "../checkers/log_names.ts";
import { maxMulticastCount } from "../checkers/measures.ts";
import { allInconclusive, type Property, type Verdict } from "../checkers/verdict.ts";
import { findOverload } from "../checkers/overload.ts";
import { formatKindCounts } from "../history/event_kinds.ts";
import type { LoggedRun } from "../history/log_folder.ts";
import { buildRunSummary, type RunDescription, type RunResult } from "./summarize_run.ts";

/**
 * Adds an integrity violation to a result if payloads were corrupted, which the logs don't show.
 */
export function withCorruption(
  result: RunResult,
  corruptedCounts: ReadonlyMap<number, number>,
): RunResult {
  if (corruptedCounts.size === 0) return result;
  const description = [...corruptedCounts].map(([process, count]) =>
    `process ${process} delivered ${
      plural(count, "message")
    } with a different payload from the one multicast`
  ).join(", ");
  const integrity: Verdict = {
    property: "integrity",
    outcome: "violated",
    witness: {
      property: "integrity",
      sentence: description,
      processes: [...corruptedCounts.keys()],
      positions: [],
      messages: [],
    },
    reason: null,
  };
  return { ...result, verdicts: { ...result.verdicts, integrity } };
}

/**
 * Returns sentences that say why each violated property fails, and why any promised property can't
 * be checked.
 *
 * Lamport's clock condition isn't normally reported, but is included because violating it is a bug.
 *
 * Logs of an unknown order get every reason why a property can't be checked.
 *
 * `demanded`, if given, replaces the properties that the order promises. `isBrief` omits the
 * violations that the order allows, which the table shows anyway.
 */
export function explainVerdicts(
  order: string,
  result: RunResult,
  { title = order, demanded, isBrief = false }: {
    readonly title?: string;
    readonly demanded?: readonly Property[] | undefined;
    readonly isBrief?: boolean;
  } = {},
): string[] {
  const sentences: string[] = [];
  const expectedProperties = demanded ?? promised(order);
  const requirementLabel = demanded === undefined ? "promised" : "checked";
  const inconclusiveByReason = new Map<string, Property[]>();
  for (const property of [...REPORTED_PROPERTIES, "clock", "views"] as const) {
    const { outcome, witness, reason } = result.verdicts[property];
    if (property === "views" && result.views === null) continue;
    const isPromised = expectedProperties.includes(property);
    const isExplained = isPromised || (order === UNKNOWN_ORDER && property !== "clock");
    if (isBrief && !isExplained && property !== "clock") continue;
    if (outcome === "violated" && witness !== null) {
      const qualifier = !isPromised
        ? `not ${requirementLabel}`
        : demanded === undefined
        ? "although promised"
        : requirementLabel;
      const violation = `${propertyTitle(property)} was violated (${qualifier})`;
      sentences.push(`${title}: ${violation}: ${witness.sentence}.`);
    } else if (outcome === "inconclusive" && isExplained && reason !== null) {
      inconclusiveByReason.set(reason, [...inconclusiveByReason.get(reason) ?? [], property]);
    }
  }
  for (const [reason, properties] of inconclusiveByReason) {
    const subject = nameList(properties.map(propertyTitle));
    sentences.push(`${title}: ${subject} can't be checked: ${reason}.`);
  }
  return sentences;
}

/** A run that was read from logs, with its check results. */
export interface CheckedLog {
  readonly logged: LoggedRun;
  readonly checkResult: RunResult;
  /** The run's summary, which is also its JSON event. It is based on the logs alone. */
  readonly event: RunSummary;
}

/**
 * Checks a logged run of a known order.
 *
 * @param requiredProperties The properties to check, instead of those that the order promises.
 */
export function checkLoggedRun(
  logged: LoggedRun,
  requiredProperties?: readonly PromisedProperty[],
): CheckedLog {
  const { run, entryRun, notes, unobservedReason, logNames } = logged;
  const rawResult = entryRun === undefined
    ? checkEvents(logged)
    : checkEntries(entryRun, unobservedReason);
  const verdicts = isUnusable(logged)
    ? allInconclusive("nothing can be checked")
    : verdictsWithLogNames(
      withCorruption(rawResult, new Map(notes.corrupted)).verdicts,
      entryRun === undefined ? logNames : null,
    );
  const result = { ...rawResult, verdicts };
  const demanded = chooseRequiredProperties(logged, result, requiredProperties);
  const summary = buildLoggedRunSummary(logged, result, {
    messagesPerPeer: maxMulticastCount(run),
    measuresRate: false,
    ...(demanded === undefined ? {} : { demanded }),
  });
  return { logged, checkResult: result, event: summary };
}

function checkEvents(logged: LoggedRun): CheckResult {
  const { run, order, damaged, latencyOf, notes, unobservedReason } = logged;
  return checkRun(run, {
    order,
    latencyOf,
    damaged,
    unobservedReason,
    exited: new Set(notes.ended),
    hasOnlyDeliveries: hasOnlyDeliveries(logged),
  });
}

/**
 * Returns whether the logs contain nothing usable. Logs written by mpcomm are always usable, since
 * they at least list the participants.
 */
export function isUnusable({ uncheckableReason, notes }: LoggedRun): boolean {
  return uncheckableReason !== null && notes.version === null;
}

/** Returns the summary of a run that was read from logs. */
export function buildLoggedRunSummary(
  logged: LoggedRun,
  result: RunResult,
  extraFields: Pick<RunDescription, "messagesPerPeer" | "measuresRate"> & Partial<RunDescription>,
): RunSummary {
  const { order, number, run, latencyOf, uncheckableReason, logNames, notes } = logged;
  const { clockJumpMs, overflowed, paths, busyRates } = notes;
  const overload = findOverload(run, latencyOf, notes);
  const facts = { clockJumpMs, overflowed, paths, busyRates, overload };
  const description = { order, peers: run.processes, latencyOf, ...facts, ...extraFields };
  const summary = buildRunSummary(
    { ...description, isUnknown: uncheckableReason !== null },
    result,
  );
  const { witness } = summary;
  const caveats = describeCaveats(logged);
  // If the logs number their processes, the JSON uses those numbers. Otherwise it uses indexes, and
  // includes the list of names.
  const isNumbered = logNames?.every((name) => /^\d+$/.test(name)) ?? true;
  return {
    ...summary,
    ...(isUnusable(logged) ? { roundsOutOfOrder: null, lost: null, duplicated: null } : {}),
    ...(number === null ? {} : { run: number }),
    ...(isNumbered ? {} : { names: logNames! }),
    ...(caveats.length === 0 ? {} : { caveats }),
    witness: witness === null || logNames === null ? witness : {
      ...witness,
      processes: witness.processes.map((process) =>
        isNumbered ? Number(logNames[process]) : process
      ),
      messages: logged.entryRun !== undefined
        ? witness.messages
        : witness.messages.map((message) => withLogNames(message, logNames)),
    },
  };
}

/**
 * Returns the runs of known orders. Warns about the other runs, since their promised properties are
 * unknown.
 *
 * @param dir The folder that contains the runs.
 * @throws {UsageError} if no run has a known order.
 */
export function filterKnownOrders(
  runs: readonly LoggedRun[],
  dir: string,
  terminal: Terminal,
): readonly LoggedRun[] {
  const isKnown = ({ order }: LoggedRun) =>
    order === UNKNOWN_ORDER || (ORDERS as readonly string[]).includes(order);
  const unknownRuns = runs.filter((run) => !isKnown(run));
  const knownRuns = runs.filter(isKnown);
  if (knownRuns.length === 0) {
    throw new UsageError(
      `No folder in ${dir} is named after an order. To check one of them alone, give its path, ` +
        `such as ${unknownRuns[0]!.directory}`,
    );
  }
  for (const { directory, order } of unknownRuns) {
    const reasonText = `because there is no order ${JSON.stringify(order)}`;
    terminal.event({
      event: "problem",
      file: directory,
      line: 0,
      reason: `Not checked, ${reasonText}`,
    });
    terminal.warn(`${directory}: not checked, ${reasonText}`);
  }
  return knownRuns;
}

const MAX_WARNINGS_PER_FILE = 3;
const MAX_WARNINGS = 10;

/** Reports the lines and files that could not be read. */
export function reportUnreadable(
  { problems, problemCount }: Pick<LoggedRun, "problems" | "problemCount">,
  terminal: Terminal,
): void {
  const warningCountsByFile = new Map<string, number>();
  let warningCount = 0;
  for (const { file, line, reason } of problems) {
    terminal.event({ event: "problem", file, line, reason });
    const fileWarningCount = warningCountsByFile.get(file) ?? 0;
    if (fileWarningCount === MAX_WARNINGS_PER_FILE || warningCount === MAX_WARNINGS) continue;
    warningCountsByFile.set(file, fileWarningCount + 1);
    warningCount++;
    terminal.warn(`${file}${line > 0 ? `:${line}` : ""}: ${reason}`);
  }
  const omittedCount = problemCount - warningCount;
  if (omittedCount > 0) {
    terminal.warn(`${omittedCount} more problem${omittedCount === 1 ? "" : "s"}`);
  }
}

/** Reports the unreadable lines, the caveats and the ignored events of a run's folder. */
export function reportSkipped(logged: LoggedRun, terminal: Terminal): void {
  reportUnreadable(logged, terminal);
  for (const caveat of describeCaveats(logged)) {
    terminal.print(`${escapeControls(logged.directory)}: ${caveat}.`);
  }
  const { ignoredKindCounts, uncheckableReason, directory } = logged;
  // If nothing can be checked, the reason already lists the ignored events.
  if (ignoredKindCounts.size === 0 || uncheckableReason !== null) return;
  terminal.print(
    escapeControls(
      `${directory}: events of other kinds are ignored: ${formatKindCounts(ignoredKindCounts)}.`,
    ),
  );
}

/** If nothing in the run can be checked, prints the reason and returns true. */
export function reportUncheckable(
  { uncheckableReason, directory }: LoggedRun,
  title: string,
  terminal: Terminal,
): boolean {
  if (uncheckableReason === null) return false;
  terminal.event({
    event: "problem",
    file: directory,
    line: 0,
    reason: `Nothing can be checked: ${uncheckableReason}`,
  });
  terminal.error(`${title}: nothing can be checked: ${uncheckableReason}`);
  return true;
}
