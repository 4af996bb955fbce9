/**
 * Stores a coordinator's messages, members and answers in one SQLite file.
 *
 * ```ts
 * import { SqliteMessageLog } from "./sqlite_message_log.ts";
 *
 * using log = SqliteMessageLog.open(":memory:");
 * const payload = new TextEncoder().encode("hello");
 * log.append({ seq: 1, at: 1_732_100_000_000, sender: "ada", payload }, "ada 1");
 * log.commit();
 * console.assert(log.seqOfRequest("ada 1") === 1);
 * console.assert(log.read(0, 10, 1000)[0]?.sender === "ada");
 * ```
 *
 * Writes are buffered in memory until the commit, which writes them in one transaction. Pruned rows
 * are deleted incrementally between commits. Their space is reused, and is returned to the file
 * system when more than half of the file is empty.
 */

import type { DatabaseSync, StatementSync } from "node:sqlite";
import { AnswerIndex, ANSWERS_KEPT } from "../../../persistent/protocol/answer_index.ts";
import {
  LOAD_BYTES,
  LOAD_MESSAGES,
  LoadedMessages,
  takeMessages,
} from "../../../persistent/protocol/loaded_messages.ts";
import type { Answer, MemberRecord, MessageLog } from "../../../persistent/protocol/message_log.ts";
import type { MemberId, Message } from "../../../persistent/protocol/messages.ts";
import { EMPTY_HISTORY, type StoreHistory } from "../../../persistent/protocol/store_history.ts";
import type { ClockReading } from "../machine_clock.ts";
import type { FileOptions } from "./sqlite_connection.ts";
import { storeError } from "./sqlite_errors.ts";
import { StoreFile } from "./sqlite_file.ts";
import {
  decodeAnswerPage,
  insertAnswers,
  insertMessages,
  iterateRows,
  type PageRow,
  prepareStatements,
  readClockReading,
  readMembers,
  readMessagesAfter,
  readMetadata,
  type Statements,
  type StoreMetadata,
  withoutUnrecordedGaps,
  writeMember,
  writeMetadata,
} from "./sqlite_queries.ts";
import { IN_MEMORY } from "./sqlite_schema.ts";

/**
 * The most that one cleaning step deletes from a table: more than a disk can write between two
 * steps.
 */
const CLEANED_ROWS = 1024;
const CLEANED_BYTES = 8 * 1024 * 1024;

/** How many 4 KiB pages to return at a time, and how many must be empty first. */
const VACUUM_PAGES = 256;
const EMPTY_PAGES_MAX = 4096;

/** The row limit while space is short, when a step must fit into the reserve. */
const CLEANED_ROWS_WHEN_FULL = 32;

/** An upper bound on the overhead of a message and its answer, with typical IDs. */
const MESSAGE_OVERHEAD_BYTES = 200;

export interface StoreOptions extends FileOptions {
  /**
   * The maximum number of answers kept, which must be a power of two. Each takes 32 bytes of
   * memory.
   *
   * @default {1048576}
   */
  readonly answersKept?: number;
}

export class SqliteMessageLog implements MessageLog, Disposable {
  /** The file, which the host maintains. */
  readonly file: StoreFile;
  /** The committed state, and the state in the open batch if that changes it. */
  #state: StoreMetadata;
  #newState: StoreMetadata | null = null;
  readonly #db: DatabaseSync;
  readonly #statements: Statements;
  readonly #index: AnswerIndex;
  readonly #answersKept: number;
  readonly #members = new Map<MemberId, MemberRecord>();
  /** The first and last message that are kept in rows. Infinity and 0 if there are none. */
  #firstSeq = Infinity;
  #lastSeq = 0;
  #lastAt = 0;
  #lastAnswer = 0;
  /** The open batch. Its answers are already in the index. */
  #messages: Message[] = [];
  #answers: Answer[] = [];
  #answeredAt = 0;
  readonly #changes = new Map<MemberId, MemberRecord | null>();
  /** The limits up to which messages and answers may be deleted. */
  #prunable = 0;
  #answersBefore = 0;
  readonly #loaded = new LoadedMessages();
  /**
   * The last result of `firstSince`, cached because a status request repeats the query for each
   * member.
   */
  #lastLookup = { at: NaN, seq: 0 };

  /**
   * Opens or creates the store at `path`. `:memory:` creates an in-memory store.
   *
   * @throws {Error} with a one-line message that names the file, if it isn't a store, is damaged or
   * in use, or can't be read or written. The file is then unchanged.
   */
  static open(path: string, options: StoreOptions = {}): SqliteMessageLog {
    return StoreFile.open(path, options, (file) => new SqliteMessageLog(file, options));
  }

