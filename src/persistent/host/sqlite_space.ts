/**
 * Admission control for a store's file: a message is accepted only if the disk will have room for it, in the
 * write-ahead log (WAL) and then in the main file, and the reserve for other writes stays whole.
 *
 * @module
 */

import type { DatabaseSync } from "node:sqlite";
import { fileSizeLimit, type Reserve, RESERVE_BYTES } from "./sqlite_reserve.ts";
import { pragma } from "./sqlite_schema.ts";

/** Space for messages is set aside in steps between these sizes. */
const ADMITTED_BYTES = 64 * 1024;
const ADMITTED_BYTES_MAX = 1024 * 1024;

/** When space is short, the main file shrinks in steps that fit into the reserve, and by up to 4 MiB at a
 * time. */
const SHRINK_PAGES = 16;
const SHRINK_STEPS = 64;

/** For this long after a refusal, messages need the room that the refused one's whole batch needed. So those
 * that were pipelined behind it don't overtake it. */
const REFUSAL_MS = 200;

/** What is needed of the store's file. */
export interface SpaceUser {
  readonly db: DatabaseSync;
  /** The size of the main file; null if the store takes no disk space. */
  mainBytes(): number | null;
  /** Whether a checkpoint would gain nothing. */
  isCheckpointed(): boolean;
  emptyWal(): void;
  /** Runs a transaction of its own. */
  commit(write: () => void): void;
}

/** A message that found no room. */
interface Refusal {
  readonly reason: string;
  /** Smaller messages may still fit. */
  readonly bytes: number;
  /** The room that it and its batch needed. */
  readonly wantedBytes: number;
  readonly at: number;
}

/** The disk space of one store. */
export class StoreSpace {
  readonly #path: string;
  readonly #reserve: Reserve;
  readonly #file: SpaceUser;
  /** The bytes of messages that may still be admitted without a look, and those in the open batch. */
  #roomBytes = 0;
  #batchBytes = 0;
  /** How much was last set aside. */
  #stepBytes = 0;
  /** Null once there is room again. */
  #refusal: Refusal | null = null;
  #isShort = false;

  constructor(path: string, reserve: Reserve, file: SpaceUser) {
    this.#path = path;
    this.#reserve = reserve;
    this.#file = file;
  }

  /** Whether transactions and the WAL should be small. */
  get isShort(): boolean {
    return this.#isShort;
  }

  /** Why messages are refused; null if they aren't. */
  get refusal(): string | null {
    return this.#refusal?.reason ?? null;
  }

  /** Sets space aside for a message in the open batch. Returns why there is none, or null. */
  admit(bytes: number): string | null {
    if (bytes > this.#roomBytes) {
      const reason = this.#findRoom(bytes);
      if (reason !== null) return reason;
    }
    this.#roomBytes -= bytes;
    this.#batchBytes += bytes;
    return null;
  }

  /** The open batch was committed, or has failed. */
  endBatch(): void {
    this.#batchBytes = 0;
    this.reclaim();
  }

  /** Releases the reserve and empties the WAL, for a write that has found no space. */
  free(): void {
    this.#isShort = true;
    this.#roomBytes = 0;
    this.#reserve.release();
    this.#file.emptyWal();
  }

  /** Takes back what that write has left of the reserve. */
  reclaim(): void {
    this.#reserve.reclaim();
  }

