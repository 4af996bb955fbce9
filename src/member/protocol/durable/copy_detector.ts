/**
 * Recognizes a data directory that has been copied, or overwritten with a backup.
 *
 * The directory has a small file, the sentinel, whose name follows the count of commits. The database
 * records the sentinel's inode. A restore either replaces that inode, or leaves the sentinel ahead of
 * the database, since the backup has no file of that name. A rename follows its commit, so a power
 * cut can only leave the sentinel behind, and never makes an intact directory look like a copy.
 *
 * A backup from after the last surviving rename passes for the original if it overwrites the files.
 * Excluding that would take a rename and a second sync in every commit.
 */

import type { Millis } from "../../../base/process.ts";

/** Commits that only change the log rename the sentinel at most this often. */
export const SENTINEL_INTERVAL_MS: Millis = 100;

const SENTINEL_PATTERN = /^commit-(\d+)$/;

/** Tells a sentinel, or a copy of one, from a user's file. Earlier releases leave theirs empty. */
const SENTINEL_TEXT = "mpcomm member uses this file to detect copies of its directory.\n";

/** A data directory. A power cut may undo the changes to its names since the last `sync`. */
export interface SentinelFolder {
  listFiles(): string[];
  /** Whether anything has this name, even a link or a folder. */
  has(name: string): boolean;
  hasContent(name: string, text: string): boolean;
  /** Returns what tells a file from a copy of it; "" if it is missing. */
  identify(name: string): string;
  /** An existing file keeps its identity. */
  write(name: string, text: string): void;
  rename(from: string, to: string): void;
  remove(name: string): void;
  sync(): void;
}

export class CopyDetector {
  readonly #folder: SentinelFolder;
  #name: string;
  #advancedAt: Millis = -Infinity;

  readonly isCopy: boolean;
  /** What the database must record, once the folder is synced. */
  readonly identity: string;

  /** @param storedIdentity Null for a new database. */
  constructor(folder: SentinelFolder, storedIdentity: string | null, commitCount: number) {
    this.#folder = folder;
    const candidates = folder.listFiles().filter((name) => SENTINEL_PATTERN.test(name));
    const marked = candidates.filter((name) => folder.hasContent(name, SENTINEL_TEXT));
    const recorded = candidates.filter((name) => folder.identify(name) === storedIdentity);
    const unmarked = recorded.filter((name) => folder.hasContent(name, ""));
    // Beside a marked sentinel, an empty one may have been left over before a restore.
    const original = (marked.length > 0 ? marked : unmarked).find((name) =>
      recorded.includes(name) && Number(SENTINEL_PATTERN.exec(name)![1]) <= commitCount
    );
    for (const name of [...marked, ...unmarked]) if (name !== original) folder.remove(name);
    // A new sentinel may reuse the old one's inode, so it stays ahead until the next commit.
    this.#name = original ?? this.#freeName(commitCount + 1);
    if (original === undefined || marked.length === 0) folder.write(this.#name, SENTINEL_TEXT);
    this.isCopy = storedIdentity !== null && original === undefined;
    this.identity = folder.identify(this.#name);
  }

  /** Whether the commit that has just been synced must be followed by `advance`. */
  isAdvanceDue(hasStateChanged: boolean, now: Millis): boolean {
    return hasStateChanged || now - this.#advancedAt >= SENTINEL_INTERVAL_MS;
  }

  /** Marks all backups from before this commit as outdated. */
  advance(commitCount: number, now: Millis): void {
    const name = this.#freeName(commitCount);
    this.#folder.rename(this.#name, name);
    this.#name = name;
    // One sync outdates every backup of the stopped member for good.
    if (this.#advancedAt === -Infinity) this.#folder.sync();
    this.#advancedAt = now;
  }

  /** Adds leading zeros to the count while another file has the name. */
  #freeName(commitCount: number): string {
    for (let digits = String(commitCount);; digits = `0${digits}`) {
      const name = `commit-${digits}`;
      if (name === this.#name || !this.#folder.has(name)) return name;
    }
  }
}
