/**
 * What a node of a token ring asks of its host. Everything is enqueued, and nothing calls back in.
 *
 * @module
 */

import type { Millis, ProcessId } from "../../core/protocol/process.ts";
import type { RingMessage, RingView, Token, Vote } from "./messages.ts";
import type { TokenRingOptions } from "./ring_options.ts";

/** Identifies a lock request at one node. */
export type LockRequest = number;

/** A host. */
export interface TokenRingOutbox {
  /** Sends a datagram to another node. It may be lost, doubled, late or reordered. */
  send(to: ProcessId, message: RingMessage): void;
  /** Must be durable before anything sent after it leaves. */
  store(vote: Vote): void;
  /** The same for the state of the list: it is in use, with this floor.
   *
   * @param isComplete Whether the previous lists are done with. */
  storeList(floor: number, isComplete: boolean): void;
  /** The token has come. */
  arrived(token: Token): void;
  /** The members have changed. */
  viewed(view: RingView): void;
  /** Whether a majority of the machines answers this node. `reached` includes this one. */
  quorum(hasQuorum: boolean, reached: number): void;
  /** The request has the lock until `leaseUntil`, unless extended. Whatever uses it must have ended
   * by then. */
  granted(request: LockRequest, fence: number, leaseUntil: Millis): void;
  /** Lease extended. */
  extended(request: LockRequest, leaseUntil: Millis): void;
  /** The lease could not be extended, and is over. */
  lost(request: LockRequest): void;
  /** Another node has the lock now. Repeated while a request waits. */
  busy(holder: ProcessId, fence: number): void;
  /** It has left: nobody relies on it any more. */
  left(): void;
}

/** Sends a message to all other machines in the file, in the view or not, except `except`. */
export function broadcast(
  message: RingMessage,
  { self, size }: TokenRingOptions,
  outbox: TokenRingOutbox,
  except: readonly ProcessId[] = [],
): void {
  for (let node = 0; node < size; node++) {
    if (node !== self && !except.includes(node)) outbox.send(node, message);
  }
}
