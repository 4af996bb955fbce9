/** Measures the processor time and the memory that this process's descendants use. */

import { listThreads, tryToRead } from "./open_files.ts";
import { listProcesses, type ProcessRow, type ProcessTable } from "./process_table.ts";

/** The thread counts are averages since the previous sample. */
export interface ProcessUsage {
  /** The child of this process that it is or descends from. */
  readonly child: number;
  /** Its threads that were on a processor. */
  readonly running: number;
  /** Its threads that were on a processor or waiting for one. */
  readonly runnable: number;
  readonly residentBytes: number;
}

export class UsageMeter {
  /** By thread, the nanoseconds on a processor and on a run queue. */
  #times = new Map<string, number[]>();
  #sampledAt = performance.now();

  async sample(): Promise<ProcessUsage[]> {
    const table = await listProcesses();
    const rows = [...table.values()].filter((row) => findChild(table, row) !== undefined);
    const earlierTimes = this.#times;
    const elapsedNs = 1e6 * (performance.now() - this.#sampledAt);
    this.#times = new Map();
    this.#sampledAt = performance.now();
    const cpuShare = navigator.hardwareConcurrency / rows.filter((row) => row.isRunnable).length;
    return rows.map((row) => {
      const { pid, isRunnable, residentBytes } = row;
      const usage = { child: findChild(table, row)!, running: 0, runnable: 0, residentBytes };
      for (const thread of listThreads(pid)) {
        const text = tryToRead(() => Deno.readTextFileSync(`${thread}/schedstat`));
        if (text === null) continue;
        const times = text.split(" ").map(Number);
        const [ranNs, waitedNs] = times.map((ns, i) => ns - (earlierTimes.get(thread)?.[i] ?? 0));
        this.#times.set(thread, times);
        usage.running += ranNs! / elapsedNs;
        usage.runnable += (ranNs! + waitedNs!) / elapsedNs;
      }
      // Without Linux's statistics, the state at this moment has to stand for the whole interval.
      const isUnmeasured = isRunnable && usage.runnable === 0;
      return isUnmeasured ? { ...usage, running: Math.min(1, cpuShare), runnable: 1 } : usage;
    });
  }
}

function findChild(table: ProcessTable, descendant: ProcessRow): number | undefined {
  // A table read while processes started and exited might contain cycles.
  for (let steps = 0, row = table.get(descendant.pid); row && steps < table.size; steps++) {
    if (row.parent === Deno.pid) return row.pid;
    row = table.get(row.parent);
  }
  return undefined;
}
