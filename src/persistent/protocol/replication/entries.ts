/**
 * The data model of a replicated store: a stream of entries, and a bucket with two checkpoints.
 *
 * An entry holds the changes that a coordinator committed in one step. Entries are immutable, and
 * each append is conditional on the stream ending where the writer expects (compare-and-swap). A
 * successful writer has therefore seen all earlier entries, which is enough to keep two
 * coordinators from contradicting each other.
 *
 * The roster (the members, and the store's name and history) is stored twice, because an operator
 * may delete either copy: the stream always has a snapshot entry, and the bucket has the latest
 * change.
 */

import type { Address } from "../../../base/address.ts";
import type { Millis } from "../../../base/process.ts";
import type { CachedReply, MemberRecord } from "../message_log.ts";
import type { MemberId, Message } from "../messages.ts";
import type { StoreHistory } from "../store_history.ts";

/** The store's position after an entry. None of these numbers ever decreases. */
export interface StreamPosition {
  /** The entry's index in the stream, from 1. */
  readonly index: number;
  /** The latest message's sequence number and time, or 0 before the first. */
  readonly lastSeq: number;
  readonly lastAt: Millis;
  /** The group time (see `group_clock.ts`) when the entry was written. */
  readonly time: Millis;
  /** The number of replies cached so far. The name is part of the stored format. */
  readonly answered: number;
  /** Messages up to this sequence number are no longer needed. */
  readonly prunedUpTo: number;
}

/** The coordinator that appends entries and delivers messages. */
export interface Leader {
  /** Identifies the leader's process. */
  readonly name: string;
  /** The address to which followers relay requests. */
  readonly address: Address;
  readonly tdMs: Millis;
}

export interface Entry extends StreamPosition {
  /** Identifies the writer's term as leader. A term writes at most one entry per index. */
  readonly term: string;
  /** The entry's messages, the last of which has the sequence number `lastSeq`. */
  readonly messages: readonly Message[];
  /** The cached replies, which deduplicate retries. The name is part of the stored format. */
  readonly answers: readonly CachedReply[];
  /** Updated records and removed members. No member is in both lists. */
  readonly members: readonly MemberRecord[];
  readonly removed: readonly MemberId[];
  /** The store's new name, if it changes. */
  readonly store: string | null;
  /** The store's new history, if it changes. */
  readonly history?: StoreHistory | undefined;
  /** Set only in the first entry of a term. */
  readonly leader: Leader | null;
  /**
   * Whether this entry is a snapshot, which has the whole roster and supersedes all earlier
   * entries. Any messages and cached replies in a snapshot are copies from deleted entries. Older
   * mpcomm versions write no snapshots.
   */
  readonly isSnapshot?: boolean | undefined;
  /**
   * The index of the last earlier entry that changed the roster, ignoring changes to members'
   * delivery progress. A reader uses this index to decide whether missing entries matter. Older
   * mpcomm versions omit it.
   */
  readonly rosterIndex?: number | undefined;
  /**
   * Filler bytes that reserve space. When the store is full, the space is freed by deleting the
   * entry.
   */
  readonly padding?: Uint8Array | undefined;
  /**
   * The indexes of the earlier padding entries that may still exist. Set only if the list changes.
   * The name is part of the stored format.
   */
  readonly reserve?: readonly number[] | undefined;
}

/**
 * The state that results from the entries up to a position, without messages and cached replies.
 */
export interface Checkpoint extends StreamPosition {
  readonly term: string;
  /** Identifies the store. Empty until a migration into this store has finished. */
  readonly store: string;
  /** Omitted by older mpcomm versions. */
  readonly history?: StoreHistory | undefined;
  readonly leader: Leader | null;
  readonly members: readonly MemberRecord[];
  /** The indexes of the padding entries that may still exist. Older mpcomm versions omit it. */
  readonly reserve?: readonly number[] | undefined;
}

/**
 * A coordinator's reply to a follower's ping, which checks whether that coordinator is still the
 * leader.
 */
export interface Pong {
  /** The coordinator's term, or null if it isn't the leader. */
  readonly term: string | null;
  /** The index of the coordinator's latest entry. */
  readonly index: number;
  /** The group time. */
  readonly time: Millis;
}

/** The position before the first entry. */
export const INITIAL_POSITION: StreamPosition = {
  index: 0,
  lastSeq: 0,
  lastAt: 0,
  time: 0,
  answered: 0,
  prunedUpTo: 0,
};

export const UNKNOWN_STATE: Checkpoint = {
  ...INITIAL_POSITION,
  term: "",
  store: "",
  leader: null,
  members: [],
};

/**
 * Whether position `a` was written after `b`. Indexes alone don't decide this, since a restore
 * reuses them.
 */
export function isLater(a: StreamPosition, b: StreamPosition): boolean {
  return a.time === b.time ? a.index > b.index : a.time > b.time;
}

/** Copies only the position, so that holding it doesn't retain the entry's messages. */
export function copyPosition(
  { index, lastSeq, lastAt, time, answered, prunedUpTo }: StreamPosition,
): StreamPosition {
  return { index, lastSeq, lastAt, time, answered, prunedUpTo };
}

/** Returns an entry that follows `previous` and changes nothing. */
export function emptyEntry(previous: StreamPosition, term: string, time: Millis): Entry {
  return {
    ...copyPosition(previous),
    index: previous.index + 1,
    time: Math.max(previous.time, time),
    term,
    messages: [],
    answers: [],
    members: [],
    removed: [],
    store: null,
    leader: null,
  };
}

/** Returns a snapshot entry that follows `state`. */
export function snapshotEntry(state: Checkpoint, term: string, time: Millis): Entry {
  const { members, store, history } = state;
  const reserve = state.reserve?.filter((index) => index <= state.index) ?? [];
  return { ...emptyEntry(state, term, time), members, store, history, reserve, isSnapshot: true };
}
