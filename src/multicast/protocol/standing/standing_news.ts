/**
 * Who may be in a standing group, and what a process learns about it.
 *
 * @module
 */

import type { PathState } from "../../../core/protocol/path_state.ts";
import type { Departure } from "../../../core/protocol/view_record.ts";
import type { WaitReason } from "./group_status.ts";

/** Why a process isn't in the group. */
export interface Awaited {
  /** For whom it waits. */
  readonly names: readonly string[];
  /** Who is in the group and answers; undefined if nobody is known to be in one. */
  readonly answered?: readonly string[];
  /** Undefined if it waits for nobody. */
  readonly reason?: WaitReason;
}

/** Somebody who may be in the group. The host is a name or an IP literal. */
export interface Contact {
  /** Unique among the contacts that aren't superseded. */
  readonly name: string;
  readonly host: string;
  readonly port: number;
  /** Its `id` as a member. A file doesn't have that, nor do the registrations of released versions. */
  readonly id?: number | undefined;
  /** Whether another process has registered under its name since. It may still be alive. */
  readonly isSuperseded?: boolean | undefined;
}

/** Somebody who isn't in the group any more. */
export interface Leaver {
  readonly name: string;
  readonly why: Departure;
}

/** What a process learns about its group. */
export type StandingNews =
  /** It isn't in the group, and waits for these. Nobody is there when that is over. */
  | { readonly type: "waiting" } & Awaited
  /** These are expected, but don't answer. So it has begun a group without them. */
  | { readonly type: "unanswered"; readonly names: readonly string[] }
  /** The view that follows is the first of a group of programs, which starts without a state. */
  | { readonly type: "bootstrap" }
  /** From here on these are the members. `joined` and `departed` are the changes since the last view;
   * a process's first has none. */
  | {
    readonly type: "view";
    readonly number: number;
    readonly members: readonly string[];
    readonly joined: readonly string[];
    readonly departed: readonly Leaver[];
  }
  /** This member can't be heard; or was heard again. */
  | { readonly type: "silent"; readonly name: string }
  | { readonly type: "heard"; readonly name: string }
  /** It is cut off from these, with too few others to go on; empty when that is over. */
  | { readonly type: "blocked"; readonly names: readonly string[]; readonly reason?: WaitReason }
  /** The others have gone on without this process, which asks to be let in again. */
  | { readonly type: "outside" }
  /** It has left, because it had delivered something that the group lacks. */
  | { readonly type: "failed"; readonly reason: string }
  | {
    readonly type: "warning";
    readonly reason: string;
    /** Another process has this one's name, so it can't join. */
    readonly isTaken?: boolean;
    /** The view that follows lacks a majority of the one before. */
    readonly isMinority?: boolean;
  };

/** Somebody in the group, or expected. */
export interface Presence {
  readonly name: string;
  /** `silent`: can't be heard. `left`: said goodbye. `missing`: known, but not in the group. Before the
   * group begins, all who showed up are `here`. */
  readonly state: "here" | "silent" | "left" | "missing";
  readonly self: boolean;
  /** The way there; undefined if nothing is known of it. */
  readonly path?: PathState;
}
