/**
 * Compares mpcomm's lock with etcd's, and its token ring with a ring that only passes a number on.
 * The systems take turns, after the same warm-up.
 *
 * `deno run -A bench/tokenring.ts [--runs 3] [--only mpcomm,etcd,plain] [--folder DIR] [--short]`
 *
 * One process drives all five clients, and checks that no two hold the lock at once and that
 * mpcomm's fencing numbers grow. It writes `lock` and `unlock` to the stdin of mpcomm's nodes, and
 * lines to processes in C that call etcd's leader over gRPC. etcd's killed holder and its command are
 * `etcdctl lock`. etcd keeps its data in `--folder`; with /dev/shm, it waits for no disk.
 */

import { parseArgs } from "node:util";
import { isEtcdInstalled } from "./peers/etcd/cluster.ts";
import { launcherOf } from "./peers/launcher.ts";
import { median } from "./peers/measurement.ts";
import { useOpenGroups } from "./peers/open_groups.ts";
import {
  advantage,
  type Better,
  complain,
  medianAndRange,
  RATIO_LEGEND,
  table,
  write,
} from "./peers/output.ts";
import { compile, EXECUTABLE } from "./peers/persistent/executable.ts";
import { run } from "./peers/tokenring/course.ts";
import { etcd } from "./peers/tokenring/etcd.ts";
import {
  CLIENTS,
  type Contender,
  LARGE_RING_SIZE,
  type Result,
  type Sizes,
} from "./peers/tokenring/measurement.ts";
import { mpcomm } from "./peers/tokenring/mpcomm.ts";
import { plainRing } from "./peers/tokenring/plain_ring.ts";

const SIZES: Sizes = { cycles: 200, contentionMs: 2000, hopsMs: 2000, kills: 1, commands: 10 };

/** To see that everything works. */
const SHORT: Sizes = { cycles: 40, contentionMs: 1000, hopsMs: 1000, kills: 1, commands: 2 };

/** What a contender came to in all runs. */
type Score = readonly [Contender, readonly Result[]];

/** What is printed. */
interface Row {
  readonly what: string;
  readonly value: (result: Result) => number;
  readonly digits: number;
  readonly better: Better;
}

const ROWS: readonly Row[] = [
  rate("hops/s while the lock is free", (r) => r.hopsPerSecond),
  time("grant of a free lock: p50, ms", (r) => r.grantP50Ms, 2),
  time("grant of a free lock: p99, ms", (r) => r.grantP99Ms, 2),
  time(
    `slowest grant of a free lock in a ring of ${LARGE_RING_SIZE}, ms`,
    (r) => r.largeRingGrantMs,
  ),
  rate(`grants/s with ${CLIENTS} clients waiting`, (r) => r.sectionsPerSecond),
  time("next grant after kill -9, default lease, ms", (r) => r.takeoverMs),
  time("next grant after kill -9, lease of 2 s, ms", (r) => r.equalTakeoverMs),
  time("lock -- true, the whole process, ms", (r) => r.commandMs),
];

function rate(what: string, value: Row["value"]): Row {
  return { what, value, digits: 0, better: "higher" };
}

function time(what: string, value: Row["value"], digits = 0): Row {
  return { what, value, digits, better: "lower" };
}

const SYSTEMS = ["mpcomm", "etcd", "plain"] as const;

useOpenGroups();
const { values: { runs: runsText, only, folder: parent, short } } = parseArgs({
  options: {
    runs: { type: "string", default: "3" },
    only: { type: "string", default: SYSTEMS.join() },
    // Where the stores are: the disk matters.
    folder: { type: "string" },
    short: { type: "boolean", default: false },
  },
});
await main(Number(runsText), only.split(","), short ? SHORT : SIZES);

async function main(runs: number, systems: readonly string[], sizes: Sizes): Promise<void> {
  const unknown = systems.find((name) => !(SYSTEMS as readonly string[]).includes(name));
  if (!(Number.isInteger(runs) && runs > 0) || unknown !== undefined) {
    complain(`usage: tokenring.ts [--runs N] [--only ${SYSTEMS.join()}] [--folder DIR] [--short]`);
    Deno.exit(2);
  }
  const dir = parent === undefined ? {} : { dir: parent };
  const folder = await Deno.makeTempDir({ prefix: "tokenring_", ...dir });
  try {
    const results = new Map<Contender, Result[]>();
    for (const contender of await contenders(systems)) results.set(contender, []);
    if (results.size === 0) Deno.exit(1);
    for (let round = 1; round <= runs; round++) {
      for (const [contender, scores] of results) {
        complain(`run ${round} of ${runs}: ${contender.system}, ${contender.setup}`);
        try {
          scores.push(await run(contender, await Deno.makeTempDir({ dir: folder }), sizes));
        } catch (error) {
          complain(`${contender.system} failed: ${(error as Error).message}`);
        }
      }
    }
    print([...results]);
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
}

/** The systems that are there; says of the others how to get them. */
async function contenders(systems: readonly string[]): Promise<Contender[]> {
  const found: Contender[] = [];
  if (systems.includes("mpcomm")) {
    // etcdctl is an executable too, and starting from source takes longer.
    await compile();
    found.push(mpcomm(launcherOf(EXECUTABLE)));
  }
  if (systems.includes("etcd") && await isEtcdInstalled()) found.push(etcd());
  if (systems.includes("plain")) found.push(plainRing());
  return found;
}

function print(scores: readonly Score[]): void {
  const ours = scores.find(([{ system }]) => system === "mpcomm");
  const others = scores.filter((score) => score !== ours);
  table(
    [`${CLIENTS} clients`, ...scores.map(([{ system, setup }]) => `${system}: ${setup}`)],
    ROWS.map((row) => [row.what, ...scores.map((score) => range(score, row))]),
  );
  if (ours === undefined || others.length === 0) return;
  write(`\n${RATIO_LEGEND}\n`);
  table(
    ["", ...others.map(([{ system, setup }]) => `${system}: ${setup}`)],
    ROWS.map(({ what, value, better }) => [
      what,
      ...others.map((other) => advantage(middle(ours, value), middle(other, value), better)),
    ]),
  );
}

function middle([, results]: Score, value: Row["value"]): number {
  return median(results.map(value));
}

function range([, results]: Score, { value, digits }: Row): string {
  if (results.length === 0) return "failed";
  const values = results.map(value);
  if (values.some(Number.isNaN)) return "-";
  return medianAndRange(values, digits);
}
