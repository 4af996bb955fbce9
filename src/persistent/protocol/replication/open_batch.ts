/**
 * The leader's open batch, split into entries that fit the servers' size limit.
 *
 * Most batches are one entry. A larger batch is split between requests, so if the leader crashes
 * halfway, the stream looks as if the batch had been shorter.
 */

import type { Millis } from "../../../base/process.ts";
import type { Answer, MemberRecord } from "../message_log.ts";
import { MAX_ID, MAX_REQUEST, type MemberId, type Message } from "../messages.ts";
import type { StoreHistory } from "../store_history.ts";
import { emptyEntry, type Entry, type StreamPosition } from "./entries.ts";
import { MAX_ENTRY_BYTES } from "./limits.ts";

/** Upper bounds on the encoded sizes, excluding strings and payloads. */
const HEAD_BYTES = 285;
const MESSAGE_BYTES = 16;
const ANSWER_BYTES = 12;
const RECORD_BYTES = 132;

/** An upper bound on the encoded size of a store's name and history. */
const HISTORY_BYTES = 64 * 1024;

/** An upper bound on the size of a snapshot entry's leader and reserve. */
const SNAPSHOT_BYTES = 2048;

/** The maximum number of UTF-8 bytes per UTF-16 code unit. */
const UNIT_BYTES = 3;

/** An upper bound on the size of an answer with its key: a member ID, a space and a request ID. */
const ANSWER_MAX_BYTES = ANSWER_BYTES + UNIT_BYTES * (MAX_ID + MAX_REQUEST) + 1;

/** The contents of one entry. */
interface Part {
  readonly messages: Message[];
  readonly answers: Answer[];
  /** Null for a removed member. */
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
  /** The most recently saved name and history, if any. */
  identity: StoreIdentity | null = null;
  prunedUpTo = 0;
  readonly messages: Message[] = [];
  readonly #seqs = new Map<string, number>();
  readonly #parts: Part[] = [emptyPart()];
  readonly #entryBytes: number;
  /** The sequence number of the last appended message. Reset when a record changes. */
  #justAppended: number | null = null;

  /** @param entryBytes An entry of this size accepts no more messages. */
  constructor(entryBytes: number) {
    this.#entryBytes = entryBytes;
  }

  /** Whether the batch has more than one entry. */
  get isLarge(): boolean {
    return this.#parts.length > 1;
  }

  /** Whether the batch changes anything relative to this position. */
  changes({ prunedUpTo }: StreamPosition): boolean {
    return this.#parts[0]!.bytes > HEAD_BYTES || this.prunedUpTo > prunedUpTo;
  }

  /** Appends a message and records it as the answer to `request`. */
  append(message: Message, request: string): void {
    this.#partFor(messageBytes(message), this.#entryBytes).messages.push(message);
    this.messages.push(message);
    this.remember(request, message.seq);
    this.#justAppended = message.seq;
  }

  /** Adds an answer to the entry that holds its request's changes. */
  remember(request: string, seq: number): void {
    const part = this.#parts.at(-1)!;
    part.answers.push({ request, seq });
    part.bytes += answerBytes(request);
    this.#seqs.set(request, seq);
  }

  /** Replaces a member's record, or removes the member if `record` is null. */
  change(id: MemberId, record: MemberRecord | null): void {
    const bytes = recordBytes(id, record);
    // The record update for a queued message belongs in that message's entry, and no answer follows
    // that would need space.
    const seq = this.#justAppended;
    const belongsToMessage = seq !== null && record?.queued?.seq === seq;
    this.#justAppended = null;
    const limitBytes = MAX_ENTRY_BYTES - (belongsToMessage ? 0 : ANSWER_MAX_BYTES);
    this.#partFor(bytes, limitBytes).changes.set(id, record);
  }

  /**
   * Replaces the store's name and history. The change is stored no later than subsequent writes.
   */
  saveHistory(store: string, history: StoreHistory): void {
    const bytes = this.#parts.at(-1)!.identity === null ? HISTORY_BYTES : 0;
    const part = bytes === 0
      ? this.#parts.at(-1)!
      : this.#partFor(bytes, MAX_ENTRY_BYTES - ANSWER_MAX_BYTES);
    this.identity = part.identity = { store, history };
  }

