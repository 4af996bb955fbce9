/**
 * Writes a copy of a store to a file: a backup, or a store for a coordinator.
 *
 * The copy is written to a draft beside its place, and renamed when it is complete and on disk. Until then
 * its header has no format, so nothing opens it. It needs no journal, and is synced in small steps, since
 * one large sync would delay those of a coordinator on the same disk.
 *
 * @module
 */

import { realpathSync, rmSync, statSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import type { Millis } from "../../../core/protocol/process.ts";
import type { Answer } from "../../protocol/message_log.ts";
import type { Message } from "../../protocol/messages.ts";
import { isNamed, syncFolder } from "../named_file.ts";
import { addChecksum } from "../sqlite_backup.ts";
import { fileError, storeError, transientError } from "../sqlite_errors.ts";
import {
  insertAnswers,
  insertMessages,
  prepareStatements,
  type Statements,
  writeMember,
  writeState,
} from "../sqlite_queries.ts";
import { createIfEmpty, NO_FORMAT } from "../sqlite_schema.ts";
import {
  type Copy,
  type CopyOptions,
  copyStore,
  runSteps,
  type StoreSink,
  type StoreSource,
  type StoreState,
} from "./store_copy.ts";

/** How much is written between two syncs, and what a message or an answer counts for besides a payload. */
const STEP_BYTES = 1024 * 1024;
const ITEM_BYTES = 64;

/** Messages and answers are collected for a row until there are this many of either. */
const ROW_ITEMS = 1024;

/** How a file is written. */
export interface FileTargetOptions extends CopyOptions {
  /** Marks it as a backup, with a checksum, and lets only its owner read it.
   *
   * @default {false} */
  readonly isBackup?: boolean;
  /** Called when the copy is complete, as the last step before it replaces what is at its place. */
  readonly beforeChange?: () => void;
  /** Called with a function that removes the draft at once, for a process that is ended by force. */
  readonly onDraft?: (discard: () => void) => void;
}

/** Creates or replaces the file at `path`. Unless it is a backup, it gets the owner and the permissions of
 * the file that it replaces.
 *
 * @throws {Error} what `copyStore` throws, or one line that names the file. That is then as it was. */
export async function writeStoreFile(
  path: string,
  source: StoreSource,
  options: FileTargetOptions,
): Promise<Copy> {
  const { isBackup = false, signal } = options;
  using draft = new Draft(path, isBackup);
  options.onDraft?.(() => draft[Symbol.dispose]());
  const copy = await copyStore(source, draft, options);
  await draft.finish(copy.state, signal);
  signal.throwIfAborted();
  options.beforeChange?.();
  await draft.rename();
  return copy;
}

/** A copy that doesn't have its name yet. Disposing of it removes it. */
class Draft implements StoreSink, Disposable {
  readonly #path: string;
  /** Where the copy goes: a symbolic link keeps leading to it. */
  readonly #realPath: string;
  readonly #draftPath: string;
  readonly #isBackup: boolean;
  readonly #file: Deno.FsFile;
  readonly #db: DatabaseSync;
  readonly #statements: Statements;
  readonly #resources: DisposableStack;
  /** What hasn't been written yet. */
  readonly #messages: Message[] = [];
  readonly #answers: Answer[] = [];
  #answeredAt: Millis = 0;
  /** What hasn't been synced yet. */
  #bytes = 0;
  #lastSeq = 0;
  #lastAnswer = 0;

  constructor(path: string, isBackup: boolean) {
    using resources = new DisposableStack();
    this.#path = path;
    this.#isBackup = isBackup;
    try {
      const replaced = statSync(path, { throwIfNoEntry: false });
      const realPath = this.#realPath = replaced === undefined ? path : realpathSync(path);
      this.#draftPath = join(dirname(realPath), `.${basename(realPath)}.partial`);
      // SQLite gives a new store these permissions too.
      this.#file = resources.use(this.#create(isBackup || replaced !== undefined ? 0o600 : 0o644));
      resources.defer(() => this.#isNamed && rmSync(this.#draftPath));
      if (replaced !== undefined && !isBackup) this.#inherit(replaced);
    } catch (error) {
      throw fileError(error, path);
    }
    try {
      const options = { readOnly: false, defensive: false }; // A defensive one insists on a journal.
      const db = this.#db = resources.use(new DatabaseSync(this.#draftPath, options));
      db.exec("PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF");
      db.exec("PRAGMA auto_vacuum = INCREMENTAL; BEGIN");
      createIfEmpty(db);
      db.exec(`PRAGMA user_version = ${NO_FORMAT}; COMMIT`);
      this.#statements = prepareStatements(db);
    } catch (error) {
      throw storeError(error, path);
    }
    this.#resources = resources.move();
  }

  async addMessages(messages: readonly Message[]): Promise<void> {
    for (const message of messages) {
      this.#messages.push(message);
      this.#bytes += ITEM_BYTES + message.payload.length;
    }
    this.#lastSeq = messages.at(-1)!.seq;
    await this.#writeWhatIsDue();
  }

  async addAnswers(answers: readonly Answer[], at: Millis): Promise<void> {
    for (const answer of answers) this.#answers.push(answer);
    this.#answeredAt = at;
    this.#bytes += ITEM_BYTES * answers.length;
    await this.#writeWhatIsDue();
  }

  /** Makes it a complete store, on disk. */
  async finish(state: StoreState, signal: AbortSignal): Promise<void> {
    const { store, history, members, prunedUpTo } = state;
    this.#writeRows();
    this.#write(() => {
      this.#statements.deleteMessages.run(prunedUpTo);
      this.#db.exec("PRAGMA incremental_vacuum");
      for (const record of members) writeMember(this.#statements, record.id, record);
    });
    await this.#sync();
    // Only a store that has lost messages notes its end, since earlier versions can't open it then.
    const isWhole = history.deletions.length === 0 &&
      (state.lastSeq === 0 || (this.#lastSeq === state.lastSeq && prunedUpTo < state.lastSeq));
    const { lastSeq, lastAt } = isWhole ? { lastSeq: 0, lastAt: 0 } : state;
    const isBackup = this.#isBackup;
    this.#write(() =>
      writeState(this.#db, { store, history, lastSeq, lastAt, changedAt: 0, isBackup })
    );
    if (isBackup) {
      await runSteps(addChecksum(this.#db), signal).catch((error) => {
        throw storeError(error, this.#path);
      });
    }
    await this.#sync();
  }

  /** Gives it its name, durably. */
  async rename(): Promise<void> {
    if (!this.#isNamed) throw transientError(this.#path, `${this.#draftPath} was removed`);
    this.#db.close();
    await replaceStoreFile(this.#realPath, this.#draftPath);
  }

  [Symbol.dispose](): void {
    this.#resources.dispose();
  }

  get #isNamed(): boolean {
    return isNamed(this.#file.statSync(), this.#draftPath);
  }

  /** The draft's name is fixed, so that crashes leave at most one behind. A lock shows that it is in use. */
  #create(mode: number): Deno.FsFile {
    if (statSync(this.#draftPath, { throwIfNoEntry: false })?.isFile()) {
      using other = Deno.openSync(this.#draftPath);
      if (!other.tryLockSync(true)) {
        throw transientError(this.#path, "another command is writing it");
      }
    }
    rmSync(this.#draftPath, { force: true });
    const file = Deno.openSync(this.#draftPath, { write: true, createNew: true, mode });
    // On Windows a lock would keep SQLite out, and an open file can't be removed anyway.
    if (Deno.build.os !== "windows") file.lockSync(true);
    return file;
  }

  /** A restore is often run by root, for a coordinator that isn't. */
  #inherit({ uid, gid, mode }: { uid: number; gid: number; mode: number }): void {
    if (Deno.build.os === "windows") return;
    try {
      Deno.chownSync(this.#draftPath, uid, gid);
    } catch (error) {
      // The same permissions would let in other users.
      if (error instanceof Deno.errors.PermissionDenied) return;
      throw error;
    }
    Deno.chmodSync(this.#draftPath, mode & 0o666 | 0o600);
  }

  async #writeWhatIsDue(): Promise<void> {
    const isStep = this.#bytes >= STEP_BYTES;
    if (isStep || Math.max(this.#messages.length, this.#answers.length) >= ROW_ITEMS) {
      this.#writeRows();
    }
    if (isStep) await this.#sync();
  }

  #writeRows(): void {
    const messages = this.#messages.splice(0);
const answers = this.#answers.splice(0);
    this.#lastAnswer += answers.length;
    this.#write(() => {
      insertMessages(this.#statements, messages);
      insertAnswers(this.#statements, answers, this.#lastAnswer, this.#answeredAt);
    });
  }

  /** Writes in the transaction that the next sync commits. */
  #write(write: () => void): void {
    try {
      if (!this.#db.isTransaction) this.#db.exec("BEGIN");
      write();
    } catch (error) {
      throw storeError(error, this.#path);
    }
  }

  async #sync(): Promise<void> {
    this.#bytes = 0;
    this.#write(() => this.#db.exec("COMMIT"));
    await this.#file.sync().catch((error) => {
      throw fileError(error, this.#path);
    });
  }
}

/** Gives a closed store the name of another one, durably. The other's marker stays: it shows what is lost.
 *
 * @param path Without symbolic links. */
async function replaceStoreFile(path: string, draft: string): Promise<void> {
  try {
    for (const suffix of ["-wal", "-shm"]) rmSync(path + suffix, { force: true });
    await Deno.rename(draft, path);
    await syncFolder(path);
  } catch (error) {
    throw fileError(error, path);
  }
}