  private constructor(file: StoreFile, options: StoreOptions) {
    const { answersKept = ANSWERS_KEPT, fresh = false } = options;
    const { db } = file;
    this.file = file;
    this.#db = db;
    this.#answersKept = answersKept;
    this.#statements = prepareStatements(db);
    this.#index = new AnswerIndex(answersKept, crypto.getRandomValues(new Uint32Array(1))[0]!);
    if (fresh || file.isNew) empty(db);
    this.#state = readMetadata(db);
    if (file.isOlderCopy && !fresh) {
      this.#state = { ...this.#state, isBackup: true };
      writeMetadata(db, this.#state);
    }
    for (const record of readMembers(db)) this.#members.set(record.id, record);
    this.#loadMessages();
    for (const { request, seq } of this.answers()) this.#index.add(request, seq);
    this.#lastAnswer = (this.#statements.lastAnswer.get() as { last: number | null }).last ?? 0;
  }

  get #currentState(): StoreMetadata {
    return this.#newState ?? this.#state;
  }

  /** The store's globally unique name. */
  get store(): string {
    return this.#currentState.store;
  }

  /** Includes the open batch. */
  get history(): StoreHistory {
    return this.#currentState.history;
  }

  /** Whether the store is marked as a backup, including the open batch. */
  get isBackup(): boolean {
    return this.#currentState.isBackup;
  }

  /** See {@linkcode StoreState.changedAt}. */
  get changedAt(): number {
    return this.#state.changedAt;
  }

