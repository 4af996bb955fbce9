/** Planted bugs in view-synchronous groups. Each is a small variant of the real protocol. */

import { withOverrides } from "../../simulation/simulator/with_overrides.ts";
import { ViewChange } from "../protocol/views/view_change.ts";
import { DEFAULT_VIEW_FACTORIES, type ViewFactories } from "../protocol/views/view_options.ts";
import { ViewSyncGroup } from "../protocol/views/view_sync_group.ts";
import {
  DoubleFlushGroup,
  makeExcludedDeliveryGroup,
  makeNoFreezeGroup,
  makeNoResendFactory,
  makeStaleReplyViewChange,
  makeStaleStateGroup,
  MixedProposalViewChange,
  NextViewQuorumViewChange,
  NoFlushGroup,
  NoQuorumViewChange,
  OwnProposalViewChange,
  PartialMessageGroup,
  SingleRunGroup,
} from "./buggy_views.ts";
import type { PlantedBug } from "./planted_bug.ts";
import type { MakeGroup } from "./simulated_process.ts";

/**
 * Each entry's comment compares the correct behaviour with the bug. `freeze` is Paxos's prepare
 * message, `frozen` is its promise, and b is a ballot.
 */
export const VIEW_BUGS: readonly PlantedBug[] = [
  {
    // correct: on freeze b: report the messages held, and accept no more in this view
    // bug:     on freeze b: report the messages held
    name: "ack-after-freeze",
    order: "lamport",
    explanation:
      "a member keeps acknowledging after it has reported which messages it has, so an excluded " +
      "member may deliver a message that the others never get",
    caughtBy: "views",
    makeGroup: makeNoFreezeGroup,
  },
  {
    // correct: repeat the accepted proposal with the highest ballot among the replies
    // bug:     make a new proposal
    name: "proposal-ignored",
    order: "lamport",
    explanation:
      "a new coordinator makes a proposal of its own although another one may have been " +
      "decided, so there may be two next views",
    caughtBy: "views",
    makeGroup: withViewParts({ makeViewChange: (...args) => new OwnProposalViewChange(...args) }),
  },
  {
    // correct: repeat an accepted proposal unchanged
    // bug:     repeat its cut, but with other members
    name: "proposals-blended",
    order: "lamport",
    explanation:
      "a new coordinator repeats the cut of an accepted proposal, but with members of its " +
      "own choice, so there may be two next views",
    caughtBy: "views",
    makeGroup: withViewParts({ makeViewChange: (...args) => new MixedProposalViewChange(...args) }),
  },
  {
    // correct: on frozen b: count it if b is the current ballot
    // bug:     on frozen b: count it
    name: "stale-promise",
    order: "lamport",
    explanation:
      "a coordinator counts promises for its earlier ballots, so it may overlook a proposal " +
      "that has been accepted since",
    caughtBy: "paxos",
    makeGroup: withViewParts({
      makeViewChange: (...args) => makeStaleReplyViewChange("frozen", ...args),
    }),
  },
  {
    // correct: on accept b: count it if b is the current ballot
    // bug:     on accept b: count it
    name: "stale-accept",
    order: "lamport",
    explanation:
      "a coordinator counts accepts for its earlier ballots, so it may decide a view that no " +
      "majority has accepted",
    caughtBy: "paxos",
    makeGroup: withViewParts({
      makeViewChange: (...args) => makeStaleReplyViewChange("accept", ...args),
    }),
  },
  {
    // correct: a majority of the view decides
    // bug:     the reachable members decide
    name: "majority-of-answers",
    order: "lamport",
    explanation:
      "the members that can reach each other decide, however few they are, so after a partition " +
      "there are two groups",
    caughtBy: "views",
    makeGroup: withViewParts({ makeViewChange: (...args) => new NoQuorumViewChange(...args) }),
  },
  {
    // correct: one of two members continues alone when the other has provably exited
    // bug:     when the other is silent
    name: "silent-is-dead",
    order: "lamport",
    explanation:
      "a silent member is treated as dead, so when the link between two members breaks, each " +
      "continues alone",
    caughtBy: "views",
    makeGroup: withViewParts({
      makeViewChange: (view, self, context, absences) => {
        const isDead = (p: number) => absences.isUnreachable(p);
        return new ViewChange(view, self, context, withOverrides(absences, { isDead }));
      },
    }),
  },
  {
    // correct: a refused connection is a suspicion, which only speeds up a majority's decision
    // bug:     it is proof of an exit
    name: "refusal-is-proof",
    order: "lamport",
    explanation:
      "a refused connection is treated as proof of death, so when a firewall rejects two " +
      "members' connections to each other, each continues alone",
    caughtBy: "views",
    makeGroup: (...args) => {
      const group = new ViewSyncGroup(...args);
      return withOverrides(group, { suspect: (member) => group.markDead(member) });
    },
  },
  {
    // correct: a proposal is decided when a majority of the old view has accepted it
    // bug:     when a majority of the next view has
    name: "majority-of-next-view",
    order: "lamport",
    explanation:
      "the members of the next view decide on it alone, so after a partition each side continues " +
      "with its own view",
    caughtBy: "views",
    makeGroup: withViewParts({
      makeViewChange: (...args) => new NextViewQuorumViewChange(...args),
    }),
  },
  {
    // correct: the cut is the minimum that the surviving members hold
    // bug:     the maximum
    name: "cut-not-held",
    order: "lamport",
    explanation:
      "messages that only one member has count as part of the old view, but are never sent to " +
      "the others, which wait for them forever",
    caughtBy: "liveness",
    makeGroup: withViewParts({
      planSuccessor: (view, promises, leavers, joiners) =>
        DEFAULT_VIEW_FACTORIES.planSuccessor(view, promises, leavers, joiners, Math.max),
    }),
  },
  {
    // correct: flush the old view, then install the next one
    // bug:     install the next view
    name: "cut-not-delivered",
    order: "lamport",
    explanation:
      "a member installs the next view without flushing the old one, so it never delivers " +
      "messages that others have delivered",
    caughtBy: "views",
    makeGroup: withViewParts({ makeProcess: (...args) => new NoFlushGroup(...args) }),
  },
  {
    // correct: a sender resends its messages that the old view didn't deliver
    // bug:     the sender waits for them
    name: "rest-forgotten",
    order: "lamport",
    explanation:
      "messages that the old view didn't deliver are never resent, so their sender waits for " +
      "them forever",
    caughtBy: "liveness",
    makeGroup: (...args) => withViewParts({ makeProcess: makeNoResendFactory() })(...args),
  },
  {
    // correct: flushed messages aren't resent
    // bug:     they are
    name: "rest-repeated",
    order: "lamport",
    explanation:
      "messages that were delivered at the end of a view are resent in the next one, so the " +
      "other members deliver them twice",
    caughtBy: "integrity",
    makeGroup: withViewParts({ makeProcess: (...args) => new DoubleFlushGroup(...args) }),
  },
  {
    // correct: a message whose last fragment isn't in the view is resent as a whole
    // bug:     its first fragments are delivered
    name: "half-message",
    order: "lamport",
    explanation:
      "if only the first fragments of a message belong to the old view, they are delivered as if " +
      "they were the whole message",
    caughtBy: "defect",
    makeGroup: withViewParts({ makeProcess: (...args) => new PartialMessageGroup(...args) }),
  },
  {
    // correct: each view has a run number, and frames of other runs are ignored
    // bug:     all views have the same run number
    name: "old-frames",
    order: "lamport",
    explanation:
      "frames don't identify their view, so late frames of the previous view are treated as new " +
      "messages",
    caughtBy: "defect",
    makeGroup: (...args) => new SingleRunGroup(...args),
  },
  {
    // correct: a restarted process is a new member, and has no vote in the old view
    // bug:     it votes as its previous incarnation, whose promises it has forgotten
    name: "vote-after-restart",
    order: "lamport",
    explanation:
      "a member votes without remembering what it has accepted, like a process that restarted " +
      "under its old name, so there may be two next views",
    caughtBy: "views",
    makeGroup: withViewParts({
      makeViewChange: (view, self, context, ...rest) => {
        const forgetfulContext = withOverrides(context, {
          sendViewMessage: (to, body) =>
            context.sendViewMessage(
              to,
              body.type === "frozen" ? { ...body, accepted: null } : body,
            ),
        });
        return new OwnProposalViewChange(view, self, forgetfulContext, ...rest);
      },
    }),
  },
  {
    // correct: a member that isn't in the next view delivers nothing more
    // bug:     it delivers the messages that it holds
    name: "outsider-delivers",
    order: "lamport",
    explanation:
      "an excluded member delivers the messages that it still has, although the group delivers " +
      "them later or never",
    caughtBy: "views",
    makeGroup: makeExcludedDeliveryGroup,
  },
  {
    // correct: a joiner gets the state from the start of its view
    // bug:     from the start of the previous view
    name: "old-state",
    order: "lamport",
    explanation:
      "a joiner gets the group's state from one view earlier, so it never delivers the messages " +
      "in between",
    caughtBy: "views",
    makeGroup: makeStaleStateGroup,
  },
  {
    // correct: accept a proposal once all messages up to its cut have arrived
    // bug:     accept it immediately
    name: "accepted-unseen",
    order: "sequencer",
    explanation:
      "members accept a cut before they have all its messages, so if the members that have them " +
      "crash, the rest wait forever",
    caughtBy: "liveness",
    makeGroup: withViewParts({
      makeViewChange: (view, self, context, ...rest) =>
        new ViewChange(view, self, withOverrides(context, { fetchUpToCut: () => true }), ...rest),
    }),
  },
  {
    // correct: the cut is the maximum that a surviving member holds; the others fetch the rest
    // bug:     the minimum
    name: "sequencer-cut-short",
    order: "sequencer",
    explanation:
      "only messages that all members have count as part of the old view, although this order " +
      "delivers a message before all have it, so some members have delivered more",
    caughtBy: "views",
    makeGroup: withViewParts({
      planSuccessor: (view, promises, leavers, joiners) =>
        DEFAULT_VIEW_FACTORIES.planSuccessor(view, promises, leavers, joiners, Math.min),
    }),
  },
];

/** Returns a factory for the real group, with some view-change components replaced. */
export function withViewParts(parts: Partial<ViewFactories>): MakeGroup {
  return (self, options, outbox) =>
    new ViewSyncGroup(self, options, outbox, { ...DEFAULT_VIEW_FACTORIES, ...parts });
}
