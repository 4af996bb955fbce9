/**
 * Admission control for a store's file. A message is accepted only if the disk will have space for
 * it, first in the write-ahead log (WAL) and then in the main file, without touching the reserve
 * for other writes.
 */

import type { DatabaseSync } from "node:sqlite";
import { vacuumPages } from "../../../os/sqlite_vacuum.ts";
import { type DiskReserve, fileSizeLimit, RESERVE_BYTES } from "./sqlite_reserve.ts";
import { databaseBytes, readPragma } from "./sqlite_schema.ts";

/** Space for messages is reserved in steps between these sizes. */
const MIN_STEP_BYTES = 64 * 1024;
const MAX_STEP_BYTES = 1024 * 1024;

/**
 * When space is low, the main file shrinks in steps that fit into the reserve, by up to 4 MiB per
 * attempt.
 */
const PAGES_PER_SHRINK = 16;
const MAX_SHRINK_STEPS = 64;

/**
 * For this long after a message is refused, another message is admitted only if the refused
 * message's whole batch would fit. This keeps pipelined messages from overtaking the refused one.
 */
const REFUSAL_HOLD_MS = 200;

/** The operations on the store's file that admission control needs. */
export interface DiskSpaceFile {
  readonly db: DatabaseSync;
  /** The size of the main file, or null for an in-memory store. */
  mainBytes(): number | null;
  /** Whether the WAL is already checkpointed, so that another checkpoint would free no space. */
  isCheckpointed(): boolean;
  emptyWal(): void;
  /** Runs `write` in a separate transaction, and commits it. */
  commit(write: () => void): void;
}

/** A message that didn't fit. */
interface Refusal {
  readonly reason: string;
  /** The refused message's size. Smaller messages may still fit. */
  readonly bytes: number;
  /** The space that the message and its batch needed. */
  readonly requiredBytes: number;
  readonly at: number;
}

export class DiskSpace {
  readonly #path: string;
  readonly #reserve: DiskReserve;
  readonly #file: DiskSpaceFile;
  /**
   * The bytes of messages that can still be admitted without checking the disk, and the bytes
   * already admitted to the open batch.
   */
  #availableBytes = 0;
  #batchBytes = 0;
  /** The size of the last reservation step. */
  #stepBytes = 0;
  /** The latest refusal, or null once there is space again. */
  #refusal: Refusal | null = null;
  #isLowOnSpace = false;

  constructor(path: string, reserve: DiskReserve, file: DiskSpaceFile) {
    this.#path = path;
    this.#reserve = reserve;
    this.#file = file;
  }

  /** Whether disk space is low, so that transactions and the WAL should stay small. */
  get isLowOnSpace(): boolean {
    return this.#isLowOnSpace;
  }

  /** Why messages are refused, or null if they are accepted. */
  get refusal(): string | null {
    return this.#refusal?.reason ?? null;
  }

  /**
   * Reserves space for a message in the open batch. Returns the reason if it doesn't fit, otherwise
   * null.
   */
  admit(bytes: number): string | null {
    if (bytes > this.#availableBytes) {
      const reason = this.#findSpace(bytes);
      if (reason !== null) return reason;
    }
    this.#availableBytes -= bytes;
    this.#batchBytes += bytes;
    return null;
  }

  /** Called after the open batch has committed or failed. */
  endBatch(): void {
    this.#batchBytes = 0;
    this.reclaim();
  }

  /** Releases the reserve and empties the WAL, for a write that ran out of space. */
  freeUpSpace(): void {
    this.#isLowOnSpace = true;
    this.#availableBytes = 0;
    this.#reserve.release();
    this.#file.emptyWal();
  }

