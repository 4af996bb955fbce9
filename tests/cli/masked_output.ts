/** Masks the times, ports and numbers that vary between runs, so that output can be compared. */

/** Patterns that vary between runs, and their placeholders. */
export type Varying = readonly (readonly [what: RegExp, mark: string])[];

/** The widths of columns. */
const WIDTHS: Varying = [[/ {2,}/g, " "]];

/** Speed and build, which are all that varies in a seeded run. */
export const SPEED: Varying = [
  [/(?<=^(?:runs per minute|times real time) .*)\d[\d.,]*/g, "#"],
  [/ --seed-from \S+/g, ""],
];

/** What differs between runs of real processes. */
export const MEASURED: Varying = [
  // Latencies and costs.
  [
    /(?<=^(?:latency p\d\d|own delivery p\d\d|datagrams per message|bytes per message) .*)\d[\d.,]*/g,
    "#",
  ],
  ...SPEED,
  // A random seed.
  [/(?<= each, seed )\d{5,}$/, "#"],
  // Which messages came in another order, and in how many rounds; none is another thing.
  [/(?<= was violated \(not promised\): ).*/, "(...)"],
  [/(?<=^rounds out of order .*)\b[1-9]\d*/g, "some"],
  [/(?<= disagreed in )[1-9]\d*(?= of )/, "some"],
];

/**
 * This is printed only for an order that was slower than `none`, and on a busy machine the first
 * run may be the slowest. The report's tests check these sentences.
 */
const PRICE = /^That is the price of order: |^For \w+, this counts only /;

/** This is printed only on a busy machine. The report's tests check it too. */
const OVERLOAD = / measure the machine rather than the protocol/;

/** Returns the lines of an output with everything variable masked. The rest must match exactly. */
export function masked(output: string, varying: Varying): string[] {
  return output.split("\n").filter((line) => !PRICE.test(line) && !OVERLOAD.test(line)).map((
    line,
  ) => [...varying, ...WIDTHS].reduce((text, [what, mark]) => text.replace(what, mark), line));
}
