/**
 * What short commands cost, beside a bare `deno run` of an empty file, which is the floor.
 *
 * `deno run -A bench/start.ts [RUNS] [EXECUTABLE] [OTHER]`, by default 20 of `dist/mpcomm`. OTHER is
 * an executable to compare it with. All take turns, so that a busy moment of the machine hits all of
 * them. The CPU time is that of all processes of a command. The ring, the group and the coordinator
 * that the commands ask are closed, and have one process each. Linux and macOS only.
 */

import { resolve } from "node:path";
import { median } from "./peers/measurement.ts";
import { advantage, medianAndRange, RATIO_LEGEND, table, write } from "./peers/output.ts";
import { EXECUTABLE } from "./peers/persistent/executable.ts";
import { freePorts, pause } from "./peers/tokenring/measurement.ts";

interface Cost {
  readonly wallMs: number;
  readonly cpuMs: number;
}

/** A command line, and what its runs have cost. */
interface Case {
  readonly command: string;
  readonly args: readonly string[];
  readonly costs: Cost[];
}

/** These runs fill the caches, and don't count. */
const WARM_UP_RUNS = 2;
const SERVER_START_MS = 3000;
const RUSAGE_CHILDREN = -1;

const { getrusage } = Deno.dlopen(
  Deno.build.os === "darwin" ? "/usr/lib/libSystem.B.dylib" : "libc.so.6",
  { getrusage: { parameters: ["i32", "buffer"], result: "i32" } },
).symbols;

const [runs = "20", executable = EXECUTABLE, other] = Deno.args;
const executables = [executable, ...other === undefined ? [] : [other]].map((path) =>
  resolve(path)
);
const [ringPort, groupPort, coordinatorPort] = freePorts(3);
const coordinator = `127.0.0.1:${coordinatorPort}`;

const SERVERS = [
  "tokenring --machines ring.txt --name a --start",
  "member --machines group.txt --name a",
  `coordinator --listen ${coordinator} --td 60 --store :memory:`,
];

const COMMANDS = {
  "--version": "--version",
  "--help": "--help",
  "lab --help": "lab --help",
  "lock -- true": "tokenring --machines ring.txt --name a lock -- true",
  "member status": "member status --machines group.txt",
  "coordinator status": `coordinator status --coordinator ${coordinator}`,
};

const cwd = await Deno.makeTempDir({ prefix: "mpcomm-start-" });
const env = { XDG_CACHE_HOME: cwd, XDG_STATE_HOME: cwd, MPCOMM_SECRET_FILE: `${cwd}/secret` };
try {
  const first = await run(executables[0]!, ["--help"]);
  await using _servers = await startServers(executables[0]!);
  await measure();
  write(`\nThe first start, which unpacks the executable: ${first.wallMs.toFixed(0)} ms`);
} finally {
  await Deno.remove(cwd, { recursive: true });
}

async function startServers(command: string): Promise<AsyncDisposable> {
  const secret = await new Deno.Command(command, { args: ["secret"], env }).output();
  await Deno.writeFile(env.MPCOMM_SECRET_FILE, secret.stdout, { mode: 0o600 });
  await Deno.writeTextFile(`${cwd}/ring.txt`, `a 127.0.0.1:${ringPort}\n`);
  await Deno.writeTextFile(`${cwd}/group.txt`, `a 127.0.0.1:${groupPort}\n`);
  const options = { cwd, env, stdin: "piped", stdout: "null", stderr: "null" } as const;
  const servers = new AsyncDisposableStack();
  for (const line of SERVERS) {
    servers.use(new Deno.Command(command, { ...options, args: line.split(" ") }).spawn());
  }
  await pause(SERVER_START_MS);
  return servers;
}

async function measure(): Promise<void> {
  await Deno.writeTextFile(`${cwd}/empty.js`, "");
  const rows = new Map<string, readonly Case[]>();
  const emptyArgs = ["run", "--no-config", "--no-lock", "empty.js"];
  rows.set("an empty Deno program", [{ command: Deno.execPath(), args: emptyArgs, costs: [] }]);
  for (const [name, line] of Object.entries(COMMANDS)) {
    const args = line.split(" ");
    rows.set(`\`${name}\``, executables.map((command) => ({ command, args, costs: [] })));
  }
  for (let i = -WARM_UP_RUNS; i < Number(runs); i++) {
    for (const { command, args, costs } of [...rows.values()].flat()) {
      const cost = await run(command, args);
      if (i >= 0) costs.push(cost);
    }
  }
  const otherHeader = other === undefined ? [] : ["other: ms", "other: CPU, ms", "ratio of CPU"];
  table(
    ["start", "ms", "CPU, ms", ...otherHeader],
    Array.from(rows, ([name, cases]) => [name, ...formatCosts(cases)]),
  );
  if (other !== undefined) write(`\n${RATIO_LEGEND}`);
}

function formatCosts(cases: readonly Case[]): string[] {
  const cells = cases.flatMap(({ costs }) => [
    medianAndRange(costs.map(({ wallMs }) => wallMs)),
    medianAndRange(costs.map(({ cpuMs }) => cpuMs)),
  ]);
  const [ours, theirs] = cases.map(({ costs }) => median(costs.map(({ cpuMs }) => cpuMs)));
  return theirs === undefined ? cells : [...cells, advantage(ours!, theirs, "lower")];
}

/** Runs a command to its end. */
async function run(command: string, args: readonly string[]): Promise<Cost> {
  const [startedAt, cpuBeforeMs] = [performance.now(), childrenCpuMs()];
  const options = { cwd, env, stdin: "null", stdout: "null", stderr: "inherit" } as const;
  const { success } = await new Deno.Command(command, { ...options, args: [...args] }).output();
  if (!success) throw new Error(`${command} ${args.join(" ")} failed`);
  return { wallMs: performance.now() - startedAt, cpuMs: childrenCpuMs() - cpuBeforeMs };
}

/** The user and system time of the children that have exited, and of their descendants. */
function childrenCpuMs(): number {
  // `struct rusage` has 144 bytes, and starts with two `struct timeval` of 16 bytes each.
  const usage = new Int32Array(36);
  getrusage(RUSAGE_CHILDREN, usage);
  return (usage[0]! + usage[4]!) * 1000 + (usage[2]! + usage[6]!) / 1000;
}
