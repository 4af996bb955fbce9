/**
 * Measures what one sick member of three costs the writes at the other two, with the durable store
 * of `examples/14_store` and with etcd. Needs root and strace.
 *
 * `deno run -A bench/sick.ts [--seconds 60] [--only SYSTEM,...] [--scenes SCENE,...]`
 *
 * Each scene has a group of its own, on emulated machines that sync to one disk. After a warm-up, a
 * fourth machine sends puts to the two healthy members in an open loop, in the system's native
 * protocol. The fault begins ten seconds later. The systems take turns, but several scenes of one
 * system run side by side. That adds to all latencies, before the fault and after it. The scene
 * `healthy` shows how much the others' faults disturb a scene, and `--at-once 1` runs each alone.
 */

import { cpus } from "node:os";
import { resolve } from "node:path";
import { readOptions, runScript, UsageError } from "../scripts/command_line.ts";
import { pause } from "../src/os/pause.ts";
import { isEtcdInstalled } from "./peers/etcd/cluster.ts";
import type { Host } from "./peers/host.ts";
import { enterNamespaces, FOLDER, isInside, Machines } from "./peers/machines/machines.ts";
import { within } from "./peers/measurement.ts";
import { useOpenGroups } from "./peers/open_groups.ts";
import { parseOnly, parseRuns } from "./peers/options.ts";
import { complain, table, write } from "./peers/output.ts";
import { compile, EXECUTABLE } from "./peers/persistent/executable.ts";
import { type Fault, FAULTS, REPLICAS, type Target } from "./peers/sick/faults.ts";
import { type Figures, figuresOf, PROMPT_MS, SETTLING_MS } from "./peers/sick/figures.ts";
import { etcd, mpcomm, type Replicas, type System } from "./peers/sick/systems.ts";
import { Generator, type Load, VALUE_BYTES } from "./peers/store/load.ts";

const SYSTEMS = ["mpcomm", "etcd-follower", "etcd-leader"];
const SCENES = Object.keys(FAULTS);

const WRITES_PER_SECOND = 10;
const KEYS = 10;
const BEFORE_FAULT_SECONDS = 10;
const WARM_UP_CLIENTS = REPLICAS;
const WARM_UP_SECONDS = 1.5;
const START_TIMEOUT_MS = 60_000;

const HELP = `Usage: sick.ts [OPTIONS]

Measures the writes at two healthy members while the third is sick. Needs root and strace.
The p50 of each second, and how busy the machine was, go to stderr.

  --seconds N          how long a fault lasts (default: 60)
  --only SYSTEM,...    ${SYSTEMS.join(", ")}
  --scenes SCENE,...   ${SCENES.join(", ")}
  --at-once N          scenes that run side by side (default: 4 of mpcomm, 7 of etcd)
  --member N           which of mpcomm's members is sick, from 1 to ${REPLICAS} (default: 1)
  --executable FILE    measure this mpcomm (default: compile the working tree)
  --folder DIR         where the replicas keep their data (default: a temporary folder)

Exit code 1 if a scene failed or etcd isn't installed.`;

interface Options {
  readonly seconds: number;
  readonly systems: readonly string[];
  readonly scenes: readonly string[];
  readonly atOnce: number | undefined;
  readonly member: number;
  readonly executable: string | undefined;
  readonly folder: string | undefined;
}

/** A warm group that waits for its fault. */
interface Scene {
  readonly fault: Fault;
  readonly target: Target;
  readonly load: Omit<Load, "seconds">;
}

/** Returns null if the command line asks for help. */
function parseOptions(args: readonly string[]): Options | null {
  const values = readOptions(args, {
    seconds: { type: "string", default: "60" },
    only: { type: "string", default: SYSTEMS.join() },
    scenes: { type: "string", default: SCENES.join() },
    "at-once": { type: "string" },
    member: { type: "string", default: "1" },
    executable: { type: "string" },
    folder: { type: "string" },
    help: { type: "boolean", short: "h" },
  });
  if (values.help) return null;
  const seconds = Number(values.seconds);
  if (!Number.isInteger(seconds) || seconds * 1000 <= SETTLING_MS) {
    throw new UsageError(`--seconds must be a whole number above ${SETTLING_MS / 1000}`);
  }
  const member = Number(values.member);
  if (!Number.isInteger(member) || member < 1 || member > REPLICAS) {
    throw new UsageError(`--member must be between 1 and ${REPLICAS}`);
  }
  const atOnce = values["at-once"];
  return {
    seconds,
    systems: parseOnly(values.only, SYSTEMS),
    scenes: parseOnly(values.scenes, SCENES, "--scenes"),
    atOnce: atOnce === undefined ? undefined : parseRuns(atOnce, "--at-once"),
    member,
    executable: values.executable,
    folder: values.folder,
  };
}

