/** Finds the runs in the logs of a folder. */

import { MAX_LOGGED_PROCESSES } from "../../base/process.ts";
import { sumBy } from "../../base/sum.ts";
import { DELIVER, Journal, MULTICAST } from "../../history/journal.ts";
import type { RunStartMarker } from "../../history/parse_log.ts";
import { type ProcessKey, toKey, tooManyProcessesError } from "../../history/process_numbering.ts";
import { assembleRun, mentionedProcesses } from "./assemble_run.ts";
import { countUnknownEvents, EXPECTED_FORMAT_HINT } from "./event_kinds.ts";
import type { LogFile, LogFolder, LoggedRun, ProcessLog, RunLogs } from "./log_folder.ts";
import { splitRuns } from "./repeated_runs.ts";

/**
 * The maximum total number of processes in the runs that a folder's logs delimit with markers. One
 * short line can declare a run with thousands of processes, and each process takes memory.
 */
export const MAX_TOTAL_PROCESSES = 200_000;

/**
 * Finds the runs in a folder's logs.
 *
 * @throws {Error} with a one-line message, if no log is readable, two logs belong to one process, a
 * log's process is unknown, or there are too many processes.
 */
export function findRuns(folder: LogFolder): LoggedRun[] {
  const { logs } = folder;
  checkAttributable(folder);
  const markedRuns = findMarkedRuns(folder);
  const unmarkedRuns = findUnmarkedRuns(folder);
  const hasMarkedRuns = markedRuns.length > 0;
  // A completely unreadable file may belong to any run.
  const unattributedLogs = unmarkedRuns[0]!.unattributedLogs.filter(({ unreadableCount }) =>
    unreadableCount > 0
  ).slice(0, 1);
  const allRuns = hasMarkedRuns && unmarkedRuns.every((run) => run.logs.length === 0)
    ? markedRuns.map((run) => ({ ...run, unattributedLogs }))
    : [...unmarkedRuns, ...markedRuns];
  const isSingleRun = !hasMarkedRuns && unmarkedRuns.length === 1;
  const runs = allRuns.map((runLogs) =>
    assembleRun(folder, runLogs, isSingleRun ? folder.runFile : null)
  );
  // Unreadable lines are reported once per file, with the first run.
  const problems = logs.flatMap((log) => log.problems);
  const unreadableLineCount = sumBy(logs, (log) => log.unreadableCount);
  return runs.map((run, i) => ({
    ...run,
    problems: i === 0 ? [...problems, ...run.problems] : run.problems,
    problemCount: run.problems.length + (i === 0 ? unreadableLineCount : 0),
    ignoredKindCounts: countUnknownEvents(i === 0 ? logs : []),
  }));
}

/** Throws if no log is readable, or if events can't be attributed to a process. */
function checkAttributable({ logs, directory, runFile }: LogFolder): void {
  const [problem] = logs.flatMap(({ problems }) => problems);
  const isUnrecognized = logs.every(({ parts, ignoredKindCounts }) =>
    parts.length + ignoredKindCounts.size === 0
  );
  // If `run.json` exists, these are damaged mpcomm logs, and other runs may still be readable.
  if (isUnrecognized && problem !== undefined && runFile === null) {
    const { file, line, reason } = problem;
    throw new Error(
      `No log in ${directory} can be read: ${file}:${line}: ${reason} (${EXPECTED_FORMAT_HINT})`,
    );
  }
  const ambiguousLog = logs.find(isAmbiguous);
  if (ambiguousLog !== undefined) {
    throw new Error(
      `${ambiguousLog.file} has events that don't identify their process: add "process" to every ` +
        "event",
    );
  }
}

/**
 * Returns whether the events that name no process may belong to a different process than the log's
 * other events. Some programs omit zero values, and some logs name the process only once.
 */
function isAmbiguous({ isMixed, parts }: LogFile): boolean {
  return isMixed &&
    parts.some(({ journals }) => journals.length > 1 || journals.some(repeatsDelivery));
}

function repeatsDelivery(journal: Journal): boolean {
  const { kind, sender, seq } = journal.columns();
  const delivered = new Set<string>();
  return kind.some((eventKind, i) => {
    const message = `${sender[i]}:${seq[i]}`;
    if (eventKind !== DELIVER) return false;
    if (delivered.has(message)) return true;
    delivered.add(message);
    return false;
  });
}

