/**
 * A replicated store on NATS JetStream: a stream for the entries, a key-value bucket for the
 * checkpoints, and core NATS requests between coordinators. docs/reference/stored-data.md lists the
 * JetStream guarantees that the store relies on.
 */

import {
  jetstream,
  JetStreamApiCodes,
  type JetStreamClient,
  type JetStreamManager,
  jetstreamManager,
  type StoredMsg,
  type StreamInfo,
} from "@nats-io/jetstream";
import { type KV, Kvm } from "@nats-io/kv";
import { errors, type NatsConnection } from "@nats-io/transport-node";
import type { Millis } from "../../../base/process.ts";
import type { Checkpoint, Entry, Pong } from "../../../persistent/protocol/replication/entries.ts";
import {
  type Call,
  type Calls,
  type CheckpointKey,
  FullFailure,
  MissingFailure,
  type StoredCheckpoint,
  type StreamBounds,
  StreamFailure,
  type UnreadableReason,
} from "../../../persistent/protocol/replication/tasks.ts";
import {
  decodeCheckpoint,
  decodeEntry,
  decodePong,
  encodeEntry,
  encodeMetadata,
} from "../../../persistent/wire/stored_data.ts";
import { NatsLink, type NatsLocation } from "./nats_connection.ts";
import {
  apiErrorCode,
  describeNatsError,
  isStorageFullError,
  UnusableStoreError,
} from "./nats_errors.ts";
import { requireSubscribeAccess } from "./nats_permissions.ts";
import { ServerQuota } from "./server_quota.ts";
import { isOptionalSubject, StreamAdmin } from "./stream_admin.ts";
import { entrySubject } from "./stream_config.ts";

/** Every entry is published with this header, so a message without it is from another program. */
const INDEX_HEADER = "Nats-Expected-Last-Sequence";

/** The timeout of a call. A ping doesn't wait for a disk, so its timeout is half as long. */
const CALL_TIMEOUT_MS: Millis = 2000;

/**
 * The error codes for a stream that doesn't end at the expected index. Since NATS 2.12, the second
 * code is returned while another append is in flight.
 */
const CONFLICT_CODES: readonly number[] = [
  JetStreamApiCodes.StreamWrongLastSequence,
  JetStreamApiCodes.StreamWrongLastSequenceUnknown,
];

/** The calls that change the store. */
const WRITE_CALL_TYPES: ReadonlySet<Call["type"]> = new Set([
  "append",
  "purge",
  "delete",
  "putCheckpoint",
]);

/**
 * A connection to the NATS servers, which fails over to another server when the connected server
 * fails.
 */
export class JetStream implements AsyncDisposable {
  readonly admin: StreamAdmin;
  readonly quota = new ServerQuota();
  /** Called whenever {@linkcode problem} may have changed. */
  onProblem: () => void = () => {};
  readonly #location: NatsLocation;
  readonly #link: NatsLink;
  readonly #connection: NatsConnection;
  readonly #client: JetStreamClient;
  readonly #manager: JetStreamManager;
  readonly #bucket: KV;
  readonly #subject: string;
  /**
   * The latest term that this coordinator started, and the value that `#term` had when the stream
   * was last deleted.
   */
  #term: string | null = null;
  #fencedTerm: string | null = null;
  /**
   * How far the server's internal sequence counter is ahead of the stream's last sequence number.
   * NATS 2.10.27 also increments the counter for publications that were refused because of an
   * account's limit.
   */
  #sequenceSkew = 0;
  /** Functions that cancel the calls in flight. */
  readonly #cancelCallbacks = new Set<(outcome: StreamFailure) => void>();

  readonly #permissionDenied = Promise.withResolvers<never>();

  /**
   * Connects to any of the servers.
   *
   * @throws {UnusableStoreError | Error} with a one-line message. After a plain `Error`, a retry
   * may succeed.
   */
  static async connect(location: NatsLocation): Promise<JetStream> {
    const link = await NatsLink.open(location);
    const { connection } = link;
    const options = { timeout: CALL_TIMEOUT_MS, checkAPI: false };
    const client = jetstream(connection, options);
    const manager = await jetstreamManager(connection, options);
    const bucket = await new Kvm(client).open(location.name, { allow_direct: false });
    return new JetStream(location, link, client, manager, bucket);
  }