async function main(args: readonly string[]): Promise<number> {
  const options = parseOptions(args);
  if (options === null) {
    write(HELP);
    return 0;
  }
  const hasMpcomm = options.systems.includes("mpcomm");
  if (hasMpcomm && options.executable === undefined && !isInside()) await compile();
  await enterNamespaces();
  await Deno.symlink(resolve(options.executable ?? EXECUTABLE), `${FOLDER}/mpcomm`);
  const lacksEtcd = options.systems.some((name) => name !== "mpcomm") && !await isEtcdInstalled();
  const rows: string[][] = [];
  let isComplete = !lacksEtcd;
  for (const name of options.systems.filter((name) => name === "mpcomm" || !lacksEtcd)) {
    const system = systemOf(name, options);
    const atOnce = options.atOnce ?? system.groupsAtOnce;
    const outcomes: PromiseSettledResult<Figures>[] = [];
    for (let i = 0; i < options.scenes.length; i += atOnce) {
      const scenes = options.scenes.slice(i, i + atOnce);
      complain(`${name}: starting ${scenes.join(", ")}`);
      outcomes.push(...await measure(system, { ...options, scenes }));
    }
    for (const [i, outcome] of outcomes.entries()) {
      const scene = options.scenes[i]!;
      const isFailed = outcome.status === "rejected";
      const details = isFailed ? outcome.reason : outcome.value.timelineMs.map(formatMs).join(" ");
      complain(`${name}, ${scene}: ${details}`);
      rows.push([FAULTS[scene]!.what, name, ...(isFailed ? ["failed"] : cellsOf(outcome.value))]);
      if (isFailed) isComplete = false;
    }
  }
  table([
    "one member of three",
    "system",
    "p50 before, ms",
    `p50 from ${SETTLING_MS / 1000} s after, ms`,
    "after / before",
    `writes within ${PROMPT_MS} ms`,
  ], [...Map.groupBy(rows, ([what]) => what).values()].flat());
  return isComplete ? 0 : 1;
}

function systemOf(name: string, { member }: Options): System {
  if (name === "mpcomm") return mpcomm(`${FOLDER}/mpcomm`, member - 1);
  return etcd(name === "etcd-leader" ? "leader" : "follower");
}

/** Starts a group for each scene, one after the other, and then plays all scenes at once. */
async function measure(system: System, options: Options): Promise<PromiseSettledResult<Figures>[]> {
  const generator = await Generator.build(FOLDER, system.protocol);
  await using resources = new AsyncDisposableStack();
  const parent = options.folder === undefined ? {} : { dir: options.folder };
  const scenes: Scene[] = [];
  for (const name of options.scenes) {
    const folder = await Deno.makeTempDir({ prefix: "sick_", ...parent });
    resources.defer(() => Deno.remove(folder, { recursive: true }));
    const machines = resources.use(await Machines.start(folder, REPLICAS + 1, () => ({})));
    // Loss must act on single packets.
    await machines.disableOffloads();
    const hosts = Array.from({ length: REPLICAS }, (_, i) => machines.host(i + 1));
    const replicas = resources.use(await within(START_TIMEOUT_MS, system.start(hosts, folder)));
    await warmUp(replicas, system, machines.host(REPLICAS + 1), generator);
    const fault = FAULTS[name]!;
    const victim = await replicas.victim();
    const load = {
      request: system.protocol.put(fault.valueBytes ?? VALUE_BYTES),
      servers: replicas.servers.toSpliced(victim.index, 1),
      keys: KEYS,
    };
    scenes.push({ fault, target: { machines, victim, folder }, load });
  }
  const [since, idleBeforeMs] = [performance.now(), idleMs()];
  const playing = scenes.map((scene) => play(scene, generator, options.seconds));
  const outcomes = await Promise.allSettled(playing);
  const idleShare = (idleMs() - idleBeforeMs) / (performance.now() - since);
  complain(`the cores were ${Math.round(100 * (1 - idleShare))} % busy`);
  return outcomes;
}

/** How long the average core has been idle. */
function idleMs(): number {
  return cpus().reduce((sum, { times }) => sum + times.idle, 0) / cpus().length;
}

async function warmUp(
  replicas: Replicas,
  { protocol }: System,
  client: Host,
  generator: Generator,
): Promise<void> {
  await generator.closedLoop(client, WARM_UP_CLIENTS, {
    request: protocol.put(VALUE_BYTES),
    servers: replicas.servers,
    keys: KEYS,
    seconds: WARM_UP_SECONDS,
  });
}

async function play(
  { fault, target, load }: Scene,
  generator: Generator,
  seconds: number,
): Promise<Figures> {
  const client = target.machines.host(REPLICAS + 1);
  const writes = generator.openLoop(client, WRITES_PER_SECOND, {
    ...load,
    seconds: BEFORE_FAULT_SECONDS + seconds,
  });
  const injectLater = async () => {
    await pause(BEFORE_FAULT_SECONDS * 1000);
    const faultAtMs = Date.now();
    // The fault outlasts the writes, so that its end helps none of them to be prompt.
    await fault.inject(target, seconds * 1000 + PROMPT_MS);
    return faultAtMs;
  };
  const [samples, faultAtMs] = await Promise.all([Array.fromAsync(writes), injectLater()]);
  return figuresOf(samples, faultAtMs, seconds * 1000);
}

function cellsOf({ beforeP50Ms, settledP50Ms, promptShare }: Figures): string[] {
  return [
    formatMs(beforeP50Ms),
    formatMs(settledP50Ms),
    Number.isFinite(settledP50Ms) ? (settledP50Ms / beforeP50Ms).toFixed(2) : "-",
    `${(100 * promptShare).toFixed(1)} %`,
  ];
}

function formatMs(ms: number): string {
  return ms === Infinity ? "unanswered" : ms.toFixed(ms < 100 ? 1 : 0);
}

if (import.meta.main) {
  useOpenGroups();
  Deno.exit(await runScript("sick", () => main(Deno.args)));
}
