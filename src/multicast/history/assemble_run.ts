/**
 * Puts the logs of one run together, and finds out what they leave open.
 *
 * What a log doesn't say proves nothing. A process is incomplete if it left no log or an empty one,
 * if its log is cut off, or if it has lines or kinds of events that can't be read.
 *
 * @module
 */

import { DELIVER, Journal, MULTICAST } from "../../core/history/journal.ts";
import type { Problem } from "../../core/history/json_lines.ts";
import type { RunMark } from "../../core/history/parse_log.ts";
import {
  type ProcessKey,
  type ProcessKeys,
  tooManyProcesses,
} from "../../core/history/process_keys.ts";
import { parseRunFacts, type RunFacts } from "../../core/history/run.ts";
import { renumberView } from "../../core/history/view_lines.ts";
import { MAX_LOGGED_PROCESSES, ORDERS, type ProcessId } from "../../core/protocol/process.ts";
import { countOthers, hidesMessages, listKinds, UNDERSTOOD } from "./event_kinds.ts";
import type { LogFolder, LoggedRun, OwnLog, RunLogs } from "./log_folder.ts";
import { type GroupNumbers, numberProcesses } from "./process_numbers.ts";
import { readRunNotes } from "./run_notes.ts";

/** The order to judge by if nothing names one. */
const ORDER = "lamport";

/** The most views in a run. What a process is given when it joins is compared with all earlier ones. */
export const MAX_VIEWS = 10_000;

/**
 * Assembles a run.
 *
 * @param noted `run.json` if it is about this run; otherwise null.
 * @throws {Error} Two logs are of one process, or there are too many processes or views.
 */
export function assembleRun(
  folder: LogFolder,
  own: RunLogs,
  noted: LogFolder["facts"],
): Omit<LoggedRun, "ignored"> {
  refuseTwins(own.logs);
  refuseManyViews(own.logs, folder.directory);
  const { mark, logs } = own;
  const problems: Problem[] = [];
  const { group, facts } = readGroup(folder.keys, logs, mark?.peers ?? null, noted, problems);
  if (noted !== null && facts.processes > MAX_LOGGED_PROCESSES) throw tooManyProcesses();
  const { metadata, latencyOf } = facts;
  const { processes, names: logNames } = group;
  const notes = readRunNotes(metadata, processes);
  const read = readLogs(folder.keys, own, group, facts);
  const { journals, damaged, cut } = read;
  // `run.json` may say that a process didn't finish, or that a payload was wrong.
  const unreadFacts = problems.length === 0 ? null : `${problems[0]!.file} can't be read`;
  const unseen = unreadFacts ?? read.unseen ??
    (notes.version === null ? findNoDelivery(journals) : null);
  const incomplete = unreadFacts === null
    ? findIncomplete(processes, read, facts, noted === null && mark === null)
    : new Set(Array(processes).keys());
  // If no messages were meant to be multicast, none are missing.
  const isMeant = notes.messagesPerPeer === 0 || (mark !== null && incomplete.size === 0);
  const nothing = own.doubt ?? (isMeant ? null : findNothing(folder, mark, journals));
  // If nothing can be judged, the reason already says what was left out.
  const leftOut = nothing === null ? read.leftOut : [];
  return {
    order: mark?.order ?? folder.order ?? notedOrder(metadata) ?? ORDER,
    number: null,
    directory: folder.directory,
    run: {
      processes,
      journals,
      incomplete,
      ...(cut.size === 0 ? {} : { cut }),
      ...(facts.returns === undefined ? {} : { returns: facts.returns }),
    },
    logNames,
    damaged,
    unseen,
    nothing,
    latencyOf,
    metadata,
    notes: { ...notes, names: namesOf(group, logs, notes.names) },
    problems: [...problems, ...read.missing, ...leftOut],
    unreadable: 0,
  };
}

/** What the logs of a run say, and what they don't. */
interface ReadLogs {
  readonly journals: Map<ProcessId, Journal>;
  /** Processes that didn't finish, by their own logs. */
  readonly unfinished: Set<ProcessId>;
  readonly damaged: Set<ProcessId>;
  readonly cut: Set<ProcessId>;
  /** Logs with fewer events than were written. */
  readonly missing: Problem[];
  /** What was found and isn't understood. */
  readonly leftOut: Problem[];
  /** What else may be missing, in a sentence; null if nothing is. */
  unseen: string | null;
}

