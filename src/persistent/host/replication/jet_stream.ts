/**
 * A replicated store on NATS JetStream: a stream for the entries, a key-value bucket for the checkpoint,
 * and plain requests between coordinators. docs/replicated.md says what is relied on.
 *
 * @module
 */

import { isIP, Socket } from "node:net";
import { checkServerIdentity, type PeerCertificate } from "node:tls";
import {
  DiscardPolicy,
  jetstream,
  JetStreamApiCodes,
  JetStreamApiError,
  type JetStreamClient,
  type JetStreamManager,
  jetstreamManager,
  RetentionPolicy,
  StorageType,
  type StreamInfo,
} from "@nats-io/jetstream";
import { type KV, Kvm } from "@nats-io/kv";
import { connect, errors, type NatsConnection } from "@nats-io/transport-node";
import { fileReason } from "../../../core/host/files.ts";
import { type Address, formatAddress } from "../../../core/protocol/address.ts";
import type { Millis } from "../../../core/protocol/process.ts";
import { TransientError } from "../../../core/host/transient_error.ts";
import type { Pong } from "../../protocol/replication/entries.ts";
import { MAX_ENTRY_BYTES } from "../../protocol/replication/limits.ts";
import { type Call, StreamFailure } from "../../protocol/replication/tasks.ts";
import {
  decodeCheckpoint,
  decodeEntry,
  decodePong,
  encodeEntry,
  encodePlain,
} from "../../wire/stored_data.ts";

/** Where a replicated store is, and how to get in. */
export interface NatsPlace {
  readonly servers: readonly Address[];
  /** Of the stream and of the bucket. */
  readonly name: string;
  /** Whether to insist on TLS. It is used anyway if the servers do. */
  readonly isTls: boolean;
  readonly user?: string | undefined;
  readonly pass?: string | undefined;
  readonly token?: string | undefined;
  /** The file with the certificate of the authority that the servers' certificates are from. */
  readonly caFile?: string | undefined;
}

/** The servers can't be used as they are, so the command ends instead of waiting. If the cause is
 * transient, a later start may succeed. */
export class Unusable extends Error {}

/** Marks our streams and buckets, and says their format. */
const DESCRIPTION = "A part of an mpcomm coordinator's store, format 1";

/** The one key of the bucket. */
const KEY = "checkpoint";

/** How long a call may take; a ping, which waits for no disk, half as long. */
const CALL_MS: Millis = 2000;

/** What the servers say if the stream doesn't end where it is expected to: the second since 2.12, while
 * another append is under way. */
const CONFLICTS: readonly number[] = [
  JetStreamApiCodes.StreamWrongLastSequence,
  JetStreamApiCodes.StreamWrongLastSequenceUnknown,
];

// The library (3.4.0) takes all listeners off a socket that it is done with, or hands on. An error that
// comes just then, such as a reset by a server that was killed, would end the process.
const { removeAllListeners } = Socket.prototype;
Socket.prototype.removeAllListeners = function (this: Socket, ...names: [string?]) {
  removeAllListeners.apply(this, names);
  return names.length === 0 ? this.on("error", () => {}) : this;
};

/** A connection to the servers, which moves to another one when its own fails. */
export class JetStream {
  readonly #place: NatsPlace;
  readonly #connection: NatsConnection;
  readonly #client: JetStreamClient;
  readonly #manager: JetStreamManager;
  readonly #bucket: KV;
  readonly #subject: string;
  /** Ends calls that are under way. */
  readonly #cancels = new Set<(outcome: StreamFailure) => void>();

  readonly #forbidden = Promise.withResolvers<never>();

