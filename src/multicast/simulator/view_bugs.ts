/**
 * Mistakes in groups that outlive their members, each a small variation of the real protocol.
 *
 * @module
 */

import { withOverrides } from "../../simulation/simulator/with_overrides.ts";
import { LastingGroup } from "../protocol/views/lasting_group.ts";
import { Succession } from "../protocol/views/succession.ts";
import { VIEW_PARTS, type ViewParts } from "../protocol/views/view_parts.ts";
import {
  BlendingSuccession,
  FutureSuccession,
  HastyGroup,
  makeDefiantGroup,
  makeOutdatedGroup,
  makeRestlessGroup,
  makeStaleAnswerSuccession,
  negligentProcesses,
  PatchyGroup,
  PresentSuccession,
  RepetitiveGroup,
  StubbornSuccession,
  TimelessGroup,
} from "./buggy_views.ts";
import type { Bug } from "./planted_bug.ts";
import type { MakeGroup } from "./simulated_process.ts";

/** The mistakes, each with what the real protocol does there and what happens here instead. */
export const VIEW_BUGS: readonly Bug[] = [
  {
    // right:  on freeze b:  say what is here, and take in nothing more in this view
    // here:   on freeze b:  say what is here
    name: "ack-after-freeze",
    order: "lamport",
    explanation:
      "a member goes on acknowledging after it has said what it has, so somebody who is " +
      "left behind may deliver a message that the others then lack",
    caughtBy: "views",
    makeGroup: makeRestlessGroup,
  },
  {
    // right:  of the answers, repeat the accepted proposal with the highest ballot
    // here:   make a new proposal
    name: "proposal-ignored",
    order: "lamport",
    explanation:
      "a new coordinator makes a proposal of its own although another one may have been " +
      "decided, so there may be two next views",
    caughtBy: "views",
    makeGroup: withViewParts({ makeSuccession: (...part) => new StubbornSuccession(...part) }),
  },
  {
    // right:  an accepted proposal is repeated unchanged
    // here:   its cut is, but with other members
    name: "proposals-blended",
    order: "lamport",
    explanation:
      "a new coordinator repeats the cut of an accepted proposal, but with members of its " +
      "own choice, so there may be two next views",
    caughtBy: "views",
    makeGroup: withViewParts({ makeSuccession: (...part) => new BlendingSuccession(...part) }),
  },
  {
    // right:  on frozen b:  count it if b is the current ballot
    // here:   on frozen b:  count it
    name: "stale-promise",
    order: "lamport",
    explanation:
      "a coordinator counts promises for its earlier ballots, so it may overlook a proposal " +
      "that has been accepted since",
    caughtBy: "paxos",
    makeGroup: withViewParts({
      makeSuccession: (...part) => makeStaleAnswerSuccession("frozen", ...part),
    }),
  },
  {
    // right:  on accept b:  count it if b is the current ballot
    // here:   on accept b:  count it
    name: "stale-accept",
    order: "lamport",
    explanation:
      "a coordinator counts accepts for its earlier ballots, so it may decide a view that no " +
      "majority has accepted",
    caughtBy: "paxos",
    makeGroup: withViewParts({
      makeSuccession: (...part) => makeStaleAnswerSuccession("accept", ...part),
    }),
  },
  {
    // right:  more than half of the view decide
    // here:   all that can be reached decide
    name: "majority-of-answers",
    order: "lamport",
    explanation:
      "those who can reach each other decide, however few they are, so after a partition " +
      "there are two groups",
    caughtBy: "views",
    makeGroup: withViewParts({ makeSuccession: (...part) => new PresentSuccession(...part) }),
  },
  {
    // right:  of two members, one goes on alone when the other's process has ended for certain
    // here:   when it is silent
    name: "silent-is-dead",
    order: "lamport",
    explanation:
      "a member that can't be heard is taken for dead, so when the link between two members " +
      "breaks, each goes on alone",
    caughtBy: "views",
    makeGroup: withViewParts({
      makeSuccession: (view, self, context, absences) => {
        const isDead = (p: number) => absences.isUnheard(p);
        return new Succession(view, self, context, withOverrides(absences, { isDead }));
      },
    }),
  },
  {
    // right:  a refused connection is a suspicion, which only speeds up a majority
    // here:   it is a proof of death
    name: "refusal-is-proof",
    order: "lamport",
    explanation:
      "a refused connection is taken as proof of death, so when a firewall rejects two members' " +
      "connections to each other, each goes on alone",
    caughtBy: "views",
    makeGroup: (...parts) => {
      const group = new LastingGroup(...parts);
      return withOverrides(group, { suspect: (member) => group.end(member) });
    },
  },
  {
    // right:  a proposal is decided when a majority of the ended view has accepted it
    // here:   when a majority of the next view has
    name: "majority-of-next-view",
    order: "lamport",
    explanation:
      "those who are to follow decide alone that they do, so after a partition each side " +
      "goes on with a next view of its own",
    caughtBy: "views",
    makeGroup: withViewParts({ makeSuccession: (...part) => new FutureSuccession(...part) }),
  },
  {
    // right:  the cut is the least that anybody has who can go on
    // here:   the most
    name: "cut-not-held",
    order: "lamport",
    explanation: "what a single member has belongs to the ended view, and nobody sends it to the " +
      "others, so they wait for it forever",
    caughtBy: "liveness",
    makeGroup: withViewParts({
      planSuccessor: (view, answers, going, newcomers) =>
        VIEW_PARTS.planSuccessor(view, answers, going, newcomers, Math.max),
    }),
  },
  {
    // right:  deliver what is left of the ended view, then begin the next one
    // here:   begin the next one
    name: "cut-not-delivered",
    order: "lamport",
    explanation:
      "a member begins the next view without delivering what is left of the last one, so it " +
      "never delivers what others had delivered before",
    caughtBy: "views",
    makeGroup: withViewParts({ makeProcess: (...process) => new HastyGroup(...process) }),
  },
  {
    // right:  what the ended view didn't deliver, its sender multicasts again
    // here:   its sender waits for it
    name: "rest-forgotten",
    order: "lamport",
    explanation:
      "nobody multicasts again what the ended view hasn't delivered, so its sender waits for " +
      "it forever",
    caughtBy: "liveness",
    makeGroup: (...group) => withViewParts({ makeProcess: negligentProcesses() })(...group),
  },
  {
    // right:  what the ended view delivered at its end isn't multicast again
    // here:   it is
    name: "rest-repeated",
    order: "lamport",
    explanation:
      "what was delivered when a view ended is multicast again in the next one, so the " +
      "others deliver it twice",
    caughtBy: "integrity",
    makeGroup: withViewParts({ makeProcess: (...process) => new RepetitiveGroup(...process) }),
  },
  {
    // right:  a message whose last fragment isn't in the view is multicast again as a whole
    // here:   its first fragments are delivered
    name: "half-message",
    order: "lamport",
    explanation:
      "if only the first fragments of a message belong to the ended view, they are delivered " +
      "as if they were all of it",
    caughtBy: "defect",
    makeGroup: withViewParts({ makeProcess: (...process) => new PatchyGroup(...process) }),
  },
  {
    // right:  each view has a run number, and frames of others are ignored
    // here:   all views have the same
    name: "old-frames",
    order: "lamport",
    explanation:
      "frames don't say to which view they belong, so late ones of the last view are taken " +
      "for new messages",
    caughtBy: "defect",
    makeGroup: (...group) => new TimelessGroup(...group),
  },
  {
    // right:  who is started again is somebody new, and has no vote in the old view
    // here:   it votes like the one before, whose promises it doesn't know
    name: "vote-after-restart",
    order: "lamport",
    explanation:
      "a member votes without remembering what it has accepted, like a process that was " +
      "started again under its old name, so there may be two next views",
    caughtBy: "views",
    makeGroup: withViewParts({
      makeSuccession: (view, self, context, ...rest) => {
        const forgetful = withOverrides(context, {
          tell: (to, news) =>
            context.tell(to, news.type === "frozen" ? { ...news, accepted: null } : news),
        });
        return new StubbornSuccession(view, self, forgetful, ...rest);
      },
    }),
  },
  {
    // right:  who isn't in the next view delivers nothing more
    // here:   it delivers what it has
    name: "outsider-delivers",
    order: "lamport",
    explanation:
      "a member that the others have left out delivers the messages that it still has, " +
      "although they come later in the group, or never",
    caughtBy: "views",
    makeGroup: makeDefiantGroup,
  },
  {
    // right:  who comes gets the state with which its view begins
    // here:   that with which the one before began
    name: "old-state",
    order: "lamport",
    explanation: "whoever joins gets the group's state as it was one view earlier, so it never " +
      "delivers what came in between",
    caughtBy: "views",
    makeGroup: makeOutdatedGroup,
  },
  {
    // right:  accept a proposal when everything up to its cut is here
    // here:   accept it at once
    name: "accepted-unseen",
    order: "sequencer",
    explanation:
      "members accept a cut before they have all that belongs to it, so if those who have " +
      "it are gone, everybody waits for it forever",
    caughtBy: "liveness",
    makeGroup: withViewParts({
      makeSuccession: (view, self, context, ...rest) =>
        new Succession(view, self, withOverrides(context, { obtain: () => true }), ...rest),
    }),
  },
  {
    // right:  the cut is the most that anybody has who can go on; the others get it
    // here:   the least
    name: "sequencer-cut-short",
    order: "sequencer",
    explanation:
      "only what all have belongs to the ended view, although in this order a message is " +
      "delivered before all have it, so some have delivered more",
    caughtBy: "views",
    makeGroup: withViewParts({
      planSuccessor: (view, answers, going, newcomers) =>
        VIEW_PARTS.planSuccessor(view, answers, going, newcomers, Math.min),
    }),
  },
];

/** The real group with some parts of its views replaced. */
export function withViewParts(parts: Partial<ViewParts>): MakeGroup {
  return (self, options, outbox) =>
    new LastingGroup(self, options, outbox, { ...VIEW_PARTS, ...parts });
}
