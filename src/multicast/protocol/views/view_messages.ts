/**
 * The membership messages, before encoding: heartbeats, view changes, joining and leaving. They are
 * separate from the frames of a view.
 */

import type { ProcessId } from "../../../base/process.ts";
import type { Member, Successor } from "./view.ts";

/** A proposal that a member has accepted, and its ballot. */
export interface Accepted {
  readonly ballot: number;
  readonly successor: Successor;
}

/** A Paxos promise, with the state in which the member has frozen. */
export interface Frozen {
  readonly type: "frozen";
  /** The promised ballot. */
  readonly ballot: number;
  /** For each member of the view, the last segment received in sequence. */
  readonly held: readonly number[];
  /** The sender's logical clock. */
  readonly time: number;
  readonly accepted: Accepted | null;
  /** The positions of the members that the sender can't reach. */
  readonly unheard: readonly ProcessId[];
  /** Whether the sender has the group's state. */
  readonly hasState: boolean;
}

export type ViewMessageBody =
  /** A heartbeat. */
  | { readonly type: "alive" }
  /** A ping, which is answered with `alive`. */
  | { readonly type: "ask" }
  /**
   * The sender's suspicions: the silent members, and the crashed ones. The crash of a member in
   * both lists is only suspected.
   */
  | {
    readonly type: "missed";
    readonly silent: readonly ProcessId[];
    readonly ended: readonly ProcessId[];
  }
  /** Paxos prepare: freeze in this view, and reply with `frozen`. */
  | { readonly type: "freeze"; readonly ballot: number }
  | Frozen
  /** Paxos accept request. */
  | { readonly type: "propose"; readonly ballot: number; readonly successor: Successor }
  /** Paxos accepted. */
  | { readonly type: "accept"; readonly ballot: number }
  /** A flush request for the segments after `held`, to be sent in frames with this run number. */
  | { readonly type: "want"; readonly run: number; readonly held: readonly number[] }
  /** A rejection: the sender has promised this higher ballot. */
  | { readonly type: "outbid"; readonly ballot: number }
  /** The decision of the view change. */
  | { readonly type: "decided"; readonly successor: Successor }
  /**
   * A join request. `heard` has the IDs of the members that have answered; the sender's own ID
   * means that its address is forwarded.
   */
  | { readonly type: "join"; readonly heard: readonly number[] }
  /**
   * The members of the sender's view: the answer to a `join`, or with view 0 an unsolicited
   * announcement.
   */
  | { readonly type: "inside"; readonly members: readonly Member[] }
  /**
   * Like `inside`, for a process with another members file. `terms` is the hash of all other
   * settings that the members must agree on.
   */
  | { readonly type: "terms"; readonly terms: number; readonly members: readonly Member[] }
  /** A leave request. All of the sender's messages have been delivered. */
  | { readonly type: "leave" };

/** Whether the sender of a `join` says that NAT or a proxy forwards its address to it. */
export function isForwarded({ id }: Member, heard: readonly number[]): boolean {
  return heard.includes(id);
}

export interface ViewMessage {
  /** The group number; 0 in a `join` to any group. */
  readonly group: number;
  /** The number of the view that the message concerns; 0 for none. */
  readonly view: number;
  readonly from: Member;
  readonly body: ViewMessageBody;
}
