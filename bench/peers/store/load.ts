/** Builds and runs `load.c`, the one load generator for mpcomm's store and for etcd. */

import { fileURLToPath } from "node:url";
import { bytesField } from "../etcd/protobuf.ts";
import type { Host } from "../host.ts";
import { runTool } from "../measurement.ts";
import { linesOf } from "../persistent/lines.ts";

/** The generator replaces this with a number. */
const KEY = "########";

/** Values of this size are put, unless a benchmark needs larger ones. */
export const VALUE_BYTES = 100;

/** What the generator sends again and again. */
export interface Request {
  /** The method, for gRPC. */
  readonly path: string;
  readonly bytes: Uint8Array;
}

/** A store's native protocol. Reads are linearizable. */
export interface Protocol {
  readonly name: "http" | "grpc";
  readonly libraries: readonly string[];
  put(valueBytes: number): Request;
  readonly get: Request;
}

/** That of `examples/14_store`. */
export const HTTP: Protocol = {
  name: "http",
  libraries: [],
  put: (valueBytes) => httpRequest("PUT", "x".repeat(valueBytes)),
  get: httpRequest("GET", ""),
};

/** etcd's: `PutRequest` and `RangeRequest` of its `rpc.proto`. */
export const GRPC: Protocol = {
  name: "grpc",
  libraries: ["-lnghttp2"],
  put: (valueBytes) => ({
    path: "/etcdserverpb.KV/Put",
    bytes: Uint8Array.from([...bytesField(1, KEY), ...bytesField(2, "x".repeat(valueBytes))]),
  }),
  get: { path: "/etcdserverpb.KV/Range", bytes: Uint8Array.from(bytesField(1, KEY)) },
};

function httpRequest(method: string, body: string): Request {
  const head = `${method} /${KEY} HTTP/1.1\r\nHost: bench\r\nContent-Length: ${body.length}`;
  return { path: "-", bytes: new TextEncoder().encode(`${head}\r\n\r\n${body}`) };
}

/** What is sent where, and for how long. */
export interface Load {
  readonly request: Request;
  /** ADDRESS:PORT of each. */
  readonly servers: readonly string[];
  /** The number of different keys. */
  readonly keys: number;
  readonly seconds: number;
}

/** The result of a closed loop. */
export interface Summary {
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  /** The generator's own CPU time per request, in user space and in the kernel. */
  readonly cpuUs: number;
}

/** One request of an open loop. */
export interface Sample {
  /** Since the epoch. */
  readonly sentAtMs: number;
  /** Null if it failed or got no answer. */
  readonly latencyMs: number | null;
}

/** The generator for one protocol. */
export class Generator {
  readonly #path: string;

  private constructor(path: string) {
    this.#path = path;
  }

  /** Compiles it into a folder. */
  static async build(folder: string, { name, libraries }: Protocol): Promise<Generator> {
    const path = `${folder}/${name}_load`;
    const sources = ["load.c", `${name}.c`]
      .map((file) => fileURLToPath(new URL(file, import.meta.url)));
    await runTool("gcc", ["-O2", "-o", path, ...sources, ...libraries, "-lm"]);
    return new Generator(path);
  }

  /** Each client has one request outstanding. Throws if a request fails. */
  async closedLoop(host: Host, clients: number, load: Load): Promise<Summary> {
    const child = await this.#start(host, ["closed", clients], load);
    const { success, stdout } = await child.output();
    if (!success) throw new Error("the load generator failed");
    return JSON.parse(new TextDecoder().decode(stdout));
  }

  /** Requests don't wait for each other. Yields each one when it is answered or has failed. */
  async *openLoop(host: Host, perSecond: number, load: Load): AsyncGenerator<Sample> {
    await using child = await this.#start(host, ["open", perSecond], load);
    for await (const line of linesOf(child.stdout)) yield JSON.parse(line);
    if (!(await child.status).success) throw new Error("the load generator failed");
  }

  async #start(
    host: Host,
    loop: readonly [kind: string, amount: number],
    { request, servers, keys, seconds }: Load,
  ): Promise<Deno.ChildProcess> {
    const args = [...loop, seconds, keys, request.path, ...servers];
    const child = host.spawn(this.#path, args.map(String));
    await ReadableStream.from([request.bytes]).pipeTo(child.stdin);
    return child;
  }
}
