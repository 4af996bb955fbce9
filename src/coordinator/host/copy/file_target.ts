/**
 * Writes a copy of a store to a file, either as a backup or as a store for a coordinator.
 *
 * The copy is written to a temporary file next to the destination, and renamed once it is complete
 * and on disk. Until then the file's header has no format number, so the file can't be opened as a
 * store and needs no rollback journal. The file is synced in small steps, since one large sync
 * would delay the syncs of a coordinator on the same disk.
 */

import { rmSync } from "node:fs";
import { DatabaseSync } from "node:sqlite";
import type { Millis } from "../../../base/process.ts";
import { statOrNull } from "../../../os/best_effort.ts";
import { renameFile } from "../../../os/durable_file.ts";
import { inheritPermissions, OWNER_ONLY } from "../../../os/file_modes.ts";
import { syncFile } from "../../../os/file_sync.ts";
import { PartialFile } from "../../../os/partial_file.ts";
import { syncParentFolder } from "../../../persistent/host/file_paths.ts";
import type { CachedReply } from "../../../persistent/protocol/message_log.ts";
import type { Message } from "../../../persistent/protocol/messages.ts";
import { drawInitialReplyNumber } from "../answer_numbers.ts";
import { addBackupChecksum } from "../sqlite/sqlite_backup.ts";
import { toFileError, toStoreError, transientError } from "../sqlite/sqlite_errors.ts";
import {
  insertMessages,
  insertReplies,
  prepareStatements,
  type Statements,
  writeMember,
  writeMetadata,
} from "../sqlite/sqlite_queries.ts";
import { createIfEmpty, NO_FORMAT } from "../sqlite/sqlite_schema.ts";
import {
  type CopyOptions,
  type CopyResult,
  copyStore,
  runSteps,
  type StoreSink,
  type StoreSource,
  type StoreState,
} from "./store_copy.ts";

/** The bytes written between two syncs, and the overhead counted for each message or answer. */
const SYNC_INTERVAL_BYTES = 1024 * 1024;
const ITEM_OVERHEAD_BYTES = 64;

const MAX_BUFFERED_ITEMS = 1024;

export interface FileTargetOptions extends CopyOptions {
  /**
   * Marks the file as a backup, adds a checksum, and makes it readable only by its owner.
   *
   * @default {false}
   */
  readonly isBackup?: boolean;
  /** Called when the copy is complete, right before it replaces the destination. */
  readonly beforeChange?: () => void;
  /** Called with a function that removes the temporary file synchronously, for a forced exit. */
  readonly onTempFile?: (discard: () => void) => void;
}

/**
 * Creates or replaces the file at `path`. Unless the new file is a backup, it inherits the owner
 * and permissions of the old file.
 *
 * @throws {Error} from `copyStore`, or with a one-line message that names the file. In that case
 * the destination is unchanged.
 */
export async function writeStoreFile(
  path: string,
  source: StoreSource,
  options: FileTargetOptions,
): Promise<CopyResult> {
  const { isBackup = false, signal } = options;
  using tempFile = new TempStoreFile(path, isBackup);
  options.onTempFile?.(() => tempFile[Symbol.dispose]());
  const copy = await copyStore(source, tempFile, options);
  await tempFile.finish(copy.state, signal);
  signal.throwIfAborted();
  options.beforeChange?.();
  await tempFile.rename();
  return copy;
}

/** The temporary file of a copy. Disposal removes the file, unless it has been renamed. */
class TempStoreFile implements StoreSink, Disposable {
  readonly #path: string;
  readonly #partial: PartialFile;
  readonly #isBackup: boolean;
  readonly #db: DatabaseSync;
  readonly #statements: Statements;
  readonly #resources: DisposableStack;
  readonly #bufferedMessages: Message[] = [];
  readonly #bufferedReplies: CachedReply[] = [];
  #lastReplyAt: Millis = 0;
  #unsyncedBytes = 0;
  #lastReplyNumber = drawInitialReplyNumber();

