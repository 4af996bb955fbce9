/**
 * Checks the invariants of Paxos (Lamport 2001, "Paxos Made Simple", section 2), with disks as the
 * acceptors:
 *
 * - A disk takes back no promise, acceptance or view, and votes in no ballot below its promise (P1a).
 * - A promise reports the disk's latest acceptance, and a ballot has one process and one value.
 * - A coordinator proposes once it has received a quorum of promises, and repeats the highest
 *   proposal among them (P2c), unless its own process has chosen that one freely.
 * - The first disk to store a view has received a quorum of acceptances for it, and all others store
 *   the same view.
 */

import type {
  DiskImage,
  DurableMessage,
  DurableSuccessor,
  DurableView,
  PaxosBody,
} from "../../history/durable_steps.ts";
import type { Fault, Invariant } from "./invariant.ts";
import { describeVoter, type ObservedCluster, type Sync } from "./observed_cluster.ts";
import { type ObservedProcess, storedViewOf } from "./observed_disk.ts";
import { describeVoters, type ObservedView, type Proposal } from "./observed_view.ts";

export class OneSuccessorChecker implements Invariant {
  readonly property = "paxos";
  readonly #cluster: ObservedCluster;
  /** The proposals that didn't have to repeat an earlier one. */
  readonly #freeProposals = new Set<Proposal>();
  /** By group ID, view and ballot. */
  readonly #coordinators = new Map<string, ObservedProcess>();

  constructor(cluster: ObservedCluster) {
    this.#cluster = cluster;
  }

  checkSync(sync: Sync): Fault {
    const { before, after: { state }, log, isFounding, ended, proposal } = sync;
    if (isFounding || state === before.state) return null;
    const regression = findRegression(sync);
    if (regression !== null || state.view === null) return regression;
    if (ended !== null) return this.#checkDecision(sync, ended);
    const observed = log!.views.get(state.view.number)!;
    if (state.view !== before.state?.view && !this.#isSameView(observed.view, state.view)) {
      return `stored another view ${state.view.number} than an earlier disk`;
    }
    if (proposal !== null) return this.#checkProposal(observed, proposal);
    const { accepted } = state.vote;
    if (accepted === null || accepted === before.state?.vote.accepted) return null;
    // A disk that has forgotten its ballot may use it again.
    if (log!.hasRollback || this.#hasValue(observed, accepted.ballot, accepted.successor)) {
      return null;
    }
    return `accepted a second value in ballot ${accepted.ballot} of view ${state.view.number}`;
  }

  checkSent(process: ObservedProcess, message: DurableMessage): Fault {
    const { disk } = process;
    if (message.type !== "paxos" || message.body.type === "outbid") return null;
    const { view, body } = message;
    if (body.type === "decided") {
      const next = this.#cluster.findView(disk, view + 1)?.view;
      if (next !== undefined && this.#isViewOf(body.successor as DurableSuccessor, next)) {
        return null;
      }
      return `announced another view ${view + 1} than it has stored`;
    }
    const fault = this.#checkVote(disk.image, view, body) ??
      (body.type === "freeze" ? this.#checkCoordinator(process, view, body.ballot) : null);
    return fault && `sent ${body.type} for ballot ${body.ballot} of view ${view} ${fault}`;
  }

  #checkCoordinator(process: ObservedProcess, view: number, ballot: number): Fault {
    const { disk } = process;
    const key = `${disk.image.state!.groupId} ${view} ${ballot}`;
    const coordinator = this.#coordinators.getOrInsert(key, process);
    if (coordinator === process || this.#cluster.logOf(disk)!.hasRollback) return null;
    return `although ${coordinator.label} has used that ballot`;
  }

  #checkVote(image: DiskImage, view: number, body: Exclude<PaxosBody, { type: "decided" }>): Fault {
    if (view !== storedViewOf(image)) return `after storing view ${storedViewOf(image)}`;
    const { promisedBallot, accepted } = image.state!.vote;
    if (body.ballot < promisedBallot) return `after promising ballot ${promisedBallot}`;
    if (accepted === null || (body.type !== "frozen" && body.type !== "propose")) return null;
    const sent = body.type === "frozen" ? body.accepted : body;
    const isSame = sent?.ballot === accepted.ballot &&
      this.#isSameSuccessor(accepted.successor, sent.successor as DurableSuccessor);
    return isSame ? null : `without the value that it has accepted in ballot ${accepted.ballot}`;
  }