  /** Whether a full disk, a quota or the file size limit may keep the main file from growing. */
  isExhausted(): boolean {
    return databaseBytes(this.#file.db) > fileSizeLimit(0) || !this.#reserve.canGrow();
  }

  /** Grows the reserve again if it was released. */
  reclaim(): void {
    this.#reserve.reclaim();
  }

  /** Checks whether a full store has space again. Call it about once per second. */
  maintain(): void {
    if (this.#refusal !== null && isRecent(this.#refusal)) return;
    if (this.#isLowOnSpace) this.#allocate(MIN_STEP_BYTES);
    else this.#reserve.grow(RESERVE_BYTES);
    this.#availableBytes = this.#stepBytes = 0;
  }

  /** Shrinks the reserve to what the next start needs, and frees space for the final checkpoint. */
  prepareToClose(): void {
    this.#reserve.shrink(RESERVE_BYTES);
    if (this.#isLowOnSpace) this.#reserve.release();
  }

  #findSpace(bytes: number): string | null {
    if (this.#file.mainBytes() === null) return null;
    const refusal = this.#refusal;
    const followsRefusal = refusal !== null && bytes >= refusal.bytes && isRecent(refusal);
    const requiredBytes = Math.max(bytes, followsRefusal ? refusal.requiredBytes : MIN_STEP_BYTES);
    let reason: string | null;
    try {
      reason = this.#tryDoubleAllocation(bytes) ? null : this.#allocate(requiredBytes);
    } catch {
      return null; // The file can't be read. The commit will report that error.
    }
    if (reason === null || followsRefusal) return reason;
    this.#refusal = {
      reason,
      bytes: bytes > MIN_STEP_BYTES ? bytes : 0,
      requiredBytes: requiredBytes + this.#batchBytes,
      at: performance.now(),
    };
    return reason;
  }

  /**
   * Under load, tries to reserve twice as much as last time without freeing anything. Returns
   * whether it succeeded.
   */
  #tryDoubleAllocation(bytes: number): boolean {
    const stepBytes = Math.min(2 * this.#stepBytes, MAX_STEP_BYTES);
    if (this.#isLowOnSpace || bytes > stepBytes || this.#growReserve(stepBytes) !== null) {
      return false;
    }
    this.#availableBytes = this.#stepBytes = stepBytes;
    return true;
  }

  /**
   * Reserves space for another `bytes` of messages. Returns the reason if it can't, otherwise null.
   */
  #allocate(bytes: number): string | null {
    let reason = this.#growReserve(bytes);
    // A store that stays full shouldn't release its reserve over and over.
    if (reason !== null && (!this.#isLowOnSpace || !this.#file.isCheckpointed())) {
      this.freeUpSpace();
      reason = this.#growReserve(bytes);
    }
    for (
      let step = 0;
      reason !== null && step < MAX_SHRINK_STEPS && this.#shrinkMainFile();
      step++
    ) {
      reason = this.#growReserve(bytes);
    }
    this.#isLowOnSpace = reason !== null;
    this.#availableBytes = this.#stepBytes = reason === null ? bytes : 0;
    if (reason === null) this.#refusal = null;
    else this.#reserve.shrink(RESERVE_BYTES);
    this.#reserve.reclaim();
    return reason && `${this.#path}: ${reason}`;
  }

  /**
   * Grows the reserve to cover the batch's size in the WAL, plus the growth of the main file at the
   * next checkpoint. Returns the reason if it can't, otherwise null.
   */
  #growReserve(bytes: number): string | null {
    const batchBytes = this.#batchBytes + bytes;
    const { db } = this.#file;
    const pageBytes = readPragma(db, "page_size");
    const freeBytes = readPragma(db, "freelist_count") * pageBytes;
    const usedBytes = readPragma(db, "page_count") * pageBytes;
    const limitBytes = fileSizeLimit(0);
    const spareBytes = Math.min(RESERVE_BYTES, limitBytes / 4);
    if (usedBytes - freeBytes + batchBytes + spareBytes > limitBytes) return describeSizeLimit();
    const usedBytesAfterBatch = usedBytes + Math.max(0, batchBytes - freeBytes);
    const growthBytes = Math.max(0, usedBytesAfterBatch - this.#file.mainBytes()!);
    return this.#reserve.grow(RESERVE_BYTES + batchBytes + growthBytes);
  }

  /** Gives some free pages back to the file system. Returns whether the file shrank. */
  #shrinkMainFile(): boolean {
    const freePages = readPragma(this.#file.db, "freelist_count");
    if (freePages === 0) return false;
    this.#reserve.release();
    try {
      this.#file.commit(() => vacuumPages(this.#file.db, PAGES_PER_SHRINK));
    } catch {
      return false; // The caller reports the lack of space.
    }
    this.freeUpSpace();
    return readPragma(this.#file.db, "freelist_count") < freePages;
  }
}

function isRecent({ at }: Refusal): boolean {
  return performance.now() - at < REFUSAL_HOLD_MS;
}

/** Returns the error reason for a write that would exceed the file size limit. */
export function describeSizeLimit(): string {
  return `the file size limit of ${fileSizeLimit()} bytes is reached`;
}
