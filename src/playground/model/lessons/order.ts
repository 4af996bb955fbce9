/**
 * The guided lessons on ordered multicast, of about a minute each. Their times follow from the
 * delays between the default regions; `lessons_test.ts` checks each text against the run.
 */

import type { Lesson, Move } from "./lesson_tutor.ts";

function multicastAt(machine: number): Move {
  return { machine, action: "Multicast" };
}

export const LESSONS: readonly Lesson[] = [
  {
    id: "disorder",
    title: "Disorder",
    setting: "order",
    tasks: [
      {
        text: "To multicast is to send a message to the whole group. Time is stopped, so you " +
          "can make two processes multicast at once.",
        moves: [multicastAt(0), multicastAt(2)],
      },
      {
        text: "A process delivers a message when it hands it to the application. Without an " +
          "order, it does so on receipt. Watch the delivery logs.",
        moves: [{ playUntilMs: 730 }],
      },
    ],
    conclusion:
      "Nothing was lost, yet the logs differ: each sender saw its own message first. If " +
      "one message added 10 to an account and the other doubled it, the copies would " +
      "now differ.",
  },
  {
    id: "fifo",
    title: "FIFO order",
    setting: "order?send=0@580ms&slow-link=0/1@570ms-590ms",
    tasks: [
      {
        text: "p0 has multicast 0:1, and the copy for p1 is delayed. Send a second message " +
          "after it.",
        moves: [multicastAt(0), { playUntilMs: 940 }],
      },
      {
        text: "0:2 overtook 0:1, so p1 delivered them the wrong way round.",
        moves: [{ order: "fifo" }],
      },
      {
        text: "Here are the same messages in FIFO order: first in, first out. Watch p1.",
        moves: [{ playUntilMs: 660 }],
      },
      {
        text: "p1 has received 0:2, but sees from its number that one is missing. It keeps 0:2 " +
          "in its hold-back queue until it has 0:1.",
        moves: [{ playUntilMs: 940 }],
      },
    ],
    conclusion:
      "FIFO order delivers each sender's messages in the order in which they were sent. " +
      "It promises nothing about messages from different senders.",
  },
  {
    id: "causal",
    title: "An answer before its question",
    setting: "order?order=fifo&send=0@590ms&slow-link=0/2@570ms-8s",
    tasks: [
      {
        text: "p0 has asked a question, 0:1, and its link to p2 is slow.",
        moves: [{ playUntilMs: 640 }],
      },
      {
        text: "p1 has read the question, and can answer it.",
        moves: [multicastAt(1), { playUntilMs: 980 }],
      },
      {
        text: "p2 got the answer before the question. FIFO order allows that, because the " +
          "senders differ.",
        moves: [{ order: "causal" }],
      },
      {
        text: "Here is the same conversation in causal order. Watch p2.",
        moves: [{ playUntilMs: 780 }],
      },
      {
        text: "The answer carries p1's vector clock, which counts what p1 had delivered from " +
          "each process. So p2 knows that it lacks 0:1.",
        moves: [{ playUntilMs: 980 }],
      },
    ],
    conclusion: "Causal order delivers a message after everything that its sender had seen. " +
      "Concurrent messages, like those of the first lesson, can still come in different " +
      "orders.",
  },
  {
    id: "timestamps",
    title: "Lamport timestamps",
    setting: "order?order=lamport",
    tasks: [
      {
        text: "For a total order, all processes must sort all messages alike. Each keeps a " +
          "counter for that, its logical clock.",
        moves: [multicastAt(0)],
      },
      {
        text: "p0 added 1 to its clock, and stamped the message t=1. It holds back even its own " +
          "message. Watch the clock of p1.",
        moves: [{ playUntilMs: 670 }],
      },
      {
        text: "p1 has moved its clock past the timestamp, and tells everybody in an " +
          "acknowledgement (ack). Which timestamp will its next message get?",
        moves: [multicastAt(1), { playUntilMs: 960 }],
      },
    ],
    conclusion: "Whatever a process sends after receiving a message has a higher timestamp. " +
      "Everybody delivers by timestamp, so the logs agree, and an answer follows its " +
      "question.",
  },
  {
    id: "ties",
    title: "Ties",
    setting: "order?order=lamport",
    tasks: [
      {
        text: "All clocks start at 0, so two messages can get the same timestamp.",
        moves: [multicastAt(2), multicastAt(1)],
      },
      {
        text: "Both messages have the timestamp 1, and each sender has its own at the head of " +
          "its queue. Which one will be first?",
        moves: [{ playUntilMs: 900 }],
      },
    ],
    conclusion:
      "1:1 is first everywhere, because the lower process number breaks a tie. Any rule " +
      "would do if it gives the same result at every process. The order of arrival " +
      "doesn't.",
  },
  {
    id: "waiting",
    title: "Hearing from everyone",
    setting: "order?order=lamport&send=0@590ms&slow-link=0/2@570ms-8s",
    tasks: [
      {
        text: "When is it safe to deliver the head of the queue? A message from p0 is crawling " +
          "to p2 over a slow link.",
        moves: [multicastAt(2), { playUntilMs: 880 }],
      },
      {
        text: "p2 has heard from p1, but not from p0. You can see that 0:1, which belongs " +
          "first, is on its way. p2 can't: a slow link looks just like a process with " +
          "nothing to say.",
        moves: [{ playUntilMs: 980 }],
      },
      {
        text: "Now p2 has heard time 1 from p0, and could deliver 0:1. Nothing up to that time " +
          "can still come: clocks only grow, and FIFO order leaves no gaps. 2:1 also waits " +
          "for everybody's ack, so that it survives a crash.",
        moves: [{ playUntilMs: 1400 }],
      },
      {
        text: "The logs agree, but that took a long time. Is the waiting really needed?",
        moves: [{ bug: "deliver-without-acks", label: "Deliver without waiting" }],
      },
      {
        text: "This time, p2 has delivered 2:1 at once, while 0:1 is still on its way.",
        moves: [{ playUntilMs: 1000 }],
      },
    ],
    conclusion: "The logs differ, and a delivery can't be taken back. Any process might have an " +
      "earlier message in flight, so Lamport's order must hear from every one. That is " +
      "why even idle processes send acks, and why the slowest link sets the latency.",
  },
  {
    id: "crash",
    title: "A crash",
    setting: "order?order=lamport",
    speed: 2,
    tasks: [
      {
        text: "What if a process never answers?",
        moves: [{ machine: 2, action: "Crash" }, multicastAt(0), { playUntilMs: 750 }],
      },
      {
        text: "Lamport's rule alone would wait for p2 forever. The group needs a failure " +
          "detector, and must agree on a new list of members, a view.",
        moves: [{ playUntilMs: 1300 }],
      },
      {
        text: "The new view doesn't include p2, so p0 and p1 could deliver.",
        moves: [{ machine: 2, action: "Restart" }, { playUntilMs: 2500 }],
      },
    ],
    conclusion:
      "The restarted process remembers nothing, so it joined under a new number. It got " +
      "the log by a state transfer, and takes part from this view on.",
  },
  {
    id: "partition",
    title: "A partition",
    setting: "order?order=lamport",
    speed: 4,
    tasks: [
      {
        text: "Split the network, and multicast on both sides. After a second without " +
          "heartbeats, each side will suspect the other.",
        moves: [{ machine: 2, action: "Cut its links" }, multicastAt(0), multicastAt(2), {
          playUntilMs: 3300,
        }],
      },
      {
        text: "Neither side can tell a partition from a crash. Only a majority, a quorum, may " +
          "form a new view. So p0 and p1 continue, and p2 is blocked.",
        moves: [{ machine: 2, action: "Heal its links" }, { playUntilMs: 4900 }],
      },
    ],
    conclusion: "p2 rejoined, caught up, and sent its message again. There can't be two " +
      "majorities, so there is one log. The price is that the minority was unavailable.",
  },
];
