/** Finds the runs in the logs of a folder. */

import { MAX_LOGGED_PROCESSES } from "../../base/process.ts";
import { sumBy } from "../../base/sum.ts";
import { DELIVER, Journal, MULTICAST } from "../../history/journal.ts";
import type { RunMark } from "../../history/parse_log.ts";
import { type ProcessKey, toKey, tooManyProcesses } from "../../history/process_keys.ts";
import { assembleRun, mentionedProcesses } from "./assemble_run.ts";
import { countUnknownEvents, EXPECTED_FORMAT } from "./event_kinds.ts";
import type { LogFile, LogFolder, LoggedRun, ProcessLog, RunLogs } from "./log_folder.ts";
import { createOwnerFinder } from "./log_owner.ts";
import { splitRuns } from "./repeated_runs.ts";

/**
 * The maximum total number of processes in a folder's marked runs. One short line can declare a run
 * of thousands of processes, and each takes memory.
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
  refuseUnattributable(folder);
  const marked = separateMarked(folder);
  const unmarked = separateUnmarked(folder);
  const isMarked = marked.length > 0;
  // A completely unreadable file may belong to any run.
  const strays = unmarked[0]!.strays.filter(({ unreadable }) => unreadable > 0).slice(0, 1);
  const all = isMarked && unmarked.every((run) => run.logs.length === 0)
    ? marked.map((run) => ({ ...run, strays }))
    : [...unmarked, ...marked];
  const isOnly = !isMarked && unmarked.length === 1;
  const runs = all.map((own) => assembleRun(folder, own, isOnly ? folder.facts : null));
  // Unreadable lines are reported once per file, with the first run.
  const problems = logs.flatMap((log) => log.problems);
  const unreadable = sumBy(logs, (log) => log.unreadable);
  return runs.map((run, i) => ({
    ...run,
    problems: i === 0 ? [...problems, ...run.problems] : run.problems,
    unreadable: run.problems.length + (i === 0 ? unreadable : 0),
    ignored: countUnknownEvents(i === 0 ? logs : []),
  }));
}

/** Throws if no log is readable, or if events can't be attributed to a process. */
function refuseUnattributable({ logs, directory, facts }: LogFolder): void {
  const [problem] = logs.flatMap(({ problems }) => problems);
  const isUnrecognized = logs.every(({ parts, others }) => parts.length + others.size === 0);
  // If `run.json` exists, these are damaged mpcomm logs, and other runs may still be readable.
  if (isUnrecognized && problem !== undefined && facts === null) {
    const { file, line, reason } = problem;
    throw new Error(
      `No log in ${directory} can be read: ${file}:${line}: ${reason} (${EXPECTED_FORMAT})`,
    );
  }
  const ambiguous = logs.find(isAmbiguous);
  if (ambiguous !== undefined) {
    throw new Error(
      `${ambiguous.file} doesn't say which process some of its events belong to: add "process" to all`,
    );
  }
}

/**
 * Returns whether the events without a process may belong to a different process than the rest.
 * Some programs omit zero values, and some logs name the process only once.
 */
function isAmbiguous({ isMixed, parts }: LogFile): boolean {
  return isMixed &&
    parts.some(({ journals }) => journals.length > 1 || journals.some(repeatsDelivery));
}

function repeatsDelivery(journal: Journal): boolean {
  const { kind, sender, seq } = journal.columns();
  const delivered = new Set<string>();
  return kind.some((each, i) => {
    const message = `${sender[i]}:${seq[i]}`;
    if (each !== DELIVER) return false;
    if (delivered.has(message)) return true;
    delivered.add(message);
    return false;
  });
}

/** Returns the runs that the logs mark explicitly, in order. */
function separateMarked({ logs, keys, directory }: LogFolder): RunLogs[] {
  const runs = new Map<string, { mark: RunMark; logs: ProcessLog[] }>();
  const parts = logs.map((log) => log.parts.filter(({ mark }) => mark !== null));
  const unnamed = parts.filter((own) => own.some(({ mark }) => mark!.run === null));
  if (new Set(unnamed.map(({ length }) => length)).size > 1) {
    throw new Error(
      `The logs in ${directory} have different numbers of runs, and nothing says which belong ` +
        "together: put the lines of each run in a separate folder",
    );
  }
  const longest = parts.reduce((most, { length }) => Math.max(most, length), 0);
  for (let i = 0; i < longest; i++) {
    for (const [log, own] of parts.entries()) {
      const part = own[i];
      if (part === undefined) continue;
      const { mark, journals, hasHoles, isComplete } = part;
      const id = mark!.run ?? `#${i}`;
      const run = runs.get(id) ?? { mark: mark!, logs: [] };
      // A process that joined later has a higher process count in its mark.
      if (mark!.peers > run.mark.peers) run.mark = mark!;
      runs.set(id, run);
      // A run that has only just started has no events yet.
      const owned = journals.length > 0 ? journals : [new Journal(keys.add(mark!.process))];
      for (const journal of owned) {
        const owner = keys.keyOf(journal.process);
        const { name } = mark!;
        run.logs.push({ log: logs[log]!, owner, name, journal, hasHoles, isComplete });
      }
    }
  }
  if (sumBy(runs.values(), ({ mark }) => mark.peers) > MAX_TOTAL_PROCESSES) {
    throw new Error(
      `The runs in ${directory} have more than ${MAX_TOTAL_PROCESSES.toLocaleString("en-US")} ` +
        "processes together, which is the limit: put them in several folders",
    );
  }
  return [...runs.values()].map((run) => ({ ...run, strays: [], doubt: null }));
}

