/**
 * Measures one client's durable put if the three replicas are apart, with the store of
 * `examples/14_store` and with etcd. Needs root.
 *
 * `deno run -A bench/store_delay.ts [--runs 3] [--seconds 4] [--folder DIR]`
 *
 * Each replica has an emulated machine, and all sync to the disk of `--folder`. The machines are 1 ms
 * apart one way, like the zones of a region, or in the first three regions of `aws-2020`. After a
 * warm-up, the client runs at each replica in turn, with values of 100 bytes in the system's native
 * protocol. etcd's leader is moved to the first replica, whose region is the best for it. Neither
 * system encrypts, and they take turns.
 */

import { resolve } from "node:path";
import { readOptions, runScript } from "../scripts/command_line.ts";
import { AWS_2020 } from "../src/net/emulation/topologies.ts";
import { regionOf } from "../src/net/emulation/topology.ts";
import { startRegions } from "./peers/distance/systems.ts";
import { isEtcdInstalled } from "./peers/etcd/cluster.ts";
import type { Host } from "./peers/host.ts";
import { enterNamespaces, FOLDER, isInside, Machines } from "./peers/machines/machines.ts";
import { median, within } from "./peers/measurement.ts";
import { useOpenGroups } from "./peers/open_groups.ts";
import { parseRuns } from "./peers/options.ts";
import { advantage, complain, medianAndRange, RATIO_LEGEND, table, write } from "./peers/output.ts";
import { compile, EXECUTABLE } from "./peers/persistent/executable.ts";
import { etcd, mpcomm, type System } from "./peers/sick/systems.ts";
import { Generator, VALUE_BYTES } from "./peers/store/load.ts";

const REPLICAS = [0, 1, 2];
const KEYS = 100;
const WARM_UP_CLIENTS = 8;
const START_TIMEOUT_MS = 60_000;

const USAGE = "usage: store_delay.ts [--runs N] [--seconds N] [--folder DIR]";

interface Network {
  /** Where a replica is, for the table. */
  placeOf(replica: number): string;
  start(): Promise<Machines>;
}

const NETWORKS: readonly Network[] = [
  {
    placeOf: (replica) => `1 ms one way, at replica ${replica + 1}`,
    start: () => Machines.start(FOLDER, REPLICAS.length, () => ({ delayMs: 1 })),
  },
  {
    placeOf: (replica) => `three regions, in ${regionOf(AWS_2020, replica)}`,
    start: () => startRegions(FOLDER),
  },
];

interface Options {
  readonly runs: number;
  readonly seconds: number;
  readonly folder: string | undefined;
}

async function main(args: readonly string[]): Promise<number> {
  const values = readOptions(args, {
    runs: { type: "string", default: "3" },
    seconds: { type: "string", default: "4" },
    folder: { type: "string" },
    help: { type: "boolean", short: "h" },
  });
  if (values.help) {
    write(USAGE);
    return 0;
  }
  const options = {
    runs: parseRuns(values.runs),
    seconds: parseRuns(values.seconds, "--seconds"),
    folder: values.folder && resolve(values.folder),
  };
  if (!isInside()) {
    if (!await isEtcdInstalled()) return 1;
    await compile();
  }
  await enterNamespaces();
  const rows: string[][] = [];
  for (const network of NETWORKS) rows.push(...await compare(network, options));
  table(["one client's put, p50, ms", "mpcomm", "etcd", "ratio"], rows);
  write(`\n${RATIO_LEGEND} etcd's leader is the first replica of each network.`);
  return 0;
}

/** Returns a row for each replica. */
async function compare(network: Network, options: Options): Promise<string[][]> {
  await using machines = await network.start();
  const hosts = REPLICAS.map((replica) => machines.host(replica + 1));
  const ourRuns: number[][] = [];
  const theirRuns: number[][] = [];
  for (let run = 1; run <= options.runs; run++) {
    ourRuns.push(await measure(mpcomm(EXECUTABLE, 0), hosts, options));
    theirRuns.push(await measure(etcd("leader", 0), hosts, options));
    complain(`run ${run} of ${options.runs}: mpcomm ${ourRuns.at(-1)}; etcd ${theirRuns.at(-1)}`);
  }
  return REPLICAS.map((replica) => {
    const ours = ourRuns.map((run) => run[replica]!);
    const theirs = theirRuns.map((run) => run[replica]!);
    const ratio = advantage(median(ours), median(theirs), "lower");
    return [network.placeOf(replica), medianAndRange(ours, 1), medianAndRange(theirs, 1), ratio];
  });
}

/** Returns the p50 at each replica, in milliseconds. */
async function measure(
  system: System,
  hosts: readonly Host[],
  { seconds, folder: parent }: Options,
): Promise<number[]> {
  const folder = await Deno.makeTempDir({ prefix: "store_delay_", ...(parent && { dir: parent }) });
  try {
    const generator = await Generator.build(FOLDER, system.protocol);
    await using replicas = await within(START_TIMEOUT_MS, system.start(hosts, folder));
    const request = system.protocol.put(VALUE_BYTES);
    const putAt = async (replica: number, clients: number): Promise<number> => {
      const load = { request, servers: [replicas.servers[replica]!], keys: KEYS, seconds };
      return (await generator.closedLoop(hosts[replica]!, clients, load)).p50Ms;
    };
    await putAt(0, WARM_UP_CLIENTS);
    const times: number[] = [];
    for (const replica of REPLICAS) times.push(await putAt(replica, 1));
    return times;
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
}

useOpenGroups();
Deno.exit(await runScript("store_delay", () => main(Deno.args)));
