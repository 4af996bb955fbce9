/**
 * etcd's locks: its lock service over gRPC, which saves the round trips of locking in the client;
 * and `etcdctl lock`, where a process is what is measured.
 */

import { fileURLToPath } from "node:url";
import type { Millis } from "../../../src/base/process.ts";
import { Cluster } from "../etcd/cluster.ts";
import { bytesField, integerField } from "../etcd/protobuf.ts";
import { LOCALHOST } from "../host.ts";
import { end } from "../machines/machines.ts";
import { runTool } from "../measurement.ts";
import { linesOf } from "../persistent/lines.ts";
import {
  type Client,
  CLIENTS,
  type Contender,
  type LeaseKind,
  pause,
  type Service,
} from "./measurement.ts";

/** In seconds: what `etcdctl lock` takes by default, and the shortest that etcd grants. */
const TTL_SECONDS: Readonly<Record<LeaseKind, number>> = { default: 10, equal: 2 };

const HOSTS = [LOCALHOST, LOCALHOST, LOCALHOST];

/** Three members, the fewest that survive a crash. All clients use the leader. */
export function etcd(): Contender {
  return {
    system: "etcd",
    setup: `${HOSTS.length} members`,
    start: startService,
    kill: (folder, lease, kills) => killHolders(folder, TTL_SECONDS[lease], kills),
    countHops: null,
  };
}

async function startService(folder: string): Promise<Service> {
  await using resources = new AsyncDisposableStack();
  const relay = await buildRelay(folder);
  const cluster = resources.use(await Cluster.start(folder, HOSTS));
  const leader = cluster.servers[await cluster.leader()]!;
  const clients: Client[] = [];
  for (let i = 0; i < CLIENTS; i++) {
    clients.push(
      resources.use(await GrpcClient.start(relay, leader, "bench", TTL_SECONDS.default)),
    );
  }
  const running = resources.move();
  return {
    clients,
    runCommand: async () => {
      const { success } = await control(leader, ["lock", "command", "true"]).output();
      if (!success) throw new Error("etcdctl failed");
    },
    [Symbol.asyncDispose]: () => running.disposeAsync(),
  };
}

async function killHolders(
  folder: string,
  ttlSeconds: number,
  kills: number,
): Promise<Millis[]> {
  const relay = await buildRelay(folder);
  await using cluster = await Cluster.start(folder, HOSTS);
  const leader = cluster.servers[await cluster.leader()]!;
  const times: Millis[] = [];
  for (let i = 0; i < kills; i++) {
    const name = `kill${i}`;
    await using holder = await Holder.start(leader, name, ttlSeconds);
    await using client = await GrpcClient.start(relay, leader, name, ttlSeconds);
    const next = client.lock();
    // Heartbeats are periodic, so the process is killed at a random point of the period.
    await pause(300 + Math.random() * 1000 * ttlSeconds / 3);
    holder.kill();
    const since = performance.now();
    await next;
    times.push(performance.now() - since);
  }
  return times;
}

/** Compiles `relay.c` into a folder, and returns its path. */
async function buildRelay(folder: string): Promise<string> {
  const sources = ["../etcd/relay.c", "../store/grpc.c"]
    .map((file) => fileURLToPath(new URL(file, import.meta.url)));
  await runTool("gcc", ["-O2", "-o", `${folder}/relay`, ...sources, "-lnghttp2"]);
  return `${folder}/relay`;
}

/** A call of etcdctl. */
function control(
  server: string,
  args: readonly string[],
  options: Deno.CommandOptions = {},
): Deno.Command {
  return new Deno.Command("etcdctl", { ...options, args: ["--endpoints", server, ...args] });
}

/**
 * A client of the lock service. The driver writes a line to a process and reads one back, as it does
 * with mpcomm's nodes. etcdctl keeps the lease alive.
 */
class GrpcClient implements Client, AsyncDisposable {
  readonly #relay: Deno.ChildProcess;
  readonly #keepAlive: Deno.ChildProcess;
  readonly #input: WritableStreamDefaultWriter<Uint8Array>;
  readonly #answers: AsyncGenerator<string>;
  readonly #lockCall: Uint8Array;
  readonly #unlockCall: Uint8Array;
  readonly #keyHex: string;

  static async start(
    relay: string,
    server: string,
    name: string,
    ttlSeconds: number,
  ): Promise<GrpcClient> {
    const { stdout } = await control(server, ["lease", "grant", String(ttlSeconds)]).output();
    const [, lease] = /^lease (\w+) granted/.exec(new TextDecoder().decode(stdout)) ?? [];
    if (lease === undefined) throw new Error("etcd has granted no lease");
    return new GrpcClient(relay, server, name, BigInt(`0x${lease}`));
  }

  private constructor(relay: string, server: string, name: string, lease: bigint) {
    const leaseHex = lease.toString(16);
    const key = `${name}/${leaseHex}`;
    const encoder = new TextEncoder();
    const callOf = (method: string, message: number[]) =>
      encoder.encode(`/v3lockpb.Lock/${method} ${Uint8Array.from(message).toHex()}\n`);
    this.#lockCall = callOf("Lock", [...bytesField(1, name), ...integerField(2, lease)]);
    this.#unlockCall = callOf("Unlock", bytesField(1, key));
    this.#keyHex = encoder.encode(key).toHex();
    this.#keepAlive = control(server, ["lease", "keep-alive", leaseHex], { stdout: "null" })
      .spawn();
    this.#relay = LOCALHOST.spawn(relay, [server]);
    this.#input = this.#relay.stdin.getWriter();
    this.#answers = linesOf(this.#relay.stdout);
  }

  async lock(): Promise<null> {
    const answer = await this.#call(this.#lockCall);
    if (!answer.endsWith(this.#keyHex)) throw new Error("etcd has locked with another key");
    return null; // The number is the revision that made the key; to ask for it costs a request more.
  }

  async unlock(): Promise<void> {
    await this.#call(this.#unlockCall);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([this.#relay, this.#keepAlive].map(end));
  }

  async #call(line: Uint8Array): Promise<string> {
    await this.#input.write(line);
    const { value, done } = await this.#answers.next();
    if (done) throw new Error("a call to etcd failed");
    return value;
  }
}

/** A command under `etcdctl lock`, which is what is killed. */
class Holder implements AsyncDisposable {
  readonly #child: Deno.ChildProcess;
  /** The number of its process. */
  #command = 0;

  static async start(server: string, name: string, ttlSeconds: number): Promise<Holder> {
    const holder = new Holder(
      control(
        server,
        ["lock", "--ttl", String(ttlSeconds), "--", name, "sh", "-c", "echo $$; exec sleep 600"],
        { stdout: "piped", stderr: "null" },
      ).spawn(),
    );
    const reader = holder.#child.stdout.getReader();
    const { value } = await reader.read();
    reader.releaseLock();
    holder.#command = Number(new TextDecoder().decode(value));
    if (!(holder.#command > 0)) throw new Error("etcdctl lock has not locked");
    return holder;
  }

  private constructor(child: Deno.ChildProcess) {
    this.#child = child;
  }

  kill(): void {
    this.#child.kill("SIGKILL");
  }

  /** Its command lives on, as an orphan. */
  async [Symbol.asyncDispose](): Promise<void> {
    Deno.kill(this.#command, "SIGKILL");
    await this.#child.stdout.cancel();
    await this.#child.status;
  }
}
