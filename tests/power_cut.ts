/**
 * Models what a power cut would leave of a folder: each file's contents as of its last sync, and each
 * folder's names as of its last sync. POSIX promises no more.
 *
 * A test calls `assertDurable` wherever the code under test acknowledges something. The model checks
 * two more rules by itself, at each rename:
 *
 * - The renamed file is synced.
 * - If it replaces a file, all other files are durable, because they may be that file's only copies.
 *
 * The model compares contents, so it sees the writes of SQLite too, but not SQLite's own syncs. It
 * stands in for this process's syncs within the folder, so that tests don't wait for the disk.
 */

import assert from "node:assert/strict";
import type { Buffer } from "node:buffer";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { setImmediate } from "node:timers/promises";
import { testWith } from "./requirements.ts";
import { TemporaryFolder } from "./temporary_folder.ts";

/** A completed sync of a file. */
export interface FileSync {
  readonly name: string;
  readonly contents: Buffer;
  /** By how much the file had grown since its previous sync. */
  readonly newBytes: number;
  /** What else a power cut would have lost at that moment. */
  readonly atRisk: readonly string[];
}

/** Declares a test with an empty folder, and a model of its disk. */
export function powerCutTest(
  name: string,
  test: (folder: string, disk: PowerCutModel) => void | Promise<void>,
): void {
  testWith("POSIX files")(name, async () => {
    using folder = new TemporaryFolder();
    using disk = new PowerCutModel(`${folder}`);
    await test(`${folder}`, disk);
    assert.deepEqual(disk.violations, []);
  });
}

export class PowerCutModel implements Disposable {
  readonly #root: string;
  readonly #cleanup = new DisposableStack();
  /** By inode. */
  readonly #syncedContents = new Map<number, Buffer>();
  /** The inode of each name. Names are relative to the root. */
  readonly #syncedNames = new Map<string, number>();

  readonly fileSyncs: FileSync[] = [];
  /** Recorded rather than thrown, because the code under test may catch errors. */
  readonly violations: string[] = [];

  constructor(root: string) {
    this.#root = root;
    const { prototype } = Deno.FsFile;
    const { sync, syncData, syncSync, syncDataSync } = prototype;
    const { rename, renameSync } = Deno;
    this.#cleanup.defer(() => {
      Object.assign(prototype, { sync, syncData, syncSync, syncDataSync });
      Object.assign(Deno, { rename, renameSync });
    });
    const startSync = (file: Deno.FsFile) => this.#startSync(file);
    prototype.syncSync = prototype.syncDataSync = function () {
      const complete = startSync(this);
      if (complete === null) syncSync.call(this);
      else complete();
    };
    prototype.sync = prototype.syncData = async function () {
      const complete = startSync(this);
      if (complete === null) return await sync.call(this);
      await setImmediate(); // Exposes a caller that doesn't wait.
      complete();
    };
    Deno.renameSync = (from, to) => {
      this.#checkRename(`${from}`, `${to}`);
      renameSync(from, to);
    };
    Deno.rename = (from, to) => {
      this.#checkRename(`${from}`, `${to}`);
      return rename(from, to);
    };
  }

  /** Describes all that a power cut could undo now. */
  get atRisk(): string[] {
    const names = this.#names();
    const findings: string[] = [];
    for (const [name, inode] of names) {
      if (this.#syncedNames.get(name) !== inode) findings.push(`the name ${name}`);
      if (!this.#hasSyncedContents(name)) findings.push(`the contents of ${name}`);
    }
    for (const name of this.#syncedNames.keys()) {
      if (!names.has(name)) findings.push(`the removal of ${name}`);
    }
    return findings;
  }

  /** Asserts that a power cut would undo nothing now, except what matches `mayBeLost`. */
  assertDurable(mayBeLost?: RegExp): void {
    assert.deepEqual(this.atRisk.filter((finding) => !mayBeLost?.test(finding)), []);
  }

  /** Makes everything durable, as the kernel does in the end. */
  writeBack(): void {
    this.#syncedNames.clear();
    for (const [name, inode] of this.#names()) {
      const path = join(this.#root, name);
      this.#syncedNames.set(name, inode);
      if (Deno.lstatSync(path).isFile) this.#syncedContents.set(inode, readFileSync(path));
    }
  }

  [Symbol.dispose](): void {
    this.#cleanup.dispose();
  }

  /**
   * A sync covers what was written before its start, and takes effect when the returned function is
   * called. Returns null for a file outside the root.
   */
  #startSync(file: Deno.FsFile): (() => void) | null {
    const { ino, isDirectory } = file.statSync();
    const names = this.#names();
    const name = ino === statSync(this.#root).ino
      ? "."
      : names.keys().find((name) => names.get(name) === ino);
    if (name === undefined) return null;
    if (isDirectory) return () => this.#completeFolderSync(name, names);
    const contents = readFileSync(join(this.#root, name));
    return () => {
      const newBytes = contents.length - (this.#syncedContents.get(ino!)?.length ?? 0);
      this.#syncedContents.set(ino!, contents);
      this.fileSyncs.push({ name, contents, newBytes, atRisk: this.atRisk });
    };
  }

  #completeFolderSync(folder: string, names: ReadonlyMap<string, number>): void {
    for (const name of this.#syncedNames.keys()) {
      if (dirname(name) === folder) this.#syncedNames.delete(name);
    }
    for (const [name, inode] of names) {
      if (dirname(name) === folder) this.#syncedNames.set(name, inode);
    }
  }

  #checkRename(from: string, to: string): void {
    const names = this.#names();
    const source = this.#nameOf(from);
    if (!names.has(source)) return; // It is outside the root.
    const target = this.#nameOf(to);
    if (!this.#hasSyncedContents(source)) this.violations.push(`${source} was renamed unsynced`);
    if (!names.has(target) || source === target) return;
    for (const finding of this.atRisk) {
      const isHarmless = finding.startsWith("the removal") ||
        [source, target].some((name) => finding.endsWith(` ${name}`));
      if (!isHarmless) this.violations.push(`${target} was replaced before ${finding} was synced`);
    }
  }

  #hasSyncedContents(name: string): boolean {
    const path = join(this.#root, name);
    const stats = statSync(path, { throwIfNoEntry: false });
    if (!stats?.isFile()) return true;
    return this.#syncedContents.get(stats.ino)?.equals(readFileSync(path)) ?? stats.size === 0;
  }

  /** The root may be behind a symbolic link, as on macOS. */
  #nameOf(path: string): string {
    const folder = relative(Deno.realPathSync(this.#root), Deno.realPathSync(dirname(path)));
    return join(folder, relative(dirname(path), path));
  }

  #names(): Map<string, number> {
    // On a local disk, an owner file means nothing after a power cut.
    const names = readdirSync(this.#root, { recursive: true, encoding: "utf8" }).sort()
      .filter((name) => !name.endsWith("-owner"));
    return new Map(names.map((name) => [name, Deno.lstatSync(join(this.#root, name)).ino!]));
  }
}
