/** The algorithms as textbooks give them, and where mpcomm's protocols differ. */

import type { Millis, Order } from "../../base/process.ts";
import { hasHadFault } from "./faults.ts";
import type { Rule } from "./run_state.ts";
import type { Scenario } from "./scenario.ts";

/**
 * A line is current when a process has just applied its rule. It must fit a phone's width. The
 * notation is that of docs/concepts.md, and `[mpcomm: ...]` marks an addition to the textbook.
 */
export type CodeLine = readonly [rule: Rule, text: string];

export interface Pseudocode {
  readonly title: string;
  readonly lines: readonly CodeLine[];
  /** What a visitor may see in the run, but not in a textbook. */
  readonly difference: string;
}

const ORDER_CODE: Readonly<Record<Order, Pseudocode>> = {
  none: {
    title: "No order",
    lines: [
      ["multicast", "to multicast m:"],
      ["multicast", "  send m to all others; deliver m"],
      ["receive", "on m: deliver m"],
    ],
    difference: "A marked line has just been run by the process that is named beside it.",
  },
  fifo: {
    title: "FIFO order",
    lines: [
      ["multicast", "to multicast m: sent := sent + 1"],
      ["multicast", "  send DATA(sent, m) to all"],
      ["overtake", "on DATA(n, m) from p:"],
      ["overtake", "  if n > next[p]: hold m back"],
      ["deliver", "deliver m when n = next[p]"],
      ["deliver", "  then next[p] := next[p] + 1"],
    ],
    difference: "The textbook assumes reliable links. In mpcomm, a receiver asks the sender to " +
      "resend a missing message, or rebuilds it from a parity datagram.",
  },
  causal: {
    title: "Causal order",
    lines: [
      ["multicast", "to multicast m: V[me] := V[me] + 1"],
      ["multicast", "  send DATA(V, m) to all others; deliver m"],
      ["receive", "on DATA(W, m) from p: hold m back"],
      ["deliver", "deliver m when W[p] = V[p] + 1"],
      ["deliver", "  and W[q] ≤ V[q] for every other q"],
      ["deliver", "  then V[p] := V[p] + 1"],
    ],
    difference: "The labels show whole vectors, but mpcomm sends only the entries that changed.",
  },
  lamport: {
    title: "Lamport's total order",
    lines: [
      ["multicast", "to multicast m: clock := clock + 1"],
      ["multicast", "  queue m by (clock, me)"],
      ["multicast", "  send DATA(clock, m) to all others"],
      ["receive", "on DATA(t, m) from p: queue m by (t, p)"],
      ["receive", "  heard[p] := t"],
      ["receive", "  clock := max(clock, t) + 1"],
      ["send-ack", "  send ACK(clock) to all others"],
      ["receive-ack", "on ACK(t) from p: heard[p] := t"],
      ["deliver", "deliver the head, with timestamp t, when"],
      ["deliver", "  heard[q] ≥ t for every other q"],
      ["deliver", "  [mpcomm: and all have acknowledged it]"],
    ],
    difference: "An ack doesn't advance any clock, although every message does in textbooks: " +
      "only multicasts need ordering. One ack may cover several messages, or ride on one.",
  },
  sequencer: {
    title: "Total order by a sequencer",
    lines: [
      ["multicast", "to multicast m: send DATA(m) to all"],
      ["receive", "on DATA(m): hold m back"],
      ["assign", "  at the sequencer: n := n + 1"],
      ["assign", "    send ORDER(n, id of m) to all"],
      ["receive-order", "on ORDER(n, id): position[id] := n"],
      ["deliver", "deliver m when its position is next"],
      ["deliver", "  [mpcomm: and enough processes have both]"],
      ["deliver", "  then next := next + 1"],
    ],
    difference:
      "A message and its position must survive a crash, so even the sequencer waits for " +
      "an ack (counted, but not drawn) before it delivers.",
  },
};

const RING_CODE: Pseudocode = {
  title: "Token ring",
  lines: [
    ["request", "to lock: wait for the token"],
    ["receive-token", "on the token:"],
    ["grant", "  if a request waits: use the lock"],
    ["release", "    until it is released"],
    ["pass-token", "  send the token to the next node"],
  ],
  difference: "The token rests at each node unless a request waits. Fault handling delays each " +
    "grant a little, and is shown from the first fault on.",
};

const RING_CODE_WITH_LEASES: Pseudocode = {
  title: "Token ring with leases",
  lines: [
    ["request", "to lock: wait for the token"],
    ["receive-token", "on the token:"],
    ["grant", "  if a request waits: lease the lock"],
    ["release", "    until release, or the lease expires"],
    ["pass-token", "  send the token to the next node"],
    ["propose", "if the token is overdue: ask for votes"],
    ["vote", "  vote only once your promise has expired"],
    ["create-token", "on a majority of votes: create a token"],
  ],
  difference: "A lease is a majority's promise not to vote for a while. The textbook ring has " +
    "none, and stops if its token is lost.",
};

const GOSSIP_CODE: Pseudocode = {
  title: "Gossip",
  lines: [
    ["learn", "on a new rumor: keep it; it is hot"],
    ["push", "while it is hot: push it to a partner"],
    ["reply-known", 'on a rumor that isn\'t new: reply "known"'],
    ["receive-known", 'on "known": it is no longer hot if'],
    ["receive-known", "  k processes in a row already knew it"],
    ["repair", "now and then, with a partner:"],
    ["repair", "  compare rumors; copy the missing ones"],
  ],
  difference: "A node pushes a new rumor at once, without waiting for a round. Here k is 1 " +
    "(2 if nodes have fixed neighbors).",
};

const PERSISTENT_CODE: Pseudocode = {
  title: "Persistent multicast",
  lines: [
    ["multicast", "to multicast m: send m to the coordinator"],
    ["store", "on m: store it; send it to online members"],
    ["disconnect", "when p disconnects: p is offline"],
    ["reconnect", "when p reconnects:"],
    ["reconnect", "  if p was away for at most td:"],
    ["reconnect", "    send all that it missed"],
    ["reconnect", "  else: send what it missed"],
    ["reconnect", "    in the last td seconds"],
    ["deliver", "on m, at a member: append it to the log"],
  ],
  difference: "The thin arrows are requests and replies. Some requests travel twice, because " +
    "the coordinator first makes sure that they aren't old, delayed ones.",
};

export function choosePseudocode(scenario: Scenario, timeMs: Millis): Pseudocode {
  switch (scenario.scene) {
    case "order":
      return ORDER_CODE[scenario.order];
    case "tokenring":
      return hasHadFault(scenario, timeMs) ? RING_CODE_WITH_LEASES : RING_CODE;
    case "gossip":
      return GOSSIP_CODE;
    case "persistent":
      return PERSISTENT_CODE;
  }
}
