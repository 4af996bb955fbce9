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
  /** Nodes that had heard the rumor: the mean, and the 5th and 95th percentiles over the trials. */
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

/** Six decimals are enough to resolve one node in a million. */
const ROUNDING_FACTOR = 1e6;

/** Converts node counts to fractions of all nodes. */
export function epidemicCurves(
  points: readonly CyclePoint[],
  nodes: number,
  trials: number,
): EpidemicCurves {
  const shares = (select: (point: CyclePoint) => number) =>
    points.map((point) => Math.round(ROUNDING_FACTOR * select(point) / nodes) / ROUNDING_FACTOR);
  return {
    trials,
    heard: shares(({ heard }) => heard.mean),
    low: shares(({ heard }) => heard.low),
    high: shares(({ heard }) => heard.high),
    spreading: shares(({ spreading }) => spreading),
  };
}