/** Returns the runs in the unmarked parts of the logs, usually one. */
function separateUnmarked({ logs, keys }: LogFolder): RunLogs[] {
  const parts = logs.flatMap((log) =>
    log.parts.flatMap(({ mark, journals, ...part }) =>
      mark === null ? journals.map((journal) => ({ ...part, log, journal })) : []
    )
  );
  const known = new Set<ProcessKey>();
  for (const { log, journal } of parts) {
    if (!log.isAnonymous) known.add(keys.keyOf(journal.process));
    for (const sender of mentionedProcesses(journal)) known.add(keys.keyOf(sender));
  }
  if (known.size > MAX_LOGGED_PROCESSES) throw tooManyProcesses();
  refuseCaseVariants(known);
  const findOwner = createOwnerFinder(known);
  const own = parts.map((part): ProcessLog => {
    const { log, journal } = part;
    const owner = log.isAnonymous ? findOwner(log) : keys.keyOf(journal.process);
    return { ...part, owner, name: null };
  });
  const empty: ProcessLog[] = [];
  const strays: LogFile[] = [];
  for (const log of logs) {
    if (log.parts.length > 0) continue;
    const owner = toKey(log.name);
    if (owner === null || (typeof owner === "string" && !known.has(owner))) strays.push(log);
    else {
      const journal = new Journal(keys.add(owner));
      const hasHoles = log.unreadable > 0;
      empty.push({ log, owner, name: null, journal, hasHoles, isComplete: null });
    }
  }
  const journals = own.map(({ journal }) => journal);
  if (countsDeliveries(journals)) {
    const doubt = "each process numbers what it delivers, so the logs can't be compared: " +
      '"seq" has to be the number that the sender gave the message';
    return [{ mark: null, logs: own, strays, doubt }];
  }
  const runs = splitRuns(journals);
  if (runs instanceof Journal) {
    const { log } = own.find(({ journal }) => journal === runs)!;
    const doubt = log.isAnonymous
      ? `${log.file} has the same messages again, so it may hold several processes or runs: add ` +
        '"process" to each event, and put each run in a separate folder'
      : `${log.file} has the same messages again, so it may hold several runs: put the lines of ` +
        "each run in a separate folder";
    return [{ mark: null, logs: own, strays, doubt }];
  }
  return runs.map((journals) => ({
    mark: null,
    logs: [...own.map((log, i) => ({ ...log, journal: journals[i]! })), ...empty],
    strays,
    doubt: null,
  }));
}

/** Throws if two names differ only in case, since they may be the same process. */
function refuseCaseVariants(known: ReadonlySet<ProcessKey>): void {
  const names = new Map<string, ProcessKey>();
  for (const name of known) {
    const other = names.get(`${name}`.toLowerCase());
    if (other !== undefined) {
      throw new Error(
        `The logs have processes called ${other} and ${name}: if they are the same, use one name for both`,
      );
    }
    names.set(`${name}`.toLowerCase(), name);
  }
}

/**
 * Returns whether each process numbers its own deliveries, so that one message has different
 * numbers in different logs.
 *
 * If the n-th message has the same sender everywhere, the numbers may instead be ones that the
 * group agreed on.
 */
function countsDeliveries(journals: readonly Journal[]): boolean {
  const senders: number[] = [];
  let isMixed = false;
  let isShared = true;
  for (const journal of journals) {
    const { kind, sender, seq } = journal.columns();
    let delivered = 0;
    let first = 0;
    for (let i = 0; i < kind.length; i++) {
      if (kind[i] === MULTICAST) return false;
      if (kind[i] !== DELIVER) continue;
      if (delivered === 0) first = i;
      if (seq[first]! > 1 || seq[i] !== seq[first]! + delivered) return false;
      isMixed ||= sender[i] !== sender[first];
      senders[delivered] ??= sender[i]!;
      isShared &&= sender[i] === senders[delivered];
      delivered++;
    }
  }
  return isMixed && !isShared;
}
