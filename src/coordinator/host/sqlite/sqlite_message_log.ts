/**
 * Stores a coordinator's messages, members and answers in one SQLite file. An answer is a cached
 * reply to a request, stored to deduplicate retries.
 *
 * ```ts
 * import { SqliteMessageLog } from "./sqlite_message_log.ts";
 *
 * using log = SqliteMessageLog.open(":memory:");
 * const payload = new TextEncoder().encode("hello");
 * log.append({ seq: 1, at: 1_732_100_000_000, sender: "ada", payload }, "ada 1");
 * log.commit();
 * console.assert(log.findCachedReply("ada 1") === 1);
 * console.assert(log.read(0, 10, 1000)[0]?.sender === "ada");
 * ```
 *
 * Writes are buffered in memory as the open batch, which `commit` writes in one transaction. Pruned
 * rows are deleted incrementally between commits. Their space is reused, and is returned to the
 * file system when more than an eighth of the file is empty.
 *
 * A row holds a commit rather than a message: syncing 500 messages takes little longer than syncing
 * one, so CPU per message is the limit. A thread that waits for the disk would add half to a
 * commit's time. A custom write-ahead log would save a fifth of a lone message's latency, but be a
 * second file to copy and recover.
 */

import type { DatabaseSync, StatementSync } from "node:sqlite";
import { MIN_VACUUM_PAGES, vacuumStep } from "../../../os/sqlite_vacuum.ts";
import { PAGE_BYTES } from "../../../os/sqlite_wal.ts";
import type {
  CachedReply,
  MemberRecord,
  MessageLog,
  ReplyRange,
} from "../../../persistent/protocol/message_log.ts";
import type { MemberId, Message } from "../../../persistent/protocol/messages.ts";
import {
  MAX_LOAD_BYTES,
  MAX_LOAD_MESSAGES,
  PageCache,
  takeMessages,
} from "../../../persistent/protocol/page_cache.ts";
import {
  DEFAULT_REPLY_CACHE_CAPACITY,
  ReplyCache,
} from "../../../persistent/protocol/reply_cache.ts";
import { EMPTY_HISTORY, type StoreHistory } from "../../../persistent/protocol/store_history.ts";
import { drawInitialReplyNumber } from "../answer_numbers.ts";
import type { ClockReading } from "../machine_clock.ts";
import type { FileOptions } from "./sqlite_connection.ts";
import { toStoreError } from "./sqlite_errors.ts";
import { StoreFile } from "./sqlite_file.ts";
import {
  decodeReplyPage,
  insertMessages,
  insertReplies,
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
 * The maximum number of rows and bytes that one cleanup step deletes from a table. This is more
 * than can be written between two steps, so cleanup keeps up.
 */
const MAX_ROWS_PER_CLEANUP = 1024;
const MAX_BYTES_PER_CLEANUP = 8 * 1024 * 1024;

/** A busy store keeps free pages for this many times what it has stored between two cleanups. */
const SPARE_FACTOR = 4;

/** When disk space is low, a cleanup step must fit into the reserved space. */
const MAX_ROWS_PER_CLEANUP_WHEN_FULL = 32;

/** An upper bound on the overhead of a message and its answer, with typical IDs. */
const MESSAGE_OVERHEAD_BYTES = 200;

export interface StoreOptions extends FileOptions {
  /**
   * The maximum number of answers kept, which must be a power of two. Each takes 32 bytes of
   * memory.
   *
   * @default {1048576}
   */
  readonly repliesKept?: number;
}

export class SqliteMessageLog implements MessageLog, Disposable {
  /** The store's file. The host runs its maintenance. */
  readonly file: StoreFile;
  /** The committed metadata, and the open batch's metadata (null if it is unchanged). */
  #metadata: StoreMetadata;
  #pendingMetadata: StoreMetadata | null = null;
  readonly #db: DatabaseSync;
  readonly #statements: Statements;
  readonly #replyLookup: ReplyCache;
  readonly #replyCapacity: number;
  readonly #members = new Map<MemberId, MemberRecord>();
  /**
   * The sequence numbers of the first and last committed message still stored. Infinity and 0 if
   * there are none.
   */
  #firstSeq = Infinity;
  #lastSeq = 0;
  #lastAt = 0;
  #lastReplyIndex = 0;
  /** The answers after this one have been added to `#replyLookup` without a gap. */
  #repliesAfter = 0;
  /** The open batch. Its answers are already in `#replyLookup`. */
  #pendingMessages: Message[] = [];
  #pendingReplies: CachedReply[] = [];
  #lastReplyAt = 0;
  readonly #memberChanges = new Map<MemberId, MemberRecord | null>();
  /** Messages up to this sequence number, and answers from before this time, may be deleted. */
  #prunableUpTo = 0;
  #pruneRepliesBefore = 0;
  readonly #messageCache = new PageCache();
  /**
   * The last result of `firstSince`, cached because a status request repeats the query for each
   * member.
   */
  #lastLookup = { at: NaN, seq: 0 };
  /** The size of the messages since the last look for free pages, and how many must still go. */
  #recentBytes = 0;
  #excessPages = 0;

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
    const { repliesKept = DEFAULT_REPLY_CACHE_CAPACITY, fresh = false } = options;
    const { db } = file;
    this.file = file;
    this.#db = db;
    this.#replyCapacity = repliesKept;
    this.#statements = prepareStatements(db);
    this.#replyLookup = new ReplyCache(
      repliesKept,
      crypto.getRandomValues(new Uint32Array(1))[0]!,
    );
    if (fresh || file.opening.isNew) resetStore(db);
    this.#metadata = readMetadata(db);
    if (file.opening.isOlderCopy && !fresh) {
      this.#metadata = { ...this.#metadata, isBackup: true };
      writeMetadata(db, this.#metadata);
    }
    for (const record of readMembers(db)) this.#members.set(record.id, record);
    this.#loadMessages();
    this.#loadReplies();
  }

  get #currentMetadata(): StoreMetadata {
    return this.#pendingMetadata ?? this.#metadata;
  }

  /** The store's globally unique name. */
  get store(): string {
    return this.#currentMetadata.store;
  }

  /** The store's history, including changes in the open batch. */
  get history(): StoreHistory {
    return this.#currentMetadata.history;
  }

  /** Whether the store is marked as a backup, including a change in the open batch. */
  get isBackup(): boolean {
    return this.#currentMetadata.isBackup;
  }

  /** See {@linkcode StoreMetadata.changedAt}. */
  get changedAt(): number {
    return this.#metadata.changedAt;
  }

  /** The latest sequence number, including the open batch, or 0 before the first message. */
  get lastSeq(): number {
    return Math.max(
      this.#pendingMessages.at(-1)?.seq ?? this.#lastSeq,
      this.#currentMetadata.lastSeq,
    );
  }

  /** The time of the latest message, or 0 before the first. */
  get lastAt(): number {
    return Math.max(this.#pendingMessages.at(-1)?.at ?? this.#lastAt, this.#currentMetadata.lastAt);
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
    for (const { first, last } of this.#metadata.history.deletions) {
      kept -= Math.max(0, Math.min(last, this.#lastSeq) - Math.max(first, this.#firstSeq) + 1);
    }
    return kept;
  }

  /**
   * The clock reading that {@linkcode saveClockReading} stored. Null if there is none, as in a
   * store of an earlier version.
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
      this.#currentMetadata.lastSeq,
      ...history.deletions.map(({ last }) => last),
    );
    this.#pendingMetadata = { ...this.#currentMetadata, store, history, lastSeq };
  }

  /**
   * Marks the store as a backup, or clears the mark. A coordinator that starts on a backup records a
   * restore.
   */
  markAsBackup(isBackup: boolean = true): void {
    this.#pendingMetadata = { ...this.#currentMetadata, isBackup };
  }

  reserveSpace(payloadBytes: number): string | null {
    return this.file.space.admit(payloadBytes + MESSAGE_OVERHEAD_BYTES);
  }

  append(message: Message, request: string): void {
    this.#pendingMessages.push(message);
    this.#recentBytes += message.payload.length + MESSAGE_OVERHEAD_BYTES;
    this.cacheReply(request, message.seq, message.at);
  }

  cacheReply(request: string, seq: number, at: number): void {
    this.#pendingReplies.push({ request, seq });
    this.#lastReplyAt = at;
    this.#replyLookup.add(request, seq);
  }

  saveMember(record: MemberRecord): void {
    this.#memberChanges.set(record.id, record);
  }

  removeMember(id: MemberId): void {
    this.#memberChanges.set(id, null);
  }

  /**
   * Marks messages and answers for deletion by `clean`. The latest row of each is kept, because the
   * next number is derived from it.
   */
  prune(upTo: number, repliesBefore: number): void {
    this.#prunableUpTo = Math.max(this.#prunableUpTo, upTo);
    this.#pruneRepliesBefore = Math.max(this.#pruneRepliesBefore, repliesBefore);
  }

  /**
   * Makes the open batch durable.
   *
   * @throws {Error} with a one-line message that names the file. In that case, nothing in the batch
   * is stored.
   */
  commit(): void {
    const messages = this.#pendingMessages;
    const answers = this.#pendingReplies;
    const memberChanges = this.#memberChanges.size === 0 ? [] : [...this.#memberChanges];
    if (
      messages.length + answers.length + memberChanges.length === 0 &&
      this.#pendingMetadata === null
    ) {
      return;
    }
    let metadata = this.#currentMetadata;
    if (answers.length > messages.length || memberChanges.some(([, record]) => record === null)) {
      metadata = {
        ...metadata,
        changedAt: Math.max(metadata.changedAt + 1, Math.floor(this.#lastReplyAt)),
      };
    }
    this.#pendingMetadata = null;
    this.#pendingMessages = [];
    this.#pendingReplies = [];
    if (memberChanges.length > 0) this.#memberChanges.clear();
    try {
      this.file.transact(() => {
        insertMessages(this.#statements, messages);
        insertReplies(
          this.#statements,
          answers,
          this.#lastReplyIndex + answers.length,
          this.#lastReplyAt,
        );
        if (metadata !== this.#metadata) writeMetadata(this.#db, metadata);
        for (const [id, record] of memberChanges) writeMember(this.#statements, id, record);
      });
    } catch (error) {
      this.#replyLookup.truncate(this.#replyLookup.count - answers.length);
      throw error;
    }
    this.#metadata = metadata;
    this.#lastReplyIndex += answers.length;
    for (const [id, record] of memberChanges) {
      if (record === null) this.#members.delete(id);
      else this.#members.set(id, record);
    }
    if (messages.length === 0) return;
    if (this.#lastSeq === 0) this.#firstSeq = messages[0]!.seq;
    this.#lastSeq = messages.at(-1)!.seq;
    this.#lastAt = messages.at(-1)!.at;
  }

  /**
   * Deletes some pruned rows, or returns some empty space to the file system. A step takes a few
   * milliseconds.
   *
   * @returns whether there is more to do.
   * @throws {Error} as {@linkcode commit} does.
   */
  clean(): boolean {
    const { oldMessages, oldReplies, deleteMessages, deleteReplies } = this.#statements;
    const prunableUpTo = Math.min(this.#prunableUpTo, this.#lastSeq - 1);
    const evictedUpTo = this.#lastReplyIndex - this.#replyCapacity;
    const lastDeletableSeq = this.#findDeletable(oldMessages, ({ last }) => last <= prunableUpTo);
    const lastDeletableReply = this.#findDeletable(
      oldReplies,
      ({ last, at }) =>
        last <= evictedUpTo || at < this.#pruneRepliesBefore && last < this.#lastReplyIndex,
    );
    if (lastDeletableSeq === 0 && lastDeletableReply === 0) {
      // Any remaining pruned messages share a row with messages that are still needed.
      this.#firstSeq = Math.max(this.#firstSeq, prunableUpTo + 1);
      return this.#vacuumStep();
    }
    this.file.transact(() => {
      deleteMessages.run(lastDeletableSeq);
      deleteReplies.run(lastDeletableReply);
    });
    this.#firstSeq = Math.max(this.#firstSeq, lastDeletableSeq + 1);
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

  get replyRange(): ReplyRange {
    const upTo = this.#lastReplyIndex;
    const evictedUpTo = upTo + this.#pendingReplies.length - this.#replyLookup.size;
    return { after: Math.max(this.#repliesAfter, evictedUpTo), upTo };
  }

  findCachedReply(request: string): number | undefined {
    return this.#replyLookup.find(request);
  }

  /**
   * Returns consecutive messages, starting at the first stored message after `after`. The returned
   * array may be shared with other callers.
   *
   * @throws {Error} with a one-line message that names the file, if the next message is missing
   * without a recorded deletion.
   */
  read(after: number, maxMessages: number, maxBytes: number): readonly Message[] {
    const from = Math.max(after, this.#firstSeq - 1);
    if (from >= this.#lastSeq) {
      return takeMessages(this.#pendingMessages, after, maxMessages, maxBytes);
    }
    const cachedMessages = this.#messageCache.messagesAfter(from, maxMessages, maxBytes);
    if (cachedMessages !== null) return cachedMessages;
    return this.#checkedRead(() => {
      const storedMessages = untilGap(readMessagesAfter(this.#statements.messages, from));
      const checkedMessages = withoutUnrecordedGaps(storedMessages, from, this.history.deletions);
      const messages = takeMessages(checkedMessages, from, MAX_LOAD_MESSAGES, MAX_LOAD_BYTES);
      this.#messageCache.add(messages);
      return this.#messageCache.messagesAfter(messages[0]!.seq - 1, maxMessages, maxBytes)!;
    });
  }

  firstSince(at: number): number {
    if (this.#lastSeq === 0 || this.#lastAt < at) {
      return this.#pendingMessages.find((message) => message.at >= at)?.seq ?? this.lastSeq + 1;
    }
    if (at > 0 && this.#lastLookup.at !== at) {
      this.#lastLookup = {
        at,
        seq: this.#checkedRead(() => this.#findFirstSince(at)),
      };
    }
    return Math.max(this.#firstSeq, at > 0 ? this.#lastLookup.seq : 0);
  }

  /**
   * Returns the sequence number of the first message at or after the time `at`. Binary search works
   * because times never decrease.
   */
  #findFirstSince(at: number): number {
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

  /**
   * Verifies the file and runs `read`. Converts any error, such as damage that the read reveals, to
   * a store error.
   */
  #checkedRead<T>(read: () => T): T {
    try {
      this.file.verify();
      return read();
    } catch (error) {
      throw toStoreError(error, this.file.path);
    }
  }

  *members(): Generator<MemberRecord> {
    for (const record of this.#members.values()) {
      if (!this.#memberChanges.has(record.id)) yield record;
    }
    for (const record of this.#memberChanges.values()) if (record !== null) yield record;
  }

  // --- the file

  #loadReplies(): void {
    for (const row of iterateRows<PageRow>(this.#statements.answers, 0)) {
      const answers = decodeReplyPage(row);
      const indexBefore = row.last - answers.length;
      if (indexBefore !== this.#lastReplyIndex) this.#repliesAfter = indexBefore;
      this.#lastReplyIndex = row.last;
      for (const { request, seq } of answers) this.#replyLookup.add(request, seq);
    }
    // An earlier release, a copy or a repair may leave a used store without any answer.
    if (this.#lastReplyIndex === 0 && (this.lastSeq > 0 || this.#members.size > 0)) {
      this.#repliesAfter = this.#lastReplyIndex = drawInitialReplyNumber();
    }
  }

  #loadMessages(): void {
    const row = this.#statements.lastMessage.get() as unknown as PageRow | undefined;
    if (row === undefined) return;
    this.#lastSeq = row.last;
    this.#lastAt = row.at;
    this.#firstSeq = readMessagesAfter(this.#statements.messages, 0).find(() => true)!.seq;
  }

  /**
   * Returns the key (sequence number or answer index) of the last row that one cleanup step should
   * delete from a table, or 0 if there is no such row.
   */
  #findDeletable(
    selectOldestRows: StatementSync,
    isPruned: (row: Omit<PageRow, "page">) => boolean,
  ): number {
    return this.#checkedRead(() => {
      let last = 0;
      let bytes = 0;
      const maxRows = this.file.space.isLowOnSpace
        ? MAX_ROWS_PER_CLEANUP_WHEN_FULL
        : MAX_ROWS_PER_CLEANUP;
      const rows: Iterable<unknown> = selectOldestRows.iterate(maxRows);
      for (const row of rows as Iterable<PageRow & { readonly bytes: number }>) {
        if (bytes >= MAX_BYTES_PER_CLEANUP || !isPruned(row)) break;
        last = row.last;
        bytes += row.bytes;
      }
      return last;
    });
  }

  /** Once much of the file is empty, shrinks it by one step per call. Returns whether more follow. */
  #vacuumStep(): boolean {
    const { emptyPages, totalPages } = this.#statements.space.get() as {
      emptyPages: number;
      totalPages: number;
    };
    if (this.file.space.isLowOnSpace) return false;
    if (this.#excessPages === 0) {
      const excessPages = emptyPages - Math.ceil(SPARE_FACTOR * this.#recentBytes / PAGE_BYTES);
      this.#recentBytes = 0;
      if (excessPages < Math.max(MIN_VACUUM_PAGES, totalPages / 8)) return false;
      this.#excessPages = excessPages;
    }
    this.file.transact(() => this.#excessPages = vacuumStep(this.#db, this.#excessPages));
    this.file.checkpoint();
    return this.#excessPages > 0;
  }
}

/** Yields messages up to the first gap. */
function* untilGap(messages: Iterable<Message>): Generator<Message> {
  let nextSeq: number | undefined;
  for (const message of messages) {
    if (message.seq !== (nextSeq ?? message.seq)) return;
    nextSeq = message.seq + 1;
    yield message;
  }
}

/** Deletes everything and gives the store a new name, in the open transaction. */
function resetStore(db: DatabaseSync): void {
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
