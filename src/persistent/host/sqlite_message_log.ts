/**
 * The messages, members and answers of a coordinator in one SQLite file.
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
 * Writes wait in memory for their commit, and then go into the file in one transaction. Rows no
 * longer needed are deleted some at a time, between commits; the space is reused, and returned to the
 * file system when more than half of the file is empty.
 *
 * @module
 */

import type { DatabaseSync, StatementSync } from "node:sqlite";
import { AnswerIndex, ANSWERS_KEPT } from "../protocol/answer_index.ts";
import { LOAD_BYTES, LOAD_MESSAGES, LoadedMessages, upTo } from "../protocol/loaded_messages.ts";
import type { Answer, MemberRecord, MessageLog } from "../protocol/message_log.ts";
import type { MemberId, Message } from "../protocol/messages.ts";
import { pagesOf } from "../protocol/recent_messages.ts";
import { EMPTY_HISTORY, type StoreHistory } from "../protocol/store_history.ts";
import {
  decodeAnswers,
  decodeHistory,
  decodeMessages,
  encodeAnswers,
  encodeMessages,
  encodePlain,
} from "../wire/stored_data.ts";
import type { ClockNote } from "./machine_time.ts";
import { IN_MEMORY, openStoreFile, storeError } from "./sqlite_schema.ts";
import { prepareStatements, type Statements } from "./sqlite_queries.ts";

/** A row has at most this many messages. */
const ROW_MESSAGES = 1024;

/** How much of a table one step of cleaning deletes at most: more than a disk takes between two. */
const CLEANED_ROWS = 1024;
const CLEANED_BYTES = 8 * 1024 * 1024;

/** How much space to return at a time, and how much must be empty, in pages of 4 KiB. */
const VACUUM_PAGES = 256;
const EMPTY_PAGES_MAX = 4096;

/** How to open a store. */
export interface StoreOptions {
  /** Starts afresh, discarding whatever it holds.
   *
   * @default {false} */
  readonly fresh?: boolean;
  /** Nothing will be written, so a store of an earlier format keeps that.
   *
   * @default {false} */
  readonly isOnlyRead?: boolean;
  /** The most answers to remember: a power of two. Each takes 32 bytes of memory.
   *
   * @default {1048576} */
  readonly answersKept?: number;
}

/** A row of messages or answers. */
interface Row {
  /** The number of the last one in it, and its time. */
  readonly last: number;
  readonly at: number;
  readonly page: Uint8Array;
}

/** A store's name and history. */
interface Naming {
  readonly store: string;
  readonly history: StoreHistory;
}

/** A store in one SQLite file. */
export class SqliteMessageLog implements MessageLog, Disposable {
  /** The store's name and history as they are in the file; and in the open batch, if that changes them. */
  #naming: Naming;
  #newNaming: Naming | null = null;
  readonly #path: string;
  readonly #file: string | null;
  readonly #db: DatabaseSync;
  readonly #statements: Statements;
  readonly #index: AnswerIndex;
  readonly #answersKept: number;
  readonly #members = new Map<MemberId, MemberRecord>();
  /** The first and last that are kept; first = last + 1 if there is none. */
  #firstSeq = 1;
  #lastSeq = 0;
  #lastAt = 0;
  #lastAnswer = 0;
  /** The open batch. Its answers are in the index already. */
  #messages: Message[] = [];
  #answers: Answer[] = [];
  #answeredAt = 0;
  readonly #changes = new Map<MemberId, MemberRecord | null>();
  /** What can be deleted. */
  #prunable = 0;
  #answersBefore = 0;
  #failure: string | null = null;
  readonly #loaded = new LoadedMessages();
  /** What `firstSince` has found last: a status asks the same for each member. */
  #found = { at: NaN, seq: 0 };

  /**
   * Opens or creates the store at `path`; `:memory:` means one that ends with the process.
   *
   * @throws {Error} in one line that names the file: it is something else, or damaged, or in use,
   * or can't be read or written. It is then unchanged.
   */
  static open(path: string, options: StoreOptions = {}): SqliteMessageLog {
    const db = openStoreFile(path, options.isOnlyRead);
    try {
      if (options.fresh) empty(db);
      return new SqliteMessageLog(path, db, options);
    } catch (error) {
      db.close();
      throw storeError(error, path);
    }
  }

