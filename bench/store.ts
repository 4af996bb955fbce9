/**
 * The replicated store of `examples/14_store` beside etcd: the same requests over HTTP from the same
 * clients, to three replicas on one machine in one run. The systems take turns; medians, with ranges.
 *
 * `deno run -A bench/store.ts [--runs 3] [--seconds 5] [--only mpcomm,etcd] [--folder DIR] [--durable]`
 *
 * Each client has a persistent connection to one replica, and puts values of 10 bytes one at a
 * time; etcd is used through its HTTP gateway. Both systems first get a warm-up of puts that lasts
 * as long as a measurement. The store on mpcomm keeps everything in memory. etcd syncs its data in
 * `--folder`; with /dev/shm, it waits for no disk either.
 *
 * With `--durable`, the store runs with `--data` in that folder too. At the end of each run all
 * replicas get SIGKILL, and the time is taken from their start to the first answered read. A new read
 * goes to each replica every 20 ms, so that one which is stuck delays nothing.
 */

import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { pause } from "../src/os/pause.ts";
import { Stores } from "../tests/member/cli/stores.ts";
import { median, missing, runTool } from "./peers/measurement.ts";
import { advantage, complain, medianAndRange, RATIO_LEGEND, table, write } from "./peers/output.ts";
import { Cluster } from "./peers/tokenring/etcd.ts";

const REPLICAS = 3;
const CLIENTS = 64;
const POLL_INTERVAL_MS = 20;
const RESTART_TIMEOUT_MS = 60_000;
const RATE = "requests/s";

/** What the load generator prints. */
interface Load {
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
}

/** Replicas that run. The requests have eight digits in place of ########. */
interface Service extends AsyncDisposable {
  readonly ports: readonly number[];
  readonly put: string;
  readonly get: string;
  /** Kills all replicas, and resolves when it has started them again. */
  restart(): Promise<void>;
}

const SYSTEMS: Readonly<Record<string, (folder: string) => Promise<Service>>> = {
  async mpcomm(folder) {
    const stores = options.durable
      ? await Stores.startDurable(REPLICAS, folder)
      : await Stores.start(REPLICAS);
    return {
      ports: stores.replicas.map(({ port }) => port),
      put: requestOf("PUT /########", "0123456789"),
      get: requestOf("GET /########", ""),
      async restart() {
        for (const replica of stores.replicas) replica.signal("both", "SIGKILL");
        await Promise.all(stores.replicas.map((replica) => replica.end()));
        for (const replica of stores.replicas) replica.start();
      },
      [Symbol.asyncDispose]: () => stores[Symbol.asyncDispose](),
    };
  },
  async etcd(folder) {
    const cluster = await Cluster.start(folder, REPLICAS);
    const key = '"key":"########"'; // In Base64, as the value.
    return {
      ports: Array.from({ length: REPLICAS }, (_, i) => Number(new URL(cluster.url(i)).port)),
      put: requestOf("POST /v3/kv/put", `{${key},"value":"MDEyMzQ1Njc4OQ=="}`),
      get: requestOf("POST /v3/kv/range", `{${key}}`),
      async restart() {
        await cluster.end();
        cluster.spawn();
      },
      [Symbol.asyncDispose]: () => cluster.end(),
    };
  },
};

/** What is measured: of the clients, how many there are and what they ask for. */
const ROWS: readonly {
  readonly what: string;
  readonly clients: number;
  readonly of: "put" | "get";
  readonly values: Readonly<Record<string, (load: Load) => number>>;
}[] = [
  {
    what: `${CLIENTS} clients put`,
    clients: CLIENTS,
    of: "put",
    values: { [RATE]: ({ perSecond }) => perSecond },
  },
  ...(["put", "get"] as const).map((of) => ({
    what: `one client, ${of}`,
    clients: 1,
    of,
    values: { "p50, ms": ({ p50Ms }: Load) => p50Ms, "p99, ms": ({ p99Ms }: Load) => p99Ms },
  })),
];

