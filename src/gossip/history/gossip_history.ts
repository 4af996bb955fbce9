/** The history of a gossip network, as recorded by a global observer with a single clock. */

import type { Millis, ProcessId } from "../../base/process.ts";
import type { ExchangeLimits, ExchangeLog } from "./exchange_steps.ts";

/**
 * Identifies a rumor by its origin node, that node's incarnation (`run`), and a sequence number.
 */
export interface HistoryRumorId {
  readonly origin: ProcessId;
  readonly run: number;
  readonly seq: number;
}

/** One incarnation of a node, from start to exit. `run` numbers it uniquely in the simulation. */
export interface NodeIncarnation {
  readonly node: ProcessId;
  readonly run: number;
}

interface ProcessEvent extends NodeIncarnation {
  readonly at: Millis;
}

interface ProcessStarted extends ProcessEvent {
  readonly event: "began";
}

/** A process crashed or left. */
interface ProcessExited extends ProcessEvent {
  readonly event: "ended";
  /** Whether it left gracefully, with time to get its rumors confirmed. */
  readonly isGraceful: boolean;
}

/** A process created its `seq`th rumor. */
export interface RumorCreated extends ProcessEvent {
  readonly event: "said";
  readonly seq: number;
  readonly text: string;
}

/** A process delivered a rumor: its own, or one received by rumor mongering or anti-entropy. */
export interface RumorDelivered extends ProcessEvent {
  readonly event: "heard";
  readonly rumor: HistoryRumorId;
  readonly text: string;
  readonly by: "self" | "rumor" | "supply";
}

/** A process reported another node as up or down. */
interface PeerChanged extends ProcessEvent {
  readonly event: "peer";
  readonly peerNode: ProcessId;
  readonly isUp: boolean;
}

export type GossipEvent =
  | ProcessStarted
  | ProcessExited
  | RumorCreated
  | RumorDelivered
  | PeerChanged;

/**
 * How often a process sent a rumor by rumor mongering. A large rumor counts when it is offered, not
 * when it is sent on request.
 */
export interface RumorSendCount extends NodeIncarnation {
  readonly rumor: HistoryRumorId;
  readonly sendCount: number;
  readonly lastAt: Millis;
}

/** A process's state at the end of the run. */
export interface GossipNodeState {
  readonly run: number;
  /** Oldest first. */
  readonly storedRumors: readonly HistoryRumorId[];
  /** For each of its latest rumors, how many other nodes have sent a receipt; oldest first. */
  readonly reachCounts: readonly number[];
  /** How many rumors the process was still spreading. */
  readonly hotCount: number;
  /** The nodes that it considered up, including itself. */
  readonly upNodes: readonly ProcessId[];
}

/** Limits for all processes. */
export interface GossipLimits {
  /** The maximum number of rumors in a store. */
  readonly keepRumors: number;
  /** The maximum size of a store: two bytes per UTF-16 unit, plus some overhead per rumor. */
  readonly keepBytes: number;
  /**
   * The maximum number of sequence ranges tracked per origin process; Infinity if the limit is
   * never reached.
   */
  readonly maxRanges: number;
  /** How often a process may send a rumor. */
  readonly maxSends: number;
  /** How often all processes together may send a rumor that was created after the faults. */
  readonly maxTotalSends: number;
  /** Whether no receipt was lost after the network had settled. */
  readonly areReceiptsReliable: boolean;
  /**
   * Without faults, the time limits for all nodes to learn of a rumor, of a node going down, and of
   * a node coming up.
   */
  readonly latencyBoundsMs: Readonly<Record<"rumor" | "down" | "up", Millis>>;
  readonly exchange: ExchangeLimits;
}

/** A long-lived firewall in a network without other faults. */
export interface FirewallPeriod {
  /** A noun phrase, for violation messages. */
  readonly description: string;
  /** The node that the firewall separates from all others, if any. */
  readonly isolatedNode: ProcessId | null;
  readonly at: Millis;
  /**
   * When the firewall was gone and the nodes had found each other again; Infinity if they never
   * did.
   */
  readonly recoveredAt: Millis;
}

export interface GossipHistory {
  readonly nodes: number;
  /** In chronological order. */
  readonly events: readonly GossipEvent[];
  /** In any order. */
  readonly sendCounts: readonly RumorSendCount[];
  /** One for each process. */
  readonly exchanges: readonly ExchangeLog[];
  readonly firewalls: readonly FirewallPeriod[];
  /**
   * When the faults had ended and the nodes had had time to find each other; Infinity if the run
   * ended before.
   */
  readonly settledAt: Millis;
  /** When all nodes had all rumors and no rumor was hot; Infinity if that never happened. */
  readonly quiescentAt: Millis;
  readonly endAt: Millis;
  readonly limits: GossipLimits;
  /** Each node's final state; null for a node that was down. */
  readonly finalStates: readonly (GossipNodeState | null)[];
}

export function rumorKey({ origin, run, seq }: HistoryRumorId): string {
  return `${origin}.${run}.${seq}`;
}

/**
 * The properties of a gossip network, in the order in which they are checked. The keys are part of
 * the JSON output.
 */
export const GOSSIP_PROPERTY_DESCRIPTIONS = {
  once: "Each process hears each rumor at most once",
  intact: "Rumors are heard exactly as they were said, and a process always hears its own",
  // The oldest rumor is evicted first.
  kept: "The list of a process contains the rumors that it has heard, as far as there is room",
  peers: "A process is notified alternately that another node is up and that it is down",
  // No false up or down events occur either.
  members: "After the faults end, each node sees exactly the nodes that are up",
  everywhere: "In the end, every node that is up has heard every rumor that is in any node's list",
  silent: "Once every node has every rumor, rumors are no longer sent",
  // The total of all nodes is limited too.
  bounded: "No node sends a rumor more often than its settings allow",
  measured: "A node knows how many others have heard its rumors",
  pace: "Without faults, all nodes soon learn of a rumor, and of a node that joins or leaves",
  reachable: "A firewall causes no reachable node to be reported down, and no node to flap",
  exchanges: "An anti-entropy exchange gives both nodes exactly the rumors that they are missing",
  schedule: "A node starts anti-entropy when it is due, and no more often",
} as const;

export type GossipProperty = keyof typeof GOSSIP_PROPERTY_DESCRIPTIONS;
