/**
 * Measures how long the survivors of a crash go without a delivery, with mpcomm, corosync and
 * JGroups. mpcomm excludes a member after a second of silence. The others run with timeouts that
 * match that, and with their defaults. Needs root.
 *
 * `deno run -A bench/crash.ts [--runs 3] [--only corosync,jgroups,mpcomm] [--interval 2]
 * [--timeouts matched,default] [--faults kill-third,kill-first,link-down]`
 *
 * Five members on separate emulated machines each multicast every 2 ms (`--interval 0`: as fast as
 * flow control allows) for eight seconds, and one fails after three. The first member is the
 * sequencer, where there is one. The table also reports if the survivors' logs differ, if a message
 * was lost or duplicated, and if a live member was excluded. Each run's details go to stderr; if
 * `beforeMs`, the longest pause before the fault, is close to the result, the fault was invisible
 * in the noise.
 *
 * With `--busy`, no member fails. A busy loop runs on each core for `--seconds 600`, and the result
 * is the number of live members that were excluded.
 */

import { parseArgs } from "node:util";
import type { Contender, Course, Outcome } from "./peers/crash/measurement.ts";
import { mpcomm } from "./peers/crash/mpcomm.ts";
import { corosync, jgroups, TIMEOUTS, type Timeouts } from "./peers/crash/others.ts";
import { play } from "./peers/crash/play.ts";
import { installed } from "./peers/installed.ts";
import { enterNamespaces, FOLDER } from "./peers/machines/machines.ts";
import { useOpenGroups } from "./peers/open_groups.ts";
import { parseOnly } from "./peers/options.ts";
import { complain, medianAndRange, write } from "./peers/output.ts";

/** The members, each on a machine of its own. */
const GROUP = { members: 5, payloadBytes: 1000 };

/** Longer than the fault needs to be seen; a time without deliveries may be longer still. */
const SECONDS = 8;

const CRASHES = [
  { id: "kill-third", name: "kill -9 of the third of five", fault: "kill", victim: 3, delayMs: 0 },
  { id: "kill-first", name: "kill -9 of the first of five", fault: "kill", victim: 1, delayMs: 0 },
  { id: "link-down", name: "link down, 1 ms apart", fault: "unplug", victim: 3, delayMs: 1 },
] as const;

const SYSTEMS = ["corosync", "jgroups", "mpcomm"];
const FAULTS = CRASHES.map(({ id }) => id);

const USAGE = `usage: crash.ts [--runs N] [--only corosync,jgroups,mpcomm] [--interval MS]
         [--timeouts ${TIMEOUTS}] [--faults ${FAULTS}]
       crash.ts --busy [--seconds 600] [--only corosync,jgroups,mpcomm] [--interval MS]
         [--timeouts ${TIMEOUTS}]`;

useOpenGroups();
const { values } = parseArgs({
  options: {
    runs: { type: "string" },
    only: { type: "string", default: SYSTEMS.join() },
    timeouts: { type: "string", default: TIMEOUTS.join() },
    faults: { type: "string", default: FAULTS.join() },
    interval: { type: "string" },
    busy: { type: "boolean", default: false },
    seconds: { type: "string", default: "600" },
    help: { type: "boolean", default: false },
  },
});
if (values.help) write(USAGE);
else {
  const { busy, interval } = values;
  const seconds = Number(values.seconds);
  const name = `all processors busy for ${seconds} s`;
  const calm = { ...GROUP, seconds, intervalMs: Number(interval ?? 10) };
  const short = { ...GROUP, seconds: SECONDS, intervalMs: Number(interval ?? 2) };
  const faults = parseOnly(values.faults, FAULTS, "--faults");
  const courses: readonly Course[] = busy
    ? [{ ...calm, name, fault: "busy", delayMs: 0 }]
    : CRASHES.filter(({ id }) => faults.includes(id)).map((crash) => ({ ...short, ...crash }));
  await main(courses, Number(values.runs ?? (busy ? 1 : 3)), values.only.split(","));
}

async function main(
  courses: readonly Course[],
  runs: number,
  systems: readonly string[],
): Promise<void> {
  const isUsable = [runs, courses[0]!.seconds, courses[0]!.intervalMs + 1]
    .every((n) => Number.isInteger(n) && n > 0);
  if (!isUsable || systems.some((name) => !SYSTEMS.includes(name))) {
    complain(USAGE);
    Deno.exit(2);
  }
  const timeouts = parseOnly(values.timeouts, TIMEOUTS, "--timeouts");
  await enterNamespaces();
  const contenders = await contendersOf(systems, timeouts);
  const cells = new Map<Contender, Map<Course, (Outcome | undefined)[]>>(
    contenders.map((contender) => [contender, new Map()]),
  );
  for (let run = 1; run <= runs; run++) {
    for (const course of courses) {
      for (const contender of contenders) {
        if (!contender.faults.includes(course.fault)) continue;
        complain(`run ${run} of ${runs}: ${course.name}: ${titleOf(contender)}`);
        const outcomes = cells.get(contender)!;
        outcomes.set(course, [...outcomes.get(course) ?? [], await attempt(contender, course)]);
      }
    }
  }
  write(`| | ${contenders.map(titleOf).join(" | ")} |`);
  write(`|${" --- |".repeat(contenders.length + 1)}`);
  for (const course of courses) {
    const row = contenders.map((contender) => cellOf(course, cells.get(contender)!.get(course)));
    write(`| ${course.name} | ${row.join(" | ")} |`);
  }
  Deno.exit(0);
}

async function contendersOf(
  systems: readonly string[],
  timeouts: readonly Timeouts[],
): Promise<Contender[]> {
  const there = await installed(systems);
  return [
    ...(there.includes("corosync") ? timeouts.flatMap(corosync) : []),
    ...(there.includes("jgroups") ? timeouts.flatMap(jgroups) : []),
    ...(there.includes("mpcomm") ? [mpcomm("lamport"), mpcomm("sequencer")] : []),
  ];
}

/** One run; undefined if it failed, with the reason on stderr. */
async function attempt(contender: Contender, course: Course): Promise<Outcome | undefined> {
  const folder = await Deno.makeTempDir({ dir: FOLDER });
  try {
    const outcome = await play(contender, course, folder);
    complain(`  ${JSON.stringify(outcome)}`);
    return outcome;
  } catch (error) {
    complain(`  failed: ${error instanceof Error ? error.message : error}`);
    return undefined;
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
}

function titleOf({ system, setup }: Contender): string {
  return `${system}, ${setup}`;
}

/** Gaps as their median and range, and what must not be. */
function cellOf({ fault }: Course, outcomes: readonly (Outcome | undefined)[] = []): string {
  if (outcomes.length === 0) return "-";
  const whole = outcomes.filter((outcome) => outcome !== undefined);
  const failures = outcomes.length - whole.length;
  const gaps = whole.map(({ gapMs }) => gapMs);
  const excluded = whole.reduce((sum, { falselyLeft }) => sum + falselyLeft, 0);
  const broken = whole.filter(({ misplaced }) => misplaced > 0).length;
  const unequal = whole.filter(({ isSame }) => !isSame).length;
  return [
    ...(whole.length > 0 ? [`${medianAndRange(gaps)} ms`] : []),
    ...(fault === "busy" || excluded > 0 ? [`${excluded} live members excluded`] : []),
    ...(broken > 0 ? [`messages lost or duplicated in ${broken} of ${whole.length} runs`] : []),
    ...(unequal > 0 ? [`different logs in ${unequal} of ${whole.length} runs`] : []),
    ...(failures > 0 ? [`failed runs: ${failures}`] : []),
  ].join(", ");
}