  /** Returns the sequence number that answered a request in this batch, if any. */
  seqOfRequest(request: string): number | undefined {
    return this.#seqs.get(request);
  }

  /**
   * Returns the batch's entries, at least one, to follow `before`. Only the last entry prunes
   * messages, because it has the cursors that allow it.
   */
  entries(before: StreamPosition, term: string, time: Millis): Entry[] {
    return this.#parts.map((part) => {
      const { messages, answers, changes } = part;
      const isLast = part === this.#parts.at(-1);
      const entry: Entry = {
        ...emptyEntry(before, term, time),
        lastSeq: before.lastSeq + messages.length,
        lastAt: messages.at(-1)?.at ?? before.lastAt,
        answered: before.answered + answers.length,
        prunedUpTo: Math.max(before.prunedUpTo, isLast ? this.prunedUpTo : 0),
        messages,
        answers,
        ...part.identity,
        members: [...changes.values()].filter((record) => record !== null),
        removed: [...changes.keys()].filter((id) => changes.get(id) === null),
      };
      before = entry;
      return entry;
    });
  }

  /**
   * Returns the part to add `bytes` to. Starts a new part if the last one would exceed the limit.
   */
  #partFor(bytes: number, limitBytes: number): Part {
    let part = this.#parts.at(-1)!;
    if (part.bytes > HEAD_BYTES && part.bytes + bytes > limitBytes) {
      this.#parts.push(part = emptyPart());
    }
    part.bytes += bytes;
    return part;
  }
}

/**
 * Copies into a snapshot entry as many of the latest answers and messages of `sources` as fit. It
 * only copies unpruned messages that lead up to the snapshot's `lastSeq` without a gap.
 *
 * @param maxBytes The maximum size of the copies.
 */
export function withCopies(snapshot: Entry, sources: readonly Entry[], maxBytes = Infinity): Entry {
  let freeBytes = MAX_ENTRY_BYTES - HEAD_BYTES - SNAPSHOT_BYTES - HISTORY_BYTES;
  for (const record of snapshot.members) freeBytes -= recordBytes(record.id, record);
  freeBytes = Math.min(freeBytes, maxBytes);
  const messages: Message[] = [];
  const answers = new Map<string, Answer>();
  for (const source of sources.toReversed()) {
    for (const answer of source.answers.toReversed()) {
      if (answers.has(answer.request) || answerBytes(answer.request) > freeBytes) continue;
      freeBytes -= answerBytes(answer.request);
      answers.set(answer.request, answer);
    }
    for (const message of source.messages.toReversed()) {
      const isNext = message.seq === snapshot.lastSeq - messages.length;
      if (!isNext || message.seq <= snapshot.prunedUpTo || messageBytes(message) > freeBytes) {
        continue;
      }
      freeBytes -= messageBytes(message);
      messages.push(message);
    }
  }
  return { ...snapshot, messages: messages.reverse(), answers: [...answers.values()].reverse() };
}

function messageBytes({ sender, payload }: Message): number {
  return MESSAGE_BYTES + maxUtf8Bytes(sender) + payload.length;
}

function answerBytes(request: string): number {
  return ANSWER_BYTES + maxUtf8Bytes(request);
}

function recordBytes(id: MemberId, record: MemberRecord | null): number {
  const texts = [id, record?.session, record?.queued?.request, record?.address.host];
  return texts.reduce((sum, text = "") => sum + maxUtf8Bytes(text), RECORD_BYTES);
}

function emptyPart(): Part {
  return { messages: [], answers: [], changes: new Map(), identity: null, bytes: HEAD_BYTES };
}

/** Returns an upper bound on a string's size in UTF-8. */
function maxUtf8Bytes(text: string): number {
  let bytes = text.length;
  for (let i = 0; i < text.length; i++) if (text.charCodeAt(i) > 0x7f) bytes += UNIT_BYTES - 1;
  return bytes;
}
