/** What is measured, and the marks for it. */

import { corosync } from "../corosync.ts";
import { FOLDER } from "../machines/machines.ts";
import type { Contender, Measurement, Result } from "../measurement.ts";
import { MEASUREMENTS } from "../measurements.ts";
import { mpcomm } from "../mpcomm.ts";
import { sharesBesideTcp } from "./bottleneck.ts";
import { type Distance, fullRate, latencyP99Ms, ROUND_TRIP_MS } from "./lab.ts";

/** One thing to measure; it may have several values. */
export interface Case {
  readonly name: string;
  /** What it needs beside mpcomm. */
  readonly needs?: "machines" | "corosync";
  /** For each value. */
  readonly lines: readonly Line[];
  readonly measure: () => Promise<readonly number[]>;
}

/** A line of the table. */
export interface Line {
  readonly what: string;
  readonly mark: string;
  readonly digits: number;
}

const REGIONS: Distance = { links: "--topology aws-2020", payloadBytes: 1000 };
const LOSSY_REGIONS: Distance = { ...REGIONS, links: `${REGIONS.links} --loss 1%` };
const REGIONS_RATE = 27_000;

/** The last rate over `aws-2020`. */
let reached: number | undefined;

/** In the order in which they are measured. */
export const CASES: readonly Case[] = [
  rate("regions", "`aws-2020`, 1000 B", REGIONS, REGIONS_RATE),
  rate("regions-small", "`aws-2020`, 64 B", { ...REGIONS, payloadBytes: 64 }, 120_000),
  rate("loss", "40 ms, jitter 5 ms, loss 0.1 %, 1000 B", lossy("0.1%"), 20_000),
  rate("more-loss", "40 ms, jitter 5 ms, loss 1 %, 1000 B", lossy("1%"), 10_000),
  latency("p99", "`aws-2020` at half of its rate: p99 of the last delivery", REGIONS, 1.3),
  latency("p99-loss", "the same with loss 1 %", LOSSY_REGIONS, 2.3),
  besideTcp("uplink", 100, true),
  besideTcp("path", 40, false),
  besideTcp("fast-path", 100, false),
  {
    name: "loopback",
    needs: "corosync",
    lines: [
      besideCorosync("3 members, 1000 B: rate", "over 1.5"),
      besideCorosync("6 members, 64 B: rate", "over 1.5"),
      besideCorosync("one after the other, 1 of 3 sends: p99", "under 1.2"),
      besideCorosync("one after the other, 3 of 3 send: p99", "under 1.2"),
    ],
    measure: ratiosToCorosync,
  },
];

function lossy(loss: string): Distance {
  return { links: `--topology lan --link delay=40ms,jitter=5ms,loss=${loss}`, payloadBytes: 1000 };
}

function rate(name: string, what: string, distance: Distance, mark: number): Case {
  return {
    name,
    lines: [{ what, mark: `over ${mark.toLocaleString("en-US")} a second`, digits: 0 }],
    measure: async () => {
      const perSecond = await fullRate(distance, mark);
      if (distance === REGIONS) reached = perSecond;
      return [perSecond];
    },
  };
}

function latency(name: string, what: string, distance: Distance, mark: number): Case {
  return {
    name,
    lines: [{ what, mark: `under ${mark} round trips`, digits: 2 }],
    measure: async () => {
      reached ??= await fullRate(REGIONS, REGIONS_RATE);
      return [await latencyP99Ms(distance, reached / 2) / ROUND_TRIP_MS];
    },
  };
}

function besideTcp(name: string, megabitsPerSecond: number, isBeforeAll: boolean): Case {
  const what = `${megabitsPerSecond} Mbit/s to ${isBeforeAll ? "all others" : "one member"}`;
  return {
    name,
    needs: "machines",
    lines: ["mpcomm", "TCP"].map((whose) => ({
      what: `${what}, beside TCP: ${whose}'s share`,
      mark: "0.33 to 0.67",
      digits: 2,
    })),
    measure: () => sharesBesideTcp(megabitsPerSecond, isBeforeAll),
  };
}

function besideCorosync(what: string, mark: string): Line {
  return { what: `loopback, ${what} / corosync's`, mark, digits: 2 };
}

/** corosync's daemons run from one measurement to the next; so mpcomm's code is compiled, too. */
const WARM_UP = 5;

/** A hundredth of these messages are more than what happens to come in between once. */
const MANY = { messages: 10_000 };

/** Each system as it is best in each measurement. */
async function ratiosToCorosync(): Promise<number[]> {
  const { large, six, one, all } = MEASUREMENTS;
  const measurements = [large, six, { ...one, ...MANY }, { ...all, ...MANY }];
  const folder = await Deno.makeTempDir({ dir: FOLDER });
  const theirs = await bests(await corosync(folder), measurements);
  const ours = await bests(mpcomm({ warmUp: WARM_UP }), measurements);
  return ours.map((value, i) => value / theirs[i]!);
}

async function bests(
  contenders: readonly Contender[],
  measurements: readonly Measurement[],
): Promise<number[]> {
  const found: Result[][] = measurements.map(() => []);
  for (const contender of contenders) {
    for (const [i, result] of (await contender.measure(measurements)).entries()) {
      if (typeof result === "object") found[i]!.push(result);
    }
  }
  return measurements.map(({ of }, i) =>
    of === "rate"
      ? Math.max(...found[i]!.map(({ perSecond }) => perSecond))
      : Math.min(...found[i]!.map(({ p99Us }) => p99Us))
  );
}
