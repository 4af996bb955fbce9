/**
 * Disk space that a store reserves in a separate file. Messages are accepted only while the reserve
 * has its full size. When the disk is full, the store releases the reserve, so that members can
 * still join, leave and catch up, and messages can be deleted. In SQLite, even deleting needs
 * space.
 *
 * Querying the free space instead isn't enough: another program may take it a moment later.
 */

import { statSync } from "node:fs";
import { OWNER_ONLY } from "../../../os/file_modes.ts";
import { describeFileError } from "../../../os/files.ts";
import { findErrno } from "../../../os/transient_error.ts";
import { DISK_FULL_REASON } from "./sqlite_errors.ts";

/**
 * The space for writes other than messages: the WAL's index, a short WAL, and a few thousand
 * answers.
 */
export const RESERVE_BYTES = 256 * 1024;

const MAX_RESERVE_BYTES = 16 * 1024 * 1024;

const CHUNK_BYTES = 65_536;

/**
 * The errors that mean that the disk is full. After any other error, the store works without a
 * reserve.
 */
const DISK_FULL_ERRNOS: ReadonlySet<unknown> = new Set([
  "ENOSPC",
  Deno.build.os === "darwin" ? "os error 69" : "os error 122", // EDQUOT, for which Deno has no name.
]);

export class DiskReserve {
  readonly #path: string;
  #isReleased = false;

  /** @param path The store's path, without symbolic links. */
  constructor(path: string) {
    this.#path = `${path}-reserve`;
  }

  /**
   * Tries to grow the reserve to at least `bytes`. Returns the reason if there isn't enough space,
   * otherwise null.
   */
  grow(bytes: number): string | null {
    return this.#growTo(() => Math.min(bytes, MAX_RESERVE_BYTES));
  }

  /** Tests whether the disk and the quota have any space left, by growing the reserve a little. */
  canGrow(): boolean {
    return this.#growTo((size) => size + CHUNK_BYTES) === null;
  }

  #growTo(target: (size: number) => number): string | null {
    try {
      let size = statSync(this.#path, { throwIfNoEntry: false })?.size ?? 0;
      const targetBytes = Math.min(target(size), fileSizeLimit());
      if (size >= targetBytes) return null;
      using file = Deno.openSync(this.#path, { append: true, create: true, mode: OWNER_ONLY });
      while (size < targetBytes) {
        // Zeros would take no space on a file system that compresses.
        const chunk = crypto.getRandomValues(new Uint8Array(CHUNK_BYTES));
        size += file.writeSync(chunk.subarray(0, fileSizeLimit() - size));
      }
      return null;
    } catch (error) {
      const errno = findErrno(error as Error);
      if (!DISK_FULL_ERRNOS.has(errno)) return null;
      return errno === "ENOSPC" ? DISK_FULL_REASON : describeFileError(error);
    }
  }

  /** Releases the whole reserve until {@linkcode reclaim}. */
  release(): void {
    this.#isReleased = this.shrink(0) || this.#isReleased;
  }

  /** Grows a released reserve again, before another program takes the remaining space. */
  reclaim(): void {
    if (this.#isReleased) this.grow(RESERVE_BYTES);
    this.#isReleased = false;
  }

  /** Shrinks the reserve to `bytes`. Returns whether there is a reserve. */
  shrink(bytes: number): boolean {
    try {
      if (Deno.statSync(this.#path).size > bytes) Deno.truncateSync(this.#path, bytes);
      return true;
    } catch {
      return false;
    }
  }
}

/** The cached file size limit, and when it was read. Another process can change the limit. */
let cachedLimit = { bytes: Infinity, readAt: -Infinity };

/** Returns this process's file size limit (`ulimit -f`) in bytes. Only Linux reports it. */
export function fileSizeLimit(maxAgeMs: number = 1000): number {
  const now = performance.now();
  if (Deno.build.os !== "linux" || now - cachedLimit.readAt < maxAgeMs) return cachedLimit.bytes;
  try {
    const [, bytes] = /^Max file size +(\d+)/m.exec(Deno.readTextFileSync("/proc/self/limits")) ??
      [];
    cachedLimit = { bytes: Number(bytes ?? Infinity), readAt: now };
  } catch {
    cachedLimit = { bytes: cachedLimit.bytes, readAt: now };
  }
  return cachedLimit.bytes;
}
