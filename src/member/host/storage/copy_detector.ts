/**
 * Recognizes a data directory that has been copied, or overwritten with a backup.
 *
 * The directory has an empty file, the sentinel, whose name follows the count of commits. The database
 * records the sentinel's inode. A restore either replaces that inode, or leaves the sentinel ahead of
 * the database, since the backup has no file of that name. A rename follows its commit, so a power
 * cut can only leave the sentinel behind, and never makes an intact directory look like a copy.
 */

import { join } from "node:path";
import { renameFile, syncFolderSync } from "../../../os/durable_file.ts";

const SENTINEL_PATTERN = /^commit-(\d+)$/;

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
    const names = [...Deno.readDirSync(folder)].map(({ name }) => name)
      .filter((name) => SENTINEL_PATTERN.test(name));
    const original = names.find((name) =>
      Number(SENTINEL_PATTERN.exec(name)![1]) <= commitCount &&
      identifyFile(join(folder, name)) === storedIdentity
    );
    for (const name of names) if (name !== original) Deno.removeSync(join(folder, name));
    // A new sentinel may reuse the old one's inode, so it stays ahead until the next commit.
    this.#path = join(folder, original ?? `commit-${commitCount + 1}`);
    if (original === undefined) Deno.createSync(this.#path).close();
    this.isCopy = storedIdentity !== null && original === undefined;
    this.identity = identifyFile(this.#path);
  }

  /** Marks all backups from before this commit as outdated. */
  advance(commitCount: number): void {
    const path = join(this.#folder, `commit-${commitCount}`);
    renameFile(this.#path, path);
    this.#path = path;
    // One sync outdates every backup of the stopped member for good.
    if (!this.#hasAdvanced) syncFolderSync(this.#folder);
    this.#hasAdvanced = true;
  }
}
