/**
 * Who was in a group from one view to the next, as far as the journals say.
 *
 * A process is *left behind* in a view if it crashes there, or if the others go on without it. What
 * it did in the view then ends anywhere. If it comes back, it is given what it missed.
 *
 * @module
 */

import type { ViewChanges } from "../../core/history/view_changes.ts";
import type { Millis, ProcessId } from "../../core/protocol/process.ts";
import type { Departure, ViewRecord } from "../../core/protocol/view_record.ts";
import type { Journal } from "../../core/history/journal.ts";
import type { Run } from "../../core/history/run.ts";
import { waitsFor } from "../../core/history/view_waits.ts";

/** A view, put together from what its members noted. */
export interface GroupView {
  readonly number: number;
  /** What each process noted of it that began it. */
  readonly records: ReadonlyMap<ProcessId, ViewRecord>;
  /** In ascending order, as the first of them says. */
  readonly members: readonly ProcessId[];
  /** Who didn't follow from the view before, and why. One that has already come back is among the
   * members too. */
  readonly left: ReadonlyMap<ProcessId, Departure>;
}

/** What a process did in one view: its journal's events from `from` to before `to`. */
export interface Stay {
  readonly number: number;
  readonly from: number;
  readonly to: number;
  /** Whether it had been in the view before, too. Otherwise it was given what it had missed. */
  readonly isFollowing: boolean;
  /** Whether it followed the group to the next view, and so has all that belongs to this one. */
  readonly isFollowed: boolean;
  /** Whether the group went on without it. */
  readonly isLeftBehind: boolean;
}

/** The views of a run. */
export class GroupViews {
  /** By number. */
  readonly all: readonly GroupView[];
  readonly #stays = new Map<ProcessId, readonly Stay[]>();
  readonly #byNumber: ReadonlyMap<number, GroupView>;
  /** The number of the last view that each process is a member of. */
  readonly #lastViewOf = new Map<ProcessId, number>();
  readonly #journals: Run["journals"];
  readonly #returns: Run["returns"];

  private constructor(run: Run) {
    this.#journals = run.journals;
    this.#returns = run.returns;
    const records = new Map<number, Map<ProcessId, ViewRecord>>();
    for (const [process, { views }] of [...run.journals].sort(([a], [b]) => a - b)) {
      for (const record of views) {
        const ofView = records.get(record.number) ?? new Map<ProcessId, ViewRecord>();
        records.set(record.number, ofView);
        if (!ofView.has(process)) ofView.set(process, record);
      }
    }
    this.all = [...records].sort(([a], [b]) => a - b).map(([number, own]) => join(number, own));
    this.#byNumber = new Map(this.all.map((view) => [view.number, view]));
    for (const { number, members } of this.all) {
      for (const process of members) this.#lastViewOf.set(process, number);
    }
    for (const [process, journal] of run.journals) {
      const end = run.cut?.has(process) ? endOfLastView(journal) : journal.length;
      this.#stays.set(process, this.#staysOf(process, journal.views, end));
    }
  }

  /** The views of a run; null if nobody came or went. */
  static of(run: Run): GroupViews | null {
    return haveChanged(run.journals.values(), run.processes) ? new GroupViews(run) : null;
  }

  /** The view with this number, if anybody noted it. */
  find(number: number): GroupView | undefined {
    return this.#byNumber.get(number);
  }

  /** What a process did in each view that it was in, in order. */
  staysOf(process: ProcessId): readonly Stay[] {
    return this.#stays.get(process) ?? [];
  }

  /** Whether the group has gone on without this process, to the end. */
  isGone(process: ProcessId): boolean {
    return this.#lastViewOf.get(process) !== this.all.at(-1)!.number;
  }

  /** All this in short.
   *
   * @param ended Whose processes are known to have ended: the others may only have missed them. */
  changes(ended: ReadonlySet<ProcessId>): ViewChanges {
    const departures = this.all.flatMap(({ left, number }) =>
      [...left].map(([process, why]) => {
        const returned = this.#findReturn(process, number);
        const hasEnded = why === "silent" && ended.has(process) && returned !== process;
        return { process, why: hasEnded ? "ended" as const : why, view: number, returned };
      })
    );
    let longestStandstillMs: Millis | null = null;
    let longestWaitMs: Millis | null = null;
    for (const [process, stays] of this.#stays) {
      const waits = waitsFor(this.#journals.get(process)!);
      for (const [i, { number, isFollowing }] of stays.entries()) {
        if (!isFollowing) continue;
        const { since, at } = this.find(number)!.records.get(process)!;
        longestStandstillMs = Math.max(longestStandstillMs ?? 0, at - since);
        longestWaitMs = Math.max(longestWaitMs ?? 0, waits[i]!.longestMs);
      }
    }
    return { count: this.all.length, departures, longestStandstillMs, longestWaitMs };
  }

  /** The number under which a process was in the group again, from this view on. */
  #findReturn(process: ProcessId, number: number): ProcessId | null {
    const numbers = [process];
    // Whoever was started again may have been killed before it was let in, and started once more.
    for (const [successor, old] of this.#returns ?? []) {
      if (numbers.includes(old)) numbers.push(successor);
    }
    return numbers.find((p) => (this.#lastViewOf.get(p) ?? 0) >= number) ?? null;
  }

  #staysOf(process: ProcessId, records: readonly ViewRecord[], end: number): Stay[] {
    const follows = records.map(({ number, restored }, i) =>
      number === records[i - 1]?.number! + 1 && restored === 0 &&
      !this.find(number)!.left.has(process)
    );
    return records.map(({ number, after }, i) => {
      const next = records[i + 1];
      const isFollowed = follows[i + 1] ?? false;
      return {
        number,
        from: after,
        to: next === undefined ? Math.max(after, end) : next.after - next.restored,
        isFollowing: follows[i]!,
        isFollowed,
        isLeftBehind: !isFollowed && number < this.all.at(-1)!.number,
      };
    });
  }
}

/** Where the last view of a journal that lacks its end is over. A process may have been killed between
 * writing what it was given, which has no time, and the view that this belongs to. */
function endOfLastView(journal: Journal): number {
  let end = journal.length;
  while (end > 0 && journal.kindAt(end - 1) === "deliver" && Number.isNaN(journal.atAt(end - 1))) {
    end--;
  }
  return end;
}

/** Whether the members of a group of this many processes changed, or were never all of them. */
export function haveChanged(journals: Iterable<Journal>, processes: number): boolean {
  return [...journals].some(({ views }) =>
    views.length > 1 || (views.length === 1 && views[0]!.members.length !== processes)
  );
}

/** Puts together what the members of a view noted. */
function join(number: number, records: ReadonlyMap<ProcessId, ViewRecord>): GroupView {
  const left = new Map<ProcessId, Departure>();
  for (const { process, why } of [...records.values()].flatMap((record) => record.left)) {
    // Not everybody has heard how it went: silence is the least that is known.
    if (why !== "silent" || !left.has(process)) left.set(process, why);
  }
  const [first] = records.values();
  return { number, records, members: first!.members.toSorted((a, b) => a - b), left };
}
