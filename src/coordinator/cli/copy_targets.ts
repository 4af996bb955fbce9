/**
 * Opens the destination of a backup, restore or migration, and refuses to replace anything that
 * must be kept.
 */

import { realpathSync, rmSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { inputError, UsageError } from "../../cli/exit_codes.ts";
import { writeStoreFile } from "../host/copy/file_target.ts";
import { ReplacedFile } from "../host/copy/replaced_file.ts";
import {
  type CopyOptions,
  type CopyResult,
  lostUpTo,
  type StoreHead,
  type StoreSource,
} from "../host/copy/store_copy.ts";
import { ReplicatedStore } from "../host/copy/stream_source.ts";
import { writeReplicatedStore } from "../host/copy/stream_target.ts";
import { JetStream } from "../host/replication/jet_stream.ts";
import type { NatsLocation } from "../host/replication/nats_connection.ts";
import { fileIdentity } from "../host/sqlite/sqlite_inspect.ts";
import { IN_MEMORY } from "../host/sqlite/sqlite_schema.ts";
import { type CopySource, refuseIfInUse } from "./copy_sources.ts";
import { toServerError, withServerErrors } from "./open_replica.ts";
import { formatNatsUrl, parseNatsUrl } from "./store_option.ts";

export interface CopyTarget extends AsyncDisposable {
  /** The path, or the URL without credentials. */
  readonly name: string;
  /** Whether a copy has started replacing the target and hasn't finished. */
  readonly isIncomplete: boolean;
  /**
   * Returns the highest sequence number that is known to be lost if `state` replaces the target.
   */
  lostUpTo(state: StoreHead): number;
  write(source: StoreSource, options: CopyOptions): Promise<CopyResult>;
  /** Removes as much of an unfinished copy as possible, synchronously. */
  abandon(): void;
  /** Converts a write failure into the error to report. */
  wrapError(error: Error): Error;
}

export interface TargetOptions {
  readonly source: CopySource;
  /** Whether an existing store may be replaced. */
  readonly mayReplace: boolean;
  readonly signal: AbortSignal;
}

const STORE_SUFFIXES = [
  "",
  "-wal",
  "-shm",
  "-journal",
  "-marker",
  "-reserve",
  "-lock",
  "-owner",
  "-owner.new",
];

/** Opens the destination store that an option names. */
export async function openTarget(
  option: string,
  pathOrUrl: string,
  options: TargetOptions,
): Promise<CopyTarget> {
  const location = parseNatsUrl(option, pathOrUrl);
  if (location !== null) {
    return await withServerErrors(
      option,
      location,
      () => openReplicated(option, location, options),
    );
  }
  return openFile(option, pathOrUrl, options.source, false, (existingFile) => {
    existingFile.requireStore();
    if (!options.mayReplace) throw storeExistsError(pathOrUrl);
  });
}

export function openBackupTarget(
  path: string,
  source: CopySource,
  mayReplace: boolean,
): CopyTarget {
  return openFile(undefined, path, source, true, (existingFile) => {
    if (existingFile.isBackup || mayReplace) return;
    throw new Error(`${path} already exists and isn't a backup; --fresh replaces it`);
  });
}

/** @param checkReplaceable Throws if the existing file must not be replaced. */
function openFile(
  option: string | undefined,
  path: string,
  source: CopySource,
  isBackup: boolean,
  checkReplaceable: (replaced: ReplacedFile) => void,
): CopyTarget {
  const wrapError = (error: Error) => inputError(error, option);
  using resources = new DisposableStack();
  let existingFile: ReplacedFile;
  try {
    if (path === IN_MEMORY) throw new Error("a copy in memory would be lost immediately");
    if (source.path !== null && isStoreFile(source.path, path)) {
      throw new Error(`${path} is part of the store being copied`);
    }
    existingFile = resources.use(new ReplacedFile(path));
    if (existingFile.hasContents) checkReplaceable(existingFile);
  } catch (error) {
    throw wrapError(error as Error);
  }
  resources.move();
  let discardCopy = () => {};
  return {
    name: path,
    isIncomplete: false,
    lostUpTo: (state) => existingFile.lostUpTo(state),
    async write(read, options) {
      const copy = await writeStoreFile(path, read, {
        ...options,
        isBackup,
        beforeChange: () => existingFile.release(),
        onTempFile: (discardTempFile) => discardCopy = discardTempFile,
      });
      // The new store's history now records the loss that the marker file showed.
      if (!isBackup) rmSync(`${realpathSync(path)}-marker`, { force: true });
      return copy;
    },
    abandon: () => discardCopy(),
    wrapError,
    [Symbol.asyncDispose]: () => Promise.resolve(existingFile[Symbol.dispose]()),
  };
}

/** Whether `path` is one of the store's files, or a name reserved for one. */
function isStoreFile(storePath: string, path: string): boolean {
  const realStorePath = realpathSync(storePath);
  const hasFolder = fileIdentity(dirname(path)) !== null;
  const realPath = hasFolder ? join(realpathSync(dirname(path)), basename(path)) : null;
  const identity = fileIdentity(path);
  return STORE_SUFFIXES.map((suffix) => realStorePath + suffix)
    .some((storeFilePath) =>
      storeFilePath === realPath || (identity !== null && fileIdentity(storeFilePath) === identity)
    );
}

async function openReplicated(
  option: string,
  location: NatsLocation,
  { mayReplace, signal }: TargetOptions,
): Promise<CopyTarget> {
  const name = formatNatsUrl(location);
  await using cleanup = new AsyncDisposableStack();
  const jetStream = cleanup.use(await JetStream.connect(location));
  const store = new ReplicatedStore(jetStream, signal);
  const requireReplaceable = async () => {
    if (!mayReplace && await store.isUsed()) throw inputError(storeExistsError(name), option);
    await refuseIfInUse(store);
  };
  await requireReplaceable();
  const existingHead = await store.head();
  cleanup.move();
  let isIncomplete = false;
  return {
    name,
    get isIncomplete() {
      return isIncomplete;
    },
    lostUpTo: (state) => lostUpTo(state, existingHead),
    async write(read, options) {
      const copy = await writeReplicatedStore(jetStream, read, {
        ...options,
        replaced: store,
        beforeChange: requireReplaceable, // A coordinator may have started in the meantime.
        onChanged: () => isIncomplete = true,
      });
      isIncomplete = false;
      return copy;
    },
    abandon: () => {}, // An incomplete copy is left in place, so that no coordinator starts with an empty store.
    wrapError: (error) => toServerError(option, location, error),
    [Symbol.asyncDispose]: () => jetStream.close(),
  };
}

function storeExistsError(name: string): UsageError {
  return new UsageError(`a store already exists at ${name}; --fresh replaces it`);
}