  /** Connects to any of the servers.
   *
   * @throws {Unusable | Error} in one line; after a plain `Error`, another attempt may succeed. */
  static async connect(place: NatsPlace): Promise<JetStream> {
    const { servers, isTls, user, pass, token, caFile } = place;
    const connection = await connect({
      ...JSON.parse(JSON.stringify({ user, pass, token })), // Without those that are undefined.
      ...(isTls || caFile ? { tls: await tlsOptions(place) } : {}),
      ...{ servers: servers.map(formatAddress), name: "mpcomm coordinator", timeout: CALL_MS },
      ...{ maxReconnectAttempts: -1, reconnectTimeWait: 200, ignoreAuthErrorAbort: true },
      // A server that is stopped or cut off is left after two pings without an answer.
      ...{ pingInterval: 1000, maxPingOut: 2, noAsyncTraces: true },
    }).catch((error) => {
      throw connectError(error);
    });
    const { jetstream: isEnabled, max_payload: maxBytes } = connection.info!;
    if (!isEnabled) {
      await connection.close();
      throw new Unusable("the server runs without JetStream: start it with --jetstream", {
        cause: new TransientError("A server also disables JetStream when its disk is full"),
      });
    }
    if (maxBytes < MAX_ENTRY_BYTES + 128) {
      await connection.close();
      throw new Unusable(
        `the server's max_payload is ${maxBytes} bytes: messages need its default, 1 MB`,
      );
    }
    const options = { timeout: CALL_MS, checkAPI: false };
    const client = jetstream(connection, options);
    const manager = await jetstreamManager(connection, options);
    const bucket = await new Kvm(client).open(place.name, { allow_direct: false });
    return new JetStream(place, connection, client, manager, bucket);
  }

  private constructor(
    place: NatsPlace,
    connection: NatsConnection,
    client: JetStreamClient,
    manager: JetStreamManager,
    bucket: KV,
  ) {
    this.#place = place;
    this.#connection = connection;
    this.#client = client;
    this.#manager = manager;
    this.#bucket = bucket;
    this.#subject = `mpcomm.${place.name}.entries`;
    this.#forbidden.promise.catch(() => {}); // It may not be awaited.
    void this.#followConnection();
  }

  /** Rejects when the login turns out to lack a permission. */
  get forbidden(): Promise<never> {
    return this.#forbidden.promise;
  }

  /** Whether what is said to the servers is encrypted. */
  get isEncrypted(): boolean {
    const { tls_required, tls_available } = this.#connection.info ?? {};
    return Boolean(tls_required || tls_available);
  }

  /** What the server that it is connected to says about itself; undefined while there is none. */
  get server() {
    return this.#connection.info;
  }

  /** What the servers know of the stream; null if there is none.
   *
   * @throws {Unusable | Error} in one line, as {@linkcode connect}. */
  async describe(): Promise<StreamInfo | null> {
    const { name } = this.#place;
    const [stream] = await Promise.all([
      this.#describe(name, `the stream ${name}`),
      this.#describe(`KV_${name}`, `the bucket ${name}`),
    ]);
    return stream;
  }

