/** The directory of `mpcomm member --data`. Its format is in docs/reference/stored-data.md. */

import { dirname, join, resolve } from "node:path";
import { crc32 } from "node:zlib";
import { syncFolderSync } from "../../../os/durable_file.ts";
import { makeFolders } from "../../../os/new_paths.ts";
import { OWNERSHIP_LOST } from "../../../os/ownership.ts";
import { TransientError } from "../../../os/transient_error.ts";
import { CopyDetector } from "../../protocol/durable/copy_detector.ts";
import type {
  DurableStore,
  MemberState,
  SnapshotFile,
  SnapshotInfo,
} from "../../protocol/durable/store.ts";
import { CommitMarker, readCommitMarker } from "./commit_marker.ts";
import {
  COMMIT_INDEX_FILE,
  DATABASE_FILE,
  type DirectoryLock,
  lockDirectory,
  MARKER_FILE,
  verifyDirectory,
} from "./directory_contents.ts";
import { LogDatabase } from "./log_database.ts";
import { openSentinelFolder } from "./sentinel_files.ts";
import { BadSnapshotError, SnapshotFiles } from "./snapshot_files.ts";
import { Damage, toStorageError } from "./storage_errors.ts";

/** How often to look for space that can be returned, and the pause between the steps that do. */
const SHRINK_INTERVAL_MS = 1000;
const SHRINK_PAUSE_MS = 10;

export class DataDirectory implements DurableStore {
  /** As the user gave it, for messages. */
  readonly #name: string;
  readonly #path: string;
  readonly #lock: DirectoryLock;
  readonly #database: LogDatabase;
  readonly #marker: CommitMarker;
  readonly #copyDetector: CopyDetector;
  readonly #snapshots: SnapshotFiles;
  readonly #fileIdentity: string;
  readonly #walIdentity: string;
  #commitIndexMarker: CommitMarker | undefined;
  #hasCheckedFiles = false;
  #hasStateChanged = false;
  #hasFailed = false;
  #shrinkTimer: ReturnType<typeof setTimeout> | undefined;
  /** A failure in the timer, which the next call reports. */
  #shrinkError: unknown = null;

  readonly isCopy: boolean;
  readonly commitIndex: number;

  /**
   * Creates the directory if necessary, locks it, and verifies all that it holds.
   *
   * @throws {StorageError} with a one-line message that names the directory.
   */
  static open(name: string): DataDirectory {
    try {
      makeFolders(resolve(name));
    } catch (error) {
      throw toStorageError(name, error);
    }
    return DataDirectory.openExisting(name);
  }

  /** Like `open`, but a missing directory is an error. */
  static openExisting(name: string): DataDirectory {
    const path = resolve(name);
    let lock: DirectoryLock | undefined;
    try {
      lock = lockDirectory(path);
      lock.ownership.claim();
      return new DataDirectory(name, path, lock);
    } catch (error) {
      lock?.[Symbol.dispose]();
      throw toStorageError(name, error);
    }
  }

  private constructor(name: string, path: string, lock: DirectoryLock) {
    this.#name = name;
    this.#path = path;
    this.#lock = lock;
    this.#snapshots = new SnapshotFiles(path);
    verifyDirectory(path, this.#snapshots);
    this.#verifyOwnership();
    this.#snapshots.cleanUp();
    this.#marker = new CommitMarker(join(path, MARKER_FILE));
    try {
      this.#database = new LogDatabase(
        join(path, DATABASE_FILE),
        "write",
        () => this.#verifyOwnership(),
      );
    } catch (error) {
      this.#marker.close();
      throw error;
    }
    const { stored, commitCount } = this.#database;
    this.#copyDetector = new CopyDetector(
      openSentinelFolder(path),
      stored?.fileIdentity ?? null,
      commitCount,
    );
    this.isCopy = this.#copyDetector.isCopy;
    const commitIndex = readCommitMarker(join(path, COMMIT_INDEX_FILE), this.#viewChecksum);
    // A copy of a running member may have a later marker than database.
    this.commitIndex = Math.min(commitIndex, this.lastIndex);
    syncFolderSync(path);
    // A user's mkdir, or a start that was killed, may have left the directory's name unsynced.
    if (stored === null) syncFolderSync(dirname(path));
    this.#fileIdentity = this.#identify(DATABASE_FILE);
    this.#walIdentity = this.#identify(`${DATABASE_FILE}-wal`);
    lock.ownership.markRecovered();
    this.#scheduleShrink(SHRINK_INTERVAL_MS);
  }

  /** The absolute path. */
  get path(): string {
    return this.#path;
  }

  get state(): MemberState | null {
    return this.#database.stored?.state ?? null;
  }

  get firstIndex(): number {
    return this.#database.firstIndex;
  }

  get lastIndex(): number {
    return this.#database.lastIndex;
  }

  saveState(state: MemberState): void {
    this.#database.saveState({ state, fileIdentity: this.#copyDetector.identity });
    this.#hasStateChanged = true;
  }

  append(entry: Uint8Array): void {
    this.#attempt(() => this.#database.append(entry));
  }

  read(index: number, maxBytes: number): Uint8Array[] {
    return this.#attempt(() => this.#database.read(index, maxBytes));
  }

  bytesAfter(index: number): number {
    return this.#attempt(() => this.#database.bytesAfter(index));
  }

  truncate(index: number): void {
    this.#change(() => this.#database.truncate(index));
  }

