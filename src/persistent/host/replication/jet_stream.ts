/**
 * A replicated store on NATS JetStream: a stream for the entries, a key-value bucket for the checkpoint,
 * and plain requests between coordinators. docs/replicated.md says what is relied on.
 *
 * @module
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
import type { Millis } from "../../../core/protocol/process.ts";
import type { Checkpoint, Entry, Pong } from "../../protocol/replication/entries.ts";
import {
  type Bounds,
  type Call,
  type CheckpointKey,
  FullFailure,
  MissingFailure,
  type StoredCheckpoint,
  StreamFailure,
  type Unreadable,
} from "../../protocol/replication/tasks.ts";
import {
  decodeCheckpoint,
  decodeEntry,
  decodePong,
  encodeEntry,
  encodePlain,
} from "../../wire/stored_data.ts";
import { NatsLink, type NatsPlace } from "./nats_connection.ts";
import { codeOf, explain, isFull, Unusable } from "./nats_errors.ts";
import { requireSubscribing } from "./nats_permissions.ts";
import { ServerRoom } from "./server_room.ts";
import { isOptionalSubject, StreamAdmin } from "./stream_admin.ts";
import { entrySubject } from "./stream_config.ts";

/** Every entry is published with this header, so a message without it is another program's. */
const INDEX_HEADER = "Nats-Expected-Last-Sequence";

/** How long a call may take; a ping, which waits for no disk, half as long. */
const CALL_MS: Millis = 2000;

/** What the servers say if the stream doesn't end where it is expected to: the second since 2.12, while
 * another append is under way. */
const CONFLICTS: readonly number[] = [
  JetStreamApiCodes.StreamWrongLastSequence,
  JetStreamApiCodes.StreamWrongLastSequenceUnknown,
];

/** The calls that change the store. */
const WRITES: ReadonlySet<Call["type"]> = new Set(["append", "purge", "delete", "putCheckpoint"]);

/** A connection to the servers, which moves to another one when its own fails. */
export class JetStream {
  readonly admin: StreamAdmin;
  readonly room = new ServerRoom();
  /** Called whenever {@linkcode problem} may have changed. */
  onProblem: () => void = () => {};
  readonly #place: NatsPlace;
  readonly #link: NatsLink;
  readonly #connection: NatsConnection;
  readonly #client: JetStreamClient;
  readonly #manager: JetStreamManager;
  readonly #bucket: KV;
  readonly #subject: string;
  /** The latest term that was begun, and what that was when the stream was last deleted. */
  #term: string | null = null;
  #fencedTerm: string | null = null;
  /** How far the server's count is ahead of the stream's last number: 2.10.27 also counts publications
   * that an account's limit has refused. */
  #skew = 0;
  /** Ends calls that are under way. */
  readonly #cancels = new Set<(outcome: StreamFailure) => void>();

  readonly #forbidden = Promise.withResolvers<never>();

  /** Connects to any of the servers.
   *
   * @throws {Unusable | Error} in one line; after a plain `Error`, another attempt may succeed. */
  static async connect(place: NatsPlace): Promise<JetStream> {
    const link = await NatsLink.open(place);
    const { connection } = link;
    const options = { timeout: CALL_MS, checkAPI: false };
    const client = jetstream(connection, options);
    const manager = await jetstreamManager(connection, options);
    const bucket = await new Kvm(client).open(place.name, { allow_direct: false });
    return new JetStream(place, link, client, manager, bucket);
  }