/** Returns the runs that the logs delimit with markers, in order. */
function findMarkedRuns({ logs, processNumbering, directory }: LogFolder): RunLogs[] {
  const runs = new Map<string, { marker: RunStartMarker; logs: ProcessLog[] }>();
  const parts = logs.map((log) => log.parts.filter(({ marker }) => marker !== null));
  const partsWithoutRunId = parts.filter((logParts) =>
    logParts.some(({ marker }) => marker!.run === null)
  );
  if (new Set(partsWithoutRunId.map(({ length }) => length)).size > 1) {
    throw new Error(
      `The logs in ${directory} have different numbers of runs, so the runs can't be matched: ` +
        "put the lines of each run in a separate folder",
    );
  }
  const maxRunCount = parts.reduce((max, { length }) => Math.max(max, length), 0);
  for (let i = 0; i < maxRunCount; i++) {
    for (const [logIndex, logParts] of parts.entries()) {
      const part = logParts[i];
      if (part === undefined) continue;
      const { marker, journals, hasGaps, isComplete } = part;
      const id = marker!.run ?? `#${i}`;
      const run = runs.get(id) ?? { marker: marker!, logs: [] };
      // A process that joined later has a higher process count in its marker.
      if (marker!.peers > run.marker.peers) run.marker = marker!;
      runs.set(id, run);
      // A run that has only just started has no events yet.
      const partJournals = journals.length > 0
        ? journals
        : [new Journal(processNumbering.add(marker!.process))];
      for (const journal of partJournals) {
        const owner = processNumbering.keyOf(journal.process);
        const { name } = marker!;
        run.logs.push({ log: logs[logIndex]!, owner, name, journal, hasGaps, isComplete });
      }
    }
  }
  if (sumBy(runs.values(), ({ marker }) => marker.peers) > MAX_TOTAL_PROCESSES) {
    throw new Error(
      `The runs in ${directory} have more than ${MAX_TOTAL_PROCESSES.toLocaleString("en-US")} ` +
        "processes together, which is the limit: put them in several folders",
    );
  }
  return [...runs.values()].map((run) => ({ ...run, unattributedLogs: [], ambiguityReason: null }));
}

/** Returns the runs in the unmarked parts of the logs, usually one. */
function findUnmarkedRuns({ logs, processNumbering }: LogFolder): RunLogs[] {
  const parts = logs.flatMap((log) =>
    log.parts.flatMap(({ marker, journals, ...part }) =>
      marker === null ? journals.map((journal) => ({ ...part, log, journal })) : []
    )
  );
  const knownProcesses = new Set<ProcessKey>();
  for (const { log, journal } of parts) {
    if (!log.isAnonymous) knownProcesses.add(processNumbering.keyOf(journal.process));
    for (const sender of mentionedProcesses(journal)) {
      knownProcesses.add(processNumbering.keyOf(sender));
    }
  }
  if (knownProcesses.size > MAX_LOGGED_PROCESSES) throw tooManyProcessesError();
  checkNoCaseVariants(knownProcesses);
  const findOwner = createOwnerFinder(knownProcesses);
  const processLogs = parts.map((part): ProcessLog => {
    const { log, journal } = part;
    const owner = log.isAnonymous ? findOwner(log.name) : processNumbering.keyOf(journal.process);
    if (owner === null) throw unknownOwnerError(log);
    return { ...part, owner, name: null };
  });
  const emptyLogs: ProcessLog[] = [];
  const unattributedLogs: LogFile[] = [];
  for (const log of logs) {
    if (log.parts.length > 0) continue;
    const owner = toKey(log.name);
    if (owner === null || (typeof owner === "string" && !knownProcesses.has(owner))) {
      unattributedLogs.push(log);
    } else {
      const journal = new Journal(processNumbering.add(owner));
      const hasGaps = log.unreadableCount > 0;
      emptyLogs.push({ log, owner, name: null, journal, hasGaps, isComplete: null });
    }
  }
  const journals = processLogs.map(({ journal }) => journal);
  if (hasLocalDeliveryNumbers(journals)) {
    const ambiguityReason =
      "each process numbers what it delivers, so the logs can't be compared: " +
      '"seq" has to be the number that the sender gave the message';
    return [{ marker: null, logs: processLogs, unattributedLogs, ambiguityReason }];
  }
  const runs = splitRuns(journals);
  if (runs instanceof Journal) {
    const { log } = processLogs.find(({ journal }) => journal === runs)!;
    const ambiguityReason = log.isAnonymous
      ? `${log.file} has the same messages again, so it may hold several processes or runs: add ` +
        '"process" to each event, and put each run in a separate folder'
      : `${log.file} has the same messages again, so it may hold several runs: put the lines of ` +
        "each run in a separate folder";
    return [{ marker: null, logs: processLogs, unattributedLogs, ambiguityReason }];
  }
  return runs.map((journals) => ({
    marker: null,
    logs: [...processLogs.map((log, i) => ({ ...log, journal: journals[i]! })), ...emptyLogs],
    unattributedLogs,
    ambiguityReason: null,
  }));
}

