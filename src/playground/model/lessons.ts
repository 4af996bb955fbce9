/** The guided lessons on ordered multicast, of about a minute each. */

import type { Order } from "../../base/process.ts";
import { allOf, type Goal, type Lesson, violates } from "./lesson.ts";

function hasSent(...machines: readonly number[]): Goal {
  return (_, { sendPlan }) =>
    machines.every((machine) => sendPlan.some(({ process }) => process === machine));
}

function hasDelivered(count: number, machines: readonly number[] = [0, 1, 2]): Goal {
  return ({ processes }) =>
    machines.every((machine) => (processes[machine]?.log.length ?? 0) >= count);
}

function holdsBack(machine: number): Goal {
  return ({ processes }) => (processes[machine]?.queue.length ?? 0) > 0;
}

/** Whether the process shows this note, apart from a final number. */
function notes(machine: number, text: string): Goal {
  return ({ processes }) => processes[machine]?.note?.replace(/ \d+$/, "") === text;
}

function uses(order: Order): Goal {
  return (_, scenario) => scenario.order === order;
}

const hasTie: Goal = ({ processes }) =>
  [1, 2].every((p) => processes[p]?.queue.some(({ text }) => text === `${p}:1 t=1`));

export const LESSONS: readonly Lesson[] = [
  {
    id: "disorder",
    title: "Disorder",
    setting: "order",
    tasks: [
      {
        text: "To multicast is to send a message to the whole group. While time is stopped, " +
          "click p0 and choose Multicast. Then do the same at p2.",
        goal: hasSent(0, 2),
      },
      {
        text: "A process delivers a message when it hands it to the application. With the order " +
          "none, it does so on receipt. Press Play, and watch the delivery logs.",
        goal: allOf(violates("total"), hasDelivered(2)),
      },
      {
        text: "Nothing was lost, yet the logs differ: each sender saw its own message first. If " +
          'the messages were "add 10" and "double", the replicas would now hold different values.',
      },
    ],
  },
  {
    id: "fifo",
    title: "FIFO order",
    setting: "order?send=0@580ms&slow-link=0/1@570ms-590ms",
    tasks: [
      {
        text: "p0 has multicast 0:1, and the copy for p1 is delayed. Multicast a second message " +
          "at p0, and press Play.",
        goal: allOf(violates("fifo"), hasDelivered(2)),
      },
      {
        text:
          "0:2 overtook 0:1, so p1 delivered them the wrong way round. Switch the order to fifo.",
        goal: uses("fifo"),
      },
      {
        text: "Here are the same messages again. Press Play, and watch p1.",
        rewinds: true,
        goal: holdsBack(1),
      },
      {
        text:
          "p1 has received 0:2, but sees from its number that one is missing. It keeps 0:2 in " +
          "its hold-back queue, and asks for 0:1. Press Play.",
        goal: hasDelivered(2),
      },
      {
        text: "FIFO order delivers each sender's messages in the order in which they were sent. " +
          "It promises nothing about messages from different senders.",
      },
    ],
  },
  {
    id: "causal",
    title: "An answer before its question",
    setting: "order?order=fifo&send=0@590ms&slow-link=0/2@570ms-8s",
    tasks: [
      {
        text: "p0 has asked a question, 0:1, and its link to p2 is slow. Press Play.",
        goal: hasDelivered(1, [1]),
      },
      {
        text: "p1 has read the question. Multicast the answer at p1, and press Play.",
        goal: allOf(violates("causal"), hasDelivered(2)),
      },
      {
        text:
          "p2 got the answer before the question. FIFO order allows that, because the senders " +
          "differ. Switch the order to causal.",
        goal: uses("causal"),
      },
      {
        text: "Here is the same conversation again. Press Play, and watch p2.",
        rewinds: true,
        goal: holdsBack(2),
      },
      {
        text:
          "The answer carries p1's vector clock, which counts what p1 had delivered from each " +
          "process. So p2 knows that it lacks 0:1. Press Play.",
        goal: hasDelivered(2),
      },
      {
        text: "Causal order delivers a message after everything that its sender had seen. " +
          "Concurrent messages, like those of the first lesson, can still come in different orders.",
      },
    ],
  },
  {
    id: "timestamps",
    title: "Lamport timestamps",
    setting: "order?order=lamport",
    tasks: [
      {
        text: "For a total order, all processes must sort all messages alike. Each keeps a " +
          "counter for that, its logical clock. Multicast at p0.",
        goal: holdsBack(0),
      },
      {
        text: "p0 added 1 to its clock, and stamped the message t=1. It holds back even its own " +
          "message. Press Play, and watch the clock of p1.",
        goal: holdsBack(1),
      },
      {
        text: "A receiver moves its clock past the timestamp, and tells everybody in an " +
          "acknowledgement (ack). Now multicast at p1, and press Play.",
        goal: allOf(hasSent(1), hasDelivered(2)),
      },
      {
        text:
          "Whatever a process sends after receiving a message has a higher timestamp. Everybody " +
          "delivers by timestamp, so the logs agree, and an answer follows its question.",
      },
    ],
  },
  {
    id: "ties",
    title: "Ties",
    setting: "order?order=lamport",
    tasks: [
      {
        text: "All clocks are at 0. While time is stopped, multicast at p2, and then at p1.",
        goal: hasTie,
      },
      {
        text:
          "Both messages have the timestamp 1, and each sender has its own at the head of its " +
          "queue. Which one will be first? Press Play.",
        goal: hasDelivered(2),
      },
      {
        text: "1:1 is first everywhere, because the lower process number breaks a tie. Any rule " +
          "would do if it gives the same result at every process. The order of arrival doesn't.",
      },
    ],
  },
  {
    id: "waiting",
    title: "Hearing from everyone",
    setting: "order?order=lamport&send=0@590ms&slow-link=0/2@570ms-8s",
    tasks: [
      {
        text:
          "When is it safe to deliver the head of the queue? A message from p0 is crawling to " +
          "p2 over a slow link. Multicast at p2, and press Play.",
        goal: notes(2, "waiting for p0 to pass time"),
      },
      {
        text: "p2 has heard from p1, but not from p0. You can see that 0:1, which belongs first, " +
          "is on its way. p2 can't: a slow link looks just like a process with nothing to say. " +
          "Press Play.",
        goal: hasDelivered(2),
      },
      {
        text: "Links are FIFO, and clocks only grow. So once p2 has heard a time of at least t " +
          "from a process, no message up to t can still come from that process. What if nobody " +
          "waited for that?",
        button: { label: "Deliver without waiting", change: { bug: "deliver-without-acks" } },
      },
      {
        text: "p2 delivered 2:1 too early, and can't take it back. Any process might have an " +
          "earlier message in flight, so Lamport's order must hear from every one. That is why " +
          "even idle processes send acks, and why the slowest link sets the latency.",
      },
    ],
  },
  {
    id: "crash",
    title: "A crash",
    setting: "order?order=lamport",
    speed: 2,
    tasks: [
      {
        text: "What if a process never answers? Crash p2, multicast at p0, and press Play.",
        goal: allOf(
          ({ processes }) => processes[2]?.status === "crashed",
          notes(0, "waiting for p2 to pass time"),
        ),
      },
      {
        text:
          "Lamport's rule alone would wait for p2 forever. The group needs a failure detector, " +
          "and must agree on a new list of members, a view. Press Play.",
        goal: hasDelivered(1, [0, 1]),
      },
      {
        text:
          "The new view doesn't include p2, so p0 and p1 could deliver. Now restart p2, and press Play.",
        goal: hasDelivered(1),
      },
      {
        text: "The restarted process remembers nothing, so it joined under a new number. It got " +
          "the log by a state transfer, and takes part from this view on.",
      },
    ],
  },
  {
    id: "partition",
    title: "A partition",
    setting: "order?order=lamport",
    speed: 4,
    tasks: [
      {
        text:
          "Click p2, and cut its links. Then multicast at p0 and at p2, and press Play. After " +
          "a second without heartbeats, each side will suspect the other.",
        goal: allOf(
          hasSent(0, 2),
          hasDelivered(1, [0, 1]),
          ({ processes }) => processes[2]?.badge === "no quorum",
        ),
      },
      {
        text: "Neither side can tell a partition from a crash. Only a majority may form a new " +
          "view, so p0 and p1 continue, and p2 is blocked. Heal its links, and press Play.",
        goal: hasDelivered(2),
      },
      {
        text:
          "p2 rejoined, caught up, and sent its message again. There can't be two majorities, " +
          "so there is one log. The price is that the minority was unavailable.",
      },
    ],
  },
];
