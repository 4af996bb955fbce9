/** Challenges: a bug is planted, and the visitor has to cause the violation by hand. */

import { allOf, type Goal, type Lesson, violates } from "./lesson.ts";
import { parseScenario } from "./scenario.ts";

interface Challenge extends Omit<Lesson, "tasks"> {
  readonly task: string;
  readonly hint: string;
  /** The property to violate. */
  readonly property: string;
  /** What the correct protocol does instead. */
  readonly fix: string;
}

function toLesson({ task, hint, property, fix, ...lesson }: Challenge): Lesson {
  const isByHand: Goal = (_, { bug, hasWorkload, lossRate }) =>
    bug === parseScenario(lesson.setting).bug && !hasWorkload && lossRate === 0;
  return {
    ...lesson,
    tasks: [
      { text: task, hint, goal: allOf(violates(property), isByHand) },
      {
        text:
          "Solved: the checker has caught the bug. Does the correct protocol survive the same actions?",
        button: { label: "Remove the bug", change: { bug: null } },
      },
      { text: fix },
    ],
  };
}

export const CHALLENGES: readonly Lesson[] = [
  {
    id: "break-total",
    title: "Break total order",
    setting: "order?order=lamport&bug=no-tie-break",
    task: "This version delivers messages with equal timestamps in the order of their arrival. " +
      "Make two logs differ.",
    hint: "Two processes with equal clocks must multicast before they hear from each other.",
    property: "total",
    fix: "The correct protocol breaks ties by process number, which is the same everywhere.",
  },
  {
    id: "break-causal",
    title: "Break causal order",
    setting: "order?order=causal&bug=dependencies-ignored",
    task: "This version ignores the vector clocks that it receives. Make a process deliver an " +
      "answer before its question.",
    hint: "Slow down the link between p0 and p2, and multicast at p0. Step forward until p1 has " +
      "delivered that, and answer there.",
    property: "causal",
    fix: "The correct protocol holds the answer back until it has delivered the question.",
  },
  {
    id: "deliver-twice",
    title: "Deliver a message twice",
    setting: "order?order=lamport&bug=no-duplicate-check",
    speed: 2,
    task: "This version doesn't check for duplicates. The network never duplicates anything, but " +
      "you can still make a process deliver a message twice.",
    hint:
      "A sender retransmits if an ack is lost or late. Multicast at p0, and drop the ack from " +
      "p2 to p0.",
    property: "integrity",
    fix: "The correct protocol recognizes the retransmission by its sequence number, and only " +
      "acknowledges it again.",
  },
  {
    id: "split-brain",
    title: "Split the group",
    setting: "order?order=lamport&bug=majority-of-answers",
    speed: 4,
    task: "In this version, any processes that reach each other may form a new view, however few " +
      "they are. Make two groups out of one.",
    hint: "Cut the links of one process, and wait for the failure timeout of one second.",
    property: "views",
    fix: "The correct protocol needs a majority of the old view, so at most one side continues.",
  },
  {
    id: "two-holders",
    title: "Hold the lock twice",
    setting: "tokenring?bug=no-lease&seed=15",
    speed: 2,
    task: "In this token ring, the holder of the lock isn't stopped when its lease expires. Make " +
      "two nodes hold the lock at once.",
    hint:
      "Request the lock, and wait until the node holds it. Then cut its links, and request the " +
      "lock at another node.",
    property: "exclusion",
    fix: "The correct holder stops when its lease expires, and the others wait that long before " +
      "they create a new token.",
  },
].map(toLesson);
