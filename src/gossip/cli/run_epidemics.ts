/**
 * Runs `mpcomm simulate gossip` without `--swarm`: simulated epidemics, optionally compared with
 * the tables of Demers et al.
 */

import { formatInteger, plural } from "../../base/plural.ts";
import { formatTable } from "../../text/table.ts";
import { catchSignals } from "../../cli/signals.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { formatNumberRange, type NumberRange } from "../../cli/values/numbers.ts";
import { checkOutputFile } from "../../report/cli/write_report.ts";
import type { EpidemicRow, EpidemicTable, PaperComparison } from "../report/gossip_report.ts";
import {
  type DeviationVerdict,
  PAPER_MEASURES,
  PAPER_NODES,
  PAPER_TABLES,
  type PaperMeasure,
  requiredTrials,
} from "../simulator/demers_1987.ts";
import type { EpidemicOptions } from "../simulator/epidemic.ts";
import { EpidemicRunner } from "./epidemic_runner.ts";
import { selectedReaction } from "./mongering_options.ts";

interface SeedAndReportOptions {
  readonly seed: number | undefined;
  readonly report: string | undefined;
}

/** The options of `mpcomm simulate gossip` without `--against` and `--swarm`. */
export interface EpidemicRunOptions
  extends SeedAndReportOptions, Pick<EpidemicOptions, "nodes" | "mode" | "stop" | "fanout"> {
  readonly blind: boolean;
  readonly k: NumberRange;
  readonly trials: number;
}

/** The options of `mpcomm simulate gossip --against`. */
export interface GossipComparisonOptions extends SeedAndReportOptions {
  readonly against: string;
  readonly trials: number | undefined;
}

/** Runs the trials for each k. Returns the exit code. */
export async function runEpidemics(
  options: EpidemicRunOptions,
  terminal: Terminal,
): Promise<number> {
  if (options.report !== undefined) await checkOutputFile(options.report);
  using signals = catchSignals({ terminal });
  const { nodes, mode, stop, fanout, trials } = options;
  const reaction = selectedReaction(options);
  const runner = new EpidemicRunner(options, terminal, signals.stop);
  const trialsText = plural(trials, "trial", "trials");
  terminal.print(
    `Simulating a rumor among ${
      formatInteger(nodes)
    } nodes (${mode}, ${reaction}, ${stop}), ${trialsText} ` +
      `for each k, from seed ${runner.seed}`,
  );
  const epidemic = { nodes, mode, reaction, stop, fanout };
  const table = await runner.run(epidemic, options.k, () => trials);
  if (table.rows.length === 0) {
    terminal.print("No trials completed.");
    return signals.exitCode(0);
  }
  terminal.result(formatRows(table.rows, terminal));
  await runner.writeReport(
    `A rumor among ${formatInteger(nodes)} nodes (${table.title})`,
    { nodes, tables: [table], summary: null },
    [
      "--peers",
      String(nodes),
      "--mode",
      mode,
      `--${reaction}`,
      "--stop-rule",
      stop,
      "--k",
      formatNumberRange(options.k),
      "--fanout",
      String(fanout),
      "--trials",
      String(trials),
    ],
    [
      ["Nodes", formatInteger(nodes)],
      ["Mode", mode],
      ["Interest lost by", reaction],
      ["Stop", stop],
      ["Partners per cycle", String(fanout)],
      ["Trials per k", formatInteger(trials)],
    ],
  );
  terminal.print(
    "Residue: the share of nodes that never received the rumor. Traffic: how often it was sent, " +
      "per node. Heard: the cycle in which it arrived.",
  );
  return signals.exitCode(0);
}

function formatRows(rows: readonly EpidemicRow[], terminal: Terminal): string {
  return formatTable(
    ["k", "residue", "traffic", "last heard", "average"],
    rows.map(({ k, residue, traffic, tLast, tAverage }) => [
      String(k),
      formatThreeDigits(residue.mean),
      formatThreeDigits(traffic.mean),
      tLast.mean.toFixed(1),
      tAverage.mean.toFixed(1),
    ]),
    { alignRight: [0, 1, 2, 3, 4], styleHeader: (text) => terminal.bold(text) },
  );
}

/**
 * Runs the trials for each row of the paper's tables, and compares the results. Returns the exit
 * code.
 */
