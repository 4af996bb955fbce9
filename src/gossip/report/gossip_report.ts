/**
 * The gossip part of a report: either cycle-based epidemics or a simulated network of full nodes.
 */

import type { GossipSwarmReport } from "./gossip_swarm_report.ts";

/** Exactly one of the two fields is non-null. */
export interface GossipReport {
  readonly epidemic: EpidemicReport | null;
  readonly swarm: GossipSwarmReport | null;
}

/** The results of one epidemic variant, or of all variants in the tables of Demers et al. 1987. */
export interface EpidemicReport {
  readonly nodes: number;
  readonly tables: readonly EpidemicTable[];
  /** One sentence on how close the results are to the paper's; null if they weren't compared. */
  readonly summary: string | null;
}

/** One epidemic variant, with a row for each k. */
export interface EpidemicTable {
  /** For example "push, feedback, counter". */
  readonly title: string;
  readonly rows: readonly EpidemicRow[];
}

export interface EpidemicRow {
  readonly k: number;
  readonly trials: number;
  readonly residue: Measurement;
  readonly traffic: Measurement;
  readonly tLast: Measurement;
  readonly tAverage: Measurement;
  readonly curve: EpidemicCurves;
}

/** A mean over all trials. */
export interface Measurement {
  readonly mean: number;
  /** Null if unknown. */
  readonly standardError: number | null;
  /** The published value; null if not compared. */
  readonly paper: PaperComparison | null;
}

/** A value from the paper, compared with the measured one. */
export interface PaperComparison {
  readonly value: number;
  /** Relative to the paper's value for residue and traffic; in cycles for delays. */
  readonly deviation: number;
  readonly verdict: "within" | "beyond" | "undecided";
}

/** How the rumor spread. Arrays are indexed by cycle and hold fractions of all nodes. */
export interface EpidemicCurves {
  /** The number of trials that the curves cover. */
  readonly trials: number;
  /**
   * The fraction of nodes that had received the rumor: the mean (`heard`), and the 5th (`low`) and
   * 95th (`high`) percentiles over the trials. The names are part of the report's JSON.
   */
  readonly heard: readonly number[];
  readonly low: readonly number[];
  readonly high: readonly number[];
  /** The mean fraction of nodes that were spreading the rumor. */
  readonly spreading: readonly number[];
}

/** The node counts for one cycle. */
export interface CyclePoint {
  readonly heard: { readonly mean: number; readonly low: number; readonly high: number };
  readonly spreading: number;
}

/** Rounds to six decimals, which is enough to resolve one node in a million. */
const ROUNDING_FACTOR = 1e6;

/** Converts node counts to fractions of all nodes. */
export function epidemicCurves(
  points: readonly CyclePoint[],
  nodeCount: number,
  trials: number,
): EpidemicCurves {
  const toFractions = (select: (point: CyclePoint) => number) =>
    points.map((point) =>
      Math.round(ROUNDING_FACTOR * select(point) / nodeCount) / ROUNDING_FACTOR
    );
  return {
    trials,
    heard: toFractions(({ heard }) => heard.mean),
    low: toFractions(({ heard }) => heard.low),
    high: toFractions(({ heard }) => heard.high),
    spreading: toFractions(({ spreading }) => spreading),
  };
}
