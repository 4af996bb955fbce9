/**
 * Lists this machine's processes, with their parents, groups and terminals.
 *
 * On Linux the data comes from /proc, and elsewhere from `ps`.
 */

import { libc } from "./libc.ts";
import { tryToRead } from "./open_files.ts";
import { programOutput } from "./subprocess.ts";
import { findErrno } from "./transient_error.ts";

export interface ProcessRow {
  readonly pid: number;
  /** Its parent, or the process that adopted it. */
  readonly parent: number;
  /** Its process group. */
  readonly group: number;
  /** The foreground process group of its terminal; 0 or less without a terminal. */
  readonly terminalGroup: number;
  readonly isZombie: boolean;
  /** Whether it is on a processor or waiting for one. On Linux, only its main thread counts. */
  readonly isRunnable: boolean;
  /** The resident set size, including shared memory; 0 if unavailable. */
  readonly residentBytes: number;
}

/** By PID. */
export type ProcessTable = ReadonlyMap<number, ProcessRow>;

export const PS_ARGS = "-A -o pid= -o stat= -o ppid= -o pgid= -o tpgid= -o rss=";

/** The maximum number of /proc files to open concurrently. */
const MAX_CONCURRENT_READS = 32;

const ABSENT_PROCESS_ERRNOS: ReadonlySet<unknown> = new Set([
  "EACCES",
  "ENOENT",
  "EPERM",
  "os error 3", // ESRCH, for which Deno has no name: it exited after its file was opened.
]);

/**
 * Matches a line of /proc/PID/stat: pid (name) state ppid pgrp session tty tpgid, 15 more fields,
 * rss in pages, and so on. See proc_pid_stat(5). The name may contain spaces, parentheses and line
 * breaks.
 */
const PROC_STAT_LINE =
  /^(\d+) \(.{0,64}?\) (\S) (\d+) (\d+) -?\d+ -?\d+ (-?\d+) (?:(?:\S+ ){15}(\d+))?[^\n]*$/gms;

const PS_LINE = /^ *(\d+) +(\S)\S* +(\d+) +(\d+) +(-?\d+)(?: +(\d+))? *$/gm;

/**
 * Lists all processes, in a few milliseconds.
 *
 * @throws {Error} if /proc and `ps` are both missing.
 */
export async function listProcesses(): Promise<ProcessTable> {
  const pids = listPids();
  const table = pids === null ? await runPs() : await readProcesses(pids);
  if (!table.has(Deno.pid)) throw new Error("Can't list this machine's processes");
  return table;
}

/**
 * Lists the processes of one process group. On Linux this is much faster than listing all
 * processes.
 *
 * @throws {Error} if /proc and `ps` are both missing.
 */
export async function listGroup(group: number): Promise<ProcessRow[]> {
  const memberPids = listPids()?.filter((pid) => libc("getpgid")(pid) === group);
  const table = memberPids === undefined ? await listProcesses() : await readProcesses(memberPids);
  return [...table.values()].filter((row) => row.group === group);
}

/**
 * Lists this process and its visible ancestors, nearest first.
 *
 * @throws {Error} if /proc and `ps` are both missing.
 */
export async function listAncestry(): Promise<ProcessRow[]> {
  const table = listPids() === null ? await runPs() : null;
  const rows: ProcessRow[] = [];
  for (let pid = Deno.pid; !rows.some((row) => row.pid === pid);) {
    const row = (table ?? await readProcesses([pid])).get(pid);
    if (row === undefined) break;
    rows.push(row);
    pid = row.parent;
  }
  return rows;
}

/**
 * Lists the processes in /proc, except for those of `known` that are still in the same group. This
 * saves a caller that polls from reading about the whole machine each time. It also removes the
 * processes that are gone from `known`. Returns null without a usable /proc.
 */
export function listOtherProcesses(known: Map<number, ProcessRow>): ProcessTable | null {
  const pids = listPids();
  if (pids === null) return null;
  for (const [pid, { group }] of known) if (libc("getpgid")(pid) !== group) known.delete(pid);
  const lines = pids.filter((pid) => !known.has(pid))
    .map((pid) => tryToRead(() => Deno.readTextFileSync(`/proc/${pid}/stat`)));
  return parseProcesses(lines.join(""), libc("getpagesize")());
}

/** Returns the PIDs in /proc, or null if /proc is missing or belongs to another PID namespace. */
function listPids(): number[] | null {
  try {
    if (Deno.readLinkSync("/proc/self") !== String(Deno.pid)) return null;
    return Array.from(Deno.readDirSync("/proc"), ({ name }) => Number(name)).filter((n) => n > 0);
  } catch {
    return null;
  }
}

