/**
 * Runs simulated epidemics, each in many trials, and outputs the results as JSON events and a
 * report.
 */

import type { Terminal } from "../../cli/terminal/terminal.ts";
import type { NumberRange } from "../../cli/values/numbers.ts";
import { BUILD_DESCRIPTION } from "../../cli/version.ts";
import { commandLine } from "../../os/shell_quote.ts";
import { writeReport } from "../../report/cli/write_report.ts";
import { createReportData, type Provenance } from "../../report/report_data.ts";
import type { CampaignOptions } from "../../simulation/cli/campaign.ts";
import { runInSlices, Yielder } from "../../simulation/cli/yielder.ts";
import {
  epidemicCurves,
  type EpidemicReport,
  type EpidemicRow,
  type EpidemicTable,
} from "../report/gossip_report.ts";
import {
  compareWithPaper,
  type Deviation,
  PAPER_MEASURES,
  type PaperMeasure,
  type PaperRow,
  type PaperTable,
} from "../simulator/demers_1987.ts";
import type { EpidemicOptions } from "../simulator/epidemic.ts";
import { type EpidemicMeasure, EpidemicTrials } from "../simulator/epidemic_trials.ts";

/** A row of the paper's table, and the simulation's deviations from it. */
interface PaperRowComparison {
  readonly paper: PaperRow;
  readonly deviations: Readonly<Record<PaperMeasure, Deviation>>;
}

export class EpidemicRunner {
  readonly seed: number;
  readonly #reportPath: string | undefined;
  readonly #terminal: Terminal;
  readonly #stopSignal: AbortSignal;

  /** Picks a random seed unless one is given. `stop` interrupts the run. */
  constructor(
    { seed, report: reportPath }: Pick<CampaignOptions, "seed" | "report">,
    terminal: Terminal,
    stop: AbortSignal,
  ) {
    this.seed = seed ?? crypto.getRandomValues(new Uint32Array(1))[0]!;
    this.#reportPath = reportPath;
    this.#terminal = terminal;
    this.#stopSignal = stop;
  }

  /**
   * Runs the trials for each k, and emits one event per k. If `paper` is given, the event includes
   * a comparison with that table.
   *
   * @returns A table of the completed rows.
   */
  async run(
    epidemic: Omit<EpidemicOptions, "k">,
    kRange: NumberRange,
    trialCount: (k: number) => number,
    paper: PaperTable | null = null,
  ): Promise<EpidemicTable> {
    const { mode, reaction, stop } = epidemic;
    const variant = `${mode}, ${reaction}, ${stop}`;
    const title = paper === null ? variant : `Table ${paper.number}: ${variant}`;
    const rows: EpidemicRow[] = [];
    for (let k = kRange.first; k <= kRange.last; k++) {
      const progressLabel = paper === null ? `k = ${k}` : `${title}, k = ${k}`;
      const trialRun = await this.#runTrials({ ...epidemic, k }, trialCount(k), progressLabel);
      if (trialRun === null) break;
      const { trials, means, standardErrors } = trialRun.statistics;
      const event = { event: "gossip", k, ...means, ...epidemic, trials, seed: this.seed };
      const comparison = paper === null ? null : {
        table: paper.number,
        paper: paper.rows[k - 1]!,
        deviations: compareWithPaper(paper, k, trialRun.statistics),
      };
      const comparisonExtras = comparison === null ? {} : comparisonFields(comparison);
      this.#terminal.event({ ...event, standardErrors, ...comparisonExtras });
      rows.push(epidemicRow(k, epidemic.nodes, trialRun, comparison));
    }
    return { title, rows };
  }

  /** Runs the trials for one k. Returns null if they were interrupted. */
  async #runTrials(
    options: EpidemicOptions,
    trialCount: number,
    progressLabel: string,
  ): Promise<EpidemicTrials | null> {
    const trialRun = new EpidemicTrials(options, trialCount, this.seed);
    const { statistics } = trialRun;
    const yielder = new Yielder(this.#stopSignal, () => {
      const progressText = `${statistics.trials} of ${trialCount} trials`;
      this.#terminal.progress(
        `${progressLabel}: ${progressText}, cycle ${trialRun.cycle} of the next`,
      );
    });
    const elapsedMs = await runInSlices(trialRun, yielder);
    this.#terminal.progress("");
    return elapsedMs === null ? null : trialRun;
  }

  /**
   * Writes the report, if one was requested.
   *
   * @param args The arguments after `mpcomm simulate gossip` that reproduce the report.
   */
  async writeReport(
    title: string,
    epidemic: EpidemicReport,
    args: readonly string[],
    facts: Provenance["facts"],
  ): Promise<void> {
    if (this.#reportPath === undefined) return;
    const commonArgs = ["--seed", String(this.seed), "--report", this.#reportPath];
    const command = commandLine(["mpcomm", "simulate", "gossip", ...args, ...commonArgs]);
    const data = createReportData({
      title,
      provenance: {
        version: BUILD_DESCRIPTION,
        command,
        facts: [...facts, ["Seed", String(this.seed)]],
      },
      summary: epidemic.summary === null ? [] : [epidemic.summary],
      gossip: { epidemic, swarm: null },
    });
    await writeReport(this.#reportPath, data, this.#terminal);
  }
}

/** Returns a report row: the results for one k, and the paper's values if there are any. */
export function epidemicRow(
  k: number,
  nodes: number,
  { statistics, curve }: EpidemicTrials,
  comparison: PaperRowComparison | null,
): EpidemicRow {
  const { trials, means, standardErrors } = statistics;
  const toStat = (measure: EpidemicMeasure) => ({
    mean: means[measure],
    standardError: standardErrors[measure],
    paper: measure === "tAverage" || comparison === null
      ? null
      : { value: comparison.paper[measure], ...comparison.deviations[measure] },
  });
  return {
    k,
    trials,
    residue: toStat("residue"),
    traffic: toStat("traffic"),
    tLast: toStat("tLast"),
    tAverage: toStat("tAverage"),
    curve: epidemicCurves(curve.points(), nodes, curve.trials),
  };
}

/** Returns the event fields for a comparison with the paper's table. */
function comparisonFields(
  { table, paper, deviations }: PaperRowComparison & { readonly table: number },
) {
  const byMeasure = (field: keyof Deviation) =>
    Object.fromEntries(PAPER_MEASURES.map((measure) => [measure, deviations[measure][field]]));
  return { table, paper, deviation: byMeasure("deviation"), verdict: byMeasure("verdict") };
}
