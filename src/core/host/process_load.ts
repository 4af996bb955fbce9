/**
 * Whether this process keeps up with what arrives: the datagrams that were dropped because it didn't
 * read them before its receive buffer was full, and how much of the time it was busy.
 *
 * Only Linux says so. It counts the dropped datagrams of each socket (the last column of
 * `/proc/net/udp`), and for each thread how long it ran, and how long it was ready to run but had
 * no processor (`/proc/PID/schedstat`, in nanoseconds). The event loop is in the main thread, which
 * has the process's number.
 *
 * @module
 */

import type { Millis } from "../protocol/process.ts";

/** What the system has counted so far. */
export interface LoadCounts {
  /** How many datagrams each UDP port of this machine has dropped. */
  readonly dropped: ReadonlyMap<number, number>;
  /** For how long the event loop has had something to do. */
  readonly busyMs: Millis;
}

/** Returns the counts; null if the system has none. */
export async function loadCounts(): Promise<LoadCounts | null> {
  if (Deno.build.os !== "linux") return null;
  const paths = ["/proc/net/udp", "/proc/net/udp6", "/proc/self/schedstat"];
  // A kernel may lack IPv6, or the scheduler's statistics.
  const texts = await Promise.all(paths.map((path) => Deno.readTextFile(path).catch(() => "")));
  return texts.every((text) => text === "") ? null : readLoadCounts(texts.join("\n"));
}

const NS_PER_MS = 1e6;

/** Reads them from the text of these files. */
export function readLoadCounts(text: string): LoadCounts {
  const dropped = new Map<number, number>();
  let busyMs = 0;
  for (const line of text.split("\n")) {
    const cells = line.trim().split(/\s+/);
    const [, digits] = /:([\dA-F]{4})$/.exec(cells[1] ?? "") ?? [];
    if (digits !== undefined) {
      const port = parseInt(digits, 16);
      dropped.set(port, (dropped.get(port) ?? 0) + Number(cells.at(-1)));
    } else if (/^\d+ \d+ \d+$/.test(line)) {
      busyMs = (Number(cells[0]) + Number(cells[1])) / NS_PER_MS;
    }
  }
  return { dropped, busyMs };
}

/** How a process kept up for a while. */
export interface ProcessLoad {
  /** Datagrams that its ports had no room for. */
  readonly dropped: number;
  /** The share of the time in which its event loop had something to do, in steps of 0.01. */
  readonly busyRate: number;
}

/** How the process at these ports kept up between two counts, so many milliseconds apart. */
export function loadBetween(
  before: LoadCounts,
  after: LoadCounts,
  ports: readonly number[],
  ms: Millis,
): ProcessLoad {
  const droppedAt = ({ dropped }: LoadCounts): number =>
    ports.reduce((sum, port) => sum + (dropped.get(port) ?? 0), 0);
  const dropped = droppedAt(after) - droppedAt(before);
  const percent = Math.round(100 * (after.busyMs - before.busyMs) / Math.max(1, ms));
  return { dropped: Math.max(0, dropped), busyRate: Math.min(100, Math.max(0, percent)) / 100 };
}

/** Measures how this process keeps up with what comes. */
export class LoadMeter {
  readonly #before: LoadCounts | null;
  readonly #since: Millis = performance.now();

  private constructor(before: LoadCounts | null) {
    this.#before = before;
  }

  /** Begins now. */
  static async begin(): Promise<LoadMeter> {
    return new LoadMeter(await loadCounts());
  }

  /** The load since the beginning, of what came to these ports; null if the system doesn't say. */
  async read(ports: readonly number[]): Promise<ProcessLoad | null> {
    const ms = performance.now() - this.#since;
    const after = await loadCounts();
    if (this.#before === null || after === null) return null;
    return loadBetween(this.#before, after, ports, ms);
  }
}