  async #describe(stream: string, what: string): Promise<StreamInfo | null> {
    try {
      const info = await this.#manager.streams.info(stream);
      refuseUnfit(info, what);
      return info;
    } catch (error) {
      if (codeOf(error) === JetStreamApiCodes.StreamNotFound) return null;
      throw error instanceof Unusable ? error : new Error(explain(error));
    }
  }

  /** Makes the stream and the bucket, unless they are there: on three servers of a cluster, or on five
   * if that many are named. They have no limits of age or size, since only the td rule may drop
   * messages.
   *
   * @throws {Unusable | Error} in one line, as {@linkcode connect}. */
  async create(): Promise<void> {
    const { name, servers } = this.#place;
    const known = await this.describe();
    const replicas = known?.config.num_replicas ??
      (!this.server?.cluster ? 1 : servers.length < 5 ? 3 : 5);
    try {
      if (known === null) {
        await this.#manager.streams.add({
          ...{ name, description: DESCRIPTION, subjects: [this.#subject], num_replicas: replicas },
          ...{ storage: StorageType.File, retention: RetentionPolicy.Limits },
          ...{ discard: DiscardPolicy.New, allow_direct: true },
        });
      }
      await new Kvm(this.#client).create(name, {
        description: DESCRIPTION,
        replicas,
        history: 1,
        allow_direct: false,
      });
    } catch (error) {
      throw new Error(`the stream can't be made on ${replicas} servers: ${explain(error)}`);
    }
  }

  /** Deletes the stream and the bucket, if they are there.
   *
   * @throws {Unusable | Error} in one line, as {@linkcode connect}. */
  async destroy(): Promise<void> {
    await this.describe(); // Nothing of another program is deleted.
    for (const stream of [`KV_${this.#place.name}`, this.#place.name]) {
      await this.#manager.streams.delete(stream).catch((error) => {
        if (codeOf(error) !== JetStreamApiCodes.StreamNotFound) throw new Error(explain(error));
      });
    }
  }

  /** Answers pings for the coordinator of this name. */
  answerPings(name: string, pong: () => Pong): void {
    this.#connection.subscribe(this.#pingSubject(name), {
      callback: (error, ping) => void (error === null && ping.respond(encodePlain(pong()))),
    });
  }

  /** Makes a call. Resolves with its outcome, or with a {@linkcode StreamFailure}. */
  perform(call: Call): Promise<unknown> {
    const { promise, resolve } = Promise.withResolvers<unknown>();
    const timer = call.type === "pause" ? setTimeout(() => end(null), call.ms) : undefined;
    const end = (outcome: unknown) => {
      clearTimeout(timer);
      this.#cancels.delete(end);
      resolve(outcome);
    };
    this.#cancels.add(end);
    if (call.type === "pause") return promise.then(() => null);
    this.#ask(call).then(end, (error) => {
      const isConflict = CONFLICTS.includes(codeOf(error)!);
      end(isConflict ? false : new StreamFailure(explain(error)));
    });
    return promise;
  }

  /** Ends all calls, and the connection. */
  async close(): Promise<void> {
    this.#cancelAll("this coordinator is stopping");
    await this.#connection.close();
  }

  async #ask(call: Exclude<Call, { readonly type: "pause" }>): Promise<unknown> {
    const { name } = this.#place;
    switch (call.type) {
      case "append": {
        // Without Nats-Msg-Id: 2.10 calls a repetition a duplicate while the first is only proposed.
        const expect = { lastSequence: call.entry.index - 1 };
        const { seq } = await this.#client.publish(this.#subject, encodeEntry(call.entry), {
          expect,
        });
        return seq === call.entry.index;
      }
      case "get": {
        const stored = await this.#manager.direct.getMessage(name, { seq: call.index });
        return stored && decoded(`entry ${call.index}`, decodeEntry, stored.data);
      }
      case "bounds": {
        const { state } = await this.#manager.streams.info(name);
        return { first: state.first_seq, last: state.last_seq };
      }
      case "purge":
        // Below 2, older servers delete everything.
        if (call.before > 1) await this.#manager.streams.purge(name, { seq: call.before });
        return null;
      case "getCheckpoint": {
        const stored = await this.#bucket.get(KEY);
        return stored && {
          checkpoint: decoded("the checkpoint", decodeCheckpoint, stored.value),
          revision: stored.revision,
        };
      }
      case "putCheckpoint":
        await this.#bucket.put(KEY, encodePlain(call.checkpoint), { previousSeq: call.revision });
        return true;
      case "ping":
        return await this.#ping(call.name);
    }
  }

  async #ping(name: string): Promise<Pong | null> {
    try {
      const options = { timeout: CALL_MS / 2 };
      const { data } = await this.#connection.request(this.#pingSubject(name), undefined, options);
      return decoded("a coordinator's answer", decodePong, data);
    } catch (error) {
      if (error instanceof errors.RequestError && error.isNoResponders()) return null;
      throw error;
    }
  }

  #pingSubject(name: string): string {
    return `mpcomm.${this.#place.name}.coordinators.${name}`;
  }

  /** No answer comes to what was asked over a connection that has ended. */
  async #followConnection(): Promise<void> {
    for await (const status of this.#connection.status()) {
      if (status.type === "disconnect") this.#cancelAll("the connection to a server has ended");
      if (status.type === "error" && status.error instanceof errors.PermissionViolationError) {
        this.#forbidden.reject(new Unusable(explain(status.error)));
      }
    }
  }

  #cancelAll(reason: string): void {
    for (const cancel of [...this.#cancels]) cancel(new StreamFailure(reason));
  }
}

