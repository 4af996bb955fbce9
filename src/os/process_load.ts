/**
 * Measures whether this process keeps up with incoming traffic: how many datagrams overflowed its
 * receive buffers, and how much of the time it was busy.
 *
 * Linux counts each socket's dropped datagrams (the last column
 * of `/proc/net/udp`), and each thread's time spent running and waiting for a CPU
 * (`/proc/PID/schedstat`, in nanoseconds). The event loop runs on the main thread, whose thread ID
 * equals the PID. Without those counters, a timer's lateness shows how long the event loop was busy.
 */

import type { Millis } from "../base/process.ts";

/** The kernel's cumulative counters. */
export interface LoadCounts {
  /** The dropped datagrams of each UDP port on this machine. */
  readonly dropped: ReadonlyMap<number, number>;
  /** How long the event loop has been running or runnable. */
  readonly busyMs: Millis;
}

/** Returns the counters, or null if the system doesn't provide them. */
export async function readLoadCounts(): Promise<LoadCounts | null> {
  if (Deno.build.os !== "linux") return null;
  const paths = ["/proc/net/udp", "/proc/net/udp6", "/proc/self/schedstat"];
  // A kernel may have no IPv6, or no scheduler statistics.
  const texts = await Promise.all(paths.map((path) => Deno.readTextFile(path).catch(() => "")));
  return texts.every((text) => text === "") ? null : parseLoadCounts(texts.join("\n"));
}

const NS_PER_MS = 1e6;

/** Parses the concatenated contents of the /proc files that {@linkcode readLoadCounts} reads. */
export function parseLoadCounts(text: string): LoadCounts {
  const dropped = new Map<number, number>();
  let busyMs = 0;
  for (const line of text.split("\n")) {
    const columns = line.trim().split(/\s+/);
    const [, hexPort] = /:([\dA-F]{4})$/.exec(columns[1] ?? "") ?? [];
    if (hexPort !== undefined) {
      const port = parseInt(hexPort, 16);
      dropped.set(port, (dropped.get(port) ?? 0) + Number(columns.at(-1)));
    } else if (/^\d+ \d+ \d+$/.test(line)) {
      busyMs = (Number(columns[0]) + Number(columns[1])) / NS_PER_MS;
    }
  }
  return { dropped, busyMs };
}

/** A process's load over an interval. */
export interface ProcessLoad {
  /** Datagrams that overflowed its receive buffer. */
  readonly dropped: number;
  /** The fraction of the time that its event loop was busy, in steps of 0.01. */
  readonly busyRate: number;
}

/** Computes the load on `port` from two readings that were taken `elapsedMs` apart. */
export function loadBetween(
  before: LoadCounts,
  after: LoadCounts,
  port: number,
  elapsedMs: Millis,
): ProcessLoad {
  const dropped = (after.dropped.get(port) ?? 0) - (before.dropped.get(port) ?? 0);
  const busyRate = toBusyRate(after.busyMs - before.busyMs, elapsedMs);
  return { dropped: Math.max(0, dropped), busyRate };
}

function toBusyRate(busyMs: Millis, elapsedMs: Millis): number {
  const percent = Math.round(100 * busyMs / Math.max(1, elapsedMs));
  return Math.min(100, Math.max(0, percent)) / 100;
}

const LAG_INTERVAL_MS: Millis = 10;

/** A timer may be this late in an idle process: on Windows, timers tick every 15.6 ms. */
const MAX_IDLE_LAG_MS: Millis = 10;

/** Adds up the event loop's lag, which is a lower bound on the time for which it was busy. */
class LagMeter {
  readonly #timer = setInterval(() => this.#sample(), LAG_INTERVAL_MS);
  #sampledAt: Millis = performance.now();
  #totalMs: Millis = 0;

  /** Stops the meter, and returns the total. */
  stop(): Millis {
    clearInterval(this.#timer);
    this.#sample();
    return this.#totalMs;
  }

  #sample(): void {
    const now = performance.now();
    const lagMs = now - this.#sampledAt - LAG_INTERVAL_MS;
    if (lagMs > MAX_IDLE_LAG_MS) this.#totalMs += lagMs;
    this.#sampledAt = now;
  }
}

/** Measures one interval, which `read` or `stop` ends. */
export class LoadMeter {
  readonly #initialCounts: LoadCounts | null;
  readonly #startedAt: Millis = performance.now();
  /** Null if the kernel counts the busy time. */
  readonly #lagMeter: LagMeter | null;

  /** @param initialCounts The result of {@linkcode readLoadCounts}. */
  constructor(initialCounts: LoadCounts | null) {
    this.#initialCounts = initialCounts;
    this.#lagMeter = initialCounts?.busyMs ? null : new LagMeter();
  }

  /** Returns the load on `port` since the start, as far as the system provides it. */
  async read(port: number): Promise<Partial<ProcessLoad>> {
    const elapsedMs = performance.now() - this.#startedAt;
    const lagMs = this.#lagMeter?.stop();
    const before = this.#initialCounts;
    const after = before && await readLoadCounts();
    return {
      ...(before && after && loadBetween(before, after, port, elapsedMs)),
      ...(lagMs !== undefined && { busyRate: toBusyRate(lagMs, elapsedMs) }),
    };
  }

  stop(): void {
    this.#lagMeter?.stop();
  }
}
