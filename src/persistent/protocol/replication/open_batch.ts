/**
 * A leader's open batch, cut into entries that the servers take.
 *
 * Most batches are one entry. A larger one is cut between two requests, so if its leader dies halfway,
 * the stream has what a shorter batch would have left.
 *
 * @module
 */

import type { Millis } from "../../../core/protocol/process.ts";
import type { Answer, MemberRecord } from "../message_log.ts";
import { MAX_ID, MAX_REQUEST, type MemberId, type Message } from "../messages.ts";
import type { StoreHistory } from "../store_history.ts";
import { emptyEntry, type Entry, type Mark } from "./entries.ts";
import { MAX_ENTRY_BYTES } from "./limits.ts";

/** The most that these take when they are encoded, besides their texts and payloads. */
const HEAD_BYTES = 285;
const MESSAGE_BYTES = 16;
const ANSWER_BYTES = 12;
const RECORD_BYTES = 132;

/** The most that a store's name and history take when they are encoded. */
const HISTORY_BYTES = 64 * 1024;

/** The most that a snapshot entry's leader and reserve take. */
const SNAPSHOT_BYTES = 2048;

/** The most that a UTF-16 unit takes. */
const UNIT_BYTES = 3;

/** The most that an answer takes with its text: an ID, a space, and a request. */
const ANSWER_MAX_BYTES = ANSWER_BYTES + UNIT_BYTES * (MAX_ID + MAX_REQUEST) + 1;

/** What goes into one entry. */
interface Part {
  readonly messages: Message[];
  readonly answers: Answer[];
  /** Null for a member that is gone. */
  readonly changes: Map<MemberId, MemberRecord | null>;
  naming: Naming | null;
  bytes: number;
}

/** A store's name and history. */
interface Naming {
  readonly store: string;
  readonly history: StoreHistory;
}

/** What has been written since the latest commit. */
export class OpenBatch {
  /** The latest that was saved, if any. */
  naming: Naming | null = null;
  prunedUpTo = 0;
  /** In order. */
  readonly messages: Message[] = [];
  readonly #seqs = new Map<string, number>();
  readonly #parts: Part[] = [emptyPart()];
  readonly #entryBytes: number;
  /** The latest message's number, until a record is changed. */
  #justAppended: number | null = null;

  /** @param entryBytes An entry takes no further message beyond this size. */
  constructor(entryBytes: number) {
    this.#entryBytes = entryBytes;
  }

  /** Whether it is more than one entry. */
  get isLarge(): boolean {
    return this.#parts.length > 1;
  }

  /** Whether it changes anything after this mark. */
  changes({ prunedUpTo }: Mark): boolean {
    return this.#parts[0]!.bytes > HEAD_BYTES || this.prunedUpTo > prunedUpTo;
  }

  /** Adds a message, the answer to a request. */
  append(message: Message, request: string): void {
    this.#partFor(messageBytes(message), this.#entryBytes).messages.push(message);
    this.messages.push(message);
    this.remember(request, message.seq);
    this.#justAppended = message.seq;
  }

  /** Adds an answer, to the entry that has what its request has changed. */
  remember(request: string, seq: number): void {
    const part = this.#parts.at(-1)!;
    part.answers.push({ request, seq });
    part.bytes += answerBytes(request);
    this.#seqs.set(request, seq);
  }

  /** Replaces a member's record; null removes it. */
  change(id: MemberId, record: MemberRecord | null): void {
    const bytes = recordBytes(id, record);
    // That a message came from a queue belongs to its entry, and no answer follows that needs room.
    const seq = this.#justAppended;
    const isOfMessage = seq !== null && record?.queued?.seq === seq;
    this.#justAppended = null;
    const limitBytes = MAX_ENTRY_BYTES - (isOfMessage ? 0 : ANSWER_MAX_BYTES);
    this.#partFor(bytes, limitBytes).changes.set(id, record);
  }

  /** Replaces the store's name and history, no later than what is added afterwards. */
  saveHistory(store: string, history: StoreHistory): void {
    const bytes = this.#parts.at(-1)!.naming === null ? HISTORY_BYTES : 0;
    const part = bytes === 0
      ? this.#parts.at(-1)!
      : this.#partFor(bytes, MAX_ENTRY_BYTES - ANSWER_MAX_BYTES);
    this.naming = part.naming = { store, history };
  }

  /** The number that has answered a request in this batch, if any. */
  seqOfRequest(request: string): number | undefined {
    return this.#seqs.get(request);
  }

  /** Its entries, which follow a mark: at least one. Messages are pruned by the last, which has the
   * cursors that allow it. */
  entries(before: Mark, term: string, time: Millis): Entry[] {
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
        ...part.naming,
        members: [...changes.values()].filter((record) => record !== null),
        removed: [...changes.keys()].filter((id) => changes.get(id) === null),
      };
      before = entry;
      return entry;
    });
  }

  /** The part that takes so many more bytes: a new one, if the last would exceed a limit. */
  #partFor(bytes: number, limitBytes: number): Part {
    let part = this.#parts.at(-1)!;
    if (part.bytes > HEAD_BYTES && part.bytes + bytes > limitBytes) {
      this.#parts.push(part = emptyPart());
    }
    part.bytes += bytes;
    return part;
  }
}

/** Adds to a snapshot entry as many of the latest answers and messages of some entries as fit. It gets
 * only messages that lead up to its `lastSeq` without a gap, and that aren't pruned.
 *
 * @param maxBytes The most that the copies may take. */
export function withCopies(snapshot: Entry, sources: readonly Entry[], maxBytes = Infinity): Entry {
  let room = MAX_ENTRY_BYTES - HEAD_BYTES - SNAPSHOT_BYTES - HISTORY_BYTES;
  for (const record of snapshot.members) room -= recordBytes(record.id, record);
  room = Math.min(room, maxBytes);
  const messages: Message[] = [];
  const answers = new Map<string, Answer>();
  for (const source of sources.toReversed()) {
    for (const answer of source.answers.toReversed()) {
      if (answers.has(answer.request) || answerBytes(answer.request) > room) continue;
      room -= answerBytes(answer.request);
      answers.set(answer.request, answer);
    }
    for (const message of source.messages.toReversed()) {
      const isNext = message.seq === snapshot.lastSeq - messages.length;
      if (!isNext || message.seq <= snapshot.prunedUpTo || messageBytes(message) > room) continue;
      room -= messageBytes(message);
      messages.push(message);
    }
  }
  return { ...snapshot, messages: messages.reverse(), answers: [...answers.values()].reverse() };
}

function messageBytes({ sender, payload }: Message): number {
  return MESSAGE_BYTES + bytesOf(sender) + payload.length;
}

function answerBytes(request: string): number {
  return ANSWER_BYTES + bytesOf(request);
}

function recordBytes(id: MemberId, record: MemberRecord | null): number {
  const texts = [id, record?.session, record?.queued?.request, record?.address.host];
  return texts.reduce((sum, text = "") => sum + bytesOf(text), RECORD_BYTES);
}

function emptyPart(): Part {
  return { messages: [], answers: [], changes: new Map(), naming: null, bytes: HEAD_BYTES };
}

/** The most that a text takes in UTF-8. */
function bytesOf(text: string): number {
  let bytes = text.length;
  for (let i = 0; i < text.length; i++) if (text.charCodeAt(i) > 0x7f) bytes += UNIT_BYTES - 1;
  return bytes;
}