function readLogs(
  keys: ProcessKeys,
  { mark, logs, strays }: RunLogs,
  group: GroupNumbers,
  facts: RunFacts,
): ReadLogs {
  const read: ReadLogs = {
    journals: new Map(),
    unfinished: new Set(),
    damaged: new Set(),
    cut: new Set(facts.cut),
    missing: [],
    leftOut: [],
    unseen: null,
  };
  const isNoted = logs.some(({ journal }) => has(journal, MULTICAST));
  for (const { log: { file, others }, owner, journal, hasHoles, isComplete } of logs) {
    const process = group.numbers.get(owner)!;
    const written = facts.events?.[process] ?? null;
    if (mark !== null && isComplete !== true) read.unfinished.add(process);
    if (mark !== null && isComplete === null) read.cut.add(process);
    if (hasHoles) read.damaged.add(process);
    if (journal.length < (written ?? 0)) {
      read.damaged.add(process);
      const reason = `Events are missing: the log has ${journal.length} of ${written}`;
      read.missing.push({ file, line: 0, reason });
    }
    const known = { multicasts: has(journal, MULTICAST), deliveries: has(journal, DELIVER) };
    if (hidesMessages(others, known, isNoted)) {
      read.damaged.add(process);
      read.unseen ??= `${file} has events of unknown kinds`;
      const reason = `Events called ${listKinds(others)} are left out: ${UNDERSTOOD}`;
      read.leftOut.push({ file, line: 0, reason });
    }
    // An empty log proves that nothing happened only if `run.json` or a mark says so, too.
    const isSilent = journal.length === 0 && mark === null && (written !== 0 || hasHoles);
    if (!isSilent) read.journals.set(process, renumbered(journal, process, keys, group));
  }
  for (const { file, unreadable } of strays) {
    if (unreadable === 0) {
      read.leftOut.push({ file, line: 0, reason: "No event says which process wrote this log" });
    }
    read.unseen ??= `${file} has no events`;
  }
  return read;
}

/** Finds the processes whose silence proves nothing.
 *
 * @param isUntold Whether nothing says who finished. */
function findIncomplete(
  processes: number,
  { journals, unfinished, damaged }: ReadLogs,
  facts: RunFacts,
  isUntold: boolean,
): Set<ProcessId> {
  const all = Array.from({ length: processes }, (_, process) => process);
  const lost = all.filter((process) => !journals.has(process));
  // Those who waited for a process that is missing may have been stopped.
  if (isUntold && lost.some((process) => !damaged.has(process))) return new Set(all);
  return new Set([...facts.incomplete, ...unfinished, ...damaged, ...lost]);
}

/** The order in `run.json`. */
function notedOrder({ order }: RunFacts["metadata"]): string | undefined {
  return ORDERS.find((known) => known === order);
}

function refuseManyViews(logs: readonly OwnLog[], directory: string): void {
  const numbers = new Set(logs.flatMap(({ journal }) => journal.views.map(({ number }) => number)));
  if (numbers.size <= MAX_VIEWS) return;
  throw new Error(
    `A run in ${directory} has more than ${
      MAX_VIEWS.toLocaleString("en-US")
    } views, which is the limit`,
  );
}

function refuseTwins(logs: readonly OwnLog[]): void {
  const files = new Map<ProcessKey, string>();
  for (const { log: { file }, owner } of logs) {
    const other = files.get(owner);
    if (other !== undefined) {
      throw new Error(
        `${other} and ${file} both belong to process ${owner}: if they are of different runs, put ` +
          "each run in a folder of its own",
      );
    }
    files.set(owner, file);
  }
}

/** Finds out who took part, from `run.json` if it is valid; otherwise, or where it is silent, from
 * the logs. */
