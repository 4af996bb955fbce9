/**
 * Reconstructs the sequence of views from the journals.
 *
 * A process is *left behind* in a view if it crashes in that view or the others exclude it, so its
 * events in that view may stop at any point. If the process rejoins, it receives the missed
 * messages by state transfer.
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import type { Departure, ViewRecord } from "../../base/view_record.ts";
import type { Journal } from "../../history/journal.ts";
import type { Run } from "../../history/run.ts";
import type { ViewChanges } from "../../history/view_changes.ts";
import { measureViewWaits } from "../../history/view_waits.ts";

/** A view, combined from its members' records. */
export interface GroupView {
  readonly number: number;
  /** The record of each process that installed the view. */
  readonly records: ReadonlyMap<ProcessId, ViewRecord>;
  /** In ascending order, taken from the first record. */
  readonly members: readonly ProcessId[];
  /**
   * The processes that departed since the previous view, with the reasons. A process that has
   * already rejoined is also in `members`.
   */
  readonly departures: ReadonlyMap<ProcessId, Departure>;
}

/** The part of a process's journal that belongs to one view: the events in `[from, to)`. */
export interface ViewSpan {
  readonly number: number;
  /** The events from here up to `from` are the state that the process received. */
  readonly restoredFrom: number;
  readonly from: number;
  readonly to: number;
  /**
   * Whether the process continued from the previous view; otherwise it received a state transfer.
   */
  readonly continuesPrevious: boolean;
  /**
   * Whether the process continued to the next view, and therefore has all messages of this view.
   */
  readonly continuesToNext: boolean;
  /** Whether the group continued without the process. */
  readonly isLeftBehind: boolean;
}

export class GroupViews {
  /** Sorted by number. */
  readonly sortedViews: readonly GroupView[];
  readonly #spans = new Map<ProcessId, readonly ViewSpan[]>();
  readonly #byNumber: ReadonlyMap<number, GroupView>;
  /** The number of the last view that each process is a member of. */
  readonly #lastViewNumbers = new Map<ProcessId, number>();
  readonly #journals: Run["journals"];
  readonly #returns: Run["returns"];

  private constructor(run: Run) {
    this.#journals = run.journals;
    this.#returns = run.returns;
    const records = new Map<number, Map<ProcessId, ViewRecord>>();
    for (const [process, { views }] of [...run.journals].sort(([a], [b]) => a - b)) {
      for (const record of views) {
        const viewRecords = records.get(record.number) ?? new Map<ProcessId, ViewRecord>();
        records.set(record.number, viewRecords);
        if (!viewRecords.has(process)) viewRecords.set(process, record);
      }
    }
    this.sortedViews = [...records].sort(([a], [b]) => a - b).map(([number, viewRecords]) =>
      combineRecords(number, viewRecords)
    );
    this.#byNumber = new Map(this.sortedViews.map((view) => [view.number, view]));
    for (const { number, members } of this.sortedViews) {
      for (const process of members) this.#lastViewNumbers.set(process, number);
    }
    for (const [process, journal] of run.journals) {
      const end = run.cut?.has(process) ? endOfLastView(journal) : journal.length;
      this.#spans.set(process, this.#buildSpans(process, journal.views, end));
    }
  }

  /** Returns the views of a run, or null if the membership never changed. */
  static fromRun(run: Run): GroupViews | null {
    return hasMembershipChanged(run.journals.values(), run.processes) ? new GroupViews(run) : null;
  }

  /** Returns the view with this number, if any process recorded it. */
  find(number: number): GroupView | undefined {
    return this.#byNumber.get(number);
  }

  /** Returns a process's span in each of its views, in order. */
  spansOf(process: ProcessId): readonly ViewSpan[] {
    return this.#spans.get(process) ?? [];
  }

  /** Returns whether the process is missing from the final view. */
  isExcluded(process: ProcessId): boolean {
    return this.#lastViewNumbers.get(process) !== this.sortedViews.at(-1)!.number;
  }

