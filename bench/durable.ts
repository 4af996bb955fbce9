/**
 * How a durable group copes with size: a large snapshot, and a long history.
 *
 * `deno run -A bench/durable.ts [--megabytes 1000] [--messages 300000] [--only snapshot,backup,history] [--folder DIR]`
 *
 * `snapshot`: three members hold a snapshot of that size, and a fourth is added. One client
 * multicasts all the while, one message at a time. A pause is the longest time between two of its
 * deliveries. Memory is the peak resident size of each member over its whole life.
 *
 * `backup`: three such members are backed up to the disk that they use, while that client multicasts.
 * The backup is then restored, and a member starts with it.
 *
 * `history`: three members deliver that many messages of 100 bytes, and then ten times as many, with
 * snapshots of 1 MB. Disk use is the peak of one directory, sampled every 100 ms. A restart lasts from
 * starting all members to the first delivery of a new message.
 */

import { Buffer } from "node:buffer";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { parseArgs } from "node:util";
import { pause } from "../src/os/pause.ts";
import { mpcommWords } from "../tests/cli/mpcomm.ts";
import { freePorts } from "../tests/free_ports.ts";
import { median, peakKiB, runTool } from "./peers/measurement.ts";
import { complain, table, write } from "./peers/output.ts";

const MEGABYTE = 1_000_000;
const RESTARTS = 5;

/** A member, and a program that answers `snapshot-wanted` with a file of `snapshotBytes`. */
class Replica {
  readonly #child;
  readonly #ready = Promise.withResolvers<void>();
  #sentCount = 0;
  #awaited = { seq: 0, resolve: () => {} };

  snapshotBytes = MEGABYTE;
  /** The size of the last snapshot that the program has written or been given. */
  lastSnapshotBytes = 0;
  readonly ready = this.#ready.promise;

