/**
 * Checks views: a group's members agree on the membership, and on the messages delivered before
 * each change.
 *
 * - **Self-inclusion**: a process that installs a view is a member of it.
 * - **Monotonicity**: a process installs views in increasing order.
 * - **Primary component**: two views with the same number have the same members. A majority of each
 *   view continues to the next one; of two members, one may continue alone if the other has
 *   crashed.
 * - **Virtual synchrony**: all processes that continue from one view to the next have delivered the
 *   same messages in the first, and a joiner receives exactly those. In a total order, an excluded
 *   process has delivered a prefix of them.
 *
 * Birman and Joseph 1987; Chockler, Keidar and Vitenberg 2001, section 3.
 */

import type { ProcessId } from "../../base/process.ts";
import type { GroupView, GroupViews } from "../history/group_views.ts";
import type { MessageIndex } from "../history/message_index.ts";
import { holds, inconclusive, type Verdict, violatedBy } from "./verdict.ts";
import { checkVirtualSynchrony } from "./virtual_synchrony.ts";

/** Takes O(D) time for D deliveries. The property holds if the membership never changed. */
export function checkViews(index: MessageIndex): Verdict {
  if (index.logs.length === 0) return inconclusive("views", "there is no log");
  const { views } = index;
  if (views === null) return holds("views");
  return findNonMember(views) ?? findNonMonotonic(index) ?? findConflictingViews(views) ??
    findMinorityView(views) ??
    checkVirtualSynchrony(index, views) ?? holds("views");
}

/** Finds a process that installed a view without being a member of it. */
function findNonMember({ sortedViews }: GroupViews): Verdict | null {
  for (const { number, records } of sortedViews) {
    for (const [process, { members }] of records) {
      if (members.includes(process)) continue;
      return violatedBy(
        "views",
        `process ${process} installed view ${number} without being a member of it`,
        [
          process,
        ],
      );
    }
  }
  return null;
}

/** Finds a process that installed views out of order. */
function findNonMonotonic({ run }: MessageIndex): Verdict | null {
  for (const [process, { views }] of run.journals) {
    for (let i = 1; i < views.length; i++) {
      const previousNumber = views[i - 1]!.number;
      const nextNumber = views[i]!.number;
      if (nextNumber > previousNumber) continue;
      const description =
        `process ${process} installed view ${nextNumber} after view ${previousNumber}`;
      return violatedBy("views", description, [process]);
    }
  }
  return null;
}

/** Finds two different views with the same number. */
function findConflictingViews({ sortedViews }: GroupViews): Verdict | null {
  for (const { number, members, records } of sortedViews) {
    const [firstProcess] = records.keys();
    for (const [process, record] of records) {
      const recordedMembers = record.members.toSorted((a, b) => a - b);
      if (recordedMembers.join() === members.join()) continue;
      const description =
        `process ${firstProcess} was in view ${number} with the members ${
          formatProcesses(members)
        }, ` +
        `process ${process} in another view ${number} with the members ${
          formatProcesses(recordedMembers)
        }`;
      return violatedBy("views", description, [firstProcess!, process]);
    }
  }
  return null;
}

/** Finds a view that contains no majority of the previous view's members. */
function findMinorityView(views: GroupViews): Verdict | null {
  for (const view of views.sortedViews) {
    const previousView = views.find(view.number - 1);
    if (previousView === undefined) continue;
    const size = previousView.members.length;
    const members = new Set(view.members);
    const survivors = previousView.members.filter((p) => members.has(p) && !view.departures.has(p));
    if (2 * survivors.length > size || !areDeparturesKnown(view, survivors)) continue;
    const timedOutMembers = previousView.members.filter((p) => view.departures.get(p) === "silent");
    if (size === 2 && survivors.length === 1 && timedOutMembers.length === 0) continue;
    const description =
      `only ${survivors.length} of the ${size} members of view ${previousView.number} ` +
      `followed to view ${view.number}: process ${survivors.join(", process ")}`;
    return violatedBy("views", description, survivors);
  }
  return null;
}

/**
 * Returns whether the departures are known for certain: all survivors recorded the view, and no
 * member left gracefully, since a leaving member also votes.
 */
function areDeparturesKnown(
  { records, departures }: GroupView,
  survivors: readonly ProcessId[],
): boolean {
  return survivors.length > 0 && survivors.every((p) => records.has(p)) &&
    departures.values().every((reason) => reason !== "left");
}

function formatProcesses(processes: readonly ProcessId[]): string {
  return processes.join(", ");
}
