/**
 * Options of a simulated token ring run.
 *
 * @module
 */

import type { Millis, ProcessId } from "../../core/protocol/process.ts";
import type { Random } from "../../core/protocol/random.ts";
import type { RingMessage } from "../protocol/messages.ts";
import type { TokenRingOutbox } from "../protocol/outbox.ts";
import type { TokenRing } from "../protocol/token_ring.ts";
import type { RingFaults } from "./ring_faults.ts";
import type { TokenRingOptions } from "../protocol/ring_options.ts";

/** Makes a node, or a variation of it. */
export type RingMaker = (
  options: TokenRingOptions,
  outbox: TokenRingOutbox,
  random: Random,
  now: Millis,
) => SimulatedRing;

/** A node as the simulator calls it. */
export interface SimulatedRing extends TokenRing {
  /** A message was rejected by a closed port or a firewall. The real node has no such input. */
  rejected?(to: ProcessId, message: RingMessage, now: Millis): void;
}

/** A run. */
export interface RingSimulationOptions {
  readonly seed: number;
  readonly nodes: number;
  readonly leaseMs: Millis;
  /** How long the token rests at each node while nobody waits. */
  readonly paceMs: Millis;
  /** The number of nodes where somebody asks for a token each time the node is started. */
  readonly starters: number;
  /** The longest pause before that. */
  readonly startMaxMs: Millis;
  /** How many nodes start later than the others, at any time during the fault period. */
  readonly lateNodes: number;
  /** The share of nodes that want a different successor than the file's. */
  readonly wishRate: number;
  /** The share of starts at which a node's file lists the machines in another sequence. */
  readonly otherFileRate: number;
  /** How many users per node. */
  readonly users: number;
  /** The pause between two requests of a user is drawn evenly from this range. */
  readonly pauseMinMs: Millis;
  readonly pauseMaxMs: Millis;
  /** The longest normal use. */
  readonly holdMaxMs: Millis;
  /** The share of long uses. */
  readonly longHoldRate: number;
  /** The longest of those. */
  readonly longHoldMaxMs: Millis;
  /** The share of requests that are given up if not granted before. */
  readonly giveUpRate: number;
  /** After this long. */
  readonly patienceMaxMs: Millis;
  /** While there are faults, a new epoch begins after this many grants. */
  readonly grantsPerEpoch: number;
  readonly faults: RingFaults;
  /** How long faults last; then everything heals. */
  readonly faultPeriodMs: Millis;
  /** A token must be alive this long after the healing. */
  readonly recoveryMs: Millis;
  /** After that, how long the lock is requested. */
  readonly loadMs: Millis;
  /** Then everybody must be served within this time, not counting the uses themselves. */
  readonly livenessMs: Millis;
  readonly makeRing?: RingMaker;
}
