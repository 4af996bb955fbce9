/** Reads the logs of socket programs, and compares them with the checkers of `mpcomm compare`. */

import type { Millis } from "../../../base/process.ts";
import { type EntryLog, type EntryOptions, readEntryLog } from "../../../history/entry_log.ts";
import type { EntryPattern } from "../../../base/entry_pattern.ts";
import { quoteEntry } from "../../../history/entry_text.ts";
import { checkEntries } from "../../../multicast/checkers/check_entries.ts";
import {
  holds,
  type Property,
  type Verdict,
  type Witness,
} from "../../../multicast/checkers/verdict.ts";
import { buildEntryRun } from "../../../multicast/history/entry_run.ts";
import { findIsolation, type Isolation } from "../../history/sockets/isolation.ts";
import {
  type HostRecord,
  idleMs,
  type LoggingHost,
  loggingHosts,
  silentMs,
  type SocketHistory,
  survivors,
  tcpBackoffMs,
} from "../../history/sockets/socket_history.ts";
import type { CheckedDeliveries, ClaimedOrder } from "../multicast.ts";

/** The guarantees that socket programs are checked against. */
export interface SocketClaims {
  /** If not, only the script's checks count. */
  readonly comparesLogs: boolean;
  /** Whether the programs never stop. Their logs must then be prefixes, and keep growing. */
  readonly isEndless: boolean;
  readonly order: readonly ClaimedOrder[];
  /** Whether the other hosts must deliver all that a crashed host delivered. */
  readonly uniform: boolean;
  readonly pattern: EntryPattern | undefined;
  /** The number of entries that each log must have, if it is known. An endless one may have more. */
  readonly deliveries: number | null;
  /** At the time limit, logs that haven't grown for this long are taken to be final. */
  readonly stallMs: Millis;
  /** The hosts that may relay messages, besides those with logs. */
  readonly relays: readonly number[];
  /**
   * The links' delays, by sender and then by receiver, if total order must be seen to hold for
   * concurrent messages; otherwise null.
   */
  readonly delaysMs: readonly (readonly Millis[])[] | null;
  /** Of random faults, only one has to begin. */
  readonly hasRandomFaults: boolean;
  /** Whether each property is a check of a scenario, for which teachers give partial credit. */
  readonly givesCredit: boolean;
  /** The rules that the scenario says it doesn't check. */
  readonly unchecked: readonly string[];
}

/** A run whose logs have been read. */
export interface LoggedRun extends SocketHistory {
  readonly claims: SocketClaims;
  /** By host. A log is a prefix if its program might have added to it. */
  readonly logs: readonly EntryLog[];
  readonly isolation: Isolation | null;
}

export function countEntries(
  log: Uint8Array,
  options: EntryOptions,
): { entries: number; hasRepeats: boolean } {
  const texts = readEntryLog("", log, options).entries.map(({ text }) => text);
  return { entries: texts.length, hasRepeats: new Set(texts).size < texts.length };
}

/** Whether unfinished logs have a duplicate or a disorder that no further entry can undo. */
export function hasPermanentViolation(
  texts: readonly string[],
  options: EntryOptions,
  order: readonly ClaimedOrder[],
): boolean {
  const logs = texts.map((text, host) =>
    readEntryLog(`${host}`, new TextEncoder().encode(text), { ...options, isPrefix: true })
  );
  const { verdicts } = checkEntries(buildEntryRun(logs, options.pattern));
  return (["integrity", ...order] as const).some((property) =>
    property !== "reliable" && verdicts[property].outcome === "violated"
  );
}

/** Returns the lines of a log that match the pattern, which is what a script's checks see. */
export function selectText(log: Uint8Array, pattern: EntryPattern | undefined): string {
  const text = new TextDecoder().decode(log);
  if (pattern === undefined) return text;
  return text.split("\n").filter((line) => pattern.match(line.trim()).length > 0).join("\n");
}

export function readLogs(recorded: SocketHistory, claims: SocketClaims): LoggedRun {
  const hosts = recorded.hosts.map((host) => withSelectedGrowth(host, claims.pattern));
  const history = { ...recorded, hosts };
  const logs = loggingHosts(history).map((host) =>
    readEntryLog(host.name, host.log.bytes, {
      source: host.log.lineTimes === null ? "file" : "output",
      pattern: claims.pattern,
      isPrefix: !isFinal(host, history, claims),
    })
  );
  return { ...history, claims, logs, isolation: findIsolation(history, claims.relays) };
}