  prune(index: number): boolean {
    return this.#change(() => this.#database.prune(index));
  }

  reset(index: number): void {
    this.#change(() => this.#database.reset(index));
  }

  sync(): void {
    this.#attempt(() => {
      // The first commit opens the write-ahead log by its name.
      if (!this.#hasCheckedFiles) this.#checkFiles();
      if (!this.#database.commit()) return;
      this.#marker.write(this.#database.commitCount);
      const now = performance.now();
      if (!this.#copyDetector.isAdvanceDue(this.#hasStateChanged, now)) return;
      this.#hasStateChanged = false;
      this.#checkFiles();
      this.#copyDetector.advance(this.#database.commitCount, now);
    });
  }

  saveCommitIndex(index: number): void {
    this.#attempt(() => {
      this.#commitIndexMarker ??= new CommitMarker(join(this.#path, COMMIT_INDEX_FILE));
      this.#commitIndexMarker.write(index, this.#viewChecksum);
    });
  }

  readSnapshot(snapshot: SnapshotInfo, offset: number, maxBytes: number): Uint8Array {
    return this.#attempt(() => this.#snapshots.read(snapshot, offset, maxBytes));
  }

  resumeDownload(snapshot: SnapshotInfo): number {
    return this.#change(() => this.#snapshots.resumeDownload(snapshot));
  }

  appendDownload(bytes: Uint8Array): void {
    this.#change(() => this.#snapshots.appendDownload(bytes));
  }

  finishDownload(): boolean {
    return this.#attempt(() => this.#snapshots.finishDownload());
  }

  publishSnapshot(snapshot: SnapshotInfo, source: "download" | "program"): void {
    this.#change(() => this.#snapshots.publish(snapshot, source));
  }

  syncFolder(): void {
    this.#attempt(() => syncFolderSync(this.#path));
  }

  keepSnapshots(snapshots: readonly SnapshotInfo[]): void {
    this.#change(() => this.#snapshots.keep(snapshots));
  }

  /** Returns the absolute path of a published snapshot. */
  snapshotPath(snapshot: SnapshotInfo): string {
    return this.#snapshots.pathOf(snapshot);
  }

  /** Returns the absolute path at which the program may write its next snapshot. */
  newSnapshotPath(): string {
    return this.#change(() => this.#snapshots.newPath());
  }

  /**
   * Checksums and syncs the next snapshot in the background, so that it can be published.
   *
   * @param content Null if the program has written the file itself.
   * @throws {BadSnapshotError} if it hasn't.
   */
  async prepareSnapshot(
    format: SnapshotFile["format"],
    content: Uint8Array | null,
  ): Promise<SnapshotFile> {
    try {
      this.#verifyOwnership();
      return await this.#snapshots.prepare(format, content);
    } catch (error) {
      if (error instanceof BadSnapshotError) throw error;
      this.#hasFailed = true;
      throw toStorageError(this.#name, error);
    }
  }

  /**
   * Drops what hasn't been synced, and releases the lock.
   *
   * @throws {StorageError} if the last checkpoint fails, unless an earlier call has failed.
   */
  async close(): Promise<void> {
    clearTimeout(this.#shrinkTimer);
    await this.#snapshots.close();
    try {
      if (!this.#hasFailed) this.#change(() => this.#database.finish());
    } finally {
      this.#lock.ownership.close(this.#database);
      this.#marker.close();
      this.#commitIndexMarker?.close();
      this.#lock[Symbol.dispose]();
    }
  }

  /** Ties the commit index to its view. In a later view or another group, it counts as missing. */
  get #viewChecksum(): number {
    return crc32(`${this.state?.groupId},${this.state?.view?.number}`);
  }

  #attempt<Result>(action: () => Result): Result {
    try {
      if (this.#shrinkError !== null) throw this.#shrinkError;
      return action();
    } catch (error) {
      this.#hasFailed = true;
      throw toStorageError(this.#name, error);
    }
  }

  /** Like `#attempt`, for an action that would damage the directory of a new owner. */
  #change<Result>(action: () => Result): Result {
    return this.#attempt(() => {
      this.#verifyOwnership();
      return action();
    });
  }

  #verifyOwnership(): void {
    if (!this.#lock.ownership.isHeld) throw new TransientError(OWNERSHIP_LOST);
  }

  #scheduleShrink(delayMs: number): void {
    this.#shrinkTimer = setTimeout(() => {
      if (this.#hasFailed) return;
      try {
        const hasMore = this.#database.shrink(() => this.sync());
        this.#scheduleShrink(hasMore ? SHRINK_PAUSE_MS : SHRINK_INTERVAL_MS);
      } catch (error) {
        this.#shrinkError = error;
      }
    }, delayMs);
    Deno.unrefTimer(this.#shrinkTimer);
  }

  /** The inode is enough, since that of an open file can't be reused. */
  #identify(name: string): string {
    try {
      return String(Deno.statSync(join(this.#path, name)).ino);
    } catch (error) {
      if (error instanceof Deno.errors.NotFound) return "";
      throw error;
    }
  }

  /** SQLite would keep committing to deleted files, which no later process can read. */
  #checkFiles(): void {
    this.#hasCheckedFiles = true;
    const isInPlace = this.#identify(DATABASE_FILE) === this.#fileIdentity &&
      this.#identify(`${DATABASE_FILE}-wal`) === this.#walIdentity;
    if (!isInPlace) throw new Damage("its files were deleted, moved or replaced while in use");
  }
}
