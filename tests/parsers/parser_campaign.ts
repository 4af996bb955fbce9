/**
 * Gives the parsers ten million odd inputs, and judges how long they take and how much memory.
 *
 * ```sh
 * deno task campaigns parsers
 * deno task campaigns parsers --seed 7 --parser "a log" --from 1234 --inputs 1
 * ```
 *
 * The second command repeats one input. Times are those of the processor, so a busy machine doesn't
 * matter. The task limits the heap, since the engine would otherwise use what there is before it
 * collects anything.
 */

import process from "node:process";
import { parseArgs } from "node:util";
import { firstSeed } from "../seeds.ts";
import { type CampaignOptions, CURRENT, type WorkerEvent } from "./parser_worker.ts";

/** What the whole may take. */
const LIMITS = {
  /**
   * Inputs a second. Far fewer come from a parser that tries too much, or from a slow one among many.
   * This is half of what a busy 2 GHz Xeon reaches.
   */
  inputsPerSecond: 7000,
  /** The memory of the process, of which the program and its compiled code take most. */
  memoryBytes: 512 * 2 ** 20,
  /** An input that takes this long is taken for one that never ends. */
  hangMs: 20_000,
};

const LOOK_MS = 100;

/** Runs a campaign, prints what it finds, and returns whether all was well. */
async function run(options: Omit<CampaignOptions, "current">): Promise<boolean> {
  const current = new Int32Array(new SharedArrayBuffer(4 * CURRENT.length));
  const worker = new Worker(new URL("parser_worker.ts", import.meta.url), { type: "module" });
  const ended = Promise.withResolvers<void>();
  let [tried, faults, peakBytes, parser] = [0, 0, 0, ""];
  const complain = (fault: string) => {
    faults++;
    say(`FAULT ${fault}`);
  };
  worker.onmessage = ({ data }: MessageEvent<WorkerEvent>) => {
    if (data.type === "fault") return complain(data.description);
    if (data.type === "end") return ended.resolve();
    if (data.type === "begin") return void (parser = data.what);
    tried += data.inputs;
    const accepted = `${Math.round(100 * data.accepted / data.inputs)} %`.padStart(6);
    const each = `${(1000 * data.ms / data.inputs).toFixed(1)} µs`.padStart(10);
    const memory = `${megabytes(Deno.memoryUsage().rss)} MB`.padStart(8);
    say(`${String(data.inputs).padStart(9)}${accepted}${each}${memory}  ${data.what}`);
  };
  worker.onerror = (event) => {
    event.preventDefault();
    complain(event.message);
    ended.resolve();
  };
  const begun = cpuMs();
  worker.postMessage({ ...options, current } satisfies CampaignOptions);

  let [last, since] = ["", begun];
  const timer = setInterval(() => {
    peakBytes = Math.max(peakBytes, Deno.memoryUsage().rss);
    const now = current.join();
    if (now !== last) [last, since] = [now, cpuMs()];
    const isHanging = cpuMs() - since > LIMITS.hangMs;
    if (!isHanging && peakBytes <= LIMITS.memoryBytes) return;
    const what = isHanging ? "An input never ends" : `This takes ${megabytes(peakBytes)} MB`;
    complain(
      `${what}: --seed ${options.seed} --parser "${parser}" --from ${current[1]} --inputs 1`,
    );
    ended.resolve();
  }, LOOK_MS);
  await ended.promise;
  clearInterval(timer);
  worker.terminate();

  const seconds = (cpuMs() - begun) / 1000;
  const rate = Math.round(tried / seconds);
  say(
    `${tried} inputs in ${Math.round(seconds)} s of CPU, ${rate} a second, with at most ` +
      `${megabytes(peakBytes)} MB; seed ${options.seed}`,
  );
  // A few inputs are over before the code is compiled.
  if (seconds > 60 && rate < LIMITS.inputsPerSecond) {
    complain(`fewer than ${LIMITS.inputsPerSecond} inputs a second`);
  }
  return faults === 0;
}

function say(text: string): void {
  process.stdout.write(`${text}\n`);
}

/** The processor's time that this process has taken. */
function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

function megabytes(bytes: number): number {
  return Math.round(bytes / 2 ** 20);
}

if (import.meta.main) {
  const { values } = parseArgs({
    options: {
      inputs: { type: "string", default: "10000000" },
      seed: { type: "string", default: String(firstSeed()) },
      parser: { type: "string" },
      from: { type: "string", default: "0" },
    },
  });
  const { inputs, seed, parser, from } = values;
  const isFine = await run({
    ...{ inputs: Number(inputs), seed: Number(seed), from: Number(from), parser: parser ?? null },
  });
  Deno.exit(isFine ? 0 : 1);
}
