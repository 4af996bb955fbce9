/**
 * Checks that each log is the group's history up to the cut of some view, followed by a prefix of
 * that view's order, and that a log with entries of a later view neither votes nor is served.
 *
 * As in Raft, it is enough to check each new entry and the view of the one before it.
 */

import type { DiskImage, DurableMessage } from "../../history/durable_steps.ts";
import type { Fault, Invariant } from "./invariant.ts";
import type { Sync } from "./observed_cluster.ts";
import {
  firstWrittenIndex,
  isAheadOfView,
  type ObservedProcess,
  type StoredImage,
  storedViewOf,
  viewOfEntry,
} from "./observed_disk.ts";
import type { ObservedLog } from "./observed_log.ts";

export class LogMatchingChecker implements Invariant {
  readonly property = "log-matching";

  checkSync({ before, after, log, isFounding }: Sync): Fault {
    if (isFounding) return null;
    if (log === null) return after.lastIndex > 0 ? "has entries, but no group" : null;
    const fault = checkWritten(after, log);
    if (fault !== null || (after.state === before.state && after.lastIndex >= before.lastIndex)) {
      return fault;
    }
    return checkViewStarts(after, log) ?? checkCut(after, log) ?? checkSnapshot(after, log);
  }

  checkSent({ disk: { image } }: ObservedProcess, message: DurableMessage): Fault {
    if (message.type === "heartbeat") {
      const { phase } = message.status;
      if (phase === "copying" || phase === "leaving" || image.state!.view === null) return null;
      return checkInStep(image, `announced that it is ${phase}`);
    }
    if (message.type !== "paxos" || message.body.type === "decided") return null;
    return checkInStep(image, `sent ${message.body.type}`);
  }

  checkServed({ disk: { image } }: ObservedProcess): Fault {
    return checkInStep(image, "served its log");
  }
}

function checkInStep(image: DiskImage, action: string): Fault {
  if (!isAheadOfView(image)) return null;
  return `${action} in view ${storedViewOf(image)}, although it has entries of a later view`;
}

function checkWritten(image: StoredImage, log: ObservedLog): Fault {
  const firstIndex = firstWrittenIndex(image);
  for (const [i, message] of image.written.entries()) {
    const index = firstIndex + i;
    const view = viewOfEntry(image, index);
    const expected = index <= log.firstView.baseIndex
      ? log.finalEntry(index)?.message
      : log.views.get(view)?.messageAt(index);
    if (message === expected) continue;
    const other = expected === undefined ? "nothing" : `m${expected}`;
    return `synced m${message} as entry ${index} of view ${view}, which has ordered ${other} there`;
  }
  return null;
}

/** The entries of each view must directly follow the history up to its cut. */
function checkViewStarts(image: StoredImage, log: ObservedLog): Fault {
  for (const { view, index } of image.state.viewStarts) {
    if (index < image.firstIndex || index <= log.firstView.baseIndex) continue;
    if (index > image.lastIndex) return `lists entry ${index} of view ${view}, but doesn't have it`;
    const cut = log.views.get(view)?.view.baseIndex;
    if (cut === undefined) return `has entries of view ${view}, which no disk has stored`;
    if (index !== cut + 1) return `starts view ${view} at entry ${index}, but its cut is ${cut}`;
    const fault = checkFinalView(image, log, cut);
    if (fault !== null) return fault;
  }
  return null;
}

/** The log must be the history up to the stored view's cut, and have no older entry after it. */
function checkCut(image: StoredImage, log: ObservedLog): Fault {
  const { state: { view }, firstIndex, lastIndex } = image;
  if (view === null || view.baseIndex < firstIndex - 1) return null;
  if (lastIndex > view.baseIndex && viewOfEntry(image, view.baseIndex + 1) < view.number) {
    return `stored view ${view.number}, and kept entries that it cuts off`;
  }
  return checkFinalView(image, log, view.baseIndex);
}

function checkSnapshot(image: StoredImage, log: ObservedLog): Fault {
  const { state: { snapshot }, snapshotMessages, firstIndex } = image;
  // `CommitChecker` reports a snapshot of other entries.
  if (snapshot === null || snapshot.index > log.committedIndex) return null;
  const { index, view } = snapshot;
  const isRight = snapshotMessages === null || (snapshotMessages.length === index &&
    snapshotMessages.every((message, i) => message === log.finalEntry(i + 1)?.message));
  if (!isRight) return `synced a snapshot of entry ${index} that differs from the history`;
  if (view !== viewOfEntry(image, index)) {
    return `has a snapshot of entry ${index} from view ${view}, to which its log doesn't lead`;
  }
  return checkFinalView(image, log, index) ?? checkFinalView(image, log, firstIndex - 1);
}

function checkFinalView(image: StoredImage, log: ObservedLog, index: number): Fault {
  const view = viewOfEntry(image, index);
  const expected = log.finalEntry(index)?.view;
  // The founder may have pruned the views of the older entries.
  if (view === expected || index === 0 || index < log.firstView.baseIndex) return null;
  const other = expected === undefined ? "none" : `that of view ${expected}`;
  return `has entry ${index} of view ${view}, where the history has ${other}`;
}
