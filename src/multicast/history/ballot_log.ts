/** The Paxos messages of a run's view changes, as seen by an external observer. */

import type { ProcessId } from "../../base/process.ts";
import type { Member } from "../protocol/views/view.ts";
import type { ViewMessage, ViewMessageBody } from "../protocol/views/view_messages.ts";

export type { Member, Successor } from "../protocol/views/view.ts";
export type { AcceptedProposal } from "../protocol/views/view_messages.ts";

const PAXOS_MESSAGE_TYPES = ["freeze", "frozen", "propose", "accept", "outbid", "decided"] as const;

export type BallotBody = Extract<
  ViewMessageBody,
  { readonly type: typeof PAXOS_MESSAGE_TYPES[number] }
>;

export type BallotMessage = ViewMessage & { readonly body: BallotBody };

/** Returns whether a view message is a Paxos message. */
export function isBallotMessage(message: ViewMessage): message is BallotMessage {
  return (PAXOS_MESSAGE_TYPES as readonly string[]).includes(message.body.type);
}

/**
 * One event of a run. Processes are identified by their `id`. `founded` is the creation of the
 * group with its initial members.
 */
export type BallotEvent =
  | { readonly kind: "founded"; readonly members: readonly Member[] }
  | { readonly kind: "sent"; readonly message: BallotMessage }
  | { readonly kind: "received"; readonly process: ProcessId; readonly message: BallotMessage }
  /** This incarnation will never vote again: it has crashed, left, or learned of its exclusion. */
  | { readonly kind: "ended"; readonly member: Member };
