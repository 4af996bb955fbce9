/**
 * Persistent multicast at its limits: how soon 1,000 participants have a message, and how much memory a
 * million stored messages take. Linux only.
 *
 * `deno run -A bench/persistent_scale.ts [--participants 1000] [--messages 100] [--interval 300] [--logs DIR]`
 *
 * A thousand processes don't fit on one machine. So the participants are real ones, each with its port
 * and its log on disk, but they share two processes; and one disk, unless `--logs` names a folder in
 * memory, such as /dev/shm.
 */

import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { pause } from "../src/os/pause.ts";
import { ParticipantHost } from "../src/participant/host/participant_host.ts";
import { RequestStream } from "../src/participant/host/request_stream.ts";
import { useOpenGroups } from "./peers/open_groups.ts";
import { write } from "./peers/output.ts";
import { BacklogGroup } from "./peers/persistent/backlog_group.ts";
import { endServer } from "./peers/persistent/broker.ts";
import { compile, EXECUTABLE, memoryOf } from "./peers/persistent/executable.ts";
import { linesOf } from "./peers/persistent/lines.ts";
import { now, payloadOf } from "./peers/persistent/measurement.ts";
import { startCoordinator } from "./peers/persistent/mpcomm.ts";

const PROCESSES = 2;

/** Messages that don't count, so that all code is compiled. */
const WARM_UP = 5;

const STORED = 1_000_000;

useOpenGroups();
const { values } = parseArgs({
  options: {
    participants: { type: "string", default: "1000" },
    messages: { type: "string", default: "100" },
    interval: { type: "string", default: "300" },
    logs: { type: "string" },
    // For the processes of the participants: their number, the coordinator's port, and the folder.
    share: { type: "string", multiple: true },
  },
});
const participants = Number(values.participants);
const messages = WARM_UP + Number(values.messages);

if (values.share === undefined) {
  await compile();
  for (const measure of [measureCrowd, measureMemory]) {
    await using running = new AsyncDisposableStack();
    const folder = await Deno.makeTempDir({ prefix: "persistent_scale_" });
    running.defer(() => Deno.remove(folder, { recursive: true }));
    const { coordinator, port } = await startCoordinator(folder);
    running.defer(() => endServer(coordinator));
    await measure({ pid: coordinator.pid, port, folder, running });
  }
} else {
  await takePart(Number(values.share[0]), Number(values.share[1]), values.share[2]!);
}

/** A coordinator that runs. */
interface Scene {
  readonly pid: number;
  readonly port: number;
  readonly folder: string;
  /** Ends what it is given before the coordinator. */
  readonly running: AsyncDisposableStack;
}

async function measureCrowd({ pid, port, folder, running }: Scene): Promise<void> {
  const logs = await Deno.makeTempDir({ dir: values.logs ?? folder });
  running.defer(() => Deno.remove(logs, { recursive: true }));
  const outputs = Array.from({ length: PROCESSES }, (_, i) => {
    const share = [i, port, logs].flatMap((value) => ["--share", String(value)]);
    const args = ["run", "-qA", fileURLToPath(import.meta.url), ...Deno.args, ...share];
    const child = new Deno.Command(Deno.execPath(), { args, stdout: "piped" }).spawn();
    running.defer(() => endServer(child));
    return linesOf(child.stdout);
  });
  for (const lines of outputs) await lines.next();
  const stream = new RequestStream({ host: "127.0.0.1", port });
  const sentAt: number[] = [];
  const cpuMs = cpuMsOf(pid);
  for (let i = 0; i < messages; i++) {
    sentAt.push(now());
    await stream.send({ type: "msend", request: `r${i}`, id: "p0", payload: payloadOf(i) });
    await pause(Number(values.interval));
  }
  await stream.close();
  const loggedAt: number[][] = [];
  for (const lines of outputs) loggedAt.push(JSON.parse((await lines.next()).value));
  const ms = sentAt.map((at, i) => Math.max(...loggedAt.map((times) => times[i]!)) - at)
    .slice(WARM_UP).sort((one, other) => one - other);
  const at = (share: number) => ms[Math.ceil(share * ms.length) - 1]!.toFixed(0);
  write(
    `A message is in the logs of all ${participants} participants after ${at(0.5)} ms (p50), ` +
      `${at(0.99)} ms (p99), ${at(1)} ms at most. The coordinator takes ` +
      `${((cpuMsOf(pid) - cpuMs) / messages).toFixed(1)} ms of CPU for each, and ` +
      `${memoryOf(pid).peak.toFixed(0)} MiB.`,
  );
}

/**
 * Runs a share of the participants. Prints a line when they are connected, and then one with the times
 * when the last of them had each message.
 */
async function takePart(share: number, port: number, folder: string): Promise<void> {
  const loggedAt: number[] = [];
  const ends: Promise<void>[] = [];
  for (let i = share; i < participants; i += PROCESSES) {
    const [connected, end] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const host = await ParticipantHost.open({
      id: `p${i}`,
      log: `${folder}/p${i}.log`,
      coordinator: { host: "127.0.0.1", port },
      takeOver: false,
      timeoutMs: 60_000,
      onEvent(event) {
        if (event.type === "connected") connected.resolve();
        if (event.type !== "message") return;
        loggedAt[event.message.seq - 1] = now();
        if (event.message.seq === messages) end.resolve();
      },
    });
    await host.register();
    await connected.promise;
    ends.push(end.promise);
  }
  write("connected");
  await Promise.all(ends);
  write(JSON.stringify(loggedAt));
}

/** One member is away, so all messages stay; another one logs them as fast as they can be sent. */
async function measureMemory({ pid, port, folder, running }: Scene): Promise<void> {
  const group = running.use(await BacklogGroup.start(port, folder));
  const { online, client } = group;
  const idle = memoryOf(online.pid);
  const begin = now();
  const member = ["--id", "online", "--coordinator", `127.0.0.1:${port}`];
  const args = ["participant", ...member, "--quiet", "msend", "--stdin"];
  const sender = new Deno.Command(EXECUTABLE, { args, stdin: "piped", stdout: "null" }).spawn();
  await new Blob([`${"x".repeat(100)}\n`.repeat(STORED)]).stream().pipeTo(sender.stdin);
  await sender.status;
  await group.untilCaughtUp();
  const perSecond = Math.round(STORED * 1000 / (now() - begin));
  const show = ({ peak, own }: typeof idle) => `${peak.toFixed(1)} MiB (${own.toFixed(0)} private)`;
  const { kept } = await client.status();
  const fileMiB = Deno.statSync(`${folder}/messages.db`).size / 2 ** 20;
  write(
    `${kept} messages of 100 bytes, ${perSecond} a second from msend --stdin, take ` +
      `${fileMiB.toFixed(0)} MiB on disk. The coordinator had ${
        show(memoryOf(pid))
      } at its peak, ` +
      `and the participant ${show(memoryOf(online.pid))}, up from ${show(idle)} when idle.`,
  );
}

/** By the scheduler's count for the main thread, which does nearly everything. */
function cpuMsOf(pid: number): number {
  return parseFloat(Deno.readTextFileSync(`/proc/${pid}/schedstat`)) / 1e6;
}
