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
import type { StoreHistory } from "../store_history.ts";
import type { EntryStream } from "./entry_stream.ts";
import type { Ledger } from "./ledger.ts";
import { OpenBatch } from "./open_batch.ts";
import { call, StreamFailure, type Task } from "./tasks.ts";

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
  readonly #term: string;
  readonly #entryBytes: number;
  readonly #loaded = new LoadedMessages();
  #findings: Finding[] = [];
  #batch: OpenBatch;
  #answersBefore: Millis = 0;

  /** For the term of the ledger's latest entry. */
  constructor(ledger: Ledger, stream: EntryStream, entryBytes: number) {
    this.#ledger = ledger;
    this.#stream = stream;
    this.#term = ledger.term;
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

  // --- writing

  saveHistory(store: string, history: StoreHistory): void {
    this.#batch.saveHistory(store, history);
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

  /** Appends the open batch to the stream. Returns false if another coordinator has taken over. Then,
   * and if it throws, any first part of the batch may be stored, and this log is of no more use.
   *
   * @param isForced Whether to write even an empty batch, which proves that nobody has taken over. */
  *write(time: Millis, isForced: boolean): Task<boolean> {
    const { mark } = this.#ledger;
    if (!isForced && !this.#batch.changes(mark)) return true;
    if (this.#batch.isLarge) REPLICATION_LANDMARKS.batchCut.pass();
    const entries = this.#batch.entries(mark, this.#term, time);
    this.#batch = new OpenBatch(this.#entryBytes);
    for (const entry of entries) {
      if (!(yield* this.#stream.append(entry))) return false;
      this.#ledger.apply(this.#stream.note(entry));
    }
    return true;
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
    if (messages === null && from < lastSeq) this.wanted.add(from);
    return messages ?? [];
  }

  /** Fetches the messages above a number, unless they are at hand or gone. */
  *load(after: number): Task<void> {
    const { index, lastSeq, prunedUpTo } = this.#ledger.mark;
    if (after < prunedUpTo || after >= lastSeq || this.#loaded.after(after, 1, 0) !== null) return;
    // A member that catches up usually needs the entries after those that it got last.
    const previous = this.#stream.endingWith(after);
    if (previous !== undefined && (yield* this.#loadFrom(previous + 1, index, after))) return;
    const from = yield* this.#stream.find((mark) => mark.lastSeq > after, index);
    if ((yield* this.#loadFrom(from, index, after)) || after < this.#ledger.mark.prunedUpTo) return;
    throw new StreamFailure(`message ${after + 1} has been deleted from the stream`);
  }

  *#loadFrom(from: number, last: number, after: number): Task<boolean> {
    const entries = yield* this.#stream.run(from, last);
    const messages = entries.flatMap(({ messages }) => messages).filter(({ seq }) => seq > after);
    if (messages[0]?.seq !== after + 1) return false;
    this.#loaded.add(messages);
    return true;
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
    while (finding === undefined) {
      const entry = yield* this.#stream.get(
        yield* this.#stream.find((mark) => mark.lastAt >= at, index),
      );
      if (entry === null) continue; // Deleted just now.
      const message = entry.messages.find((message) => message.at >= at);
      // Without one, the message was in an entry that is deleted.
      finding = { from: at, to: message?.at ?? at, seq: message?.seq ?? entry.lastSeq + 1 };
    }
    const others = this.#findings.filter((other) => other !== finding);
    this.#findings = [finding, ...others.slice(0, FINDINGS_KEPT - 1)];
  }

  // --- deleting

  /** Writes a later checkpoint if there is one, and deletes the entries that nobody needs any more.
   * That is safe even if another coordinator has taken over: it needs no more than this one. */
  *clean(firstIndex: number): Task<void> {
    const checkpoint = this.#ledger.checkpoint(this.#answersBefore);
    if (checkpoint === undefined || checkpoint.index <= firstIndex) return;
    const stored = yield* call("getCheckpoint", {});
    if (stored === null) return; // A server that lags has answered.
    if (stored.checkpoint.index < checkpoint.index) {
      if (!(yield* call("putCheckpoint", { checkpoint, revision: stored.revision }))) return;
    }
    const { index, lastSeq, prunedUpTo } = this.#ledger.mark;
    const needed = lastSeq === 0
      ? index
      : yield* this.#stream.find((mark) => mark.lastSeq > prunedUpTo, index);
    const before = Math.min(checkpoint.index, needed);
    if (before <= Math.max(1, firstIndex)) return;
    REPLICATION_LANDMARKS.purged.pass();
    yield* call("purge", { before });
  }
}
