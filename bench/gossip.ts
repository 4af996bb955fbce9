/**
 * Compares mpcomm's gossip with serf, each with a network of processes on loopback. The systems take
 * turns, after the same pause for warming up.
 *
 * `deno run -A bench/gossip.ts [--runs 3] [--words 40] [--kills 3] [--nodes 20,50] [--only mpcomm,serf]
 * [--idle 60] [--plain]`
 *
 * A random node starts each rumor (a word), and one clock measures when all nodes have it. Messages
 * and bytes are each node's own counts of what it passes to UDP and TCP, while the rumors spread and
 * then for `--idle` seconds. The default covers one period of serf's state exchange for up to 64
 * nodes. The driver talks to serf's agents over persistent connections; an agent reports membership
 * changes about a second late.
 *
 * serf's timing can only be set by a profile: `lan`, the default, has fanout 3 every 200 ms, and
 * `local`, the fastest, every 100 ms. `--plain` measures mpcomm only with those two settings.
 *
 * mpcomm trades traffic for speed: its nodes forward immediately, send feedback, follow each rumor
 * with two anti-entropy exchanges, and probe twice as often as serf's. The benchmark adds 28 header
 * bytes per idle message, which is too few for those that use TCP.
 */

import { parseArgs } from "node:util";
import { run } from "./peers/gossip/course.ts";
import type { Contender, Result, SendRates, Sizes } from "./peers/gossip/measurement.ts";
import { mpcomm } from "./peers/gossip/mpcomm.ts";
import { INSTALL as SERF, serf } from "./peers/gossip/serf.ts";
import { median, missing } from "./peers/measurement.ts";
import { useOpenGroups } from "./peers/open_groups.ts";
import { advantage, complain, RATIO_LEGEND, table, write } from "./peers/output.ts";

const SYSTEMS = ["mpcomm", "serf"] as const;

const USAGE = "usage: gossip.ts [--runs N] [--words N] [--kills N] [--nodes N,N] " +
  `[--only ${SYSTEMS.join()}] [--idle SECONDS] [--plain]`;

/** The IPv4 and UDP headers of a datagram. A message by TCP costs more, but those are few. */
const HEADER_BYTES = 28;

/** The settings of serf's profiles. The first are our defaults too, but are said, in case those change. */
const LIKE_SERF = [
  mpcomm("fanout 3, 200 ms", ["--fanout", "3", "--interval", "200ms"]),
  mpcomm("fanout 3, 100 ms", ["--fanout", "3", "--interval", "100ms"]),
];

const OTHER_MODES = [
  mpcomm("push-pull, k 2", ["--mode", "push-pull", "--k", "2"]),
  mpcomm("fanout 1", ["--fanout", "1"]),
];

/** What a contender came to in all runs. */
type Score = readonly [Contender, readonly Result[]];

/** What is printed. */
interface Row {
  readonly what: string;
  /** Of all runs together. */
  readonly value: (results: readonly Result[]) => number;
  readonly digits: number;
  /** Whether a ratio makes sense. */
  readonly isRatio?: boolean;
  /** Whether the least and the most of a single run stand beside it. */
  readonly hasRange?: boolean;
}

const wordsOf = (results: readonly Result[]) => results.flatMap(({ wordMs }) => wordMs);
const killsOf = (results: readonly Result[]) => results.flatMap(({ killMs }) => killMs);

const ROWS: readonly Row[] = [
  ...[0.5, 0.9, 1].map((part): Row => ({
    what: `a rumor reaches all: ${part === 1 ? "worst" : `p${100 * part}`}, ms`,
    value: (r) => quantile(wordsOf(r), part),
    ...{ digits: 0, isRatio: true, hasRange: part < 1 },
  })),
  { what: "rumors", value: (r) => wordsOf(r).length, digits: 0 },
  { what: "rumors that a node lacked after 30 s", value: (r) => unseen(wordsOf(r)), digits: 0 },
  { what: "rumors shown twice", value: sumOf((r) => r.repeated), digits: 0 },
  {
    what: "sends of a rumor per node",
    value: middleOf((r) => r.traffic.toldPerWord),
    ...{ digits: 2, hasRange: true },
  },
  {
    what: "duplicates of a rumor per node",
    value: middleOf((r) => r.traffic.duplicatesPerWord),
    ...{ digits: 2, hasRange: true },
  },
  {
    what: "deliveries by anti-entropy, %",
    value: middleOf((r) => 100 * r.traffic.suppliedShare),
    ...{ digits: 2, hasRange: true },
  },
  {
    what: "messages/s per node",
    value: middleOf((r) => r.traffic.messagesPerSecond),
    ...{ digits: 1, isRatio: true, hasRange: true },
  },
  {
    what: "bytes/s per node",
    value: middleOf((r) => r.traffic.bytesPerSecond),
    ...{ digits: 0, isRatio: true, hasRange: true },
  },
  idleRow("messages/s per node", 1, (idle) => idle.messagesPerSecond),
  idleRow("bytes/s per node", 0, (idle) => idle.bytesPerSecond),
  idleRow(
    "bytes/s per node with headers",
    0,
    (idle) => idle.bytesPerSecond + HEADER_BYTES * idle.messagesPerSecond,
  ),
  ...[0.5, 1].map((part): Row => ({
    what: `all detect a kill -9: ${part === 1 ? "worst" : "p50"}, ms`,
    value: (r) => quantile(killsOf(r), part),
    ...{ digits: 0, isRatio: true, hasRange: part < 1 },
  })),
  { what: "kills", value: (r) => killsOf(r).length, digits: 0 },
  { what: "kills that a node missed for 60 s", value: (r) => unseen(killsOf(r)), digits: 0 },
  { what: "live nodes reported as dead", value: sumOf((r) => r.falseAlarms), digits: 0 },
];

