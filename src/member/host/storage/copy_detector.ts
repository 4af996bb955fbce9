/**
 * Recognizes a data directory that has been copied, or overwritten with a backup.
 *
 * The directory has a small file, the sentinel, whose name follows the count of commits. The database
 * records the sentinel's inode. A restore either replaces that inode, or leaves the sentinel ahead of
 * the database, since the backup has no file of that name. A rename follows its commit, so a power
 * cut can only leave the sentinel behind, and never makes an intact directory look like a copy.
 */

import { lstatSync } from "node:fs";
import { basename, join } from "node:path";
import { renameFile, syncFolderSync, writeDurably } from "../../../os/durable_file.ts";

const SENTINEL_PATTERN = /^commit-(\d+)$/;

/** Tells a sentinel, or a copy of one, from a user's file. Earlier releases leave theirs empty. */
const SENTINEL_TEXT = "mpcomm member uses this file to detect copies of its directory.\n";

/**
 * Returns what tells a file from a copy of it; "" if it is missing. Device numbers change between
 * boots, so they aren't part of that.
 */
function identifyFile(path: string): string {
  try {
    const { ino, birthtime } = Deno.statSync(path);
    return `${ino}:${birthtime?.getTime() ?? ""}`;
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return "";
    throw error;
  }
}

function hasContent(path: string, text: string): boolean {
  return Deno.statSync(path).size === text.length && Deno.readTextFileSync(path) === text;
}

export class CopyDetector {
  readonly #folder: string;
  #path: string;
  #hasAdvanced = false;

  readonly isCopy: boolean;
  /** What the database must record, once the folder is synced. */
  readonly identity: string;

  /** @param storedIdentity Null for a new database. */
  constructor(folder: string, storedIdentity: string | null, commitCount: number) {
    this.#folder = folder;
    const candidates = [...Deno.readDirSync(folder)]
      .filter(({ name, isFile }) => isFile && SENTINEL_PATTERN.test(name))
      .map(({ name }) => join(folder, name));
    const marked = candidates.filter((path) => hasContent(path, SENTINEL_TEXT));
    const recorded = candidates.filter((path) => identifyFile(path) === storedIdentity);
    const unmarked = recorded.filter((path) => hasContent(path, ""));
    // Beside a marked sentinel, an empty one may have been left over before a restore.
    const original = (marked.length > 0 ? marked : unmarked).find((path) =>
      recorded.includes(path) && Number(SENTINEL_PATTERN.exec(basename(path))![1]) <= commitCount
    );
    for (const path of [...marked, ...unmarked]) if (path !== original) Deno.removeSync(path);
    // A new sentinel may reuse the old one's inode, so it stays ahead until the next commit.
    this.#path = original ?? this.#freePath(commitCount + 1);
    if (original === undefined || marked.length === 0) writeDurably(this.#path, SENTINEL_TEXT);
    this.isCopy = storedIdentity !== null && original === undefined;
    this.identity = identifyFile(this.#path);
  }

  /** Marks all backups from before this commit as outdated. */
  advance(commitCount: number): void {
    const path = this.#freePath(commitCount);
    renameFile(this.#path, path);
    this.#path = path;
    // One sync outdates every backup of the stopped member for good.
    if (!this.#hasAdvanced) syncFolderSync(this.#folder);
    this.#hasAdvanced = true;
  }

  /** Adds leading zeros to the count while another file has the name. */
  #freePath(commitCount: number): string {
    for (let digits = String(commitCount);; digits = `0${digits}`) {
      const path = join(this.#folder, `commit-${digits}`);
      if (path === this.#path || !lstatSync(path, { throwIfNoEntry: false })) return path;
    }
  }
}
