/**
 * Opens the store that a backup, a restore or a migration copies.
 *
 * @module
 */

import { inputError, UsageError } from "../../core/cli/exit_codes.ts";
import { openDoor, type SecretOptions } from "../../core/cli/secret_option.ts";
import type { Terminal } from "../../core/cli/terminal/terminal.ts";
import { TransientError } from "../../core/host/transient_error.ts";
import type { Address } from "../../core/protocol/address.ts";
import { CoordinatorClient } from "../host/coordinator_client.ts";
import type { CoordinatorStatus } from "../host/coordinator_news.ts";
import { FileSource } from "../host/copy/file_source.ts";
import { DamagedSource, type StoreHead, type StoreSource } from "../host/copy/store_copy.ts";
import { ReplicatedStore } from "../host/copy/stream_source.ts";
import { JetStream } from "../host/replication/jet_stream.ts";
import type { NatsPlace } from "../host/replication/nats_connection.ts";
import { Unusable } from "../host/replication/nats_errors.ts";
import { repairCommand } from "../host/sqlite_errors.ts";
import { IN_MEMORY } from "../host/sqlite_schema.ts";
import { patienceFor } from "./ask_coordinator.ts";
import { atServers, serverError, whyInUse } from "./open_replica.ts";
import { formatNatsPlace, parseNatsPlace } from "./store_option.ts";

/** An open source. */
export interface Source extends AsyncDisposable {
  /** Its path, or its URL without a login. */
  readonly name: string;
  /** Its path; null if it is replicated. */
  readonly path: string | null;
  /** If it is known to be an older copy of its store, as a backup is: the highest message number that the
   * store is known to have had. Otherwise null. */
  readonly lostUpTo: number | null;
  readonly read: StoreSource;
  /** The error to report when reading it has failed. */
  blame(error: Error): Error;
}

/** How to open a source. */
export interface SourceOptions {
  /** Whether its coordinators may be running. */
  readonly mayRun: boolean;
  readonly signal: AbortSignal;
  readonly terminal: Terminal;
}

const REPAIR_STREAM = "`mpcomm coordinator check --repair` with this URL";

const NOT_STORED =
  "a store in memory can't be copied or checked: only a file or NATS JetStream can";

/** Opens the store that an option names; an argument has no name. */
export async function openSource(
  option: string | undefined,
  text: string,
  options: SourceOptions,
): Promise<Source> {
  const place = option === undefined ? null : parseNatsPlace(option, text);
  if (place !== null) return await openReplicated(option!, place, options);
  const blame = (error: Error) =>
    inputError(
      error,
      option,
      error instanceof DamagedSource
        ? `${text}: ${error.message}; ${repairCommand(text)} saves the rest`
        : undefined,
    );
  if (text === IN_MEMORY) throw blame(new Error(NOT_STORED));
  try {
    const file = FileSource.open(text, options.mayRun);
    return {
      name: text,
      path: text,
      lostUpTo: file.loss?.upTo ?? null,
      read: (sink) => file.copyTo(sink, options.signal),
      blame,
      [Symbol.asyncDispose]: () => Promise.resolve(file[Symbol.dispose]()),
    };
  } catch (error) {
    throw blame(error as Error);
  }
}

async function openReplicated(
  option: string,
  place: NatsPlace,
  { mayRun, signal, terminal }: SourceOptions,
): Promise<Source> {
  const name = formatNatsPlace(place);
  await using undo = new AsyncDisposableStack();
  const jetStream = await atServers(option, place, () => JetStream.connect(place));
  undo.defer(() => jetStream.close());
  const store = new ReplicatedStore(jetStream, signal);
  await atServers(option, place, async () => {
    if (!await store.isUsed()) throw new UsageError(`${option}: there is no store at ${name}`);
    if (!mayRun) await refuseIfInUse(store);
  });
  undo.move();
  return {
    name,
    path: null,
    lostUpTo: null,
    async read(sink) {
      const state = await store.copyTo(sink, (problem) => terminal.warn(`${name}: ${problem}`));
      if (!mayRun) await refuseIfInUse(store); // One may have started meanwhile.
      return state;
    },
    blame: (error) =>
      serverError(
        option,
        place,
        error instanceof DamagedSource
          ? new Unusable(`${error.message}; ${REPAIR_STREAM} saves the rest`)
          : error,
      ),
    [Symbol.asyncDispose]: () => jetStream.close(),
  };
}

/** @throws {Unusable} with a transient cause if a coordinator leads the store. */
export async function refuseIfInUse(store: ReplicatedStore): Promise<void> {
  const reason = await whyInUse(store);
  if (reason !== null) throw new Unusable(reason, { cause: new TransientError(reason) });
}

/** Asks a coordinator where its store is, and opens that. No message goes through the coordinator, so
 * a user who can't read the store itself gets none. */
export async function openSourceOfCoordinator(
  coordinators: readonly Address[],
  secret: SecretOptions,
  terminal: Terminal,
  signal: AbortSignal,
): Promise<Source> {
  const status = await askForLocation(coordinators, secret, terminal, signal);
  const { location } = status;
  const advice = "run this on the coordinator's machine, or name the store with --store";
  const source = await openSource("--coordinator", location, { mayRun: true, signal, terminal })
    .catch((error: Error) => {
      const reason = error.message.replace(/^--coordinator: /, "");
      // A NATS login is fixed here, as its error says.
      const remedy = error.cause instanceof Unusable ? "" : `: ${advice}`;
      const message = `--coordinator: its store can't be read from here (${reason})${remedy}`;
      throw new (error instanceof UsageError ? UsageError : Error)(message, { cause: error });
    });
  return {
    ...source,
    async read(sink) {
      const state = await source.read(sink);
      if (isDescribedBy(state, status)) return state;
      throw new UsageError(
        `--coordinator: here, ${location} isn't the store that it uses: ${advice}`,
      );
    },
    blame: (error) => error instanceof UsageError ? error : source.blame(error),
  };
}

/** The status of a coordinator whose store can be read from outside. */
export async function askForLocation(
  coordinators: readonly Address[],
  secret: SecretOptions,
  terminal: Terminal,
  signal: AbortSignal,
): Promise<CoordinatorStatus & { readonly location: string }> {
  const client = new CoordinatorClient(coordinators, await openDoor(secret, terminal));
  const status = await client.status({ patienceMs: patienceFor(coordinators), signal });
  const { location } = status;
  if (location === undefined) {
    throw new UsageError(
      "--coordinator: it is of an earlier version, which doesn't say where its store is: use " +
        "--store, and stop the coordinator first if that is a file",
    );
  }
  if (location === IN_MEMORY) throw new UsageError(`--coordinator: ${NOT_STORED}`);
  return { ...status, location };
}

/** Whether a store is the one of an earlier status, and neither another one nor an older copy. */
export function isDescribedBy(
  { store, lastSeq, history }: StoreHead,
  status: CoordinatorStatus,
): boolean {
  const isSame = store === status.store || history.restores.at(-1)?.store === status.store;
  return isSame && lastSeq >= status.lastSeq;
}
