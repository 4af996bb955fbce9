/**
 * Disk space that a store holds back in a file of its own. Messages are accepted only while the reserve is
 * whole. When the disk is full, the store releases it, so that members can still come, go and catch up, and
 * messages can be deleted: in SQLite, even deleting needs space.
 *
 * @module
 */

import { statSync } from "node:fs";
import { fileReason } from "../../core/host/files.ts";
import { DISK_FULL } from "./sqlite_errors.ts";

/** What writes other than messages need: the WAL's index, a short WAL, and some thousand answers. */
export const RESERVE_BYTES = 256 * 1024;

/** The most that is held back. */
const RESERVE_BYTES_MAX = 16 * 1024 * 1024;

const CHUNK_BYTES = 65_536;

/** The errors that mean a lack of space. After any other, the store works without a reserve. */
const FULL_ERRNOS: ReadonlySet<unknown> = new Set(["ENOSPC", "EDQUOT"]);

/** The reserve of one store. */
export class Reserve {
  readonly #path: string;
  #isReleased = false;

  /** @param path The store's, without symbolic links. */
  constructor(path: string) {
    this.#path = `${path}-reserve`;
  }

  /** Grows to at least this size, as far as possible. Returns why there isn't enough space, or null. */
  grow(bytes: number): string | null {
    const wantedBytes = Math.min(bytes, RESERVE_BYTES_MAX, fileSizeLimit());
    try {
      let size = statSync(this.#path, { throwIfNoEntry: false })?.size ?? 0;
      if (size >= wantedBytes) return null;
      using file = Deno.openSync(this.#path, { append: true, create: true });
      while (size < wantedBytes) {
        // Zeros would take no space on a file system that compresses.
        const chunk = crypto.getRandomValues(new Uint8Array(CHUNK_BYTES));
        size += file.writeSync(chunk.subarray(0, fileSizeLimit() - size));
      }
      return null;
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (!FULL_ERRNOS.has(code)) return null;
      return code === "ENOSPC" ? DISK_FULL : fileReason(error);
    }
  }

  /** Gives back everything, until {@linkcode reclaim}. */
  release(): void {
    this.#isReleased = this.shrink(0) || this.#isReleased;
  }

  /** Takes back what is left of a released reserve, before another program takes it. */
  reclaim(): void {
    if (this.#isReleased) this.grow(RESERVE_BYTES);
    this.#isReleased = false;
  }

  /** Gives back all but this much. Returns whether there is a reserve. */
  shrink(bytes: number): boolean {
    try {
      if (Deno.statSync(this.#path).size > bytes) Deno.truncateSync(this.#path, bytes);
      return true;
    } catch {
      return false;
    }
  }
}

/** The limit as it was last read, and when. It can be changed from outside. */
let limit = { bytes: Infinity, readAt: -Infinity };

/** How large this process may make a file (`ulimit -f`), in bytes. Only Linux says. */
export function fileSizeLimit(): number {
  const now = performance.now();
  if (Deno.build.os !== "linux" || now - limit.readAt < 1000) return limit.bytes;
  try {
    const [, bytes] = /^Max file size +(\d+)/m.exec(Deno.readTextFileSync("/proc/self/limits")) ??
      [];
    limit = { bytes: Number(bytes ?? Infinity), readAt: now };
  } catch {
    limit = { bytes: limit.bytes, readAt: now };
  }
  return limit.bytes;
}
