/**
 * Chooses what each host gets of the programs' folder. That may be as large as a home folder, so it
 * is copied breadth-first within a budget, and the rest is linked.
 */

import { readdirSync } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import { briefJson } from "../../../base/json_text.ts";
import { formatInteger, plural } from "../../../base/plural.ts";
import { tryToRead } from "../../../os/open_files.ts";
import { matchesWildcard } from "./program_log.ts";

/** Paths are relative to the programs' folder. */
export type CopyStep =
  | { readonly kind: "folder"; readonly path: string }
  | { readonly kind: "file"; readonly path: string; readonly modifiedAt: Date }
  /** A `link` leads to an original, and an `alias` to another part of the copy. */
  | { readonly kind: "link" | "alias"; readonly path: string; readonly target: string };

export interface CopyRequest {
  /** An absolute path without symbolic links. */
  readonly source: string;
  /** The commands' arguments. Those that are paths are served first. */
  readonly args: readonly string[];
  /** The patterns of log files. Existing matches are stale, and are left out. */
  readonly logs: readonly string[];
  /** Whether the programs may know of a path. Its folder has no symbolic links. */
  readonly isListed?: (path: string) => boolean;
}

const MAX_COPIED_FILES = 1000;
const MAX_COPIED_BYTES = 32 * 2 ** 20;
/** The limit on the entries of all copied subfolders. One may use half of what is left. */
const MAX_NESTED_ENTRIES = 1000;
/** The limit on a folder that can't be linked as a whole, because each entry takes a link. */
const MAX_FOLDER_ENTRIES = 5000;

/** Large folders that programs only read. */
const LINKED_FOLDERS = /(?:^|\/)(?:\.git|\.?venv|node_modules)$/;

/** Their files have no true size, and reading one may block. */
const KERNEL_FOLDERS = ["/dev", "/proc", "/sys"];

export class CopyPlan {
  /** A folder precedes its entries. */
  readonly steps: CopyStep[] = [];
  /** The absolute paths of the entries of all folders above the source. */
  readonly neighbours: string[] = [];
  readonly notes: string[] = [];
  readonly #request: CopyRequest;
  /** The parts of the paths in arguments and logs. */
  readonly #mentionedNames: ReadonlySet<string>;
  readonly #queue: string[] = ["."];
  readonly #overBudget: string[] = [];
  readonly #unreadable: string[] = [];
  #filesLeft = MAX_COPIED_FILES;
  #bytesLeft = MAX_COPIED_BYTES;
  #entriesLeft = MAX_NESTED_ENTRIES;

  /** @throws {Error} if the source or a log's folder is unreadable, or has too many entries. */
  constructor(request: CopyRequest) {
    this.#request = request;
    this.#mentionedNames = new Set(
      [...request.args, ...request.logs].flatMap((text) => text.split(/[/=:]/)),
    );
    for (const folder of this.#queue) this.#addFolder(folder);
    this.#addNeighbours(request.source);
    if (this.#unreadable.length > 0) {
      this.notes.push(
        `The hosts lack ${plural(this.#unreadable.length, "file")} that can't be read or whose ` +
          `name isn't UTF-8, such as ${briefJson(this.#unreadable[0])}`,
      );
    }
    if (this.#overBudget.length === 0) return;
    this.notes.push(
      `The current folder is too large to copy for each host, so they share ` +
        `${plural(this.#overBudget.length, "file or folder", "files or folders")} read-only, ` +
        `such as ${briefJson(this.#overBudget[0])}`,
    );
  }

  /** Lists a folder, those entries first that are most likely needed. Null if it is unreadable. */
  #list(folder: string): string[] | null {
    const rank = (name: string): number => {
      if (this.#mentionedNames.has(name)) return 0;
      return name.startsWith(".") ? 2 : 1;
    };
    const { source, isListed = () => true } = this.#request;
    const names = tryToRead(() => {
      const path = Deno.realPathSync(resolve(source, folder));
      return readdirSync(path).filter((name) => isListed(join(path, name)));
    });
    return names?.sort().sort((a, b) => rank(a) - rank(b)) ?? null;
  }

  /** Lists a folder of which each host needs a copy. */
  #listRequired(folder: string): string[] {
    const names = this.#list(folder);
    if (names !== null && names.length <= MAX_FOLDER_ENTRIES) return names;
    const reason = names === null
      ? "it isn't a readable folder"
      : `it has more than ${formatInteger(MAX_FOLDER_ENTRIES)} entries`;
    throw new Error(
      `Cannot copy ${resolve(this.#request.source, folder)} for the hosts, because ${reason}: ` +
        "run mpcomm in a folder with only the programs",
    );
  }

  #addNeighbours(path: string): void {
    const parent = dirname(path);
    if (parent === path) return;
    const names = this.#list(parent) ?? [];
    if (names.length > MAX_FOLDER_ENTRIES) {
      this.notes.push(
        `Paths with ".." reach only ${formatInteger(MAX_FOLDER_ENTRIES)} of the ` +
          `${formatInteger(names.length)} entries of ${briefJson(parent)}`,
      );
    }
    this.neighbours.push(...names.slice(0, MAX_FOLDER_ENTRIES).map((name) => join(parent, name)));
    this.#addNeighbours(parent);
  }

  #addFolder(path: string): void {
    if (path === "." || this.#holdsLog(path)) {
      return this.#addEntries(path, this.#listRequired(path));
    }
    if (LINKED_FOLDERS.test(path)) return this.#link(path);
    if (KERNEL_FOLDERS.includes(join(this.#request.source, path))) return this.#link(path);
    if (--this.#entriesLeft < 0) return this.#linkOverBudget(path);
    const names = this.#list(path);
    if (names === null) return this.#link(path);
    if (names.length > this.#entriesLeft / 2) return this.#linkOverBudget(path);
    this.#entriesLeft -= names.length;
    this.#addEntries(path, names);
  }

  #addEntries(folder: string, names: readonly string[]): void {
    const { source, logs } = this.#request;
    this.steps.push({ kind: "folder", path: folder });
    for (const path of names.map((name) => join(folder, name))) {
      if (logs.some((pattern) => matchesWildcard(pattern, path))) continue;
      const info = tryToRead(() => Deno.lstatSync(join(source, path)));
      if (info?.isDirectory || this.#holdsLog(path)) this.#queue.push(path);
      else if (info?.isFile) this.#addFile(path, info);
      else if (info?.isSymlink) this.#addSymlink(path);
      else if (info === null) this.#unreadable.push(path);
      else this.#link(path);
    }
  }

  #addFile(path: string, { size, mtime }: Deno.FileInfo): void {
    if (this.#filesLeft === 0 || size > this.#bytesLeft / 2) return this.#linkOverBudget(path);
    this.#filesLeft--;
    this.#bytesLeft -= size;
    this.steps.push({ kind: "file", path, modifiedAt: mtime! });
  }

  #addSymlink(path: string): void {
    const { source } = this.#request;
    const realPath = tryToRead(() => Deno.realPathSync(join(source, path)));
    if (realPath === null) return; // A dangling link is as good as no file.
    const target = relative(source, realPath);
    this.steps.push({ kind: target.split("/")[0] === ".." ? "link" : "alias", path, target });
  }

  #holdsLog(path: string): boolean {
    return this.#request.logs.some((pattern) => pattern.startsWith(`${path}/`));
  }

  #linkOverBudget(path: string): void {
    this.#overBudget.push(path);
    this.#link(path);
  }

  #link(path: string): void {
    this.steps.push({ kind: "link", path, target: path });
  }
}
