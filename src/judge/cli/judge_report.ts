/** Collects the judged histories for `--report`, and writes the page. */

import { plural } from "../../base/plural.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { BUILD_DESCRIPTION } from "../../cli/version.ts";
import { commandLine } from "../../os/shell_quote.ts";
import { writeReport } from "../../report/cli/write_report.ts";
import type { JudgeSettings } from "../checkers/judgement.ts";
import { buildTimelines } from "../checkers/timelines.ts";
import type { UnreadableHistory } from "../host/history_files.ts";
import { buildJudgeReport } from "../report/build_report.ts";
import type { ReportedHistory } from "../report/history_report.ts";
import {
  describeHistory,
  type JudgedHistory,
  listCaveats,
  nameOf,
  verdictTitle,
} from "./judge_output.ts";

/** The options that repeat the judgements. */
interface RepeatedOptions extends JudgeSettings {
  readonly files: readonly string[];
  readonly each: boolean;
}

export class JudgeReport {
  readonly #file: string;
  readonly #histories: ReportedHistory[] = [];

  constructor(file: string) {
    this.#file = file;
  }

  add(judged: JudgedHistory): void {
    const { history, judgement } = judged;
    const { model, outcome, reason, violations, violatedKeys } = judgement;
    const omittedCount = violatedKeys.length - violations.length;
    this.#histories.push({
      name: nameOf(history.files),
      model: model?.name ?? null,
      outcome,
      verdict: reason === null ? verdictTitle(judgement) : `${verdictTitle(judgement)}: ${reason}`,
      notes: [
        ...describeHistory(judged),
        ...omittedCount > 0 ? [`Not drawn: ${plural(omittedCount, "other violated key")}.`] : [],
        ...listCaveats(judged),
      ],
      timeLabel: history.format === "operations" ? "time" : "event number",
      timelines: buildTimelines(judgement),
    });
  }

  addUnreadable({ files, error }: UnreadableHistory): void {
    this.#histories.push({
      name: nameOf(files),
      model: null,
      outcome: "inconclusive",
      verdict: "Unreadable",
      notes: [`${error.message}.`],
      timeLabel: "time",
      timelines: [],
    });
  }

  async write(options: RepeatedOptions, terminal: Terminal): Promise<void> {
    const { files, each, model, initial, isolation } = options;
    const command = commandLine([
      "mpcomm",
      "judge",
      ...model === undefined ? [] : ["--model", model],
      ...initial === undefined ? [] : [`--initial=${JSON.stringify(initial.value)}`],
      ...isolation === undefined ? [] : ["--isolation", isolation],
      ...each ? ["--each"] : [],
      ...files,
    ]);
    const provenance = { version: BUILD_DESCRIPTION, command, facts: [] };
    const data = buildJudgeReport({ histories: this.#histories }, provenance);
    await writeReport(this.#file, data, terminal);
  }
}
