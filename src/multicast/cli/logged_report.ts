/**
 * A report on runs that were read from a folder.
 *
 * @module
 */

import type { Terminal } from "../../core/cli/terminal/terminal.ts";
import { BUILD } from "../../core/cli/version.ts";
import type { OrderReport, Provenance, ReportData } from "../../report/report_data.ts";
import type { RunEvent } from "../../report/run_event.ts";
import { mostMulticast } from "../checkers/measures.ts";
import { readTrace, type RunNotes, TRACE_FILE } from "../host/log_directory.ts";
import { reportedLinks } from "../report/latency_report.ts";
import { isMeaningless, type JudgedLog, loggedEvent } from "./judge_run.ts";
import { multicastReport, reportRun } from "./multicast_report.ts";
import { commandLine, optionWords } from "../../core/host/shell_quote.ts";

/** Where the logs are, which order they belong to, and where to write the report. */
export interface LogSource {
  readonly dir: string;
  readonly order?: string | undefined;
  readonly out?: string | undefined;
}

/** Makes the report that the original run would have made, as far as `run.json` has the data.
 *
 * @param source The arguments with which `mpcomm report` makes it again.
 * @param onUnreadable Called if the report lacks a `network.json` because that can't be read. */
export async function loggedReport(
  runs: readonly JudgedLog[],
  terminal: Terminal,
  source: LogSource,
  onUnreadable: () => void = () => {},
): Promise<ReportData> {
  const orders: OrderReport[] = [];
  const origins: (string | null)[] = [];
  for (const judged of runs) {
    const { directory, run, damaged, latencyOf, notes, nothing, logNames } = judged.logged;
    const trace = await readTrace(directory, run.processes).catch((error: Error) => {
      terminal.event({
        event: "problem",
        file: `${directory}/${TRACE_FILE}`,
        line: 0,
        reason: error.message,
      });
      terminal.warn(error.message);
      onUnreadable();
      return null;
    });
    const { delays, origin } = reportedLinks(run, latencyOf, notes.delaysMs);
    origins.push(origin);
    orders.push(
      await reportRun({
        event: fullEvent(judged),
        judgement: judged.judgement,
        // Then nothing says who finished either.
        ...(isMeaningless(judged.logged)
          ? { run: { ...run, incomplete: new Set() }, damaged: new Set() }
          : { run, damaged }),
        names: notes.names,
        logNames,
        regions: notes.regions,
        problems: [
          ...isMeaningless(judged.logged) ? [`nothing can be judged: ${nothing}`] : [],
          ...notes.problems,
        ],
        delays,
        trace,
      }),
    );
  }
  return multicastReport(
    orders,
    loggedProvenance(runs, source),
    origins.find((origin) => origin !== null) ?? null,
    { isPlanned: runs.every(({ logged }) => logged.notes.messagesPerPeer !== null) },
  );
}

/** The run's event, completed with the notes in `run.json`. */
function fullEvent({ logged, judgement, event }: JudgedLog): RunEvent {
  const { messagesPerPeer, senders, datagrams, bytes, isUnpaced } = logged.notes;
  return loggedEvent(logged, judgement, {
    messagesPerPeer: messagesPerPeer ?? mostMulticast(logged.run),
    ...(senders === null ? {} : { senders }),
    ...(datagrams === null || bytes === null ? {} : { traffic: { datagrams, bytes } }),
    measuresRate: isUnpaced,
    ...(event.demanded === undefined ? {} : { demanded: event.demanded }),
  });
}

/** The option `--report`, with its value as a shell reads it. */
const REPORT_OPTION = / --report ([\w@%+=:,./-]+|('[^']*'|\\')+)/g;

/**
 * Returns the provenance. If the command that made the logs makes exactly these runs, it also makes
 * the report again.
 */
function loggedProvenance(
  runs: readonly JudgedLog[],
  { dir, order, out }: LogSource,
): Provenance {
  const noted = runs.map(({ logged }) => logged.notes);
  const first = <Key extends keyof RunNotes>(key: Key) =>
    noted.map((notes) => notes[key]).find((value) => value !== null) ?? null;
  const [command, ...others] = new Set(noted.map((notes) => notes.command));
  const facts = noted.find(({ facts }) => facts.length > 0)?.facts ?? [];
  const version = first("version") ?? BUILD;
  const makesAll = command !== null && command !== undefined && others.length === 0 &&
    makesExactly(command, runs);
  if (makesAll) return { version, command, facts };
  const origins = [command, ...others].flatMap((each) => each ?? [])
    .map((each) => ["The logs were made by", each.replaceAll(REPORT_OPTION, "")] as const);
  const words = ["mpcomm", "report", dir, ...optionWords({ "--order": order, "--out": out })];
  return { version, command: commandLine(words), facts: [...facts, ...origins] };
}

/** Whether the command makes runs of exactly these orders. */
function makesExactly(command: string, runs: readonly JudgedLog[]): boolean {
  const orders = runs.map(({ logged }) => logged.order);
  if (runs.some(({ logged }) => logged.metadata.order !== logged.order)) return false;
  const made = / --order ([\w,-]+)/.exec(command)?.[1];
  return made === undefined || made.split(",").sort().join() === orders.sort().join();
}
