/** Prints the costs of a campaign next to those of an earlier campaign or the baseline. */

import { sumBy } from "../../base/sum.ts";
import { formatTable } from "../../text/table.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { wrapWords } from "../../cli/terminal/text_layout.ts";
import { compareCosts } from "./compare_costs.ts";
import type { CampaignCosts } from "./cost_tally.ts";
import type { SimulationTally } from "./simulation_tally.ts";

/** Campaigns with fewer runs print the table only with `--compare`. */
export const MIN_RUNS_FOR_TABLE = 1000;

/** The costs to compare with. */
interface ReferenceCosts {
  /** The campaign that `--compare` names. */
  readonly earlier: CampaignCosts | null;
  /** The baseline, if this is a default swarm. */
  readonly baseline: CampaignCosts | null;
}

/**
 * Prints the table, if there are enough runs or the user asked for a comparison. The third argument
 * provides the description of each cost.
 */
export function printCosts(
  { costs: tally, runs }: SimulationTally,
  { earlier, baseline }: ReferenceCosts,
  costDescriptions: Readonly<Record<string, string>>,
  terminal: Terminal,
): void {
  const { stats } = tally;
  const reference = earlier ?? baseline;
  const comparisons = reference === null ? [] : compareCosts(tally, reference);
  if (earlier !== null) terminal.event({ event: "comparison", runs, costs: comparisons });
  if (earlier === null && runs < MIN_RUNS_FOR_TABLE || Object.keys(stats).length === 0) return;
  const header = [
    "median",
    "p95",
    ...(reference === null ? [] : [earlier === null ? "baseline" : "before", "p95", ""]),
    "costs of a run",
  ];
  const rows: CostRow[] = groupCosts(Object.keys(stats), costDescriptions).map((describedCost) => {
    const { median, p95 } = stats[describedCost.kind]!;
    const { before, change } = comparisons.find(({ kind }) => kind === describedCost.kind) ?? {};
    const beforeCells = before === undefined ? ["", ""] : [before.median, before.p95].map(String);
    const changeCell = change ? (change.isMore ? "more" : "less") : "";
    const cells = [median, p95].map(String);
    return {
      ...describedCost,
      cells: reference === null ? cells : [...cells, ...beforeCells, changeCell],
    };
  });
  terminal.result("");
  terminal.result(formatTable(header, layOutRows(header, rows, terminal), {
    alignRight: reference === null ? [0, 1] : [0, 1, 2, 3],
    styleHeader: terminal.bold,
  }));
  if (comparisons.some(({ change }) => change !== null)) {
    terminal.print('"more" and "less" are statistically significant.');
  }
}

/** A cost and its description. */
interface DescribedCost {
  readonly kind: string;
  /**
   * The kind of run in which the cost is measured; null unless other costs are measured in the same
   * kind of run.
   */
  readonly heading: string | null;
  readonly description: string;
}

/** Matches the parenthesized suffix of a cost's description. */
const GROUP_SUFFIX = / \(([^()]+)\)$/;

/**
 * Returns the costs in the order of their descriptions. A parenthesized suffix that several
 * descriptions share becomes their heading.
 */
function groupCosts(
  kinds: readonly string[],
  costDescriptions: Readonly<Record<string, string>>,
): DescribedCost[] {
  const describedKinds = Object.keys(costDescriptions).filter((kind) => kinds.includes(kind));
  const orderedKinds = [
    ...describedKinds,
    ...kinds.filter((kind) => !describedKinds.includes(kind)),
  ];
  const getGroup = (kind: string) => GROUP_SUFFIX.exec(costDescriptions[kind] ?? "")?.[1] ?? null;
  return orderedKinds.map((kind) => {
    const description = costDescriptions[kind] ?? kind;
    const group = getGroup(kind);
    const isShared = group !== null &&
      orderedKinds.filter((otherKind) => getGroup(otherKind) === group).length > 1;
    return isShared
      ? { kind, heading: group, description: description.replace(GROUP_SUFFIX, "") }
      : { kind, heading: null, description };
  });
}

interface CostRow extends DescribedCost {
  /** The cells before the description. */
  readonly cells: readonly string[];
}

/**
 * Returns the table's lines: headings, and rows whose descriptions are wrapped to the terminal's
 * width.
 */
function layOutRows(
  header: readonly string[],
  rows: readonly CostRow[],
  terminal: Terminal,
): string[][] {
  const columnWidths = header.slice(0, -1).map((name, column) =>
    Math.max(name.length, ...rows.map(({ cells }) => cells[column]!.length))
  );
  const descriptionColumn = sumBy(columnWidths, (width) => width + 2);
  const blankCells = columnWidths.map(() => "");
  return rows.flatMap(({ cells, heading, description }, i) => {
    const indent = heading === null ? "" : "  ";
    const styledCells = cells.map((cell) => /^[a-z]/.test(cell) ? terminal.red(cell) : cell);
    // Continuation lines are indented by two more columns, so wrap all lines two columns earlier.
    const lines = wrapWords(description, descriptionColumn + indent.length + 2, terminal.width)
      .split("\n");
    const startsGroup = heading !== null && heading !== rows[i - 1]?.heading;
    return [
      ...(startsGroup ? [[...blankCells, heading]] : []),
      ...lines.map((line, j) =>
        j === 0
          ? [...styledCells, indent + line]
          : [...blankCells, `${indent}  ${line.trimStart()}`]
      ),
    ];
  });
}
