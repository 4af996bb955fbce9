/**
 * The views of a run's group, put together from the journals of its members.
 *
 * @module
 */

import { DELIVER, type Departure, type Journal, type ViewRecord } from "../core/history/journal.ts";
import type { Run } from "../core/history/run.ts";
import { waitsFor } from "../core/history/view_waits.ts";
import type { ProcessId } from "../core/protocol/process.ts";
import type { LinearOrder } from "./linear_order.ts";
import type { ReportedView, ViewStart } from "./report_data.ts";

/** Puts the views together, in order; null if the members never changed. */
export function reportedViews({ journals }: Run, order: LinearOrder): ReportedView[] | null {
  const records = [...journals.values()].flatMap(({ views }) => views);
  // If members disagree on a view, which is a defect, each version is there.
  const versions = [...Map.groupBy(records, nameOf).values()]
    .sort(([one], [other]) => one!.number - other!.number);
  if (versions.length < 2) return null;
  const starts = [...journals.values()].sort((one, other) => one.process - other.process)
    .flatMap((journal) => viewStarts(journal, order));
  const startsOf = Map.groupBy(starts, ({ record }) => nameOf(record));
  let before = new Set(versions[0]![0]!.members);
  const first = versions[0]![0]!.number;
  return versions.map((version) => {
    const { number } = version[0]!;
    const members = inOrder(version[0]!.members);
    const left = departuresOf(version);
    const gone = new Set(left.map(({ process }) => process));
    const came = members.filter((process) => !before.has(process) || gone.has(process));
    before = new Set(members);
    return {
      number,
      members,
      came,
      left,
      starts: startsOf.get(nameOf(version[0]!))!.map(({ start, follows }) => {
        const isNew = came.includes(start.process) || (!follows && number > first);
        return { ...start, isNew, since: isNew ? start.at : start.since };
      }),
    };
  });
}

function nameOf({ number, members }: ViewRecord): string {
  return `${number}: ${inOrder(members).join()}`;
}

function inOrder(processes: readonly ProcessId[]): ProcessId[] {
  return processes.toSorted((one, other) => one - other);
}

/** Who left, as far as anybody noted. Not everybody has heard how somebody went: silence is the least
 * that is known. */
function departuresOf(version: readonly ViewRecord[]): ViewRecord["left"] {
  const left = new Map<ProcessId, Departure>();
  for (const { process, why } of version.flatMap((record) => record.left)) {
    if (why !== "silent" || !left.has(process)) left.set(process, why);
  }
  return inOrder([...left.keys()]).map((process) => ({ process, why: left.get(process)! }));
}

/** How a view began at a process. */
interface ProcessStart {
  readonly record: ViewRecord;
  readonly start: Omit<ViewStart, "isNew">;
  /** Whether the process had begun the view before, too. */
  readonly follows: boolean;
}

/** How each view of a process began there. */
function viewStarts(
  journal: Journal,
  order: LinearOrder,
): ProcessStart[] {
  const { process, views } = journal;
  const startAt = order.startAt ?? 0;
  const waits = waitsFor(journal);
  const { kind } = journal.columns();
let counted = 0;
let delivered = 0;
  return views.map((record, i) => {
    for (; counted < Math.min(record.after, kind.length); counted++) {
      if (kind[counted] === DELIVER) delivered++;
    }
    const place = order.placeOf(process, record.after);
    return {
      record,
      follows: views[i - 1]?.number === record.number - 1,
      start: {
        process,
        at: record.at - startAt,
        since: record.since - startAt,
        place: place < 0 ? order.length : place,
        delivered,
        // Of a run in progress, not all events may be known.
        restored: Math.max(0, Math.min(kind.length, record.after) - record.after + record.restored),
        ...waits[i]!,
      },
    };
  });
}
