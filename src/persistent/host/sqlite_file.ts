/**
 * A store's SQLite file, open for the one process that writes it: its locks, transactions and
 * checkpoints. Other processes may read it meanwhile.
 *
 * - A second coordinator is kept out by a `flock` on the write-ahead log (WAL), a file on which SQLite takes
 *   no locks itself. Earlier versions need SQLite's exclusive lock, which no open connection allows.
 * - Other writers are kept out by SQLite's write lock: the next transaction begins as soon as one has been
 *   answered. A writer that gets in between is noticed.
 * - Checkpoints are run here and not by SQLite, because each needs a stamp: see `sqlite_stamp.ts`.
 *
 * @module
 */

import { realpathSync, rmSync } from "node:fs";
import { DatabaseSync, type StatementSync } from "node:sqlite";
import { fileReason } from "../../core/host/files.ts";
import { syncFolder } from "./named_file.ts";
import { dropChecksum, hasChecksum, verifyBackup } from "./sqlite_backup.ts";
import { CheckpointThread } from "./sqlite_checkpoint_thread.ts";
import {
  DAMAGED,
  IN_USE,
  type Incompleteness,
  mayBeFull,
  openingError,
  StoreError,
  storeError,
  transientError,
} from "./sqlite_errors.ts";
import { type Expected, FileGuard, StoreLostError } from "./sqlite_guard.ts";
import {
  fileUnder,
  inspect,
  type Inspection,
  isOpenHere,
  lockWal,
  noteOpen,
} from "./sqlite_open.ts";
import { fileSizeLimit, Reserve } from "./sqlite_reserve.ts";
import {
  addOptionalTables,
  checkContents,
  createIfEmpty,
  formatOf,
  IN_MEMORY,
  migrate,
  pragma,
} from "./sqlite_schema.ts";
import { limitReached, StoreSpace } from "./sqlite_space.ts";
import {
  isCopyOfRunning,
  newStampId,
  readMainStamp,
  readStamp,
  type Stamp,
  usesWal,
  walBytes,
  writeStamp,
} from "./sqlite_stamp.ts";

/** How many frames of the WAL call for a checkpoint: SQLite's default, and what fits into the reserve. */
const CHECKPOINT_FRAMES = 1000;
const CHECKPOINT_FRAMES_WHEN_FULL = 16;

/** The frames that a checkpoint leaves in the WAL. */
const STAMP_FRAMES = 1;

/** If a reader has held back more frames than this, another thread copies them. */
const BLOCKING_FRAMES_MAX = 2500;

/** How large the WAL stays after a checkpoint. A larger one shrinks by as much at a time, since freeing
 * space takes time too. */
const WAL_BYTES = 16 * 1024 * 1024;
const WAL_BYTES_WHEN_FULL = 128 * 1024;

/** How long to wait for SQLite's write lock, which readers may hold for a moment. */
const BUSY_MS = 50;
const OPENING_BUSY_MS = 200;

const SETTINGS = `
  PRAGMA synchronous = FULL; PRAGMA wal_autocheckpoint = 0; PRAGMA cache_size = -4096;
  -- On macOS, fsync leaves data in the drive's cache. Elsewhere these do nothing.
  PRAGMA fullfsync = ON; PRAGMA checkpoint_fullfsync = ON;
`;

/** How to open a store's file. */
export interface FileOptions {
  /** Starts afresh, discarding whatever it holds.
   *
   * @default {false} */
  readonly fresh?: boolean;
  /** Nothing will be written, so a store of an earlier format keeps that.
   *
   * @default {false} */
  readonly isOnlyRead?: boolean;
  /** Continues from the main file of an incomplete copy, and marks it as a backup. A WAL that doesn't belong
   * to it is renamed to `FILE-wal.foreign`.
   *
   * @default {false} */
  readonly acceptsIncomplete?: boolean;
}

/** How far the WAL is, in frames. */
interface WalPosition {
  readonly log: number;
  readonly checkpointed: number;
}

