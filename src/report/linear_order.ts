/**
 * A linear extension of a run's happened-before order: the events of a process stay in journal
 * order, and a multicast precedes its receipts and deliveries at other processes. Among the events
 * that could come next, the earliest is chosen or, if times are unknown, the one with the shortest
 * causal past.
 *
 * Logs may come from any source, so they may be inconsistent. If a message's multicast is in no
 * journal, its other events don't wait for that multicast. If events wait for each other in a
 * cycle, one of them is placed before its cause.
 */

import type { ProcessId } from "../base/process.ts";
import type { Run } from "../history/run.ts";
import type { EventColumns } from "./event_columns.ts";
import { JournalMerge } from "./journal_merge.ts";
import { columnsWithTimes } from "./restored_deliveries.ts";

export class LinearOrder {
  readonly #run: Run;
  /** The process of each event. The Nth occurrence of a process is the Nth event of its journal. */
  readonly #processes: Uint32Array;
  /** For each process, the positions of its events. Computed on first use. */
  #positions: Uint32Array[] | null = null;
  /** When the run's first event happened, in milliseconds since the epoch; null if unknown. */
  readonly startAt: number | null;

  /** @param sharesClock Whether all processes used the same machine's clock. */
  constructor(run: Run, sharesClock: boolean) {
    this.#run = run;
    this.#processes = new JournalMerge(run, sharesClock).merge();
    this.startAt = findStartTime(run);
  }

  get length(): number {
    return this.#processes.length;
  }

  /** Returns up to `count` events, starting at position `first`. */
  columns(first = 0, count = Infinity): EventColumns {
    const end = Math.min(this.length, first + count);
    const size = Math.max(0, end - first);
    const columns = {
      kind: new Uint8Array(size),
      process: this.#processes.slice(first, end),
      sender: new Uint32Array(size),
      seq: new Uint32Array(size),
      time: new Float64Array(size),
      at: new Float64Array(size),
    };
    const nextIndexByProcess = this.countBefore(first);
    const journals = new Map(
      [...this.#run.journals].map(([p, journal]) => [p, columnsWithTimes(journal)]),
    );
    for (let i = 0; i < size; i++) {
      const process = columns.process[i]!;
      const journal = journals.get(process)!;
      const journalIndex = nextIndexByProcess[process]!++;
      columns.kind[i] = journal.kind[journalIndex]!;
      columns.sender[i] = journal.sender[journalIndex]!;
      columns.seq[i] = journal.seq[journalIndex]!;
      columns.time[i] = journal.time[journalIndex]!;
      columns.at[i] = journal.at[journalIndex]! - (this.startAt ?? 0);
    }
    return columns;
  }

  /**
   * Converts an index in a process's journal to a position in this order; -1 if there is no such
   * event.
   */
  positionOf(process: ProcessId, journalIndex: number): number {
    if (this.#positions === null) {
      const counts = this.countBefore(this.length);
      this.#positions = Array.from(counts, (count) => new Uint32Array(count));
      for (let position = this.length - 1; position >= 0; position--) {
        const owner = this.#processes[position]!;
        this.#positions[owner]![--counts[owner]!] = position;
      }
    }
    return this.#positions[process]?.[journalIndex] ?? -1;
  }

  /** Counts the events of each process before a position. */
  countBefore(position: number): Uint32Array {
    const counts = new Uint32Array(this.#run.processes);
    for (const process of this.#processes.subarray(0, position)) counts[process]!++;
    return counts;
  }
}

function findStartTime({ journals }: Run): number | null {
  let start = Infinity;
  for (const journal of journals.values()) {
    for (const at of journal.columns().at) {
      if (at < start) start = at; // False for NaN, an unknown time.
    }
  }
  return start === Infinity ? null : start;
}
