/**
 * The files of a socket run. For programs in `/course/ada/lab`, the temporary folder has:
 *
 * | path | content |
 * |---|---|
 * | `machines.txt`, `shared` | what the placeholders name |
 * | `original` | the mount point at which hosts see the file system read-only |
 * | `0`, `1`, ... | links to folders in `original` |
 * | `copy/course/ada/mpcomm-n0` | the working folder of host n0: a copy of `lab` |
 * | `copy/course/ada/*` and above | links into `original`, so that `../x/peer.py` works |
 */

import { rmSync } from "node:fs";
import { basename, dirname, join, relative } from "node:path";
import { describeFileError } from "../../../os/files.ts";
import { hasMountFlag } from "../../../os/mount_flags.ts";
import { tryToRead } from "../../../os/open_files.ts";
import { pause } from "../../../os/pause.ts";
import {
  formatMachines,
  type Instance,
  type RunPaths,
  type Scenario,
  type ScenarioFile,
} from "../../protocol/sockets/scenario.ts";
import { isListed, type Sandbox } from "../sandbox.ts";
import { CopyPlan, type CopyStep } from "./copy_plan.ts";

export class WorkingFolders implements RunPaths {
  readonly machines: string;
  readonly shared: string;
  readonly readOnlyRoot: string;
  /** The working folder of each host. */
  readonly paths: readonly string[];
  readonly #scenario: Scenario;
  readonly #source: string;
  readonly #copyRoot: string;
  readonly #shortcuts = new Map<string, string>();

  /** @param source The programs' folder. */
  constructor(temporaryFolder: string, source: string, scenario: Scenario) {
    const root = Deno.realPathSync(temporaryFolder);
    if (hasMountFlag(root, "noexec")) {
      throw new Error(
        `Programs can't run in ${dirname(root)}, which is mounted noexec: ` +
          "set TMPDIR to another folder",
      );
    }
    this.#scenario = scenario;
    this.#source = Deno.realPathSync(source);
    this.#copyRoot = join(root, "copy");
    this.machines = join(root, "machines.txt");
    this.shared = join(root, "shared");
    this.readOnlyRoot = join(root, "original");
    this.paths = scenario.hosts.map(({ folderOwner }) =>
      join(this.#copyRoot, dirname(this.#source), `mpcomm-${folderOwner}`)
    );
  }

  /** Creates all files, and returns notes on what couldn't be copied. */
  async create(
    instances: readonly Instance[],
    sandbox: Sandbox | null,
    stop: AbortSignal,
  ): Promise<readonly string[]> {
    const mayRead = (path: string): boolean => sandbox === null || isListed(sandbox, path);
    const plan = new CopyPlan({
      source: this.#source,
      args: instances.flatMap(({ command }) => command),
      logs: instances.flatMap(({ log }) => log?.kind === "file" ? [log.path] : []),
      isListed: mayRead,
    });
    try {
      Deno.writeTextFileSync(this.machines, formatMachines(this.#scenario));
      Deno.mkdirSync(this.shared);
      Deno.mkdirSync(this.readOnlyRoot);
      for (const folder of new Set(this.paths)) {
        if (stop.aborted) return [];
        for (const step of plan.steps) this.#apply(step, folder);
        await pause(0); // Serve signals and concurrent runs.
      }
      for (const { host, files } of instances) {
        for (const file of files) this.#write(file, this.paths[host]!, mayRead);
      }
      for (const path of plan.neighbours) this.#link(path, join(this.#copyRoot, path));
    } catch (cause) {
      const reason = describeFileError(cause);
      throw new Error(`Cannot make the hosts' working folders (TMPDIR): ${reason}`, { cause });
    }
    return plan.notes;
  }

  #apply(step: CopyStep, folder: string): void {
    const path = join(folder, step.path);
    switch (step.kind) {
      case "folder":
        return Deno.mkdirSync(path, { recursive: true });
      case "file":
        return this.#copy(join(this.#source, step.path), path, step.modifiedAt);
      case "link":
        return this.#link(join(this.#source, step.target), path);
      case "alias":
        return Deno.symlinkSync(join(folder, step.target), path);
    }
  }

  /** Replaces a file instead of writing to it, because it may be a link, or read-only. */
  #write(
    { path, text, appends }: ScenarioFile,
    folder: string,
    mayRead: (path: string) => boolean,
  ): void {
    const target = join(folder, path);
    const source = appends ? tryToRead(() => Deno.realPathSync(join(this.#source, path))) : null;
    const original = source && mayRead(source) ? tryToRead(() => Deno.readFileSync(source)) : null;
    Deno.mkdirSync(dirname(target), { recursive: true });
    rmSync(target, { force: true });
    Deno.writeFileSync(target, original ?? new Uint8Array());
    // The original's last line may be unterminated.
    Deno.writeTextFileSync(target, original === null ? text : `\n${text}`, { append: true });
  }

  #copy(original: string, path: string, modifiedAt: Date): void {
    try {
      Deno.copyFileSync(original, path);
      Deno.utimeSync(path, modifiedAt, modifiedAt); // For make, and Python's bytecode cache.
    } catch (error) {
      const { NotFound, PermissionDenied } = Deno.errors;
      if (!(error instanceof NotFound || error instanceof PermissionDenied)) throw error;
      this.#link(original, path); // A program that needs the file gets the same error.
    }
  }

  /**
   * Returns a short path to an original folder. On ext4, a link with a target of 60 bytes or more
   * takes a disk block, and removing thousands of those takes seconds.
   */
  #shortcutTo(folder: string): string {
    return this.#shortcuts.getOrInsertComputed(folder, () => {
      const path = join(dirname(this.#copyRoot), `${this.#shortcuts.size}`);
      Deno.symlinkSync(join(this.readOnlyRoot, folder), path);
      return path;
    });
  }

  /** Links to an original, unless the path is taken. */
  #link(original: string, path: string): void {
    const target = join(this.#shortcutTo(dirname(original)), basename(original));
    try {
      Deno.symlinkSync(relative(dirname(path), target), path);
    } catch (error) {
      if (!(error instanceof Deno.errors.AlreadyExists)) throw error;
    }
  }
}
