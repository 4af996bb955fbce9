/**
 * Measures `mpcomm test` with programs in Python: the time to the first verdict, the throughput of
 * its network, the accuracy of its delays, and the time to check linearizability. A run counts only
 * if the program passes the test.
 *
 * `deno run -A bench/tester.ts [RUNS] [EXECUTABLE]`, by default 3 of `dist/mpcomm`. Needs Python 3.
 */

import { fileURLToPath } from "node:url";
import { percentiles } from "../src/multicast/history/latencies.ts";
import type { TestRunStats } from "../src/tester/report/run_summary.ts";
import { note, writeFigures } from "./peers/tester/figures.ts";

const pathOf = (relative: string) => fileURLToPath(new URL(relative, import.meta.url));
const [runs = "3", executable = pathOf("../dist/mpcomm")] = Deno.args;

const ECHO = pathOf("../examples/16_test/echo.py");
const DELAY_MS = 100;

async function timed(command: string, args: string[]): Promise<[stdout: string, ms: number]> {
  const start = performance.now();
  const { success, stdout } = await new Deno.Command(command, { args, stderr: "inherit" }).output();
  const text = new TextDecoder().decode(stdout);
  if (!success) throw new Error(`${command} ${args.join(" ")} failed: ${text}`);
  return [text, performance.now() - start];
}

/** Runs a test of a program that has to be right. */
async function test(options: string, ...program: string[]): Promise<TestRunStats & { ms: number }> {
  const args = ["test", ...options.split(" "), "--json", "--quiet", "--", "python3", ...program];
  const [stdout, ms] = await timed(executable, args);
  return { ...JSON.parse(stdout.split("\n")[0]!), ms };
}

async function firstVerdict(): Promise<void> {
  note("the first verdict: `echo`, ms", (await test("echo", ECHO)).ms);
  const [, ms] = await timed("python3", [ECHO]);
  note("of that, Python's start-up, ms", ms);
}

async function throughput(): Promise<void> {
  const { messages } = await test("echo --nodes 5 --time 5s", pathOf("peers/tester/bounce.py"));
  note("messages/s between 5 nodes", messages / 5);
}

async function delays(): Promise<void> {
  const folder = await Deno.makeTempDir({ prefix: "mpcomm-bench-" });
  try {
    const options = `broadcast --nodes 25 --link delay=${DELAY_MS}ms --time 20s`;
    const { messages, lateMs } = await test(options, pathOf("peers/tester/neighbours.py"), folder);
    const times = [...Deno.readDirSync(folder)]
      .flatMap(({ name }) =>
        Deno.readTextFileSync(`${folder}/${name}`).split("\n").filter(Boolean)
      );
    const whole = percentiles(Float64Array.from(times, (time) => Number(time) - DELAY_MS))!;
    note("25 nodes, `broadcast`: messages in 20 s", messages);
    note("delay beyond the link's, p99, ms", lateMs!.p99);
    note("the same from program to program, p50, ms", whole.p50);
    note("the same from program to program, p99, ms", whole.p99);
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
}

async function linearizability(): Promise<void> {
  const options = "lin-kv --clients 50 --link delay=1ms --rate 2100 --time 5s";
  const { ms, requests } = await test(options, pathOf("peers/tester/one_copy.py"));
  note("`lin-kv`: operations", requests.reduce((sum, { asked }) => sum + asked, 0));
  note("time besides the requests: start, verdict and exit, ms", ms - 5000);
}

await test("echo", ECHO); // The first start unpacks the executable.
for (let run = 0; run < Number(runs); run++) {
  for (const measure of [firstVerdict, throughput, delays, linearizability]) await measure();
}
writeFigures();
