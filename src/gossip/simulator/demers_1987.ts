/**
 * The tables of Demers et al., Epidemic Algorithms for Replicated Database Maintenance, 1987,
 * section 1.4, and the tolerances for comparing a simulation with them.
 *
 * The paper's t_avg is omitted: it isn't comparable with the simulator's mean delivery time.
 *
 * Two of the paper's values come from few or widely scattered trials, so the mean of many trials
 * necessarily differs from them. Pull with k = 3 misses 3.5 nodes in a million, not 4.0. In the
 * blind variant with a coin and k = 1, only one node at a time spreads the rumor, until the rumor
 * reaches a node that already knows it. On average that happens in cycle 39.3, not 38, with a
 * standard deviation of 21 cycles.
 */

import type { MongeringOptions } from "../protocol/gossip_options.ts";
import type { EpidemicResult } from "./epidemic.ts";
import type { EpidemicStatistics } from "./epidemic_trials.ts";

export const PAPER_MEASURES = ["residue", "traffic", "tLast"] as const;

export type PaperMeasure = (typeof PAPER_MEASURES)[number];

export type PaperRow = Readonly<Record<PaperMeasure, number>>;

/** One table of the paper. Its rows are for k = 1, 2 and so on. */
export interface PaperTable extends Omit<MongeringOptions, "k"> {
  /** The table's number in the paper. */
  readonly number: number;
  readonly rows: readonly PaperRow[];
}

/** The number of nodes in all tables. */
export const PAPER_NODES = 1000;

export const PAPER_TABLES: readonly PaperTable[] = [
  {
    number: 1,
    mode: "push",
    reaction: "feedback",
    stop: "counter",
    rows: [
      { residue: 0.18, traffic: 1.7, tLast: 16.8 },
      { residue: 0.037, traffic: 3.3, tLast: 16.9 },
      { residue: 0.011, traffic: 4.5, tLast: 17.4 },
      { residue: 0.0036, traffic: 5.6, tLast: 17.5 },
      { residue: 0.0012, traffic: 6.7, tLast: 17.7 },
    ],
  },
  {
    number: 2,
    mode: "push",
    reaction: "blind",
    stop: "coin",
    rows: [
      { residue: 0.96, traffic: 0.04, tLast: 38 },
      { residue: 0.20, traffic: 1.6, tLast: 33 },
      { residue: 0.060, traffic: 2.8, tLast: 32 },
      { residue: 0.021, traffic: 3.9, tLast: 32 },
      { residue: 0.008, traffic: 4.9, tLast: 32 },
    ],
  },
  {
    number: 3,
    mode: "pull",
    reaction: "feedback",
    stop: "counter",
    rows: [
      { residue: 3.1e-2, traffic: 2.70, tLast: 17.6 },
      { residue: 5.8e-4, traffic: 4.49, tLast: 15.4 },
      { residue: 4.0e-6, traffic: 6.09, tLast: 14.0 },
    ],
  },
];

const MIN_TRIALS = 1000;
/** Each row gets enough trials for the rumor to miss about this many nodes in total. */
const MIN_MISSED_NODES = 30;

/** Returns the number of trials needed to check a row. */
export function requiredTrials({ residue }: PaperRow): number {
  return Math.max(MIN_TRIALS, Math.ceil(MIN_MISSED_NODES / (residue * PAPER_NODES)));
}

/**
 * Returns how far a measure may deviate from the paper's value: as a share of that value for
 * residue and traffic, and in cycles for `tLast`.
 */
export function tolerance(
  { reaction, stop }: PaperTable,
  k: number,
  measure: PaperMeasure,
): number {
  if (measure === "residue") return k <= 3 ? 0.1 : 0.2;
  if (measure === "traffic") return 0.03;
  return reaction === "blind" && stop === "coin" ? 1 : 0.5;
}

/**
 * Whether a deviation is within its tolerance. `undecided` means that it exceeds the tolerance by
 * less than two standard errors, so it may be due to chance.
 */
export type DeviationVerdict = "within" | "beyond" | "undecided";

/** The deviation of a simulated value from the paper's. */
export interface Deviation {
  /** A share of the paper's value for residue and traffic; in cycles for `tLast`. */
  readonly deviation: number;
  readonly verdict: DeviationVerdict;
}

/** Compares a row's trials with the paper. */
export function compareWithPaper(
  table: PaperTable,
  k: number,
  { trials, means, standardErrors }: Pick<
    EpidemicStatistics,
    "trials" | "means" | "standardErrors"
  >,
): Readonly<Record<PaperMeasure, Deviation>> {
  const row = table.rows[k - 1]!;
  const compare = (measure: PaperMeasure & keyof EpidemicResult): Deviation => {
    const unit = measure === "tLast" ? 1 : row[measure];
    const deviation = (means[measure] - row[measure]) / unit;
    const excess = Math.abs(deviation) - tolerance(table, k, measure);
    if (excess <= 0) return { deviation, verdict: "within" };
    // A single trial has no standard error, and a residue of zero is known only to within one node.
    const minError = measure === "residue" ? 1 / (PAPER_NODES * trials) : 0;
    const error = Math.max(standardErrors[measure] ?? Infinity, minError);
    const uncertainty = 2 * error / unit;
    return { deviation, verdict: excess > uncertainty ? "beyond" : "undecided" };
  };
  return { residue: compare("residue"), traffic: compare("traffic"), tLast: compare("tLast") };
}
