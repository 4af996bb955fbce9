/** What is measured, of whichever system, and what comes out of it. */

import { pause } from "../../src/os/pause.ts";

/** One thing to measure: a group, and how its members multicast. */
export interface Measurement {
  readonly name: string;
  /** What counts: messages delivered a second, or the latency of the senders' own deliveries. */
  readonly of: "rate" | "latency";
  readonly members: number;
  /** So many of the members multicast, the others listen. */
  readonly senders: number;
  /** Messages from each sender. */
  readonly messages: number;
  readonly payloadBytes: number;
  /** Own messages multicast and not yet delivered: 1 is one after the other; 0 for any number. */
  readonly outstanding: number;
  /** Share of the datagrams that are lost. */
  readonly lossRate: number;
}

/** What came out of one measurement; the order was verified to be the same everywhere. */
export interface Result {
  /** The slowest member's messages delivered a second, from its first delivery to its last. */
  readonly perSecond: number;
  /**
   * From multicast to own delivery, in microseconds: of one sender; of several, the median of their
   * p50 and the largest of their p99.
   */
  readonly p50Us: number;
  readonly p99Us: number;
  /** The most memory that a member has had; only known for mpcomm's peers on machines. */
  readonly peakMiB?: number;
  /** The datagrams of all members together; also only known for those peers. */
  readonly datagramsPerMessage?: number;
}

/** A figure that every system has. */
export type Figure = "perSecond" | "p50Us" | "p99Us";

/** What cpg_bench and SequencerBench print. */
export interface MemberResult {
  readonly node: number;
  readonly delivered: number;
  readonly perSecond: number;
  readonly order: string;
  readonly own?: { readonly p50: number; readonly p99: number };
}

/**
 * Combines the members' reports into one result.
 *
 * @throws {Error} if two members delivered in different orders, or not everything.
 */
export function combine(reports: readonly MemberResult[], measurement: Measurement): Result {
  if (new Set(reports.map(({ order }) => order)).size !== 1) {
    throw new Error(`${measurement.name}: the members delivered in different orders`);
  }
  const total = measurement.senders * measurement.messages;
  if (reports.some(({ delivered }) => delivered !== total)) {
    throw new Error(`${measurement.name}: a member did not deliver all ${total} messages`);
  }
  const owns = reports.flatMap(({ own }) => own ?? []);
  return {
    perSecond: Math.min(...reports.map(({ perSecond }) => perSecond)),
    p50Us: median(owns.map(({ p50 }) => p50)),
    p99Us: Math.max(...owns.map(({ p99 }) => p99)),
  };
}

/** The middle one of some values; of an even number, the mean of the two in the middle. */
export function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  const last = sorted.length - 1;
  return ((sorted[last >> 1] ?? NaN) + (sorted[(last + 1) >> 1] ?? NaN)) / 2;
}

/**
 * Waits for `work`.
 *
 * @throws {Error} if it takes too long.
 */
export async function within<Value>(ms: number, work: Promise<Value>): Promise<Value> {
  const done = new AbortController();
  const isLate = pause(ms, done.signal).then(() => {
    throw new Error(`it took longer than ${ms / 1000} s`);
  });
  try {
    return await Promise.race([work, isLate]);
  } finally {
    done.abort();
  }
}

/** Runs a command to its end, with its complaints on our stderr; throws if it fails. */
export async function runTool(command: string, args: readonly string[]): Promise<void> {
  const { success } = await new Deno.Command(command, { args: [...args], stderr: "inherit" })
    .output();
  if (!success) throw new Error(`${command} failed`);
}

/** The largest resident set that a process has had, in KiB; null if it has ended. Linux only. */
export async function peakKiB(pid: number): Promise<number | null> {
  const status = await Deno.readTextFile(`/proc/${pid}/status`).catch(() => "");
  const kib = /^VmHWM:\s*(\d+) kB/m.exec(status)?.[1];
  return kib === undefined ? null : Number(kib);
}

/** Which of some programs and files are not on this machine. */
export async function missing(
  programs: readonly string[],
  files: readonly string[],
): Promise<string[]> {
  const folders = (Deno.env.get("PATH") ?? "").split(":");
  const absent: string[] = [];
  for (const program of programs) {
    const found = await Promise.all(folders.map((folder) => exists(`${folder}/${program}`)));
    if (!found.includes(true)) absent.push(program);
  }
  for (const file of files) if (!await exists(file)) absent.push(file);
  return absent;
}

async function exists(path: string): Promise<boolean> {
  return await Deno.stat(path).then(() => true, () => false);
}
