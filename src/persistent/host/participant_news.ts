/**
 * What a participant tells its user: events, outcomes of commands, its status, and gaps in its log.
 *
 * @module
 */

import type { LinkEnd, Message, Standing } from "../protocol/messages.ts";
import type { Gap } from "../protocol/log_state.ts";
import type { ParticipantState } from "../protocol/participant_states.ts";
import type { Address } from "../../core/protocol/address.ts";
import type { CoordinatorStatus } from "../wire/persistent_messages.ts";

/** What a participant tells its user. */
export type ParticipantEvent =
  | { readonly type: "gap"; readonly gap: Gap }
  /** Its port is open. */
  | { readonly type: "listening"; readonly address: Address }
  /** It has no port, and gets its messages over a connection that it opens. */
  | { readonly type: "outbound" }
  /** A message is in the log and on disk. */
  | { readonly type: "message"; readonly message: Message }
  /** A queued message is stored under this number, and so many still wait. */
  | {
    readonly type: "sent";
    readonly seq: number;
    readonly payload: Uint8Array;
    readonly waiting: number;
  }
  /** A delivery connection is up; messages can come. */
  | { readonly type: "connected" }
  /** The delivery connection has ended; another follows when that is possible. */
  | { readonly type: "unconnected"; readonly reason: string }
  /** It is unconnected, and no coordinator answers requests either. */
  | { readonly type: "unanswered"; readonly reason: string }
  /** Its state has changed without a command. */
  | { readonly type: "changed"; readonly state: ParticipantState; readonly why: LinkEnd | null }
  | { readonly type: "warning"; readonly reason: string };

/** The outcome of a command: done, and stored at the coordinator; or why not. */
export type CommandOutcome =
  | { readonly ok: true; readonly seq: number }
  | {
    readonly ok: false;
    readonly reason: string;
    /** What the coordinator said about the member. */
    readonly standing?: Standing | undefined;
  };

/** The outcome of `msend`, which may also be queued: then so many messages wait. */
export type MsendOutcome = CommandOutcome | { readonly ok: true; readonly waiting: number };

/** Its status, and the coordinator's. */
export interface ParticipantStatus {
  readonly state: ParticipantState;
  /** Where it listens; null if it doesn't. */
  readonly address: Address | null;
  /** Whether messages come over a connection that it opens. */
  readonly outbound: boolean;
  /** Whether a delivery connection is up. */
  readonly connected: boolean;
  /** The latest message number in its log. */
  readonly logged: number;
  /** How many messages wait in its queue. */
  readonly queued: number;
  /** Null if the coordinator doesn't answer. */
  readonly coordinator: CoordinatorStatus | null;
  /** Why, if a coordinator has said that none can answer. */
  readonly cause?: string;
}

/** `1 queued message`, `2 queued messages`. */
export function describeQueued(count: number): string {
  return `${count} queued ${count === 1 ? "message" : "messages"}`;
}
