/**
 * The membership messages, before encoding: heartbeats, view changes, joining and leaving. They are
 * separate from the frames of a view.
 *
 * The type strings and field names are part of the wire format, so each comment gives the usual
 * term.
 */

import type { ProcessId } from "../../../base/process.ts";
import type { Member, Successor } from "./view.ts";

/** A proposal that a member has accepted, and its ballot. */
export interface AcceptedProposal {
  readonly ballot: number;
  readonly successor: Successor;
}

/** A Paxos promise, with the state in which the member has frozen. */
export interface FrozenPromise {
  readonly type: "frozen";
  /** The promised ballot. */
  readonly ballot: number;
  /** For each member of the view, the last segment received in sequence. */
  readonly held: readonly number[];
  /** The sender's logical clock. */
  readonly time: number;
  readonly accepted: AcceptedProposal | null;
  /**
   * The positions of the members that the sender can't reach. The name is fixed by the wire format.
   */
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
   * A suspicion report: the members that have timed out (`silent`), and the crashed ones (`ended`).
   * The crash of a member in both lists is only suspected.
   */
  | {
    readonly type: "missed";
    readonly silent: readonly ProcessId[];
    readonly ended: readonly ProcessId[];
  }
  /** Paxos prepare: freeze in this view, and reply with `frozen`. */
  | { readonly type: "freeze"; readonly ballot: number }
  | FrozenPromise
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
   * A member list of the sender's view: the answer to a `join`, or with view 0 an unsolicited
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

/** Whether the sender of a `join` is behind NAT or a proxy, which it marks with its own ID. */
export function isForwarded({ id }: Member, answeredIds: readonly number[]): boolean {
  return answeredIds.includes(id);
}

export interface ViewMessage {
  /** The group number; 0 in a `join` to any group. */
  readonly group: number;
  /** The number of the view that the message concerns; 0 for none. */
  readonly view: number;
  readonly from: Member;
  readonly body: ViewMessageBody;
}
