/**
 * The interfaces of a token ring's lock. They are the same for a node in this process and for one
 * in another local process.
 */

import type { Millis } from "../../base/process.ts";
import type { QuorumReport, RingCommand } from "../wire/ring_control_messages.ts";

/** Receives the events of a lock request. Times are on the clock of `performance.now()`. */
export interface LockListener {
  /** False if no command has to be killed before the lease expires. True by default. */
  readonly isGuarded?: boolean;
  /** The lock was granted. Its user must stop by `until`, unless the lease is extended. */
  granted(fence: number, until: Millis): void;
  extended(until: Millis): void;
  /**
   * The lock was lost, or the node stopped while the request was waiting, in which case the request
   * can be retried at another node. This is the last event.
   */
  lost(reason: string): void;
  /** The request was refused, and a retry wouldn't help. This is the last event. */
  refused(reason: string): void;
  /** Another request holds the lock. Repeated periodically. */
  busy(holder: string, fence: number): void;
  quorum(report: QuorumReport): void;
}

/** Receives the events of a command from another process. */
export interface CommandListener extends Pick<LockListener, "busy" | "quorum"> {
  /** The command has completed; `fence` is set if a lock was granted. This is the last event. */
  done(summary: string, fence: number | null): void;
  /** The command was refused or cancelled. This is the last event. */
  refused(reason: string): void;
}

/** Runs commands from other processes. */
export interface CommandHandler {
  /** Runs a command. Returns a function that cancels a `lock`, whether or not it was granted. */
  execute(command: RingCommand, listener: CommandListener): () => void;
}

/** A lock request, granted or not. */
export interface LockHandle {
  /**
   * Releases the lock, or stops waiting. The lock's user must have stopped. The listener gets no
   * further events, and further calls do nothing.
   */
  unlock(): Promise<void>;
}

export interface LockProvider {
  lock(listener: LockListener): LockHandle;
}