useOpenGroups();
const { values } = parseArgs({
  options: {
    runs: { type: "string", default: "3" },
    words: { type: "string", default: "40" },
    kills: { type: "string", default: "3" },
    nodes: { type: "string", default: "20,50" },
    only: { type: "string", default: SYSTEMS.join() },
    idle: { type: "string", default: "60" },
    plain: { type: "boolean", default: false },
  },
});
const [runs, words, kills] = [values.runs, values.words, values.kills].map(Number);
const idleMs = 1000 * Number(values.idle);
const sizes = values.nodes.split(",").map(Number);
const systems = values.only.split(",");
const isWrong = [runs!, words!, kills!, ...sizes].some((n) => !(Number.isInteger(n) && n > 0)) ||
  !(Number.isFinite(idleMs) && idleMs >= 0) ||
  sizes.some((size) => size < kills! + 2) ||
  systems.some((name) => !(SYSTEMS as readonly string[]).includes(name));
if (isWrong) {
  complain(USAGE);
  Deno.exit(2);
}
await main(runs!, sizes, { words: words!, kills: kills!, idleMs });

async function main(runs: number, networks: readonly number[], sizes: Sizes): Promise<void> {
  const found = await contenders();
  if (found.length === 0) Deno.exit(1);
  const scores = networks.map((size) => ({
    size,
    results: found.map((contender): [Contender, Result[]] => [contender, []]),
  }));
  for (let round = 1; round <= runs; round++) {
    for (const { size, results } of scores) {
      for (const [contender, scored] of results) {
        const what = `${size} nodes of ${contender.system}, ${contender.setup}`;
        complain(`run ${round} of ${runs}: ${what}`);
        const folder = await Deno.makeTempDir({ prefix: "gossip_" });
        try {
          scored.push(await run(contender, folder, size, sizes));
        } catch (error) {
          complain(`${what} failed: ${(error as Error).message}`);
        } finally {
          await Deno.remove(folder, { recursive: true });
        }
      }
    }
  }
  for (const { size, results } of scores) print(size, results);
}

/** The systems that are there; says of the others how to get them. */
async function contenders(): Promise<Contender[]> {
  const found: Contender[] = [];
  if (systems.includes("mpcomm")) found.push(...LIKE_SERF, ...values.plain ? [] : OTHER_MODES);
  if (systems.includes("serf")) {
    const [absent] = await missing(["serf"], []);
    if (absent === undefined) found.push(serf("lan"), serf("local"));
    else complain(`Skipping serf: ${SERF}`);
  }
  return found;
}

function print(size: number, scores: readonly Score[]): void {
  write("");
  table(
    [`${size} nodes`, ...scores.map(titleOf)],
    ROWS.map((row) => [row.what, ...scores.map(([, results]) => cell(results, row))]),
  );
  const ours = scores.filter(([{ system }]) => system === "mpcomm");
  const others = scores.filter(([{ system }]) => system !== "mpcomm");
  if (ours.length === 0 || others.length === 0) return;
  const pairs = ours.flatMap((our) => others.map((other) => [our, other] as const));
  write(`\n${RATIO_LEGEND}\n`);
  table(
    ["", ...pairs.map(([[our], [other]]) => `${our.setup} against ${other.setup}`)],
    ROWS.filter(({ isRatio }) => isRatio).map(({ what, value }) => [
      what.replace(/, ms$/, ""),
      ...pairs.map(([[, our], [, other]]) => advantage(value(our), value(other), "lower")),
    ]),
  );
}

function titleOf([{ system, setup }]: Score): string {
  return `${system}: ${setup}`;
}

function cell(results: readonly Result[], { value, digits, hasRange }: Row): string {
  if (results.length === 0) return "failed";
  const all = value(results);
  if (Number.isNaN(all)) return "-";
  const single = results.map((result) => value([result]));
  const [middle, min, max] = [all, Math.min(...single), Math.max(...single)]
    .map((number) => written(number, digits));
  return hasRange && results.length > 1 ? `${middle} (${min}-${max})` : middle!;
}

function written(number: number, digits: number): string {
  if (number === Infinity) return "never";
  return number.toLocaleString("en-US", {
    minimumFractionDigits: digits,
    maximumFractionDigits: digits,
  });
}

/** The value that so large a part of them doesn't exceed; the median is as everywhere. */
function quantile(numbers: readonly number[], part: number): number {
  if (part === 0.5) return median(numbers);
  const sorted = numbers.toSorted((a, b) => a - b);
  return sorted[Math.ceil(sorted.length * part) - 1] ?? NaN;
}

function unseen(times: readonly number[]): number {
  return times.filter((ms) => ms === Infinity).length;
}

function idleRow(what: string, digits: number, rate: (idle: SendRates) => number): Row {
  const value = middleOf(({ idle }) => rate(idle));
  return { what: `idle: ${what}`, value, digits, isRatio: true, hasRange: true };
}

function sumOf(value: (result: Result) => number): Row["value"] {
  return (results) => results.reduce((sum, result) => sum + value(result), 0);
}

function middleOf(value: (result: Result) => number): Row["value"] {
  return (results) => median(results.map(value));
}
