/**
 * Measures ordered multicast among three members over long distances.
 *
 * `deno run -A bench/distance.ts [--runs 1] [--only NAME,...]`
 *
 * The systems (`tcp`, `mpcomm`, `corosync`, `jgroups`) run on emulated machines that are as far
 * apart as the first three regions of `aws-2020`, with an MTU of 1500. All start cold and multicast
 * for 12 s as fast as flow control allows.
 *
 * The cases in `peers/distance/cases.ts` measure mpcomm alone. Those that run `mpcomm lab` also work
 * without root. For each run of mpcomm, its paths and what limited them go to stderr.
 */

import { parseArgs } from "node:util";
import { type Case, CASES } from "./peers/distance/cases.ts";
import { type Contender, CONTENDERS, rateOf } from "./peers/distance/systems.ts";
import { installed } from "./peers/installed.ts";
import { enterNamespaces, whyNoMachines } from "./peers/machines/machines.ts";
import { median } from "./peers/measurement.ts";
import { advantage, complain, medianAndRange, RATIO_LEGEND, table, write } from "./peers/output.ts";

/** Sizes of messages with which the systems are compared. */
const SIZES = [1000, 64];

const SYSTEMS = [...new Set(CONTENDERS.map(({ system }) => system))];
const NAMES = [...CASES.map(({ name }) => name), ...SYSTEMS];

const USAGE = `usage: distance.ts [--runs N] [--only CASE,...]
cases of mpcomm alone: ${CASES.map(({ name }) => name).join(", ")}
systems over the same paths: ${SYSTEMS.join(", ")}`;

const { values } = parseArgs({
  options: {
    runs: { type: "string", default: "1" },
    only: { type: "string", default: NAMES.join() },
    help: { type: "boolean", default: false },
  },
});
if (values.help) write(USAGE);
else await main(Number(values.runs), values.only.split(","));

async function main(runs: number, names: readonly string[]): Promise<void> {
  if (!(Number.isInteger(runs) && runs > 0) || names.some((name) => !NAMES.includes(name))) {
    complain(USAGE);
    Deno.exit(2);
  }
  const obstacle = await whyNoMachines();
  const hasMachines = obstacle === null;
  if (hasMachines) await enterNamespaces();
  else complain(`Only the cases with mpcomm lab will run. ${obstacle}`);
  const there = await installed(["corosync", "jgroups"]);
  const cases = CASES.filter(({ name, needsMachines }) =>
    names.includes(name) && (hasMachines || !needsMachines)
  );
  const contenders = CONTENDERS.filter(({ system }) =>
    names.includes(system) && hasMachines && ["tcp", "mpcomm", ...there].includes(system)
  );
  const ofCases = new Map(cases.map((some): [Case, number[][]] => [some, []]));
  const ofSystems = new Map(contenders.map((some): [Contender, number[][]] => [some, []]));
  for (let run = 1; run <= runs; run++) {
    for (const [{ name, measure }, results] of ofCases) {
      results.push(await attempt(`run ${run} of ${runs}: ${name}`, measure));
    }
    for (const [contender, results] of ofSystems) {
      const found = [];
      for (const bytes of SIZES) {
        const title = `run ${run} of ${runs}: ${contender.title}, ${bytes} B`;
        found.push(...await attempt(title, async () => [await rateOf(contender, bytes)]));
      }
      results.push(found);
    }
  }
  if (cases.length > 0) printCases(ofCases);
  if (cases.length > 0 && contenders.length > 0) write("");
  if (contenders.length > 0) printSystems(ofSystems);
  Deno.exit(0);
}

/** The values, or NaN for one that failed, with the reason on stderr. */
async function attempt(
  title: string,
  measure: () => Promise<readonly number[]>,
): Promise<number[]> {
  complain(title);
  try {
    const found = await measure();
    complain(`  ${found.map((value) => value.toPrecision(3)).join(", ")}`);
    return [...found];
  } catch (error) {
    complain(`  failed: ${error instanceof Error ? error.message : error}`);
    return [NaN];
  }
}

function printCases(results: ReadonlyMap<Case, readonly (readonly number[])[]>): void {
  const rows = [...results].flatMap(([{ lines }, runs]) =>
    lines.map(({ what, digits }, i) => [
      what,
      range(runs.map((values) => values[i]), digits),
    ])
  );
  table(["3 members, all send", "mpcomm"], rows);
}

function printSystems(results: ReadonlyMap<Contender, readonly (readonly number[])[]>): void {
  const ours = [...results].find(([{ system }]) => system === "mpcomm")?.[1] ?? [];
  const rows = [...results].map(([{ title }, runs]) => {
    const cells = SIZES.flatMap((_, i) => {
      const rates = runs.map((values) => values[i]);
      const ratio = advantage(middle(ours.map((values) => values[i])), middle(rates), "higher");
      return [range(rates, 0), ratio];
    });
    return [title, ...cells];
  });
  table(["`aws-2020`, messages/s", ...SIZES.flatMap((bytes) => [`${bytes} B`, "ratio"])], rows);
  write(`\n${RATIO_LEGEND}`);
}

/** The median and, of several values, the range; and how often there was none. */
function range(values: readonly (number | undefined)[], digits: number): string {
  const found = measured(values);
  const failures = values.length - found.length;
  return [
    ...(found.length > 0 ? [medianAndRange(found, digits)] : []),
    ...(failures > 0 ? [`failed runs: ${failures}`] : []),
  ].join(", ");
}

function middle(values: readonly (number | undefined)[]): number {
  return median(measured(values));
}

function measured(values: readonly (number | undefined)[]): number[] {
  return values.filter((value) => value !== undefined && !Number.isNaN(value)) as number[];
}
