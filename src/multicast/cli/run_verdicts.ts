/** Checks runs and formats the results. */

import { findBottleneck, type RunPath } from "../../base/path_state.ts";
import { plural } from "../../base/plural.ts";
import { ORDERS } from "../../base/process.ts";
import { UsageError } from "../../cli/exit_codes.ts";
import { nameList, printable } from "../../cli/quote.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import {
  PROMISED_PROPERTIES,
  type PromisedProperty,
  REPORTED_PROPERTIES,
  type RunEvent,
} from "../../report/run_event.ts";
import type { DigestCheckResult } from "../checkers/check_digests.ts";
import {
  type CheckResult,
  checkRun,
  firstBroken,
  type LatencyOf,
  type Percentiles,
  promised,
} from "../checkers/check_run.ts";
import { verdictsWithLogNames, withLogNames } from "../checkers/log_names.ts";
import { mostMulticast } from "../checkers/measures.ts";
import { allInconclusive, type Property, type Verdict, type Witness } from "../checkers/verdict.ts";
import { listKinds, type LoggedRun } from "../host/log_directory.ts";
import { explainNameOnce } from "./message_names.ts";

/** The result of checking a run, from its journals or from digests. */
export type RunResult = CheckResult | DigestCheckResult;

/** The facts about a run other than its check results. */
export interface RunDescription {
  readonly order: string;
  readonly peers: number;
  readonly messagesPerPeer: number;
  /** How many of the peers multicast; absent if all do. */
  readonly senders?: number;
  /** Whether logs were kept; "full" if absent. */
  readonly log?: "full" | "none";
  readonly latencyOf: LatencyOf;
  readonly traffic?: { readonly datagrams: number; readonly bytes: number } | null;
  /** The properties to check, if they differ from those that the order promises. */
  readonly demanded?: readonly PromisedProperty[];
  /** Whether processes multicast as fast as they could, so that the rate is meaningful. */
  readonly measuresRate: boolean;
  /** How far a machine's clock jumped; null or absent if none did. */
  readonly clockJumpMs?: number | null;
  /** Datagrams dropped because a process was too busy to read them; null or absent if unknown. */
  readonly overflowed?: number | null;
  /** The paths between the processes, if known. */
  readonly paths?: readonly RunPath[];
  /** The load of each process, by number, if known. */
  readonly busyRates?: readonly (number | null)[];
  /** Whether nothing is known about what happened in the run. */
  readonly isUnknown?: boolean;
}

/** Adds corrupted payloads to a result. The logs don't show them, but they violate integrity. */
export function withCorruption(
  judgement: RunResult,
  corrupted: ReadonlyMap<number, number>,
): RunResult {
  if (corrupted.size === 0) return judgement;
  const sentence = [...corrupted].map(([process, count]) =>
    `process ${process} delivered ${
      plural(count, "message")
    } with a different payload from the one multicast`
  ).join(", ");
  const integrity: Verdict = {
    property: "integrity",
    outcome: "violated",
    witness: {
      property: "integrity",
      sentence,
      processes: [...corrupted.keys()],
      positions: [],
      messages: [],
    },
    reason: null,
  };
  return { ...judgement, verdicts: { ...judgement.verdicts, integrity } };
}

/** Returns the JSON event of a run. */
export function runEvent(description: RunDescription, judgement: RunResult): RunEvent {
  const {
    verdicts,
    measures,
    latencyMs,
    ownLatencyMs,
    deliveredPerSecond,
    latencyMessages,
    views,
  } = judgement;
  const { order, traffic, measuresRate, isUnknown = false, ...rest } = description;
  const hasViews = views !== null || rest.demanded?.includes("views");
  const promises = promised(order);
  const slowest = findBottleneck(rest.paths ?? []);
  // Every property holds trivially for an empty run.
  const hasStarted = !isUnknown && (measures.messages !== 0 || rest.messagesPerPeer === 0);
  return {
    event: "run",
    order,
    peers: rest.peers,
    messagesPerPeer: rest.messagesPerPeer,
    ...(rest.senders === undefined ? {} : { senders: rest.senders }),
    ...(rest.log === "none" ? { log: rest.log } : {}),
    messages: measures.messages,
    rounds: measures.rounds,
    roundsOutOfOrder: measures.roundsOutOfOrder,
    lost: measures.lost,
    // The order `none` neither holds back nor retransmits messages.
    ...(order !== "none" && measures.pending ? { undelivered: measures.pending } : {}),
    duplicated: measures.duplicated,
    properties: Object.fromEntries(
      (hasViews ? PROMISED_PROPERTIES : REPORTED_PROPERTIES).map((property) => [
        property,
        hasStarted ? verdicts[property].outcome : "inconclusive",
      ]),
    ) as RunEvent["properties"],
    promised: REPORTED_PROPERTIES.filter((property) => promises.includes(property)),
    ...(rest.demanded === undefined ? {} : { demanded: rest.demanded }),
    latencyMs: rounded(latencyMs, 10),
    latencyOf: rest.latencyOf,
    ...(latencyMs === null || latencyMessages === measures.messages ? {} : { latencyMessages }),
    ...(rest.clockJumpMs ? { clockJumpMs: Math.round(rest.clockJumpMs) } : {}),
    ...(rest.overflowed ? { overflowed: rest.overflowed } : {}),
    ...(rest.paths?.length ? { paths: rest.paths } : {}),
    ...(slowest === null ? {} : { slowest }),
    ...(rest.busyRates?.some((rate) => rate !== null) ? { busyRates: rest.busyRates } : {}),
    ownLatencyMs: rounded(ownLatencyMs, 1000),
    datagrams: traffic?.datagrams ?? null,
    bytes: traffic?.bytes ?? null,
    ...(measuresRate
      ? { deliveredPerSecond: deliveredPerSecond === null ? null : Math.round(deliveredPerSecond) }
      : {}),
    ...(views === null ? {} : { views }),
    witness: firstBroken(rest.demanded ?? promises, judgement)?.witness ?? firstWitness(judgement),
  };
}

