/**
 * The replicated store of `examples/14_store` beside etcd, each with three replicas on this machine.
 * The systems take turns; medians, with ranges.
 *
 * `deno run -A bench/store.ts [--runs 3] [--seconds 5] [--only mpcomm,etcd] [--folder DIR] [--durable]`
 *
 * One load generator speaks each system's native protocol, HTTP/1.1 and gRPC, and the table has its
 * own CPU time. Each client has one request outstanding, and values have 100 bytes. Many clients are
 * measured both spread over the replicas and at one replica, and each system's better rate is
 * compared. That one replica, which also serves the single client, is etcd's leader. Both systems
 * first get a warm-up of puts that lasts as long as a measurement.
 *
 * The store on mpcomm keeps everything in memory. etcd syncs its data in `--folder`; with /dev/shm,
 * it waits for no disk either.
 *
 * With `--durable`, the store runs with `--data` in that folder too. At the end of each run all
 * replicas get SIGKILL, and the time is taken from their start to the first answered read. New reads
 * don't wait for earlier ones, so that one which is stuck delays nothing.
 */

import { parseArgs } from "node:util";
import { Stores } from "../tests/member/cli/stores.ts";
import { Cluster, isEtcdInstalled } from "./peers/etcd/cluster.ts";
import { LOCALHOST } from "./peers/host.ts";
import { median } from "./peers/measurement.ts";
import { useOpenGroups } from "./peers/open_groups.ts";
import { parseOnly, parseRuns } from "./peers/options.ts";
import {
  advantage,
  type Better,
  complain,
  medianAndRange,
  RATIO_LEGEND,
  table,
  write,
} from "./peers/output.ts";
import {
  Generator,
  GRPC,
  HTTP,
  type Protocol,
  type Request,
  type Summary,
  VALUE_BYTES,
} from "./peers/store/load.ts";

const REPLICAS = 3;
const CLIENTS = 64;
const KEYS = 100;
const RESTART_READS_PER_SECOND = 150;
const RESTART_TIMEOUT_SECONDS = 60;

/** Replicas that run. */
interface Service extends AsyncDisposable {
  /** ADDRESS:PORT of each. */
  readonly servers: readonly string[];
  /** The server that answers fastest. */
  best(): Promise<string>;
  /** Kills all replicas, and resolves when it has started them again. */
  restart(): Promise<void>;
}

interface System {
  readonly protocol: Protocol;
  start(folder: string): Promise<Service>;
}

const SYSTEMS: Readonly<Record<string, System>> = {
  mpcomm: {
    protocol: HTTP,
    async start(folder) {
      const stores = options.durable
        ? await Stores.startDurable(REPLICAS, folder)
        : await Stores.start(REPLICAS);
      const servers = stores.replicas.map(({ port }) => `${LOCALHOST.address}:${port}`);
      return {
        servers,
        best: () => Promise.resolve(servers[0]!),
        async restart() {
          for (const replica of stores.replicas) replica.signal("both", "SIGKILL");
          await Promise.all(stores.replicas.map((replica) => replica.end()));
          for (const replica of stores.replicas) replica.start();
        },
        [Symbol.asyncDispose]: () => stores[Symbol.asyncDispose](),
      };
    },
  },
  etcd: {
    protocol: GRPC,
    async start(folder) {
      const cluster = await Cluster.start(folder, Array(REPLICAS).fill(LOCALHOST));
      return {
        servers: cluster.servers,
        best: async () => cluster.servers[await cluster.leader()]!,
        async restart() {
          await cluster.end();
          cluster.spawn();
        },
        [Symbol.asyncDispose]: () => cluster.end(),
      };
    },
  },
};

/** One run of one system. */
interface Result {
  readonly spread: Summary;
  readonly together: Summary;
  readonly put: Summary;
  readonly get: Summary;
  /** NaN without `--durable`. */
  readonly restartMs: number;
}

type Row = readonly [what: string, better: Better, valueOf: (result: Result) => number];

