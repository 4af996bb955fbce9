/**
 * What a group costs a program that uses it through `mpcomm member`, beside the same group without
 * programs: three members on one machine, of which one multicasts.
 *
 * `deno run -A bench/programs.ts [--runs 3] [--messages 10000]`
 */

import { parseArgs } from "node:util";
import type { Figure, Result } from "./peers/measurement.ts";
import { MEASUREMENTS } from "./peers/measurements.ts";
import { measureLab } from "./peers/mpcomm.ts";
import { complain, medianAndRange, table } from "./peers/output.ts";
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
  bare.push(await measureWithoutProgram());
}

const throughProgram = (figure: keyof Report) =>
  medianAndRange(reports.map((each) => each[figure]));
const withoutProgram = (figure: Figure) => medianAndRange(bare.map((each) => each[figure]));
table(["", "through a program", "without a program"], [
  ["latency p50, µs", throughProgram("p50"), withoutProgram("p50Us")],
  ["latency p99, µs", throughProgram("p99"), withoutProgram("p99Us")],
  ["100 B, messages/s", throughProgram("perSecond"), "-"],
]);

/** With the same payload and the same warm-up as the program. */
function measureWithoutProgram(): Promise<Result> {
  const load = { members: MEMBERS.length, messages, payloadBytes: 20 };
  return measureLab({ ...MEASUREMENTS.one, ...load }, { warmUp: 2 });
}
