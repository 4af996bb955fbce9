/**
 * Writes and reads the file of `mpcomm member backup`. Its format is in
 * docs/reference/stored-data.md.
 */

import { Buffer } from "node:buffer";
import { existsSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { renameFile, syncFolder } from "../../../os/durable_file.ts";
import { syncFile } from "../../../os/file_sync.ts";
import { describeFileError, resolvePath } from "../../../os/files.ts";
import { PartialFile } from "../../../os/partial_file.ts";
import { readAt } from "../../../os/sqlite_wal.ts";
import { TransientError } from "../../../os/transient_error.ts";
import type { BackupHeader, BackupPart } from "../../protocol/durable/backup.ts";
import { positionAt } from "../../protocol/durable/roster.ts";
import { BackupDecoder, type BackupRecord, MAX_RECORD_BYTES } from "../../wire/backup_records.ts";
import { DATABASE_FILE } from "../storage/directory_contents.ts";
import { isMemberFile } from "../storage/offline_directory.ts";

const BACKUP_FORMAT = 1;

const FIRST_LINE = `mpcomm member backup ${BACKUP_FORMAT}\n`;
const FIRST_LINE_PATTERN = /^mpcomm member backup ([1-9]\d*)\n/;

/** A record is preceded by its length and its checksum. */
const CHECKSUM_OFFSET = 4;
const PREFIX_BYTES = 8;

/** One large sync would delay the syncs of a member on the same disk. */
const SYNC_INTERVAL_BYTES = 2 ** 20;

/** What a backup holds. The field names are those of the event `ok`. */
export interface BackupSummary {
  /** That of the last message; 0 if there is none. */
  readonly position: number;
  readonly snapshotBytes: number;
  /** The number of messages after the snapshot. */
  readonly messages: number;
}

export interface CopyOptions {
  readonly signal: AbortSignal;
  readonly onProgress: (step: "checked" | "copied", sizeBytes: number) => void;
}

/** A failure of a backup's file, with a one-line message that names it. */
export class BackupFileError extends Error {
  constructor(path: string, cause: unknown) {
    const isDamage = cause instanceof SyntaxError || cause instanceof TypeError;
    const reason = isDamage ? `the backup is damaged: ${cause.message}` : describeFileError(cause);
    super(`${path}: ${reason}`, { cause });
  }
}

export function summarizeBackup({ snapshot, lastIndex, recoveries }: BackupHeader): BackupSummary {
  return {
    position: positionAt(lastIndex, recoveries),
    snapshotBytes: snapshot?.sizeBytes ?? 0,
    messages: lastIndex - (snapshot?.index ?? 0),
  };
}

/** The destination changes only in `finish`. All methods throw {@linkcode BackupFileError}. */
export class BackupWriter implements Disposable {
  readonly #path: string;
  readonly #partial: PartialFile;
  #syncedBytes = 0;

  sizeBytes = 0;

  /** @param mayReplace Whether to replace a file that isn't a backup. */
  constructor(path: string, mayReplace: boolean) {
    this.#path = path;
    try {
      requireReplaceable(path, mayReplace);
      this.#partial = new PartialFile(path);
    } catch (error) {
      throw new BackupFileError(path, error);
    }
  }

  /** Starts the backup, and discards any earlier attempt. */
  start(): Promise<void> {
    return this.#attempt(async ({ file }) => {
      await file.truncate();
      await file.seek(0, Deno.SeekMode.Start);
      this.sizeBytes = this.#syncedBytes = 0;
      this.#write(Buffer.from(FIRST_LINE));
    });
  }

  append({ bytes, checksum }: BackupRecord): Promise<void> {
    return this.#attempt(async ({ file, path }) => {
      const prefix = Buffer.alloc(PREFIX_BYTES);
      prefix.writeUInt32BE(bytes.length);
      prefix.writeUInt32BE(checksum, CHECKSUM_OFFSET);
      this.#write(prefix);
      this.#write(bytes);
      if (this.sizeBytes - this.#syncedBytes < SYNC_INTERVAL_BYTES) return;
      await syncFile(file, path, "data");
      this.#syncedBytes = this.sizeBytes;
    });
  }

  finish(): Promise<void> {
    return this.#attempt(async (partial) => {
      await syncFile(partial.file, partial.path, "all");
      if (!partial.isAtPath) throw new TransientError("its temporary file was removed");
      renameFile(partial.path, partial.destination);
      await syncFolder(dirname(partial.destination));
    });
  }

  [Symbol.dispose](): void {
    this.#partial[Symbol.dispose]();
  }

  #write(bytes: Uint8Array): void {
    for (let written = 0; written < bytes.length;) {
      written += this.#partial.file.writeSync(bytes.subarray(written));
    }
    this.sizeBytes += bytes.length;
  }

  async #attempt(action: (partial: PartialFile) => Promise<void>): Promise<void> {
    try {
      await action(this.#partial);
    } catch (error) {
      throw new BackupFileError(this.#path, error);
    }
  }
}

