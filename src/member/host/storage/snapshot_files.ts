/**
 * The snapshots of a data directory: plain files, which programs may read and write themselves.
 *
 * A snapshot's checksum is the CRC-32 of the CRC-32s of its blocks. Those stay in memory once a file
 * has been verified, so any part can be checked again before it is served.
 *
 * The directory may also hold a user's files. A name like `snapshot-1-20240101` doesn't make a file
 * a snapshot; it must also have that checksum. Unfinished files can't be verified, so their names
 * have the prefix `mpcomm-`.
 */

import { Buffer } from "node:buffer";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import { renameFile, syncOptions } from "../../../os/durable_file.ts";
import { OWNER_ONLY } from "../../../os/file_modes.ts";
import { syncFile, syncFileSync } from "../../../os/file_sync.ts";
import { writeChunks } from "../../../os/files.ts";
import { readAt } from "../../../os/sqlite_wal.ts";
import { writeBackGradually } from "../../../os/write_back.ts";
import type { SnapshotFile, SnapshotInfo } from "../../protocol/durable/store.ts";
import { Damage } from "./storage_errors.ts";

const BLOCK_BYTES = 64 * 1024;
const CHUNK_BYTES = 16 * BLOCK_BYTES;

/** A download is synced at this interval, so that no single sync holds up the disk for long. */
const SYNC_INTERVAL_BYTES = 8 * 2 ** 20;

const NEW_SNAPSHOT = "mpcomm-new-snapshot";
const DELETED_PATTERN = /^mpcomm-deleted-[\da-f-]{36}$/;
const DOWNLOAD_PATTERN = /^mpcomm-download-(\d+)-[\da-f]{8}$/;
const PUBLISHED_PATTERN = /^snapshot-\d+-([\da-f]{8})$/;

/** The program's answer is unusable, which isn't the disk's fault. */
export class BadSnapshotError extends Error {}

/** Computes the checksums of a file's blocks from its consecutive parts. */
class BlockChecksums {
  readonly blocks: number[] = [];
  sizeBytes = 0;

  get checksum(): number {
    const bytes = Buffer.alloc(4 * this.blocks.length);
    for (const [i, block] of this.blocks.entries()) bytes.writeUInt32BE(block, 4 * i);
    return crc32(bytes);
  }

  add(bytes: Uint8Array): void {
    for (let start = 0; start < bytes.length;) {
      const usedBytes = this.sizeBytes % BLOCK_BYTES;
      const piece = bytes.subarray(start, start + BLOCK_BYTES - usedBytes);
      this.blocks.push(crc32(piece, usedBytes === 0 ? 0 : this.blocks.pop()));
      this.sizeBytes += piece.length;
      start += piece.length;
    }
  }

  /** Adds the rest of a file. */
  addFile(file: Deno.FsFile): void {
    const buffer = new Uint8Array(CHUNK_BYTES);
    for (let count = file.readSync(buffer); count !== null; count = file.readSync(buffer)) {
      this.add(buffer.subarray(0, count));
    }
  }

  matches({ sizeBytes, checksum }: SnapshotFile): boolean {
    return this.sizeBytes === sizeBytes && this.checksum === checksum;
  }
}

interface Download {
  readonly snapshot: SnapshotInfo;
  readonly file: Deno.FsFile;
  readonly checksums: BlockChecksums;
  syncedBytes: number;
}

export class SnapshotFiles {
  readonly #folder: string;
  /** The checksums of the verified files, by name. */
  readonly #verified = new Map<string, BlockChecksums>();
  readonly #deletions = new Set<Promise<void>>();
  #download: Download | null = null;
  #readBuffer = new Uint8Array(0);

  constructor(folder: string) {
    this.#folder = folder;
  }

  pathOf(snapshot: SnapshotInfo): string {
    return this.#path(nameOf("snapshot", snapshot));
  }