  /** The coordinator may ignore some promises, so any quorum among them can justify its value. */
  #checkProposal(observed: ObservedView, proposal: Proposal): Fault {
    const { ballot, successor, proposer, promises } = proposal;
    const what = `proposed in ballot ${ballot} of view ${observed.view.number}`;
    if (!observed.isQuorum(promises)) {
      return `${what} with only the promises of ${describeVoters(promises)}`;
    }
    const highestBallots = promises.map(({ acceptedBallot }) => acceptedBallot).filter((highest) =>
      observed.isQuorum(promises.filter(({ acceptedBallot }) => acceptedBallot <= highest))
    );
    const allowsAnyValue = (highest: number) => {
      const earlier = observed.proposals.get(highest);
      return highest === 0 || (earlier?.proposer === proposer && this.#freeProposals.has(earlier));
    };
    if (highestBallots.some(allowsAnyValue)) {
      this.#freeProposals.add(proposal);
      return null;
    }
    if (highestBallots.some((highest) => this.#hasValue(observed, highest, successor))) return null;
    if (this.#cluster.logOf(proposer.disk)!.hasRollback) return null; // A ballot may have two values.
    return `${what}, and ignored the proposal of ballot ${Math.max(...highestBallots)}`;
  }

  #checkDecision({ disk, before, after }: Sync, ended: ObservedView): Fault {
    const view = after.state.view!;
    const what = `was the first to store view ${view.number}`;
    if (view.number !== ended.view.number + 1 || storedViewOf(before) !== ended.view.number) {
      return `${what}, without having stored the view before it`;
    }
    const self = describeVoter({ isCopy: disk.isCopy, image: before });
    if (ended.isQuorum([self])) return null; // The only voter decides without a message.
    const { accepted } = before.state!.vote;
    if (accepted === null || !this.#isViewOf(accepted.successor, view)) {
      return `${what}, which isn't the proposal that it has accepted`;
    }
    const acceptances = [self, ...ended.repliesTo(disk, accepted.ballot).acceptances];
    if (ended.isQuorum(acceptances)) return null;
    return `${what}, with only the acceptances of ${describeVoters(acceptances)}`;
  }

  #hasValue(observed: ObservedView, ballot: number, successor: DurableSuccessor): boolean {
    const proposal = observed.proposals.get(ballot);
    return proposal !== undefined && this.#isSameSuccessor(proposal.successor, successor);
  }

  #isSameSuccessor(a: DurableSuccessor, b: DurableSuccessor): boolean {
    return a === b || (a.cut[0] === b.cut[0] && this.#cluster.isSameConfiguration(a, b));
  }

  #isViewOf(successor: DurableSuccessor, view: DurableView): boolean {
    return successor.cut[0] === view.baseIndex &&
      this.#cluster.isSameConfiguration(successor, view);
  }

  #isSameView(a: DurableView, b: DurableView): boolean {
    return a.baseIndex === b.baseIndex && this.#cluster.isSameConfiguration(a, b);
  }
}

/** A disk's vote starts again with each view, and with a new disk ID. */
function findRegression({ before, after }: Sync): Fault {
  const view = storedViewOf(before);
  if (storedViewOf(after) < view) return `went back from view ${view} to ${storedViewOf(after)}`;
  if (storedViewOf(after) > view || after.state.diskId !== before.state?.diskId) return null;
  const { promisedBallot, accepted } = before.state.vote;
  const { vote } = after.state;
  if (vote.promisedBallot < promisedBallot) {
    return `took back its promise of ballot ${promisedBallot} in view ${view}`;
  }
  if (vote.accepted?.ballot === accepted?.ballot) return null;
  // A copy may have forgotten its acceptance anyway.
  if (after.state.isUnconfirmedCopy && !before.state.isUnconfirmedCopy) return null;
  if (vote.accepted === null || vote.accepted.ballot < (accepted?.ballot ?? 0)) {
    return `took back its acceptance of ballot ${accepted!.ballot} in view ${view}`;
  }
  if (vote.accepted.ballot >= promisedBallot) return null;
  return `accepted ballot ${vote.accepted.ballot} in view ${view} after promising ballot ${promisedBallot}`;
}
