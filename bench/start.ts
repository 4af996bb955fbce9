/**
 * How long the executable takes to start: `mpcomm --help` and `--version`, beside a bare `deno run`
 * of an empty file, which is the floor.
 *
 * `deno run -A bench/start.ts [RUNS] [EXECUTABLE]`, by default 20 of `dist/mpcomm`. They take turns,
 * so that a busy moment of the machine hits all of them. The first start, which unpacks a
 * self-extracting executable, is told on its own.
 */

import { fileURLToPath } from "node:url";
import { median } from "./peers/measurement.ts";
import { write } from "./peers/output.ts";

const [runs = "20", executable = fileURLToPath(new URL("../dist/mpcomm", import.meta.url))] =
  Deno.args;

const folder = await Deno.makeTempDir({ prefix: "mpcomm-start-" });
try {
  await measure(folder);
} finally {
  await Deno.remove(folder, { recursive: true });
}

/** Measures, with a cache of its own in `folder`, and prints a table. */
async function measure(folder: string): Promise<void> {
  const empty = `${folder}/empty.js`;
  await Deno.writeTextFile(empty, "");
  const cases = new Map<string, readonly [command: string, ...args: string[]]>([
    ["`deno run` of an empty file", [Deno.execPath(), "run", "--no-config", "--no-lock", empty]],
    ["`mpcomm --version`", [executable, "--version"]],
    ["`mpcomm --help`", [executable, "--help"]],
    ["`mpcomm lab --help`", [executable, "lab", "--help"]],
  ]);
  const env = { XDG_CACHE_HOME: folder };
  const firstMs = await timeMs([executable, "--help"], env);
  const times = new Map(Array.from(cases.keys(), (name) => [name, [] as number[]]));
  for (let run = -1; run < Number(runs); run++) {
    for (const [name, words] of cases) {
      const ms = await timeMs(words, env);
      if (run >= 0) times.get(name)!.push(ms); // The one before fills caches.
    }
  }
  const floorMs = median([...times.values()][0]!);
  write("| start | median ms | fastest | slowest | ratio |");
  write("| --- | --- | --- | --- | --- |");
  for (const [name, values] of times) {
    const [fastest, slowest] = [Math.min(...values), Math.max(...values)];
    const ratio = (median(values) / floorMs).toFixed(2);
    const columns = [median(values), fastest, slowest].map((ms) => ms.toFixed(0));
    write(`| ${name} | ${columns.join(" | ")} | ${ratio} |`);
  }
  write(`\nThe first start: ${firstMs.toFixed(0)} ms`);
}

/** Runs a command to its end, and returns how long it took. */
async function timeMs(
  [command, ...args]: readonly [command: string, ...args: string[]],
  env: Record<string, string>,
): Promise<number> {
  const begin = performance.now();
  const options = { args, env, stdin: "null", stdout: "null", stderr: "inherit" } as const;
  const { success } = await new Deno.Command(command, options).output();
  if (!success) throw new Error(`${command} ${args.join(" ")} failed`);
  return performance.now() - begin;
}
