/**
 * The interface between a named group and its application, which receives the messages and has a
 * state that joiners need.
 */

import type { Member } from "../views/view.ts";
import type { NamedGroupEvent } from "./named_group_events.ts";

/**
 * The result of restoring the state of a group that has continued, or started, without this
 * process.
 */
export interface RestoreResult {
  /** The number of this process's messages that the state includes. */
  readonly ownMessageCount: number;
  /** This process's latest messages that its former group delivered and the new one is missing. */
  readonly toResend: readonly Uint8Array[];
  /**
   * A one-line description, set if the state contradicts what this process has delivered. The
   * process then leaves the group.
   */
  readonly conflict?: string | undefined;
}

/** The application of a named group. Its methods must not call back into the group. */
export interface Application {
  /** Whether the application has delivered messages that would be lost with its state. */
  readonly hasHistory: boolean;
  /**
   * Handles a message and returns its number among its sender's messages. Returns 0 for a malformed
   * message, a decision that must depend on the bytes alone. May read `payload` but not keep it.
   */
  deliver(sender: Member, payload: Uint8Array): number;
  /** Returns the current state, for a joiner. */
  saveState(): Uint8Array;
  /**
   * Replaces the state. Returns null if the state is malformed.
   *
   * @param isMerge Whether this process comes from another group of the same name.
   */
  restoreState(state: Uint8Array, isMerge: boolean): RestoreResult | null;
  /**
   * Describes in one line what may be lost if this process stops during a merge, before it has
   * compared its history with the winning group's. Only called if `hasHistory`.
   */
  describeUnmerged(): string;
  onEvent(event: NamedGroupEvent): void;
}