  private constructor(path: string, db: DatabaseSync, options: StoreOptions) {
    const { answersKept = ANSWERS_KEPT } = options;
    this.#path = path;
    this.#file = fileUnder(path);
    this.#db = db;
    this.#answersKept = answersKept;
    this.#statements = prepareStatements(db);
    this.#index = new AnswerIndex(answersKept, crypto.getRandomValues(new Uint32Array(1))[0]!);
    this.#naming = readNaming(db);
    this.#loadMembers();
    this.#loadMessages();
    for (const { request, seq } of this.answers()) this.#index.add(request, seq);
    this.#lastAnswer = (this.#statements.lastAnswer.get() as { last: number | null }).last ?? 0;
  }

  /** Identifies the store: no other has this name. */
  get store(): string {
    return (this.#newNaming ?? this.#naming).store;
  }

  /** Its epochs, restores and deletions, including the open batch. */
  get history(): StoreHistory {
    return (this.#newNaming ?? this.#naming).history;
  }

  /** The latest message's number, including the open batch; 0 before the first. */
  get lastSeq(): number {
    return this.#messages.at(-1)?.seq ?? this.#lastSeq;
  }

  /** The latest message's time, likewise. */
  get lastAt(): number {
    return this.#messages.at(-1)?.at ?? this.#lastAt;
  }

  /** Whether it ends with the process. */
  get isInMemory(): boolean {
    return this.#path === IN_MEMORY;
  }

  /** Why the latest write to the file failed; null if it didn't. */
  get failure(): string | null {
    return this.#failure;
  }

  /** How many messages somebody may still need. */
  get kept(): number {
    return this.#lastSeq - this.#firstSeq + 1;
  }

  /** What {@linkcode noteClock} has kept; null if nothing, as in a store of an earlier version. */
  get clockNote(): ClockNote | null {
    const isThere = this.#db.prepare("SELECT 1 FROM sqlite_schema WHERE name = 'clock'").get();
    if (isThere === undefined) return null;
    return (this.#db.prepare("SELECT at, up_ms AS upMs, boot FROM clock").get() ?? null) as
      | ClockNote
      | null;
  }

  /** Keeps a moment for the next start, if that is possible now. Earlier versions ignore the table. */
  noteClock({ at, upMs, boot }: ClockNote): void {
    try {
      this.#transact(() => {
        this.#db.exec(
          "CREATE TABLE IF NOT EXISTS clock (at REAL, up_ms REAL, boot TEXT) STRICT; " +
            "DELETE FROM clock",
        );
        this.#db.prepare("INSERT INTO clock VALUES (?, ?, ?)").run(at, upMs, boot);
      });
    } catch {
      // The next commit reports that the store fails.
    }
  }

  // --- writing

  /** Replaces the store's name and history. */
  saveHistory(store: string, history: StoreHistory): void {
    this.#newNaming = { store, history };
  }

  /** Adds a message, the answer to a request. */
  append(message: Message, request: string): void {
    this.#messages.push(message);
    this.remember(request, message.seq, message.at);
  }

  /** Adds messages whose answers are added separately, or forgotten. */
  appendAll(messages: readonly Message[]): void {
    for (const message of messages) this.#messages.push(message);
  }

  /** Keeps the answer to a request. */
  remember(request: string, seq: number, at: number): void {
    this.#answers.push({ request, seq });
    this.#answeredAt = at;
    this.#index.add(request, seq);
  }

  /** Adds a member, or replaces its record. */
  saveMember(record: MemberRecord): void {
    this.#changes.set(record.id, record);
  }

  /** Forgets a member. */
  removeMember(id: MemberId): void {
    this.#changes.set(id, null);
  }

  /** Messages up to this number, and answers from before a time, are no longer needed. The latest
   * message stays: it says where to go on. */
  prune(upTo: number, answersBefore: number): void {
    this.#prunable = Math.max(this.#prunable, upTo);
    this.#answersBefore = Math.max(this.#answersBefore, answersBefore);
  }