/** Throws if two names differ only in case, since they may be the same process. */
function checkNoCaseVariants(knownProcesses: ReadonlySet<ProcessKey>): void {
  const namesByLowerCase = new Map<string, ProcessKey>();
  for (const name of knownProcesses) {
    const otherName = namesByLowerCase.get(`${name}`.toLowerCase());
    if (otherName !== undefined) {
      throw new Error(
        `The logs have processes called ${otherName} and ${name}: if they are the same, use one name for both`,
      );
    }
    namesByLowerCase.set(`${name}`.toLowerCase(), name);
  }
}

/**
 * Returns whether each process numbers its own deliveries, so that one message has different
 * numbers in different logs.
 *
 * Returns false if the n-th delivery has the same sender in every log, because the numbers may then
 * be global ones that the group agreed on.
 */
function hasLocalDeliveryNumbers(journals: readonly Journal[]): boolean {
  const senders: number[] = [];
  let hasSeveralSenders = false;
  let areSendersAligned = true;
  for (const journal of journals) {
    const { kind, sender, seq } = journal.columns();
    let deliveryCount = 0;
    let firstDeliveryIndex = 0;
    for (let i = 0; i < kind.length; i++) {
      if (kind[i] === MULTICAST) return false;
      if (kind[i] !== DELIVER) continue;
      if (deliveryCount === 0) firstDeliveryIndex = i;
      if (seq[firstDeliveryIndex]! > 1 || seq[i] !== seq[firstDeliveryIndex]! + deliveryCount) {
        return false;
      }
      hasSeveralSenders ||= sender[i] !== sender[firstDeliveryIndex];
      senders[deliveryCount] ??= sender[i]!;
      areSendersAligned &&= sender[i] === senders[deliveryCount];
      deliveryCount++;
    }
  }
  return hasSeveralSenders && !areSendersAligned;
}

/**
 * Returns a function that finds the process that a file is named after: `alice.jsonl`,
 * `log-alice.csv`, `2.jsonl` or `peer2.jsonl`. Some systems restrict the characters in file names,
 * so `10.0.0.1_5000.log` is the log of 10.0.0.1:5000. If the name identifies no process, the
 * function returns null.
 *
 * @param knownProcesses The process names that occur in the logs.
 */
export function createOwnerFinder(
  knownProcesses: ReadonlySet<ProcessKey>,
): (fileName: string) => ProcessKey | null {
  const names = new Set([...knownProcesses].filter((key) => typeof key === "string"));
  const namesByNormalizedName = Map.groupBy(names, normalize);
  const nameLengths = new Set(names.values().map(({ length }) => length));
  const normalizedLengths = new Set(namesByNormalizedName.keys().map(({ length }) => length));
  return (fileName) => {
    const key = toKey(fileName);
    if (typeof key === "number" || (key !== null && knownProcesses.has(key))) return key;
    const [matchedName, ...otherMatches] = new Set([
      ...substrings(fileName, nameLengths).filter((part) => names.has(part)),
      ...substrings(normalize(fileName), normalizedLengths).flatMap((part) =>
        namesByNormalizedName.get(part) ?? []
      ),
    ]);
    if (matchedName !== undefined && otherMatches.length === 0) return matchedName;
    return names.size > 0 && key !== null ? key : numberInFileName(fileName);
  };
}

/**
 * Yields the substrings of the given lengths. The time to look them up in a set of names doesn't
 * depend on the number of names.
 */
function* substrings(text: string, lengths: ReadonlySet<number>): Generator<string> {
  for (const length of lengths) {
    for (let start = 0; start + length <= text.length; start++) {
      yield text.slice(start, start + length);
    }
  }
}

function numberInFileName(name: string): ProcessKey | null {
  const numbers = name.match(/\d+/g) ?? [];
  return numbers.length === 1 ? toKey(numbers[0]) : null;
}

function unknownOwnerError({ file }: LogFile): Error {
  return new Error(
    `Can't determine which process wrote ${file}: add "process" to its events, or name the file ` +
      "after the process",
  );
}

/** Lowercases a name, and surrounds each sequence of letters and digits with single spaces. */
function normalize(name: string): string {
  return ` ${name.toLowerCase()} `.replace(/[^\p{L}\p{N}]+/gu, " ");
}
