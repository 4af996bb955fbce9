/**
 * What a replicated store consists of: a stream of entries, and a bucket with two checkpoints.
 *
 * An entry is what a coordinator made durable in one step. Entries never change, and each one is
 * appended on the condition that the stream ends where its author thinks it does. So whoever appends
 * has seen everything before: that alone keeps two coordinators from contradicting each other.
 *
 * The roster (the members, and the store's name and history) is stored twice, because an operator may
 * delete either copy: the stream always has a snapshot entry, and the bucket has the latest change.
 *
 * @module
 */

import type { Address } from "../../../core/protocol/address.ts";
import type { Millis } from "../../../core/protocol/process.ts";
import type { Answer, MemberRecord } from "../message_log.ts";
import type { MemberId, Message } from "../messages.ts";
import type { StoreHistory } from "../store_history.ts";

/** Where the store stands after an entry. None of these numbers ever decreases. */
export interface Mark {
  /** The entry's place in the stream, from 1. */
  readonly index: number;
  /** The latest message's number and time; 0 before the first. */
  readonly lastSeq: number;
  readonly lastAt: Millis;
  /** The group's time when it was written. */
  readonly time: Millis;
  /** How many requests have been answered. */
  readonly answered: number;
  /** Messages up to this number aren't needed any more. */
  readonly prunedUpTo: number;
}

/** The coordinator that appends entries, and delivers messages. */
export interface Leader {
  /** Identifies its process. */
  readonly name: string;
  /** Where other coordinators pass requests on to. */
  readonly address: Address;
  readonly tdMs: Millis;
}

/** One step. */
export interface Entry extends Mark {
  /** Identifies its author's time as the leader. A term has one entry for an index. */
  readonly term: string;
  /** The last one has the number `lastSeq`. */
  readonly messages: readonly Message[];
  readonly answers: readonly Answer[];
  /** New records; and members that are gone. No member is in both. */
  readonly members: readonly MemberRecord[];
  readonly removed: readonly MemberId[];
  /** The store's new name, if it gets one. */
  readonly store: string | null;
  /** The store's new history, if that changes. */
  readonly history?: StoreHistory | undefined;
  /** Only in the first entry of a term. */
  readonly leader: Leader | null;
  /** It has the whole roster, and replaces whatever came before. Its messages and answers, if any, are
   * copies of those in entries that were deleted. Earlier versions write none. */
  readonly isSnapshot?: boolean | undefined;
  /** The latest earlier entry that changed the roster, other than by a member's progress. It tells a
   * reader whether missing entries matter. Earlier versions write none. */
  readonly rosterIndex?: number | undefined;
  /** Only takes up space, which is freed by deleting the entry when the store is full. */
  readonly padding?: Uint8Array | undefined;
  /** The earlier entries with padding that may still exist, if that changes. */
  readonly reserve?: readonly number[] | undefined;
}

/** What the entries up to a mark amount to, without their messages and answers. */
export interface Checkpoint extends Mark {
  readonly term: string;
  /** Identifies the store; empty until a migration has filled it. */
  readonly store: string;
  /** Earlier versions write none. */
  readonly history?: StoreHistory | undefined;
  readonly leader: Leader | null;
  readonly members: readonly MemberRecord[];
  /** The entries with padding that may still exist. Earlier versions write none. */
  readonly reserve?: readonly number[] | undefined;
}

/** What a coordinator says when another one asks whether it still leads. */
export interface Pong {
  /** Its term; null if it doesn't lead. */
  readonly term: string | null;
  /** Its latest entry. */
  readonly index: number;
  /** The group's time. */
  readonly time: Millis;
}

/** Before the first entry. */
export const BEGINNING: Mark = {
  index: 0,
  lastSeq: 0,
  lastAt: 0,
  time: 0,
  answered: 0,
  prunedUpTo: 0,
};

/** The state of a store of which nothing is known. */
export const UNKNOWN_STATE: Checkpoint = {
  ...BEGINNING,
  term: "",
  store: "",
  leader: null,
  members: [],
};

/** Whether one mark was written after another. Indexes alone don't tell, since a restore reuses them. */
export function isLater(one: Mark, other: Mark): boolean {
  return one.time === other.time ? one.index > other.index : one.time > other.time;
}

/** The mark alone, so that keeping it keeps no messages. */
export function markOf({ index, lastSeq, lastAt, time, answered, prunedUpTo }: Mark): Mark {
  return { index, lastSeq, lastAt, time, answered, prunedUpTo };
}

/** An entry that follows a mark and changes nothing. */
export function emptyEntry(before: Mark, term: string, time: Millis): Entry {
  return {
    ...markOf(before),
    index: before.index + 1,
    time: Math.max(before.time, time),
    term,
    messages: [],
    answers: [],
    members: [],
    removed: [],
    store: null,
    leader: null,
  };
}

/** A snapshot entry that follows a state. */
export function snapshotEntry(state: Checkpoint, term: string, time: Millis): Entry {
  const { members, store, history } = state;
  const reserve = state.reserve?.filter((index) => index <= state.index) ?? [];
  return { ...emptyEntry(state, term, time), members, store, history, reserve, isSnapshot: true };
}
