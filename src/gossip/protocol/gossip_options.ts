/**
 * What a gossip node is given: its settings, the rules that simulated bugs replace, and its host.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import type { GossipMessage, NodeName, Rumor } from "./messages.ts";

/** Who starts: knowing nodes, asking nodes, or both. */
export const GOSSIP_MODES = ["push", "pull", "push-pull"] as const;

/** See {@linkcode GOSSIP_MODES}. */
export type GossipMode = (typeof GOSSIP_MODES)[number];

/** When nodes stop spreading a rumor (Demers et al., Epidemic Algorithms for Replicated Database
 * Maintenance, 1987, section 1.4). */
export interface MongeringOptions {
  readonly mode: GossipMode;
  /** Whether a node loses interest only by telling nodes that already know, or any node. */
  readonly reaction: "feedback" | "blind";
  /** Whether it stops after `k` such times in a row, or each time with probability 1/`k`. */
  readonly stop: "counter" | "coin";
  /** At least 1. A larger value misses fewer nodes and sends more. */
  readonly k: number;
}

/** Membership settings. See `membership.ts` for their effects. */
export interface MembershipOptions {
  /** Between two probes by a node. */
  readonly probeIntervalMs: Millis;
  /** A probed node must answer within this time; then others are asked to try. */
  readonly probeTimeoutMs: Millis;
  /** How many others to ask. */
  readonly indirectProbes: number;
  /** How long a suspect has to contradict. */
  readonly suspicionMs: Millis;
}

/**
 * Settings that suit networks of up to a thousand nodes, on one machine or many.
 *
 * - `probeIntervalMs`: a crashed node is first probed after one interval on average, and within t
 *   of them in all but e^-t of cases. An idle node sends two datagrams per interval, however many
 *   nodes there are.
 * - `probeTimeoutMs`: longer than a round trip, and at most half an interval, so that an indirect
 *   probe returns within it.
 * - `indirectProbes`: with datagram loss p, a live node is suspected in about
 *   (1 - (1-p)²)⁴ (1 - (1-p)⁴)^indirectProbes of its probes: 3 in 1000 at 20 %.
 * - `suspicionMs`: how long a node may be stopped or cut off without being missed, less the second
 *   or so its contradiction takes to reach all. A killed node is missed sooner, if its machine
 *   refuses everybody's connections (`refusals.ts`).
 */
export const DEFAULT_MEMBERSHIP: MembershipOptions = {
  probeIntervalMs: 500,
  probeTimeoutMs: 250,
  indirectProbes: 3,
  suspicionMs: 5000,
};

/** What a node remembers at most, and how long it tries; undefined for what real nodes have. In
 * simulations with smaller limits, seconds bring what otherwise takes hours. */
export interface NodeLimits {
  /** See `MAX_PIECES` in `seen_rumors.ts`. */
  readonly maxPieces?: number;
  /** How many other nodes to remember, live or gone. */
  readonly maxOthers?: number;
  /** See `MAX_QUEUED` in `member_news.ts`. */
  readonly maxNews?: number;
  /** See `MOST_TOLD` in `hot_rumors.ts`. */
  readonly maxTold?: number;
  /** See `LONGEST_HOT_MS` there. */
  readonly hotMaxMs?: Millis;
  /** See `SUPPLY_RUMORS` in `anti_entropy.ts`. */
  readonly maxSupplied?: number;
  /** See `RETRY_MS` in `lost_members.ts`. */
  readonly retryMs?: Millis;
  /** See `LAST_EXCHANGE_MS` in `membership.ts`. */
  readonly exchangeMaxMs?: Millis;
}

/** A node. */
export interface GossipOptions extends MongeringOptions, MembershipOptions, NodeLimits {
  readonly name: NodeName;
  /** Where others reach it: `HOST:PORT`. */
  readonly address: string;
  /** A number that no earlier process of the node has used: part of its rumors' identity. */
  readonly run: number;
  /** Higher than in earlier processes of the node, such as the time of day in milliseconds. */
  readonly incarnation: number;
  /** How many partners to tell at a time. */
  readonly fanout: number;
  /** The pause between rounds of telling. The first comes as soon as a rumor is heard. */
  readonly intervalMs: Millis;
  /** Between two exchanges of everything known, with one partner; null for none. */
  readonly antiEntropyMs: Millis | null;
  /** Whether other nodes confirm our rumors: one small message for each, which the measures rely
   * on. */
  readonly wantsReceipts: boolean;
  /** How many bytes of rumors to keep for others; the oldest go first. */
  readonly keepBytes: number;
  /** How many rumors to keep for others. */
  readonly keepRumors: number;
}

/** Rules that make rumors reach every node. */
export interface GossipRules {
  /** Whether known rumors are ignored. */
  readonly remembersSeen: boolean;
  /** Whether nodes exchange all they have. */
  readonly hasAntiEntropy: boolean;
  /** Whether nodes ever stop spreading a rumor. */
  readonly losesInterest: boolean;
}

/** The correct rules. */
export const GOSSIP_RULES: GossipRules = {
  remembersSeen: true,
  hasAntiEntropy: true,
  losesInterest: true,
};

/** What a node needs from its host. All calls are enqueued, and none calls back in. */
export interface GossipOutbox {
  /** Sends a message to this address (`HOST:PORT`). It may be lost, duplicated, delayed or
   * reordered. It may be larger than a datagram. */
  send(address: string, message: GossipMessage): void;
  /** Tries a TCP connection to this address. The host then calls `accepted` or `refused`, or neither
   * if there is no answer. */
  check(address: string): void;
  /** A rumor is new to this node. Called once for each, its own included (with 0 hops). */
  heard(rumor: Rumor): void;
  /** A node has joined, returned or gone. */
  peer(name: NodeName, isUp: boolean, address: string): void;
  /** Another process, at this address, has our name and started later: only one can stay. */
  displaced(address: string): void;
  /** It has left, and told the others. */
  left(): void;
}
