/** Opens the source store of a backup, restore or migration. */

import type { Address } from "../../base/address.ts";
import { inputError, UsageError } from "../../cli/exit_codes.ts";
import { createAuthenticator, type SecretOptions } from "../../cli/secret_option.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { TransientError } from "../../os/transient_error.ts";
import { CoordinatorClient } from "../../persistent/host/coordinator_client.ts";
import type { CoordinatorStatus } from "../../persistent/wire/persistent_messages.ts";
import { FileSource } from "../host/copy/file_source.ts";
import { DamagedSourceError, type StoreHead, type StoreSource } from "../host/copy/store_copy.ts";
import { ReplicatedStore } from "../host/copy/stream_source.ts";
import { JetStream } from "../host/replication/jet_stream.ts";
import type { NatsLocation } from "../host/replication/nats_connection.ts";
import { UnusableStoreError } from "../host/replication/nats_errors.ts";
import { formatRepairCommand } from "../host/sqlite/sqlite_errors.ts";
import { IN_MEMORY } from "../host/sqlite/sqlite_schema.ts";
import { describeIfInUse, toServerError, withServerErrors } from "./open_replica.ts";
import { totalTimeoutMs } from "./run_status.ts";
import { formatNatsUrl, parseNatsUrl } from "./store_option.ts";

export interface CopySource extends AsyncDisposable {
  /** The path, or the URL without credentials. */
  readonly name: string;
  /** The file's path; null for a replicated store. */
  readonly path: string | null;
  /**
   * The highest sequence number that the original store is known to have reached, if the source is
   * known to be an older copy of that store, such as a backup; otherwise null.
   */
  readonly lostUpTo: number | null;
  readonly read: StoreSource;
  /** Converts a read failure into the error to report. */
  wrapError(error: Error): Error;
}

export interface SourceOptions {
  /** Whether the store's coordinators may be running. */
  readonly mayBeInUse: boolean;
  readonly signal: AbortSignal;
  readonly terminal: Terminal;
}

const REPAIR_STREAM_HINT = "`mpcomm coordinator check --repair` with this URL";

const IN_MEMORY_ERROR =
  "a store in memory can't be copied or checked: only a file or NATS JetStream can";

/**
 * Opens a store. `option` is the command-line option to name in errors; undefined for a positional
 * argument.
 */
export async function openSource(
  option: string | undefined,
  pathOrUrl: string,
  options: SourceOptions,
): Promise<CopySource> {
  const natsLocation = option === undefined ? null : parseNatsUrl(option, pathOrUrl);
  if (natsLocation !== null) {
    const open = () => openReplicated(option!, natsLocation, options);
    return await withServerErrors(option!, natsLocation, open);
  }
  const wrapError = (error: Error) =>
    inputError(
      error,
      option,
      error instanceof DamagedSourceError
        ? `${pathOrUrl}: ${error.message}; ${formatRepairCommand(pathOrUrl)} recovers the rest`
        : undefined,
    );
  if (pathOrUrl === IN_MEMORY) throw wrapError(new Error(IN_MEMORY_ERROR));
  try {
    const file = FileSource.open(pathOrUrl, options.mayBeInUse);
    return {
      name: pathOrUrl,
      path: pathOrUrl,
      lostUpTo: file.loss?.upTo ?? null,
      read: (sink) => file.copyTo(sink, options.signal),
      wrapError,
      [Symbol.asyncDispose]: () => Promise.resolve(file[Symbol.dispose]()),
    };
  } catch (error) {
    throw wrapError(error as Error);
  }
}

async function openReplicated(
  option: string,
  natsLocation: NatsLocation,
  { mayBeInUse, signal, terminal }: SourceOptions,
): Promise<CopySource> {
  const name = formatNatsUrl(natsLocation);
  await using cleanup = new AsyncDisposableStack();
  const jetStream = cleanup.use(await JetStream.connect(natsLocation));
  const store = new ReplicatedStore(jetStream, signal);
  if (!await store.isUsed()) throw new UsageError(`${option}: there is no store at ${name}`);
  if (!mayBeInUse) await refuseIfInUse(store);
  cleanup.move();
  return {
    name,
    path: null,
    lostUpTo: null,
    async read(sink) {
      const state = await store.copyTo(sink, (problem) => terminal.warn(`${name}: ${problem}`));
      if (!mayBeInUse) await refuseIfInUse(store); // A coordinator may have started in the meantime.
      return state;
    },
    wrapError: (error) =>
      toServerError(
        option,
        natsLocation,
        error instanceof DamagedSourceError
          ? new UnusableStoreError(`${error.message}; ${REPAIR_STREAM_HINT} recovers the rest`)
          : error,
      ),
    [Symbol.asyncDispose]: () => jetStream.close(),
  };
}

/**
 * @throws {UnusableStoreError} with a `TransientError` as its cause, if the store has a live
 * leader.
 */
export async function refuseIfInUse(store: ReplicatedStore): Promise<void> {
  const reason = await describeIfInUse(store);
  if (reason !== null) throw new UnusableStoreError(reason, { cause: new TransientError(reason) });
}

/**
 * Asks a coordinator where its store is, and opens the store directly. No message passes through
 * the coordinator, so a user who can't read the store gets no data.
 */
export async function openSourceOfCoordinator(
  coordinators: readonly Address[],
  secret: SecretOptions,
  terminal: Terminal,
  signal: AbortSignal,
): Promise<CopySource> {
  const status = await fetchStatusWithLocation(coordinators, secret, terminal, signal);
  const { location } = status;
  const advice = "run this on the coordinator's machine, or name the store with --store";
  const source = await openSource("--coordinator", location, { mayBeInUse: true, signal, terminal })
    .catch((error: Error) => {
      const reason = error.message.replace(/^--coordinator: /, "");
      // A NATS login problem needs no further advice: the error explains how to fix it on this
      // machine.
      const remedy = error.cause instanceof UnusableStoreError ? "" : `: ${advice}`;
      const message = `--coordinator: its store can't be read from here (${reason})${remedy}`;
      throw new (error instanceof UsageError ? UsageError : Error)(message, { cause: error });
    });
  return {
    ...source,
    async read(sink) {
      const state = await source.read(sink);
      if (matchesStatus(state, status)) return state;
      throw new UsageError(
        `--coordinator: on this machine, ${location} isn't the coordinator's store: ${advice}`,
      );
    },
    wrapError: (error) => error instanceof UsageError ? error : source.wrapError(error),
  };
}

/**
 * Fetches a coordinator's status, including its store's location. Throws unless another process can
 * read that store.
 */
export async function fetchStatusWithLocation(
  coordinators: readonly Address[],
  secret: SecretOptions,
  terminal: Terminal,
  signal: AbortSignal,
): Promise<CoordinatorStatus> {
  const client = new CoordinatorClient(coordinators, await createAuthenticator(secret, terminal));
  const status = await client.status({ timeoutMs: totalTimeoutMs(coordinators), signal });
  if (status.location === IN_MEMORY) throw new UsageError(`--coordinator: ${IN_MEMORY_ERROR}`);
  return status;
}

/**
 * Returns whether a store is the one that a previously fetched status describes, rather than a
 * different store or an older copy.
 */
export function matchesStatus(
  { store, lastSeq, history }: StoreHead,
  status: CoordinatorStatus,
): boolean {
  const isSameStore = store === status.store || history.restores.at(-1)?.store === status.store;
  return isSameStore && lastSeq >= status.lastSeq;
}
