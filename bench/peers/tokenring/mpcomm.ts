/**
 * mpcomm as its users run it: five nodes, each a process of its own, told what to do by lines on their
 * stdin.
 */

import type { Millis } from "../../../src/base/process.ts";
import { type SelfCommand, selfCommand } from "../../../src/os/self_command.ts";
import type { Launcher } from "../launcher.ts";
import {
  type Client,
  CLIENTS,
  type Contender,
  freePorts,
  LARGE_RING_SIZE,
  type LeaseKind,
  pause,
  type Service,
  WARM_UP_MS,
} from "./measurement.ts";

const NAMES = ["a", "b", "c", "d", "e"].slice(0, CLIENTS);
const LARGE_RING_NAMES = Array.from({ length: LARGE_RING_SIZE }, (_, i) => NAMES[i] ?? `n${i}`);

const LEASE: Readonly<Record<LeaseKind, readonly string[]>> = {
  default: [],
  equal: ["--lease", "2s"],
};

/** How many holders are killed of one ring: the others must be a majority. */
const KILLS_A_RING = 2;

/** A ring of five. */
export function mpcomm(launch: Launcher = selfCommand, warmUpMs = WARM_UP_MS): Contender {
  return {
    system: "mpcomm",
    setup: `${CLIENTS} nodes`,
    start: (folder) => startService(launch, folder, NAMES),
    startLargeRing: (folder) => startService(launch, folder, LARGE_RING_NAMES),
    kill: (folder, lease, kills) => killHolders(launch, folder, lease, kills),
    countHops: (folder, ms) => countHops(launch, folder, warmUpMs, ms),
  };
}

async function startService(
  launch: Launcher,
  folder: string,
  names: readonly string[],
): Promise<Service> {
  const ring = await Ring.start(launch, folder, ["--json"], names);
  return {
    clients: ring.nodes,
    runCommand: async () => {
      const args = ["tokenring", "--machines", ring.machines, "--name", "b", "lock", "--", "true"];
      const { command, args: words } = launch(args);
      const { success } = await new Deno.Command(command, { args: words, stderr: "inherit" })
        .output();
      if (!success) throw new Error("lock -- true failed");
    },
    [Symbol.asyncDispose]: () => ring.end(),
  };
}

async function killHolders(
  launch: Launcher,
  folder: string,
  lease: LeaseKind,
  kills: number,
): Promise<Millis[]> {
  const times: Millis[] = [];
  while (times.length < kills) {
    const dir = await Deno.makeTempDir({ dir: folder });
    const ring = await Ring.start(launch, dir, ["--json", ...LEASE[lease]]);
    try {
      await ring.nodes[0]!.lock();
      for (let i = 0; i < KILLS_A_RING && times.length < kills; i++) {
        const next = ring.nodes[i + 1]!.lock();
        await pause(300 + Math.random() * 500);
        ring.nodes[i]!.kill();
        const since = performance.now();
        await next;
        times.push(performance.now() - since);
      }
    } finally {
      await ring.end();
    }
  }
  return times;
}

async function countHops(
  launch: Launcher,
  folder: string,
  warmUpMs: Millis,
  ms: Millis,
): Promise<number> {
  // Without --json: nobody wants to read each hop.
  const ring = await Ring.start(launch, folder, ["--pace", "0ms"]);
  try {
    await pause(warmUpMs);
    const [node] = ring.nodes;
    const [before, since] = [await node!.tokenValue(), performance.now()];
    await pause(ms);
    const hops = await node!.tokenValue() - before;
    return hops / (performance.now() - since) * 1000;
  } finally {
    await ring.end();
  }
}

/** All nodes of a machines file. */
class Ring {
  readonly machines: string;
  readonly nodes: readonly Node[];

