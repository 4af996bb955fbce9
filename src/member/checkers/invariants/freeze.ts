/**
 * Checks that only a view's own processes order, acknowledge and confirm reads in it, and only until
 * they promise. A restarted member is another process.
 */

import type {
  DurableMessage,
  DurableView,
  LogServed,
  ProgramStep,
} from "../../history/durable_steps.ts";
import type { Fault, Invariant } from "./invariant.ts";
import type { ObservedCluster, Sync } from "./observed_cluster.ts";
import {
  hasPromised,
  listParticipants,
  type ObservedProcess,
  storedViewOf,
  viewOfEntry,
} from "./observed_disk.ts";
import type { ObservedView } from "./observed_view.ts";

export class FreezeChecker implements Invariant {
  readonly property = "freeze";
  readonly #cluster: ObservedCluster;
  /** The longest log that each view's voters have served, and so may have been copied. */
  readonly #servedIndices = new Map<ObservedView | undefined, number>();

  constructor(cluster: ObservedCluster) {
    this.#cluster = cluster;
  }

  /** A promise is synced with all that was ordered before it. Later entries must be copies. */
  checkSync({ disk, before, after }: Sync): Fault {
    const view = storedViewOf(before);
    const { lastIndex } = after;
    if (!hasPromised(before) || lastIndex <= Math.max(before.lastIndex, after.firstIndex - 1)) {
      return null;
    }
    if (viewOfEntry(after, lastIndex) !== view || storedViewOf(after) !== view) return null;
    const servedIndex = this.#servedIndices.get(this.#cluster.findView(disk, view)) ?? 0;
    return lastIndex > servedIndex
      ? `ordered entry ${lastIndex} in view ${view} after promising`
      : null;
  }

  checkServed({ disk }: ObservedProcess, { view, lastIndex }: LogServed): Fault {
    // A later view's log has entries of this one up to its cut.
    for (const observed of this.#cluster.logOf(disk)?.views.values() ?? []) {
      if (observed.view.number > view) break;
      this.#servedIndices.set(
        observed,
        Math.max(lastIndex, this.#servedIndices.get(observed) ?? 0),
      );
    }
    return null;
  }

  checkSent(process: ObservedProcess, message: DurableMessage): Fault {
    switch (message.type) {
      case "stored":
        return checkActive(process, message.view, `acknowledged entry ${message.index}`);
      case "read-index-reply":
        return checkActive(process, message.view, "confirmed a read");
      case "heartbeat": {
        const { phase, view } = message.status;
        if (phase !== "starting" && phase !== "running") return null;
        return checkActive(process, view, `announced that it is ${phase}`);
      }
      default:
        return null; // Any process may send the other messages.
    }
  }

  checkFrame(process: ObservedProcess): Fault {
    return checkActive(process, storedViewOf(process.disk.image), "multicast");
  }

  checkProgram(process: ObservedProcess, step: ProgramStep): Fault {
    if (step.event !== "readable") return null;
    const view = storedViewOf(process.disk.image);
    return checkActive(process, view, `answered read ${step.count}`, listParticipants);
  }
}

function checkActive(
  { id, disk: { image } }: ObservedProcess,
  number: number,
  action: string,
  listAllowed = (view: DurableView): DurableView["members"] => view.members,
): Fault {
  const view = image.state?.view;
  if (view?.number !== number) return `${action} in view ${number}, which isn't its stored view`;
  if (!listAllowed(view).some((member) => member.id === id)) {
    return `${action} in view ${number}, of which it is no member`;
  }
  return hasPromised(image) ? `${action} in view ${number} after promising` : null;
}
