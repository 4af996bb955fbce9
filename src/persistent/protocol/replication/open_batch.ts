/**
 * The leader's open batch, split into entries that fit the servers' size limit.
 *
 * Most batches are one entry. A larger batch is split between requests, so if the leader crashes
 * halfway, the stream looks as if the batch had been shorter.
 */

import type { Millis } from "../../../base/process.ts";
import type { CachedReply, MemberRecord } from "../message_log.ts";
import { MAX_ID_LENGTH, MAX_REQUEST_ID_LENGTH, type MemberId, type Message } from "../messages.ts";
import type { StoreHistory } from "../store_history.ts";
import { emptyEntry, type Entry, type StreamPosition } from "./entries.ts";
import { MAX_ENTRY_BYTES } from "./limits.ts";

/** Upper bounds on the encoded sizes, excluding strings and payloads. */
const HEADER_BYTES = 285;
const MESSAGE_BYTES = 16;
const REPLY_BYTES = 12;
const RECORD_BYTES = 132;

/** An upper bound on the encoded size of a store's name and history. */
const HISTORY_BYTES = 64 * 1024;

/** An upper bound on the size of a snapshot entry's `leader` and `reserve` fields. */
const SNAPSHOT_BYTES = 2048;

/** The maximum number of UTF-8 bytes per UTF-16 code unit. */
const MAX_BYTES_PER_CODE_UNIT = 3;

/**
 * An upper bound on the size of a cached reply with its key: a member ID, a space and a request ID.
 */
const MAX_REPLY_BYTES = REPLY_BYTES +
  MAX_BYTES_PER_CODE_UNIT * (MAX_ID_LENGTH + MAX_REQUEST_ID_LENGTH) + 1;

/** The contents of one entry. */
interface EntryDraft {
  readonly messages: Message[];
  readonly answers: CachedReply[];
  /** The new record of each changed member, or null for a removed member. */
  readonly changes: Map<MemberId, MemberRecord | null>;
  identity: StoreIdentity | null;
  bytes: number;
}

interface StoreIdentity {
  readonly store: string;
  readonly history: StoreHistory;
}

/** The writes since the last commit. */
export class OpenBatch {
  /** The store name and history that were most recently saved in this batch, if any. */
  identity: StoreIdentity | null = null;
  prunedUpTo = 0;
  readonly messages: Message[] = [];
  readonly #seqByRequest = new Map<string, number>();
  readonly #drafts: EntryDraft[] = [emptyDraft()];
  readonly #entryBytes: number;
  /**
   * The sequence number of the last appended message. Reset to null when a member's record changes.
   */
  #justAppendedSeq: number | null = null;

  /** @param entryBytes An entry of this size accepts no more messages. */
  constructor(entryBytes: number) {
    this.#entryBytes = entryBytes;
  }

  /** Whether the batch has more than one entry. */
  get isSplit(): boolean {
    return this.#drafts.length > 1;
  }

  /** Whether the batch changes anything relative to this position. */
  hasChanges({ prunedUpTo }: StreamPosition): boolean {
    return this.#drafts[0]!.bytes > HEADER_BYTES || this.prunedUpTo > prunedUpTo;
  }

  /** Appends a message and caches its sequence number as the reply to `request`. */
  append(message: Message, request: string): void {
    this.#draftWithRoom(messageBytes(message), this.#entryBytes).messages.push(message);
    this.messages.push(message);
    this.cacheReply(request, message.seq);
    this.#justAppendedSeq = message.seq;
  }

  /** Adds a cached reply to the entry that holds the request's changes. */
  cacheReply(request: string, seq: number): void {
    const draft = this.#drafts.at(-1)!;
    draft.answers.push({ request, seq });
    draft.bytes += replyBytes(request);
    this.#seqByRequest.set(request, seq);
  }

  /** Replaces a member's record, or removes the member if `record` is null. */
  setMember(id: MemberId, record: MemberRecord | null): void {
    const bytes = recordBytes(id, record);
    // The record update for a queued message belongs in that message's entry. No cached reply
    // follows the update, so no space is reserved for one.
    const seq = this.#justAppendedSeq;
    const belongsToMessage = seq !== null && record?.queued?.seq === seq;
    this.#justAppendedSeq = null;
    const limitBytes = MAX_ENTRY_BYTES - (belongsToMessage ? 0 : MAX_REPLY_BYTES);
    this.#draftWithRoom(bytes, limitBytes).changes.set(id, record);
  }

