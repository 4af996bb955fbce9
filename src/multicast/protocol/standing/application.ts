/**
 * What runs on a standing group: it hears what is said there, and has a state that newcomers need.
 *
 * @module
 */

import type { Member } from "../views/view.ts";
import type { StandingNews } from "./standing_news.ts";

/** What a process takes over from a group that has gone on, or begun, without it. */
export interface Restored {
  /** How many of its own messages are in it. */
  readonly own: number;
  /** The latest of its messages that its former group had, and this one doesn't. */
  readonly again: readonly Uint8Array[];
  /** Set if this process has delivered something that the state contradicts: says what, in one line. The
   * process then leaves the group. */
  readonly conflict?: string | undefined;
}

/** What a group is for. Nothing here calls it back. */
export interface Application {
  /** Whether it has delivered something that would be lost with its state. */
  readonly hasHistory: boolean;
  /** Takes in a message, and returns its number among those of its sender; 0 if it isn't from our code,
   * which must depend on the bytes alone. It may read `payload` but not keep it. */
  deliver(sender: Member, payload: Uint8Array): number;
  /** The state now, for somebody who has none. */
  save(): Uint8Array;
  /** Replaces the state; null if it isn't from our code.
   *
   * @param isMerge Whether this process comes from another group of the same name. */
  restore(state: Uint8Array, isMerge: boolean): Restored | null;
  /** Says in one line what may be lost if this process stops without having compared its history with
   * that of the group to which its own has given way. Only called if it has a history. */
  describeUnmerged(): string;
  /** Tells the user. */
  news(news: StandingNews): void;
}