  /** Finds out whether a full store has room again. Call it about every second. */
  maintain(): void {
    if (this.#refusal !== null && isRecent(this.#refusal)) return;
    if (this.#isShort) this.#setAside(ADMITTED_BYTES);
    else this.#reserve.grow(RESERVE_BYTES);
    this.#roomBytes = this.#stepBytes = 0;
  }

  /** Keeps only what the next start needs, and makes room for the last checkpoint. */
  beforeClosing(): void {
    this.#reserve.shrink(RESERVE_BYTES);
    if (this.#isShort) this.#reserve.release();
  }

  #findRoom(bytes: number): string | null {
    if (this.#file.mainBytes() === null) return null;
    const refusal = this.#refusal;
    const isBehind = refusal !== null && bytes >= refusal.bytes && isRecent(refusal);
    const wantedBytes = Math.max(bytes, isBehind ? refusal.wantedBytes : ADMITTED_BYTES);
    let reason: string | null;
    try {
      reason = this.#setAsideMore(bytes) ? null : this.#setAside(wantedBytes);
    } catch {
      return null; // The file can't be read, which the commit reports.
    }
    if (reason === null || isBehind) return reason;
    this.#refusal = {
      reason,
      bytes: bytes > ADMITTED_BYTES ? bytes : 0,
      wantedBytes: wantedBytes + this.#batchBytes,
      at: performance.now(),
    };
    return reason;
  }

  /** Under load, sets aside twice as much as last time, if that is easy. */
  #setAsideMore(bytes: number): boolean {
    const stepBytes = Math.min(2 * this.#stepBytes, ADMITTED_BYTES_MAX);
    if (this.#isShort || bytes > stepBytes || this.#growReserve(stepBytes) !== null) {
      return false;
    }
    this.#roomBytes = this.#stepBytes = stepBytes;
    return true;
  }

  /** Makes room for this many more bytes of messages. Returns why it can't, or null. */
  #setAside(bytes: number): string | null {
    let reason = this.#growReserve(bytes);
    // A store that stays full doesn't release its reserve again and again.
    if (reason !== null && (!this.#isShort || !this.#file.isCheckpointed())) {
      this.free();
      reason = this.#growReserve(bytes);
    }
    for (let step = 0; reason !== null && step < SHRINK_STEPS && this.#shrink(); step++) {
      reason = this.#growReserve(bytes);
    }
    this.#isShort = reason !== null;
    this.#roomBytes = this.#stepBytes = reason === null ? bytes : 0;
    if (reason === null) this.#refusal = null;
    else this.#reserve.shrink(RESERVE_BYTES);
    this.#reserve.reclaim();
    return reason && `${this.#path}: ${reason}`;
  }

  /** The reserve must cover the batch in the WAL, and what the next checkpoint adds to the main file.
   * Returns why it can't, or null. */
  #growReserve(bytes: number): string | null {
    const batchBytes = this.#batchBytes + bytes;
    const { db } = this.#file;
    const pageBytes = pragma(db, "page_size");
    const freeBytes = pragma(db, "freelist_count") * pageBytes;
    const usedBytes = pragma(db, "page_count") * pageBytes;
    const limitBytes = fileSizeLimit();
    const spareBytes = Math.min(RESERVE_BYTES, limitBytes / 4);
    if (usedBytes - freeBytes + batchBytes + spareBytes > limitBytes) return limitReached();
    const laterBytes = usedBytes + Math.max(0, batchBytes - freeBytes);
    const growthBytes = Math.max(0, laterBytes - this.#file.mainBytes()!);
    return this.#reserve.grow(RESERVE_BYTES + batchBytes + growthBytes);
  }

  /** Gives some free pages back to the file system. Returns whether there were any. */
  #shrink(): boolean {
    const free = pragma(this.#file.db, "freelist_count");
    if (free === 0) return false;
    this.#reserve.release();
    try {
      this.#file.commit(() => this.#file.db.exec(`PRAGMA incremental_vacuum(${SHRINK_PAGES})`));
    } catch {
      return false; // The caller reports the lack of space.
    }
    this.free();
    return pragma(this.#file.db, "freelist_count") < free;
  }
}

function isRecent({ at }: Refusal): boolean {
  return performance.now() - at < REFUSAL_MS;
}

/** The reason for a write beyond the file size limit. */
export function limitReached(): string {
  return `the file size limit of ${fileSizeLimit()} bytes is reached`;
}