  private constructor(
    location: NatsLocation,
    link: NatsLink,
    client: JetStreamClient,
    manager: JetStreamManager,
    bucket: KV,
  ) {
    this.#location = location;
    this.#link = link;
    this.#connection = link.connection;
    this.#client = client;
    this.#manager = manager;
    this.#bucket = bucket;
    link.onChange = () => this.onProblem();
    this.admin = new StreamAdmin(
      location,
      link.connection,
      client,
      manager,
      () => this.onProblem(),
    );
    this.#subject = entrySubject(location.name);
    this.#permissionDenied.promise.catch(() => {}); // The caller may never await this promise.
    this.#connection.subscribe(`$JS.EVENT.ADVISORY.STREAM.DELETED.${location.name}`, {
      callback: (error) => {
        if (error === null) this.#fencedTerm = this.#term;
      },
    });
    void this.#watchConnection();
  }

  /** Rejects if the server denies an operation because the login is missing a permission. */
  get permissionDenied(): Promise<never> {
    return this.#permissionDenied.promise;
  }

  /**
   * A problem that blocks writes until an operator fixes it, such as an unsafe stream setting or a
   * refused login. Otherwise null.
   */
  get problem(): string | null {
    return this.#link.problem ?? this.admin.unsafeSettings();
  }

  /** Whether the connection is encrypted. */
  get isEncrypted(): boolean {
    const { tls_required, tls_available } = this.#connection.info ?? {};
    return Boolean(tls_required || tls_available);
  }

  /** The connected server's information, or undefined while disconnected. */
  get server() {
    return this.#connection.info;
  }

  /**
   * Returns the stream's information, or null if it doesn't exist. See {@linkcode
   * StreamAdmin.inspect}.
   */
  async describe(): Promise<StreamInfo | null> {
    return (await this.admin.inspect()).stream;
  }

  /**
   * @throws {UnusableStoreError} if the login doesn't have the permission that {@linkcode
   * replyToPings} needs.
   */
  requirePingAccess(): Promise<void> {
    return requireSubscribeAccess(this.#connection, this.#pingSubject(crypto.randomUUID()));
  }

  /**
   * Sets a key of the bucket unconditionally, even if the stream's settings are unsafe.
   *
   * @throws {StreamFailure}
   */
  async overwriteCheckpoint(key: CheckpointKey, checkpoint: Checkpoint): Promise<void> {
    try {
      await this.#bucket.put(key, encodeMetadata(checkpoint));
    } catch (error) {
      throw this.#toFailure({ type: "putCheckpoint" }, error);
    }
  }

  /** Replies to pings for the coordinator with this name. */
  replyToPings(name: string, createPong: () => Pong): void {
    this.#connection.subscribe(this.#pingSubject(name), {
      callback: (error, ping) =>
        void (error === null && ping.respond(encodeMetadata(createPong()))),
    });
  }

  /** Makes a call. Resolves with its outcome, or with a {@linkcode StreamFailure}. */
  perform(call: Call): Promise<unknown> {
    const { promise, resolve } = Promise.withResolvers<unknown>();
    const timer = call.type === "pause" ? setTimeout(() => settle(null), call.ms) : undefined;
    const settle = (outcome: unknown) => {
      clearTimeout(timer);
      this.#cancelCallbacks.delete(settle);
      resolve(outcome);
    };
    this.#cancelCallbacks.add(settle);
    if (call.type === "pause") return promise.then(() => null);
    (WRITE_CALL_TYPES.has(call.type) ? this.#write(call) : this.#execute(call)).then(
      settle,
      (error) => {
        const isConflict = CONFLICT_CODES.includes(apiErrorCode(error)!);
        settle(isConflict ? false : this.#toFailure(call, error));
      },
    );
    return promise;
  }

  #toFailure({ type }: Pick<Call, "type">, error: unknown): StreamFailure {
    if (error instanceof StreamFailure) return error;
    if (apiErrorCode(error) === JetStreamApiCodes.StreamNotFound) {
      const part = type === "getCheckpoint" || type === "putCheckpoint" ? "bucket" : "stream";
      return new MissingFailure(`the ${part} ${this.#location.name} has been deleted`);
    }
    if (isStorageFullError(error)) return new FullFailure(describeNatsError(error));
    return new StreamFailure(this.#link.problem ?? describeNatsError(error));
  }

  /** Cancels all calls and closes the connection. */
  async close(): Promise<void> {
    this.#cancelAll("this coordinator is stopping");
    await this.#link.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /**
   * Performs a write call. The stream's settings are checked before the write, so that nothing is
   * written to an unsafe store. They are checked again afterwards, so that a write that raced with
   * a change to the settings isn't confirmed.
   */
  async #write(call: Exclude<Call, { readonly type: "pause" }>): Promise<unknown> {
    if (this.admin.isStale || this.problem !== null) await this.#requireNoProblem();
    const outcome = await this.#execute(call);
    if (this.admin.isStale || this.problem !== null) await this.#requireNoProblem();
    return outcome;
  }

  async #requireNoProblem(): Promise<void> {
    await this.admin.refresh();
    if (this.problem !== null) throw new Error(this.problem);
  }

  async #execute(call: Exclude<Call, { readonly type: "pause" }>): Promise<unknown> {
    const { name } = this.#location;
    switch (call.type) {
      case "append":
        return await this.#append(call);
      case "get": {
        this.admin.requireReadable();
        const stored = await this.#manager.direct.getMessage(name, { seq: call.index });
        // A mirror may reply too, with data that this stream had before it was deleted.
        return stored?.header.last("Nats-Stream") === name ? toEntry(stored) : null;
      }
      case "locate": {
        const query = { seq: call.index, next_by_subj: this.#subject };
        return (await this.#manager.streams.getMessage(name, query))?.seq ?? null;
      }
      case "bounds":
        return toBounds(await this.#manager.streams.info(name));
      case "purge":
        // Older servers purge everything if `seq` is below 2.
        if (call.before > 1) await this.#manager.streams.purge(name, { seq: call.before });
        return null;
      case "delete":
        await this.#manager.streams.deleteMessage(name, call.index, false).catch((error) => {
          if (!/not found|no message found|deleted message|EOF/.test(error.message)) throw error;
        });
        return null;
      case "getCheckpoint": {
        const stored = await this.#readKey(call.key ?? "checkpoint");
        return stored.checkpoint === undefined ? null : stored;
      }
      case "putCheckpoint": {
        const { key = "checkpoint", checkpoint, revision } = call;
        const stored = revision === 0 ? await this.#readKey(key) : { revision };
        if (stored.checkpoint !== undefined) return false;
        const data = encodeMetadata(checkpoint);
        if (!this.quota.tryReserve(data.length)) await this.quota.reserve(data.length);
        await this.#bucket.put(key, data, { previousSeq: stored.revision ?? 0 });
        return true;
      }
      case "create":
        await this.admin.create();
        return null;
      case "ping":
        return await this.#ping(call.name);
    }
  }

  async #append(call: Calls["append"]["args"]): Promise<boolean> {
    const { entry, needsPrevious = false } = call;
    const data = encodeEntry(entry);
    const previousIndex = entry.index - 1;
    if (this.admin.mayTakeSpareEntry(entry.index) && (call.isRefusable || isRefusable(entry))) {
      await this.admin.throwIfSpareEntry(entry.index);
    }
    if (this.admin.mayOverflow) await this.admin.throwIfOverflow(entry.index, data.length);
    if (!this.quota.tryReserve(data.length)) await this.quota.reserve(data.length);
    if (entry.leader !== null) this.#term = entry.term;
    this.#throwIfFenced(entry);
    // Don't set Nats-Msg-Id: NATS 2.10 reports a retry as a duplicate even if the first attempt has
    // only been proposed. A purge keeps the stream's last sequence number, but not the subject's.
    const publish = (lastSequence: number) =>
      this.#client.publish(this.#subject, data, {
        expect: needsPrevious
          ? { lastSequence, lastSubjectSequence: previousIndex }
          : { lastSequence },
      });
    const expectedSequence = needsPrevious ? previousIndex + this.#sequenceSkew : previousIndex;
    let seq: number;
    try {
      ({ seq } = await publish(expectedSequence));
    } catch (error) {
      const serverLastSequence = Number(
        /wrong last sequence: (\d+)/.exec((error as Error).message)?.[1],
      );
      if (
        !(serverLastSequence >= previousIndex) || serverLastSequence === expectedSequence ||
        !await this.#isSingleReplicaEndingAt(previousIndex)
      ) throw error;
      this.#sequenceSkew = serverLastSequence - previousIndex;
      ({ seq } = await publish(serverLastSequence));
    }
    this.#throwIfFenced(entry);
    return seq === entry.index;
  }

  /** Whether the stream has exactly one replica, and ends at this index. */
  async #isSingleReplicaEndingAt(index: number): Promise<boolean> {
    const { config, state } = await this.#manager.streams.info(this.#location.name);
    return config.num_replicas === 1 && state.last_seq === index;
  }

  /**
   * Fences a term once its stream has been deleted, because a restored stream may end at exactly
   * the index that a deposed leader expects.
   */
  #throwIfFenced({ term }: Entry): void {
    if (term !== this.#fencedTerm) return;
    throw new MissingFailure(`the stream ${this.#location.name} has been deleted`);
  }

  /**
   * Reads a key of the bucket. A key that was deleted, or overwritten with other data, has a
   * revision but no checkpoint.
   */
  async #readKey(key: CheckpointKey): Promise<Partial<StoredCheckpoint>> {
    const stored = await this.#bucket.get(key);
    if (stored === null) return {};
    const { value, revision } = stored;
    try {
      return { checkpoint: decodeCheckpoint(new Uint8Array(value)), revision };
    } catch {
      return { revision };
    }
  }

  async #ping(name: string): Promise<Pong | null> {
    try {
      const options = { timeout: CALL_TIMEOUT_MS / 2 };
      const { data } = await this.#connection.request(this.#pingSubject(name), undefined, options);
      return decodeCopy("a coordinator's answer", decodePong, data);
    } catch (error) {
      if (error instanceof errors.RequestError && error.isNoResponders()) return null;
      throw error;
    }
  }

  #pingSubject(name: string): string {
    return `mpcomm.${this.#location.name}.coordinators.${name}`;
  }

  /** Cancels pending calls on a disconnect, because their replies will never arrive. */
  async #watchConnection(): Promise<void> {
    for await (const status of this.#connection.status()) {
      if (status.type === "disconnect") this.#cancelAll("the connection to a server has ended");
      // Advisories are lost while disconnected.
      if (status.type === "reconnect") this.admin.markStale("stream");
      if (status.type === "error" && status.error instanceof errors.PermissionViolationError) {
        if (isOptionalSubject(status.error.subject)) continue;
        this.#permissionDenied.reject(new UnusableStoreError(describeNatsError(status.error)));
      }
    }
  }

  #cancelAll(reason: string): void {
    for (const cancel of [...this.#cancelCallbacks]) cancel(new StreamFailure(reason));
  }
}

