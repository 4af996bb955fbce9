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
        text: "Three processes each keep a copy of an account with a balance of 1000. p0 will " +
          'multicast "deposit 100", that is, send it to all. At the same moment, p2 will ' +
          'multicast "add 10 %".',
        panels: ["map", "logs"],
        moves: [multicastAt(0), multicastAt(2)],
      },
      {
        text:
          "The messages are on their way, and each link shows its delay. To deliver a message " +
          "is to hand it to the application. Here each process delivers on receipt.",
        panels: ["map", "logs"],
        prediction: yesOrNo("Will the balances end up equal?", "No"),
        moves: [{ playUntilMs: 730 }],
      },
      {
        text: "Nothing was lost, yet p2 has 1200 and the others have 1210. Each arrow in the " +
          "diagram is a message. The dots show that each sender delivered its own message " +
          "first.",
        panels: ["logs", "code"],
        moves: [{ order: "lamport" }],
      },
      {
        text: "Here are the same messages in Lamport's total order. A process now holds each " +
          "message back until it is sure of its place. Lesson 4 explains the clocks and t=1.",
        panels: ["map", "logs"],
        moves: [{ playUntilMs: 860 }],
      },
    ],
    conclusion: {
      text: "All have 1210, because all delivered in one order. The price is latency, the time " +
        "until all have delivered, and acknowledgements (acks, the thin arrows). The next " +
        "lessons build this order step by step.",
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
        text: "The second message overtook the first on the way to p1. So p1 delivered them in " +
          "the wrong order, and has 1200 instead of 1210.",
        panels: ["logs", "code"],
        moves: [{ order: "fifo" }],
      },
      {
        text: "Here are the same messages in FIFO order: first in, first out. p0 gives them the " +
          "sequence numbers n=1 and n=2.",
        panels: ["code"],
        moves: [{ playUntilMs: 630 }],
      },
      {
        text: "n=2 is overtaking n=1 again. For each sender, p1 notes which number comes next.",
        panels: ["map", "inside"],
        card: 1,
        prediction: yesOrNo("Will p1 deliver n=2 when it arrives?", "No"),
        moves: [{ playUntilMs: 648 }],
      },
      {
        text: "p1 expects n=1 next from p0, but got n=2. So it knows that a message is missing, " +
          'and keeps "add 10 %" in its hold-back queue.',
        panels: ["inside", "code"],
        card: 1,
        moves: [{ playUntilMs: 728 }],
      },
      {
        text: 'p1 has asked p0 for the missing message ("resend?"), and p0 has resent it. The ' +
          "first copy is still on its way.",
        panels: ["inside"],
        card: 1,
        moves: [{ playUntilMs: 745 }],
      },
      {
        text:
          'The resent copy filled the gap. p1 delivered it, and then released "add 10 %" from ' +
          "its hold-back queue.",
        panels: ["logs", "inside"],
        card: 1,
        moves: [{ playUntilMs: 940 }],
      },
    ],
    conclusion: {
      text: "p1 discarded the late copy as a duplicate. FIFO order delivers each sender's " +
        "messages in the order in which they were sent. It promises nothing about different " +
        "senders. The next orders all build on it.",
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
        text: "p1 has delivered the question, and is about to answer it.",
        panels: ["map", "logs"],
        prediction: {
          question: "What will p2 deliver first?",
          choices: ["question", "answer"],
          answer: "answer",
        },
        moves: [multicastAt(1), { playUntilMs: 980 }],
      },
      {
        text: "p2 delivered the answer before the question. FIFO order allows that, because the " +
          "senders differ. (p0 resent the question, because p2 was slow to confirm it.)",
        panels: ["logs", "code"],
        moves: [{ order: "causal" }],
      },
      {
        text: "Here is the same conversation in causal order. Each process counts its deliveries " +
          "from p0, p1 and p2 in a vector clock, V. A message carries its sender's V.",
        panels: ["inside", "code"],
        card: 2,
        moves: [{ playUntilMs: 830 }],
      },
      {
        text: "The answer carries [1,1,0]: p1 had delivered one message of p0 before it. p2 has " +
          "[0,0,0], so it knows that it lacks that message, and holds the answer back.",
        panels: ["inside", "code"],
        card: 2,
        moves: [{ playUntilMs: 980 }],
      },
    ],
    conclusion: {
      text: "p2 delivered the answer only after the question. Causal order delivers a message " +
        "after all that its sender had delivered or sent. Concurrent messages, like those " +
        "of lesson 1, can still come in different orders.",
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
        text: "For a total order, all processes must sort all messages alike. For that, each " +
          "keeps a counter, its logical clock. p0 is about to ask a question.",
        panels: ["map", "inside"],
        card: 0,
        moves: [multicastAt(0)],
      },
      {
        text: "p0 added 1 to its clock, and gave its question the timestamp t=1. It holds back " +
          "even its own message.",
        panels: ["inside", "code"],
        card: 0,
        moves: [{ playUntilMs: 670 }],
      },
      {
        text: "p1 has received the question, and moved its clock past t=1, to 2. It tells the " +
          'others in an acknowledgement, "ack t=2".',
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
          'question. Under "heard", p1 notes the latest timestamp from each other process.',
        panels: ["inside", "code"],
        card: 1,
        moves: [{ playUntilMs: 960 }],
      },
    ],
    conclusion: {
      text: "If a process receives a message and then multicasts one, the second has a higher " +
        "timestamp. All deliver in the order of the timestamps, so the logs agree, and an " +
        "answer follows its question.",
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
        text: "Both messages have t=1. So far, p2 has only its own in its queue.",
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
        "tie. Any rule would do that gives the same result at every process; the order of " +
        "arrival doesn't. Lesson 9 compares this cost with a sequencer's.",
      panels: ["logs", "cost"],
    },
  },
  {
    id: "waiting",
    title: "Hearing from everyone",
    setting: "order?order=lamport&send=0@590ms&slow-link=0/2@570ms-8s",
    messages: { "0:1": DEPOSIT, "2:1": INTEREST },
    hidesDuplicates: true,
    tasks: [
      {
        text: "When is it safe to deliver the first message in the hold-back queue, its head? A " +
          "deposit from p0 is crawling to p2 over a slow link.",
        panels: ["map", "inside"],
        card: 2,
        moves: [multicastAt(2), { playUntilMs: 880 }],
      },
      {
        text: "p2's own message is the head of its queue, and p1 has acknowledged it with \"ack " +
          't=3". p2 has heard nothing from p0.',
        panels: ["inside", "code"],
        card: 2,
        prediction: yesOrNo("Can p2 deliver now?", "No"),
        moves: [{ playUntilMs: 930 }],
      },
      {
        text: "You can see that the deposit, which wins the tie at t=1, is on its way. p2 can't: " +
          "a slow link looks just like a process with nothing to say.",
        panels: ["map", "inside"],
        card: 2,
        moves: [{ playUntilMs: 950 }],
      },
      {
        text:
          "Here is Lamport's rule. Deliver the head of the queue when every other process has " +
          "sent a timestamp at least as high as the head's.",
        panels: ["inside", "code"],
        card: 2,
        prediction: yesOrNo("Can p2 deliver the deposit, t=1, when it arrives?", "Yes"),
        moves: [{ playUntilMs: 970 }],
      },
      {
        text: "p2 has heard t=1 from p0 and t=3 from p1. Nothing earlier can still come: clocks " +
          "only grow, and FIFO order leaves no gaps. So p2 delivered the deposit.",
        panels: ["logs", "inside"],
        card: 2,
        variable: "heard",
        moves: [{ playUntilMs: 1120 }],
      },
      {
        text: "Lamport's rule would let p2 deliver its own message too. mpcomm also waits until " +
          "every process has acknowledged the head. So no crash can lose a message that some " +
          "process has delivered.",
        panels: ["logs", "inside"],
        card: 2,
        moves: [{ playUntilMs: 1400 }],
      },
      {
        text: "The balances agree, but the last ack had to cross the slow link first. Is the " +
          "waiting really needed?",
        panels: ["map", "logs"],
        moves: [{ bug: "deliver-without-acks", label: "deliver without waiting" }],
      },
      {
        text:
          "This time, both senders have delivered their own messages at once, while the other " +
          "message is still on its way.",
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
        text: "What if a process never answers? In this lesson, p2's machine loses power, and p0 " +
          "multicasts a deposit.",
        panels: ["map", "logs"],
        moves: [{ machine: 2, action: "Crash" }, multicastAt(0), { playUntilMs: 750 }],
      },
      {
        text: "p0 has an ack from p1, and waits for one from p2.",
        panels: ["inside", "code"],
        card: 0,
        prediction: yesOrNo("Can this code ever deliver the deposit?", "No"),
        moves: [{ playUntilMs: 1920 }],
      },
      {
        text: "That code would wait forever, so mpcomm adds a failure detector. Each process " +
          "sends heartbeats, and p2's have stopped. After a timeout of about a second, the " +
          "others suspect p2, and start a view change.",
        panels: ["inside"],
        card: 0,
        moves: [{ playUntilMs: 2300 }],
      },
      {
        text: "A view is an agreed list of the group's members. p0 and p1 both delivered the " +
          "deposit, and installed view 2, without p2.",
        panels: ["map", "inside"],
        card: 0,
        moves: [{ machine: 2, action: "Restart" }, { playUntilMs: 3300 }],
      },
    ],
    conclusion: {
      text: "The restarted process remembers nothing, so it joined view 3 under a new name, p3. " +
        "p0 sent it a copy of the log and the balance: a state transfer.",
      panels: ["logs"],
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
        text: "A partition splits the network. Cut p2 off from the others, and multicast on both " +
          "sides.",
        panels: ["map", "logs"],
        moves: [{ machine: 2, action: "Cut its links" }, multicastAt(0), multicastAt(2), {
          playUntilMs: 860,
        }],
      },
      {
        text: "All three still send heartbeats, but nothing crosses the cut. So a timeout is " +
          "running on both sides, as after the crash in lesson 7.",
        panels: ["map", "logs"],
        prediction: {
          question: "Who may continue?",
          choices: ["All", "p0 and p1", "None"],
          answer: "p0 and p1",
        },
        moves: [{ playUntilMs: 2100 }],
      },
      {
        text: "Each side suspects the other, because silence doesn't tell a partition from a " +
          "crash. But a new view needs the votes of a majority. p0 got p1's vote, so these two " +
          "continue in view 2.",
        panels: ["inside"],
        card: 0,
        zoom: { fromMs: 1600, untilMs: 2200 },
        moves: [{ playUntilMs: 3300 }],
      },
      {
        text:
          'p2 alone is no majority ("no quorum"). It is blocked for as long as the cut lasts, ' +
          "and its own message stays in its queue.",
        panels: ["map", "inside"],
        card: 2,
        moves: [{ machine: 2, action: "Heal its links" }, { playUntilMs: 4900 }],
      },
    ],
    conclusion: {
      text: "p2 joined view 3, got the deposit by a state transfer, and resent its own message. " +
        "There can't be two majorities, so there is one balance. The price is that p2 was " +
        "blocked.",
      panels: ["logs"],
    },
  },
  {
    id: "sequencer",
    title: "A sequencer",
    setting: "order?order=sequencer",
    messages: { "1:1": DEPOSIT, "2:1": INTEREST },
    tasks: [
      {
        text: "Total order needs no clocks if one process, the sequencer, gives each message a " +
          "position. Here the sequencer is p0.",
        panels: ["map", "logs"],
        moves: [multicastAt(2), multicastAt(1)],
      },
      {
        text: "Both senders hold their own messages back. p0 assigns positions in the order of " +
          "arrival, so compare the delays of the links to p0.",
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
        text: "The deposit reached p0 first, so p0 sent an order message with position 1 for it. " +
          "p2 has that position, but still waits for the deposit itself.",
        panels: ["inside", "code"],
        card: 2,
        moves: [{ playUntilMs: 800 }],
      },
      {
        text: "All delivered in p0's order. The latency is 139 ms, against 254 ms in lesson 5, " +
          "and ordering took 4 order messages instead of 8 acks. The acks counted here only " +
          "guard against loss and crashes, so textbooks leave them out.",
        panels: ["logs", "cost"],
        moves: [{ playUntilMs: 820 }],
      },
    ],
    conclusion: {
      text: "A sequencer is faster, because no process has to hear from every other one. But p0 " +
        "must handle every message, and if it crashes, all wait for a new view with a new " +
        "sequencer.",
      panels: ["map", "logs"],
    },
  },
];
