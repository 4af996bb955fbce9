/**
 * Opens the place that a backup, a restore or a migration writes, and refuses what must not be replaced.
 *
 * @module
 */

import { realpathSync, rmSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { inputError, UsageError } from "../../core/cli/exit_codes.ts";
import { writeStoreFile } from "../host/copy/file_target.ts";
import { ReplacedFile } from "../host/copy/replaced_file.ts";
import {
  type Copy,
  type CopyOptions,
  lostUpTo,
  type StoreHead,
  type StoreSource,
} from "../host/copy/store_copy.ts";
import { ReplicatedStore } from "../host/copy/stream_source.ts";
import { writeReplicatedStore } from "../host/copy/stream_target.ts";
import { JetStream } from "../host/replication/jet_stream.ts";
import type { NatsPlace } from "../host/replication/nats_connection.ts";
import { fileUnder } from "../host/sqlite_open.ts";
import { IN_MEMORY } from "../host/sqlite_schema.ts";
import { refuseIfInUse, type Source } from "./copy_sources.ts";
import { atServers, serverError } from "./open_replica.ts";
import { formatNatsPlace, parseNatsPlace } from "./store_option.ts";

/** An open target. */
export interface Target extends AsyncDisposable {
  /** Its path, or its URL without a login. */
  readonly name: string;
  /** Whether a copy has begun to replace it, and hasn't finished. */
  readonly isIncomplete: boolean;
  /** The highest message number that is known to be lost if this state replaces it. */
  lostUpTo(state: StoreHead): number;
  write(source: StoreSource, options: CopyOptions): Promise<Copy>;
  /** Removes what it can of an unfinished copy, at once. */
  abandon(): void;
  /** The error to report when writing it has failed. */
  blame(error: Error): Error;
}

/** How to open a target. */
export interface TargetOptions {
  readonly source: Source;
  /** Whether a store that is there may be replaced. */
  readonly isFresh: boolean;
  readonly signal: AbortSignal;
}

/** The endings of a store's files. */
const STORE_SUFFIXES = ["", "-wal", "-shm", "-journal", "-marker", "-reserve", "-lock"];

/** Opens the place of a store that an option names. */
export async function openTarget(
  option: string,
  text: string,
  options: TargetOptions,
): Promise<Target> {
  const place = parseNatsPlace(option, text);
  if (place !== null) return await openReplicated(option, place, options);
  return openFile(option, text, options.source, false, (replaced) => {
    replaced.requireStore();
    if (!options.isFresh) throw occupied(text);
  });
}

/** Opens the place of a backup. */
export function openBackupTarget(path: string, source: Source, isFresh: boolean): Target {
  return openFile(undefined, path, source, true, (replaced) => {
    if (replaced.isBackup || isFresh) return;
    throw new Error(`${path} is there already, and isn't a backup; --fresh replaces it`);
  });
}

/** @param allow Throws if the file that is there may not be replaced. */
function openFile(
  option: string | undefined,
  path: string,
  source: Source,
  isBackup: boolean,
  allow: (replaced: ReplacedFile) => void,
): Target {
  const blame = (error: Error) => inputError(error, option);
  using resources = new DisposableStack();
  let replaced: ReplacedFile;
  try {
    if (path === IN_MEMORY) throw new Error("a copy in memory would be lost at once");
    if (source.path !== null && isPartOf(source.path, path)) {
      throw new Error(`${path} belongs to the store that is copied`);
    }
    replaced = resources.use(new ReplacedFile(path));
    if (replaced.hasContents) allow(replaced);
  } catch (error) {
    throw blame(error as Error);
  }
  resources.move();
  let discard = () => {};
  return {
    name: path,
    isIncomplete: false,
    lostUpTo: (state) => replaced.lostUpTo(state),
    async write(read, options) {
      const copy = await writeStoreFile(path, read, {
        ...options,
        isBackup,
        beforeChange: () => replaced.release(),
        onDraft: (given) => discard = given,
      });
      // What the marker knew is in the new store's history.
      if (!isBackup) rmSync(`${realpathSync(path)}-marker`, { force: true });
      return copy;
    },
    abandon: () => discard(),
    blame,
    [Symbol.asyncDispose]: () => Promise.resolve(replaced[Symbol.dispose]()),
  };
}

/** Whether a path leads to one of a store's files, or to where one may appear. */
function isPartOf(store: string, path: string): boolean {
  const realStore = realpathSync(store);
  const hasFolder = fileUnder(dirname(path)) !== null;
  const place = hasFolder ? join(realpathSync(dirname(path)), basename(path)) : null;
  const file = fileUnder(path);
  return STORE_SUFFIXES.map((suffix) => realStore + suffix)
    .some((part) => part === place || (file !== null && fileUnder(part) === file));
}

async function openReplicated(
  option: string,
  place: NatsPlace,
  { isFresh, signal }: TargetOptions,
): Promise<Target> {
  const name = formatNatsPlace(place);
  await using undo = new AsyncDisposableStack();
  const jetStream = await atServers(option, place, () => JetStream.connect(place));
  undo.defer(() => jetStream.close());
  const store = new ReplicatedStore(jetStream, signal);
  const refuseIfOccupied = async () => {
    if (!isFresh && await store.isUsed()) throw inputError(occupied(name), option);
    await refuseIfInUse(store);
  };
  await atServers(option, place, refuseIfOccupied);
  const replaced = await atServers(option, place, () => store.head());
  undo.move();
  let isIncomplete = false;
  return {
    name,
    get isIncomplete() {
      return isIncomplete;
    },
    lostUpTo: (state) => lostUpTo(state, replaced),
    async write(read, options) {
      const copy = await writeReplicatedStore(jetStream, read, {
        ...options,
        replaced: store,
        beforeChange: refuseIfOccupied, // A coordinator may have started meanwhile.
        onChanged: () => isIncomplete = true,
      });
      isIncomplete = false;
      return copy;
    },
    abandon: () => {}, // An incomplete copy stays, so that no coordinator starts with an empty store.
    blame: (error) => serverError(option, place, error),
    [Symbol.asyncDispose]: () => jetStream.close(),
  };
}

function occupied(name: string): UsageError {
  return new UsageError(`there is a store at ${name} already; --fresh replaces it`);
}
