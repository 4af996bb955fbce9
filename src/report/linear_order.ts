/**
 * All events of a run in one linear order in which no effect comes before its cause: the events of
 * a process stay in the order of its journal, and a message is received and delivered elsewhere
 * after its multicast. Among the events that could come next, the earliest does or, if times are
 * unknown, the one with the shortest causal past.
 *
 * Logs may come from anywhere, so they may be inconsistent. Nothing waits for a message that no
 * journal multicasts. If events wait for one another in a cycle, one of them comes before its
 * cause.
 *
 * @module
 */

import type { Run } from "../core/history/run.ts";
import type { ProcessId } from "../core/protocol/process.ts";
import type { EventColumns } from "./event_columns.ts";
import { JournalMerge } from "./journal_merge.ts";
import { columnsWithTimes } from "./restored_deliveries.ts";

/** The events of a run, in order. */
export class LinearOrder {
  readonly #run: Run;
  /** The process of each event. Counting gives its position in that process's journal. */
  readonly #processes: Uint32Array;
  /** For each process, the positions of its events; null until one is asked for. */
  #places: Uint32Array[] | null = null;
  /** When the run's first event happened, in milliseconds since the epoch; null if unknown. */
  readonly startAt: number | null;

  /** @param sharesClock Whether all clocks are those of one machine. */
  constructor(run: Run, sharesClock: boolean) {
    this.#run = run;
    this.#processes = new JournalMerge(run, sharesClock).merge();
    this.startAt = findStart(run);
  }

  /** How many events there are. */
  get length(): number {
    return this.#processes.length;
  }

  /** The events from position `first` on: `count` of them, or as many as there are. */
  columns(first = 0, count = Infinity): EventColumns {
    const end = Math.min(this.length, first + count);
    const room = Math.max(0, end - first);
    const columns = {
      kind: new Uint8Array(room),
      process: this.#processes.slice(first, end),
      sender: new Uint32Array(room),
      seq: new Uint32Array(room),
      time: new Float64Array(room),
      at: new Float64Array(room),
    };
    const next = this.countBefore(first);
    const journals = new Map(
      [...this.#run.journals].map(([p, journal]) => [p, columnsWithTimes(journal)]),
    );
    for (let i = 0; i < room; i++) {
      const process = columns.process[i]!;
      const journal = journals.get(process)!;
      const event = next[process]!++;
      columns.kind[i] = journal.kind[event]!;
      columns.sender[i] = journal.sender[event]!;
      columns.seq[i] = journal.seq[event]!;
      columns.time[i] = journal.time[event]!;
      columns.at[i] = journal.at[event]! - (this.startAt ?? 0);
    }
    return columns;
  }

  /** The position of an event, given its position in the process's journal; -1 if there is none. */
  placeOf(process: ProcessId, event: number): number {
    if (this.#places === null) {
      const counts = this.countBefore(this.length);
      this.#places = Array.from(counts, (count) => new Uint32Array(count));
      for (let place = this.length - 1; place >= 0; place--) {
        const owner = this.#processes[place]!;
        this.#places[owner]![--counts[owner]!] = place;
      }
    }
    return this.#places[process]?.[event] ?? -1;
  }

  /** How many events of each process come before a position. */
  countBefore(place: number): Uint32Array {
    const counts = new Uint32Array(this.#run.processes);
    for (const process of this.#processes.subarray(0, place)) counts[process]!++;
    return counts;
  }
}

function findStart({ journals }: Run): number | null {
  let start = Infinity;
  for (const journal of journals.values()) {
    for (const at of journal.columns().at) {
      if (at < start) start = at; // False where it is unknown.
    }
  }
  return start === Infinity ? null : start;
}
