/** `mpcomm help order`. */

import { ORDER_TEXTS } from "../../../base/order_texts.ts";
import { ORDERS } from "../../../base/process.ts";
import { examples, heading, items, papers, paragraph } from "../../../cli/topics/topic.ts";
import { promised } from "../../../multicast/checkers/check_run.ts";

export const title = "Orders: what each guarantees, what it costs, and what it doesn't guarantee";

export const blocks = [
  paragraph(
    "A process that multicasts a message doesn't know what the others are multicasting at that " +
      "moment. So each process may deliver in a different order, unless a protocol makes it wait. " +
      `--order chooses the protocol: ${ORDERS.join(", ")}.`,
  ),
  heading("Guarantees, checked in every run"),
  items(...ORDERS.map((order) => [order, promised(order).join(", ")] as const)),
  heading("What the guarantees mean"),
  items(
    [
      "integrity",
      "Each process delivers a message at most once, and only if it was multicast.",
    ],
    ["validity", "A process delivers its own messages."],
    [
      "agreement",
      "If one process delivers a message, all do. Lost messages are retransmitted.",
    ],
    ["fifo", "Each sender's messages are delivered in the order sent."],
    [
      "causal",
      "Whatever a sender had delivered before it multicast a message is delivered before that " +
      "message.",
    ],
    ["total", "Any two messages are delivered in the same order everywhere."],
    [
      "views",
      "If processes crash, join or are cut off, the others agree on the membership, and on the " +
      "messages delivered before the change.",
    ],
  ),
  paragraph(
    "If a guarantee is violated, mpcomm shows the messages involved. They are named after their " +
      "senders: 0:7 is message 7 of process 0.",
  ),
  heading("What a delivery waits for"),
  items(...ORDERS.map((order) => [order, ORDER_TEXTS[order].waitsFor] as const)),
  heading("What is not guaranteed"),
  items(
    ...ORDERS.map((order) => [order, ORDER_TEXTS[order].notGuaranteed] as const),
    [
      "all",
      "Progress without a majority. A minority delivers nothing incorrect, but it waits, and " +
      "reports which members it is waiting for.",
    ],
  ),
  heading("Crashes"),
  paragraph(
    "A group keeps working while more than half of its members can reach each other. If a " +
      "process is killed, the others notice immediately; if it is silent, they wait for " +
      "--failure-timeout. A process that rejoins gets the messages that it missed. With lamport and " +
      "sequencer, the others also deliver everything that a process delivered before it crashed; " +
      "with fifo and causal, all but its own last messages. With none, the membership never " +
      "changes.",
  ),
  heading("Try it"),
  examples({
    "lab --order none,lamport": "no order compared with total order",
    "lab --order lamport,sequencer --loss 5%": "what two total orders cost on a bad network",
    "lab --crash 2@1s --restart 2@2s": "a process is killed and restarted",
    "simulate order --order none --swarm --runs 100 --check total":
      "how often total order is violated without a protocol",
  }),
  ...papers(
    ["Lamport 1978", "Time, Clocks, and the Ordering of Events in a Distributed System: lamport"],
    [
      "Birman, Schiper and Stephenson 1991",
      "Lightweight Causal and Atomic Group Multicast: causal",
    ],
    [
      "Kaashoek, Tanenbaum, Flynn Hummel and Bal 1989",
      "An Efficient Reliable Broadcast Protocol, method BB: sequencer",
    ],
  ),
];
