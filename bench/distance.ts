/**
 * How fast a group is over long distances, beside the marks that are set for it, and beside other
 * systems over the same paths.
 *
 * `deno run -A bench/distance.ts [--runs 1] [--only CASE,...]`
 */

import { parseArgs } from "node:util";
import { type Case, CASES } from "./peers/distance/cases.ts";
import { type Contender, CONTENDERS, rateOf } from "./peers/distance/systems.ts";
import { installed } from "./peers/installed.ts";
import { inNamespaces, INSTALL, missingForMachines } from "./peers/machines/machines.ts";
import { median } from "./peers/measurement.ts";
import { complain, table, write } from "./peers/output.ts";

/** Sizes of messages with which the systems are compared. */
const SIZES = [1000, 64];

const SYSTEMS = [...new Set(CONTENDERS.map(({ system }) => system))];
const NAMES = [...CASES.map(({ name }) => name), ...SYSTEMS];

const USAGE = `usage: distance.ts [--runs N] [--only CASE,...]
cases beside their marks: ${CASES.map(({ name }) => name).join(", ")}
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
  const absent = await missingForMachines();
  const hasMachines = absent.length === 0;
  // With the namespaces everything ends that was started in them.
  const code = hasMachines ? await inNamespaces() : undefined;
  if (code !== undefined) Deno.exit(code);
  if (!hasMachines) {
    complain(`Only labs are measured: for want of ${absent.join(", ")} there can't be machines.`);
    complain(INSTALL);
  }
  const there = await installed(["corosync", "jgroups"]);
  const cases = CASES.filter(({ name, needs }) =>
    names.includes(name) && (needs === undefined || hasMachines) &&
    (needs !== "corosync" || there.includes("corosync"))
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
    lines.map(({ what, mark, digits }, i) => [
      what,
      mark,
      range(runs.map((values) => values[i]), digits),
    ])
  );
  table(["3 processes, all send", "mark", "measured"], rows);
}

function printSystems(results: ReadonlyMap<Contender, readonly (readonly number[])[]>): void {
  const tcp = [...results].find(([{ system }]) => system === "tcp")?.[1];
  const rows = [...results].map(([{ title, promise }, runs]) => {
    const cells = SIZES.flatMap((_, i) => {
      const rates = runs.map((values) => values[i]);
      const ratio = middle(rates) / middle(tcp?.map((values) => values[i]) ?? []);
      return [range(rates, 0), Number.isNaN(ratio) ? "-" : ratio.toFixed(2)];
    });
    return [title, promise, ...cells];
  });
  const sizes = SIZES.flatMap((bytes) => [`${bytes} B`, "/ TCP"]);
  table(["the regions of `aws-2020`, messages a second", "promises", ...sizes], rows);
}

/** The median and, of several values, the range; and how often there was none. */
function range(values: readonly (number | undefined)[], digits: number): string {
  const found = measured(values);
  const [mid, min, max] = [middle(values), Math.min(...found), Math.max(...found)].map((value) =>
    value.toLocaleString("en-US", {
      minimumFractionDigits: digits,
      maximumFractionDigits: digits,
    })
  );
  const failures = values.length - found.length;
  return [
    ...(found.length > 0 ? [found.length === 1 ? mid : `${mid} (${min}-${max})`] : []),
    ...(failures > 0 ? [`failed ${failures} times`] : []),
  ].join(", ");
}

function middle(values: readonly (number | undefined)[]): number {
  return median(measured(values));
}

function measured(values: readonly (number | undefined)[]): number[] {
  return values.filter((value) => value !== undefined && !Number.isNaN(value)) as number[];
}
