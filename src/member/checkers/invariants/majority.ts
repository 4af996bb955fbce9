/** Checks that each proposed or decided view has most voters, and changes at most one of them. */

import type { DurableView } from "../../history/durable_steps.ts";
import type { Fault, Invariant } from "./invariant.ts";
import type { Configuration, ObservedCluster, Sync } from "./observed_cluster.ts";
import { listParticipants } from "./observed_disk.ts";

export class MajorityChecker implements Invariant {
  readonly property = "quorum";
  readonly #cluster: ObservedCluster;

  constructor(cluster: ObservedCluster) {
    this.#cluster = cluster;
  }

  checkSync({ after: { state: { view } }, isFounding, ended, proposal }: Sync): Fault {
    if (isFounding && view!.members.length > 0) return "created a first view that has members";
    if (ended !== null) return this.#checkSuccessor("decided", ended.view, view!);
    return proposal && this.#checkSuccessor("proposed", view!, proposal.successor);
  }

  #checkSuccessor(verb: string, view: DurableView, next: Configuration): Fault {
    const voters = next.roster.filter(({ diskId }) => diskId !== null).map(({ name }) => name);
    const members = next.members.map(({ name }) => name);
    const participants = listParticipants(next).map(({ name }) => name);
    const what = `${verb} view ${view.number + 1} with the members {${members.join(", ")}} ` +
      `of {${voters.join(", ")}}`;
    const stranger = participants.find((name, i) =>
      !voters.includes(name) || participants.indexOf(name) < i
    );
    if (stranger !== undefined) return `${what}, in which ${stranger} has no vote of its own`;
    if (2 * members.length <= voters.length) return `${what}, which are no majority`;
    const changes = this.#cluster.listRosterChanges(view.roster, next);
    return changes.length > 1 ? `${what}, which changes ${changes.join(" and ")} at once` : null;
  }
}