function requestOf(head: string, body: string): string {
  return `${head} HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
}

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
const parent = options.folder === undefined ? {} : { dir: options.folder };
const folder = await Deno.makeTempDir({ prefix: "store_", ...parent });
try {
  const generator = `${folder}/http_load`;
  const source = fileURLToPath(new URL("peers/store/http_load.c", import.meta.url));
  await runTool("gcc", ["-O2", "-o", generator, source]);
  const systems = await present(options.only.split(","));
  const results = new Map(systems.map((system) => [system, ROWS.map((): Load[] => [])]));
  const restarts = new Map(systems.map((system): [string, number[]] => [system, []]));
  for (let run = 1; run <= Number(options.runs); run++) {
    for (const [system, loads] of results) {
      complain(`run ${run} of ${options.runs}: ${system}`);
      await using service = await SYSTEMS[system]!(await Deno.makeTempDir({ dir: folder }));
      await measure(generator, service, ROWS[0]!); // The warm-up.
      for (const [i, row] of ROWS.entries()) loads[i]!.push(await measure(generator, service, row));
      if (options.durable) restarts.get(system)!.push(await measureRestart(service));
    }
  }
  print(results, restarts);
} finally {
  await Deno.remove(folder, { recursive: true });
}

/** Those of the systems that are there. */
async function present(systems: readonly string[]): Promise<string[]> {
  if (!systems.includes("etcd") || (await missing(["etcd"], [])).length === 0) return [...systems];
  complain("Skipping etcd: apt-get install --no-install-recommends etcd-server");
  return systems.filter((system) => system !== "etcd");
}

async function measure(
  generator: string,
  { ports, ...requests }: Service,
  { clients, of }: (typeof ROWS)[number],
): Promise<Load> {
  const load = new Deno.Command(generator, {
    args: [`${clients}`, options.seconds, ...ports.map(String)],
    stdin: "piped",
    stdout: "piped",
    stderr: "inherit",
  }).spawn();
  const input = load.stdin.getWriter();
  await input.write(new TextEncoder().encode(requests[of]));
  await input.close();
  const { success, stdout } = await load.output();
  if (!success) throw new Error("the load generator failed");
  return JSON.parse(new TextDecoder().decode(stdout));
}

/** Returns the milliseconds from a restart of all replicas to the first answer. */
async function measureRestart({ ports, get, restart }: Service): Promise<number> {
  await restart();
  const startedAt = performance.now();
  const request = new TextEncoder().encode(get.replace("########", "00000000"));
  let answeredAt = Infinity;
  const read = async (port: number) => {
    using connection = await Deno.connect({ hostname: "127.0.0.1", port });
    await connection.write(request);
    const answer = new Uint8Array(12);
    await connection.read(answer);
    const isAnswered = new TextDecoder().decode(answer) === "HTTP/1.1 200";
    if (isAnswered) answeredAt = Math.min(answeredAt, performance.now());
  };
  while (answeredAt === Infinity) {
    if (performance.now() - startedAt > RESTART_TIMEOUT_MS) throw new Error("no replica answers");
    for (const port of ports) read(port).catch(() => {}); // It may not listen yet.
    await pause(POLL_INTERVAL_MS);
  }
  return answeredAt - startedAt;
}

function print(
  results: ReadonlyMap<string, readonly (readonly Load[])[]>,
  restarts: ReadonlyMap<string, readonly number[]>,
): void {
  const systems = [...results.keys()];
  const rowOf = (what: string, unit: string, all: readonly (readonly number[])[]) => {
    const [ours, theirs] = ["mpcomm", "etcd"].map((name) =>
      median(all[systems.indexOf(name)] ?? [])
    );
    const ratio = advantage(ours!, theirs!, unit === RATE ? "higher" : "lower");
    return [`${what}: ${unit}`, ...all.map(range), ratio];
  };
  const rows = ROWS.flatMap(({ what, values }, i) =>
    Object.entries(values).map(([unit, valueOf]) =>
      rowOf(what, unit, systems.map((system) => results.get(system)![i]!.map(valueOf)))
    )
  );
  if (options.durable) {
    rows.push(rowOf("restart of all, first answer", "ms", [...restarts.values()]));
  }
  table([`${REPLICAS} replicas`, ...systems, "ratio"], rows);
  write(`\n${RATIO_LEGEND}`);
}

function range(values: readonly number[]): string {
  return medianAndRange(values, median(values) < 100 ? 2 : 0);
}
