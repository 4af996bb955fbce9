/**
 * What happened on a token ring, as seen by an observer outside all machines, on its own clock.
 *
 * @module
 */

import type { Millis, ProcessId } from "../../core/protocol/process.ts";

/** What happened to a request for the lock. */
interface RequestEvent {
  readonly at: Millis;
  readonly node: ProcessId;
  /** Unique among the requests of a run. */
  readonly request: number;
}

/** A user at a node began to wait for the lock. */
export interface LockAsked extends RequestEvent {
  readonly event: "asked";
}

/** A user began to use the lock. */
export interface LockGranted extends RequestEvent {
  readonly event: "granted";
  /** The fencing number. */
  readonly fence: number;
}

/** The lock is no longer in use: its user has finished, or was ended with the lease. */
export interface LockEnded extends RequestEvent {
  readonly event: "ended";
}

/** The token came to a node, or was made there. */
export interface TokenArrived {
  readonly event: "arrived";
  readonly at: Millis;
  readonly node: ProcessId;
  readonly epoch: number;
  readonly sequence: number;
}

/** Something that happened. */
export type RingEvent =
  | LockAsked
  /** The wait ended without a grant: the user gave up, or the node is gone. */
  | ({ readonly event: "withdrawn" } & RequestEvent)
  | LockGranted
  | LockEnded
  | TokenArrived;

/** What a node knew at the end. */
export interface RingNodeKnowledge {
  readonly epoch: number;
  /** The view's number, and the nodes in it. */
  readonly view: number;
  readonly members: readonly ProcessId[];
  /** Whether it thinks that no majority can be reached. */
  readonly isCutOff: boolean;
}

/** How long things may take in a run while nothing goes wrong. */
export interface RingBounds {
  /** From one node to the next. */
  readonly hopMs: Millis;
  /** To get a lease for the lock where the token is. */
  readonly grantMs: Millis;
  /** Until the token knows that somebody waits. */
  readonly noticeMs: Millis;
  /** To replace a lost token. */
  readonly repairMs: Millis;
  /** How often nodes ask for a new epoch: at most once in each process, and once after each pause.
   * Undefined if that isn't known. */
  readonly campaigns?: { readonly processes: number; readonly pauseMs: Millis };
}

/** A crash of the node that had the token. */
export interface HolderCrash {
  readonly node: ProcessId;
  readonly at: Millis;
  /** Nothing else went wrong until then, or shortly before. */
  readonly calmUntil: Millis;
}

/** A part of the run. */
export interface Period {
  readonly since: Millis;
  readonly until: Millis;
}

/** The time in which the same links of a minority were cut, and nothing else went wrong. */
export interface LastingFault extends Period {
  /** A majority that had all links among itself. */
  readonly healthy: readonly ProcessId[];
  /** How long a request there may wait while the lock is free. */
  readonly waitMs: Millis;
  /** By node: whether it had two-way contact with a majority, and whether it said so at the end. */
  readonly hasQuorum: readonly boolean[];
  readonly reportsQuorum: readonly boolean[];
}

/** A run. */
export interface RingHistory {
  readonly nodes: number;
  /** In chronological order. */
  readonly events: readonly RingEvent[];
  /** From then on everything went well, and there was time to make a token; Infinity if the run
   * ended before. */
  readonly settledAt: Millis;
  /** From then on nobody asked for the lock, and the token had time to reach everybody; Infinity if
   * the run ended before. */
  readonly quietAt: Millis;
  /** When the run ended. */
  readonly endAt: Millis;
  /** Once all is well, a node knows within this time that another waits. */
  readonly noticeMs: Millis;
  readonly bounds: RingBounds;
  /** Those whose repair can be judged. */
  readonly crashes: readonly HolderCrash[];
  /** When nothing had gone wrong for a while. */
  readonly calm: readonly Period[];
  /** Undefined if the run had none that can be judged. */
  readonly lasting?: LastingFault;
  /** What each node knew at the end; null for one that wasn't up. */
  readonly knowledge: readonly (RingNodeKnowledge | null)[];
}

/** What a token ring promises, in words, in the order it is judged. */
export const RING_MEANINGS = {
  exclusion: "At most one node uses the lock at a time",
  fencing: "Each grant has a higher fencing number than all earlier ones",
  "one-token": "There is only one token in each epoch",
  majority: "A connected majority gets the lock whatever links the others have lost",
  // It reaches every node, and all agree on who is in the ring.
  alive: "After the faults end, there is one token, and all nodes agree on it",
  served: "After the faults end, every waiting node gets the lock",
  rotation: "After the faults end, every waiting node gets it within one rotation of the token",
  pace: "Waits and repairs take no longer than the network explains",
  // The simulator checks this itself.
  liveness: "After the faults end, the run finishes in time",
} as const;

/** A promise of a token ring. */
export type RingProperty = keyof typeof RING_MEANINGS;
