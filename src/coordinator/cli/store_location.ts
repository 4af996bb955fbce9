/** Finds a coordinator's store, and tells a first start from one whose store is missing. */

import { createHash } from "node:crypto";
import { existsSync, realpathSync, statSync } from "node:fs";
import { dirname, isAbsolute, join, resolve } from "node:path";
import { type Address, formatAddress } from "../../base/address.ts";
import { UsageError } from "../../cli/exit_codes.ts";
import { replaceDurably } from "../../os/durable_file.ts";
import { describeFileError } from "../../os/files.ts";
import { makeFolders } from "../../os/new_paths.ts";
import { shellQuote } from "../../os/shell_quote.ts";
import { STATE_FOLDER_REMEDY, stateFolder } from "../../os/state_folder.ts";
import { DEFAULT_STORE } from "./store_option.ts";

const RECORD_FORMAT = 1;

const FRESH_REMEDY = "or start a new group with --fresh";

/** Returns CONFIG, unless it names a file descriptor, as a shell's `<(...)` does. */
export function configFile(config: string | undefined): string | undefined {
  return /^\/(?:dev|proc\/[^/]+)\/(?:stdin|fd\/\d+)$/.test(config ?? "") ? undefined : config;
}

/**
 * Returns the path of the default store: beside CONFIG, unless only the working directory has one.
 *
 * @throws {UsageError} if both places have a store.
 */
export function findDefaultStore(config: string | undefined): string {
  if (config === undefined) return DEFAULT_STORE;
  if (realpathSync(dirname(config)) === realpathSync(".")) return DEFAULT_STORE;
  const besideConfig = join(dirname(config), DEFAULT_STORE);
  if (!hasStoreFiles(DEFAULT_STORE)) return besideConfig;
  if (!hasStoreFiles(besideConfig)) return DEFAULT_STORE;
  throw new UsageError(
    `both ${besideConfig} and ./${DEFAULT_STORE} are stores: choose one with --store`,
  );
}

function hasStoreFiles(path: string): boolean {
  return ["", "-wal", "-marker"].some((suffix) => existsSync(path + suffix));
}

/**
 * Where a command line found its store the last time. The record is in the user's state folder, so it
 * is there even if the store's volume isn't.
 */
export class StoreRecord {
  readonly #location: string;
  readonly #path: string | null;
  readonly #lastLocation: string | null;
  readonly #isPerFolder: boolean;

  /**
   * @param key The parts of the command line that identify the store in any working directory.
   * @param isPerFolder Whether the store's path depends on the working directory. A store that is
   * gone from another one was then probably in a temporary folder.
   */
  constructor(location: string, key: readonly unknown[] = [location], isPerFolder = false) {
    const folder = stateFolder();
    const hash = createHash("sha256").update(JSON.stringify(key)).digest("hex").slice(0, 32);
    this.#location = location;
    this.#isPerFolder = isPerFolder;
    this.#path = folder && join(folder, "coordinator", `${hash}.json`);
    this.#lastLocation = this.#path && readLocation(this.#path);
  }

  /**
   * @param option The value of `--store`, if it was given.
   */
  static forFile(
    path: string,
    option: string | undefined,
    config: string | undefined,
    listen: Address,
  ): StoreRecord {
    const coordinator = config === undefined ? formatAddress(listen) : resolve(config);
    const isAnonymous = config === undefined && listen.port === 0;
    if (isAnonymous || isAbsolute(option ?? "")) return new StoreRecord(resolve(path));
    const isPerFolder = config === undefined || option !== undefined;
    return new StoreRecord(resolve(path), [coordinator, option ?? DEFAULT_STORE], isPerFolder);
  }

  /** @throws {UsageError} if opening the file would start an empty store in place of another. */
  requireFile(): void {
    const [path, last] = [this.#location, this.#lastLocation];
    const stats = statSync(path, { throwIfNoEntry: false });
    if (stats?.isFile() && stats.size === 0) {
      throw new UsageError(
        `${path} is empty, as after a failed copy: copy it again, ${FRESH_REMEDY}`,
      );
    }
    if (stats !== undefined || last === null) return;
    if (!existsSync(last)) {
      if (this.#isPerFolder && last !== path) return;
      throw new UsageError(this.#describeMissing());
    }
    throw new UsageError(
      `${path} doesn't exist, and this coordinator last ran on another store: continue with ` +
        `--store ${shellQuote(last)}, ${FRESH_REMEDY}`,
    );
  }

  /**
   * Call this if the NATS servers don't have the store.
   *
   * @throws {Error} if they had it. That isn't a usage error, because a server may yet return.
   */
  requireFirstStart(): void {
    if (this.#lastLocation !== null) throw new Error(this.#describeMissing());
  }

  /** Durably records the location. Returns a warning if that fails, and otherwise null. */
  write(): string | null {
    if (this.#lastLocation === this.#location) return null;
    try {
      if (this.#path === null) throw new Error("neither XDG_STATE_HOME nor HOME is set");
      makeFolders(dirname(this.#path));
      const text = JSON.stringify({ format: RECORD_FORMAT, store: this.#location });
      replaceDurably(this.#path, `${text}\n`);
      return null;
    } catch (error) {
      return `can't record where the store is: ${describeFileError(error)}; a later start won't ` +
        `notice if it is missing. ${STATE_FOLDER_REMEDY}`;
    }
  }

  #describeMissing(): string {
    return `the store ${this.#lastLocation} is missing, although a coordinator has used it: mount ` +
      `its volume, restore a backup, ${FRESH_REMEDY}`;
  }
}

/** Returns null if there is no readable record. */
function readLocation(path: string): string | null {
  try {
    const { store } = JSON.parse(Deno.readTextFileSync(path));
    return typeof store === "string" ? store : null;
  } catch {
    return null;
  }
}
