/**
 * The lock of a token ring: the same whether it comes from the node in this process or from one in
 * another process on this machine.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import type { RingCommand } from "../wire/ring_control_messages.ts";

export { RING_COMMANDS, type RingCommand } from "../wire/ring_control_messages.ts";

/** Hears what becomes of a lock request. Times are those of `performance.now()`. */
export interface LockListener {
  /** It has the lock. Whatever uses it must have ended by `until`, unless extended. */
  granted(fence: number, until: Millis): void;
  /** Lease extended. */
  extended(until: Millis): void;
  /** It has lost the lock; or its wait is over because the node ends, and it may wait at another.
   * Nothing else follows. */
  lost(reason: string): void;
  /** It won't get the lock, and asking again wouldn't help. Nothing else follows. */
  refused(reason: string): void;
  /** The node hasn't said anything yet; it may do so later. */
  unanswered?(reason: string): void;
  /** Somebody else has the lock now. Repeated now and then. */
  busy(holder: string, fence: number): void;
  /** Whether a majority of the machines answers. Without one this node gets no lock.
   *
   * @param waitsFor Why the node takes no part in the ring yet, if that is the cause. */
  quorum(hasQuorum: boolean, reached: number, machines: number, waitsFor?: string): void;
}

/** Hears what becomes of a command from another process. */
export interface RingAsker extends Pick<LockListener, "busy" | "quorum"> {
  /** It is done. A lock is held, with this fencing number. Nothing else follows. */
  done(story: string, fence: number | null): void;
  /** It can't be done, or is over. Nothing else follows. */
  refused(reason: string): void;
}

/** The user of a node. */
export interface RingUser {
  /** Obeys a command from another process. Returns a function that takes a `lock` back, whether
   * or not it was granted. */
  obey(command: RingCommand, asker: RingAsker): () => void;
}

/** A lock request, granted or not. */
export interface LockHandle {
  /** Releases the lock, or stops waiting; whatever used it must have ended. Resolves when done; the
   * listener hears nothing more. Further calls do nothing. */
  unlock(): Promise<void>;
}

/** Gives the lock. */
export interface Lockable {
  /** Requests it. */
  lock(listener: LockListener): LockHandle;
}