/** A store's file, or one in memory. */
export class StoreFile {
  readonly path: string;
  /** The path without symbolic links. */
  readonly realPath: string;
  /** It is inside a transaction, unless another process has got the write lock. */
  readonly db: DatabaseSync;
  /** Whether there was no store. */
  readonly isNew: boolean;
  /** Whether it is known to be a copy that may lack the latest changes of its original. */
  readonly isOlderCopy: boolean;
  readonly space: StoreSpace;
  /** Called with the stamp's ID before a checkpoint, and with null before the next transaction. */
  onCheckpoint: (id: string | null) => void = () => {};
  /** Runs the work that follows a commit: taking the write lock again, and a checkpoint if one is due. A
   * host may first send its answers. */
  afterCommit: (work: () => void) => void = (work) => work();
  readonly #resources: DisposableStack;
  readonly #statements: Readonly<Record<"begin" | "commit" | "version" | "wal", StatementSync>>;
  readonly #pageBytes: number;
  #walFile: Deno.FsFile | null = null;
  /** Null in memory, and for a file that is only read. */
  #guard: FileGuard | null = null;
  /** While this connection is open, closing the other one doesn't checkpoint. */
  #bystander: DatabaseSync | null = null;
  /** Changes when another connection has written. */
  #dataVersion = 0;
  #cookie = 0;
  #walPosition: WalPosition = { log: 0, checkpointed: 0 };
  /** A transaction has ended since that was read. It can only be read between two. */
  #isWalPositionStale = false;
  /** The ID of the stamp in the main file, and of the latest one. They differ until a checkpoint succeeds. */
  #mainId = "";
  #stampId = "";
  /** The state of the latest stamp; null if this process hasn't written one. */
  #stampState: Stamp["state"] | null = null;
  /** Where the WAL ended when a checkpoint last fell short; null if the latest one was complete. */
  #blockedAt: number | null = null;
  readonly #thread = new CheckpointThread();
  #writeFailure: string | null = null;
  #lost: StoreLostError | null = null;

  /**
   * Opens or creates the store at `path`, and migrates one of an earlier format.
   *
   * @param load Reads the store, and may write to it. If it throws, the store stays as it was.
   * @throws {Error} in one line that names the file: it is not such a store, or damaged, or incomplete, or in
   * use by another process, or can't be read or written.
   */
  static open<T>(path: string, options: FileOptions, load: (file: StoreFile) => T): T {
    const existed = path === IN_MEMORY || hasName(path);
    const attempt = (isExclusive: boolean): T => {
      using resources = new DisposableStack();
      const file = new StoreFile(path, options, isExclusive);
      resources.defer(() => file.#release());
      const loaded = load(file);
      if (!options.isOnlyRead) file.#startWriting(isExclusive);
      resources.move();
      return loaded;
    };
    using cleanup = new DisposableStack();
    try {
      try {
        return attempt(false);
      } catch (error) {
        if (!mayBeFull(error) || !existed) throw error;
        const reserve = new Reserve(realpathSync(path));
        reserve.release();
        cleanup.defer(() => reserve.reclaim());
      }
      try {
        return attempt(false);
      } catch (error) {
        if (!mayBeFull(error)) throw error;
      }
      // There is no space for the WAL's index. With an exclusive lock, SQLite keeps it in memory.
      return attempt(true);
    } catch (error) {
      const described = isOpenHere(path) ? storeError(error, path) : openingError(error, path);
      const isOthers = existed || described.message.endsWith(IN_USE);
      if (!isOthers) removeFiles(path, ["", "-wal", "-shm", "-journal"]);
      throw described;
    }
  }

  private constructor(path: string, options: FileOptions, isExclusive: boolean) {
    const found = path === IN_MEMORY ? null : prepareFiles(path, options);
    using resources = new DisposableStack();
    const db = resources.use(new DatabaseSync(notUri(path), { timeout: OPENING_BUSY_MS }));
    if (found !== null) resources.use(noteOpen(path));
    this.path = path;
    this.realPath = found === null ? path : realpathSync(path);
    this.db = db;
    this.space = new StoreSpace(path, new Reserve(this.realPath), {
      db,
      mainBytes: () => this.#guard?.mainBytes ?? null,
      isCheckpointed: () => this.#wal.log <= STAMP_FRAMES,
      emptyWal: () => this.#emptyWal(),
      commit: (write) => this.#commitChecked(write),
    });
    if (isExclusive) db.exec("PRAGMA locking_mode = EXCLUSIVE");
    // Written into the file at once, so only if it holds nothing yet.
    if (!found?.hasStore) db.exec("PRAGMA auto_vacuum = INCREMENTAL");
    db.exec(SETTINGS);
    if (usesWal(db)) this.#lock(resources);
    db.exec("BEGIN IMMEDIATE");
    this.isNew = createIfEmpty(db);
    this.#pageBytes = pragma(db, "page_size");
    this.isOlderCopy = (found?.incomplete ?? null) !== null || isCopyOfRunning(db, this.realPath);
    const isCut = found?.hasStore && !walBytes(this.realPath) &&
      Deno.statSync(path).size % this.#pageBytes !== 0;
    if (isCut) throw new StoreError(`${path}: ${DAMAGED}`);
    checkContents(db, path);
    if (hasChecksum(db)) {
      if (!options.fresh) verifyBackup(db, path);
      dropChecksum(db);
    }
    if (formatOf(db, path) === 1) migrate(db);
    this.#statements = {
      begin: db.prepare("BEGIN IMMEDIATE"),
      commit: db.prepare("COMMIT"),
      version: db.prepare("PRAGMA data_version"),
      wal: db.prepare("PRAGMA wal_checkpoint(NOOP)"),
    };
    this.#dataVersion = this.#statements.version.get()!.data_version as number;
    this.#resources = resources.move();
  }

