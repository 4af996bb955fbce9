/** Real NATS servers on this machine: the `nats-server` on the PATH, or Debian's. */

import { type Address, formatAddress } from "../../src/base/address.ts";
import { pause } from "../../src/os/pause.ts";
import { Program } from "../cli/processes.ts";
import { waitUntilStopped } from "../cli/stopped_process.ts";
import { freePorts } from "../free_ports.ts";
import { poll } from "../waiter.ts";

/** The command and its version; null if there is none. */
export const NATS_SERVER = await findServer(["nats-server", "/usr/sbin/nats-server"]);

/** Debian's, if that is too old to know `sync_interval`; otherwise null. */
export const OLD_SERVER = await findServer(["/usr/sbin/nats-server"])
  .then((server) => server?.version.startsWith("2.9.") ? server : null);

/** Whether the first one knows `sync_interval`. */
export const CAN_SYNC = NATS_SERVER !== null && !/^2\.\d\./.test(NATS_SERVER.version);

/** Lets a coordinator run without proof that the servers sync. */
export const WITHOUT_SYNC = ["--acknowledge", "majority"];

/**
 * NATS 2.10.23 to 2.10.29 has a race at every start that can leave a server mute in Raft. One thread
 * avoids it.
 */
export const NATS_ENV: Record<string, string> = { GOMAXPROCS: "1" };

/** A restarted server that hasn't caught up after this long is stuck. */
const CATCH_UP_TIMEOUT_MS = 120_000;

/** How servers are set up. */
export interface ClusterOptions {
  /**
   * One isn't a cluster.
   *
   * @default {3}
   */
  readonly size?: number;
  /** @default {CAN_SYNC} */
  readonly syncs?: boolean;
  /** Another `nats-server`. */
  readonly command?: string;
  /**
   * More environment variables. Benchmarks pass none, so that the servers use all cores.
   *
   * @default {NATS_ENV}
   */
  readonly env?: Record<string, string>;
  /** More lines of configuration. */
  readonly more?: string;
  /** More settings of JetStream. */
  readonly jetStream?: string;
}

/** A server's process. */
export class ServerProcess extends Program {
  readonly pid: number;

  constructor(config: string, command = NATS_SERVER!.command, env = NATS_ENV) {
    const child = new Deno.Command(command, {
      args: ["-c", config],
      env,
      stdin: "piped",
      stdout: "piped",
      stderr: "piped",
    }).spawn();
    super(`nats-server -c ${config}`, child, "SIGKILL");
    this.pid = child.pid;
  }

  override kill(signal: Deno.Signal): void {
    this.send(signal);
    if (signal === "SIGSTOP") waitUntilStopped(this.pid);
  }
}

/** Servers with JetStream, each with a monitoring endpoint. */
export class NatsCluster implements AsyncDisposable {
  readonly addresses: readonly Address[];
  readonly monitors: readonly Address[];
  readonly servers: ServerProcess[] = [];
  readonly #folder: string;
  readonly #routes: readonly Address[];
  readonly #syncs: boolean;

