/** The interfaces that the coordinator requires from its host: a store and a network. */

import type { Address } from "../../base/address.ts";
import type { LinkCloseReason, MemberId, Message, Reply } from "./messages.ts";
import type { HistoryLog, Timeline } from "./store_history.ts";

/** The stored state of a member. */
export interface MemberRecord {
  readonly id: MemberId;
  /** The address that the member listens on, or listened on before it went offline. */
  readonly address: Address;
  /** The state as of the member's last request. A process that crashed is still `online`. */
  readonly state: "online" | "offline";
  /** The ID of the request that started the session. */
  readonly session: string;
  /**
   * The member needs no message up to this sequence number. Acknowledgements from the most recent
   * second may be missing; after a restart those messages are resent, and the participant drops
   * them.
   */
  readonly cursor: number;
  /**
   * The time since which the member counts as offline, in milliseconds since the epoch: the time of
   * its disconnection, or of its last acknowledgement if its process is suspected. Null while the
   * process appears alive.
   */
  readonly offlineSince: number | null;
  /** The cached reply to the member's latest request from its offline queue. */
  readonly queued?: CachedReply | undefined;
}

/** A request and the sequence number in its reply, stored to deduplicate retries. */
export interface CachedReply {
  readonly request: string;
  readonly seq: number;
}

/** A store numbers its cached replies consecutively. It has all those in this range. */
export interface ReplyRange {
  /** Replies up to this one may have been pruned, evicted or lost. */
  readonly after: number;
  /** The latest committed reply. */
  readonly upTo: number;
}

/**
 * A store of messages, members and cached replies, for one coordinator at a time. All writes go
 * into an open batch, which `commit` makes durable atomically. Reads see the open batch.
 */
export interface MessageLog extends HistoryLog {
  /**
   * The latest sequence number, including the open batch, or 0 before the first message. Pruning
   * doesn't change it.
   */
  readonly lastSeq: number;
  /** The time of the latest message, or 0 before the first. */
  readonly lastAt: number;
  readonly replyRange: ReplyRange;

  /**
   * Reserves space for a message. Returns the reason if the store is full, otherwise null. A full
   * store refuses messages here, so that the batch's other requests still succeed.
   */
  reserveSpace?(payloadBytes: number): string | null;
  /**
   * Appends a message with sequence number `lastSeq + 1`, and caches that number as the reply to
   * `request`.
   */
  append(message: Message, request: string): void;
  /**
   * Caches the reply to a request that creates no message. `at` is the time of the reply, in ms
   * since the epoch.
   */
  cacheReply(request: string, seq: number, at: number): void;
  /**
   * Returns the sequence number in the cached reply to the request with this key, or undefined if
   * the request is unknown or its reply has been pruned.
   */
  findCachedReply(request: string): number | undefined;

  /**
   * Returns consecutive messages after `after`, starting at the first one that the store still has.
   * The result is within both limits, but has at least one message if any exists. A remote store
   * may return nothing while it fetches the messages, and then calls `Coordinator.messagesLoaded`.
   * A store that has lost messages records the loss in its history, so that members can learn why
   * those messages are skipped.
   */
  read(after: number, maxMessages: number, maxBytes: number): readonly Message[];
  /**
   * Returns the sequence number of the first stored message sent at or after `at`, or `lastSeq + 1`
   * if there is no such message. A remote store may return a lower number unless it has looked up
   * this time.
   */
  firstSince(at: number): number;

  members(): Iterable<MemberRecord>;
  /** Adds or replaces a member's record. */
  saveMember(record: MemberRecord): void;
  removeMember(id: MemberId): void;

  /**
   * Allows the store to delete the messages up to `upTo` and the cached replies older than
   * `repliesBefore`. The store may do so later and incrementally.
   */
  prune(upTo: number, repliesBefore: number): void;

  /**
   * Makes the open batch durable.
   *
   * @throws {Error} If the commit fails, with a message for users. The batch is then rolled back,
   * and a new one is open.
   */
  commit(): void;
}

/**
 * The coordinator's network output. Its methods never call back into the coordinator synchronously.
 */
export interface CoordinatorOutbox {
  /** Sends a reply on the request's connection. A one-shot connection is then closed. */
  reply(connection: number, reply: Reply): void;
  /**
   * Connects to a participant and sends `open` with these fields. Within a few seconds, the host
   * makes exactly one call: `linkOpened` with the participant's reply, or `linkFailed` after any
   * failure, including a refusal. The coordinator makes no second attempt for a session before that
   * call, unless the member has moved.
   *
   * For an outbound address, the host waits indefinitely for the participant to connect. If another
   * attempt follows for the same member, and either attempt is outbound or both have one session,
   * the earlier one is dropped without a call.
   *
   * @param after Delivery starts after this sequence number.
   */
  connect(id: MemberId, address: Address, session: string, after: number, timeline: Timeline): void;
  /**
   * Sends consecutive messages. All members at the same position get the same array, so that it can
   * be encoded once. The host must not modify the array.
   */
  deliver(link: number, messages: readonly Message[]): void;
  /** Sends the reason and closes the connection. The host need not call `linkClosed`. */
  closeLink(link: number, reason: LinkCloseReason): void;
}
