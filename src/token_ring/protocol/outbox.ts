/**
 * The outputs of a token ring node. The host queues them, and never calls back into the node from
 * these methods.
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import type {
  ListQuery,
  MachineId,
  RingMessage,
  RingView,
  Rival,
  Token,
  Vote,
} from "./messages.ts";

/** Identifies a lock request at one node. */
export type LockRequestId = number;

export interface LockRequest {
  readonly id: LockRequestId;
  /** Whether it is for a command, which a guard kills before the lease expires. */
  readonly isGuarded: boolean;
}

export interface TokenRingOutbox {
  /** Sends a datagram to another node. It may be lost, duplicated, delayed or reordered. */
  send(to: ProcessId, message: RingMessage): void;
  /** Sends a query to a machine of another ring's list, unless this node's file has its address. */
  sendToOtherRing?(to: MachineId, query: ListQuery): void;
  /** Stores a vote, which must be durable before any later message is sent. */
  storeVote(vote: Vote): void;
  /**
   * Stores durably that the current list is in use, with this epoch floor.
   *
   * @param isComplete Whether the change is complete, so that the previous lists can be dropped.
   */
  storeList(floor: number, isComplete: boolean): void;
  /** Stores durably that the node reports to a changing node, until a change is complete. */
  storeReported?(): void;
  /** Stores durably which rings the node waits for, until a change is complete. */
  storeRivals?(rivals: readonly Rival[]): void;
  /** The ring's first token was created with this node's vote, although these machines were silent. */
  startedWithout?(absent: readonly ProcessId[]): void;
  /** The ring that this node waited for is gone, and the node takes part again. */
  otherRingGone?(): void;
  tokenArrived(token: Token): void;
  viewChanged(view: RingView): void;
  /**
   * Reports whether a majority of the machines replies to this node. The count includes this node.
   */
  quorumChanged(hasQuorum: boolean, reachableCount: number): void;
  /**
   * The request holds the lock until `leaseUntil`, unless the lease is extended. The lock's user
   * must have stopped by then.
   */
  granted(request: LockRequestId, fence: number, leaseUntil: Millis): void;
  extended(request: LockRequestId, leaseUntil: Millis): void;
  /** The request has lost the lock, because the lease expired before it could be extended. */
  lost(request: LockRequestId): void;
  /** Another node holds the lock. Repeated while a request is waiting. */
  busy(holder: ProcessId, fence: number): void;
  /** The node has left the ring, and no other node depends on it. */
  left(): void;
}

/** Sends a message to all other machines in the file, including those outside the view. */
export function broadcast(
  message: RingMessage,
  { self, size, outbox }: { self: ProcessId; size: number; outbox: TokenRingOutbox },
): void {
  for (let node = 0; node < size; node++) {
    if (node !== self) outbox.send(node, message);
  }
}