/**
 * Explains each violated property, and why any promised ones can't be checked. Lamport's clock
 * condition isn't a reported property, but a violation of it is a bug.
 *
 * @param demanded Replaces the properties that the order promises.
 */
export function explainVerdicts(
  order: string,
  judgement: RunResult,
  terminal: Terminal,
  { title = order, demanded }: {
    readonly title?: string;
    readonly demanded?: readonly Property[] | undefined;
  } = {},
): void {
  const promises = demanded ?? promised(order);
  const status = demanded === undefined ? "promised" : "checked";
  const inconclusive = new Map<string, Property[]>();
  for (const property of [...REPORTED_PROPERTIES, "clock", "views"] as const) {
    const { outcome, witness, reason } = judgement.verdicts[property];
    if (property === "views" && judgement.views === null) continue;
    const isPromised = promises.includes(property);
    if (outcome === "violated" && witness !== null) {
      const not = !isPromised
        ? `not ${status}`
        : demanded === undefined
        ? "although promised"
        : status;
      terminal.print(`${title}: ${property} was violated (${not}): ${witness.sentence}.`);
      explainNameOnce(witness.sentence, terminal);
    } else if (outcome === "inconclusive" && isPromised && reason !== null) {
      inconclusive.set(reason, [...inconclusive.get(reason) ?? [], property]);
    }
  }
  for (const [reason, properties] of inconclusive) {
    terminal.print(`${title}: ${nameList(properties)} can't be checked: ${reason}.`);
    explainNameOnce(reason, terminal);
  }
}

/**
 * Returns the witness of the strongest violated property, for a run in which no promised one was
 * violated.
 */
function firstWitness({ verdicts }: RunResult): Witness | null {
  for (const property of REPORTED_PROPERTIES.toReversed()) {
    if (verdicts[property].witness !== null) return verdicts[property].witness;
  }
  return null;
}

/** Rounds to multiples of 1/`parts` ms. */
function rounded(latency: Percentiles | null, parts: number): Percentiles | null {
  if (latency === null) return null;
  const round = (ms: number) => Math.round(ms * parts) / parts;
  return { p50: round(latency.p50), p99: round(latency.p99), max: round(latency.max) };
}

/** A run that was read from logs, with its check results. */
export interface CheckedLog {
  readonly logged: LoggedRun;
  readonly judgement: RunResult;
  /** The run's event, from the logs alone. */
  readonly event: RunEvent;
}

/**
 * Checks a logged run of a known order.
 *
 * @param demanded The properties to check, instead of those that the order promises.
 */
export function checkLoggedRun(
  logged: LoggedRun,
  demanded?: readonly PromisedProperty[],
): CheckedLog {
  const { run, damaged, latencyOf, notes, unseen, logNames } = logged;
  const result = withCorruption(
    checkRun(run, {
      order: logged.order,
      latencyOf,
      damaged,
      unseen,
      ended: new Set(notes.ended),
    }),
    new Map(notes.corrupted),
  );
  const verdicts = isUnusable(logged)
    ? allInconclusive("nothing can be checked")
    : verdictsWithLogNames(result.verdicts, logNames);
  const judgement = { ...result, verdicts };
  const event = loggedEvent(logged, judgement, {
    messagesPerPeer: mostMulticast(run),
    measuresRate: false,
    ...(demanded === undefined ? {} : { demanded }),
  });
  return { logged, judgement, event };
}

