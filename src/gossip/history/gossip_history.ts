/**
 * What happened in a gossip network, as seen by an observer outside all machines, by its own clock.
 *
 * @module
 */

import type { Millis, ProcessId } from "../../core/protocol/process.ts";
import type { ExchangeLimits, ExchangeLog } from "./exchange_steps.ts";

/** Identifies a rumor: its origin, the process of that node, and its number in that process. */
export interface SaidRumor {
  readonly origin: ProcessId;
  readonly run: number;
  readonly seq: number;
}

/** A process of a node, with a unique number in the whole run. */
export interface NodeRun {
  readonly node: ProcessId;
  readonly run: number;
}

/** An event at a process. */
interface Happened extends NodeRun {
  readonly at: Millis;
}

/** A process began. */
interface ProcessBegan extends Happened {
  readonly event: "began";
}

/** A process ended, by a crash or by leaving. */
interface ProcessEnded extends Happened {
  readonly event: "ended";
  /** Whether it had time to see that others have its rumors. */
  readonly isGoodbye: boolean;
}

/** Its user said its `seq`th rumor. */
export interface RumorSaid extends Happened {
  readonly event: "said";
  readonly seq: number;
  readonly text: string;
}

/** It heard a rumor: its own, one told as a rumor, or one supplied by anti-entropy. */
export interface RumorHeard extends Happened {
  readonly event: "heard";
  readonly rumor: SaidRumor;
  readonly text: string;
  readonly by: "self" | "rumor" | "supply";
}

/** It took another node for up, or down. */
interface PeerChanged extends Happened {
  readonly event: "peer";
  readonly other: ProcessId;
  readonly isUp: boolean;
}

/** Any event. */
export type GossipEvent = ProcessBegan | ProcessEnded | RumorSaid | RumorHeard | PeerChanged;

/** How often a process told others a rumor. Sending a large one on request isn't telling: it was
 * told when it was offered. */
export interface Telling extends NodeRun {
  readonly rumor: SaidRumor;
  readonly times: number;
  readonly lastAt: Millis;
}

/** What a process knew at the end. */
export interface GossipNodeKnowledge {
  readonly run: number;
  /** Its list: the rumors it keeps for others, in its order. */
  readonly kept: readonly SaidRumor[];
  /** How many other nodes have its latest own rumors, as far as it knows; the latest last. */
  readonly reached: readonly number[];
  /** How many rumors it was still telling. */
  readonly hot: number;
  /** Nodes it saw up, itself included. */
  readonly up: readonly ProcessId[];
}

/** Limits for all processes. */
export interface GossipLimits {
  /** The most rumors in a list. */
  readonly keepRumors: number;
  /** The most bytes in a list: two per UTF-16 unit, and some overhead per rumor. */
  readonly keepBytes: number;
  /** How many gapless ranges of what one process said are told apart; Infinity if that is never
   * reached. */
  readonly maxPieces: number;
  /** How often a process may tell a rumor. */
  readonly told: number;
  /** How often all processes together may tell a rumor said after the faults. */
  readonly toldByAll: number;
  /** Whether no receipt was lost after the network had settled. */
  readonly areReceiptsSure: boolean;
  /** While all is well, all nodes know within this time of a rumor, of a node that went, and of one
   * that came. */
  readonly paceMs: Readonly<Record<"rumor" | "down" | "up", Millis>>;
  readonly exchange: ExchangeLimits;
}

/** A long-lived firewall in a network without other faults. */
export interface FirewallPeriod {
  /** A noun phrase. */
  readonly description: string;
  /** The node that it separates from all others; null if there is none. */
  readonly isolated: ProcessId | null;
  readonly at: Millis;
  /** When it was gone and the nodes had found one another again; Infinity if they never had. */
  readonly recoveredAt: Millis;
}

/** A run. */
export interface GossipHistory {
  readonly nodes: number;
  /** In chronological order. */
  readonly events: readonly GossipEvent[];
  /** In any order. */
  readonly tellings: readonly Telling[];
  /** One for each process. */
  readonly exchanges: readonly ExchangeLog[];
  readonly firewalls: readonly FirewallPeriod[];
  /** When the faults were over and the nodes had had time to find one another; Infinity if the run
   * ended before. */
  readonly settledAt: Millis;
  /** When all nodes had everything and none was telling anything; Infinity if that never came. */
  readonly stillAt: Millis;
  /** When the run ended. */
  readonly endAt: Millis;
  readonly limits: GossipLimits;
  /** What each node knew at the end; null for one that wasn't up. */
  readonly knowledge: readonly (GossipNodeKnowledge | null)[];
}

/** Identifies a rumor. */
export function rumorKey({ origin, run, seq }: SaidRumor): string {
  return `${origin}.${run}.${seq}`;
}

/** What a gossip network promises, in words, in the order it is judged. */
export const GOSSIP_MEANINGS = {
  once: "Each process hears each rumor at most once",
  intact: "Rumors are heard exactly as they were said, and a process always hears its own",
  // The oldest goes first.
  kept: "The list of a process contains the rumors that it has heard, as far as there is room",
  peers: "A process is told alternately that another node is up and that it is down",
  // And nothing changes.
  members: "After the faults end, each node sees exactly the nodes that are up",
  everywhere: "In the end, every node that is up has heard every rumor that is in any node's list",
  silent: "Once every node has every rumor, rumors are no longer sent",
  // Nor do all together.
  bounded: "No node sends a rumor more often than its settings allow",
  measured: "A node knows how many others have heard its rumors",
  pace: "Without faults, all nodes soon know of a rumor, and of a node that comes or goes",
  reachable: "A firewall gets no node reported down that others reach, and makes no node flap",
  exchanges: "An exchange of anti-entropy gives both nodes exactly the rumors that they lack",
  schedule: "A node starts anti-entropy when it is due, and no more often",
} as const;

/** A promise of a gossip network. */
export type GossipProperty = keyof typeof GOSSIP_MEANINGS;
