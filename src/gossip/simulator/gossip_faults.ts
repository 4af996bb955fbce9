/**
 * The faults of a simulated gossip network: each has a named setting, off by default.
 *
 * @module
 */

import {
  type MachineFaults,
  NO_MACHINE_FAULTS,
  noFaultCounts,
} from "../../simulation/simulator/faults.ts";
import { type GossipHistory, rumorKey } from "../history/gossip_history.ts";

/** The settings. Everything random is drawn from the seed. Restarted nodes have an empty memory. */
export interface GossipFaults extends MachineFaults {
  /** Probability that a datagram is lost after healing. Gossip must cope with that, too. */
  readonly calmLossRate: number;
  /** Probability that a connection breaks while a message is under way, at any time. */
  readonly brokenRate: number;
  /** How often several nodes crash at once. */
  readonly outages: number;
  /** The share of nodes that crash. */
  readonly outageShare: number;
  /** How many nodes crash or leave for good, limited to those that no other node joins through. */
  readonly gone: number;
  /** The share of crashes in which the machine goes down too, so that nothing says that a process
   * is missing. */
  readonly silentRate: number;
  /** How many nodes are started a second time elsewhere, while the first process may still run. */
  readonly namesakes: number;
  /** How many further nodes come and soon go for good. Where few can be remembered, they take the
   * place of others. */
  readonly visitors: number;
  /** The share of restarts at which the clock has been set back by up to an hour. */
  readonly setBackRate: number;
  /** The share of restarts at another address, limited to nodes that no other joins through. */
  readonly moveRate: number;
  /** The same for nodes that others join through, until healing; the machines file is then updated.
   * Also the probability that a founder moves once more after healing, without an update. */
  readonly seedMoveRate: number;
  /** The share of restarts at which the host name gets a new IP address, until healing. Running
   * processes send their datagrams to the old one for some seconds. */
  readonly ipChangeRate: number;
  /** The share of partitions, cut links and splits that reject connections instead of dropping them. */
  readonly rejectRate: number;
  /** How often a firewall stays for long, when the nodes have found one another. */
  readonly firewalls: number;
  /** How often the nodes, when they have found one another, are in two parts for so long that each
   * takes the other for dead. A founder has gone by then, so that no part can ask it for the other. */
  readonly splits: number;
  /** How often a node goes and comes back when all is well again. */
  readonly drills: number;
}

/** A good network, good machines, good clocks. */
export const NO_GOSSIP_FAULTS: GossipFaults = Object.freeze({
  ...NO_MACHINE_FAULTS,
  calmLossRate: 0,
  brokenRate: 0,
  partitionMaxMs: 20_000,
  pauseMaxMs: 10_000,
  outages: 0,
  outageShare: 0.3,
  downMaxMs: 10_000,
  gone: 0,
  silentRate: 0,
  namesakes: 0,
  visitors: 0,
  setBackRate: 0,
  moveRate: 0,
  seedMoveRate: 0,
  ipChangeRate: 0,
  rejectRate: 0,
  firewalls: 0,
  splits: 0,
  drills: 0,
});

/** Counts of everything that can happen in a run, good or bad, all zero. */
export function noGossipFaultCounts() {
  return {
    ...noFaultCounts(),
    /** Messages too large for a datagram, sent over a connection. */
    overTcp: 0,
    /** Those not delivered, because there was no route or no process. */
    overTcpLost: 0,
    /** Connections that a machine or a firewall refused. */
    refused: 0,
    /** Firewalls that stayed for long. */
    firewalls: 0,
    /** Restarts at a new address, or with a new IP address. */
    moved: 0,
    /** Processes that gave way to another one of the same name. */
    displaced: 0,
    /** Processes that left in good order. */
    left: 0,
    /** Nodes taken for down while they were up, or had just been. */
    falseAlarms: 0,
    /** How often the nodes were in two parts that took each other for dead. */
    split: 0,
    /** Nodes that went and came back when all was well. */
    drilled: 0,
    /** Rumors said. */
    said: 0,
    /** How often a process heard another's. */
    heard: 0,
    /** How many of those came by anti-entropy. */
    supplied: 0,
    /** How often a rumor was told. */
    told: 0,
    /** How many deliveries to other processes were due for rumors said after the faults. */
    toReach: 0,
    /** How many of those mongering missed: they came by anti-entropy or not at all. */
    unreached: 0,
  };
}

/** What happened in a run. */
export type GossipFaultCounts = ReturnType<typeof noGossipFaultCounts>;

/** Measures how far mongering alone spread rumors said after the faults: how many processes each
 * should reach, and how many it didn't reach as a rumor (Demers et al. 1987, section 1.4). */
export function countReach(
  { events, settledAt, knowledge }: GossipHistory,
): Pick<GossipFaultCounts, "toReach" | "unreached"> {
  const others = knowledge.filter((known) => known !== null).length - 1;
  const said = new Set<string>();
  let reached = 0;
  for (const event of events) {
    if (event.at < settledAt) continue;
    if (event.event === "said") {
      said.add(rumorKey({ origin: event.node, run: event.run, seq: event.seq }));
    } else if (event.event === "heard" && event.by === "rumor" && said.has(rumorKey(event.rumor))) {
      reached++;
    }
  }
  const toReach = said.size * Math.max(0, others);
  return { toReach, unreached: Math.max(0, toReach - reached) };
}