/**
 * Whether a full store can refuse this entry without preventing members from catching up or
 * leaving.
 */
function isRefusable({ isSnapshot, messages, padding }: Entry): boolean {
  return !isSnapshot && (messages.length > 0 || padding !== undefined);
}

function toEntry({ seq, data, header }: StoredMsg): Entry | UnreadableReason {
  try {
    const entry = decodeEntry(new Uint8Array(data));
    if (entry.index === seq) return entry;
  } catch {
    // Fall through: the header distinguishes a damaged entry from another program's message.
  }
  return header.has(INDEX_HEADER) ? "damaged" : "foreign";
}

function toBounds({ created, state }: StreamInfo): StreamBounds {
  const { first_seq: first, last_seq: last, messages } = state;
  return {
    first,
    last,
    holes: messages === 0 ? 0 : last - first + 1 - messages,
    // The server that restores a stream keeps its original creation time, but its replicas use the
    // time of the restore.
    isRestored: messages > 0 && Date.parse(created) > Date.parse(state.last_ts),
  };
}

/** Decodes a copy of the bytes, because the NATS library may reuse its buffers. */
function decodeCopy<T>(
  description: string,
  decode: (bytes: Uint8Array) => T,
  bytes: Uint8Array,
): T {
  try {
    return decode(new Uint8Array(bytes));
  } catch {
    throw new Error(`${description} is damaged, or was written by another program`);
  }
}
