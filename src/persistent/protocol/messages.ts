/**
 * The messages of the persistent multicast: requests to the coordinator, its answers, and what is
 * multicast.
 *
 * @module
 */

import type { Address } from "../../core/protocol/address.ts";
import type { History, LogPosition } from "./store_history.ts";

/** The longest member ID, in characters. */
export const MAX_ID = 64;

/** The longest request ID, in characters. */
export const MAX_REQUEST = 64;

/** The longest message in bytes: with its envelope, it fits a frame of 1 MiB. */
export const MAX_TEXT_BYTES = 1024 * 1024 - 1024;

/** The most members registered at the same time. */
export const MAX_MEMBERS = 1000;

/** What an acknowledgement can mean, from the least to the most: the message is in the coordinator's
 * memory; more than half of the servers have it, but maybe not on disk; it is on disk, at more than
 * half of the servers if there are any. */
export const ACKNOWLEDGEMENTS = ["memory", "majority", "disk"] as const;

/** A member's name: 1 to `MAX_ID` characters, no white space or control characters. */
export type MemberId = string;

/** What all requests have. */
interface RequestHead {
  /** Chosen by the client, and unique among the member's requests: a retry after a lost answer uses
   * the same ID, so that the request is done only once. 1 to `MAX_REQUEST` characters. */
  readonly request: string;
  /** Who asks. */
  readonly id: MemberId;
  /** The member's fencing token; empty to ask for a new one. Without the field, a request that is
   * delayed may take effect after later ones. */
  readonly token?: string | undefined;
}

/** Asks for messages to be delivered to an address. The request's ID names the session that it
 * begins. */
interface SessionRequest extends RequestHead {
  readonly address: Address;
  /** Whether it may replace a living process with the same ID. */
  readonly takeOver: boolean;
  /** Where its log ends, unless that is new. */
  readonly position?: LogPosition | undefined;
}

/** A request within a session. */
interface RequestInSession extends RequestHead {
  /** The session it belongs to: refused if another has begun since. May be left out, but then only
   * `msend` is granted while a process of the member is alive. */
  readonly session?: string;
}

/** A fresh start: messages from now on, none from before. */
export interface RegisterRequest extends SessionRequest {
  readonly type: "register";
  /** Whether to refuse it while messages are waiting for the member, which would lose them. Without
   * it, as in clients that don't know this field, they are discarded. */
  readonly unlessWaiting?: boolean;
}

/** Online again: missed messages come first, as far as td reaches. */
export interface ReconnectRequest extends SessionRequest {
  readonly type: "reconnect";
}

/** Multicasts a message. */
export interface MsendRequest extends RequestInSession {
  readonly type: "msend";
  readonly payload: Uint8Array;
  /** Whether it has waited in a participant's queue, and may be repeated at any later time. The answer
   * to a member's latest such request is remembered for as long as it is a member. */
  readonly queued?: boolean;
}

/** The session goes on at another address. Unlike after `reconnect`, the td rule doesn't apply: the
 * process has been online all along. */
export interface MoveRequest extends RequestHead {
  readonly type: "move";
  readonly session: string;
  readonly address: Address;
}

/** What a participant may ask of the coordinator. */
export type Request =
  | RegisterRequest
  | ReconnectRequest
  | MoveRequest
  /** Go offline, stay a member. */
  | ({ readonly type: "disconnect" } & RequestInSession)
  /** End the membership. */
  | ({ readonly type: "deregister" } & RequestInSession)
  | MsendRequest;

/** What the coordinator knows about the requester.
 *
 * - `unknown`: no member.
 * - `replaced`: a member, but another process has its place. */
export type Standing = "online" | "offline" | "unknown" | "replaced";

/** Done, and on disk. */
export interface OkReply {
  readonly type: "ok";
  readonly request: string;
  /** For `msend`, the message's number. For `register` and `reconnect`, messages with higher
   * numbers will come. Otherwise, the latest message's number. */
  readonly seq: number;
  /** Identifies the store: numbers from another mean nothing. */
  readonly store: string;
  /** For `register` and `reconnect`. */
  readonly history?: History | undefined;
}

/** Refused: nothing was changed. */
export interface ErrorReply {
  readonly type: "error";
  readonly request: string;
  /** One sentence. */
  readonly reason: string;
  /** Identifies the error for programs. Only `no_leader` is defined; clients accept unknown codes. */
  readonly code?: string | undefined;
  /** Left out if it is unrelated to the reason. */
  readonly standing?: Standing;
  /** If the request lacks the current fencing token: the one to repeat it with. */
  readonly token?: string | undefined;
}

/** The coordinator's answer to a request. */
export type Reply = OkReply | ErrorReply;

/** What was multicast. */
export interface Message {
  /** Counts all messages of a store from 1, without gaps. */
  readonly seq: number;
  /** When the request was handled: whole milliseconds since the epoch on the coordinator's clock.
   * It never decreases. */
  readonly at: number;
  readonly sender: MemberId;
  readonly payload: Uint8Array;
}

/** Why the coordinator ends a delivery connection.
 *
 * - `replaced`: another session of the member has begun.
 * - `left`: the member disconnected or deregistered, or was given up.
 * - `silent`: no heartbeat for too long; it will be retried.
 * - `invalid`: the participant said something impossible, or needs a new `open`; it will be retried. */
export type LinkEnd = "replaced" | "left" | "silent" | "invalid";

/** Whether a request begins a session. */
export function isStart(request: Request): request is RegisterRequest | ReconnectRequest {
  return request.type === "register" || request.type === "reconnect";
}

/** Whether a text is a valid member ID. */
export function isMemberId(text: string): boolean {
  // deno-lint-ignore no-control-regex -- control characters are what it looks for.
  return text.length >= 1 && text.length <= MAX_ID && !/[\s\u0000-\u001f\u007f-\u009f]/.test(text);
}

/** `message 3`, `messages 3 to 5`. */
export function describeRange(first: number, last: number): string {
  return first === last ? `message ${first}` : `messages ${first} to ${last}`;
}
