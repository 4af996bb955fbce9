/**
 * Compares mpcomm's ordered multicast with corosync's and JGroups'. The systems take turns on the
 * same network, after the same warm-up: see `peers/ordered/course.ts`. Needs root.
 *
 * `deno run -A bench/side_by_side.ts [--runs 3] [--only corosync,jgroups,mpcomm]`
 *
 * Throughput is the number of messages that the slowest member delivers per second, from its first
 * delivery to its last. Latency is the time from a multicast to its delivery at the sender, which
 * then sends its next message. Every run checks that no message is lost, duplicated or out of
 * order: the other systems' members compare a hash, and mpcomm uses its checkers. Each run's
 * figures go to stderr, with the mean size of the Ethernet frames that the first member sent.
 */

import { parseArgs } from "node:util";
import { installed } from "./peers/installed.ts";
import { enterNamespaces } from "./peers/machines/machines.ts";
import { type Figure, type Measurement, median, type Outcome } from "./peers/measurement.ts";
import { MEASUREMENTS as BY_NAME } from "./peers/measurements.ts";
import { DEFAULT_BUNDLE_BYTES, PACKET_BUNDLE_BYTES } from "./peers/machines/jgroups.ts";
import { corosync, jgroups, mpcomm } from "./peers/ordered/contenders.ts";
import { type Contender, measure } from "./peers/ordered/course.ts";
import {
  advantage,
  type Better,
  complain,
  medianAndRange,
  RATIO_LEGEND,
  table,
  write,
} from "./peers/output.ts";

const MEASUREMENTS: readonly Measurement[] = Object.values(BY_NAME);

/** A row of the table. */
interface Row {
  readonly measurement: Measurement;
  readonly unit: string;
  readonly figure: Figure;
  readonly better: Better;
}

const ROWS: readonly Row[] = MEASUREMENTS.flatMap((measurement): Row[] => {
  if (measurement.of === "rate") {
    return [{ measurement, unit: "messages/s", figure: "perSecond", better: "higher" }];
  }
  return [
    { measurement, unit: "p50, µs", figure: "p50Us", better: "lower" },
    { measurement, unit: "p99, µs", figure: "p99Us", better: "lower" },
  ];
});

/** A contender's outcomes: for each run, one per measurement. */
interface Score {
  readonly contender: Contender;
  readonly runs: (readonly Outcome[])[];
}

const SYSTEMS = ["corosync", "jgroups", "mpcomm"];
const USAGE = `usage: side_by_side.ts [--runs N] [--only ${SYSTEMS.join()}]`;

const { values: options } = parseArgs({
  options: {
    runs: { type: "string", default: "3" },
    only: { type: "string", default: SYSTEMS.join() },
    help: { type: "boolean", default: false },
  },
});
if (options.help) write(USAGE);
else await main(Number(options.runs), options.only.split(","));

async function main(runs: number, systems: readonly string[]): Promise<void> {
  if (!(Number.isInteger(runs) && runs > 0) || systems.some((name) => !SYSTEMS.includes(name))) {
    complain(USAGE);
    Deno.exit(2);
  }
  await enterNamespaces();
  const scores = (await contenders(systems)).map((contender): Score => ({ contender, runs: [] }));
  if (scores.length === 0) Deno.exit(1);
  for (let run = 1; run <= runs; run++) {
    for (const score of scores) {
      complain(`run ${run} of ${runs}: ${titleOf(score)}`);
      score.runs.push(await measure(score.contender, MEASUREMENTS));
    }
  }
  print(scores);
  Deno.exit(0);
}

async function contenders(systems: readonly string[]): Promise<Contender[]> {
  const present = await installed(systems);
  return [
    ...(present.includes("mpcomm") ? [mpcomm("lamport"), mpcomm("sequencer")] : []),
    ...(present.includes("corosync") ? [corosync()] : []),
    ...(present.includes("jgroups")
      ? [PACKET_BUNDLE_BYTES, DEFAULT_BUNDLE_BYTES].map(jgroups)
      : []),
  ];
}

function print(scores: readonly Score[]): void {
  const lamport = scores.find(({ contender }) => contender.setup === "lamport");
  const others = scores.filter(({ contender }) => contender.system !== "mpcomm");
  const compared = lamport === undefined ? [] : others;
  table(
    ["", ...scores.map(titleOf), ...compared.map((score) => `ratio, ${titleOf(score)}`)],
    ROWS.map((row) => [
      `${row.measurement.name}: ${row.unit}`,
      ...scores.map((score) => cell(row, score)),
      ...compared.map((other) =>
        advantage(median(valuesOf(row, lamport!)), median(valuesOf(row, other)), row.better)
      ),
    ]),
  );
  if (compared.length > 0) write(`\nThe ratios are those of lamport. ${RATIO_LEGEND}`);
}

function titleOf({ contender }: Score): string {
  return `${contender.system}, ${contender.setup}`;
}

function outcomesOf({ measurement }: Row, { runs }: Score): Outcome[] {
  return runs.map((outcomes) => outcomes[MEASUREMENTS.indexOf(measurement)]!);
}

function valuesOf(row: Row, score: Score): number[] {
  return outcomesOf(row, score)
    .filter((outcome) => typeof outcome === "object")
    .map((result) => result[row.figure]);
}

function cell(row: Row, score: Score): string {
  const values = valuesOf(row, score);
  const failures = outcomesOf(row, score).filter((outcome) => outcome === "failed").length;
  return [
    ...(values.length > 0 ? [medianAndRange(values)] : []),
    ...(failures > 0 ? [`failed runs: ${failures}`] : []),
  ].join(", ") || "-";
}
