/**
 * Compares mpcomm's persistent multicast with Redis Streams, Mosquitto and NATS JetStream. The
 * systems take turns, after the same warm-up.
 *
 * `deno run -A bench/persistent.ts [--runs 3] [--only mpcomm,redis,mosquitto,nats] [--folder DIR]`
 *
 * With `--replicated`, it compares three coordinators on three NATS servers with JetStream itself on
 * three. NATS acknowledges from disk only from version 2.10 on; the table says what each system did.
 * mpcomm then packs a whole commit into each synced NATS message; a publisher that batches would gain
 * as much from JetStream alone. Mosquitto always acknowledges from memory.
 *
 * The drivers in `peers/persistent` speak each system's own protocol over plain sockets. Each
 * subscriber is a process that checks that every message arrives once, in order and intact. The
 * stores are in `--folder`, and its disk affects every figure.
 */

import { parseArgs } from "node:util";
import { median, missing } from "./peers/measurement.ts";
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
import { Course } from "./peers/persistent/course.ts";
import { compile } from "./peers/persistent/executable.ts";
import {
  type Contender,
  type Result,
  type Sizes,
  SUBSCRIBERS,
} from "./peers/persistent/measurement.ts";
import { INSTALL as MOSQUITTO, mosquitto } from "./peers/persistent/mosquitto.ts";
import { mpcomm } from "./peers/persistent/mpcomm.ts";
import { INSTALL as NATS, nats } from "./peers/persistent/nats.ts";
import { INSTALL as REDIS, redis } from "./peers/persistent/redis.ts";

const SIZES: Sizes = { pipelined: 50_000, oneByOne: 2000, connections: 1000, backlog: 10_000 };

/** What is sent before the clock runs, so that all code is compiled. */
const WARM_UP: Sizes = { pipelined: 20_000, oneByOne: 500, connections: 200, backlog: 0 };

/** Fewer where each message waits for three servers. */
const REPLICATED_SIZES: Sizes = { ...SIZES, pipelined: 20_000, oneByOne: 1000, connections: 300 };
const REPLICATED_WARM_UP: Sizes = {
  ...WARM_UP,
  pipelined: 10_000,
  oneByOne: 300,
  connections: 100,
};

/** What a contender came to in all runs. */
type Score = readonly [Contender, readonly Result[]];

/** What is printed. */
interface Row {
  readonly what: string;
  readonly value: (result: Result) => number;
  readonly better: Better;
}

const ROWS: readonly Row[] = [
  {
    what: "pipelined: acknowledgements/s",
    value: (r) => r.acknowledgedPerSecond,
    better: "higher",
  },
  { what: "pipelined: deliveries/s", value: (r) => r.deliveredPerSecond, better: "higher" },
  { what: "one at a time: p50, µs", value: (r) => r.p50Us, better: "lower" },
  { what: "one at a time: p99, µs", value: (r) => r.p99Us, better: "lower" },
  { what: "a connection each: messages/s", value: (r) => r.connectionsPerSecond, better: "higher" },
  { what: "backlog of 10,000 after a reconnect: ms", value: (r) => r.backlogMs, better: "lower" },
];

const SYSTEMS = ["mpcomm", "redis", "mosquitto", "nats"] as const;

useOpenGroups();
const { values: { runs: runsText, only, folder: parent, replicated } } = parseArgs({
  options: {
    runs: { type: "string", default: "3" },
    only: { type: "string", default: SYSTEMS.join() },
    // Where the stores are: the disk matters.
    folder: { type: "string" },
    replicated: { type: "boolean", default: false },
  },
});
await main(Number(runsText), only.split(","));

async function main(runs: number, systems: readonly string[]): Promise<void> {
  const unknown = systems.find((name) => !(SYSTEMS as readonly string[]).includes(name));
  if (!(Number.isInteger(runs) && runs > 0) || unknown !== undefined) {
    complain(
      `usage: persistent.ts [--runs N] [--only ${SYSTEMS.join()}] [--folder DIR] [--replicated]`,
    );
    Deno.exit(2);
  }
  const dir = parent === undefined ? {} : { dir: parent };
  const folder = await Deno.makeTempDir({ prefix: "persistent_", ...dir });
  try {
    const results = new Map<Contender, Result[]>();
    for (const contender of await contenders(systems)) results.set(contender, []);
    if (results.size === 0) Deno.exit(1);
    for (let run = 1; run <= runs; run++) {
      for (const [contender, scores] of results) {
        complain(`run ${run} of ${runs}: ${contender.system}, ${contender.setup}`);
        const store = await Deno.makeTempDir({ dir: folder });
        try {
          scores.push(await measure(contender, store));
        } catch (error) {
          complain(`${contender.system} failed: ${(error as Error).message}`);
        }
        await Deno.remove(store, { recursive: true });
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
  const peers = [
    { system: "redis", program: "redis-server", make: redis, install: REDIS },
    { system: "mosquitto", program: "mosquitto", make: mosquitto, install: MOSQUITTO },
    { system: "nats", program: "nats-server", make: () => nats(replicated ? 3 : 1), install: NATS },
  ];
  if (systems.includes("mpcomm")) {
    await compile();
    found.push(...mpcomm(replicated));
  }
  for (const { system, program, make, install } of peers) {
    if (!systems.includes(system) || replicated && system !== "nats") continue;
    const [absent] = await missing([program], []);
    if (absent === undefined) found.push(make());
    else complain(`Skipping ${system} (no ${absent}): ${install}`);
  }
  return found;
}

async function measure(contender: Contender, folder: string): Promise<Result> {
  await using service = await contender.start(folder);
  const course = new Course(service);
  await course.run(replicated ? REPLICATED_WARM_UP : WARM_UP);
  const result = await course.run(replicated ? REPLICATED_SIZES : SIZES);
  await course.verify();
  return result;
}

function print(scores: readonly Score[]): void {
  const ours = scores.filter(([{ system }]) => system === "mpcomm");
  const others = scores.filter((score) => !ours.includes(score));
  table(
    [
      `1 publisher, ${SUBSCRIBERS} subscribers, 100 bytes`,
      ...scores.map(([{ system, setup }]) => `${system}: ${setup}`),
    ],
    [
      ["an acknowledged message is", ...scores.map(([{ acknowledged }]) => acknowledged)],
      ...ROWS.map(({ what, value }) => [what, ...scores.map((score) => range(score, value))]),
    ],
  );
  for (const our of ours) {
    if (others.length === 0) return;
    write(`\nmpcomm: ${our[0].setup}. ${RATIO_LEGEND}\n`);
    table(
      ["", ...others.map(([{ system }]) => system)],
      ROWS.map(({ what, value, better }) => [
        what,
        ...others.map((other) => advantage(middle(our, value), middle(other, value), better)),
      ]),
    );
  }
}

function middle([, results]: Score, value: Row["value"]): number {
  return median(results.map(value));
}

function range([, results]: Score, value: Row["value"]): string {
  if (results.length === 0) return "failed";
  return medianAndRange(results.map(value));
}