export async function compareEpidemics(
  options: GossipComparisonOptions,
  terminal: Terminal,
): Promise<number> {
  const { report, against, trials } = options;
  if (report !== undefined) await checkOutputFile(report);
  using signals = catchSignals({ terminal });
  const runner = new EpidemicRunner(options, terminal, signals.stop);
  terminal.print(
    `Simulating the tables of Demers et al. 1987, section 1.4, ${PAPER_NODES} nodes, from seed ` +
      runner.seed,
  );
  const tables: EpidemicTable[] = [];
  for (const paper of PAPER_TABLES) {
    const { mode, reaction, stop, rows } = paper;
    const table = await runner.run(
      { nodes: PAPER_NODES, mode, reaction, stop, fanout: 1 },
      { first: 1, last: rows.length },
      (k) => trials ?? requiredTrials(rows[k - 1]!),
      paper,
    );
    if (table.rows.length === 0) continue;
    terminal.result(formatComparison(table, terminal));
    tables.push(table);
  }
  const measures = tables.flatMap(({ rows }) => rows.flatMap(comparedMeasures));
  const counts = { within: 0, beyond: 0, undecided: 0 };
  for (const { paper } of measures) counts[paper.verdict]++;
  const isInterrupted = signals.caught !== null;
  if (!isInterrupted) {
    terminal.event({ event: "against", paper: against, figures: measures.length, ...counts });
  }
  const summaryText = `${isInterrupted ? "Stopped before the end. " : ""}${
    summarizeComparison(measures.length, counts)
  }`;
  terminal.result(`\n${summaryText}`);
  if (tables.length > 0) {
    await runner.writeReport(
      "Epidemics compared with the tables of Demers et al. 1987",
      { nodes: PAPER_NODES, tables, summary: summaryText },
      ["--against", against, ...(trials === undefined ? [] : ["--trials", String(trials)])],
      [
        ["Paper", "Epidemic Algorithms for Replicated Database Maintenance, section 1.4"],
        ["Nodes", String(PAPER_NODES)],
      ],
    );
  }
  return signals.exitCode(0);
}

/** Returns the measures of a row for which the paper gives a value. */
function comparedMeasures(row: EpidemicRow) {
  return PAPER_MEASURES.map((measure) => ({
    measure,
    mean: row[measure].mean,
    paper: row[measure].paper!,
  }));
}

function formatComparison({ title, rows }: EpidemicTable, terminal: Terminal): string {
  const header = ["k", "residue", "paper", "", "traffic", "paper", "", "last", "paper", ""];
  const cells = rows.map((row) => [
    String(row.k),
    ...comparedMeasures(row).flatMap(({ measure, mean, paper }) => [
      measure === "tLast" ? mean.toFixed(1) : formatThreeDigits(mean),
      String(paper.value),
      formatDeviation(paper, measure, terminal),
    ]),
  ]);
  const body = formatTable(header, cells, {
    alignRight: [0, 1, 2, 3, 4, 5, 6, 7, 8, 9],
    styleHeader: (text) => terminal.bold(text),
  });
  return `\n${terminal.bold(title)}\n${body}`;
}

/** Formats a deviation: in cycles for `tLast`, and in percent for the other measures. */
function formatDeviation(
  { deviation, verdict }: PaperComparison,
  measure: PaperMeasure,
  terminal: Terminal,
): string {
  const digits = (measure === "tLast" ? deviation : 100 * deviation).toFixed(1);
  const sign = Number(digits) > 0 ? "+" : "";
  const text = `${sign}${Number(digits) === 0 ? "0.0" : digits}${measure === "tLast" ? "" : "%"}`;
  if (verdict === "within") return text;
  return verdict === "beyond" ? terminal.red(`${text} !`) : `${text} ?`;
}

const TOLERANCES_NOTE =
  "Tolerances: residue 10 % (20 % from k = 4 on), traffic 3 %, last heard 0.5 cycles (1 for " +
  "blind with a coin).";

function summarizeComparison(
  measureCount: number,
  { within, beyond, undecided }: Readonly<Record<DeviationVerdict, number>>,
): string {
  if (measureCount === 0) return "No rows completed.";
  const headline = beyond + undecided === 0
    ? `All ${measureCount} figures are within the tolerances.`
    : `${within} of ${measureCount} figures are within the tolerances.`;
  const exceptions = [
    ...(beyond === 0 ? [] : [`${beyond} outside, marked with "!".`]),
    ...(undecided === 0
      ? []
      : [`${undecided} outside by no more than twice our standard error, marked with "?".`]),
  ];
  return [headline, ...exceptions, TOLERANCES_NOTE].join(" ");
}

function formatThreeDigits(value: number): string {
  return value === 0 ? "0" : value.toPrecision(3);
}