const ROWS: readonly Row[] = [
  [`${CLIENTS} clients at all replicas: puts/s`, "higher", (r) => r.spread.perSecond],
  [`${CLIENTS} clients at one replica: puts/s`, "higher", (r) => r.together.perSecond],
  [`${CLIENTS} clients, the better of these: puts/s`, "higher", (r) => faster(r).perSecond],
  [`${CLIENTS} clients: generator's CPU time per put, µs`, "lower", (r) => faster(r).cpuUs],
  ["one client, put: p50, ms", "lower", (r) => r.put.p50Ms],
  ["one client, put: p99, ms", "lower", (r) => r.put.p99Ms],
  ["one client, get: p50, ms", "lower", (r) => r.get.p50Ms],
  ["one client, get: p99, ms", "lower", (r) => r.get.p99Ms],
  ["one client: generator's CPU time per get, µs", "lower", (r) => r.get.cpuUs],
];
const RESTART_ROW: Row = ["restart of all, first answer: ms", "lower", (r) => r.restartMs];

function faster({ spread, together }: Result): Summary {
  return spread.perSecond > together.perSecond ? spread : together;
}

useOpenGroups();
const { values: options } = parseArgs({
  options: {
    runs: { type: "string", default: "3" },
    seconds: { type: "string", default: "5" },
    only: { type: "string", default: Object.keys(SYSTEMS).join() },
    // Where the stores are: the disk matters.
    folder: { type: "string" },
    durable: { type: "boolean", default: false },
  },
});
const runs = parseRuns(options.runs);
const results = new Map<string, Result[]>();
for (const name of parseOnly(options.only, Object.keys(SYSTEMS))) {
  if (name !== "etcd" || await isEtcdInstalled()) results.set(name, []);
}
const parent = options.folder === undefined ? {} : { dir: options.folder };
const folder = await Deno.makeTempDir({ prefix: "store_", ...parent });
try {
  for (let run = 1; run <= runs; run++) {
    for (const [name, ofSystem] of results) {
      complain(`run ${run} of ${runs}: ${name}`);
      ofSystem.push(await measure(SYSTEMS[name]!, await Deno.makeTempDir({ dir: folder })));
    }
  }
  print(results);
} finally {
  await Deno.remove(folder, { recursive: true });
}

async function measure({ protocol, start }: System, folder: string): Promise<Result> {
  const generator = await Generator.build(folder, protocol);
  await using service = await start(folder);
  const seconds = Number(options.seconds);
  const run = (clients: number, request: Request, servers: readonly string[]) =>
    generator.closedLoop(LOCALHOST, clients, { request, servers, keys: KEYS, seconds });
  const put = protocol.put(VALUE_BYTES);
  await run(CLIENTS, put, service.servers); // The warm-up.
  return {
    spread: await run(CLIENTS, put, service.servers),
    together: await run(CLIENTS, put, [await service.best()]),
    put: await run(1, put, [await service.best()]),
    get: await run(1, protocol.get, [await service.best()]),
    restartMs: options.durable ? await measureRestart(service, generator, protocol.get) : NaN,
  };
}

/** Returns the milliseconds from a restart of all replicas to the first answer. */
async function measureRestart(
  { servers, restart }: Service,
  generator: Generator,
  request: Request,
): Promise<number> {
  await restart();
  const startedAtMs = Date.now();
  const load = { request, servers, keys: KEYS, seconds: RESTART_TIMEOUT_SECONDS };
  for await (const read of generator.openLoop(LOCALHOST, RESTART_READS_PER_SECOND, load)) {
    if (read.latencyMs !== null) return read.sentAtMs + read.latencyMs - startedAtMs;
  }
  throw new Error("no replica answers");
}

function print(results: ReadonlyMap<string, readonly Result[]>): void {
  const rows = (options.durable ? [...ROWS, RESTART_ROW] : ROWS).map(([what, better, valueOf]) => {
    const valuesOf = (name: string) => results.get(name)?.map(valueOf) ?? [];
    const ratio = advantage(median(valuesOf("mpcomm")), median(valuesOf("etcd")), better);
    return [what, ...results.keys().map((name) => range(valuesOf(name))), ratio];
  });
  table([`${REPLICAS} replicas`, ...results.keys(), "ratio"], rows);
  write(`\n${RATIO_LEGEND}`);
}

function range(values: readonly number[]): string {
  return medianAndRange(values, median(values) < 100 ? 2 : 0);
}
