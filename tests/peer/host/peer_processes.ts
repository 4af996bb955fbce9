/** Groups of real processes, each of which can be killed, stopped and started again. */

import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { DELIVER, Journal } from "../../../src/history/journal.ts";
import {
  type ControlRequest,
  decodeControlReply,
  type EndReply,
  MAX_LIVE_EVENTS,
  type ProgressReply,
  type RunMember,
  type StartRequest,
} from "../../../src/multicast/wire/control_messages.ts";
import { connectTcp } from "../../../src/net/tcp_client.ts";
import type { TcpConnection } from "../../../src/net/tcp_connection.ts";
import { appendChunk, appendView } from "../../../src/peer/host/journal_transfer.ts";
import { freePorts } from "../../free_ports.ts";
import { inTime, Waiter } from "../../waiter.ts";

const LIMITS = { processes: 200, maxEvents: 10_000_000 };

/** One process, and what it has reported about its run. */
export class PeerProcess {
  readonly #child: Deno.ChildProcess;
  readonly #connection: TcpConnection;
  readonly #changed: Waiter;

  readonly member: RunMember;
  journal = new Journal(0);
  progress: ProgressReply | null = null;
  end: EndReply | null = null;

  private constructor(
    child: Deno.ChildProcess,
    connection: TcpConnection,
    member: RunMember,
    changed: Waiter,
  ) {
    this.#child = child;
    this.#connection = connection;
    this.member = member;
    this.#changed = changed;
  }

  static async start(name: string, changed: Waiter): Promise<PeerProcess> {
    const [port, controlPort] = freePorts(2);
    const script = fileURLToPath(new URL("peer_process.ts", import.meta.url));
    const args = [
      "run",
      "--quiet",
      "--no-check",
      "--allow-all",
      script,
      `${port}`,
      `${controlPort}`,
    ];
    const child = new Deno.Command(Deno.execPath(), { args, stdout: "piped", stdin: "null" })
      .spawn();
    const reader = child.stdout.getReader();
    assert.ok(!(await inTime(reader.read(), `start of peer ${name}`)).done, "the process is ready");
    void reader.cancel();
    const connection = await connectTcp("peer", { host: "127.0.0.1", port: controlPort! });
    const udp = { host: "127.0.0.1", port: port! };
    return new PeerProcess(child, connection, { name, udp, region: null }, changed);
  }

  /** The messages that it has delivered, as `sender:seq`. */
  get deliveries(): string[] {
    const { kind, sender, seq } = this.journal.columns();
    return [...kind.keys()].filter((i) => kind[i] === DELIVER).map((i) => `${sender[i]}:${seq[i]}`);
  }

  get deliveredCount(): number {
    return this.progress?.delivered ?? 0;
  }

  /** The numbers of the members of its latest view. */
  get members(): readonly number[] {
    return this.journal.views.at(-1)?.members ?? [];
  }

  say(request: ControlRequest): void {
    void this.#connection.send(request);
  }

  async run(start: StartRequest): Promise<void> {
    this.journal = new Journal(start.process);
    this.say(start);
    for await (const message of this.#connection) {
      const reply = decodeControlReply(message);
      if (reply.type === "log") appendChunk(this.journal, reply, LIMITS);
      else if (reply.type === "view") appendView(this.journal, reply, LIMITS);
      else if (reply.type === "progress") this.progress = reply;
      else if (reply.type === "end") this.end = reply;
      else assert.equal(reply.type, "accepted");
      this.#changed.notify();
    }
  }

  signal(signal: Deno.Signal): void {
    this.#child.kill(signal);
  }

  async close(): Promise<void> {
    this.#connection.close();
    try {
      this.#child.kill("SIGKILL");
    } catch {
      // It has ended.
    }
    await this.#child.status;
  }
}

/** Processes in one run, numbered as they came. */
export class PeerGroup implements AsyncDisposable {
  readonly #start: Omit<StartRequest, "type" | "process" | "members">;
  readonly #runs: Promise<void>[] = [];
  readonly peers: PeerProcess[] = [];
  readonly changed = new Waiter(() => this.#describe());

  private constructor(start: Partial<StartRequest>) {
    this.#start = {
      ...{
        run: 1 + Math.floor(Math.random() * 2 ** 40),
        order: "lamport",
        messages: 1000,
        seed: 1,
      },
      intervalMinMs: 0,
      intervalMaxMs: 0,
      outstanding: null,
      payloadBytes: 64,
      log: true,
      patienceMs: 1000,
      stays: true,
      liveEvents: MAX_LIVE_EVENTS,
      ...start,
    };
  }

  /** Starts so many processes, and a run with all of them. */
  static async start(size: number, start: Partial<StartRequest> = {}): Promise<PeerGroup> {
    const group = new PeerGroup(start);
    const names = Array.from({ length: size }, (_, i) => `p${i}`);
    group.peers.push(
      ...await Promise.all(names.map((name) => PeerProcess.start(name, group.changed))),
    );
    for (const process of group.peers.keys()) group.#run(process, {});
    return group;
  }

  /** Starts another process, which asks the others to let it in. */
  async join(name: string): Promise<PeerProcess> {
    const peer = await PeerProcess.start(name, this.changed);
    this.#run(this.peers.push(peer) - 1, { joins: true });
    return peer;
  }

  /** Lets the run come to its end at these, and waits for that. */
  async finish(peers: readonly PeerProcess[]): Promise<void> {
    for (const peer of peers) peer.say({ type: "stop" });
    await this.until("end", () => peers.every(({ end }) => end !== null));
    for (const { end } of peers) assert.ok(end!.complete);
  }

  async until(what: string, condition: () => boolean): Promise<void> {
    await this.changed.until(what, condition);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.peers.map((peer) => peer.close()));
    await Promise.all(this.#runs);
  }

  #run(process: number, more: Partial<StartRequest>): void {
    const members = this.peers.map(({ member }) => member);
    this.#runs.push(
      this.peers[process]!.run({ ...this.#start, ...more, type: "start", process, members }),
    );
  }

  #describe(): string {
    return this.peers.map(({ progress, members }) => `${JSON.stringify(progress)} ${members}`).join(
      "\n",
    );
  }
}
