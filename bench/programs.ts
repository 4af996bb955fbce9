/**
 * What a group costs a program that uses it through `mpcomm member`, beside the same group without
 * programs: three members on one machine, of which one multicasts.
 *
 * `deno run -A bench/programs.ts [--runs 3] [--messages 10000]`
 */

import { parseArgs } from "node:util";
import { median, type Result } from "./peers/measurement.ts";
import { mpcomm } from "./peers/mpcomm.ts";
import { complain, table } from "./peers/output.ts";
import { measurePrograms, MEMBERS, type Report } from "./peers/programs/mpcomm.ts";

const { values } = parseArgs({
  options: {
    runs: { type: "string", default: "3" },
    messages: { type: "string", default: "10000" },
  },
});
const messages = Number(values.messages);
const reports: Report[] = [];
const bare: Result[] = [];
for (let run = 1; run <= Number(values.runs); run++) {
  complain(`run ${run} of ${values.runs}`);
  reports.push(await measurePrograms(messages));
  bare.push(await measureLab());
}

const of = (pick: (report: Report) => number) => range(reports.map(pick));
table(["", "mark", "through a program", "in the members themselves"], [
  [
    "own delivery, p50, µs",
    "under 250",
    of(({ p50 }) => p50),
    range(bare.map((each) => each.p50Us)),
  ],
  ["own delivery, p99, µs", "", of(({ p99 }) => p99), range(bare.map((each) => each.p99Us))],
  ["messages of 100 bytes a second", "over 100,000", of(({ perSecond }) => perSecond), ""],
]);

async function measureLab(): Promise<Result> {
  const [outcome] = await mpcomm({ warmUp: 2 })[0]!.measure([{
    ...{ name: "one after the other", of: "latency", members: MEMBERS.length, senders: 1 },
    ...{ messages, payloadBytes: 20, outstanding: 1, lossRate: 0 },
  }]);
  if (typeof outcome !== "object") throw new Error("the lab failed");
  return outcome;
}

function range(values: readonly number[]): string {
  const [low, middle, high] = [Math.min(...values), median(values), Math.max(...values)]
    .map((value) => Math.round(value).toLocaleString("en"));
  return `${middle} (${low} to ${high})`;
}
