/**
 * What processes tell each other about views, before it is encoded. The frames of a view know
 * nothing of it.
 *
 * @module
 */

import type { ProcessId } from "../../../core/protocol/process.ts";
import type { Member, Successor } from "./view.ts";

/** A proposal that a member has accepted, and its ballot. */
export interface Accepted {
  readonly ballot: number;
  readonly successor: Successor;
}

/** What a member says when it has stopped in a view. */
export interface Frozen {
  readonly type: "frozen";
  /** The ballot that it follows. */
  readonly ballot: number;
  /** For each member of the view, the last segment that it has without a gap. */
  readonly held: readonly number[];
  /** Its logical clock. */
  readonly time: number;
  readonly accepted: Accepted | null;
  /** The members that it can't hear, by position. */
  readonly unheard: readonly ProcessId[];
  /** Whether it has the group's state. */
  readonly hasState: boolean;
}

/** What a message says. */
export type ViewNews =
  /** I'm here. */
  | { readonly type: "alive" }
  /** Are you there, too? */
  | { readonly type: "ask" }
  /** I can't hear these; and these have crashed. That is only a suspicion for those in both lists. */
  | {
    readonly type: "missed";
    readonly silent: readonly ProcessId[];
    readonly ended: readonly ProcessId[];
  }
  /** Stop in this view, and say what you have. */
  | { readonly type: "freeze"; readonly ballot: number }
  | Frozen
  /** Accept this. */
  | { readonly type: "propose"; readonly ballot: number; readonly successor: Successor }
  /** I have accepted it. */
  | { readonly type: "accept"; readonly ballot: number }
  /** Give me what you have after these segments, in frames with this run number. */
  | { readonly type: "want"; readonly run: number; readonly held: readonly number[] }
  /** I already follow this higher ballot. */
  | { readonly type: "outbid"; readonly ballot: number }
  /** This follows the view. */
  | { readonly type: "decided"; readonly successor: Successor }
  /** Let me in. These, by `id`, have answered me; my own `id` says that my address is forwarded. */
  | { readonly type: "join"; readonly heard: readonly number[] }
  /** I'm in this view; or in one that isn't named, if nobody has asked. */
  | { readonly type: "inside"; readonly members: readonly Member[] }
  /** I'm in this view of a group with another members file. Everything else that its members must agree
   * on has this hash. */
  | { readonly type: "terms"; readonly terms: number; readonly members: readonly Member[] }
  /** Let me go: all my messages are delivered. */
  | { readonly type: "leave" };

/** Whether the sender of a `join` says that NAT or a proxy forwards its address to it. */
export function isForwarded({ id }: Member, heard: readonly number[]): boolean {
  return heard.includes(id);
}

/** A message about a view. */
export interface ViewMessage {
  /** The group's number; 0 in a `join` to any group. */
  readonly group: number;
  /** The view that it is about; 0 if it is about none. */
  readonly view: number;
  readonly from: Member;
  readonly news: ViewNews;
}