  /** Reads a published snapshot. @throws {Damage} */
  verify(snapshot: SnapshotInfo): void {
    using file = this.#openPublished(snapshot);
    const checksums = new BlockChecksums();
    checksums.addFile(file);
    const name = nameOf("snapshot", snapshot);
    if (!checksums.matches(snapshot)) throw new Damage(`${name} has a wrong checksum`);
    this.#verified.set(name, checksums);
  }

  /** Reads the snapshots that earlier processes have left. Returns whether there are any. */
  findPublished(): boolean {
    for (const { name, isFile } of Deno.readDirSync(this.#folder)) {
      const checksum = PUBLISHED_PATTERN.exec(name)?.[1];
      if (checksum === undefined || !isFile || this.#verified.has(name)) continue;
      const checksums = new BlockChecksums();
      try {
        using file = Deno.openSync(this.#path(name));
        checksums.addFile(file);
      } catch (error) {
        if (error instanceof Deno.errors.PermissionDenied) continue; // It is another user's.
        throw error;
      }
      if (checksums.checksum === parseInt(checksum, 16)) this.#verified.set(name, checksums);
    }
    return this.#verified.size > 0;
  }

  read(snapshot: SnapshotInfo, offset: number, maxBytes: number): Uint8Array {
    const name = nameOf("snapshot", snapshot);
    const { blocks } = this.#verified.get(name)!;
    const start = offset - offset % BLOCK_BYTES;
    const length = Math.min(
      Math.ceil(maxBytes / BLOCK_BYTES) * BLOCK_BYTES,
      snapshot.sizeBytes - start,
    );
    if (this.#readBuffer.length < length) this.#readBuffer = new Uint8Array(length);
    const bytes = this.#readBuffer.subarray(0, length);
    using file = this.#openPublished(snapshot);
    if (!readAt(file, start, bytes)) throw new Damage(`${name} has been shortened`);
    for (let at = 0; at < length; at += BLOCK_BYTES) {
      if (crc32(bytes.subarray(at, at + BLOCK_BYTES)) !== blocks[(start + at) / BLOCK_BYTES]) {
        throw new Damage(`${name} has a wrong checksum`);
      }
    }
    return bytes.subarray(offset - start);
  }

  newPath(): string {
    this.#deleteWhere((name) => name === NEW_SNAPSHOT);
    return this.#path(NEW_SNAPSHOT);
  }

  /** See `DataDirectory.prepareSnapshot`. */
  async prepare(format: SnapshotFile["format"], content: Uint8Array | null): Promise<SnapshotFile> {
    const path = this.#path(NEW_SNAPSHOT);
    if (content !== null) await writeChunks(path, [content], OWNER_ONLY);
    else if (!(await Deno.lstat(path).catch(() => null))?.isFile) {
      throw new BadSnapshotError(`the program hasn't written a regular file to ${path}`);
    }
    // A program writes under its own umask. Not every file system has modes.
    if (content === null) await Deno.chmod(path, OWNER_ONLY).catch(() => {});
    using file = await Deno.open(path, syncOptions());
    const checksums = new BlockChecksums();
    const buffer = new Uint8Array(CHUNK_BYTES);
    for (let count = await file.read(buffer); count !== null; count = await file.read(buffer)) {
      checksums.add(buffer.subarray(0, count));
    }
    await writeBackGradually(path, checksums.sizeBytes);
    await syncFile(file, path, "all");
    this.#verified.set(NEW_SNAPSHOT, checksums);
    return { format, sizeBytes: checksums.sizeBytes, checksum: checksums.checksum };
  }

  resumeDownload(snapshot: SnapshotInfo): number {
    const name = nameOf("download", snapshot);
    if (this.#download !== null && nameOf("download", this.#download.snapshot) === name) {
      return this.#download.checksums.sizeBytes;
    }
    this.#closeDownload();
    this.#deleteWhere((other) => DOWNLOAD_PATTERN.test(other) && other !== name);
    const file = Deno.openSync(this.#path(name), {
      read: true,
      write: true,
      create: true,
      mode: OWNER_ONLY,
    });
    const checksums = new BlockChecksums();
    this.#download = { snapshot, file, checksums, syncedBytes: 0 };
    // What a crash has left is checked with the rest, when the download is complete.
    checksums.addFile(file);
    return checksums.sizeBytes;
  }

  appendDownload(bytes: Uint8Array): void {
    const download = this.#download!;
    const { file, checksums } = download;
    for (let written = 0; written < bytes.length;) {
      written += file.writeSync(bytes.subarray(written));
    }
    checksums.add(bytes);
    if (checksums.sizeBytes - download.syncedBytes < SYNC_INTERVAL_BYTES) return;
    syncFileSync(file, this.#path(nameOf("download", download.snapshot)), "data");
    download.syncedBytes = checksums.sizeBytes;
  }

  finishDownload(): boolean {
    const { snapshot, file, checksums } = this.#download!;
    const name = nameOf("download", snapshot);
    syncFileSync(file, this.#path(name), "all");
    this.#closeDownload();
    const isIntact = checksums.matches(snapshot);
    if (isIntact) this.#verified.set(name, checksums);
    else this.#deleteWhere((other) => other === name);
    return isIntact;
  }

  publish(snapshot: SnapshotInfo, source: "download" | "program"): void {
    const oldName = source === "program" ? NEW_SNAPSHOT : nameOf("download", snapshot);
    renameFile(this.#path(oldName), this.pathOf(snapshot));
    this.#verified.set(nameOf("snapshot", snapshot), this.#verified.get(oldName)!);
    this.#verified.delete(oldName);
  }

  /** Also deletes a download that these snapshots have made useless. */
  keep(snapshots: readonly SnapshotInfo[]): void {
    const names = snapshots.map((snapshot) => nameOf("snapshot", snapshot));
    const latestIndex = Math.max(0, ...snapshots.map(({ index }) => index));
    if (this.#download !== null && this.#download.snapshot.index <= latestIndex) {
      this.#closeDownload();
    }
    this.#deleteWhere((name) => {
      const download = DOWNLOAD_PATTERN.exec(name);
      if (download !== null) return Number(download[1]) <= latestIndex;
      return PUBLISHED_PATTERN.test(name) && this.#verified.has(name) && !names.includes(name);
    });
  }

  /** Finishes the deletions that a crash has interrupted. */
  cleanUp(): void {
    this.#deleteWhere((name) => DELETED_PATTERN.test(name) || name === NEW_SNAPSHOT);
  }

  async close(): Promise<void> {
    this.#closeDownload();
    await Promise.all(this.#deletions);
  }

  #path(name: string): string {
    return join(this.#folder, name);
  }

  #openPublished(snapshot: SnapshotInfo): Deno.FsFile {
    try {
      return Deno.openSync(this.pathOf(snapshot));
    } catch (error) {
      if (!(error instanceof Deno.errors.NotFound)) throw error;
      throw new Damage(`${nameOf("snapshot", snapshot)} is missing`);
    }
  }

  #closeDownload(): void {
    this.#download?.file.close();
    this.#download = null;
  }

  /** Deleting a large file takes long, so it gets another name now, and goes in the background. */
  #deleteWhere(isObsolete: (name: string) => boolean): void {
    for (const { name } of [...Deno.readDirSync(this.#folder)]) {
      if (!isObsolete(name)) continue;
      const path = this.#path(`mpcomm-deleted-${crypto.randomUUID()}`);
      renameFile(this.#path(name), path);
      this.#verified.delete(name);
      const deletion = Deno.remove(path, { recursive: true })
        .catch(() => {}) // The next start tries again.
        .finally(() => this.#deletions.delete(deletion));
      this.#deletions.add(deletion);
    }
  }
}

function nameOf(kind: "snapshot" | "download", { index, checksum }: SnapshotInfo): string {
  const prefix = kind === "download" ? "mpcomm-download" : "snapshot";
  return `${prefix}-${index}-${checksum.toString(16).padStart(8, "0")}`;
}
