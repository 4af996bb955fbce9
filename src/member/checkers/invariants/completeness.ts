/**
 * Checks that no cut is below a committed entry, that a disk has the log up to the cut that it
 * accepts or stores, and that it gives up an entry only for a snapshot or a decided cut.
 */

import type { DurableMessage } from "../../history/durable_steps.ts";
import type { Fault, Invariant } from "./invariant.ts";
import type { ObservedCluster, Sync } from "./observed_cluster.ts";
import { firstWrittenIndex, type ObservedProcess, viewOfEntry } from "./observed_disk.ts";
import type { ObservedLog } from "./observed_log.ts";
import { describeVoters, type Proposal } from "./observed_view.ts";

export class CompletenessChecker implements Invariant {
  readonly property = "log-completeness";
  readonly #cluster: ObservedCluster;

  constructor(cluster: ObservedCluster) {
    this.#cluster = cluster;
  }

  checkSync(sync: Sync): Fault {
    if (sync.isFounding) return checkExtent(sync);
    return checkExtent(sync) ?? checkNewCut(sync) ?? checkDiscarded(sync);
  }

  checkSent({ disk }: ObservedProcess, message: DurableMessage): Fault {
    if (message.type !== "paxos" || message.body.type !== "frozen") return null;
    const observed = this.#cluster.findView(disk, message.view)!;
    const index = observed.acknowledgedIndices.get(disk) ?? observed.view.baseIndex;
    const reported = message.body.held[0]!;
    if (reported >= index) return null;
    return `promised with ${reported} entries in view ${message.view}, but must report ${index}`;
  }
}

/** The snapshot and the log must reach from the first entry to each cut, without a gap. */
function checkExtent({ before, after: { state, firstIndex, lastIndex } }: Sync): Fault {
  const { snapshot, view, vote: { accepted } } = state;
  const snapshotIndex = snapshot?.index ?? 0;
  if (firstIndex > snapshotIndex + 1 || lastIndex < snapshotIndex) {
    return `has a snapshot of ${snapshotIndex} entries, and a log from ${firstIndex} to ${lastIndex}`;
  }
  if (view !== null && lastIndex < view.baseIndex) {
    return `has stored view ${view.number}, whose cut is ${view.baseIndex}, with ${lastIndex} entries`;
  }
  if (accepted === null || accepted.ballot === before.state?.vote.accepted?.ballot) return null;
  const cut = accepted.successor.cut[0]!;
  return lastIndex < cut ? `accepted the cut ${cut} with ${lastIndex} entries` : null;
}

function checkNewCut({ after: { state: { view } }, log, ended, proposal }: Sync): Fault {
  if (ended !== null) {
    const minIndex = Math.max(log!.committedIndex, ended.view.baseIndex);
    if (view!.baseIndex >= minIndex) return null;
    return `decided the cut ${view!.baseIndex} for view ${
      view!.number
    }, but ${minIndex} entries are final`;
  }
  return proposal && checkProposedCut(log!, view!.number, proposal);
}

function checkProposedCut(
  log: ObservedLog,
  view: number,
  { successor, promises }: Proposal,
): Fault {
  const observed = log.views.get(view)!;
  const cut = successor.cut[0]!;
  const what = `proposed the cut ${cut} for view ${view + 1}`;
  // Once the view has a successor, a late proposal is void, and the group has committed more.
  const isBinding = observed === log.latest && !log.hasRollback;
  if (isBinding && cut < log.committedIndex) {
    return `${what}, but all members have synced ${log.committedIndex} entries`;
  }
  const isRepeated = promises.some(({ acceptedBallot }) =>
    acceptedBallot > 0 &&
    (log.hasRollback || observed.proposals.get(acceptedBallot)?.successor.cut[0] === cut)
  );
  const covered = promises.filter(({ lastIndex }) => lastIndex <= cut);
  if (isRepeated || observed.isQuorum(covered)) return null;
  const longer = promises.filter(({ lastIndex }) => lastIndex > cut);
  return `${what}, but needs the promise of ${describeVoters(longer)}, with a longer log`;
}

/** An acknowledgement or a vote may depend on any synced entry, until a decided cut excludes it. */
function checkDiscarded({ before, after, log }: Sync): Fault {
  for (let index = firstWrittenIndex(after); index <= before.lastIndex; index++) {
    const view = viewOfEntry(before, index);
    if (index <= after.lastIndex && viewOfEntry(after, index) === view) continue;
    const cut = log?.views.get(view + 1)?.view.baseIndex ?? Infinity;
    if (index > cut) return null; // So are all later entries.
    return `discarded entry ${index} of view ${view}, which no decided cut excludes`;
  }
  return null;
}
