/** What benchmarks print: results on stdout, in Markdown, and progress and complaints on stderr. */

import { median } from "./measurement.ts";

const encoder = new TextEncoder();

/** Prints a line of the results. */
export function write(line: string): void {
  Deno.stdout.writeSync(encoder.encode(`${line}\n`));
}

/** Says something that isn't a result. */
export function complain(line: string): void {
  Deno.stderr.writeSync(encoder.encode(`${line}\n`));
}

/** Prints a table. */
export function table(header: readonly string[], rows: readonly (readonly string[])[]): void {
  write(`| ${header.join(" | ")} |`);
  write(`|${" --- |".repeat(header.length)}`);
  for (const row of rows) write(`| ${row.join(" | ")} |`);
}

/** Formats values as their median and, if there are several, their range. */
export function medianAndRange(values: readonly number[], digits = 0): string {
  const options = { minimumFractionDigits: digits, maximumFractionDigits: digits };
  const [middle, min, max] = [median(values), Math.min(...values), Math.max(...values)]
    .map((value) => value.toLocaleString("en-US", options));
  return values.length === 1 ? middle! : `${middle} (${min}-${max})`;
}

/** Which way a figure improves. */
export type Better = "higher" | "lower";

/** Formats how many times better mpcomm's figure is than another: below 1, mpcomm loses. */
export function advantage(ours: number, theirs: number, better: Better): string {
  const ratio = better === "higher" ? ours / theirs : theirs / ours;
  if (!Number.isFinite(ratio)) return "-";
  return ratio >= 10 ? ratio.toFixed(0) : ratio.toPrecision(2);
}

/** The line that explains a table with ratios. */
export const RATIO_LEGEND = "A ratio above 1 means that mpcomm is better, for times too.";
