/**
 * What `mpcomm coordinator migrate` does.
 *
 * @module
 */

import { inputError, UsageError } from "../../core/cli/exit_codes.ts";
import { catchSignals } from "../../core/cli/signals.ts";
import type { Terminal } from "../../core/cli/terminal/terminal.ts";
import { TransientError } from "../../core/host/transient_error.ts";
import { JetStream } from "../host/replication/jet_stream.ts";
import type { NatsPlace } from "../host/replication/nats_connection.ts";
import { Unusable } from "../host/replication/nats_errors.ts";
import { type Copied, type CopyOptions, ReplicatedStore } from "../host/replication/migration.ts";
import { SqliteMessageLog, type StoreOptions } from "../host/sqlite_message_log.ts";
import { replaceStoreFile } from "../host/sqlite_file.ts";
import { IN_MEMORY } from "../host/sqlite_schema.ts";
import type { CoordinatorMigrateOptions } from "./coordinator_migrate_command.ts";
import { atServers, whyInUse } from "./open_replica.ts";
import { formatNatsPlace, parseNatsPlace } from "./store_option.ts";

/** Copies the store; returns the exit code. */
export async function runMigration(
  { from, to, fresh }: CoordinatorMigrateOptions,
  terminal: Terminal,
): Promise<number> {
  const [source, target] = [parseNatsPlace("--from", from), parseNatsPlace("--to", to)];
  if ((source === null) === (target === null) || [from, to].includes(IN_MEMORY)) {
    throw new UsageError("one of --from and --to must be a file, and the other nats://HOST:PORT");
  }
  using signals = catchSignals({ terminal });
  const how: CopyOptions = {
    signal: signals.stop,
    onProgress: ({ messages }) => terminal.progress(`${messages} messages copied`),
  };
  let copied: Copied;
  try {
    copied = target === null
      ? await toFile(source!, to, fresh, how)
      : await toServers(from, target, fresh, how);
  } catch (error) {
    if (!signals.stop.aborted) throw error;
    terminal.warn("the copy isn't complete; the original is as it was");
    return signals.exitCode(1);
  } finally {
    terminal.progress("");
  }
  const copy = target === null ? to : formatNatsPlace(target);
  const original = source === null ? from : formatNatsPlace(source);
  terminal.event({ event: "ok", command: "migrate", from: original, to: copy, ...copied });
  terminal.say(
    `Copied ${original} to ${copy} (members: ${copied.members}, messages: ${copied.messages}). ` +
      `From now on, start coordinators only with --store ${copy}`,
  );
  return 0;
}

async function toServers(path: string, place: NatsPlace, isFresh: boolean, how: CopyOptions) {
  if (!isThere(path)) throw new UsageError(`--from: ${path}: no such store`);
  using log = openFile("--from", path);
  return await withServers("--to", place, async (store) => {
    if (await store.isUsed()) {
      if (!isFresh) throw occupied(formatNatsPlace(place));
      await refuseIfInUse(store);
    }
    return await store.fill(log, how);
  });
}

/** The copy gets its name when it is complete. */
async function toFile(place: NatsPlace, path: string, isFresh: boolean, how: CopyOptions) {
  // Open, so that no coordinator uses it meanwhile; and only a store is replaced.
  using old = new DisposableStack();
  if (isThere(path)) {
    old.use(openFile("--to", path));
    if (!isFresh) throw occupied(path);
  }
  return await withServers("--from", place, async (store) => {
    if (!await store.isUsed()) {
      throw new UsageError(`--from: there is no store at ${formatNatsPlace(place)}`);
    }
    await refuseIfInUse(store);
    const draft = `${path}.migrating`;
    const log = openFile("--to", draft, { fresh: true });
    let copied: Copied;
    try {
      copied = await store.drain(log, how);
    } catch (error) {
      log.close();
      await Deno.remove(draft);
      throw error;
    }
    log.close();
    old.dispose();
    await replaceStoreFile(path, draft);
    return copied;
  });
}

async function withServers<T>(
  option: string,
  place: NatsPlace,
  use: (store: ReplicatedStore) => Promise<T>,
): Promise<T> {
  return await atServers(option, place, async () => {
    const jetStream = await JetStream.connect(place);
    try {
      return await use(new ReplicatedStore(jetStream));
    } finally {
      await jetStream.close();
    }
  });
}

async function refuseIfInUse(store: ReplicatedStore): Promise<void> {
  const reason = await whyInUse(store);
  if (reason !== null) throw new Unusable(reason, { cause: new TransientError(reason) });
}

function occupied(place: string): UsageError {
  return new UsageError(`--to: there is a store at ${place} already; --fresh replaces it`);
}

function openFile(
  option: string,
  path: string,
  options: StoreOptions = { isOnlyRead: true },
): SqliteMessageLog {
  try {
    return SqliteMessageLog.open(path, options);
  } catch (error) {
    throw inputError(error, option);
  }
}

/** An empty file is no store yet. What can't be looked at is left to whoever opens it. */
function isThere(path: string): boolean {
  try {
    const { size, isFile } = Deno.statSync(path);
    return size > 0 || !isFile;
  } catch (error) {
    return !(error instanceof Deno.errors.NotFound);
  }
}
