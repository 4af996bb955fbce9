/**
 * Mistakes to watch: small variations of the real protocols, each wrong in one point. They show why
 * it matters, and that the checkers catch it.
 *
 * @module
 */

import { SEAL_BUGS } from "../../simulation/simulator/stranger.ts";
import { withOverrides } from "../../simulation/simulator/with_overrides.ts";
import { GROUP_PARTS, type GroupParts, GroupProcess } from "../protocol/group_process.ts";
import { LastingGroup } from "../protocol/views/lasting_group.ts";
import type { ViewParts } from "../protocol/views/view_parts.ts";
import { CausalOrdering } from "../protocol/ordering/causal.ts";
import { LamportOrdering } from "../protocol/ordering/lamport.ts";
import {
  ContentGroup,
  CopyingGroup,
  ForgetfulGroup,
  HurriedGroup,
  isProbe,
} from "./buggy_groups.ts";
import {
  ArrivalQueue,
  HastyKnowledge,
  ImpatientOrdering,
  LonelyClock,
  Optimism,
  SortingOrdering,
  withShortClocks,
} from "./buggy_orderings.ts";
import type { Bug } from "./planted_bug.ts";
import type { MakeGroup } from "./simulated_process.ts";
import { VIEW_BUGS, withViewParts } from "./view_bugs.ts";
import type { Frame, GroupOutbox } from "../protocol/frame.ts";

export type { Bug };

