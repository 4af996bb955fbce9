/** The events, command outcomes and status that a participant reports. */

import type { Address } from "../../base/address.ts";
import type { Gap } from "../../persistent/protocol/log_state.ts";
import type { LinkCloseReason, Message } from "../../persistent/protocol/messages.ts";
import type { CommandOutcome } from "../../persistent/protocol/participant_commands.ts";
import type { QueueEvent } from "../../persistent/protocol/participant_queue.ts";
import type { ParticipantState } from "../../persistent/protocol/participant_states.ts";
import type { CoordinatorStatus } from "../../persistent/wire/persistent_messages.ts";

export type ParticipantEvent =
  | { readonly type: "gap"; readonly gap: Gap }
  /** The delivery port is open. */
  | { readonly type: "listening"; readonly address: Address }
  /** The participant has no port, and receives messages over a connection that it opens. */
  | { readonly type: "outbound" }
  /** A message has been written to the log and synced to disk. */
  | { readonly type: "message"; readonly message: Message }
  | QueueEvent
  /** A delivery connection has opened. */
  | { readonly type: "connected" }
  /** The delivery connection has closed. It is reopened when possible. */
  | { readonly type: "unconnected"; readonly reason: string }
  /** There is no delivery connection, and no coordinator replies to requests either. */
  | { readonly type: "unanswered"; readonly reason: string }
  /** The participant's state has changed without a command. */
  | {
    readonly type: "changed";
    readonly state: ParticipantState;
    readonly why: LinkCloseReason | null;
  }
  /** A harmless warning leaves the user nothing to do, and appears only in JSON. */
  | { readonly type: "warning"; readonly reason: string; readonly isHarmless?: boolean };

/** The outcome of `msend`. If the message was queued, `waiting` is the queue's length. */
export type MsendOutcome = CommandOutcome | { readonly ok: true; readonly waiting: number };

export interface ParticipantStatus {
  readonly state: ParticipantState;
  /** The listening address, or null if no port is open. */
  readonly address: Address | null;
  /** Whether messages arrive over a connection that the participant opens. */
  readonly outbound: boolean;
  /** Whether a delivery connection is open. */
  readonly connected: boolean;
  /** The latest sequence number in the log. */
  readonly logged: number;
  /** The number of queued messages. */
  readonly queued: number;
  /** The coordinator's status, or null if no coordinator replies. */
  readonly coordinator: CoordinatorStatus | null;
  /** If a coordinator has reported that there is no leader, the explanation that it gave. */
  readonly cause?: string;
}

/** Returns `1 queued message` or `2 queued messages`. */
export function formatQueuedCount(count: number): string {
  return `${count} queued ${count === 1 ? "message" : "messages"}`;
}
