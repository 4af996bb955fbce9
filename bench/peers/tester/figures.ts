/** Collects the figures of several runs, and prints them as a table. */

import { median } from "../measurement.ts";
import { write } from "../output.ts";

/** What was measured, by description. */
const results = new Map<string, number[]>();

export function note(what: string, value: number): void {
  results.getOrInsertComputed(what, () => []).push(value);
}

export function writeFigures(): void {
  write("| what | median | lowest | highest |");
  write("| --- | --- | --- | --- |");
  for (const [what, values] of results) {
    const cells = [median(values), Math.min(...values), Math.max(...values)]
      .map((value) => value.toLocaleString("en-US", { maximumFractionDigits: value < 10 ? 1 : 0 }));
    write(`| ${what} | ${cells.join(" | ")} |`);
  }
}
