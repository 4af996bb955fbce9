/** Returns a SQLite database's free pages to the file system. */

import type { DatabaseSync } from "node:sqlite";

/** Fewer free pages than this, 8 MiB, aren't worth returning. */
export const MIN_VACUUM_PAGES = 2048;

/** Dropping a free page takes microseconds, but a page in use must be copied into a free one. */
const PAGES_PER_CALL = 64;
const STEP_MS = 10;

/** Removes up to `pages` free pages, and counts them. The file shrinks at the next checkpoint. */
export function vacuumPages(db: DatabaseSync, pages: number): number {
  // The pragma yields a row after each page, and `exec` stops at the first row.
  return db.prepare(`PRAGMA incremental_vacuum(${pages})`).all().length;
}

/**
 * Like {@linkcode vacuumPages}, but stops early rather than stall the event loop. Returns how many
 * of the pages are left for another step.
 */
export function vacuumStep(db: DatabaseSync, pages: number): number {
  const deadline = performance.now() + STEP_MS;
  let left = pages;
  do {
    const count = Math.min(left, PAGES_PER_CALL);
    // The free pages may have been reused, or another program may have turned `auto_vacuum` off.
    if (vacuumPages(db, count) < count) return 0;
    left -= count;
  } while (left > 0 && performance.now() < deadline);
  return left;
}