function readGroup(
  keys: ProcessKeys,
  logs: readonly OwnLog[],
  peers: number | null,
  noted: LogFolder["facts"],
  problems: Problem[],
): { group: GroupNumbers; facts: RunFacts } {
  const owners = new Set(logs.map(({ owner }) => owner));
  const mentioned = new Set(owners);
  for (const { journal } of logs) {
    for (const number of othersIn(journal)) mentioned.add(keys.keyOf(number));
  }
  if (mentioned.size > MAX_LOGGED_PROCESSES) throw tooManyProcesses();
  const marked = peers === null
    ? null
    : numberProcesses(owners, mentioned, { processes: peers, names: [] });
  const shown = marked ?? numberProcesses(owners, mentioned)!;
  const absent = {
    processes: shown.processes,
    incomplete: new Set<ProcessId>(),
    latencyOf: "own-delivery",
    metadata: {},
  } as const;
  if (noted === null) return { group: shown, facts: absent };
  const { file, text } = noted;
  try {
    if (text instanceof Error) throw text;
    const facts = parseRunFacts(text, absent);
    const { processes } = facts;
    const { names } = readRunNotes(facts.metadata, processes);
    const group = numberProcesses(owners, mentioned, { processes, names });
    if (group !== null) return { group, facts };
    const stranger = [...owners].find((owner) => typeof owner === "string" || owner >= processes);
    throw new RangeError(`"processes" is ${processes}, but process ${stranger} has a log`);
  } catch (error) {
    problems.push({ file, line: 1, reason: (error as Error).message });
    return { group: shown, facts: absent };
  }
}

/** The senders of the messages that a process received or delivered, and those whom it was in a
 * group with. */
export function othersIn(journal: Journal): ReadonlySet<number> {
  const { kind, sender } = journal.columns();
  const others = new Set<number>();
  for (let i = 0; i < kind.length; i++) if (kind[i] !== MULTICAST) others.add(sender[i]!);
  for (const { members, left } of journal.views) {
    for (const process of [...members, ...left.map(({ process }) => process)]) others.add(process);
  }
  return others;
}

/** A journal with the group's numbers. */
function renumbered(
  journal: Journal,
  process: ProcessId,
  keys: ProcessKeys,
  { numbers }: GroupNumbers,
): Journal {
  const columns = journal.columns();
  const { kind, sender } = columns;
  const known: ProcessId[] = [];
  for (let i = 0; i < kind.length; i++) {
    sender[i] = kind[i] === MULTICAST
      ? process
      : known[sender[i]!] ??= numbers.get(keys.keyOf(sender[i]!))!;
  }
  const own = new Journal(process, columns);
  for (const view of journal.views) {
    own.view(renumberView(view, (other) => numbers.get(keys.keyOf(other))!));
  }
  return own;
}

/** What a report calls the processes. */
function namesOf(
  { processes, numbers, names }: GroupNumbers,
  logs: readonly OwnLog[],
  noted: readonly (string | null)[],
): readonly (string | null)[] {
  const own = new Map(logs.map(({ owner, name }) => [numbers.get(owner), name]));
  return Array.from(
    { length: processes },
    (_, process) => noted[process] ?? own.get(process) ?? names?.[process] ?? null,
  );
}

function has(journal: Journal, wanted: number): boolean {
  return journal.columns().kind.includes(wanted);
}

/** Any order would hold for messages that no process delivered. Views, like a `run.json` that mpcomm
 * wrote, may explain why there is no delivery. */
function findNoDelivery(journals: ReadonlyMap<ProcessId, Journal>): string | null {
  if (journals.values().some(({ views }) => views.length > 0)) return null;
  const have = (kind: number) => journals.values().some((journal) => has(journal, kind));
  return have(MULTICAST) && !have(DELIVER) ? "no log has a delivery" : null;
}

/** Says why nothing can be judged; null if something can. */
function findNothing(
  { logs, directory }: LogFolder,
  mark: RunMark | null,
  journals: ReadonlyMap<ProcessId, Journal>,
): string | null {
  if (journals.values().some((journal) => has(journal, DELIVER))) return null;
  const others = countOthers(logs);
  if (others.size > 0) return `the events are called ${listKinds(others)}, but ${UNDERSTOOD}`;
  if (journals.values().some((journal) => has(journal, MULTICAST))) return null;
  if (journals.values().some((journal) => journal.length > 0)) {
    return `the logs in ${directory} have neither multicasts nor deliveries`;
  }
  return logs.some(({ unreadable }) => unreadable > 0)
    ? `no line in ${directory} is an event; ${UNDERSTOOD}`
    : `the logs in ${directory} have no events${mark === null ? "" : " of this run"}`;
}
