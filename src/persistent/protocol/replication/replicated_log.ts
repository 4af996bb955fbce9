/**
 * A replicated store as its leader's message log.
 *
 * A coordinator expects its store to answer at once. So whatever takes the servers is a task here,
 * which the term runs first: `write` before the commit, `lookUp` before the td rule is applied, and
 * `load` after messages weren't at hand.
 *
 * @module
 */

import type { Millis } from "../../../core/protocol/process.ts";
import { REPLICATION_LANDMARKS } from "../landmarks.ts";
import { LoadedMessages } from "../loaded_messages.ts";
import type { MemberRecord, MessageLog } from "../message_log.ts";
import type { MemberId, Message } from "../messages.ts";
import { type Deletion, isRecorded, recordDeletion, type StoreHistory } from "../store_history.ts";
import type { Entry } from "./entries.ts";
import type { EntryStream } from "./entry_stream.ts";
import type { Ledger } from "./ledger.ts";
import { OpenBatch } from "./open_batch.ts";
import type { StoreSpace } from "./store_space.ts";
import type { Task } from "./tasks.ts";

/** The first message since any time from `from` to `to`. */
interface Finding {
  readonly from: Millis;
  readonly to: Millis;
  readonly seq: number;
}

/** How many findings to keep: one for a request, one for pruning, and some to spare. */
const FINDINGS_KEPT = 4;

/** The log of one term. */
export class ReplicatedLog implements MessageLog {
  /** Numbers above which messages were asked for in vain, oldest first. */
  readonly wanted = new Set<number>();
  readonly #ledger: Ledger;
  readonly #stream: EntryStream;
  readonly #space: StoreSpace;
  readonly #term: string;
  readonly #entryBytes: number;
  readonly #loaded = new LoadedMessages();
  #findings: Finding[] = [];
  #batch: OpenBatch;
  #answersBefore: Millis = 0;
  /** Messages that were found missing, and that the history doesn't have yet. */
  #missing: Deletion[] = [];
  /** Null unless a snapshot entry is due. */
  #snapshotCopiesBefore: number | null = null;

  /** For the term that the ledger's latest entry has begun. */
  constructor(ledger: Ledger, stream: EntryStream, space: StoreSpace, entryBytes: number) {
    this.#ledger = ledger;
    this.#stream = stream;
    this.#term = ledger.term;
    this.#space = space;
    this.#entryBytes = entryBytes;
    this.#batch = new OpenBatch(entryBytes);
  }

  get store(): string {
    return this.#naming.store;
  }

  get history(): StoreHistory {
    return this.#naming.history;
  }