  /**
   * Starts them, with their stores in a folder that they remove in the end. Resolves when they have
   * elected a leader.
   */
  static async start(options: ClusterOptions = {}, parent?: string): Promise<NatsCluster> {
    return await poll("complete NATS cluster", async () => {
      await using stack = new AsyncDisposableStack();
      const cluster = stack.use(new NatsCluster(options, parent));
      await Promise.all(cluster.addresses.map((_, i) => cluster.startServer(i, options)));
      if (cluster.servers.length > 1 && !await cluster.#isWhole()) return null;
      stack.move();
      return cluster;
    });
  }

  private constructor({ size = 3, syncs = CAN_SYNC }: ClusterOptions, dir: string | undefined) {
    this.#syncs = syncs;
    const addresses = () => freePorts(size).map((port) => ({ host: "127.0.0.1", port }));
    this.#folder = Deno.makeTempDirSync({ prefix: "mpcomm-nats-", ...(dir ? { dir } : {}) });
    this.addresses = addresses();
    this.monitors = addresses();
    this.#routes = addresses();
  }

  /**
   * Occasionally, new 2.10 servers form a cluster without one of them and never admit it. No event
   * reports that, so poll them: for 30 s at most, and for 5 s once there is a leader.
   */
  async #isWhole(): Promise<boolean> {
    for (let looks = 0, looksWithLeader = 0; looks < 300 && looksWithLeader < 50; looks++) {
      for (const monitor of this.monitors) {
        const { meta_cluster: meta } = await (await fetch(`http://${formatAddress(monitor)}/jsz`))
          .json();
        if (meta?.replicas === undefined) continue; // Only the leader lists them.
        if (meta.leader && meta.replicas.length === this.servers.length - 1) return true;
        if (meta.leader) looksWithLeader++;
      }
      await pause(100);
    }
    return false;
  }

  /** The URL of a store here. */
  url(name = ""): string {
    return `nats://${this.addresses.map(formatAddress).join(",")}${name && "/"}${name}`;
  }

  /** The options of a coordinator with this store. `level` is for `--acknowledge`. */
  words(name = "", level: string | null = this.#syncs ? null : "majority"): string[] {
    const monitors = this.monitors.map(formatAddress).join(",");
    return [
      "--store",
      this.url(name),
      "--monitor",
      monitors,
      ...level ? ["--acknowledge", level] : [],
    ];
  }

  /** Starts a server that doesn't run, with what it had stored. Resolves when it takes connections. */
  async startServer(
    i: number,
    { syncs = CAN_SYNC, more = "", jetStream = "", command, env }: ClusterOptions = {},
  ): Promise<void> {
    const routes = this.#routes.map((route) => `"nats://${formatAddress(route)}"`);
    const config = `${this.#folder}/n${i + 1}.conf`;
    const lines = [
      `server_name: n${i + 1}`,
      `listen: "${formatAddress(this.addresses[i]!)}"`,
      `http: "${formatAddress(this.monitors[i]!)}"`,
      `jetstream { store_dir: "${this.storeOf(i)}"${
        syncs ? ", sync_interval: always" : ""
      }\n${jetStream} }`,
      routes.length === 1
        ? ""
        : `cluster { name: c, listen: "${formatAddress(this.#routes[i]!)}", routes: [${routes}] }`,
      more,
    ];
    await Deno.writeTextFile(config, lines.join("\n"));
    this.servers[i] = new ServerProcess(config, command, env);
    await this.servers[i].complaint(/Server is ready/);
  }

  /** Resolves when every server has caught up with its streams. No event reports that. */
  async caughtUp(): Promise<void> {
    const deadline = performance.now() + CATCH_UP_TIMEOUT_MS;
    for (const monitor of this.monitors) {
      const url = `http://${formatAddress(monitor)}/healthz`;
      for (;; await pause(100)) {
        const { status, error } = await (await fetch(url)).json();
        if (status === "ok") break;
        if (performance.now() > deadline) throw new Error(`${url}: ${error}`);
      }
    }
  }

  /** The folder with what a server has stored. */
  storeOf(i: number): string {
    return `${this.#folder}/n${i + 1}`;
  }

  /** Kills a server. */
  async killServer(i: number): Promise<void> {
    await this.servers[i]![Symbol.asyncDispose]();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.servers.map((_, i) => this.killServer(i)));
    await Deno.remove(this.#folder, { recursive: true });
  }
}

async function findServer(commands: readonly string[]) {
  for (const command of commands) {
    try {
      const { stdout } = await new Deno.Command(command, { args: ["--version"] }).output();
      return { command, version: /\d[\d.]+/.exec(new TextDecoder().decode(stdout))?.[0] ?? "" };
    } catch {
      // It isn't there.
    }
  }
  return null;
}