  /** Resolves when all are in the ring. */
  static async start(
    launch: Launcher,
    folder: string,
    args: readonly string[],
    names: readonly string[] = NAMES,
  ): Promise<Ring> {
    const machines = `${folder}/machines`;
    const ports = freePorts(names.length);
    const lines = names.map((name, i) => `${name} 127.0.0.1:${ports[i]}\n`);
    await Deno.writeTextFile(machines, lines.join(""));
    const ring = new Ring(launch, folder, machines, args, names);
    await Promise.all(ring.nodes.map((node) => node.until((line) => isWholeRing(line, names))));
    return ring;
  }

  private constructor(
    launch: Launcher,
    folder: string,
    machines: string,
    args: readonly string[],
    names: readonly string[],
  ) {
    this.machines = machines;
    this.nodes = names.map((name) =>
      new Node(
        launch(["tokenring", "--machines", machines, "--name", name, "--start", ...args]),
        { XDG_STATE_HOME: folder },
      )
    );
  }

  async end(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.end()));
  }
}

/** Whether a line says that all are in the ring, to a program or to people. */
function isWholeRing(line: string, names: readonly string[]): boolean {
  const isView = line.startsWith('{"event":"view"') && line.includes(JSON.stringify(names));
  return isView ||
    line.startsWith(`In the ring: ${names.slice(0, -1).join(", ")} and ${names.at(-1)}`);
}

/** A node, and the driver of its prompt. */
class Node implements Client {
  readonly #child: Deno.ChildProcess;
  readonly #input: WritableStreamDefaultWriter<Uint8Array>;
  readonly #encoder = new TextEncoder();
  /** Who waits for a line, and what it looks like. */
  readonly #waiting = new Map<(line: string) => boolean, (line: string) => void>();
  readonly #ended: Promise<unknown>;

  constructor({ command, args }: SelfCommand, env: Record<string, string>) {
    this.#child = new Deno.Command(command, {
      args,
      env,
      stdin: "piped",
      stdout: "piped",
      stderr: "piped",
    }).spawn();
    this.#input = this.#child.stdin.getWriter();
    const { stdout, stderr, status } = this.#child;
    this.#ended = Promise.all([this.#read(stdout), this.#read(stderr), status]);
  }

  async lock(): Promise<number> {
    const locked = this.until((line) => line.startsWith('{"event":"locked"'));
    this.#say("lock");
    return JSON.parse(await locked).fence;
  }

  async unlock(): Promise<void> {
    const unlocked = this.until((line) => line.startsWith('{"event":"unlocked"'));
    this.#say("unlock");
    await unlocked;
  }

  /** The value of the token, as it was last seen here. */
  async tokenValue(): Promise<number> {
    const answer = this.until((line) => line.includes("of epoch"));
    this.#say("status");
    return Number(/token (\d+) of epoch/.exec(await answer)?.[1]);
  }

  /** The next line that is so. */
  until(isSo: (line: string) => boolean): Promise<string> {
    return new Promise((resolve) => this.#waiting.set(isSo, resolve));
  }

  kill(): void {
    this.#child.kill("SIGKILL");
  }

  async end(): Promise<void> {
    try {
      this.kill();
    } catch {
      // It was killed before.
    }
    await this.#ended;
    await this.#input.close().catch(() => {/* Nobody reads it any more. */});
  }

  #say(command: string): void {
    this.#input.write(this.#encoder.encode(`${command}\n`)).catch(() => {/* It was killed. */});
  }

  async #read(stream: ReadableStream<Uint8Array>): Promise<void> {
    const decoder = new TextDecoder();
    let rest = "";
    for await (const bytes of stream) {
      const lines = (rest + decoder.decode(bytes, { stream: true })).split("\n");
      rest = lines.pop()!;
      for (const line of lines) this.#heard(line);
    }
  }

  #heard(line: string): void {
    for (const [isSo, resolve] of this.#waiting) {
      if (!isSo(line)) continue;
      this.#waiting.delete(isSo);
      resolve(line);
    }
  }
}
