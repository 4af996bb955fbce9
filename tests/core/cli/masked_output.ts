/**
 * What output is compared by where times, ports and numbers differ from run to run.
 *
 * @module
 */

/** What differs from run to run, and what stands for it. */
export type Varying = readonly (readonly [what: RegExp, mark: string])[];

/** The widths of columns. */
const WIDTHS: Varying = [[/ {2,}/g, " "]];

/** How fast a machine computes, and which build runs: all that differs where everything is drawn from a
 * seed. */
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
  // A seed that nobody has chosen.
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

/** The lines of an output with a mark for all that varies. All else has to be as it is written. */
export function masked(output: string, varying: Varying): string[] {
  return output.split("\n").filter((line) => !PRICE.test(line)).map((line) =>
    [...varying, ...WIDTHS].reduce((text, [what, mark]) => text.replace(what, mark), line)
  );
}
