/**
 * What a backup costs: how long it delays acknowledgements, and how much memory it and a restore take as
 * the store grows. Linux only.
 *
 * `deno run -A bench/backup.ts [--messages 100000 --messages 1000000] [--rate 10000] [--store file|nats] [--executable FILE]`
 *
 * One member is away, so all messages stay in the store. Another one is online, and logs what a sender
 * multicasts at a fixed rate: during the backup, and then for as long without one. The backup goes to the
 * disk that has the store, and is restored to the same kind of store. JetStream is one server that syncs.
 */

import { parseArgs } from "node:util";
import { formatTable } from "../src/text/table.ts";
import { pause } from "../src/os/pause.ts";
import { RequestStream } from "../src/participant/host/request_stream.ts";
import { NatsCluster } from "../tests/persistent/nats_cluster.ts";
import { write } from "./peers/output.ts";
import { BacklogGroup } from "./peers/persistent/backlog_group.ts";
import { endServer } from "./peers/persistent/broker.ts";
import { compile, EXECUTABLE, memoryOf } from "./peers/persistent/executable.ts";
import { now, payloadOf } from "./peers/persistent/measurement.ts";
import { startCoordinator } from "./peers/persistent/mpcomm.ts";

const { values } = parseArgs({
  options: {
    messages: { type: "string", multiple: true, default: ["100000", "1000000"] },
    rate: { type: "string", default: "10000" },
    store: { type: "string", multiple: true, default: ["file", "nats"] },
    executable: { type: "string" },
  },
});
const executable = values.executable ?? EXECUTABLE;

/** Multicasts messages of 100 bytes in the name of the online member. */
class Sender implements AsyncDisposable {
  sent = 0;
  readonly #stream: RequestStream;
  readonly #prefix = crypto.randomUUID();

  constructor(port: number) {
    this.#stream = new RequestStream({ host: "127.0.0.1", port });
  }

  /** Sends as fast as it can, until the store has this many. */
  async fill(count: number): Promise<void> {
    let last: Promise<unknown> | undefined;
    while (this.sent < count) {
      await this.#stream.waitForCapacity();
      last = this.#send();
    }
    await last;
  }

  /**
   * Sends at the fixed rate while some work runs. Returns the time of each acknowledgement in ms,
   * sorted.
   */
  async during(work: Promise<unknown>): Promise<Float64Array> {
    let isDone = false;
    const done = work.finally(() => isDone = true);
    // Keeping a promise for each would make this process pause for its garbage collector.
    const times: number[] = [];
    const first = this.sent;
    let last: Promise<unknown> | undefined;
    for (const begin = now(); !isDone; await pause(1)) {
      while (this.sent - first < (now() - begin) * Number(values.rate) / 1000) {
        last = this.#send().then((ms) => times.push(ms));
      }
    }
    await Promise.all([done, last]);
    return Float64Array.from(times).sort();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#stream.close();
  }

  async #send(): Promise<number> {
    const [begin, request] = [now(), `${this.#prefix}-${++this.sent}`];
    const payload = payloadOf(this.sent);
    const reply = await this.#stream.send({ type: "msend", request, id: "online", payload });
    if (reply.type !== "ok") throw new Error(reply.reason);
    return now() - begin;
  }
}

/** Makes a backup or a restore. Returns its messages, its seconds, and its peak memory in MiB. */
async function copy(command: "backup" | "restore", path: string, store: string) {
  const begin = now();
  const args = ["coordinator", command, path, "--store", store, "--fresh", "--json", "--quiet"];
  const child = new Deno.Command(executable, { args, stdout: "piped" }).spawn();
  let peakMiB = 0;
  const timer = setInterval(() => {
    try {
      peakMiB = memoryOf(child.pid).peak;
    } catch {
      // It has just ended.
    }
  }, 10);
  const { success, stdout } = await child.output();
  clearInterval(timer);
  if (!success) throw new Error(`The ${command} has failed`);
  const { messages } = JSON.parse(new TextDecoder().decode(stdout)) as { messages: number };
  return { messages, seconds: (now() - begin) / 1000, peakMiB };
}

async function measure(kind: string): Promise<string[][]> {
  await using running = new AsyncDisposableStack();
  const folder = await Deno.makeTempDir({ prefix: "backup_" });
  running.defer(() => Deno.remove(folder, { recursive: true }));
  const cluster = kind === "nats"
    ? running.use(await NatsCluster.start({ size: 1, env: {} }, folder))
    : null;
  const words = cluster?.words() ?? ["--store", `${folder}/messages.db`];
  const { coordinator, port } = await startCoordinator(folder, executable, words);
  running.defer(() => endServer(coordinator));
  const group = running.use(await BacklogGroup.start(port, folder, executable));
  const sender = running.use(new Sender(port));
  const file = `${folder}/backup.db`;
  const restoredStore = cluster?.url("restored") ?? `${folder}/restored.db`;
  const rows: string[][] = [];
  for (const count of values.messages) {
    await sender.fill(Number(count));
    await group.untilCaughtUp();
    const backup = copy("backup", file, words[1]!);
    const during = await sender.during(backup);
    const { messages, seconds, peakMiB } = await backup;
    const without = await sender.during(pause(1000 * seconds));
    const restore = await copy("restore", file, restoredStore);
    const tails = [without, during].flatMap(tailOf);
    const figures = [seconds, peakMiB, ...tails, restore.seconds, restore.peakMiB];
    rows.push([kind, messages.toLocaleString("en-US"), ...figures.map((one) => one.toFixed(1))]);
  }
  return rows;
}

/** The 99th percentile and the maximum. */
function tailOf(sorted: Float64Array): number[] {
  return [sorted[Math.floor(0.99 * sorted.length)]!, sorted.at(-1)!];
}

if (values.executable === undefined) await compile();
const rows: string[][] = [];
for (const kind of values.store) rows.push(...await measure(kind));
write(
  `Peak memory, and acknowledgements in ms at ${values.rate} messages a second, without and with a backup:`,
);
const backupColumns = ["backup s", "MiB", "p99 without", "longest", "p99 with", "longest"];
write(formatTable(["store", "messages", ...backupColumns, "restore s", "MiB"], rows, {
  alignRight: [1, 2, 3, 4, 5, 6, 7, 8, 9],
}));
