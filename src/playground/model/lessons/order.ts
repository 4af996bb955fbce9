/** The lessons on ordered multicast. */

import { DEPOSIT, INTEREST } from "../account.ts";
import { type Lesson, multicastAt, yesOrNo } from "./lesson.ts";

export const ORDER_LESSONS: readonly Lesson[] = [
  {
    id: "disorder",
    title: "Disorder",
    setting: "order",
    messages: { "0:1": DEPOSIT, "2:1": INTEREST },
    tasks: [
      {
        text: 'Three processes each keep a copy of one account. p0 will multicast "deposit 100", ' +
          'that is, send it to all. At the same moment, p2 will multicast "add 10 %".',
        panels: ["map", "logs"],
        moves: [multicastAt(0), multicastAt(2)],
      },
      {
        text: "To deliver a message is to hand it to the application. Here each process does so " +
          "on receipt.",
        panels: ["map", "logs"],
        prediction: yesOrNo("Will the balances end up equal?", "No"),
        moves: [{ playUntilMs: 730 }],
      },
      {
        text:
          "Nothing was lost, yet p2 has 1200 and the others have 1210. The arrows cross: each " +
          "sender saw its own message first.",
        panels: ["logs", "code"],
        moves: [{ order: "lamport" }],
      },
      {
        text: "Here are the same messages in Lamport's total order. A process now holds each " +
          "message back until it is sure of its place.",
        panels: ["map", "logs"],
        moves: [{ playUntilMs: 860 }],
      },
    ],
    conclusion: {
      text: "All have 1210, because all delivered in one order. The price is time, and " +
        "acknowledgements (the thin arrows). The next lessons build this order step by " +
        "step.",
      panels: ["logs", "cost"],
    },
  },
  {
    id: "fifo",
    title: "FIFO order",
    setting: "order?send=0@580ms&slow-link=0/1@570ms-590ms",
    messages: { "0:1": DEPOSIT, "0:2": INTEREST },
    tasks: [
      {
        text: 'p0 has multicast "deposit 100", and the copy for p1 is delayed. Send "add 10 %" ' +
          "after it.",
        panels: ["map", "logs"],
        moves: [multicastAt(0), { playUntilMs: 940 }],
      },
      {
        text: "The second message overtook the first, so p1 has the wrong balance.",
        panels: ["logs", "code"],
        moves: [{ order: "fifo" }],
      },
      {
        text: "Here are the same messages in FIFO order: first in, first out. p0 numbers them 1 " +
          "and 2.",
        panels: ["map", "code"],
        prediction: yesOrNo("Will p1 deliver number 2 when it arrives?", "No"),
        moves: [{ playUntilMs: 650 }],
      },
      {
        text: 'p1 sees from the number that a message is missing. It keeps "add 10 %" in its ' +
          "hold-back queue, and asks for the deposit again.",
        panels: ["inside", "code"],
        card: 1,
        moves: [{ playUntilMs: 940 }],
      },
    ],
    conclusion: {
      text: "FIFO order delivers each sender's messages in the order in which they were sent. " +
        "It promises nothing about different senders. The next algorithms all build on it.",
      panels: ["logs", "code"],
    },
  },
  {
    id: "causal",
    title: "An answer before its question",
    setting: "order?order=fifo&send=0@590ms&slow-link=0/2@570ms-8s",
    messages: { "0:1": "question", "1:1": "answer" },
    tasks: [
      {
        text: "The group uses FIFO order. p0 has multicast a question, and its link to p2 is " +
          "slow.",
        panels: ["map", "logs"],
        moves: [{ playUntilMs: 640 }],
      },
      {
        text: "p1 has read the question, and is about to answer.",
        panels: ["map", "logs"],
        prediction: {
          question: "What will p2 deliver first?",
          choices: ["question", "answer"],
          answer: "answer",
        },
        moves: [multicastAt(1), { playUntilMs: 980 }],
      },
      {
        text:
          "p2 got the answer before the question. FIFO order allows that, because the senders " +
          "differ.",
        panels: ["logs", "code"],
        moves: [{ order: "causal" }],
      },
      {
        text: "Here is the same conversation in causal order. Each process counts its deliveries " +
          "from p0, p1 and p2 in a vector clock, V.",
        panels: ["inside", "code"],
        card: 2,
        moves: [{ playUntilMs: 830 }],
      },
      {
        text: "The answer carries p1's vector clock, 1 1 0. p2 has 0 0 0, so it knows that it " +
          "lacks a message of p0, and holds the answer back.",
        panels: ["inside", "code"],
        card: 2,
        moves: [{ playUntilMs: 980 }],
      },
    ],
    conclusion: {
      text: "Causal order delivers a message after everything that its sender had seen. " +
        "Concurrent messages, like those of the first lesson, can still come in different " +
        "orders.",
      panels: ["logs", "code"],
    },
  },
  {
    id: "timestamps",
    title: "Lamport timestamps",
    setting: "order?order=lamport",
    messages: { "0:1": "question", "1:1": "answer" },
    tasks: [
      {
        text: "For a total order, all processes must sort all messages alike. Each keeps a " +
          "counter for that, its logical clock.",
        panels: ["map", "inside"],
        card: 0,
        moves: [multicastAt(0)],
      },
      {
        text: "p0 added 1 to its clock, and stamped its question t=1. It holds back even its own " +
          "message. Watch the clock of p1.",
        panels: ["inside", "code"],
        card: 0,
        moves: [{ playUntilMs: 670 }],
      },
      {
        text: "p1 has moved its clock past the timestamp, to 2, and tells everybody in an " +
          "acknowledgement (ack).",
        panels: ["map", "inside"],
        card: 1,
        prediction: {
          question: "Which timestamp will its next message get?",
          choices: ["1", "2", "3"],
          answer: "3",
        },
        moves: [multicastAt(1)],
      },
      {
        text: "p1 added 1 to its clock again, so the answer has t=3, and sorts after the " +
          "question. Each process also notes the latest time that it has heard from every " +
          "other one.",
        panels: ["inside", "code"],
        card: 1,
        moves: [{ playUntilMs: 960 }],
      },
    ],
    conclusion: {
      text: "Whatever a process sends after receiving a message has a higher timestamp. " +
        "Everybody delivers by timestamp, so the logs agree, and an answer follows its " +
        "question.",
      panels: ["map", "logs"],
    },
  },
  {
    id: "ties",
    title: "Ties",
    setting: "order?order=lamport",
    messages: { "1:1": DEPOSIT, "2:1": INTEREST },
    tasks: [
      {
        text: "All clocks start at 0, so two messages can get the same timestamp.",
        panels: ["map", "logs"],
        moves: [multicastAt(2), multicastAt(1)],
      },
      {
        text: "Both have t=1, and each sender has its own at the head of its queue.",
        panels: ["inside", "code"],
        card: 2,
        prediction: {
          question: "Which will p2 deliver first?",
          choices: [DEPOSIT, INTEREST],
          answer: DEPOSIT,
        },
        moves: [{ playUntilMs: 900 }],
      },
    ],
    conclusion: {
      text: "The deposit of p1 is first everywhere, because the lower process number breaks a " +
        "tie. Any rule would do if it gives the same result at every process. The order of " +
        "arrival doesn't. Note the latency, for lesson 9.",
      panels: ["logs", "cost"],
    },
  },
  {
    id: "waiting",
    title: "Hearing from everyone",
    setting: "order?order=lamport&send=0@590ms&slow-link=0/2@570ms-8s",
    messages: { "0:1": DEPOSIT, "2:1": INTEREST },
    tasks: [
      {
        text:
          "When is it safe to deliver the head of the queue? A deposit from p0 is crawling to " +
          "p2 over a slow link.",
        panels: ["map", "inside"],
        card: 2,
        moves: [multicastAt(2), { playUntilMs: 880 }],
      },
      {
        text: "p2's message is the head of its queue, and p1 has acknowledged it. (p0 has begun " +
          "to retransmit.)",
        panels: ["inside", "code"],
        card: 2,
        prediction: yesOrNo("Can p2 deliver now?", "No"),
        moves: [{ playUntilMs: 930 }],
      },
      {
        text: "p2 has heard nothing from p0. You can see that the deposit, which belongs first, " +
          "is on its way. p2 can't: a slow link looks just like a process with nothing to " +
          "say.",
        panels: ["map", "inside"],
        card: 2,
        moves: [{ playUntilMs: 950 }],
      },
      {
        text: "p1's ack t=3 set heard[p1] to 3 at p2, but left p2's clock at 1. The deposit, " +
          "which p1 has acked, has t=1.",
        panels: ["inside", "code"],
        card: 2,
        prediction: yesOrNo("Can p2 deliver it when it arrives?", "Yes"),
        moves: [{ playUntilMs: 970 }],
      },
      {
        text: "p2 has now heard time 1 or later from everyone. Nothing earlier can still come: " +
          "clocks only grow, and FIFO order leaves no gaps. Its own message still waits for " +
          "p0's ack, but only so that it survives a crash.",
        panels: ["logs", "inside"],
        card: 2,
        moves: [{ playUntilMs: 1400 }],
      },
      {
        text: "The balances agree, but that took a long time. Is the waiting really needed?",
        panels: ["map", "logs"],
        moves: [{ bug: "deliver-without-acks", label: "Deliver without waiting" }],
      },
      {
        text:
          "This time, p2 has delivered its message at once, while the deposit is still on its " +
          "way.",
        panels: ["map", "logs"],
        moves: [{ playUntilMs: 1000 }],
      },
    ],
    conclusion: {
      text: "The balances differ, and a delivery can't be taken back. Any process might have an " +
        "earlier message in flight, so Lamport's order must hear from every one. That is " +
        "why even idle processes send acks, and why the slowest link sets the latency.",
      panels: ["logs"],
    },
  },
  {
    id: "crash",
    title: "A crash",
    setting: "order?order=lamport",
    speed: 2,
    messages: { "0:1": DEPOSIT },
    tasks: [
      {
        text: "What if a process never answers?",
        panels: ["map", "logs"],
        moves: [{ machine: 2, action: "Crash" }, multicastAt(0), { playUntilMs: 750 }],
      },
      {
        text: "p0 has heard from p1, and waits for p2.",
        panels: ["inside", "code"],
        card: 0,
        prediction: yesOrNo("Is this code enough to deliver the deposit?", "No"),
        moves: [{ playUntilMs: 1300 }],
      },
      {
        text: "That code would wait forever. But a failure detector noticed that p2 is gone, and " +
          "the others agreed on a new list of members, a view. They delivered what both had, " +
          "and count what they have heard from 0 again.",
        panels: ["map", "inside"],
        card: 0,
        moves: [{ machine: 2, action: "Restart" }, { playUntilMs: 2500 }],
      },
    ],
    conclusion: {
      text: "The restarted process remembers nothing, so it joined under a new number. It got a " +
        "copy of the account (a state transfer), and takes part from this view on.",
      panels: ["map", "logs"],
    },
  },
  {
    id: "partition",
    title: "A partition",
    setting: "order?order=lamport",
    speed: 4,
    messages: { "0:1": DEPOSIT, "2:1": INTEREST },
    tasks: [
      {
        text: "Split the network, and multicast on both sides.",
        panels: ["map", "logs"],
        moves: [{ machine: 2, action: "Cut its links" }, multicastAt(0), multicastAt(2)],
      },
      {
        text: "Processes send regular heartbeats. After a second without any, each side will " +
          "suspect the other.",
        panels: ["map", "logs"],
        prediction: {
          question: "Who may continue?",
          choices: ["All", "p0 and p1", "None"],
          answer: "p0 and p1",
        },
        moves: [{ playUntilMs: 3300 }],
      },
      {
        text: "Neither side can tell a partition from a crash. Only a majority, a quorum, may " +
          "form a new view. So p0 and p1 continue, and p2 is blocked.",
        panels: ["map", "inside"],
        card: 2,
        moves: [{ machine: 2, action: "Heal its links" }, { playUntilMs: 4900 }],
      },
    ],
    conclusion: {
      text: "p2 rejoined, caught up, and sent its message again. There can't be two majorities, " +
        "so there is one balance. The price is that the minority was unavailable.",
      panels: ["map", "logs"],
    },
  },
  {
    id: "sequencer",
    title: "A sequencer",
    setting: "order?order=sequencer",
    messages: { "1:1": DEPOSIT, "2:1": INTEREST },
    tasks: [
      {
        text: "Total order needs no clocks if one process, the sequencer, numbers all messages. " +
          "Here that is p0.",
        panels: ["map", "logs"],
        moves: [multicastAt(2), multicastAt(1)],
      },
      {
        text: "Both senders hold their own messages back. Compare the delays of their links.",
        panels: ["map", "inside"],
        card: 2,
        prediction: {
          question: "Which message gets position 1?",
          choices: [DEPOSIT, INTEREST],
          answer: DEPOSIT,
        },
        moves: [{ playUntilMs: 721 }],
      },
      {
        text: "The deposit reached p0 first, and p0 told everybody. p2 has the position, but " +
          "still waits for the message itself.",
        panels: ["inside", "code"],
        card: 2,
        moves: [{ playUntilMs: 900 }],
      },
    ],
    conclusion: {
      text: "All delivered in p0's order, and sooner than in lesson 5: nobody had to hear from " +
        "everyone. But p0 must handle every message, and if it crashes, all wait for a new " +
        "sequencer.",
      panels: ["logs", "cost"],
    },
  },
];
