/**
 * Checks that a disk ID stands for one disk, that only the roster's disks vote or take part in a
 * view, and that a copy says that it is one. `ObservedView.isQuorum` discounts the copies.
 */

import type { DurableMessage, DurableView, MemberState } from "../../history/durable_steps.ts";
import type { Fault, Invariant } from "./invariant.ts";
import type { ObservedCluster, Sync } from "./observed_cluster.ts";
import { listParticipants, type ObservedProcess } from "./observed_disk.ts";

export class DiskIdentityChecker implements Invariant {
  readonly property = "disk-identity";
  readonly #cluster: ObservedCluster;
  readonly #usedIds = new Set<string>();

  constructor(cluster: ObservedCluster) {
    this.#cluster = cluster;
  }

  checkSync(sync: Sync): Fault {
    const { disk, before, after: { state }, isFounding } = sync;
    const isNewId = state.diskId !== before.state?.diskId;
    if (isNewId && this.#usedIds.has(state.diskId)) return "took a disk ID that was used before";
    if (isNewId) this.#usedIds.add(state.diskId);
    if (isFounding) return checkFounding(sync);
    if (before.state?.view && state.groupId !== before.state.groupId) {
      return "left its group, although it had stored a view";
    }
    if (disk.isCopy && !isNewId && !state.isUnconfirmedCopy) {
      if (!this.#cluster.takesPart(disk, state.view)) {
        return "counts its disk as an original, but no view has included it since it was copied";
      }
    }
    const { view } = state;
    if (view === null || view === before.state?.view || isListed(state, view)) return null;
    if (!listParticipants(view).some(({ id }) => id === disk.process!.id)) return null;
    return `takes part in view ${view.number} with a disk that the roster doesn't list`;
  }

  checkSent({ disk }: ObservedProcess, message: DurableMessage): Fault {
    if (message.type === "heartbeat") {
      const isHidden = disk.isCopy && !message.status.isUnconfirmedCopy;
      return isHidden ? "announced its disk as an original, but it is a copy" : null;
    }
    if (message.type !== "paxos" || message.body.type === "decided") return null;
    const { view: number, body: { type }, isUnconfirmedCopy } = message;
    const what = `sent ${type} in view ${number}`;
    if (disk.isCopy && !isUnconfirmedCopy) return `${what} as an original, but its disk is a copy`;
    const view = this.#cluster.findView(disk, number)?.view;
    if (view !== undefined && isListed(disk.image.state!, view)) return null;
    return `${what} with a disk that the roster doesn't list`;
  }
}

/** A bootstrap starts from nothing. Only a recovery or a restore makes a group from a log. */
function checkFounding({ before, after: { state, lastIndex } }: Sync): Fault {
  const { recoveries } = state.view!;
  if (recoveries.length > 0 || (lastIndex === 0 && !before.state?.view)) return null;
  return "started a group with a disk that wasn't empty";
}

function isListed({ name, diskId }: MemberState, { roster }: DurableView): boolean {
  return roster.some((entry) => entry.name === name && entry.diskId === diskId);
}