  get #naming(): Pick<Ledger, "store" | "history"> {
    return this.#batch.naming ?? this.#ledger;
  }

  get lastSeq(): number {
    return this.#ledger.mark.lastSeq + this.#batch.messages.length;
  }

  get lastAt(): Millis {
    return this.#batch.messages.at(-1)?.at ?? this.#ledger.mark.lastAt;
  }

  /** How many messages somebody may still need. */
  get kept(): number {
    const { lastSeq, prunedUpTo } = this.#ledger.mark;
    return lastSeq - prunedUpTo;
  }

  /** Answers from before this time aren't needed any more. */
  get answersBefore(): Millis {
    return this.#answersBefore;
  }

  /** Whether there is something to write that no input has caused. */
  get isDue(): boolean {
    return this.#snapshotCopiesBefore !== null || this.#missing.length > 0 ||
      this.#space.isCheckDue;
  }

  // --- writing

  /** The next write ends with a snapshot entry.
   *
   * @param copiesBefore It gets copies of the latest answers in the entries before this one. */
  requestSnapshot(copiesBefore = 0): void {
    this.#snapshotCopiesBefore = Math.max(copiesBefore, this.#snapshotCopiesBefore ?? 0);
  }

  /** Records the messages that were found missing, and returns them. Only during a turn: between two,
   * the history of a batch that is being written would be overlooked. */
  recordMissing(): Deletion[] {
    const recorded: Deletion[] = [];
    for (const missing of this.#missing.splice(0)) {
      const { last } = missing;
      const first = Math.max(missing.first, this.#ledger.mark.prunedUpTo + 1);
      if (first > last || isRecorded(this.history, { first, last })) continue;
      REPLICATION_LANDMARKS.deletionRecorded.pass();
      recordDeletion(this, { first, last });
      recorded.push({ first, last });
    }
    return recorded;
  }

  saveHistory(store: string, history: StoreHistory): void {
    this.#batch.saveHistory(store, history);
  }

  makeRoom(payloadBytes: number): string | null {
    return this.#space.take(payloadBytes);
  }

  append(message: Message, request: string): void {
    this.#batch.append(message, request);
  }

  remember(request: string, seq: number): void {
    this.#batch.remember(request, seq);
  }

  saveMember(record: MemberRecord): void {
    this.#batch.change(record.id, record);
  }

  removeMember(id: MemberId): void {
    this.#batch.change(id, null);
  }

  /** The latest message stays, as in a file. */
  prune(upTo: number, answersBefore: Millis): void {
    this.#batch.prunedUpTo = Math.min(upTo, this.lastSeq - 1);
    this.#answersBefore = answersBefore;
  }

  /** Appends the open batch to the stream. If that throws, as when another coordinator has taken over,
   * any first part of the batch may be stored, and this log is of no more use.
   *
   * @param isForced Whether to write even an empty batch, which proves that nobody has taken over. */
  *write(time: Millis, isForced: boolean): Task<void> {
    const { mark } = this.#ledger;
    if (isForced || this.#batch.changes(mark)) {
      if (this.#batch.isLarge) REPLICATION_LANDMARKS.batchCut.pass();
      const entries = this.#batch.entries(mark, this.#term, time);
      this.#batch = new OpenBatch(this.#entryBytes);
      for (const entry of entries) yield* this.#space.append(entry);
    }
    const copyBefore = this.#snapshotCopiesBefore;
    if (copyBefore === null) return;
    this.#snapshotCopiesBefore = null;
    const sources = this.#ledger.recent.filter(({ index }) => index < copyBefore);
    yield* this.#space.appendSnapshot(sources, this.#entryBytes);
  }

  commit(): void {
    // `write` has done it.
  }

  // --- reading

  seqOfRequest(request: string): number | undefined {
    return this.#batch.seqOfRequest(request) ?? this.#ledger.seqOfRequest(request);
  }

  /** As of the latest entry: a coordinator only asks when it starts. */
  members(): Iterable<MemberRecord> {
    return this.#ledger.members();
  }

  /** What has been written, as far as it is at hand. */
  read(after: number, maxMessages: number, maxBytes: number): readonly Message[] {
    const { lastSeq, prunedUpTo } = this.#ledger.mark;
    const from = Math.max(after, prunedUpTo);
    const messages = this.#loaded.after(from, maxMessages, maxBytes);
    const isWanted = messages === null && from < lastSeq &&
      !isRecorded(this.history, { first: from + 1, last: from + 1 });
    if (isWanted) this.wanted.add(from);
    return messages ?? [];
  }

  /** Fetches the messages above a number, unless they are at hand or gone. */
  *load(after: number): Task<void> {
    const { mark } = this.#ledger;
    if (after < mark.prunedUpTo || after >= mark.lastSeq) return;
    if (this.#loaded.after(after, 1, 0) !== null) return;
    const { messages, missing } = yield* this.#stream.messagesAfter(after, mark);
    if (missing === null) this.#loaded.add(messages);
    else this.#missing.push(missing);
  }

  /** Finds out whether the oldest messages that somebody may need are missing. */
  *checkOldest(): Task<void> {
    const oldest = yield* this.#stream.next(1, this.#ledger.mark.index);
    if (oldest !== null) yield* this.#checkBefore(oldest);
  }

  *#checkBefore(entry: Entry): Task<void> {
    const missing = yield* this.#stream.missingBefore(entry);
    if (missing === null || missing.last <= this.#ledger.mark.prunedUpTo) return;
    this.#missing.push(missing);
  }

  firstSince(at: Millis): number {
    const { lastSeq, lastAt, prunedUpTo } = this.#ledger.mark;
    if (lastSeq === 0 || at > lastAt) {
      return this.#batch.messages.find((message) => message.at >= at)?.seq ?? this.lastSeq + 1;
    }
    const earlier = this.#findings.filter(({ from }) => from <= at);
    return Math.max(prunedUpTo + 1, ...earlier.map(({ seq }) => seq));
  }

  /** Finds the first message since a time, so that `firstSince` is exact for it. */
  *lookUp(at: Millis): Task<void> {
    const { index, lastSeq, lastAt } = this.#ledger.mark;
    if (lastSeq === 0 || at > lastAt) return;
    let finding = this.#findings.find(({ from, to }) => from <= at && at <= to);
    if (finding === undefined) {
      const from = yield* this.#stream.find((mark) => mark.lastAt >= at, index);
      const entry = yield* this.#stream.next(from, index);
      if (entry === null) return; // The stream has lost its end, so the next append is refused.
      // A member that goes on from here must be told of messages that it would have got.
      yield* this.#checkBefore(entry);
      const message = entry.messages.find((message) => message.at >= at);
      // Without one, the message was in an entry that is deleted.
      finding = { from: at, to: message?.at ?? at, seq: message?.seq ?? entry.lastSeq + 1 };
    }
    const others = this.#findings.filter((other) => other !== finding);
    this.#findings = [finding, ...others.slice(0, FINDINGS_KEPT - 1)];
  }
}
