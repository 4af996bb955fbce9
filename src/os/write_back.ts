/**
 * Writes a large file's cached pages to the disk in small steps. A single fsync would queue them all at
 * once, and every other sync on that disk would wait behind them.
 */

import { open } from "node:fs/promises";
import { libc } from "./libc.ts";

const STEP_BYTES = 2 ** 20;

/** SYNC_FILE_RANGE_WAIT_BEFORE, _WRITE and _WAIT_AFTER; see sync_file_range(2). */
const WRITE_AND_WAIT = 1 | 2 | 4;

/**
 * Only shortens a later fsync, and does nothing outside Linux. The descriptor for that fsync must be
 * open already: Linux reports a failed write to every open file, but not to one opened afterwards.
 */
export async function writeBackGradually(path: string, sizeBytes: number): Promise<void> {
  if (Deno.build.os !== "linux" || sizeBytes <= STEP_BYTES) return;
  const syncFileRange = libc("sync_file_range");
  await using file = await open(path);
  for (let offset = 0; offset < sizeBytes; offset += STEP_BYTES) {
    const result = await syncFileRange(file.fd, BigInt(offset), BigInt(STEP_BYTES), WRITE_AND_WAIT);
    if (result !== 0) return; // The fsync does the rest, or reports the error.
  }
}