  /**
   * Replaces the store's name and history. The change is stored no later than subsequent writes.
   */
  saveHistory(store: string, history: StoreHistory): void {
    const bytes = this.#drafts.at(-1)!.identity === null ? HISTORY_BYTES : 0;
    const draft = bytes === 0
      ? this.#drafts.at(-1)!
      : this.#draftWithRoom(bytes, MAX_ENTRY_BYTES - MAX_REPLY_BYTES);
    this.identity = draft.identity = { store, history };
  }

  /** Returns the sequence number in this batch's reply to a request, if any. */
  findCachedReply(request: string): number | undefined {
    return this.#seqByRequest.get(request);
  }

  /**
   * Returns the batch's entries (at least one), positioned after `previous`. Only the last entry
   * prunes messages, because it has the cursors that allow the pruning.
   */
  toEntries(previous: StreamPosition, term: string, time: Millis): Entry[] {
    return this.#drafts.map((draft) => {
      const { messages, answers, changes } = draft;
      const isLast = draft === this.#drafts.at(-1);
      const entry: Entry = {
        ...emptyEntry(previous, term, time),
        lastSeq: previous.lastSeq + messages.length,
        lastAt: messages.at(-1)?.at ?? previous.lastAt,
        answered: previous.answered + answers.length,
        prunedUpTo: Math.max(previous.prunedUpTo, isLast ? this.prunedUpTo : 0),
        messages,
        answers,
        ...draft.identity,
        members: [...changes.values()].filter((record) => record !== null),
        removed: [...changes.keys()].filter((id) => changes.get(id) === null),
      };
      previous = entry;
      return entry;
    });
  }

  /** Returns the draft to add `bytes` to. Starts a new one if the last would exceed the limit. */
  #draftWithRoom(bytes: number, limitBytes: number): EntryDraft {
    let draft = this.#drafts.at(-1)!;
    if (draft.bytes > HEADER_BYTES && draft.bytes + bytes > limitBytes) {
      this.#drafts.push(draft = emptyDraft());
    }
    draft.bytes += bytes;
    return draft;
  }
}

/**
 * Copies the latest cached replies and messages of `sources` into a snapshot entry, as far as they
 * fit. Only unpruned messages that lead up to the snapshot's `lastSeq` without a gap are copied.
 *
 * @param maxBytes The maximum size of the copies.
 */
export function withCopies(snapshot: Entry, sources: readonly Entry[], maxBytes = Infinity): Entry {
  let freeBytes = MAX_ENTRY_BYTES - HEADER_BYTES - SNAPSHOT_BYTES - HISTORY_BYTES;
  for (const record of snapshot.members) freeBytes -= recordBytes(record.id, record);
  freeBytes = Math.min(freeBytes, maxBytes);
  const messages: Message[] = [];
  const replies = new Map<string, CachedReply>();
  for (const source of sources.toReversed()) {
    for (const reply of source.answers.toReversed()) {
      if (replies.has(reply.request) || replyBytes(reply.request) > freeBytes) continue;
      freeBytes -= replyBytes(reply.request);
      replies.set(reply.request, reply);
    }
    for (const message of source.messages.toReversed()) {
      const isContiguous = message.seq === snapshot.lastSeq - messages.length;
      if (
        !isContiguous || message.seq <= snapshot.prunedUpTo || messageBytes(message) > freeBytes
      ) {
        continue;
      }
      freeBytes -= messageBytes(message);
      messages.push(message);
    }
  }
  return { ...snapshot, messages: messages.reverse(), answers: [...replies.values()].reverse() };
}

function messageBytes({ sender, payload }: Message): number {
  return MESSAGE_BYTES + maxUtf8Bytes(sender) + payload.length;
}

function replyBytes(request: string): number {
  return REPLY_BYTES + maxUtf8Bytes(request);
}

function recordBytes(id: MemberId, record: MemberRecord | null): number {
  const texts = [id, record?.session, record?.queued?.request, record?.address.host];
  return texts.reduce((sum, text = "") => sum + maxUtf8Bytes(text), RECORD_BYTES);
}

function emptyDraft(): EntryDraft {
  return { messages: [], answers: [], changes: new Map(), identity: null, bytes: HEADER_BYTES };
}

/** Returns an upper bound on a string's size in UTF-8. */
function maxUtf8Bytes(text: string): number {
  let bytes = text.length;
  for (let i = 0; i < text.length; i++) {
    if (text.charCodeAt(i) > 0x7f) bytes += MAX_BYTES_PER_CODE_UNIT - 1;
  }
  return bytes;
}
