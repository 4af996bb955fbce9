/** Reads the logs of socket programs, and compares them with the checkers of `mpcomm compare`. */

import type { Millis } from "../../../base/process.ts";
import { type EntryLog, type EntryOptions, readEntryLog } from "../../../history/entry_log.ts";
import type { EntryPattern } from "../../../base/entry_pattern.ts";
import { quoteEntry } from "../../../history/entry_text.ts";
import { checkEntries } from "../../../multicast/checkers/check_entries.ts";
import { buildEntryRun } from "../../../multicast/history/entry_run.ts";
import {
  idleMs,
  type LoggingHost,
  loggingHosts,
  type SocketHistory,
  survivors,
} from "../../history/sockets/socket_history.ts";
import type { CheckedDeliveries, ClaimedOrder } from "../multicast.ts";

/** The guarantees that socket programs are checked against. */
export interface SocketClaims {
  readonly order: readonly ClaimedOrder[];
  /** Whether the other hosts must match the log of a host that a fault has crashed. */
  readonly uniform: boolean;
  readonly pattern: EntryPattern | undefined;
  /** The number of entries that each log must have, if it is known. */
  readonly deliveries: number | null;
  /** At the time limit, logs that haven't grown for this long are taken to be final. */
  readonly stallMs: Millis;
}

/** A run whose logs have been read. */
export interface LoggedRun extends SocketHistory {
  readonly claims: SocketClaims;
  /** By host. A log is a prefix if its program might have added to it. */
  readonly logs: readonly EntryLog[];
}

export function countEntries(log: Uint8Array, options: EntryOptions): number {
  return readEntryLog("", log, options).entries.length;
}

export function readLogs(history: SocketHistory, claims: SocketClaims): LoggedRun {
  const logs = loggingHosts(history).map((host) =>
    readEntryLog(host.name, host.log.bytes, {
      source: host.log.lineTimes === null ? "file" : "output",
      pattern: claims.pattern,
      isPrefix: !isFinal(host, history, claims),
    })
  );
  return { ...history, claims, logs };
}

function isFinal({ end, log }: LoggingHost, history: SocketHistory, claims: SocketClaims): boolean {
  const { ending } = history;
  if (end !== "running") return end === "exited";
  if (ending === "deliveries") return true;
  // The program may have entries that it hasn't written yet.
  if (log.warning !== null) return false;
  return ending === "role" || ending === "timeLimit" && idleMs(history) >= claims.stallMs;
}

/** Compares the logs. Crashed hosts are treated as in the `multicast` workload. */
export function compareLogs(loggedRun: LoggedRun): CheckedDeliveries {
  const { logs, hosts, claims: { pattern, uniform } } = loggedRun;
  const entryRun = buildEntryRun(logs, pattern);
  const checkResult = checkEntries(entryRun);
  const liveLogs = survivors(loggedRun).map((host) => logs[host]!);
  if (liveLogs.length === logs.length) return { run: entryRun.run, checkResult };

  const verdictsOn = (someLogs: readonly EntryLog[]) =>
    checkEntries(buildEntryRun(someLogs, pattern)).verdicts;
  // An exempt log is emptied, not removed, so that witnesses keep the hosts' numbers.
  const bindingLogs = logs.map((log, host) =>
    hosts[host]!.end === "crashed" && !uniform ? { ...log, entries: [] } : log
  );
  const verdicts = { ...verdictsOn(bindingLogs) };
  const { integrity } = checkResult.verdicts;
  if (integrity.outcome === "violated") verdicts.integrity = integrity;
  const { agreement } = verdictsOn(liveLogs);
  if (verdicts.agreement.outcome === "inconclusive" && agreement.outcome === "holds") {
    verdicts.agreement = agreement;
  }
  return { run: entryRun.run, checkResult: { ...checkResult, verdicts } };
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
