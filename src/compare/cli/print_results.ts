/** Prints the results of checked runs: the table, the conclusion, and then the evidence. */

import { stripVTControlCharacters } from "node:util";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { explainMessageIdOnce } from "../../multicast/cli/message_notation.ts";
import type { RunSummary } from "../../report/run_event.ts";
import { formatRuns } from "../../report/run_table.ts";

const ROUND_DEFINITION =
  "A round is a position in the processes' delivery logs. It is out of order if they differ there.";
const BRIEF_ROUND_DEFINITION =
  "A round is a position in the delivery logs, out of order if they differ there.";

export interface Results {
  readonly summaries: readonly RunSummary[];
  readonly conclusion: readonly string[];
  /** The witnesses of violations, and the reasons why properties can't be checked. */
  readonly explanations: readonly string[];
}

/** Whether the results go to a terminal, where the table and the verdict must share 24 rows. */
export function isBrief(terminal: Terminal): boolean {
  return terminal.isStdoutTerminal && !terminal.json;
}

export function printResults(
  { summaries, conclusion, explanations }: Results,
  terminal: Terminal,
): void {
  const table = formatRuns(summaries, terminal, terminal.tableWidth);
  if (isBrief(terminal)) {
    // The legend goes above the table, so that it is the first to scroll away.
    const lines = table.split("\n");
    const legendAt = lines.findIndex((line) => stripVTControlCharacters(line).startsWith("* "));
    terminal.print(terminal.dim(BRIEF_ROUND_DEFINITION));
    terminal.result([lines[legendAt], ...lines.toSpliced(legendAt, 1)].join("\n"));
    for (const sentence of conclusion) terminal.print(terminal.bold(sentence));
  } else {
    terminal.result(table);
    terminal.print(terminal.dim(ROUND_DEFINITION));
    if (conclusion.length > 0) terminal.print("");
    for (const sentence of conclusion) terminal.print(sentence);
    if (explanations.length > 0) terminal.print("");
  }
  for (const sentence of explanations) {
    terminal.print(sentence);
    explainMessageIdOnce(sentence, terminal);
  }
}
