/**
 * Prints mpcomm's speed beside that of plain TCP, corosync, JGroups and its last release, and says
 * which targets it meets. Needs root.
 *
 * `deno run -A bench/scorecard.ts [--runs N] [--only ROW,...]`
 *
 * It compiles the working tree, so mpcomm starts as it does for users. Each run of each system gets
 * fresh processes and a stock kernel's limit for socket buffers, and the systems take turns.
 * `scorecard/rows.ts` has the targets,
 * and `scorecard/experiments.ts` the loads and configurations.
 */

import { resolve } from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { readOptions, runScript } from "../scripts/command_line.ts";
import { loadSystemOpenssl } from "../src/codec/encryption/aead_implementations.ts";
import {
  type Build,
  buildCommit,
  buildWorkingTree,
  LAST_RELEASE,
  unpack,
} from "./against/build.ts";
import { Workspace } from "./against/workspace.ts";
import { installed } from "./peers/installed.ts";
import { STOCK_BUFFER_BYTES, whyNoMachines } from "./peers/machines/machines.ts";
import { parseOnly, parseRuns } from "./peers/options.ts";
import { complain, table, write } from "./peers/output.ts";
import { type Experiment, type ExperimentName, EXPERIMENTS } from "./scorecard/experiments.ts";
import { type Row, ROWS } from "./scorecard/rows.ts";
import { COLUMNS, experimentsOf, type Outcome, runInTurns, scoreOf } from "./scorecard/scores.ts";

/** A run takes less than two minutes; after this long, it hangs. */
const RUN_TIMEOUT_MS = 240_000;

/** In the first line of /proc/stat; see proc_stat(5). */
const STEAL_FIELD = 8;
const TICKS_PER_SECOND = 100;

const EXPERIMENT_PROGRAM = fileURLToPath(new URL("scorecard/experiments.ts", import.meta.url));
const NAMES = [...new Set(ROWS.map(({ name }) => name))];

const HELP = `Usage: scorecard.ts [OPTIONS]

Compares mpcomm with plain TCP, corosync, JGroups and its last release, and says which targets it
meets. Only the rows named warm, and the durable store, follow warm-up runs. Needs root. The figures
of each run go to stderr.

  --runs N            runs of each system (default: 5)
  --slow-runs N       runs of JGroups, and of corosync in the regions (default: as --runs)
  --only ROW,...      measure only these rows
  --executable FILE   measure this mpcomm (default: compile the working tree)
  --release FILE      the last release (default: compile ${LAST_RELEASE})
  --no-offloads       emulate networks without TSO, USO and GRO, for all systems

Rows: ${NAMES.slice(0, 4).join(", ")},
${NAMES.slice(4, 8).join(", ")},
${NAMES.slice(8, 15).join(", ")},
${NAMES.slice(15).join(", ")}

Exit code 1 if a run failed or a system isn't installed. A missed target doesn't change it.`;

interface Options {
  readonly rows: readonly Row[];
  readonly runs: number;
  readonly slowRuns: number;
  readonly executable: string | undefined;
  readonly release: string | undefined;
  readonly hasOffloads: boolean;
}

/** Returns null if the command line asks for help. */
function parseOptions(args: readonly string[]): Options | null {
  const values = readOptions(args, {
    "runs": { type: "string", default: "5" },
    "slow-runs": { type: "string" },
    "only": { type: "string", default: NAMES.join() },
    "executable": { type: "string" },
    "release": { type: "string" },
    "no-offloads": { type: "boolean", default: false },
    "help": { type: "boolean", short: "h" },
  });
  if (values.help) return null;
  const only = parseOnly(values.only, NAMES);
  return {
    rows: ROWS.filter(({ name }) => only.includes(name)),
    runs: parseRuns(values.runs),
    slowRuns: parseRuns(values["slow-runs"] ?? values.runs, "--slow-runs"),
    executable: values.executable,
    release: values.release,
    hasOffloads: !values["no-offloads"],
  };
}