  private constructor(
    place: NatsPlace,
    link: NatsLink,
    client: JetStreamClient,
    manager: JetStreamManager,
    bucket: KV,
  ) {
    this.#place = place;
    this.#link = link;
    this.#connection = link.connection;
    this.#client = client;
    this.#manager = manager;
    this.#bucket = bucket;
    link.onChange = () => this.onProblem();
    this.admin = new StreamAdmin(place, link.connection, client, manager, () => this.onProblem());
    this.#subject = entrySubject(place.name);
    this.#forbidden.promise.catch(() => {}); // It may not be awaited.
    this.#connection.subscribe(`$JS.EVENT.ADVISORY.STREAM.DELETED.${place.name}`, {
      callback: (error) => {
        if (error === null) this.#fencedTerm = this.#term;
      },
    });
    void this.#followConnection();
  }

  /** Rejects when the login turns out to lack a permission. */
  get forbidden(): Promise<never> {
    return this.#forbidden.promise;
  }

  /** Why nothing can be written until an operator acts, such as an unsafe setting of the stream or a
   * refused login; otherwise null. */
  get problem(): string | null {
    return this.#link.problem ?? this.admin.unsafeSettings();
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

  /** What the servers know of the stream; null if there is none. See {@linkcode StreamAdmin.inspect}. */
  async describe(): Promise<StreamInfo | null> {
    return (await this.admin.inspect()).stream;
  }

  /** See {@linkcode StreamAdmin.create}. */
  create(): Promise<void> {
    return this.admin.create();
  }

  /** See {@linkcode StreamAdmin.destroy}. */
  destroy(): Promise<void> {
    return this.admin.destroy();
  }

  /** @throws {Unusable} if the login lacks the permission for {@linkcode answerPings}. */
  requirePingAccess(): Promise<void> {
    return requireSubscribing(this.#connection, this.#pingSubject(crypto.randomUUID()));
  }

  /** Sets a key of the bucket unconditionally, even if the stream's settings are unsafe.
   *
   * @throws {StreamFailure} */
  async overwriteCheckpoint(key: CheckpointKey, checkpoint: Checkpoint): Promise<void> {
    try {
      await this.#bucket.put(key, encodePlain(checkpoint));
    } catch (error) {
      throw this.#failureOf({ type: "putCheckpoint" }, error);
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
    (WRITES.has(call.type) ? this.#write(call) : this.#ask(call)).then(end, (error) => {
      const isConflict = CONFLICTS.includes(codeOf(error)!);
      end(isConflict ? false : this.#failureOf(call, error));
    });
    return promise;
  }

  #failureOf({ type }: Pick<Call, "type">, error: unknown): StreamFailure {
    if (error instanceof StreamFailure) return error;
    if (codeOf(error) === JetStreamApiCodes.StreamNotFound) {
      const part = type === "getCheckpoint" || type === "putCheckpoint" ? "bucket" : "stream";
      return new MissingFailure(`the ${part} ${this.#place.name} has been deleted`);
    }
    if (isFull(error)) return new FullFailure(explain(error));
    return new StreamFailure(this.#link.problem ?? explain(error));
  }

  /** Ends all calls, and the connection. */
  async close(): Promise<void> {
    this.#cancelAll("this coordinator is stopping");
    await this.#link.close();
  }

  /** Checks before, so that nothing goes into an unsafe store, and after, so that nothing is confirmed
   * that a change has overtaken. */
  async #write(call: Exclude<Call, { readonly type: "pause" }>): Promise<unknown> {
    if (this.admin.isStale || this.problem !== null) await this.#requireNoProblem();
    const outcome = await this.#ask(call);
    if (this.admin.isStale || this.problem !== null) await this.#requireNoProblem();
    return outcome;
  }

  async #requireNoProblem(): Promise<void> {
    await this.admin.refresh();
    if (this.problem !== null) throw new Error(this.problem);
  }

  async #ask(call: Exclude<Call, { readonly type: "pause" }>): Promise<unknown> {
    const { name } = this.#place;
    switch (call.type) {
      case "append":
        return await this.#append(call.entry, call.needsPrevious ?? false);
      case "get": {
        this.admin.requireReadable();
        const stored = await this.#manager.direct.getMessage(name, { seq: call.index });
        // A mirror may answer too, with what this stream had before it was deleted.
        return stored?.header.last("Nats-Stream") === name ? entryOf(stored) : null;
      }
      case "locate": {
        const query = { seq: call.index, next_by_subj: this.#subject };
        return (await this.#manager.streams.getMessage(name, query))?.seq ?? null;
      }
      case "bounds":
        return boundsOf(await this.#manager.streams.info(name));
      case "purge":
        // Below 2, older servers delete everything.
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
        const data = encodePlain(checkpoint);
        if (!this.room.take(data.length)) await this.room.require(data.length);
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

  async #append(entry: Entry, needsPrevious: boolean): Promise<boolean> {
    const data = encodeEntry(entry);
    const last = entry.index - 1;
    if (this.admin.mayTakeSpareEntry(entry.index) && isRefusable(entry)) {
      await this.admin.refuseSpareEntry(entry.index);
    }
    if (this.admin.mayOverflow) await this.admin.refuseOverflow(entry.index, data.length);
    if (!this.room.take(data.length)) await this.room.require(data.length);
    if (entry.leader !== null) this.#term = entry.term;
    this.#refuseFenced(entry);
    // Without Nats-Msg-Id: 2.10 calls a repetition a duplicate while the first is only proposed.
    // A purge keeps the stream's last number, but not that of the subject.
    const publish = (lastSequence: number) =>
      this.#client.publish(this.#subject, data, {
        expect: needsPrevious ? { lastSequence, lastSubjectSequence: last } : { lastSequence },
      });
    const expected = needsPrevious ? last + this.#skew : last;
    let seq: number;
    try {
      ({ seq } = await publish(expected));
    } catch (error) {
      const counted = Number(/wrong last sequence: (\d+)/.exec((error as Error).message)?.[1]);
      if (!(counted >= last) || counted === expected || !await this.#endsAt(last)) throw error;
      this.#skew = counted - last;
      ({ seq } = await publish(counted));
    }
    this.#refuseFenced(entry);
    return seq === entry.index;
  }

  /** Whether the stream is on one server, which says that it ends at this index. */
  async #endsAt(index: number): Promise<boolean> {
    const { config, state } = await this.#manager.streams.info(this.#place.name);
    return config.num_replicas === 1 && state.last_seq === index;
  }

  /** A term ends with its stream. A restored one may end just where a replaced leader expects it to. */
  #refuseFenced({ term }: Entry): void {
    if (term !== this.#fencedTerm) return;
    throw new MissingFailure(`the stream ${this.#place.name} has been deleted`);
  }

  /** A key that was deleted or overwritten has a revision, but no checkpoint. */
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
      // Advisories are lost while there is no connection.
      if (status.type === "reconnect") this.admin.markStale("stream");
      if (status.type === "error" && status.error instanceof errors.PermissionViolationError) {
        if (isOptionalSubject(status.error.subject)) continue;
        this.#forbidden.reject(new Unusable(explain(status.error)));
      }
    }
  }

  #cancelAll(reason: string): void {
    for (const cancel of [...this.#cancels]) cancel(new StreamFailure(reason));
  }
}

/** Whether a full store can do without this entry, and still let members catch up or leave. */
function isRefusable({ isSnapshot, messages, padding }: Entry): boolean {
  return !isSnapshot && (messages.length > 0 || padding !== undefined);
}

function entryOf({ seq, data, header }: StoredMsg): Entry | Unreadable {
  try {
    const entry = decodeEntry(new Uint8Array(data));
    if (entry.index === seq) return entry;
  } catch {
    // The header tells whether it ever was an entry.
  }
  return header.has(INDEX_HEADER) ? "damaged" : "foreign";
}

function boundsOf({ created, state }: StreamInfo): Bounds {
  const { first_seq: first, last_seq: last, messages } = state;
  return {
    first,
    last,
    holes: messages === 0 ? 0 : last - first + 1 - messages,
    // The server that restores a stream keeps its original date. Its replicas date it to the restore.
    isRestored: messages > 0 && Date.parse(created) > Date.parse(state.last_ts),
  };
}

/** The library's buffers are views that it may reuse. */
function decoded<T>(what: string, decode: (bytes: Uint8Array) => T, bytes: Uint8Array): T {
  try {
    return decode(new Uint8Array(bytes));
  } catch {
    throw new Error(`${what} is damaged, or was written by another program`);
  }
}
