/** What `distance.ts` measures of mpcomm alone. */

import { sharesBesideTcp } from "./bottleneck.ts";
import { type Distance, fullRate, latencyP99Ms, ROUND_TRIP_MS } from "./lab.ts";

/** One thing to measure; it may have several values. */
export interface Case {
  readonly name: string;
  readonly needsMachines?: boolean;
  /** For each value. */
  readonly lines: readonly Line[];
  readonly measure: () => Promise<readonly number[]>;
}

/** A line of the table. */
export interface Line {
  readonly what: string;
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
  latency("p99", "`aws-2020` at half of its rate", REGIONS),
  latency("p99-loss", "`aws-2020` at half of its rate, loss 1 %", LOSSY_REGIONS),
  besideTcp("uplink", 100, true),
  besideTcp("path", 40, false),
  besideTcp("fast-path", 100, false),
];

function lossy(loss: string): Distance {
  return { links: `--topology lan --link delay=40ms,jitter=5ms,loss=${loss}`, payloadBytes: 1000 };
}

/** `expectedRate` only determines how many messages are sent. */
function rate(name: string, what: string, distance: Distance, expectedRate: number): Case {
  return {
    name,
    lines: [{ what: `${what}: messages/s`, digits: 0 }],
    measure: async () => {
      const perSecond = await fullRate(distance, expectedRate);
      if (distance === REGIONS) reached = perSecond;
      return [perSecond];
    },
  };
}

function latency(name: string, what: string, distance: Distance): Case {
  return {
    name,
    lines: [{ what: `${what}: p99 to the last delivery, in round trips`, digits: 2 }],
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
    needsMachines: true,
    lines: ["mpcomm", "TCP"].map((whose) => ({
      what: `${what}, shared with TCP: ${whose}'s share`,
      digits: 2,
    })),
    measure: () => sharesBesideTcp(megabitsPerSecond, isBeforeAll),
  };
}