async function main(args: readonly string[]): Promise<number> {
  const options = parseOptions(args);
  if (options === null) {
    write(HELP);
    return 0;
  }
  const obstacle = await whyNoMachines();
  if (obstacle !== null) throw new Error(obstacle);
  const since = performance.now();
  using workspace = new Workspace();
  const experiments = experimentsOf(options.rows);
  const systems = await installed([
    ...new Set(experiments.map((name) => EXPERIMENTS[name].system)),
  ]);
  const build = options.executable === undefined
    ? await buildWorkingTree(workspace)
    : await unpack(workspace, "today", resolve(options.executable));
  const release = experiments.some(isOfRelease) ? await buildRelease(workspace, options) : null;
  const runsOf = (name: ExperimentName) => {
    const { isSlow }: Experiment = EXPERIMENTS[name];
    return isSlow ? options.slowRuns : options.runs;
  };
  const outcomes = await runInTurns(experiments, runsOf, async (name, run) => {
    if (!systems.includes(EXPERIMENTS[name].system)) return "not installed";
    const title = `run ${run} of ${runsOf(name)}: ${name}`;
    return await runExperiment(
      workspace,
      title,
      name,
      isOfRelease(name) ? release! : build,
      options,
    );
  });
  const scores = options.rows.map((row) => scoreOf(row, outcomes));
  table(COLUMNS, scores.map(({ cells }) => cells));
  write(
    `\nMedians, with ranges if there were several runs. A ratio is mpcomm's median divided by the reference's.`,
  );
  write(describeConditions(options));
  complain(`took ${secondsSince(since)} s`);
  return scores.every(({ isComplete }) => isComplete) ? 0 : 1;
}

function isOfRelease(name: ExperimentName): boolean {
  const { isRelease = false }: Experiment = EXPERIMENTS[name];
  return isRelease;
}

function buildRelease(workspace: Workspace, { release }: Options): Promise<Build> {
  return release === undefined
    ? buildCommit(workspace, LAST_RELEASE)
    : unpack(workspace, LAST_RELEASE, resolve(release));
}

/** The properties of this machine and its networks on which mpcomm's figures depend. */
function describeConditions({ hasOffloads }: Options): string {
  return [
    `The emulated networks have an MTU of 1500, ${hasOffloads ? "with" : "without"} offloads.`,
    `Socket buffers are limited to ${STOCK_BUFFER_BYTES / 1024} KiB.`,
    `The system's OpenSSL is ${loadSystemOpenssl() === null ? "missing" : "installed"}.`,
  ].join(" ");
}

/** Runs an experiment once, in a new process, and prints what became of it on stderr. */
async function runExperiment(
  workspace: Workspace,
  title: string,
  experiment: ExperimentName,
  { executable }: Build,
  { hasOffloads }: Options,
): Promise<Outcome> {
  const [since, stolenBefore] = [performance.now(), stolenSeconds()];
  const report = (text: string) => {
    const stolen = (stolenSeconds() - stolenBefore).toFixed(1);
    complain(`${title} (${secondsSince(since)} s, steal time ${stolen} s): ${text}`);
  };
  const args = ["run", "--quiet", "-A", EXPERIMENT_PROGRAM, experiment, executable];
  if (!hasOffloads) args.push("--no-offloads");
  try {
    const line = await workspace.run(Deno.execPath(), args, { timeoutMs: RUN_TIMEOUT_MS });
    report(line.trim());
    return JSON.parse(line);
  } catch (error) {
    report(`FAILED: ${(error as Error).message}`);
    return "failed";
  }
}

/** How long the hypervisor has withheld the CPUs from this machine, which inflates latencies. */
function stolenSeconds(): number {
  const ticks = Deno.readTextFileSync("/proc/stat").split(/\s+/)[STEAL_FIELD];
  return Number(ticks) / TICKS_PER_SECOND;
}

function secondsSince(since: number): string {
  return ((performance.now() - since) / 1000).toFixed(1);
}

if (import.meta.main) process.exitCode = await runScript("scorecard", () => main(Deno.args));