  /** The latest sequence number, including the open batch, or 0 before the first message. */
  get lastSeq(): number {
    return Math.max(this.#messages.at(-1)?.seq ?? this.#lastSeq, this.#currentState.lastSeq);
  }

  /** The time of the latest message, or 0 before the first. */
  get lastAt(): number {
    return Math.max(this.#messages.at(-1)?.at ?? this.#lastAt, this.#currentState.lastAt);
  }

  get isInMemory(): boolean {
    return this.file.path === IN_MEMORY;
  }

  /** Why messages can't be stored, or null if they can. */
  get failure(): string | null {
    return this.file.failure;
  }

  /** The number of messages that members may still need. */
  get kept(): number {
    let kept = Math.max(0, this.#lastSeq - this.#firstSeq + 1);
    for (const { first, last } of this.#state.history.deletions) {
      kept -= Math.max(0, Math.min(last, this.#lastSeq) - Math.max(first, this.#firstSeq) + 1);
    }
    return kept;
  }

  /**
   * The reading that {@linkcode saveClockReading} stored, or null, as in a store of an earlier
   * version.
   */
  get clockReading(): ClockReading | null {
    return readClockReading(this.#db);
  }

  /** Stores a clock reading for the next start, on a best-effort basis. */
  saveClockReading({ at, upMs, boot }: ClockReading): void {
    try {
      this.file.transact(() => {
        this.#db.exec("DELETE FROM clock");
        this.#db.prepare("INSERT INTO clock VALUES (?, ?, ?)").run(at, upMs, boot);
      });
    } catch {
      // The next commit reports the failure.
    }
  }

  // --- writing

  saveHistory(store: string, history: StoreHistory): void {
    const lastSeq = Math.max(
      this.#currentState.lastSeq,
      ...history.deletions.map(({ last }) => last),
    );
    this.#newState = { ...this.#currentState, store, history, lastSeq };
  }

  /** Sets the latest sequence number and time, for a store that doesn't have that message. */
  advanceTo(lastSeq: number, lastAt: number): void {
    if (lastSeq < this.lastSeq || (lastSeq === this.lastSeq && lastAt <= this.lastAt)) return;
    this.#newState = { ...this.#currentState, lastSeq, lastAt };
  }

  /**
   * Marks the store as a backup, or clears the mark. A coordinator that starts on a backup records a
   * restore.
   */
  markAsBackup(isBackup: boolean = true): void {
    this.#newState = { ...this.#currentState, isBackup };
  }

  reserveSpace(payloadBytes: number): string | null {
    return this.file.space.admit(payloadBytes + MESSAGE_OVERHEAD_BYTES);
  }

  append(message: Message, request: string): void {
    this.#messages.push(message);
    this.remember(request, message.seq, message.at);
  }

  /**
   * Appends messages whose answers are added separately or have expired. Gaps between them must be
   * recorded as deletions.
   */
  appendAll(messages: readonly Message[]): void {
    for (const message of messages) this.#messages.push(message);
  }

  remember(request: string, seq: number, at: number): void {
    this.#answers.push({ request, seq });
    this.#answeredAt = at;
    this.#index.add(request, seq);
  }

  saveMember(record: MemberRecord): void {
    this.#changes.set(record.id, record);
  }

  removeMember(id: MemberId): void {
    this.#changes.set(id, null);
  }

  /**
   * Marks messages and answers for deletion by `clean`. The latest message is kept, because it
   * records where the sequence continues.
   */
  prune(upTo: number, answersBefore: number): void {
    this.#prunable = Math.max(this.#prunable, upTo);
    this.#answersBefore = Math.max(this.#answersBefore, answersBefore);
  }

  /**
   * Makes the open batch durable.
   *
   * @throws {Error} with a one-line message that names the file. Nothing in the batch is stored
   * then.
   */
  commit(): void {
    const messages = this.#messages;
    const answers = this.#answers;
    const changes = this.#changes.size === 0 ? [] : [...this.#changes];
    if (messages.length + answers.length + changes.length === 0 && this.#newState === null) return;
    let state = this.#currentState;
    if (answers.length > messages.length || changes.some(([, record]) => record === null)) {
      state = { ...state, changedAt: Math.max(state.changedAt + 1, Math.floor(this.#answeredAt)) };
    }
    this.#newState = null;
    this.#messages = [];
    this.#answers = [];
    if (changes.length > 0) this.#changes.clear();
    try {
      this.file.transact(() => {
        insertMessages(this.#statements, messages);
        insertAnswers(
          this.#statements,
          answers,
          this.#lastAnswer + answers.length,
          this.#answeredAt,
        );
        if (state !== this.#state) writeMetadata(this.#db, state);
        for (const [id, record] of changes) writeMember(this.#statements, id, record);
      });
    } catch (error) {
      this.#index.truncate(this.#index.count - answers.length);
      throw error;
    }
    const isNewFormat = state.isBackup !== this.#state.isBackup ||
      state.lastSeq !== this.#state.lastSeq;
    // Earlier versions look for the format in the main file only.
    if (isNewFormat) this.file.checkpoint();
    this.#state = state;
    this.#lastAnswer += answers.length;
    for (const [id, record] of changes) {
      if (record === null) this.#members.delete(id);
      else this.#members.set(id, record);
    }
    if (messages.length === 0) return;
    if (this.#lastSeq === 0) this.#firstSeq = messages[0]!.seq;
    this.#lastSeq = messages.at(-1)!.seq;
    this.#lastAt = messages.at(-1)!.at;
  }

  /**
   * Deletes some pruned rows, or returns some empty space. A step takes a few milliseconds.
   *
   * @returns whether there is more to do.
   * @throws {Error} as {@linkcode commit} does.
   */
  clean(): boolean {
    const { oldMessages, oldAnswers, deleteMessages, deleteAnswers } = this.#statements;
    const prunable = Math.min(this.#prunable, this.#lastSeq - 1);
    const evictedUpTo = this.#lastAnswer - this.#answersKept;
    const seq = this.#findDeletable(oldMessages, ({ last }) => last <= prunable);
    const answer = this.#findDeletable(
      oldAnswers,
      ({ last, at }) => last <= evictedUpTo || at < this.#answersBefore,
    );
    if (seq === 0 && answer === 0) {
      // The remaining pruned messages share a row with needed ones.
      this.#firstSeq = Math.max(this.#firstSeq, prunable + 1);
      return this.#vacuumStep();
    }
    this.file.transact(() => {
      deleteMessages.run(seq);
      deleteAnswers.run(answer);
    });
    this.#firstSeq = Math.max(this.#firstSeq, seq + 1);
    return true;
  }

  /** Closes the file. Uncommitted data is lost. */
  close(): void {
    this.file.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  // --- reading

  seqOfRequest(request: string): number | undefined {
    return this.#index.find(request);
  }

  /** Yields the answers in the file, oldest first. */
  *answers(): Generator<Answer> {
    try {
      for (const row of iterateRows<PageRow>(this.#statements.answers, 0)) {
        yield* decodeAnswerPage(row);
      }
    } catch (error) {
      throw storeError(error, this.file.path);
    }
  }

  /**
   * Returns consecutive messages after `after`, starting at the next one that is kept. Other
   * callers may get the same array.
   *
   * @throws {Error} with a one-line message that names the file, if the next message is missing
   * without a recorded deletion.
   */
  read(after: number, maxMessages: number, maxBytes: number): readonly Message[] {
    const from = Math.max(after, this.#firstSeq - 1);
    if (from >= this.#lastSeq) return takeMessages(this.#messages, after, maxMessages, maxBytes);
    const loaded = this.#loaded.after(from, maxMessages, maxBytes);
    if (loaded !== null) return loaded;
    return this.#checkedRead(() => {
      const stored = untilGap(readMessagesAfter(this.#statements.messages, from));
      const checked = withoutUnrecordedGaps(stored, from, this.history.deletions);
      const messages = takeMessages(checked, from, LOAD_MESSAGES, LOAD_BYTES);
      this.#loaded.add(messages);
      return this.#loaded.after(messages[0]!.seq - 1, maxMessages, maxBytes)!;
    });
  }

  firstSince(at: number): number {
    if (this.#lastSeq === 0 || this.#lastAt < at) {
      return this.#messages.find((message) => message.at >= at)?.seq ?? this.lastSeq + 1;
    }
    if (at > 0 && this.#lastLookup.at !== at) {
      this.#lastLookup = {
        at,
        seq: this.#checkedRead(() => this.#find(at)),
      };
    }
    return Math.max(this.#firstSeq, at > 0 ? this.#lastLookup.seq : 0);
  }

  /** Finds the row by binary search, which works because times never decrease. */
  #find(at: number): number {
    let low = this.#firstSeq;
    let high = this.#lastSeq;
    while (low < high) {
      const middle = Math.floor((low + high) / 2);
      const row = this.#statements.time.get(middle) as unknown as PageRow;
      if (row.at >= at) high = middle;
      else low = row.last + 1;
    }
    return readMessagesAfter(this.#statements.messages, low - 1).find((message) =>
      message.at >= at
    )!
      .seq;
  }

  /** Runs a read, which may reveal damage in the file. */
  #checkedRead<T>(read: () => T): T {
    try {
      this.file.verify();
      return read();
    } catch (error) {
      throw storeError(error, this.file.path);
    }
  }

  *members(): Generator<MemberRecord> {
    for (const record of this.#members.values()) {
      if (!this.#changes.has(record.id)) yield record;
    }
    for (const record of this.#changes.values()) if (record !== null) yield record;
  }

  // --- the file

  #loadMessages(): void {
    const row = this.#statements.lastMessage.get() as unknown as PageRow | undefined;
    if (row === undefined) return;
    this.#lastSeq = row.last;
    this.#lastAt = row.at;
    this.#firstSeq = readMessagesAfter(this.#statements.messages, 0).find(() => true)!.seq;
  }

  /**
   * Returns the last number in the rows that one step should delete from a table, or 0 if there are
   * none.
   */
  #findDeletable(oldest: StatementSync, isPruned: (row: Omit<PageRow, "page">) => boolean): number {
    return this.#checkedRead(() => {
      let last = 0;
      let bytes = 0;
      const rows = this.file.space.isShort ? CLEANED_ROWS_WHEN_FULL : CLEANED_ROWS;
      for (const row of iterateRows<PageRow & { readonly bytes: number }>(oldest, rows)) {
        if (bytes >= CLEANED_BYTES || !isPruned(row)) break;
        last = row.last;
        bytes += row.bytes;
      }
      return last;
    });
  }

  /** Shrinks the file by one step if it is large and mostly empty. Returns whether it shrank. */
  #vacuumStep(): boolean {
    const { empty, whole } = this.#statements.space.get() as { empty: number; whole: number };
    if (empty < EMPTY_PAGES_MAX || empty < whole / 2 || this.file.space.isShort) return false;
    this.file.transact(() => this.#db.exec(`PRAGMA incremental_vacuum(${VACUUM_PAGES})`));
    // A file that another program has rewritten may not be able to shrink.
    return (this.#statements.space.get()!.empty as number) < empty;
  }
}

/** Yields messages up to the first gap. */
function* untilGap(messages: Iterable<Message>): Generator<Message> {
  let next: number | undefined;
  for (const message of messages) {
    if (message.seq !== (next ?? message.seq)) return;
    next = message.seq + 1;
    yield message;
  }
}

/** Deletes everything and gives the store a new name, in the open transaction. */
function empty(db: DatabaseSync): void {
  db.exec("DELETE FROM message_pages; DELETE FROM answer_pages; DELETE FROM members");
  writeMetadata(db, {
    store: crypto.randomUUID(),
    history: EMPTY_HISTORY,
    lastSeq: 0,
    lastAt: 0,
    changedAt: Date.now(),
    isBackup: false,
  });
}