/** The library checks a server that is named by its IP address against "localhost". Here it may have
 * any of the addresses that are named.
 *
 * @throws {Unusable} if the authority's file can't be read. */
async function tlsOptions({ servers, caFile }: NatsPlace) {
  const hosts = servers.map(({ host }) => host);
  const check = (name: string, certificate: PeerCertificate) => {
    const names = hosts.filter((host) => host === name || name === "localhost" && isIP(host) !== 0);
    const failures = (names.length > 0 ? names : [name])
      .map((one) => checkServerIdentity(one, certificate));
    return failures.includes(undefined) ? undefined : failures[0];
  };
  const ca = caFile && await Deno.readTextFile(caFile).catch((error) => {
    throw new Unusable(`NATS_CA: ${caFile}: ${fileReason(error)}`, { cause: error });
  });
  return { checkServerIdentity: check, ...(ca ? { ca } : {}) };
}

/** The library's buffers are views that it may reuse. */
function decoded<T>(what: string, decode: (bytes: Uint8Array) => T, bytes: Uint8Array): T {
  try {
    return decode(new Uint8Array(bytes));
  } catch {
    throw new Error(`${what} is damaged, or was written by another program`);
  }
}

/** @throws {Unusable} if a stream, or that of a bucket, is somebody else's, or would drop what is needed. */
function refuseUnfit({ config }: StreamInfo, what: string): void {
  if (config.description !== DESCRIPTION) {
    throw new Unusable(
      `${what} belongs to another program, or another version of mpcomm: end the URL with another /NAME`,
    );
  }
  const isBucket = config.subjects.some((subject) => subject.startsWith("$KV."));
  const isLimited = config.max_msgs > 0 || config.max_bytes > 0;
  const drops = config.max_age > 0 || !isBucket && config.max_msgs_per_subject > 0 ||
    isLimited && config.discard === DiscardPolicy.Old;
  if (drops) throw new Unusable(`${what} has been given a limit by which it drops messages`);
  if (!isBucket && !config.allow_direct) throw new Unusable(`${what} needs allow_direct`);
}

function codeOf(error: unknown): number | undefined {
  return error instanceof JetStreamApiError ? error.code : undefined;
}

function connectError(error: Error): Error {
  if (error instanceof errors.AuthorizationError) {
    return new Unusable("the server refuses the user, password or token");
  }
  const isTls = /certificate|\btls\b|UnknownIssuer/i.test(error.message);
  // A server that ends during the handshake is unreachable, like one that ends before it.
  if (!isTls || /socket disconnected|handshake eof/.test(error.message)) {
    return new Error(`no NATS server answers (${error.message.split("\n")[0] || "refused"})`);
  }
  // Deno gives this message for an unknown authority, but also for a certificate that has expired or
  // isn't valid yet, as when the clock is behind after a boot.
  if (/unable to verify the first certificate/.test(error.message)) {
    const reason = `TLS fails: ${explain(error)} (check its dates, NATS_CA and the clock)`;
    return new Unusable(reason, { cause: new TransientError(error.message) });
  }
  return new Unusable(`TLS fails: ${explain(error)}`);
}

/** The library says that JetStream isn't enabled whenever nobody takes a request. */
function explain(error: unknown): string {
  if (error instanceof errors.TimeoutError) return "the servers don't answer";
  const { name, message, cause } = error as Error;
  const refusal = [error, cause].find((one) => one instanceof errors.PermissionViolationError);
  if (refusal !== undefined) {
    return `the NATS login lacks the permission for a ${refusal.operation} on ${refusal.subject}`;
  }
  const isLeaderless = name === "JetStreamNotEnabled" ||
    error instanceof errors.RequestError && error.isNoResponders() ||
    /temporarily unavailable/.test(message);
  if (isLeaderless) {
    return "the servers have no leader for the stream: half of them are away, or it was deleted";
  }
  const isFull = /insufficient (?:storage )?resources|resource limits exceeded|maximum bytes/;
  if (isFull.test(message)) {
    return "the servers are full: give JetStream more room (max_file_store)";
  }
  return /no suitable peers/.test(message)
    ? "fewer than that run with JetStream in this cluster, and have room"
    : message.split("\n")[0]!;
}