  /**
   * Summarizes the view changes.
   *
   * @param exited The processes known to have exited. The remaining members may have recorded only
   * a timeout for them.
   */
  summarizeChanges(exited: ReadonlySet<ProcessId>): ViewChanges {
    const departures = this.sortedViews.flatMap(({ departures, number }) =>
      [...departures].map(([process, reason]) => {
        const rejoinedProcess = this.#findRejoinedProcess(process, number);
        const hasExited = reason === "silent" && exited.has(process) && rejoinedProcess !== process;
        return {
          process,
          why: hasExited ? "ended" as const : reason,
          view: number,
          returned: rejoinedProcess,
        };
      })
    );
    let longestStallMs: Millis | null = null;
    let longestWaitMs: Millis | null = null;
    for (const [process, spans] of this.#spans) {
      const waits = measureViewWaits(this.#journals.get(process)!);
      for (const [i, { number, continuesPrevious }] of spans.entries()) {
        if (!continuesPrevious) continue;
        const { since, at } = this.find(number)!.records.get(process)!;
        longestStallMs = Math.max(longestStallMs ?? 0, at - since);
        longestWaitMs = Math.max(longestWaitMs ?? 0, waits[i]!.longestMs);
      }
    }
    return {
      count: this.sortedViews.length,
      departures,
      longestStandstillMs: longestStallMs,
      longestWaitMs,
    };
  }

  /** Returns the process number under which a process rejoined in or after this view, or null. */
  #findRejoinedProcess(process: ProcessId, viewNumber: number): ProcessId | null {
    const incarnations = [process];
    // A restarted process may have been killed before it was admitted, and restarted again.
    for (const [laterIncarnation, earlierIncarnation] of this.#returns ?? []) {
      if (incarnations.includes(earlierIncarnation)) incarnations.push(laterIncarnation);
    }
    return incarnations.find((p) => (this.#lastViewNumbers.get(p) ?? 0) >= viewNumber) ?? null;
  }

  #buildSpans(process: ProcessId, records: readonly ViewRecord[], end: number): ViewSpan[] {
    const continuesPreviousView = records.map(({ number, restored }, i) =>
      number === records[i - 1]?.number! + 1 && restored === 0 &&
      !this.find(number)!.departures.has(process)
    );
    return records.map(({ number, after, restored }, i) => {
      const next = records[i + 1];
      const continuesToNext = continuesPreviousView[i + 1] ?? false;
      return {
        number,
        restoredFrom: i === 0 ? 0 : after - restored,
        from: after,
        to: next === undefined ? Math.max(after, end) : next.after - next.restored,
        continuesPrevious: continuesPreviousView[i]!,
        continuesToNext,
        isLeftBehind: !continuesToNext && number < this.sortedViews.at(-1)!.number,
      };
    });
  }
}

/**
 * Returns the end of the last view in a truncated journal. The process may have been killed after
 * logging a state transfer but before logging the view that it joined. Such trailing deliveries,
 * which have no timestamps, are left out.
 */
function endOfLastView(journal: Journal): number {
  let end = journal.length;
  while (
    end > 0 && journal.kindAt(end - 1) === "deliver" && Number.isNaN(journal.wallTimeAt(end - 1))
  ) {
    end--;
  }
  return end;
}

/** Returns whether the membership changed, or the only view didn't include all processes. */
export function hasMembershipChanged(journals: Iterable<Journal>, processCount: number): boolean {
  return [...journals].some(({ views }) =>
    views.length > 1 || (views.length === 1 && views[0]!.members.length !== processCount)
  );
}

/** Combines the members' records of a view. */
function combineRecords(number: number, records: ReadonlyMap<ProcessId, ViewRecord>): GroupView {
  const departures = new Map<ProcessId, Departure>();
  for (const { process, why: reason } of [...records.values()].flatMap((record) => record.left)) {
    // Some members only saw a timeout, so a more specific reason takes precedence.
    if (reason !== "silent" || !departures.has(process)) departures.set(process, reason);
  }
  const [first] = records.values();
  return { number, records, members: first!.members.toSorted((a, b) => a - b), departures };
}
