/** The history of a token ring, as recorded by a global observer with a single clock. */

import type { Millis, ProcessId } from "../../base/process.ts";

interface RequestEvent {
  readonly at: Millis;
  readonly node: ProcessId;
  /** Unique among the requests of a run. */
  readonly request: number;
}

/** A user at a node requested the lock. */
export interface LockRequested extends RequestEvent {
  readonly event: "asked";
}

/** A user started to use the lock. */
export interface LockGranted extends RequestEvent {
  readonly event: "granted";
  /** The fencing number. */
  readonly fence: number;
}

/**
 * The lock is no longer in use: its user has finished, or was terminated when the lease expired.
 */
export interface LockEnded extends RequestEvent {
  readonly event: "ended";
}

/** The token arrived at a node, or was created there. */
export interface TokenArrived {
  readonly event: "arrived";
  readonly at: Millis;
  readonly node: ProcessId;
  readonly epoch: number;
  readonly sequence: number;
}

export type RingEvent =
  | LockRequested
  /** The wait ended without a grant: the user cancelled it, or the node exited. */
  | ({ readonly event: "withdrawn" } & RequestEvent)
  | LockGranted
  | LockEnded
  | TokenArrived;

/** A node's state at the end of the run. */
export interface RingNodeState {
  readonly epoch: number;
  /** The number of the node's view; `members` lists the nodes in that view. */
  readonly view: number;
  readonly members: readonly ProcessId[];
  readonly hasNoQuorum: boolean;
}

/** Upper bounds on latencies while there are no faults. */
export interface RingBounds {
  /** The time for one hop of the token. */
  readonly hopMs: Millis;
  /** The time to get a lease at the node that has the token. */
  readonly grantMs: Millis;
  /** The time until the token's owner learns of a waiting node. */
  readonly wantDeliveryMs: Millis;
  /** The time to replace a lost token. */
  readonly recoveryMs: Millis;
  /**
   * Limits how often nodes may campaign for a new epoch: once per process, and once after each
   * backoff. Undefined if the limit is unknown.
   */
  readonly campaigns?: {
    readonly processes: number;
    readonly backoffMs: Millis;
  };
}

/** A crash of the node that had the token. */
export interface HolderCrash {
  readonly node: ProcessId;
  readonly at: Millis;
  /** There was no other fault from shortly before the crash until this time. */
  readonly faultFreeUntil: Millis;
  /** How much longer the recovery may take because datagrams were lost; 0 by default. */
  readonly retriesMs?: Millis;
}

/** The guard terminated a command, because its lease was about to expire. */
export interface KilledJob {
  readonly node: ProcessId;
  readonly at: Millis;
  /** Whether the holder had no fault that a command isn't promised to survive. */
  readonly wasHolderHealthy: boolean;
}

export interface Period {
  readonly since: Millis;
  readonly until: Millis;
}

/**
 * A period in which a fixed set of links to a minority of the nodes was cut, and there were no
 * other faults.
 */
export interface PersistentFault extends Period {
  /** A fully connected majority. */
  readonly healthy: readonly ProcessId[];
  /** How long a request at a node in the majority may wait while the lock is free. */
  readonly waitMs: Millis;
  /**
   * By node: whether the node had two-way contact with a majority (`hasQuorum`), and whether it
   * reported a quorum at the end of the period (`reportsQuorum`).
   */
  readonly hasQuorum: readonly boolean[];
  readonly reportsQuorum: readonly boolean[];
}

export interface RingHistory {
  readonly nodes: number;
  /** In chronological order. */
  readonly events: readonly RingEvent[];
  /**
   * The time by which the faults had ended and the nodes had had time to create a token; Infinity
   * if the run ended earlier.
   */
  readonly settledAt: Millis;
  /**
   * The time by which the requests had ended and the token had had time to reach every node;
   * Infinity if the run ended earlier.
   */
  readonly quietAt: Millis;
  readonly endAt: Millis;
  /** Without faults, a node learns within this time that another node is waiting for the lock. */
  readonly wantDeliveryMs: Millis;
  /** Whether the token may skip a node whose request the owner hasn't learned of yet. */
  readonly skipsIdleMembers: boolean;
  readonly bounds: RingBounds;
  /** When so many state files were lost that the ring may have forgotten its latest epochs. */
  readonly stateLosses?: readonly Millis[];
  readonly killedJobs: readonly KilledJob[];
  /** The crashes whose recovery time can be checked. */
  readonly crashes: readonly HolderCrash[];
  /** The periods with no faults during them or shortly before them. */
  readonly faultFreePeriods: readonly Period[];
  /** Undefined if the run had no persistent fault that can be checked. */
  readonly persistentFault?: PersistentFault;
  /** Each node's final state; null for a node that was down. */
  readonly finalStates: readonly (RingNodeState | null)[];
}

/** Descriptions of a token ring's properties, in the order in which they are checked. */
export const RING_PROPERTY_DESCRIPTIONS = {
  exclusion: "At most one node uses the lock at a time",
  fencing: "Each grant has a higher fencing number than all earlier ones",
  "one-token": "There is only one token in each epoch",
  renewal: "A healthy holder keeps the lock through short outages",
  majority: "A connected majority gets the lock whatever links the others have lost",
  // The token reaches every node, and all nodes agree on the view.
  alive: "After the faults end, there is one token, and all nodes agree on it",
  served: "After the faults end, every waiting node gets the lock",
  rotation: "After the faults end, every waiting node gets it within one rotation of the token",
  pace: "Waits and repairs take no longer than the network explains",
  // The simulator checks this itself.
  liveness: "After the faults end, the run finishes in time",
} as const;

export type RingProperty = keyof typeof RING_PROPERTY_DESCRIPTIONS;
