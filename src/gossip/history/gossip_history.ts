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

/**
 * One incarnation of a node, from start to exit. `run` is the incarnation's ID, unique in the
 * simulation.
 */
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
  /** Whether the process left gracefully, with time to get its rumors confirmed. */
  readonly isGraceful: boolean;
}

/** A process created its `seq`th rumor. */
export interface RumorCreated extends ProcessEvent {
  readonly event: "said";
  readonly seq: number;
  readonly text: string;
}

/**
 * A process delivered a rumor that it created, or that it received by rumor mongering or
 * anti-entropy.
 */
export interface RumorDelivered extends ProcessEvent {
  readonly event: "heard";
  readonly rumor: HistoryRumorId;
  readonly text: string;
  readonly by: "self" | "rumor" | "supply";
  /** Whether the process marked the rumor as older than itself. */
  readonly isEarlier: boolean;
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
 * How many times a process sent a rumor by rumor mongering. A large rumor is counted when it is
 * offered, not when it is sent on request.
 */
export interface RumorSendCount extends NodeIncarnation {
  readonly rumor: HistoryRumorId;
  readonly sendCount: number;
  readonly lastAt: Millis;
}

/** A process's state at the end of the run. */
export interface GossipNodeState {
  readonly run: number;
  /** The rumors in the process's store, oldest first. */
  readonly storedRumors: readonly HistoryRumorId[];
  /**
   * For each rumor that the process created recently, how many other nodes have sent a receipt;
   * oldest first.
   */
  readonly reachCounts: readonly number[];
  /** How many rumors the process was still spreading. */
  readonly hotCount: number;
  /** The nodes that the process considered up, including its own node. */
  readonly upNodes: readonly ProcessId[];
  readonly isReady: boolean;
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
  /** The maximum number of times that one process may send a rumor. */
  readonly maxSends: number;
  /**
   * The maximum number of times that all processes together may send a rumor created after the
   * faults.
   */
  readonly maxTotalSends: number;
  /** Whether every receipt sent after the network had settled was received. */
  readonly areReceiptsReliable: boolean;
  /**
   * The time limits for all nodes to learn of a rumor, of a node going down, and of a node coming
   * up. They apply only while there are no faults.
   */
  readonly latencyBoundsMs: Readonly<Record<"rumor" | "down" | "up", Millis>>;
  readonly exchange: ExchangeLimits;
  /** The longest time that a rumor spends in transit over all its hops, after the faults. */
  readonly maxTransitMs: Millis;
  /** The largest relative difference between the rates of two clocks. */
  readonly driftRate: number;
}

/** A long-lived firewall, or a short outage, in a network without other faults. */
export interface FirewallPeriod {
  /** A noun phrase, for violation messages. */
  readonly description: string;
  /** The node that the firewall separates from all others, if any. */
  readonly isolatedNode: ProcessId | null;
  readonly at: Millis;
  /**
   * When the firewall had been removed and the nodes had reconnected; Infinity if they never
   * reconnected.
   */
  readonly recoveredAt: Millis;
}

/** A pair of nodes. Each time is Infinity until its event happens. */
export interface GossipLink {
  readonly ends: readonly [ProcessId, ProcessId];
  /** When one of them first added the other. */
  addedAt: Millis;
  /** When one first sent the other a message of rumor mongering or anti-entropy. */
  firstUsedAt: Millis;
}

/** A message that an unrelated node accepted, at an address where the process of `to` had run. */
export interface NetworkMerge {
  readonly from: ProcessId;
  readonly to: ProcessId;
  readonly at: Millis;
}

/** A restart of all nodes, one after another, in a network without other faults. */
export interface RollingRestart {
  /** The rumors that any node stored before and after it. */
  readonly storedBefore: readonly HistoryRumorId[];
  readonly storedAfter: readonly HistoryRumorId[];
  /** The rumors that every node stored before it. */
  readonly storedByAll: readonly HistoryRumorId[];
  /** When each new process became ready, if the next restart waited for that. */
  readonly readyProcesses: readonly ProcessEvent[];
  readonly endAt: Millis;
}

export interface GossipHistory {
  readonly nodes: number;
  /** In chronological order. */
  readonly events: readonly GossipEvent[];
  /** In any order. */
  readonly sendCounts: readonly RumorSendCount[];
  /** One log for each process. */
  readonly exchanges: readonly ExchangeLog[];
  readonly firewalls: readonly FirewallPeriod[];
  /** Their use is recorded only if the nodes gossip among neighbors. */
  readonly links: readonly GossipLink[];
  readonly firstMerge: NetworkMerge | null;
  /** Only those in which no store could overflow. */
  readonly rollingRestarts: readonly RollingRestart[];
  /**
   * When the network settled: the faults had ended, and the nodes had been given time to reconnect.
   * Infinity if the run ended earlier.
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
  once: "Each process delivers each rumor at most once",
  intact:
    "Rumors are delivered unchanged, and a process always delivers the rumors that it creates",
  // When the store is full, the oldest rumor is evicted first.
  kept: "A process stores the rumors that it has delivered, up to its storage limits",
  peers: "A process is notified alternately that another node is up and that it is down",
  // This property also excludes false up and down events.
  members: "After the faults end, each node sees exactly the nodes that are up",
  everywhere: "In the end, every node that is up has received every rumor that any node stores",
  silent: "Once every node has every rumor, rumors are no longer sent",
  // This property also limits the total over all nodes.
  bounded: "No node sends a rumor more often than its settings allow",
  measured: "A node knows how many other nodes have received its rumors",
  pace: "Without faults, all nodes soon learn of a rumor, and of a node that joins or leaves",
  reachable: "Firewalls and short outages get no reachable node reported down, and none flaps",
  exchanges: "An anti-entropy exchange gives both nodes exactly the rumors that they are missing",
  schedule: "A node starts anti-entropy when it is due, and no more often",
  neighbors: "With --neighbors, rumors and anti-entropy use only the links that were added",
  earlier: "A process marks the rumors from before its start, and no others",
  apart: "An unrelated node that takes over an address doesn't join the network",
  restarts: "A rolling restart loses no rumor, and a node is ready once it has the earlier rumors",
} as const;

export type GossipProperty = keyof typeof GOSSIP_PROPERTY_DESCRIPTIONS;