  constructor(folder: string, name: string, file: string) {
    const [command, ...words] = mpcommWords();
    const options = ["--machines", file, "--name", name, "--data", `${folder}/${name}`];
    this.#child = spawn(command, [...words, "member", ...options], {
      stdio: ["pipe", "pipe", "inherit"],
    });
    createInterface({ input: this.#child.stdout }).on("line", (line) => this.#handle(line));
  }

  /** Multicasts a text `count` times, and resolves when the last one is delivered. */
  multicast(text: string, count = 1): Promise<void> {
    this.#child.stdin.write(`{"multicast":"${text}"}\n`.repeat(count));
    return new Promise((resolve) => this.#awaited = { seq: this.#sentCount += count, resolve });
  }

  async peakMegabytes(): Promise<number> {
    return (await peakKiB(this.#child.pid!))! * 1024 / MEGABYTE;
  }

  async kill(): Promise<void> {
    this.#child.kill("SIGKILL");
    await once(this.#child, "close");
  }

  #handle(line: string): void {
    if (line.startsWith('{"event":"deliver"')) {
      if (line.includes(`"seq":${this.#awaited.seq},"self":true`)) this.#awaited.resolve();
      return;
    }
    const event = JSON.parse(line);
    if (event.event === "ready") this.#ready.resolve();
    if (event.event === "restore") this.lastSnapshotBytes = Deno.statSync(event.file).size;
    if (event.event === "snapshot-wanted") void this.#writeSnapshot(event.file);
  }

  async #writeSnapshot(path: string): Promise<void> {
    const { snapshotBytes } = this;
    await Deno.writeFile(path, new Uint8Array());
    const block = Buffer.alloc(MEGABYTE, "state");
    for (let bytes = 0; bytes < snapshotBytes; bytes += MEGABYTE) {
      await Deno.writeFile(path, block, { append: true });
    }
    this.#child.stdin.write('{"snapshot-written":true}\n');
    this.lastSnapshotBytes = snapshotBytes;
  }
}

/** Writes a members file, and returns its path. */
function writeMachines(folder: string, ports: readonly number[]): string {
  const path = `${folder}/machines${ports.length}.txt`;
  Deno.writeTextFileSync(path, ports.map((port, i) => `m${i} 127.0.0.1:${port}\n`).join(""));
  return path;
}

function startThree(folder: string, file: string): Replica[] {
  return ["m0", "m1", "m2"].map((name) => new Replica(folder, name, file));
}

function diskBytes(path: string): number {
  let bytes = 0;
  for (const { name } of Deno.readDirSync(path)) {
    try {
      bytes += Deno.statSync(`${path}/${name}`).size;
    } catch {
      // The member has just renamed or deleted it.
    }
  }
  return bytes;
}

/** Multicasts until `work` is done, and returns the longest wait for a delivery. */
async function longestPauseDuring(writer: Replica, work: Promise<unknown>): Promise<number> {
  let isDone = false;
  const done = work.finally(() => isDone = true);
  let longestMs = 0;
  while (!isDone) {
    const sentAt = performance.now();
    await writer.multicast("x");
    longestMs = Math.max(longestMs, performance.now() - sentAt);
  }
  await done;
  return longestMs;
}

/** Makes three members store a snapshot, and returns the longest pause while they sync it. */
async function saveSnapshots(
  folder: string,
  replicas: readonly Replica[],
  snapshotBytes: number,
): Promise<number> {
  const writer = replicas[0]!;
  // The log is pruned back to the snapshot before the last, so a small one comes first.
  for (const bytes of [MEGABYTE, snapshotBytes]) {
    for (const replica of replicas) replica.snapshotBytes = bytes;
    await writer.multicast("x".repeat(100_000), 64);
    while (replicas.some((replica) => replica.lastSnapshotBytes !== bytes)) await pause(100);
  }
  const isSaved = (name: string) =>
    [...Deno.readDirSync(`${folder}/${name}`)].some((entry) =>
      /^snapshot-\d/.test(entry.name) &&
      Deno.statSync(`${folder}/${name}/${entry.name}`).size === snapshotBytes
    );
  const saving = (async () => {
    while (!["m0", "m1", "m2"].every(isSaved)) await pause(100);
    await pause(1000);
  })();
  return await longestPauseDuring(writer, saving);
}

async function measureSnapshot(folder: string, snapshotBytes: number): Promise<void> {
  const ports = freePorts(4);
  const file = writeMachines(folder, ports.slice(0, 3));
  const replicas = startThree(folder, file);
  const writer = replicas[0]!;
  try {
    const savePauseMs = await saveSnapshots(folder, replicas, snapshotBytes);
    const [command, ...words] = mpcommWords();
    const add = ["member", "add", "m3", `127.0.0.1:${ports[3]}`, "--machines", file];
    await runTool(command, [...words, ...add]);
    const startedAt = performance.now();
    const joiner = new Replica(folder, "m3", writeMachines(folder, ports));
    replicas.push(joiner);
    const joined = joiner.ready.then(() => performance.now() - startedAt);
    const joinPauseMs = await longestPauseDuring(writer, joined.then(() => pause(1000)));
    if (joiner.lastSnapshotBytes !== snapshotBytes) throw new Error("the joiner got no snapshot");
    const peaks = await Promise.all(replicas.map((replica) => replica.peakMegabytes()));
    table([`a snapshot of ${snapshotBytes / MEGABYTE} MB`, ""], [
      ["memory of the first three members, MB", peaks.slice(0, 3).map(Math.round).join(", ")],
      ["memory of the new member, MB", peaks[3]!.toFixed(0)],
      ["until the new member is ready, s", (await joined / 1000).toFixed(1)],
      ["longest pause meanwhile, ms", joinPauseMs.toFixed(0)],
      ["longest pause while all three sync theirs, ms", savePauseMs.toFixed(0)],
    ]);
  } finally {
    await Promise.all(replicas.map((replica) => replica.kill()));
  }
}

/** Runs `mpcomm member ...`, and returns its duration and its peak memory. */
async function runMeasured(...args: string[]): Promise<{ seconds: number; megabytes: number }> {
  const [command, ...words] = mpcommWords();
  const startedAt = performance.now();
  const child = spawn(command, [...words, "member", ...args, "--quiet"], { stdio: "inherit" });
  let kiB = 0;
  while (child.exitCode === null && child.signalCode === null) {
    kiB = await peakKiB(child.pid!) || kiB;
    await pause(20);
  }
  if (child.exitCode !== 0) throw new Error(`member ${args[0]} has failed`);
  return { seconds: (performance.now() - startedAt) / 1000, megabytes: kiB * 1024 / MEGABYTE };
}

async function measureBackup(folder: string, snapshotBytes: number): Promise<void> {
  const file = writeMachines(folder, freePorts(3));
  const replicas = startThree(folder, file);
  const writer = replicas[0]!;
  try {
    await saveSnapshots(folder, replicas, snapshotBytes);
    const running = runMeasured("backup", `${folder}/backup`, "--machines", file);
    const pauseMs = await longestPauseDuring(writer, running);
    const backup = await running;
    const peaks = await Promise.all(replicas.map((replica) => replica.peakMegabytes()));
    const usualPauseMs = await longestPauseDuring(writer, pause(1000 * backup.seconds));
    const drill = `${folder}/drill`;
    const restore = await runMeasured("restore", `${folder}/backup`, "--data", `${drill}/m0`);
    const restored = new Replica(drill, "m0", writeMachines(drill, freePorts(1)));
    replicas.push(restored);
    await restored.ready;
    if (restored.lastSnapshotBytes !== snapshotBytes) throw new Error("no snapshot was restored");
    table([`a backup of ${snapshotBytes / MEGABYTE} MB`, ""], [
      ["backup, s", backup.seconds.toFixed(1)],
      ["longest pause meanwhile, ms", pauseMs.toFixed(0)],
      ["longest pause without a backup, ms", usualPauseMs.toFixed(0)],
      ["memory of the backup, MB", backup.megabytes.toFixed(0)],
      ["memory of the members, MB", peaks.map(Math.round).join(", ")],
      ["restore, s", restore.seconds.toFixed(1)],
      ["memory of the restore, MB", restore.megabytes.toFixed(0)],
    ]);
  } finally {
    await Promise.all(replicas.map((replica) => replica.kill()));
  }
}

async function measureHistory(folder: string, messageCount: number): Promise<void> {
  const file = writeMachines(folder, freePorts(3));
  let replicas = startThree(folder, file);
  const rows: string[][] = [];
  let sentCount = 0;
  try {
    for (const total of [messageCount, 10 * messageCount]) {
      let peakBytes = 0;
      const sampler = setInterval(() => {
        if (sentCount > 0) peakBytes = Math.max(peakBytes, diskBytes(`${folder}/m0`));
      }, 100);
      const restartsMs: number[] = [];
      // The restarts are spread out, since the log's length goes up and down between snapshots.
      const step = messageCount / 10;
      while (sentCount < total) {
        for (let i = 0; i < step; i += 1000) await replicas[0]!.multicast("x".repeat(100), 1000);
        sentCount += step;
        if (total - sentCount >= RESTARTS * step) continue;
        await Promise.all(replicas.map((replica) => replica.kill()));
        const startedAt = performance.now();
        replicas = startThree(folder, file);
        await replicas[0]!.multicast("x");
        restartsMs.push(performance.now() - startedAt);
      }
      clearInterval(sampler);
      const megabytes = (peakBytes / MEGABYTE).toFixed(1);
      rows.push([total.toLocaleString("en-US"), megabytes, median(restartsMs).toFixed(0)]);
    }
  } finally {
    await Promise.all(replicas.map((replica) => replica.kill()));
  }
  table(["messages", "disk use, MB", "restart, ms"], rows);
}

const { values: options } = parseArgs({
  options: {
    megabytes: { type: "string", default: "1000" },
    messages: { type: "string", default: "300000" },
    only: { type: "string", default: "snapshot,backup,history" },
    folder: { type: "string" },
  },
});
const MEASUREMENTS: Readonly<Record<string, (folder: string) => Promise<void>>> = {
  snapshot: (folder) => measureSnapshot(folder, Number(options.megabytes) * MEGABYTE),
  backup: (folder) => measureBackup(folder, Number(options.megabytes) * MEGABYTE),
  history: (folder) => measureHistory(folder, Number(options.messages)),
};
for (const name of options.only.split(",")) {
  const measure = MEASUREMENTS[name];
  if (measure === undefined) throw new Error(`--only: there is no measurement called ${name}`);
  const parent = options.folder === undefined ? {} : { dir: options.folder };
  const folder = await Deno.makeTempDir({ prefix: "durable_", ...parent });
  complain(name);
  try {
    await measure(folder);
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
  write("");
}
