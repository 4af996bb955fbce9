/**
 * The outputs of a token ring node. The host queues them, and never calls back into the node from
 * these methods.
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import type { RingMessage, RingView, Token, Vote } from "./messages.ts";
import type { ListState } from "./state_file.ts";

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
  /** Stores a vote, which must be durable before any later message is sent. */
  storeVote(vote: Vote): void;
  /** Likewise, stores the highest fencing number that a lease supported here may cover. */
  storeFenceLimit(fenceLimit: number): void;
  /** Likewise, stores the state of `list_layer.ts`. */
  storeListState(state: ListState): void;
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