/**
 * Returns whether the logs contain nothing usable. mpcomm's own logs at least list the
 * participants.
 */
export function isUnusable({ uncheckable, notes }: LoggedRun): boolean {
  return uncheckable !== null && notes.version === null;
}

/** Returns the JSON event of a run that was read from logs. */
export function loggedEvent(
  logged: LoggedRun,
  judgement: RunResult,
  more: Pick<RunDescription, "messagesPerPeer" | "measuresRate"> & Partial<RunDescription>,
): RunEvent {
  const { order, number, run, latencyOf, uncheckable, logNames, notes } = logged;
  const { clockJumpMs, overflowed, paths, busyRates } = notes;
  const facts = { clockJumpMs, overflowed, paths, busyRates };
  const description = { order, peers: run.processes, latencyOf, ...facts, ...more };
  const event = runEvent({ ...description, isUnknown: uncheckable !== null }, judgement);
  const { witness } = event;
  // The JSON uses the logs' own process numbers, or else includes the names to look up.
  const isNumbered = logNames?.every((name) => /^\d+$/.test(name)) ?? true;
  return {
    ...event,
    ...(isUnusable(logged) ? { roundsOutOfOrder: null, lost: null, duplicated: null } : {}),
    ...(number === null ? {} : { run: number }),
    ...(isNumbered ? {} : { names: logNames! }),
    witness: witness === null || logNames === null ? witness : {
      ...witness,
      processes: witness.processes.map((process) =>
        isNumbered ? Number(logNames[process]) : process
      ),
      messages: witness.messages.map((message) => withLogNames(message, logNames)),
    },
  };
}

/**
 * Returns the runs of known orders, and warns about the others, whose promises are unknown.
 *
 * @param dir The folder that contains the runs.
 * @throws {UsageError} if no run has a known order.
 */
export function filterKnownOrders(
  runs: readonly LoggedRun[],
  dir: string,
  terminal: Terminal,
): readonly LoggedRun[] {
  const isKnown = ({ order }: LoggedRun) => (ORDERS as readonly string[]).includes(order);
  const others = runs.filter((run) => !isKnown(run));
  const known = runs.filter(isKnown);
  if (known.length === 0) {
    throw new UsageError(
      `No folder in ${dir} is named after an order. To check one of them alone, give its path, ` +
        `such as ${others[0]!.directory}`,
    );
  }
  for (const { directory, order } of others) {
    const why = `because there is no order ${JSON.stringify(order)}`;
    terminal.event({ event: "problem", file: directory, line: 0, reason: `Not checked, ${why}` });
    terminal.warn(`${directory}: not checked, ${why}`);
  }
  return known;
}

const MAX_SHOWN_PER_FILE = 3;
const MAX_SHOWN = 10;

/** Reports the lines and files that could not be read. */
export function reportUnreadable(
  { problems, unreadable }: Pick<LoggedRun, "problems" | "unreadable">,
  terminal: Terminal,
): void {
  const shown = new Map<string, number>();
  let shownTotal = 0;
  for (const { file, line, reason } of problems) {
    terminal.event({ event: "problem", file, line, reason });
    const count = shown.get(file) ?? 0;
    if (count === MAX_SHOWN_PER_FILE || shownTotal === MAX_SHOWN) continue;
    shown.set(file, count + 1);
    shownTotal++;
    terminal.warn(`${file}${line > 0 ? `:${line}` : ""}: ${reason}`);
  }
  const left = unreadable - shownTotal;
  if (left > 0) terminal.warn(`${left} more problem${left === 1 ? "" : "s"}`);
}

/** Reports the unreadable lines and the ignored events of a run's folder. */
export function reportSkipped(logged: LoggedRun, terminal: Terminal): void {
  reportUnreadable(logged, terminal);
  const { ignored, uncheckable, directory } = logged;
  // If nothing can be checked, the reason already lists the ignored events.
  if (ignored.size === 0 || uncheckable !== null) return;
  terminal.print(
    printable(`${directory}: events of other kinds are ignored: ${listKinds(ignored)}.`),
  );
}

/** If nothing in the run can be checked, prints the reason and returns true. */
export function reportUncheckable(
  { uncheckable, directory }: LoggedRun,
  title: string,
  terminal: Terminal,
): boolean {
  if (uncheckable === null) return false;
  terminal.event({
    event: "problem",
    file: directory,
    line: 0,
    reason: `Nothing can be checked: ${uncheckable}`,
  });
  terminal.error(`${title}: nothing can be checked: ${uncheckable}`);
  return true;
}
