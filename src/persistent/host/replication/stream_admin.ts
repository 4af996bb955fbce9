/**
 * Creates, inspects and deletes the stream and the bucket of a replicated store.
 *
 * @module
 */

import {
  DiscardPolicy,
  JetStreamApiCodes,
  type JetStreamClient,
  type JetStreamManager,
  RetentionPolicy,
  StorageType,
  type StreamInfo,
} from "@nats-io/jetstream";
import { Kvm } from "@nats-io/kv";
import type { NatsConnection } from "@nats-io/transport-node";
import type { NatsPlace } from "./nats_connection.ts";
import { codeOf, explain, Unusable } from "./nats_errors.ts";
import { DESCRIPTION, entrySubject, refuseUnfit } from "./stream_config.ts";

/** The administrative calls for one group's store. */
export class StreamAdmin {
  readonly #place: NatsPlace;
  readonly #connection: NatsConnection;
  readonly #client: JetStreamClient;
  readonly #manager: JetStreamManager;

  constructor(
    place: NatsPlace,
    connection: NatsConnection,
    client: JetStreamClient,
    manager: JetStreamManager,
  ) {
    this.#place = place;
    this.#connection = connection;
    this.#client = client;
    this.#manager = manager;
  }

  /** What the servers know of the stream; null if there is none.
   *
   * @throws {Unusable | Error} in one line, as `connectToNats`. */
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
   * @throws {Unusable | Error} in one line, as `connectToNats`. */
  async create(): Promise<void> {
    const { name, servers } = this.#place;
    const known = await this.describe();
    const replicas = known?.config.num_replicas ??
      (!this.#connection.info?.cluster ? 1 : servers.length < 5 ? 3 : 5);
    try {
      if (known === null) {
        await this.#manager.streams.add({
          name,
          description: DESCRIPTION,
          subjects: [entrySubject(name)],
          num_replicas: replicas,
          storage: StorageType.File,
          retention: RetentionPolicy.Limits,
          discard: DiscardPolicy.New,
          allow_direct: true,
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
   * @throws {Unusable | Error} in one line, as `connectToNats`. */
  async destroy(): Promise<void> {
    await this.describe(); // Nothing of another program is deleted.
    for (const stream of [`KV_${this.#place.name}`, this.#place.name]) {
      await this.#manager.streams.delete(stream).catch((error) => {
        if (codeOf(error) !== JetStreamApiCodes.StreamNotFound) throw new Error(explain(error));
      });
    }
  }
}
