/**
 * A member's disk, and the `DurableStore` on it. The database exists in up to three versions: in the
 * process's open transaction, in the kernel's cache, and on the medium. A kill may lose the first,
 * and a power cut the first two.
 */

import { assert } from "../../../base/assert.ts";
import { fnv1a } from "../../../base/fnv.ts";
import type { Millis } from "../../../base/process.ts";
import type { Random } from "../../../base/random.ts";
import type { MessageNumber } from "../../history/member_history.ts";
import { CopyDetector } from "../../protocol/durable/copy_detector.ts";
import { readContent } from "../../protocol/durable/log_entry.ts";
import {
  type DurableStore,
  type MemberState,
  type SnapshotInfo,
  StorageError,
} from "../../protocol/durable/store.ts";
import type { DurableCounts } from "./durable_options.ts";
import { decodeMessage, decodeState } from "./program_state.ts";
import { SimulatedSentinels } from "./simulated_sentinels.ts";

/** One call of `prune` removes this many entries at most, so that it takes several. */
const PRUNED_PER_CALL = 16;

/** The share of power cuts that leave garbage in an unfinished download. */
const GARBLED_DOWNLOAD_RATE = 0.7;

/** The entries that an append-only array had at one moment, without a copy of them. */
class LogVersion {
  readonly #entries: readonly Uint8Array[];
  readonly length: number;

  constructor(entries: readonly Uint8Array[]) {
    this.#entries = entries;
    this.length = entries.length;
  }

  get(offset: number): Uint8Array | undefined {
    return offset < this.length ? this.#entries[offset] : undefined;
  }

  slice(start = 0): Uint8Array[] {
    return this.#entries.slice(start, this.length);
  }
}

/** A version of the database. */
export interface Database {
  readonly state: MemberState | null;
  readonly firstIndex: number;
  readonly entries: LogVersion;
  readonly commitCount: number;
  readonly fileIdentity: string | null;
  /** What `CopyDetector` has to find out. */
  readonly isCopy: boolean;
}

export const EMPTY_DATABASE: Database = {
  state: null,
  firstIndex: 1,
  entries: new LogVersion([]),
  commitCount: 0,
  fileIdentity: null,
  isCopy: false,
};

export class SimulatedDisk {
  readonly #random: Random;
  readonly #counts: DurableCounts;
  /** The entries and files that would fail their checksums. */
  readonly #damaged = new Set<Uint8Array>();
  #syncedFiles = new Map<string, Uint8Array>();

  /** The database as a new process would read it, and as it is on the medium. */
  cached: Database = EMPTY_DATABASE;
  synced: Database = EMPTY_DATABASE;
  /** The published snapshots, by `fileName`. */
  files = new Map<string, Uint8Array>();
  /** The unfinished download. It is never synced. */
  download: { readonly name: string; parts: Uint8Array[] } | null = null;
  sentinels = new SimulatedSentinels();
  /** The number of the last commit whose sync has returned. */
  completedCommit = 0;
  /** The commit index, and the group and the view that it is for. It is never synced. */
  commitMarker: { readonly index: number; readonly key: string } | null = null;
  /** Whether a power cut may have undone the renames that followed the last commits. */
  hasLostPower = false;
  isFull = false;
  /** How much longer each sync takes, because the disk is sick. */
  extraSyncMs: Millis = 0;
  /** Whether the disk is a restored backup, on which no process has been in a view yet. */
  isRestored = false;
  /** Called whenever a power cut may leave something else than before. */
  onChange: () => void = () => {};

  constructor(random: Random, counts: DurableCounts) {
    this.#random = random;
    this.#counts = counts;
  }

  get hasRotted(): boolean {
    return this.#damaged.size > 0;
  }

  /** Whether the disk still holds something that has rotted. */
  get hasDamage(): boolean {
    return this.hasRotted && this.#contents.some((bytes) => this.#damaged.has(bytes));
  }

  /** Whether the disk has neither lost nor damaged anything that it had synced. */
  get isIntact(): boolean {
    return !this.isRestored && !this.hasDamage;
  }

  isDamaged(bytes: Uint8Array): boolean {
    return this.#damaged.has(bytes);
  }

  /** Returns the messages in the snapshot and the log. See `encodeState` for `paddingBytes`. */
  readHistory(paddingBytes: number): MessageNumber[] {
    const { state, firstIndex, entries } = this.cached;
    const { snapshot } = state!;
    const file = snapshot === null ? undefined : this.files.get(fileName(snapshot));
    const later = entries.slice((snapshot?.index ?? 0) + 1 - firstIndex);
    return [
      ...(file === undefined ? [] : decodeState(file, paddingBytes)),
      ...later.map((entry) => decodeMessage(readContent(entry))),
    ];
  }

  /** Returns a published snapshot, unless a power cut may lose it. */
  findDurableFile(name: string): Uint8Array | undefined {
    return this.files.has(name) ? this.#syncedFiles.get(name) : undefined;
  }

  syncFolder(): void {
    this.#syncedFiles = new Map(this.files);
  }