/**
 * Yields the parts of a backup. Each is verified, and valid until the next one.
 *
 * @throws {BackupFileError} unless the file is exactly one intact backup.
 */
export async function* readBackup(
  path: string,
  onProgress: (sizeBytes: number) => void,
): AsyncGenerator<BackupPart> {
  try {
    using file = openRegularFile(path, { read: true });
    requireKnownFormat(file);
    const buffer = Buffer.alloc(MAX_RECORD_BYTES);
    let offset = FIRST_LINE.length;
    const nextRecord = () => {
      const record = readRecord(file, offset, buffer);
      offset += PREFIX_BYTES + record.bytes.length;
      return record;
    };
    const decoder = new BackupDecoder(nextRecord());
    yield { type: "header", header: decoder.header };
    while (!decoder.isComplete) {
      yield decoder.decode(nextRecord());
      onProgress(offset);
      await setImmediate(); // Lets signal handlers run.
    }
    if (file.statSync().size > offset) throw new SyntaxError("it has data after its end");
  } catch (error) {
    throw new BackupFileError(path, error);
  }
}

function readRecord(file: Deno.FsFile, offset: number, buffer: Uint8Array): BackupRecord {
  const prefix = Buffer.alloc(PREFIX_BYTES);
  if (!readAt(file, offset, prefix)) throw new SyntaxError("it is cut short");
  const length = prefix.readUInt32BE();
  if (length === 0 || length > buffer.length) throw new SyntaxError("a record has a wrong length");
  const bytes = buffer.subarray(0, length);
  if (!readAt(file, offset + PREFIX_BYTES, bytes)) throw new SyntaxError("it is cut short");
  return { bytes, checksum: prefix.readUInt32BE(CHECKSUM_OFFSET) };
}

/** Opening a pipe would block, and a restore reads its file twice. */
function openRegularFile(path: string, options: Deno.OpenOptions): Deno.FsFile {
  const { isFile, isDirectory } = Deno.statSync(path);
  if (!isFile) throw new Error(isDirectory ? "is a directory" : "isn't a regular file");
  return Deno.openSync(path, options);
}

/** Returns null if the file doesn't start like a backup. */
function readFormat(file: Deno.FsFile): number | null {
  const start = Buffer.alloc(2 * FIRST_LINE.length);
  readAt(file, 0, start);
  const match = FIRST_LINE_PATTERN.exec(start.toString("latin1"));
  return match && Number(match[1]);
}

function requireKnownFormat(file: Deno.FsFile): void {
  if (file.statSync().size === 0) throw new Error("is empty");
  const format = readFormat(file);
  if (format === null) {
    throw new Error("isn't from mpcomm member backup, or has been compressed or converted");
  }
  if (format > BACKUP_FORMAT) {
    throw new Error(
      `has format ${format}, and this version of mpcomm reads up to ${BACKUP_FORMAT}`,
    );
  }
}

function requireReplaceable(path: string, mayReplace: boolean): void {
  const realPath = resolvePath(path);
  if (isMemberFile(basename(realPath)) && existsSync(join(dirname(realPath), DATABASE_FILE))) {
    throw new Error("a member uses that name in its data directory");
  }
  if (!existsSync(path)) return;
  // A rename would bypass write protection.
  using file = openRegularFile(path, { read: true, write: true });
  if (mayReplace || file.statSync().size === 0 || readFormat(file) !== null) return;
  throw new Error("already exists and isn't a member's backup; --fresh replaces it");
}