  constructor(path: string, isBackup: boolean) {
    using resources = new DisposableStack();
    this.#path = path;
    this.#isBackup = isBackup;
    try {
      const original = isBackup ? null : statOrNull(path);
      this.#partial = resources.use(new PartialFile(path));
      if (original !== null) {
        // SQLite must be able to write the new file, even if the original is read-only.
        inheritPermissions(this.#partial.path, { ...original, mode: original.mode! | OWNER_ONLY });
      }
    } catch (error) {
      throw toFileError(error, path);
    }
    try {
      const options = { readOnly: false, defensive: false }; // Defensive mode doesn't allow turning off the journal.
      const db = this.#db = resources.use(new DatabaseSync(this.#partial.path, options));
      db.exec("PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF");
      db.exec("PRAGMA auto_vacuum = INCREMENTAL; BEGIN");
      createIfEmpty(db);
      db.exec(`PRAGMA user_version = ${NO_FORMAT}; COMMIT`);
      this.#statements = prepareStatements(db);
    } catch (error) {
      throw toStoreError(error, path);
    }
    this.#resources = resources.move();
  }

  async addMessages(messages: readonly Message[]): Promise<void> {
    for (const message of messages) {
      this.#bufferedMessages.push(message);
      this.#unsyncedBytes += ITEM_OVERHEAD_BYTES + message.payload.length;
    }
    await this.#flushIfDue();
  }

  async addReplies(answers: readonly CachedReply[], at: Millis): Promise<void> {
    for (const answer of answers) this.#bufferedReplies.push(answer);
    this.#lastReplyAt = at;
    this.#unsyncedBytes += ITEM_OVERHEAD_BYTES * answers.length;
    await this.#flushIfDue();
  }

  /** Completes the store and syncs it. */
  async finish(state: StoreState, signal: AbortSignal): Promise<void> {
    const { store, history, members, prunedUpTo, lastSeq, lastAt } = state;
    this.#writeRows();
    this.#write(() => {
      this.#statements.deleteMessages.run(prunedUpTo);
      this.#db.exec("PRAGMA incremental_vacuum");
      for (const record of members) writeMember(this.#statements, record.id, record);
    });
    await this.#sync();
    const isBackup = this.#isBackup;
    this.#write(() =>
      writeMetadata(this.#db, { store, history, lastSeq, lastAt, changedAt: 0, isBackup })
    );
    if (isBackup) {
      await runSteps(addBackupChecksum(this.#db), signal).catch((error) => {
        throw toStoreError(error, this.#path);
      });
    }
    await this.#sync();
  }

  /** Durably renames the file to the destination. */
  async rename(): Promise<void> {
    if (!this.#partial.isAtPath) {
      throw transientError(this.#path, `${this.#partial.path} was removed`);
    }
    this.#db.close();
    await replaceStoreFile(this.#partial.destination, this.#partial.path);
  }

  [Symbol.dispose](): void {
    this.#resources.dispose();
  }

  async #flushIfDue(): Promise<void> {
    const isSyncDue = this.#unsyncedBytes >= SYNC_INTERVAL_BYTES;
    if (
      isSyncDue ||
      Math.max(this.#bufferedMessages.length, this.#bufferedReplies.length) >= MAX_BUFFERED_ITEMS
    ) {
      this.#writeRows();
    }
    if (isSyncDue) await this.#sync();
  }

  #writeRows(): void {
    const messages = this.#bufferedMessages.splice(0);
    const answers = this.#bufferedReplies.splice(0);
    this.#lastReplyNumber += answers.length;
    this.#write(() => {
      insertMessages(this.#statements, messages);
      insertReplies(this.#statements, answers, this.#lastReplyNumber, this.#lastReplyAt);
    });
  }

  /** Runs `write` in the transaction that the next sync commits. */
  #write(write: () => void): void {
    try {
      if (!this.#db.isTransaction) this.#db.exec("BEGIN");
      write();
    } catch (error) {
      throw toStoreError(error, this.#path);
    }
  }

  async #sync(): Promise<void> {
    this.#unsyncedBytes = 0;
    this.#write(() => this.#db.exec("COMMIT"));
    await syncFile(this.#partial.file, this.#partial.path, "all").catch((error) => {
      throw toFileError(error, this.#path);
    });
  }
}

/**
 * Durably renames a closed store over another one. The old store's marker file is kept, because it
 * shows which messages were lost.
 *
 * @param path The destination, with symbolic links resolved.
 */
async function replaceStoreFile(path: string, tempPath: string): Promise<void> {
  try {
    for (const suffix of ["-wal", "-shm"]) rmSync(path + suffix, { force: true });
    renameFile(tempPath, path);
    await syncParentFolder(path);
  } catch (error) {
    throw toFileError(error, path);
  }
}