  /** The kernel may or may not have written back each of the things that weren't synced. */
  losePower(): void {
    const random = this.#random;
    if (this.cached !== this.synced && random.chance(0.3)) this.synced = this.cached;
    if (this.cached !== this.synced) this.#counts.lostWrites++;
    this.cached = this.synced;
    this.onChange();
    this.sentinels.losePower();
    this.commitMarker = null;
    this.hasLostPower = true;
    for (const name of this.files.keys()) {
      if (this.#syncedFiles.has(name) || random.chance(0.3)) continue;
      this.files.delete(name);
      this.#counts.lostRenames++;
    }
    for (const [name, bytes] of this.#syncedFiles) {
      if (!this.files.has(name) && random.chance(0.5)) this.files.set(name, bytes);
    }
    this.syncFolder();
    if (this.download === null) return;
    const parts = this.download.parts.slice(0, random.below(this.download.parts.length + 1));
    if (parts.length > 0 && random.chance(GARBLED_DOWNLOAD_RATE)) {
      parts.push(new Uint8Array(parts.pop()!.length));
    }
    this.download.parts = parts;
  }

  /** Damages an entry, mostly a recent one, or a snapshot. Returns false if there is neither. */
  rot(): boolean {
    const contents = this.#contents;
    if (contents.length === 0) return false;
    const age = this.#random.below(1 + this.#random.below(contents.length));
    this.#damaged.add(contents.at(-1 - age)!);
    return true;
  }

  /** Returns a backup of the disk, which becomes a disk of its own when it is restored. */
  copy(): SimulatedDisk {
    const copy = new SimulatedDisk(this.#random, this.#counts);
    copy.cached = copy.synced = { ...this.synced, isCopy: this.synced.state !== null };
    copy.files = new Map(this.files);
    copy.commitMarker = this.commitMarker;
    this.sentinels.copyTo(copy.sentinels);
    copy.syncFolder();
    for (const bytes of this.#damaged) copy.#damaged.add(bytes);
    copy.isRestored = true;
    return copy;
  }

  /** Returns a copy below the file system, like a virtual machine's snapshot. No member can tell. */
  clone(): SimulatedDisk {
    const clone = this.copy();
    clone.cached = clone.synced = this.synced;
    clone.sentinels = this.sentinels.clone();
    return clone;
  }

  /**
   * Makes this backup overwrite the files of its original, instead of filling a new directory. Does
   * nothing unless the original has committed since, for there would be no rollback to detect.
   */
  overwrite({ completedCommit, sentinels }: SimulatedDisk): void {
    if (completedCommit > this.synced.commitCount) {
      this.sentinels = this.sentinels.copyTo(sentinels);
    }
  }

  get #contents(): Uint8Array[] {
    return [...this.files.values(), ...this.cached.entries.slice()];
  }
}

/** The points at which a store lets its process be stopped. */
export interface StoreObserver {
  /** The transaction is in the kernel's cache. */
  onSyncStart(): void;
  onSynced(previous: MemberState | null, state: MemberState): void;
  /** A step of a snapshot's installation is done. */
  onSnapshotStep(): void;
}

/** One process's access to a disk. */
export class SimulatedStore implements DurableStore {
  readonly #disk: SimulatedDisk;
  readonly #observer: StoreObserver;
  readonly #copyDetector: CopyDetector;
  readonly #now: () => Millis;
  /** The database's versions share this array, so only `append` may change it in place. */
  #entries: Uint8Array[];
  /** The synced files that are waiting for their final name. */
  readonly #prepared = new Map<"download" | "program", Uint8Array>();

  readonly isCopy: boolean;
  readonly commitIndex: number;
  state: MemberState | null;
  firstIndex: number;
  hasUnsyncedChanges = false;
  truncationCount = 0;

  constructor(disk: SimulatedDisk, observer: StoreObserver, now: () => Millis = () => 0) {
    this.#disk = disk;
    this.#observer = observer;
    this.#now = now;
    this.#entries = disk.cached.entries.slice();
    const { fileIdentity, commitCount } = disk.cached;
    this.#copyDetector = new CopyDetector(disk.sentinels, fileIdentity, commitCount);
    this.isCopy = this.#copyDetector.isCopy;
    disk.sentinels.sync();
    this.state = disk.cached.state;
    this.firstIndex = disk.cached.firstIndex;
    this.commitIndex = disk.commitMarker?.key === this.#viewKey ? disk.commitMarker.index : 0;
  }

  get lastIndex(): number {
    return this.firstIndex + this.#entries.length - 1;
  }

  saveState(state: MemberState): void {
    this.state = state;
    this.hasUnsyncedChanges = true;
  }

  append(entry: Uint8Array): void {
    this.#entries.push(entry);
    this.hasUnsyncedChanges = true;
  }

  read(index: number, maxBytes: number): Uint8Array[] {
    assert(index >= this.firstIndex && index <= this.lastIndex, "only stored entries are read");
    const entries: Uint8Array[] = [];
    for (let i = index, sizeBytes = 0; i <= this.lastIndex && sizeBytes < maxBytes; i++) {
      const entry = this.#entries[i - this.firstIndex]!;
      if (this.#disk.isDamaged(entry)) throw new StorageError("damaged", `entry ${i} is damaged`);
      entries.push(entry);
      sizeBytes += entry.length;
    }
    return entries;
  }

  bytesAfter(index: number): number {
    assert(index >= this.firstIndex - 1, "only stored entries are measured");
    let sizeBytes = 0;
    for (let i = index + 1; i <= this.lastIndex; i++) {
      sizeBytes += this.#entries[i - this.firstIndex]!.length;
    }
    return sizeBytes;
  }

  truncate(index: number): void {
    assert(index >= this.firstIndex - 1, "only stored entries are truncated");
    this.#entries = this.#entries.slice(0, index + 1 - this.firstIndex);
    this.truncationCount++;
    this.hasUnsyncedChanges = true;
  }

  prune(index: number): boolean {
    const count = Math.min(index + 1 - this.firstIndex, PRUNED_PER_CALL);
    if (count <= 0) return false;
    this.#entries = this.#entries.slice(count);
    this.firstIndex += count;
    this.hasUnsyncedChanges = true;
    return this.firstIndex <= index;
  }

  reset(index: number): void {
    this.#entries = [];
    this.firstIndex = index + 1;
    this.hasUnsyncedChanges = true;
  }

  sync(): void {
    const disk = this.#disk;
    this.#requireSpace();
    this.writeToCache();
    this.#observer.onSyncStart();
    const previous = disk.synced.state;
    const isCommit = disk.synced !== disk.cached;
    disk.synced = disk.cached;
    disk.completedCommit = disk.synced.commitCount;
    disk.hasLostPower = false;
    disk.onChange();
    if (isCommit && this.#copyDetector.isAdvanceDue(this.state !== previous, this.#now())) {
      this.#copyDetector.advance(disk.completedCommit, this.#now());
    }
    this.#observer.onSynced(previous, this.state!);
  }

  saveCommitIndex(index: number): void {
    this.#disk.commitMarker = { index, key: this.#viewKey };
  }

  /** The first half of a sync. */
  writeToCache(): void {
    if (!this.hasUnsyncedChanges || this.#disk.isFull) return;
    const { state, firstIndex } = this;
    this.#disk.cached = {
      state,
      firstIndex,
      entries: new LogVersion(this.#entries),
      commitCount: this.#disk.cached.commitCount + 1,
      fileIdentity: this.#copyDetector.identity,
      isCopy: false,
    };
    this.hasUnsyncedChanges = false;
  }

  readSnapshot(snapshot: SnapshotInfo, offset: number, maxBytes: number): Uint8Array {
    const name = fileName(snapshot);
    const file = this.#disk.files.get(name);
    if (file === undefined) throw new StorageError("damaged", `${name} is missing`);
    if (this.#disk.isDamaged(file)) throw new StorageError("damaged", `${name} is damaged`);
    return file.subarray(offset, offset + maxBytes);
  }

  resumeDownload(snapshot: SnapshotInfo): number {
    const name = fileName(snapshot);
    if (this.#disk.download?.name !== name) this.#disk.download = { name, parts: [] };
    return this.#disk.download.parts.reduce((sizeBytes, part) => sizeBytes + part.length, 0);
  }

  appendDownload(bytes: Uint8Array): void {
    this.#requireSpace();
    this.#disk.download!.parts.push(bytes);
  }

  finishDownload(): boolean {
    const { name, parts } = this.#disk.download!;
    const file = Uint8Array.from(parts.flatMap((part) => [...part]));
    this.#disk.download = null;
    this.#prepared.set("download", file);
    return name.endsWith(`-${fnv1a(file)}`);
  }

  /** Writes and syncs the program's snapshot, as the host does. */
  prepareSnapshot(file: Uint8Array): void {
    this.#requireSpace();
    this.#prepared.set("program", file);
  }

  publishSnapshot(snapshot: SnapshotInfo, source: "download" | "program"): void {
    const file = this.#prepared.get(source);
    assert(file !== undefined && fnv1a(file) === snapshot.checksum, "a snapshot has its file");
    this.#prepared.delete(source);
    this.#disk.files.set(fileName(snapshot), file);
    this.#observer.onSnapshotStep();
  }

  syncFolder(): void {
    this.#disk.syncFolder();
    this.#observer.onSnapshotStep();
  }

  keepSnapshots(snapshots: readonly SnapshotInfo[]): void {
    const names = snapshots.map(fileName);
    this.#disk.files = new Map([...this.#disk.files].filter(([name]) => names.includes(name)));
    this.#disk.onChange();
  }

  get #viewKey(): string {
    return `${this.state?.groupId} ${this.state?.view?.number}`;
  }

  #requireSpace(): void {
    if (this.#disk.isFull) throw new StorageError("failed", "the disk is full");
  }
}

export function fileName({ index, checksum }: SnapshotInfo): string {
  return `snapshot-${index}-${checksum}`;
}
