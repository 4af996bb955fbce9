/**
 * Checks that a disk ID stands for one disk, that only the roster's disks vote or take part in a
 * view, and that a copy says that it is one, as does an original once its copy has been admitted.
 * `ObservedView.isQuorum` discounts the copies.
 */

import type { DurableMessage, DurableView, MemberState } from "../../history/durable_steps.ts";
import type { Fault, Invariant } from "./invariant.ts";
import type { ObservedCluster, Sync } from "./observed_cluster.ts";
import {
  listParticipants,
  type ObservedDisk,
  type ObservedProcess,
  storedViewOf,
} from "./observed_disk.ts";

/** A view has included a process of this copy. */
interface Admission {
  readonly copy: ObservedDisk;
  readonly groupId: string | null;
  readonly view: number;
}

export class DiskIdentityChecker implements Invariant {
  readonly property = "disk-identity";
  readonly #cluster: ObservedCluster;
  readonly #usedIds = new Set<string>();
  /** By disk ID. */
  readonly #admissions = new Map<string, Admission[]>();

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
    if (view === null || view === before.state?.view) return null;
    if (sync.ended !== null) this.#recordAdmissions(state, view);
    if (isListed(state, view)) return this.#checkOriginal(sync, view);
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

  #recordAdmissions({ groupId }: MemberState, view: DurableView): void {
    for (const { id } of listParticipants(view)) {
      const copy = this.#cluster.findProcess(id)?.disk;
      if (!copy?.isCopy) continue;
      const admission = { copy, groupId, view: view.number };
      this.#admissions.getOrInsert(copy.image.state!.diskId, []).push(admission);
    }
  }

  #checkOriginal({ disk, before, after: { state }, log }: Sync, view: DurableView): Fault {
    if (state.isUnconfirmedCopy || this.#cluster.takesPart(disk, view)) return null;
    if (log!.hasRollback) return null; // A disk may have turned into a copy while it was admitted.
    const missed = this.#admissions.get(state.diskId)?.find((admission) =>
      admission.copy !== disk && admission.groupId === state.groupId &&
      admission.view > storedViewOf(before) && admission.view <= view.number
    );
    if (missed === undefined) return null;
    return `counts its disk as an original, although view ${missed.view} has admitted its copy`;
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
