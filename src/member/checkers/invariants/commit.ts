/**
 * Checks that an entry is delivered, put into a snapshot or reported as committed only once all
 * members of a view have synced it and that view, before any of them promised.
 */

import type { DurableMessage, LogServed, ProgramStep } from "../../history/durable_steps.ts";
import type { Fault, Invariant } from "./invariant.ts";
import type { ObservedCluster, Sync } from "./observed_cluster.ts";
import type { ObservedDisk, ObservedProcess } from "./observed_disk.ts";

export class CommitChecker implements Invariant {
  readonly property = "commit";
  readonly #cluster: ObservedCluster;

  constructor(cluster: ObservedCluster) {
    this.#cluster = cluster;
  }

  checkSync({ disk, before, after: { state } }: Sync): Fault {
    const { snapshot, progress } = state;
    if (snapshot !== null && snapshot !== before.state?.snapshot) {
      const fault = this.#checkCommitted(disk, "synced a snapshot of", snapshot.index);
      if (fault !== null) return fault;
    }
    if (progress === before.state?.progress) return null;
    for (const { diskId, view, index } of progress) {
      const synced = this.#cluster.findView(disk, view)?.syncedIndices.entries();
      const isTrue = synced?.some(([other, syncedIndex]) =>
        syncedIndex >= index && other.usedIds.has(diskId)
      );
      if (isTrue) continue;
      return `stored that disk ${diskId} has synced entry ${index} in view ${view}, which it hasn't`;
    }
    return null;
  }

  checkSent({ disk }: ObservedProcess, message: DurableMessage): Fault {
    if (message.type !== "heartbeat" || message.status.phase !== "running") return null;
    const { view } = message.status;
    if (this.#cluster.findView(disk, view)?.isRunning) return null;
    return `announced that view ${view} runs before all its members synced it`;
  }

  checkServed({ disk }: ObservedProcess, { committedIndex }: LogServed): Fault {
    return this.#checkCommitted(disk, "reported the commit of", committedIndex);
  }

  checkProgram({ disk, deliveredIndex }: ObservedProcess, step: ProgramStep): Fault {
    if (step.event === "restored") {
      return this.#checkCommitted(disk, "restored a snapshot of", deliveredIndex);
    }
    if (step.event !== "delivered") return null;
    const fault = this.#checkCommitted(disk, "delivered", deliveredIndex);
    const committed = this.#cluster.logOf(disk)?.finalEntry(deliveredIndex)?.message;
    if (fault !== null || step.message === committed) return fault;
    return `delivered m${step.message} as entry ${deliveredIndex}, where the disks have m${committed}`;
  }

  #checkCommitted(disk: ObservedDisk, verb: string, index: number): Fault {
    const committedIndex = this.#cluster.logOf(disk)?.committedIndex ?? 0;
    if (index <= committedIndex) return null;
    return `${verb} entry ${index} before all members of a view synced it`;
  }
}