  /**
   * Makes the open batch durable.
   *
   * @throws {Error} in one line that names the file. Then nothing in the batch is stored.
   */
  commit(): void {
    const messages = this.#messages;
    const answers = this.#answers;
    const changes = this.#changes.size === 0 ? [] : [...this.#changes];
    const naming = this.#newNaming;
    if (messages.length + answers.length + changes.length === 0 && naming === null) return;
    this.#newNaming = null;
    this.#messages = [];
    this.#answers = [];
    if (changes.length > 0) this.#changes.clear();
    try {
      this.#transact(() => {
        this.#insert(messages, answers);
        if (naming !== null) writeNaming(this.#db, naming);
        for (const [id, record] of changes) this.#write(id, record);
      });
    } catch (error) {
      this.#index.cutBack(this.#index.count - answers.length);
      throw error;
    }
    this.#naming = naming ?? this.#naming;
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
   * Deletes some unneeded rows, or returns some empty space. It takes some milliseconds.
   *
   * @returns whether there is more to do.
   * @throws {Error} in one line that names the file, as {@linkcode commit}.
   */
  clean(): boolean {
    const { oldMessages, oldAnswers, deleteMessages, deleteAnswers } = this.#statements;
    const prunable = Math.min(this.#prunable, this.#lastSeq - 1);
    const tooMany = this.#lastAnswer - this.#answersKept;
    const seq = this.#excess(oldMessages, ({ last }) => last <= prunable);
    const answer = this.#excess(
      oldAnswers,
      ({ last, at }) => last <= tooMany || at < this.#answersBefore,
    );
    if (seq === 0 && answer === 0) {
      // The rest shares a row with messages that are needed.
      this.#firstSeq = Math.max(this.#firstSeq, prunable + 1);
      return this.#giveBack();
    }
    this.#transact(() => {
      deleteMessages.run(seq);
      deleteAnswers.run(answer);
    });
    this.#firstSeq = Math.max(this.#firstSeq, seq + 1);
    return true;
  }

  /** Closes the file. Uncommitted data is lost. */
  close(): void {
    this.#db.close();
  }

  /** The same as {@linkcode close}. */
  [Symbol.dispose](): void {
    this.close();
  }

  // --- reading

  /** The number that answered a request; undefined if there was none, or if it is forgotten. */
  seqOfRequest(request: string): number | undefined {
    return this.#index.find(request);
  }

  /** The answers in the file, oldest first. */
  *answers(): Generator<Answer> {
    for (const { page } of rowsOf(this.#statements.answers)) {
      yield* this.#look(() => decodeAnswers(page));
    }
  }

  /** Messages above `after`, in order, from the first one kept. Others may get the same array. */
  read(after: number, maxMessages: number, maxBytes: number): readonly Message[] {
    const from = Math.max(after, this.#firstSeq - 1);
    if (from >= this.#lastSeq) return upTo(this.#messages, after, maxMessages, maxBytes);
    const loaded = this.#loaded.after(from, maxMessages, maxBytes);
    if (loaded !== null) return loaded;
    return this.#look(() => {
      const messages = upTo(this.#messagesAbove(from), from, LOAD_MESSAGES, LOAD_BYTES);
      if (messages.at(-1)?.seq !== from + messages.length) throw new TypeError("A gap");
      this.#loaded.add(messages);
      return this.#loaded.after(from, maxMessages, maxBytes)!;
    });
  }

  /** With those before it in its row. */
  *#messagesAbove(seq: number): Generator<Message> {
    for (const { last, page } of rowsOf(this.#statements.messages, seq)) {
      yield* decodeMessages(page, last);
    }
  }

  /** The lowest number of a stored message whose `at` is this time or later; `lastSeq + 1` if there
   * is none. */
  firstSince(at: number): number {
    if (this.#lastSeq === 0 || this.#lastAt < at) {
      return this.#messages.find((message) => message.at >= at)?.seq ?? this.lastSeq + 1;
    }
    if (at > 0 && this.#found.at !== at) {
      this.#found = {
        at,
        seq: this.#look(() => this.#find(at)),
      };
    }
    return Math.max(this.#firstSeq, at > 0 ? this.#found.seq : 0);
  }

  /** Finds the row by bisection: times never decrease. */
  #find(at: number): number {
    let low = this.#firstSeq;
    let high = this.#lastSeq;
    while (low < high) {
      const middle = Math.floor((low + high) / 2);
      const row = this.#statements.time.get(middle) as unknown as Row;
      if (row.at >= at) high = middle;
      else low = row.last + 1;
    }
    return this.#messagesAbove(low - 1).find((message) => message.at >= at)!.seq;
  }

  /** Reads from the file, whose damage may only show now. */
  #look<T>(read: () => T): T {
    try {
      return read();
    } catch (error) {
      throw storeError(error, this.#path);
    }
  }

  /** All members. */
  *members(): Generator<MemberRecord> {
    for (const record of this.#members.values()) {
      if (!this.#changes.has(record.id)) yield record;
    }
    for (const record of this.#changes.values()) if (record !== null) yield record;
  }

  // --- the file

  #loadMembers(): void {
    for (const row of this.#statements.members.all() as unknown as MemberRow[]) {
      const { id, host, port, state, session, cursor, offline_since: offlineSince } = row;
      const address = { host, port };
      const queued = row.queued_request === null
        ? {}
        : { queued: { request: row.queued_request, seq: row.queued_seq } };
      this.#members.set(id, { id, address, state, session, cursor, offlineSince, ...queued });
    }
  }

  #loadMessages(): void {
    const row = this.#statements.lastMessage.get() as unknown as Row | undefined;
    if (row === undefined) return;
    this.#lastSeq = row.last;
    this.#lastAt = row.at;
    this.#firstSeq = this.#messagesAbove(0).find(() => true)!.seq;
  }

  #insert(messages: readonly Message[], answers: readonly Answer[]): void {
    const { insertMessages, insertAnswers } = this.#statements;
    for (const page of pagesOf(messages, ROW_MESSAGES)) {
      const { seq, at } = page.messages.at(-1)!;
      insertMessages.run(seq, at, encodeMessages(page.messages));
    }
    if (answers.length === 0) return;
    insertAnswers.run(this.#lastAnswer + answers.length, this.#answeredAt, encodeAnswers(answers));
  }

  #write(id: MemberId, record: MemberRecord | null): void {
    if (record === null) {
      this.#statements.removeMember.run(id);
      return;
    }
    const { address: { host, port }, state, session, cursor, offlineSince, queued } = record;
    this.#statements.saveMember.run(
      ...[id, host, port, state, session, cursor, offlineSince],
      ...[queued?.request ?? null, queued?.seq ?? null],
    );
  }

  /** The last number in the rows that one step deletes of a table; 0 if there are none. */
  #excess(oldest: StatementSync, isNeedless: (row: Omit<Row, "page">) => boolean): number {
    return this.#look(() => {
      let last = 0;
      let bytes = 0;
      for (const row of rowsOf<Row & { readonly bytes: number }>(oldest, CLEANED_ROWS)) {
        if (bytes >= CLEANED_BYTES || !isNeedless(row)) break;
        last = row.last;
        bytes += row.bytes;
      }
      return last;
    });
  }

  /** Shrinks the file by a step if it is large and mostly empty. Returns whether it still is. */
  #giveBack(): boolean {
    const { empty, whole } = this.#statements.space.get() as { empty: number; whole: number };
    if (empty < EMPTY_PAGES_MAX || empty < whole / 2) return false;
    this.#look(() => this.#db.exec(`PRAGMA incremental_vacuum(${VACUUM_PAGES})`));
    return true;
  }

  #transact(write: () => void): void {
    try {
      if (fileUnder(this.#path) !== this.#file) {
        throw new Error("moved or deleted; put it back, or restart the coordinator");
      }
      this.#statements.begin.run();
      write();
      this.#statements.commit.run();
      this.#failure = null;
    } catch (error) {
      try {
        this.#db.exec("ROLLBACK");
      } catch {
        // SQLite has already rolled it back, as it does when the disk is full.
      }
      const described = storeError(error, this.#path);
      this.#failure = described.message;
      throw described;
    }
  }
}