/** The mistakes, each with what the real protocol does there and what happens here instead. */
const BUGS: readonly Bug[] = [
  {
    // right:  of equal times, the lower process number comes first
    // here:   of equal times, what arrived here first comes first
    name: "no-tie-break",
    order: "lamport",
    explanation: "messages with equal Lamport times are delivered in the order in which they " +
      "arrived instead of by process number, so two processes that multicast at the same time " +
      "may each see their own message first",
    caughtBy: "total",
    makeGroup: withParts({
      makeOrdering: (_, context) =>
        new LamportOrdering(context, { holdback: new ArrivalQueue(context.size, context.limit) }),
    }),
  },
  {
    // right:  on receipt of m:  clock := max(clock, time of m) + 1  (rule IR2 of Lamport 1978)
    // here:   on receipt of m:  nothing
    name: "clock-never-merged",
    order: "lamport",
    explanation: "the logical clock counts a process's own multicasts and ignores the times of " +
      "received messages, so an answer may have a lower time than the message that it answers",
    caughtBy: "clock",
    makeGroup: withParts({
      makeOrdering: (_, context) => new LamportOrdering(context, { clock: new LonelyClock() }),
    }),
  },
  {
    // right:  deliver the head of the hold-back queue when every member is past its time and has it
    // here:   deliver the head of the hold-back queue
    name: "deliver-without-acks",
    order: "lamport",
    explanation: "the head of the hold-back queue is delivered at once instead of when all have " +
      "acknowledged it, although a message with a lower time may still be on its way",
    caughtBy: "total",
    makeGroup: withParts({
      // The links keep the true knowledge: only the order believes this one.
      makeOrdering: (_, context) => {
        const knowledge = new Optimism(context.self, context.size);
        return new LamportOrdering({ ...context, knowledge });
      },
    }),
  },
  {
    // right:  the clock in an acknowledgement counts when all that its sender sent before is here
    // here:   the clock in an acknowledgement counts at once
    name: "ack-before-fifo",
    order: "lamport",
    explanation: "the clock in an acknowledgement counts even if earlier messages from its " +
      "sender are lost or late, so a message may be delivered before one with a lower time",
    caughtBy: "total",
    makeGroup: withParts({ makeKnowledge: (self, size) => new HastyKnowledge(self, size) }),
  },
  {
    // right:  on receipt of m:  unless m was received before, hold it back
    // here:   on receipt of m:  if m was delivered before, deliver it again
    name: "no-duplicate-check",
    order: "lamport",
    explanation:
      "nobody checks whether a message has already arrived, so one that the network duplicated, " +
      "or that was sent again because its acknowledgement was lost, is delivered twice",
    caughtBy: "integrity",
    makeGroup: ofProcesses((...process) => new ForgetfulGroup(...process)),
  },
  {
    // right:  what a member lacks is resent to it until it has acknowledged it
    // here:   a message is sent once
    name: "no-retransmission",
    order: "lamport",
    explanation: "a message is sent only once, so if it is lost, everybody waits forever for the " +
      "process that didn't get it",
    caughtBy: "liveness",
    makeGroup: ofProcesses((options, outbox) => {
      // Segments go to everyone at first, and to single processes when resent.
      const once = withoutSome(outbox, ({ times }) => times.length > 0);
      return new GroupProcess(options, once);
    }),
  },
  {
    // right:  a process lacking an acknowledgement of any message asks for it
    // here:   a process lacking one for its own message resends the message
    name: "third-party-ack-lost",
    order: "lamport",
    explanation:
      "only a message's sender makes up for lost acknowledgements, by sending the message " +
      "again, so a process that misses another receiver's last acknowledgement waits forever",
    caughtBy: "liveness",
    makeGroup: ofProcesses((options, outbox) =>
      new ContentGroup(options, withoutSome(outbox, isProbe))
    ),
  },
  {
    // right:  a stop marker counts when delivered, in its turn; a process that has delivered all
    //         is done, and leaves when all are
    // here:   a stop marker counts when received; a process that has them all leaves
    name: "stop-overtakes",
    order: "lamport",
    explanation: "a stop marker counts when it arrives instead of in its turn, so a process " +
      "leaves while messages are still held back, and never delivers what others do",
    caughtBy: "agreement",
    makeGroup: ofProcesses((...process) => new HurriedGroup(...process)),
  },
  {
    // right:  hold m back until nothing that belongs before it can come; then deliver it
    // here:   deliver m on receipt; at the end, sort the log
    name: "sort-at-end",
    order: "lamport",
    explanation: "messages are delivered on receipt, and the log is sorted by Lamport time at " +
      "the end, so all logs look alike, although applications got the messages in different orders",
    caughtBy: "total",
    makeGroup: withParts({ makeOrdering: (_, context) => new SortingOrdering(context) }),
  },
  {
    // right:  on receipt of V' of p:  deliver nothing more of p until V[q] >= V'[q] for all q in it
    // here:   on receipt of V' of p:  nothing
    name: "dependencies-ignored",
    order: "causal",
    explanation: "nobody waits for what a message depends on, so an answer may be delivered " +
      "before the message that it answers",
    caughtBy: "causal",
    makeGroup: withParts({ makeOrdering: (_, context) => new ImpatientOrdering(context) }),
  },
  {
    // right:  before m:  send all entries of V that have grown, in as many segments as they take
    // here:   before m:  send those that fit into one segment
    name: "clock-cut-short",
    order: "causal",
    explanation: "only as much of a vector clock is sent as fits into one segment, so in a large " +
      "group a message may be delivered before one that its sender had seen",
    caughtBy: "causal",
    makeGroup: withParts({
      makeOrdering: (_, context) => new CausalOrdering(withShortClocks(context)),
    }),
  },
  {
    // right:  leave when all are known to have delivered everything
    // here:   leave when this process has delivered everything
    name: "leaves-too-early",
    order: "fifo",
    explanation: "a process leaves when it has delivered everything itself, so if its own last " +
      "message was lost, nobody can send that again",
    caughtBy: "liveness",
    makeGroup: ofProcesses((...process) => new ContentGroup(...process)),
  },
  {
    // right:  on receipt of m at the sequencer:  unless m was received before, give it a number
    // here:   on receipt of m at the sequencer:  give it a number
    name: "numbering-twice",
    order: "sequencer",
    explanation:
      "the sequencer gives a number to every copy of a message that it receives, so one " +
      "whose acknowledgement was lost has two places in the order, and everybody delivers it twice",
    caughtBy: "integrity",
    makeGroup: ofProcesses((...process) => new CopyingGroup(...process)),
  },
];

/** Mistakes in closing a group. All orders could have them. */
const CLOSING_BUGS: readonly Bug[] = SEAL_BUGS.map((bug) => ({
  ...bug,
  order: "lamport",
  caughtBy: "defect",
  makeGroup: (...group) => new LastingGroup(...group),
}));

/** The mistakes in multicast orders, by name. */
export const ORDER_BUGS: ReadonlyMap<string, Bug> = new Map(
  [...BUGS, ...VIEW_BUGS, ...CLOSING_BUGS].map((bug) => [bug.name, bug]),
);

/** The real group, with another process in each view. */
function ofProcesses(makeProcess: ViewParts["makeProcess"]): MakeGroup {
  return withViewParts({ makeProcess });
}

/** The real process with some parts replaced. */
export function withParts(parts: Partial<GroupParts>): MakeGroup {
  return ofProcesses((options, outbox) =>
    new GroupProcess(options, outbox, { ...GROUP_PARTS, ...parts })
  );
}

/** An outbox that drops some of the frames sent to single processes. */
function withoutSome(outbox: GroupOutbox, isDropped: (frame: Frame) => boolean): GroupOutbox {
  return withOverrides(outbox, {
    send: (to, frame) => {
      if (!isDropped(frame)) outbox.send(to, frame);
    },
  });
}
