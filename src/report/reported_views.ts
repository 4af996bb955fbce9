/** Reconstructs the views of a run's group from the journals of its members. */

import type { ProcessId } from "../base/process.ts";
import { DELIVER, type Departure, type Journal, type ViewRecord } from "../history/journal.ts";
import type { Run } from "../history/run.ts";
import { measureViewWaits } from "../history/view_waits.ts";
import type { LinearOrder } from "./linear_order.ts";
import type { ReportedView, ViewInstallation } from "./report_data.ts";

/** Returns the views in order, or null if the membership never changed. */
export function reconstructViews({ journals }: Run, order: LinearOrder): ReportedView[] | null {
  const records = [...journals.values()].flatMap(({ views }) => views);
  // If members disagree on a view, which is a bug, all versions are listed.
  const versions = [...Map.groupBy(records, viewKey).values()]
    .sort(([a], [b]) => a!.number - b!.number);
  if (versions.length < 2) return null;
  const installations = [...journals.values()].sort((a, b) => a.process - b.process)
    .flatMap((journal) => listInstallations(journal, order));
  const installationsByView = Map.groupBy(installations, ({ record }) => viewKey(record));
  let previousMembers = new Set(versions[0]![0]!.members);
  const firstNumber = versions[0]![0]!.number;
  return versions.map((versionRecords) => {
    const { number } = versionRecords[0]!;
    const members = sortProcesses(versionRecords[0]!.members);
    const left = mergeDepartures(versionRecords);
    const departed = new Set(left.map(({ process }) => process));
    const joined = members.filter((process) =>
      !previousMembers.has(process) || departed.has(process)
    );
    previousMembers = new Set(members);
    return {
      number,
      members,
      joined,
      left,
      installations: installationsByView.get(viewKey(versionRecords[0]!))!.map(
        ({ installation, hasInstalledPrevious }) => {
          const isJoiner = joined.includes(installation.process) ||
            (!hasInstalledPrevious && number > firstNumber);
          return {
            ...installation,
            isJoiner,
            stalledSince: isJoiner ? installation.at : installation.stalledSince,
          };
        },
      ),
    };
  });
}

function viewKey({ number, members }: ViewRecord): string {
  return `${number}: ${sortProcesses(members).join()}`;
}

function sortProcesses(processes: readonly ProcessId[]): ProcessId[] {
  return processes.toSorted((a, b) => a - b);
}

/**
 * Merges the departures that the members recorded. Not every member learns why a process left, so
 * any other reason takes precedence over "silent".
 */
function mergeDepartures(versionRecords: readonly ViewRecord[]): ViewRecord["left"] {
  const left = new Map<ProcessId, Departure>();
  for (const { process, why } of versionRecords.flatMap((record) => record.left)) {
    if (why !== "silent" || !left.has(process)) left.set(process, why);
  }
  return sortProcesses([...left.keys()]).map((process) => ({ process, why: left.get(process)! }));
}

/** The installation of a view at a process. */
interface RecordedInstallation {
  readonly record: ViewRecord;
  readonly installation: Omit<ViewInstallation, "isJoiner">;
  /** Whether the process had also installed the preceding view. */
  readonly hasInstalledPrevious: boolean;
}

/** Returns the view installations of one process. */
function listInstallations(
  journal: Journal,
  order: LinearOrder,
): RecordedInstallation[] {
  const { process, views } = journal;
  const startAt = order.startAt ?? 0;
  const waits = measureViewWaits(journal);
  const { kind } = journal.columns();
  let eventIndex = 0;
  let delivered = 0;
  return views.map((record, i) => {
    for (; eventIndex < Math.min(record.after, kind.length); eventIndex++) {
      if (kind[eventIndex] === DELIVER) delivered++;
    }
    const position = order.positionOf(process, record.after);
    return {
      record,
      hasInstalledPrevious: views[i - 1]?.number === record.number - 1,
      installation: {
        process,
        at: record.at - startAt,
        stalledSince: record.since - startAt,
        position: position < 0 ? order.length : position,
        delivered,
        // In a run in progress, some events may not have been reported yet.
        restored: Math.max(0, Math.min(kind.length, record.after) - record.after + record.restored),
        ...waits[i]!,
      },
    };
  });
}