/** Dates a stream's growth by its last entry, because a deadlocked program may keep printing. */
function withSelectedGrowth(host: HostRecord, pattern: EntryPattern | undefined): HostRecord {
  const { name, log } = host;
  if (pattern === undefined || !log?.lineTimes) return host;
  const last = readEntryLog(name, log.bytes, { source: "output", pattern }).entries.at(-1);
  const grewAt = last === undefined ? null : log.lineTimes[last.line - 1] ?? log.grewAt;
  return { ...host, log: { ...log, grewAt } };
}

function isFinal({ end, log }: LoggingHost, history: SocketHistory, claims: SocketClaims): boolean {
  const { ending } = history;
  if (end !== "running") return end === "exited";
  if (ending === "deliveries") return true;
  // The program may have entries that it hasn't written yet.
  if (log.warning !== null) return isSilent(history, claims);
  return ending === "role" || ending === "timeLimit" && idleMs(history) >= stallMs(history, claims);
}

/** Returns after how long without growth a log is taken to be final. */
export function stallMs(history: SocketHistory, claims: SocketClaims): Millis {
  return Math.max(claims.stallMs, tcpBackoffMs(history));
}

/** Whether the programs had long stopped sending, printing and logging at the time limit. */
export function isSilent(history: SocketHistory, claims: SocketClaims): boolean {
  return history.ending === "timeLimit" && silentMs(history) >= stallMs(history, claims);
}

export function compareLogs(run: LoggedRun): CheckedDeliveries {
  const entryRun = buildEntryRun(run.logs, run.claims.pattern);
  const checkResult = checkEntries(entryRun);
  if (survivors(run).length === run.logs.length) return { run: entryRun.run, checkResult };
  const verdicts = checkAfterCrashes(run);
  const { integrity } = checkResult.verdicts;
  if (integrity.outcome === "violated") verdicts.integrity = integrity;
  return { run: entryRun.run, checkResult: { ...checkResult, verdicts } };
}

/**
 * Checks logs of which some end in a crash. In total order, those must be prefixes of the survivors'.
 * Entries that no survivor has count only if uniformity is claimed.
 */
function checkAfterCrashes(run: LoggedRun): Record<Property, Verdict> {
  const { logs, claims: { pattern, uniform } } = run;
  const liveLogs = survivors(run).map((host) => logs[host]!);
  const bindingLogs = uniform ? logs : restrictTo(logs, liveLogs);
  const verdicts = { ...checkEntries(buildEntryRun(bindingLogs, pattern)).verdicts };
  const { agreement, total, prefix } = verdicts;
  const doSurvivorsAgree = liveLogs.length === 1
    ? !liveLogs[0]!.isPrefix && total.outcome !== "inconclusive"
    : checkEntries(buildEntryRun(liveLogs, pattern)).verdicts.agreement.outcome === "holds";
  if (doSurvivorsAgree && agreement.outcome !== "violated") {
    verdicts.agreement = holds("agreement");
    if (total.outcome === "holds" && prefix.witness !== null) {
      const witness: Witness = { ...prefix.witness, property: "total" };
      verdicts.total = { ...prefix, property: "total", witness };
    }
  }
  for (const verdict of Object.values(verdicts)) {
    const witness = verdict.witness && restorePositions(verdict.witness, bindingLogs, logs);
    verdicts[verdict.property] = { ...verdict, witness };
  }
  return verdicts;
}

/** Removes the entries that none of `liveLogs` has. */
function restrictTo(logs: readonly EntryLog[], liveLogs: readonly EntryLog[]): EntryLog[] {
  const texts = new Set(liveLogs.flatMap(({ entries }) => entries.map(({ text }) => text)));
  return logs.map((log) => ({
    ...log,
    entries: log.entries.filter(({ text }) => texts.has(text)),
  }));
}

/** Converts positions in restricted logs to positions in the whole logs. */
function restorePositions(
  witness: Witness,
  restrictedLogs: readonly EntryLog[],
  logs: readonly EntryLog[],
): Witness {
  const positions = witness.processes.map((host, i) => {
    const entry = restrictedLogs[host]!.entries[witness.positions[i]!];
    return entry === undefined ? -1 : logs[host]!.entries.indexOf(entry);
  });
  return { ...witness, positions };
}

/** Quotes an entry, so that users see what was compared; null if all logs are empty. */
export function quoteFirstEntry({ logs }: LoggedRun): string | null {
  const entry = logs.find(({ entries }) => entries.length > 0)?.entries[0];
  return entry === undefined ? null : quoteEntry(entry.text);
}

/** Returns when an entry was printed; null if there is no such entry, or if the log is a file. */
export function entryTime(
  { hosts, logs }: LoggedRun,
  host: number,
  position: number,
): Millis | null {
  const entry = logs[host]!.entries[position];
  return entry === undefined ? null : hosts[host]!.log!.lineTimes?.[entry.line - 1] ?? null;
}
