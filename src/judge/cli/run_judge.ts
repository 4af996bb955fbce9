/** Runs `mpcomm judge`: reads histories, checks each, and prints the verdicts. */

import { plural } from "../../base/plural.ts";
import {
  EXIT_FAILURE,
  EXIT_SUCCESS,
  EXIT_USAGE,
  EXIT_VIOLATED,
  inputError,
  UsageError,
} from "../../cli/exit_codes.ts";
import type { OutputOptions } from "../../cli/options.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import type { Outcome } from "../../multicast/checkers/verdict.ts";
import { reportUnreadable } from "../../multicast/cli/run_verdicts.ts";
import { checkOutputFile } from "../../report/cli/write_report.ts";
import { findUnusedSetting, judgeHistory, type JudgeSettings } from "../checkers/judgement.ts";
import { getModel } from "../checkers/models.ts";
import type { History } from "../history/history.ts";
import { readHistories, type UnreadableHistory } from "../host/history_files.ts";
import {
  describeHistory,
  formatVerdict,
  formatVerdictTable,
  type JudgedHistory,
  listCaveats,
  nameOf,
  type TableRow,
  toJudgementEvent,
  toTableRow,
} from "./judge_output.ts";
import { JudgeReport } from "./judge_report.ts";

export interface JudgeOptions extends OutputOptions, JudgeSettings {
  readonly files: readonly string[];
  readonly each: boolean;
  readonly report?: string | undefined;
}

const EXIT_CODES: Readonly<Record<Outcome, number>> = {
  holds: EXIT_SUCCESS,
  violated: EXIT_VIOLATED,
  inconclusive: EXIT_FAILURE,
};

const FILE_IS_MISSING = "FILE is missing: the history to check";

/** Checks the histories in the files, and returns the exit code of the worst result. */
export async function runJudge(options: JudgeOptions, terminal: Terminal): Promise<number> {
  await checkOptions(options, terminal);
  const report = options.report === undefined ? null : new JudgeReport(options.report);
  const rows: TableRow[] = [];
  const errors: Error[] = [];
  /** Only the first is kept, so that many histories take no more memory than two. */
  let first: JudgedHistory | null = null;
  let exitCode = EXIT_SUCCESS;
  const histories = readHistories(options.files.length > 0 ? options.files : ["-"], {
    isSeparate: options.each,
    stdin: terminal.input,
    onFile: (file) => terminal.progress(`Reading ${file}`),
  });
  for await (const history of histories) {
    if ("error" in history) {
      errors.push(inputError(history.error));
      rows.push(toUnreadableRow(history));
      report?.addUnreadable(history);
      continue;
    }
    if (options.files.length === 0 && history.operations.length + history.problemCount === 0) {
      throw new UsageError(FILE_IS_MISSING);
    }
    const judged = judge(history, options, terminal);
    first ??= judged;
    rows.push(toTableRow(judged));
    report?.add(judged);
    exitCode = Math.max(exitCode, EXIT_CODES[judged.judgement.outcome]);
  }
  terminal.progress("");
  if (first === null) {
    for (const { message } of errors.slice(0, -1)) terminal.error(message);
    throw errors.at(-1);
  }
  for (const error of errors) {
    terminal.error(error.message);
    exitCode = Math.max(exitCode, error instanceof UsageError ? EXIT_USAGE : EXIT_FAILURE);
  }
  if (rows.length === 1) printJudgement(first, terminal);
  else terminal.result(formatVerdictTable(rows, terminal));
  await report?.write(options, terminal);
  return exitCode;
}

async function checkOptions(options: JudgeOptions, terminal: Terminal): Promise<void> {
  if (options.files.length === 0 && terminal.isStdinTerminal) throw new UsageError(FILE_IS_MISSING);
  const unused = options.model && findUnusedSetting(getModel(options.model), options);
  if (unused) throw new UsageError(unused);
  if (options.report !== undefined) await checkOutputFile(options.report);
}

function judge(history: History, options: JudgeOptions, terminal: Terminal): JudgedHistory {
  terminal.progress(`Checking ${plural(history.operations.length, "operation")}`);
  const judged = {
    history,
    judgement: judgeHistory(history, options),
    isModelInferred: options.model === undefined,
  };
  terminal.progress("");
  reportUnreadable(history, terminal);
  terminal.event(toJudgementEvent(judged));
  return judged;
}

function printJudgement(judged: JudgedHistory, terminal: Terminal): void {
  for (const sentence of describeHistory(judged)) terminal.print(sentence);
  terminal.result(formatVerdict(judged.judgement, terminal));
  for (const sentence of listCaveats(judged)) terminal.result(sentence);
}

function toUnreadableRow({ files }: UnreadableHistory): TableRow {
  const outcome = "unreadable";
  return { name: nameOf(files), model: "-", operations: "-", outcome, verdict: outcome };
}