/** The rows that a statement selects, one at a time. */
function rowsOf<T = Row>(statement: StatementSync, ...values: number[]): Iterable<T> {
  return statement.iterate(...values) as Iterable<unknown> as Iterable<T>;
}

/** Identifies the file that has a name now; null if there is none. */
function fileUnder(path: string): string | null {
  try {
    const { dev, ino } = Deno.statSync(path);
    return `${dev} ${ino}`;
  } catch {
    return null;
  }
}

/** Discards everything; the store gets a new name. */
function empty(db: DatabaseSync): void {
  db.exec("BEGIN; DELETE FROM message_pages; DELETE FROM answer_pages; DELETE FROM members");
  writeNaming(db, { store: crypto.randomUUID(), history: EMPTY_HISTORY });
  db.exec("COMMIT");
}

function readNaming(db: DatabaseSync): Naming {
  const { id: store } = db.prepare("SELECT id FROM store").get() as { id: string };
  const hasHistory = db.prepare("SELECT 1 FROM sqlite_schema WHERE name = 'history'").get();
  const row = hasHistory && db.prepare("SELECT history FROM history").get();
  return { store, history: row ? decodeHistory(row.history as Uint8Array) : EMPTY_HISTORY };
}

/** Earlier versions ignore the table `history`. */
function writeNaming(db: DatabaseSync, { store, history }: Naming): void {
  db.exec("CREATE TABLE IF NOT EXISTS history (history BLOB NOT NULL) STRICT; DELETE FROM history");
  db.prepare("INSERT INTO history VALUES (?)").run(encodePlain(history));
  db.prepare("UPDATE store SET id = ?").run(store);
}

interface MemberRow extends Pick<MemberRecord, "id" | "state" | "session" | "cursor"> {
  readonly host: string;
  readonly port: number;
  readonly offline_since: number | null;
  readonly queued_request: string | null;
  readonly queued_seq: number;
}