async function readProcesses(pids: readonly number[]): Promise<ProcessTable> {
  const lines: string[] = [];
  for (let start = 0; start < pids.length; start += MAX_CONCURRENT_READS) {
    lines.push(...await Promise.all(pids.slice(start, start + MAX_CONCURRENT_READS).map(readStat)));
  }
  return parseProcesses(lines.join(""));
}

/** Returns "" if the process has exited, or belongs to another user and is hidden. */
async function readStat(pid: number): Promise<string> {
  try {
    return await Deno.readTextFile(`/proc/${pid}/stat`);
  } catch (error) {
    if (ABSENT_PROCESS_ERRNOS.has(findErrno(error as Error))) return "";
    throw error;
  }
}

/** `ps` runs outside this process's group, so that it isn't counted as a member. */
async function runPs(): Promise<ProcessTable> {
  const { stdout } = await programOutput("ps", { args: PS_ARGS.split(" "), detached: true });
  return parseProcesses(new TextDecoder().decode(stdout));
}

/** Parses the output of /proc or `ps`, skipping unreadable lines. */
export function parseProcesses(text: string, pageBytes = 4096): ProcessTable {
  const table = new Map<number, ProcessRow>();
  const linePattern = /^\d+ \(/.test(text) ? PROC_STAT_LINE : PS_LINE;
  for (
    const [, pid, state, parent, group, terminalGroup, resident = 0] of text.matchAll(linePattern)
  ) {
    table.set(Number(pid), {
      pid: Number(pid),
      parent: Number(parent),
      group: Number(group),
      terminalGroup: Number(terminalGroup),
      isZombie: state === "Z",
      isRunnable: state === "R",
      residentBytes: Number(resident) * (linePattern === PS_LINE ? 1024 : pageBytes),
    });
  }
  return table;
}

/**
 * Returns the process groups of `rootPid` and its descendants. Orphaned descendants can't be found.
 */
export function descendantGroups(table: ProcessTable, rootPid: number): Set<number> {
  const groups = new Set<number>();
  for (const { pid, group } of table.values()) {
    if (group > 1 && isInSubtree(table, pid, rootPid)) groups.add(group);
  }
  return groups;
}

/** Whether `pid` is `rootPid` or one of its descendants. */
function isInSubtree(table: ProcessTable, pid: number, rootPid: number): boolean {
  // A table read while processes started and exited might contain cycles.
  for (let steps = 0, ancestor = pid; ancestor > 0 && steps <= table.size; steps++) {
    if (ancestor === rootPid) return true;
    ancestor = table.get(ancestor)?.parent ?? 0;
  }
  return false;
}

/**
 * Whether a process may give the terminal to a process group that it starts. Its own group must be
 * in the foreground, and no other member of that group may need the terminal. A waiting ancestor,
 * such as a script, doesn't need it; another process in the pipeline, such as a pager, might.
 */
export function canPassTerminal(table: ProcessTable, selfPid: number): boolean {
  const ownRow = table.get(selfPid);
  if (ownRow === undefined || ownRow.terminalGroup !== ownRow.group) return false;
  return table.values().every(({ pid, group }) =>
    group !== ownRow.group || isInSubtree(table, selfPid, pid) || isInSubtree(table, pid, selfPid)
  );
}

/**
 * Whether the process is outside its terminal's foreground group, because it was started with `&`.
 */
export function isInBackground(table: ProcessTable, selfPid: number): boolean {
  const ownRow = table.get(selfPid);
  return ownRow !== undefined && ownRow.terminalGroup > 0 && ownRow.terminalGroup !== ownRow.group;
}

/** Returns the name of a process's program; "" if it has exited. */
export function processName(pid: number): Promise<string> {
  return readProcessText(pid, "comm", "ucomm");
}

/** Returns a process's command line, as `ps` shows it; "" if it has exited. */
export function processTitle(pid: number): Promise<string> {
  return readProcessText(pid, "cmdline", "args");
}

/** Whether a process is stopped by a signal, as after Ctrl-Z. */
export async function isSuspended(pid: number): Promise<boolean> {
  return /^T|\) T [^)]*$/.test(await readProcessText(pid, "stat", "stat"));
}

async function readProcessText(pid: number, procFile: string, psField: string): Promise<string> {
  if (Deno.build.os === "linux") {
    const text = await Deno.readTextFile(`/proc/${pid}/${procFile}`).catch(() => "");
    return text.replaceAll("\0", " ").trim();
  }
  const args = ["-o", `${psField}=`, "-p", String(pid)];
  const { stdout } = await programOutput("ps", { args, detached: true });
  return new TextDecoder().decode(stdout).trim();
}
