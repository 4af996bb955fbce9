/**
 * What the coordinator needs of its host: a store and a network.
 *
 * @module
 */

import type { Address } from "../../core/protocol/address.ts";
import type { LinkEnd, MemberId, Message, Reply } from "./messages.ts";
import type { HistoryLog, Timeline } from "./store_history.ts";

/** A member's record. */
export interface MemberRecord {
  readonly id: MemberId;
  /** Where it listens, or listened before it went offline. */
  readonly address: Address;
  /** As of its last request; a process that died without a word is still `online`. */
  readonly state: "online" | "offline";
  /** The request that began its session. */
  readonly session: string;
  /** It needs no message up to this number. Acknowledgements from the last second may be missing:
   * after a restart those messages come again, and the participant drops them. */
  readonly cursor: number;
  /** Since when it counts as offline, in milliseconds since the epoch: since it disconnected, or,
   * if its process seems to have died, since its last acknowledgement. Null while it seems to be
   * alive. */
  readonly offlineSince: number | null;
  /** Its latest request that came from a queue, and the number that answered it. */
  readonly queued?: Answer | undefined;
}

/** A request, and the number that answered it. */
export interface Answer {
  readonly request: string;
  readonly seq: number;
}

/** A store of messages, members and answered requests, for one coordinator at a time. All writes go
 * into an open batch, which `commit` makes durable as a whole. Reads see it too. */
export interface MessageLog extends HistoryLog {
  /** The latest message's number, including the open batch; 0 before the first. It stays when the
   * message itself is pruned. */
  readonly lastSeq: number;
  /** The latest message's time, likewise; 0 before the first. */
  readonly lastAt: number;

  /** Sets space aside for a message. Returns why there is none, or null. A full store refuses messages
   * here, so that the other requests of the batch still succeed. */
  makeRoom?(payloadBytes: number): string | null;
  /** Adds a message, the answer to the request of this key. Its number is `lastSeq + 1`. */
  append(message: Message, request: string): void;
  /** Keeps an answer that is no message, for the request with this key. `at` is when it was given,
   * in ms since the epoch. */
  remember(request: string, seq: number, at: number): void;
  /** The number that answered the request with this key; undefined if there was none, or if it is
   * forgotten. */
  seqOfRequest(request: string): number | undefined;

  /** Messages above `after`, in order and without gaps, from the first one that the store still has. At
   * most this many messages and payload bytes, but at least one message if there is any. A store on other
   * machines may have none at hand: it fetches them, and `Coordinator.messagesLoaded` follows. A store
   * that has lost messages records that in its history, so that members can be told why they skip them. */
  read(after: number, maxMessages: number, maxBytes: number): readonly Message[];
  /** The lowest number of a stored message whose `at` is this time or later; `lastSeq + 1` if there
   * is none. A store on other machines may say a lower number, unless it has looked up this time. */
  firstSince(at: number): number;

  /** All members. */
  members(): Iterable<MemberRecord>;
  /** Adds a member, or replaces its record. */
  saveMember(record: MemberRecord): void;
  /** Forgets a member. */
  removeMember(id: MemberId): void;

  /** Messages up to this number, and answers from before this time, can't be needed any more. May
   * be done later and in parts. */
  prune(upTo: number, answersBefore: number): void;

  /**
   * Makes the open batch durable.
   *
   * @throws {Error} If that fails, with a clear sentence as its message. Then nothing in the batch
   * counts, and the next batch is open.
   */
  commit(): void;
}

/** The network around a coordinator. It never calls back in. */
export interface CoordinatorOutbox {
  /** Answers a request on its own connection. A one-shot connection is then closed. */
  reply(connection: number, reply: Reply): void;
  /** Connects to a participant and says `open` with these words. Ends in exactly one call:
   * `linkOpened` with the participant's answer, or `linkFailed`, whatever goes wrong, within some
   * seconds. There is no second attempt for a session before that. A refusal is a failure too.
   *
   * For an outbound address, it waits for the participant to connect, however long that takes. An
   * attempt is dropped without a call if another follows for the member, and either one is outbound.
   *
   * @param after Messages above this number will come. */
  connect(id: MemberId, address: Address, session: string, after: number, timeline: Timeline): void;
  /** Sends messages, in order and without gaps. All members at the same point get the same array,
   * so that it can be encoded once. It must not be changed. */
  deliver(link: number, messages: readonly Message[]): void;
  /** Says why, and closes the connection; `linkClosed` need not follow. */
  closeLink(link: number, why: LinkEnd): void;
}
