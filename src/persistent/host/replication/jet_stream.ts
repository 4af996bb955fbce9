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
  type StreamInfo,
} from "@nats-io/jetstream";
import { type KV, Kvm } from "@nats-io/kv";
import { errors, type NatsConnection } from "@nats-io/transport-node";
import type { Millis } from "../../../core/protocol/process.ts";
import type { Pong } from "../../protocol/replication/entries.ts";
import { type Call, StreamFailure } from "../../protocol/replication/tasks.ts";
import {
  decodeCheckpoint,
  decodeEntry,
  decodePong,
  encodeEntry,
  encodePlain,
} from "../../wire/stored_data.ts";
import { connectToNats, type NatsPlace } from "./nats_connection.ts";
import { codeOf, explain, Unusable } from "./nats_errors.ts";
import { StreamAdmin } from "./stream_admin.ts";
import { entrySubject } from "./stream_config.ts";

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

/** A connection to the servers, which moves to another one when its own fails. */
export class JetStream {
  readonly #place: NatsPlace;
  readonly #connection: NatsConnection;
  readonly #client: JetStreamClient;
  readonly #manager: JetStreamManager;
  readonly #bucket: KV;
  readonly #admin: StreamAdmin;
  readonly #subject: string;
  /** Ends calls that are under way. */
  readonly #cancels = new Set<(outcome: StreamFailure) => void>();

  readonly #forbidden = Promise.withResolvers<never>();

  /** Connects to any of the servers.
   *
   * @throws {Unusable | Error} in one line; after a plain `Error`, another attempt may succeed. */
  static async connect(place: NatsPlace): Promise<JetStream> {
    const connection = await connectToNats(place);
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
    this.#admin = new StreamAdmin(place, connection, client, manager);
    this.#subject = entrySubject(place.name);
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

  /** See {@linkcode StreamAdmin.describe}. */
  describe(): Promise<StreamInfo | null> {
    return this.#admin.describe();
  }

  /** See {@linkcode StreamAdmin.create}. */
  create(): Promise<void> {
    return this.#admin.create();
  }

  /** See {@linkcode StreamAdmin.destroy}. */
  destroy(): Promise<void> {
    return this.#admin.destroy();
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

/** The library's buffers are views that it may reuse. */
function decoded<T>(what: string, decode: (bytes: Uint8Array) => T, bytes: Uint8Array): T {
  try {
    return decode(new Uint8Array(bytes));
  } catch {
    throw new Error(`${what} is damaged, or was written by another program`);
  }
}