  /** The connection must have opened the WAL, so that nobody removes it. */
  #lock(resources: DisposableStack): void {
    this.#walFile = resources.use(Deno.openSync(`${this.realPath}-wal`));
    resources.use(lockWal(this.path));
  }

  /** Commits what opening has changed. */
  #startWriting(isExclusive: boolean): void {
    const { db, realPath } = this;
    if (this.path === IN_MEMORY) return db.exec("COMMIT");
    // The next start mustn't take the same file for an incomplete copy again.
    if (this.isOlderCopy) this.#clearStamp();
    this.#stampId = readStamp(db).id;
    db.exec("COMMIT");
    if (this.#walFile === null) {
      db.exec("PRAGMA journal_mode = WAL; SELECT 1 FROM store");
      this.#lock(this.#resources);
      this.#dataVersion = this.#statements.version.get()!.data_version as number;
    }
    db.exec(`PRAGMA busy_timeout = ${BUSY_MS}`);
    this.#mainId = readMainStamp(realPath).id;
    this.#cookie = pragma(db, "schema_version");
    this.#guard = new FileGuard(this.path, realPath, this.#walFile!);
    if (!isExclusive) {
      this.#bystander = new DatabaseSync(realPath, { readOnly: true, timeout: OPENING_BUSY_MS });
      this.#bystander.exec("SELECT 1 FROM store");
    }
    this.#readWalPosition();
    this.checkpoint();
  }

  #clearStamp(): void {
    addOptionalTables(this.db);
    const { id, previous } = readStamp(this.db);
    writeStamp(this.db, { id, previous, state: "closed" });
  }

  /** Why messages can't be stored; null if they can. */
  get failure(): string | null {
    return this.#writeFailure ?? this.space.refusal;
  }

  // --- transactions

  /**
   * Runs `write` in a transaction, which is durable when this returns. It may be run twice.
   *
   * @throws {Error} in one line that names the file. Then nothing is stored.
   */
  transact(write: () => void): void {
    try {
      try {
        this.#commitChecked(write);
      } catch (error) {
        if (this.#guard === null || !mayBeFull(error)) throw error;
        this.space.free();
        this.#commitChecked(write);
      }
      this.#writeFailure = null;
    } catch (error) {
      const described = this.#describe(error);
      this.#writeFailure = described.message;
      throw described;
    } finally {
      // When space is short, the checkpoint needs the reserve, which `endBatch` takes back.
      if (this.space.isShort) this.#prepareNextTransaction();
      else this.afterCommit(this.#prepareNextTransaction);
      this.space.endBatch();
    }
  }

  readonly #prepareNextTransaction = (): void => {
    if (!this.db.isOpen) return;
    this.#holdWriteLock();
    if (this.#isCheckpointDue) this.checkpoint();
  };

  /** Nothing is acknowledged before the main file says that it needs the WAL. */
  #commitChecked(write: () => void): void {
    if (this.#check() === "moved") {
      throw new Error("moved or deleted; put it back, or restart the coordinator");
    }
    if (this.#guard === null) return this.#commit(write);
    if (this.#stampState === null) this.#checkpoint("open");
    // A checkpoint copies only the latest frame of a page. So the other thread's leaves the stamp in the main
    // file alone, unless it copies everything.
    if (this.#stampState === "open" && this.#blockedAt === null) this.#commit(write);
    else this.#commitStamp("open", write);
  }

  #commitStamp(state: Stamp["state"], write?: () => void): void {
    let cookie = this.#cookie;
    this.#commit(() => {
      if (this.#stampState === null) addOptionalTables(this.db);
      write?.();
      writeStamp(this.db, { id: this.#stampId, previous: this.#mainId, state });
      cookie = pragma(this.db, "schema_version");
    });
    this.#cookie = cookie;
    this.#stampState = state;
  }

  #commit(write: () => void): void {
    this.#begin();
    try {
      write();
      this.#statements.commit.run();
    } catch (error) {
      // SQLite may have rolled it back already, as it does when the disk is full.
      this.#rollBack();
      throw error;
    } finally {
      this.#isWalPositionStale = true;
    }
  }

  #begin(): void {
    if (this.db.isTransaction) return;
    if (this.#isWalPositionStale) this.#readWalPosition();
    this.#statements.begin.run();
    const version = this.#statements.version.get()!.data_version as number;
    if (version === this.#dataVersion) return;
    // A checkpoint that truncates the WAL counts as a change too.
    const wasTruncated = walBytes(this.realPath) === 0;
    if (!wasTruncated) {
      const reason = "another program has written to it while the coordinator was running";
      throw this.#lost = new StoreLostError(this.path, reason, true);
    }
    this.#dataVersion = version;
    this.#walPosition = { log: 0, checkpointed: 0 };
    this.#stampState = null;
  }

  #holdWriteLock(): void {
    try {
      if (this.#lost === null) this.#begin();
    } catch {
      // The next transaction tries again, or reports it.
    }
  }

  #rollBack(): void {
    if (this.db.isTransaction) this.db.exec("ROLLBACK");
  }

  get #wal(): WalPosition {
    if (this.#isWalPositionStale) this.#readWalPosition();
    return this.#walPosition;
  }

  #readWalPosition(): void {
    this.#isWalPositionStale = false;
    if (this.#guard === null) return;
    const position = this.#statements.wal.get() as unknown as WalPosition;
    if (position.log >= 0) this.#walPosition = position;
  }

  #describe(error: unknown): Error {
    const largest = Math.max(this.#guard?.mainBytes ?? 0, this.#walFile?.statSync().size ?? 0);
    const isAtLimit = mayBeFull(error) && largest + this.#pageBytes > fileSizeLimit();
    return isAtLimit ? transientError(this.path, limitReached()) : storeError(error, this.path);
  }

  // --- the files

  /** @throws {StoreLostError} if the files no longer hold this store. */
  verify(): void {
    this.#check();
  }

  #check(isThorough: boolean = false): "moved" | "present" {
    if (this.#lost !== null) throw this.#lost;
    if (this.#guard === null) return "present";
    const guard = this.#guard;
    // Without the write lock, another process may be truncating the WAL.
    this.#begin();
    const expected: Expected = {
      stampIds: [this.#mainId, this.#stampId],
      cookie: this.#stampState === null || this.#blockedAt !== null ? null : this.#cookie,
      pageBytes: this.#pageBytes,
      frames: this.#wal.log,
      leastBytes: () => Math.min(guard.mainBytes, this.#usedBytes),
    };
    try {
      const found = guard.check(expected, isThorough);
      if (found === "checkpointed" && this.#blockedAt === null) this.#stampState = null;
      return found === "moved" ? "moved" : "present";
    } catch (error) {
      if (error instanceof StoreLostError) this.#lost = error;
      throw error;
    }
  }

  get #usedBytes(): number {
    return pragma(this.db, "page_count") * this.#pageBytes;
  }

  /**
   * Does what can't wait for the next transaction. Call it about every second.
   *
   * @throws {StoreLostError} if the files no longer hold this store.
   */
  maintain(): void {
    if (this.#guard === null) return;
    try {
      if (this.#check(true) === "moved") return;
      this.#guard.checkIndex();
    } catch (error) {
      if (error instanceof StoreLostError) throw this.#lost = error;
      return; // Another process has the write lock, which the next transaction reports.
    }
    const isUnfinished = this.#blockedAt !== null || this.#stampState !== "open";
    if (isUnfinished || this.#walFile!.statSync().size > WAL_BYTES) this.checkpoint();
    if (this.#writeFailure !== null) this.#probe();
    this.space.maintain();
  }

  /** Finds out whether writes work again. */
  #probe(): void {
    try {
      this.transact(() => writeStamp(this.db, readStamp(this.db)));
    } catch {
      // `failure` says why not.
    }
  }

  // --- checkpoints

  get #isCheckpointDue(): boolean {
    const { log, checkpointed } = this.#wal;
    if (this.#guard === null || this.#writeFailure !== null) return false;
    if (this.#blockedAt !== null) return log - this.#blockedAt >= CHECKPOINT_FRAMES;
    const frames = this.space.isShort ? CHECKPOINT_FRAMES_WHEN_FULL : CHECKPOINT_FRAMES;
    return log - checkpointed >= Math.min(frames, fileSizeLimit() / this.#pageBytes / 2);
  }

  /** Copies the WAL to the main file, as far as readers and the disk allow. */
  checkpoint(): void {
    if (this.#guard === null || this.#thread.isBusy) return;
    const { log, checkpointed } = this.#wal;
    const isLong = this.#blockedAt !== null && log - checkpointed > BLOCKING_FRAMES_MAX;
    try {
      if (this.#check(true) === "moved") return;
      if (isLong && this.#thread.isUsable) this.#checkpointInBackground();
      else this.#checkpoint("open");
    } catch (error) {
      // Nothing is lost, and the next transaction reports what still fails then.
      if (mayBeFull(error)) this.space.free();
      this.space.reclaim();
    }
    this.#holdWriteLock();
  }

  /** @param end The state of the stamp afterwards. */
  #checkpoint(end: "open" | "closed"): void {
    if (this.#stampId === this.#mainId) this.#stampId = newStampId();
    const keptBytes = this.space.isShort
      ? WAL_BYTES_WHEN_FULL
      : Math.max(WAL_BYTES, this.#walFile!.statSync().size - WAL_BYTES);
    this.onCheckpoint(this.#stampId);
    try {
      this.#commitStamp(end === "open" ? "partial" : "closed");
      this.#blockedAt = this.#wal.log;
      try {
        if (this.#copyWal()) {
          this.#mainId = this.#stampId;
          this.#blockedAt = null;
        }
      } finally {
        this.db.exec(`PRAGMA journal_size_limit = ${keptBytes}`);
        if (end === "open") this.#commitStamp("open");
      }
    } finally {
      this.onCheckpoint(null);
    }
  }

  /** Returns whether the main file has everything. */
  #copyWal(): boolean {
    try {
      const { busy, log, checkpointed } = this.db.prepare("PRAGMA wal_checkpoint(PASSIVE)").get()!;
      return busy === 0 && log === checkpointed;
    } finally {
      this.#guard!.noteCheckpoint();
    }
  }

  #checkpointInBackground(): void {
    const before = this.#wal.checkpointed;
    this.#thread.run(this.realPath, `${SETTINGS} PRAGMA wal_checkpoint(PASSIVE)`, () => {
      if (!this.db.isOpen || this.#lost !== null) return;
      this.#rollBack();
      this.#readWalPosition();
      this.#blockedAt = this.#wal.log;
      if (this.#wal.checkpointed > before) this.checkpoint();
      this.#holdWriteLock();
    });
  }

  /** Empties and shortens the WAL, as far as that is possible. */
  #emptyWal(): void {
    try {
      if (this.#check(true) === "moved" || this.#thread.isBusy) return;
      try {
        this.#checkpoint("open");
      } catch (error) {
        if (!mayBeFull(error)) throw error;
        // The WAL may have no room for the stamp until it is restarted.
        if (this.#copyWal()) this.#checkpoint("open");
      }
    } catch {
      // The next transaction reports it.
    }
    this.#holdWriteLock();
  }

  // --- the end

  /** Closes the file. If it is whole and nobody reads it, the main file then has everything. */
  close(): void {
    if (!this.db.isOpen) return;
    if (this.#guard !== null && this.#mayCheckpoint()) {
      try {
        this.space.beforeClosing();
        this.#checkpoint("closed");
        // A reader keeps SQLite from removing the WAL, which would be in the way of a restore.
        this.db.exec("PRAGMA wal_checkpoint(TRUNCATE)");
        this.#bystander?.close();
      } catch {
        // The WAL stays, as after a crash.
      }
    }
    this.#release();
    this.space.reclaim();
  }

  #mayCheckpoint(): boolean {
    try {
      return this.#check(true) === "present";
    } catch {
      return this.#lost?.canCheckpoint ?? false;
    }
  }

  #release(): void {
    this.#thread.close();
    this.db.close();
    if (this.#bystander?.isOpen) this.#bystander.close();
    this.#resources.dispose();
  }
}

/** Refuses an incomplete copy, or gets out of the way what doesn't belong to the store. */
function prepareFiles(path: string, { fresh, acceptsIncomplete }: FileOptions): Inspection {
  const accepted: Incompleteness[] = fresh || acceptsIncomplete
    ? ["missing-wal", "foreign-wal"]
    : [];
  const found = inspect(path, fresh ? [...accepted, "empty"] : accepted);
  const { realPath, hasStore, incomplete } = found;
  // A coordinator may still be running on a file that was deleted or overwritten.
  if (incomplete !== null || !hasStore) lockWal(path)[Symbol.dispose]();
  // SQLite would discard a WAL without its main file, which may only have been moved.
  const isOrphan = !hasStore && !fresh && (walBytes(realPath) ?? 0) > 0;
  if (incomplete === "foreign-wal" || isOrphan) {
    Deno.renameSync(`${realPath}-wal`, `${realPath}-wal.foreign`);
  }
  // A crash during the creation would otherwise leave an empty file where a store seems to have been.
  if (!hasStore) removeFiles(realPath, ["-marker"]);
  return found;
}

/** SQLite takes a name that begins with `file:` for a URI. */
function notUri(path: string): string {
  return path.startsWith("file:") ? `./${path}` : path;
}

function removeFiles(path: string, suffixes: readonly string[]): void {
  for (const suffix of suffixes) {
    try {
      rmSync(path + suffix, { force: true });
    } catch {
      // What stays is found again by the next start.
    }
  }
}

/** Whether anything has this name, even a link that leads nowhere. */
function hasName(path: string): boolean {
  try {
    Deno.lstatSync(path);
    return true;
  } catch (error) {
    return !(error instanceof Deno.errors.NotFound);
  }
}

/** Gives a closed store the name of another one, durably. The other's marker stays: it shows what is lost. */
export async function replaceStoreFile(path: string, draft: string): Promise<void> {
  try {
    const realPath = fileUnder(path) === null ? path : realpathSync(path);
    for (const suffix of ["-wal", "-shm"]) rmSync(realPath + suffix, { force: true });
    await Deno.rename(draft, path);
    await syncFolder(path);
  } catch (error) {
    throw new StoreError(`${path}: ${fileReason(error)}`, { cause: error });
  }
}
