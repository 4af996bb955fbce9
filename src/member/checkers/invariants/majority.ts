/**
 * Checks that each proposed or decided view has most voters and changes at most one of them, and
 * that all voters of a new group have agreed to start it.
 */

import type { DurableMessage, DurableView, MemberState } from "../../history/durable_steps.ts";
import type { Fault, Invariant } from "./invariant.ts";
import type { Configuration, ObservedCluster, Sync } from "./observed_cluster.ts";
import { listParticipants, type ObservedProcess } from "./observed_disk.ts";

export class MajorityChecker implements Invariant {
  readonly property = "quorum";
  readonly #cluster: ObservedCluster;
  /** The IDs of the disks that have agreed to start a group. */
  readonly #agreedIds = new Set<string>();

  constructor(cluster: ObservedCluster) {
    this.#cluster = cluster;
  }

  checkSync({ after: { state }, isFounding, ended, proposal }: Sync): Fault {
    const { view } = state;
    if (isFounding) return this.#checkFirstView(state, view!);
    if (ended !== null) return this.#checkSuccessor("decided", ended.view, view!);
    return proposal && this.#checkSuccessor("proposed", view!, proposal.successor);
  }

  checkSent(_: ObservedProcess, message: DurableMessage): Fault {
    if (message.type === "heartbeat" && message.status.phase === "bootstrapping") {
      this.#agreedIds.add(message.status.diskId);
    }
    return null;
  }

  #checkFirstView(founder: MemberState, { members, roster }: DurableView): Fault {
    if (members.length > 0) return "created a first view that has members";
    const dissenter = roster.find(({ diskId }) =>
      diskId !== null && diskId !== founder.diskId && !this.#agreedIds.has(diskId)
    );
    return dissenter ? `started a group before ${dissenter.name} agreed` : null;
  }

  #checkSuccessor(verb: string, view: DurableView, next: Configuration): Fault {
    const voters = next.roster.filter(({ diskId }) => diskId !== null).map(({ name }) => name);
    const members = next.members.map(({ name }) => name);
    const participants = listParticipants(next).map(({ name }) => name);
    const what = `${verb} view ${view.number + 1} with the members {${members.join(", ")}} ` +
      `of {${voters.join(", ")}}`;
    const outsider = participants.find((name, i) =>
      !voters.includes(name) || participants.indexOf(name) < i
    );
    if (outsider !== undefined) return `${what}, in which ${outsider} has no vote of its own`;
    if (2 * members.length <= voters.length) return `${what}, which are no majority`;
    const changes = this.#cluster.listRosterChanges(view.roster, next);
    return changes.length > 1 ? `${what}, which changes ${changes.join(" and ")} at once` : null;
  }
}
