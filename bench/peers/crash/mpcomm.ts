/** Groups of mpcomm of which each peer writes its own log. */

import { createHash } from "node:crypto";
import { pause } from "../../../src/os/pause.ts";
import { selfCommand } from "../../../src/os/self_command.ts";
import type { Launcher } from "../launcher.ts";
import type { Group, MemberReport } from "../machines/group.ts";
import { end, type Machines } from "../machines/machines.ts";
import { startPeers } from "../machines/mpcomm.ts";
import { linesOf } from "../persistent/lines.ts";
import { type Contender, type Course, MIN_GAP_MS } from "./measurement.ts";

/** What each member would multicast without an interval: more than it can in that time. */
const FULL_RATE_MESSAGES = 200_000;

/** With one of the total orders. */
export function mpcomm(order: "lamport" | "sequencer", launch: Launcher = selfCommand): Contender {
  return {
    system: "mpcomm",
    setup: order,
    faults: ["kill", "unplug", "busy"],
    start: (machines, folder, course) => start(machines, folder, course, order, launch),
  };
}

async function start(
  machines: Machines,
  folder: string,
  { members, payloadBytes, seconds, intervalMs }: Course,
  order: string,
  launch: Launcher,
): Promise<Group> {
  const logOptions = (node: number) => ["--log", `${folder}/${node}.jsonl`];
  const { peers, compare } = await startPeers(machines, members, { optionsOf: logOptions, launch });
  const messages = intervalMs === 0 ? FULL_RATE_MESSAGES : Math.ceil(seconds * 1000 / intervalMs);
  const comparison = compare(...[
    ...["--order", order, "--messages", String(messages), "--payload", String(payloadBytes)],
    ...["--interval", `${intervalMs}ms`, "--timeout", `${seconds + 120}s`],
  ]);
  await Promise.all(peers.map((peer) => peer.until("started")));
  const endsAt = Date.now() + seconds * 1000;
  return {
    kill: (member) => peers[member - 1]!.process.kill("SIGKILL"),
    async reports(victim) {
      const nodes = peers.map((_, i) => i + 1).filter((node) => node !== victim);
      await pause(endsAt - Date.now());
      await end(comparison.process);
      // A process flushes its log before it exits.
      await Promise.all(nodes.map((node) => peers[node - 1]!.stop()));
      const paths = nodes.map((node) => `${folder}/${node}.jsonl`);
      const logs = await Promise.all(paths.map((path) => Log.read(path, endsAt)));
      // At that moment some had delivered more than others.
      const length = Math.min(...logs.map(({ deliveries }) => deliveries.length));
      return logs.map((log, i) => log.report(nodes[i]!, length));
    },
  };
}

/** What a member delivered until the end of the course. */
class Log {
  readonly deliveries: string[] = [];
  readonly #gaps: [number, number][] = [];
  readonly #left = new Set<number>();
  readonly #counts: number[] = [];
  #misplaced = 0;
  #firstAt = NaN;
  #lastAt = NaN;

  static async read(path: string, endsAt: number): Promise<Log> {
    const log = new Log();
    const file = await Deno.open(path);
    for await (const line of linesOf(file.readable)) {
      const [, kind] = /^{"event":"(deliver|view)"/.exec(line) ?? [];
      if (kind === undefined) continue;
      const { sender, seq, at, left = [] } = JSON.parse(line);
      if (at > endsAt) break;
      if (kind === "deliver") log.#deliver(sender, seq, at);
      for (const { process } of left) log.#left.add(process + 1);
    }
    log.#noteGap(endsAt);
    return log;
  }

  /** The fingerprint covers so many deliveries. */
  report(node: number, length: number): MemberReport {
    const order = createHash("sha256").update(this.deliveries.slice(0, length).join()).digest(
      "hex",
    );
    const perSecond = this.deliveries.length * 1000 / (this.#lastAt - this.#firstAt);
    const [misplaced, left, gaps] = [this.#misplaced, [...this.#left], this.#gaps];
    return { node, perSecond, order, misplaced, left, gaps };
  }

  #deliver(sender: number, seq: number, at: number | undefined): void {
    this.deliveries.push(`${sender}:${seq}`);
    if (seq !== (this.#counts[sender] ?? 0) + 1) this.#misplaced++;
    this.#counts[sender] = seq;
    // What came with the group's state has no time of its own.
    if (at === undefined) return;
    this.#noteGap(at);
    if (Number.isNaN(this.#firstAt)) this.#firstAt = at;
    this.#lastAt = at;
  }

  #noteGap(at: number): void {
    const tookMs = at - this.#lastAt;
    if (tookMs >= MIN_GAP_MS) this.#gaps.push([this.#lastAt, tookMs]);
  }
}
