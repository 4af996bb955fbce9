/**
 * mpcomm beside corosync and JGroups: the same measurements on one machine in one run, the systems
 * taking turns, as medians and ratios.
 *
 * `deno run -A bench/side_by_side.ts [--runs 3] [--only corosync,jgroups,mpcomm]`
 *
 * A system can be set up in several ways. The first table takes for each line the way that was best
 * in it, of every system alike; the second one shows them all.
 */

import { parseArgs } from "node:util";
import { corosync } from "./peers/corosync.ts";
import { installed } from "./peers/installed.ts";
import { jgroups } from "./peers/jgroups.ts";
import { type Contender, type Measurement, median, type Result } from "./peers/measurement.ts";
import { MEASUREMENTS as BY_NAME } from "./peers/measurements.ts";
import { mpcomm } from "./peers/mpcomm.ts";
import { complain, table, write } from "./peers/output.ts";

const MEASUREMENTS: readonly Measurement[] = Object.values(BY_NAME);

/** What is printed of a measurement. */
interface Row {
  readonly measurement: Measurement;
  readonly what: string;
  readonly value: (result: Result) => number;
  readonly isBetter: (a: number, b: number) => boolean;
}

const RATE = { value: (r: Result) => r.perSecond, isBetter: (a: number, b: number) => a > b };
const P50 = { value: (r: Result) => r.p50Us, isBetter: (a: number, b: number) => a < b };
const P99 = { value: (r: Result) => r.p99Us, isBetter: (a: number, b: number) => a < b };

const ROWS: readonly Row[] = MEASUREMENTS.flatMap((measurement): Row[] => {
  if (measurement.of === "rate") return [{ measurement, what: "messages a second", ...RATE }];
  return [
    { measurement, what: "own delivery p50, µs", ...P50 },
    { measurement, what: "own delivery p99, µs", ...P99 },
  ];
});

/** What a contender came to in all runs. */
interface Score {
  readonly contender: Contender;
  readonly results: Map<Measurement, Result[]>;
  readonly failures: Map<Measurement, number>;
}

const USAGE = "usage: side_by_side.ts [--runs N] [--only corosync,jgroups,mpcomm]";

const { values: { runs: runsText, only, help } } = parseArgs({
  options: {
    runs: { type: "string", default: "3" },
    only: { type: "string", default: "corosync,jgroups,mpcomm" },
    help: { type: "boolean", default: false },
  },
});
if (help) write(USAGE);
else await main(Number(runsText), only.split(","));

async function main(runs: number, systems: readonly string[]): Promise<void> {
  const unknown = systems.find((name) => !["corosync", "jgroups", "mpcomm"].includes(name));
  if (!(Number.isInteger(runs) && runs > 0) || unknown !== undefined) {
    complain(USAGE);
    Deno.exit(2);
  }
  const folder = await Deno.makeTempDir({ prefix: "side_by_side_" });
  // The children end with their input, which ends with this process.
  const leave = () => {
    Deno.removeSync(folder, { recursive: true });
    Deno.exit(130);
  };
  for (const signal of ["SIGINT", "SIGTERM"] as const) Deno.addSignalListener(signal, leave);
  try {
    const scores = (await contenders(systems, folder)).map((contender): Score => ({
      contender,
      results: new Map(MEASUREMENTS.map((measurement) => [measurement, []])),
      failures: new Map(),
    }));
    if (scores.length === 0) Deno.exit(1);
    for (let run = 1; run <= runs; run++) {
      for (const score of scores) await measure(score, `run ${run} of ${runs}`);
    }
    print(scores);
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
}

async function contenders(systems: readonly string[], folder: string): Promise<Contender[]> {
  const there = await installed(systems);
  return [
    ...(there.includes("corosync") ? await corosync(folder) : []),
    ...(there.includes("jgroups") ? await jgroups(folder) : []),
    ...(there.includes("mpcomm") ? mpcomm() : []),
  ];
}

async function measure({ contender, results, failures }: Score, run: string): Promise<void> {
  complain(`${run}: ${contender.system}, ${contender.setup}`);
  for (const [i, result] of (await contender.measure(MEASUREMENTS)).entries()) {
    const measurement = MEASUREMENTS[i]!;
    if (result === "failed") failures.set(measurement, (failures.get(measurement) ?? 0) + 1);
    else if (result !== "skipped") results.get(measurement)!.push(result);
  }
}

function print(scores: readonly Score[]): void {
  const systems = [...new Set(scores.map(({ contender }) => contender.system))];
  const others = systems.includes("mpcomm") ? systems.filter((name) => name !== "mpcomm") : [];
  table(
    ["", ...systems, ...others.map((name) => `mpcomm / ${name}`)],
    ROWS.map((row) => {
      const bests = new Map(systems.map((name) => [name, best(row, scores, name)]));
      const ours = bests.get("mpcomm");
      return [
        title(row),
        ...systems.map((name) => {
          const score = bests.get(name);
          return score === undefined ? "-" : `${range(row, score)}, ${score.contender.setup}`;
        }),
        ...others.map((name) => ratio(row, ours, bests.get(name))),
      ];
    }),
  );
  write("\nEvery way of setting up, median (min-max):\n");
  table(
    ["", ...scores.map(({ contender }) => `${contender.system}: ${contender.setup}`)],
    ROWS.map((row) => [title(row), ...scores.map((score) => range(row, score))]),
  );
}

function title({ measurement, what }: Row): string {
  return `${measurement.name}: ${what}`;
}

/** The score of a system that is best in a row, if there is any. */
function best(row: Row, scores: readonly Score[], system: string): Score | undefined {
  return scores
    .filter(({ contender }) => contender.system === system)
    .filter((score) => valuesOf(row, score).length > 0)
    .reduce<Score | undefined>(
      (a, b) => a === undefined || row.isBetter(middle(row, b), middle(row, a)) ? b : a,
      undefined,
    );
}

function ratio(row: Row, ours: Score | undefined, theirs: Score | undefined): string {
  if (ours === undefined || theirs === undefined) return "-";
  return (middle(row, ours) / middle(row, theirs)).toPrecision(2);
}

function valuesOf({ measurement, value }: Row, { results }: Score): number[] {
  return results.get(measurement)!.map(value);
}

function middle(row: Row, score: Score): number {
  return median(valuesOf(row, score));
}

function range(row: Row, score: Score): string {
  const values = valuesOf(row, score);
  const failures = score.failures.get(row.measurement) ?? 0;
  const failed = failures === 0 ? "" : `failed ${failures} times`;
  if (values.length === 0) return failed || "-";
  const [mid, min, max] = [middle(row, score), Math.min(...values), Math.max(...values)]
    .map((value) => Math.round(value).toLocaleString("en-US"));
  return `${mid} (${min}-${max})${failed && `, ${failed}`}`;
}
