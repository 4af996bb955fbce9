/**
 * Views: a group's members agree on who they are, and on what was delivered before each change.
 *
 * - **Self-inclusion**: who begins a view is in it. **Monotony**: its number is higher than that of
 *   the last one.
 * - **One chain**: two views with the same number have the same members. Most members of a view go on
 *   to the next one together; of two, one may go on alone if the other has ended.
 * - **Virtual synchrony**: whoever follows from one view to the next has delivered the same in the
 *   first as all others who do, and whoever comes is given the same as they have. In a total order,
 *   those who are left behind have delivered a beginning of it.
 *
 * Birman and Joseph 1987; Chockler, Keidar and Vitenberg 2001, section 3.
 *
 * @module
 */

import type { ProcessId } from "../../core/protocol/process.ts";
import type { GroupView, GroupViews } from "../history/group_views.ts";
import type { MessageIndex } from "../history/message_index.ts";
import { holds, inconclusive, type Verdict, violatedBy } from "./verdict.ts";
import { findUnsynchronized } from "./virtual_synchrony.ts";

/** Judges views, in time O(D) for D deliveries. They hold if the members never changed. */
export function checkViews(index: MessageIndex): Verdict {
  if (index.logs.length === 0) return inconclusive("views", "there is no log");
  const { views } = index;
  if (views === null) return holds("views");
  return findStranger(views) ?? findBackwards(index) ?? findSplit(views) ?? findMinority(views) ??
    findUnsynchronized(index, views) ?? holds("views");
}

/** Finds a process that began a view without being in it. */
function findStranger({ all }: GroupViews): Verdict | null {
  for (const { number, records } of all) {
    for (const [process, { members }] of records) {
      if (members.includes(process)) continue;
      return violatedBy("views", `process ${process} began view ${number} and isn't in it`, [
        process,
      ]);
    }
  }
  return null;
}

/** Finds a process that began views in another order than that of their numbers. */
function findBackwards({ run }: MessageIndex): Verdict | null {
  for (const [process, { views }] of run.journals) {
    for (let i = 1; i < views.length; i++) {
      const last = views[i - 1]!.number;
      const next = views[i]!.number;
      if (next > last) continue;
      const sentence = `process ${process} began view ${next} after view ${last}`;
      return violatedBy("views", sentence, [process]);
    }
  }
  return null;
}

/** Finds two views with the same number. */
function findSplit({ all }: GroupViews): Verdict | null {
  for (const { number, members, records } of all) {
    const [first] = records.keys();
    for (const [process, record] of records) {
      const others = record.members.toSorted((a, b) => a - b);
      if (others.join() === members.join()) continue;
      const sentence =
        `process ${first} was in view ${number} with the members ${list(members)}, ` +
        `process ${process} in another view ${number} with the members ${list(others)}`;
      return violatedBy("views", sentence, [first!, process]);
    }
  }
  return null;
}

/** Finds a view that too few members of the one before had to agree on. */
function findMinority(views: GroupViews): Verdict | null {
  for (const view of views.all) {
    const before = views.find(view.number - 1);
    if (before === undefined) continue;
    const size = before.members.length;
    const members = new Set(view.members);
    const staying = before.members.filter((p) => members.has(p) && !view.left.has(p));
    if (2 * staying.length > size || !isTold(view, staying)) continue;
    const silent = before.members.filter((p) => view.left.get(p) === "silent");
    if (size === 2 && staying.length === 1 && silent.length === 0) continue;
    const sentence = `only ${staying.length} of the ${size} members of view ${before.number} ` +
      `followed to view ${view.number}: process ${staying.join(", process ")}`;
    return violatedBy("views", sentence, staying);
  }
  return null;
}

/** Whether it is known for certain how the others went: whoever ended the last view told it, and
 * nobody said goodbye, since those who do have a say in what follows. */
function isTold({ records, left }: GroupView, staying: readonly ProcessId[]): boolean {
  return staying.length > 0 && staying.every((p) => records.has(p)) &&
    left.values().every((why) => why !== "left");
}

function list(processes: readonly ProcessId[]): string {
  return processes.join(", ");
}
