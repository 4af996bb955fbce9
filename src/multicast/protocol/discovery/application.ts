/**
 * The interface between a named group and its application. The group delivers messages to the
 * application, and transfers the application's state to joiners.
 */

import type { Member } from "../views/view.ts";
import type { NamedGroupEvent } from "./named_group_events.ts";

/** The result of restoring the state of a group that has been running without this process. */
export interface RestoreResult {
  /** The number of this process's messages that the state includes. */
  readonly ownMessageCount: number;
  /**
   * This process's latest messages, if it has delivered them and the group is missing them. Only an
   * order that isn't total allows that.
   */
  readonly toResend?: readonly Uint8Array[];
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
   * Handles a message and returns its per-sender sequence number. Returns 0 for a malformed
   * message; whether a message is malformed must depend only on its bytes. May read `payload` but
   * not keep it.
   */
  deliver(sender: Member, payload: Uint8Array): number;
  /** Called before one of this process's messages enters a group. May change it in place. */
  prepareToSend?(payload: Uint8Array): void;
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
   * compared its history with the winning group's. Called only if `hasHistory` is true.
   */
  describeUnmerged(): string;
  onEvent(event: NamedGroupEvent): void;
}
