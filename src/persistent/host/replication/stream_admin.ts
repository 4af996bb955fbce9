/**
 * Creates, inspects and deletes the stream and the bucket of a replicated store, and keeps track of
 * whether their settings are safe.
 *
 * @module
 */

import {
  DiscardPolicy,
  type JetStreamAccountStats,
  JetStreamApiCodes,
  JetStreamApiError,
  type JetStreamClient,
  type JetStreamManager,
  type JetStreamUsageAccountLimits,
  RetentionPolicy,
  StorageType,
  type StreamInfo,
} from "@nats-io/jetstream";
import { Kvm } from "@nats-io/kv";
import type { NatsConnection } from "@nats-io/transport-node";
import { pause } from "../../../core/host/pause.ts";
import type { Millis } from "../../../core/protocol/process.ts";
import type { NatsPlace } from "./nats_connection.ts";
import {
  codeOf,
  explain,
  isAccountWithoutJetStream,
  permissionErrorOf,
  Unusable,
} from "./nats_errors.ts";
import { requireDeleteAccess, requireWriteAccess } from "./nats_permissions.ts";
import {
  DESCRIPTION,
  entrySubject,
  type Part,
  PARTS,
  spareEntries,
  streamName,
  whyForeign,
  whyUnsafe,
} from "./stream_config.ts";

/** What the servers know of each part; null for one that doesn't exist. */
export type Parts = Readonly<Record<Part, StreamInfo | null>>;

/** The servers announce changes of a stream on `ADVISORIES.ACTION.STREAM`. */
const ADVISORIES = "$JS.EVENT.ADVISORY.STREAM";

/** Ends the name of a temporary stream. No group has such a name. */
const TRIAL_SUFFIX = "=trial";

/** A server that is shutting down briefly says that no account has JetStream. */
const SHUTDOWN_MS: Millis = 500;

/** At most what a server stores with an entry: its subject, its headers, and 34 bytes. */
const RECORD_OVERHEAD_BYTES = 256;

/** JetStream's error for an account that has all the streams it may have. */
const TOO_MANY_STREAMS = 10027;

/** Whether a store works without the permission for this subject. */
export function isOptionalSubject(subject: string): boolean {
  return subject.startsWith(ADVISORIES) || subject.endsWith(TRIAL_SUFFIX) ||
    ["$JS.API.INFO", "$JS.API.STREAM.NAMES", "$JS.API.STREAM.LIST"].includes(subject);
}

/** The administrative calls for one group's store. Unless they say otherwise, they throw in one line:
 * an {@linkcode Unusable}, or a plain `Error` after which another attempt may succeed. */
export class StreamAdmin {
  readonly #place: NatsPlace;
  readonly #connection: NatsConnection;
  readonly #client: JetStreamClient;
  readonly #manager: JetStreamManager;
  readonly #onChecked: () => void;
  /** The latest answer about each part. */
  readonly #known: Record<Part, StreamInfo | null> = { stream: null, bucket: null };
  /** The parts whose settings may have changed since that answer, each with a token that is replaced
   * at every change. Only an answer to a request made after the change removes a part. */
  readonly #stale = new Map<Part, symbol>(PARTS.map((part) => [part, Symbol()]));
  #unsafe: string | null = null;
  /** Whether a part of this store has been seen, even if it was deleted since. */
  #hasExisted = false;

  /** @param onChecked Called whenever {@linkcode unsafeSettings} may have changed. */
  constructor(
    place: NatsPlace,
    connection: NatsConnection,
    client: JetStreamClient,
    manager: JetStreamManager,
    onChecked: () => void,
  ) {
    this.#place = place;
    this.#connection = connection;
    this.#client = client;
    this.#manager = manager;
    this.#onChecked = onChecked;
    for (const part of PARTS) this.#followAdvisories(part);
  }

  /** Why nothing may be written, as of the latest answer of the servers; null if all is safe. */
  unsafeSettings(): string | null {
    return this.#unsafe;
  }

  /** Whether a change has been announced that hasn't been checked yet. */
  get isStale(): boolean {
    return this.#stale.size > 0;
  }

  /** Notes that a part's settings may have changed. */
  markStale(part: Part): void {
    this.#stale.set(part, Symbol());
  }

  /** Checks the parts that may have changed. */
  async refresh(): Promise<void> {
    while (this.isStale) await Promise.all([...this.#stale.keys()].map((one) => this.#info(one)));
  }

  /** @throws {Error} if the stream is known to refuse direct reads. */
  requireReadable(): void {
    if (this.#known.stream?.config.allow_direct === false) throw new Error(this.#check("stream")!);
  }

  /** Whether an append needs {@linkcode refuseOverflow}. Before 2.10.5, a server leaves out a record's
   * overhead when it checks `max_bytes`, and then drops the oldest entry despite `discard: new`. */
  get mayOverflow(): boolean {
    return (this.#known.stream?.config.max_bytes ?? 0) > 0 &&
      /^2\.(?:\d\.|10\.[0-4]\b)/.test(this.#connection.info?.version ?? "");
  }

  /** @throws {Error} as a later server would, if this is the next entry and doesn't fit. */
  async refuseOverflow(index: number, entryBytes: number): Promise<void> {
    const { config, state } = await this.#manager.streams.info(this.#place.name);
    const isFull = config.max_bytes > 0 &&
      state.bytes + entryBytes + RECORD_OVERHEAD_BYTES >= config.max_bytes;
    if (!isFull || state.last_seq !== index - 1) return;
    throw new JetStreamApiError({
      code: 503,
      err_code: 10077,
      description: "maximum bytes exceeded",
    });
  }

  /** Whether an entry with messages or padding needs {@linkcode refuseSpareEntry}. */
  mayTakeSpareEntry(index: number): boolean {
    return this.#known.stream !== null && takesSpareEntry(this.#known.stream, index);
  }

  /** @throws {Error} as a server does at `max_msgs`, if this is the next entry and only spare ones are
   * left. */
  async refuseSpareEntry(index: number): Promise<void> {
    const info = await this.#info("stream");
    if (info?.state.last_seq === index - 1 && takesSpareEntry(info, index)) {
      throw new Error("maximum messages exceeded");
    }
  }

  /** How much more the account may store in a stream on this many servers; Infinity if that isn't known. */
  async accountRoom(replicas = 1): Promise<number> {
    const account = await optional(() => this.#manager.getAccountInfo());
    if (account === null) return Infinity;
    const tier = tierOf(account, replicas);
    const { limits, storage } = tier ?? account;
    if (limits.max_storage <= 0) return Infinity;
    // The usage counts every replica. So does the limit, unless it is that of a tier.
    return limits.max_storage / (tier === undefined ? replicas : 1) - storage / replicas;
  }

  /** Looks up both parts, and refuses those that aren't this group's. Their settings may be unsafe. */
  async inspect(): Promise<Parts> {
    const [stream, bucket] = await Promise.all([this.#info("stream"), this.#info("bucket")]);
    const parts: Parts = { stream, bucket };
    for (const part of PARTS) {
      const reason = parts[part] && whyForeign(this.#place.name, part, { ...parts[part].config });
      if (reason !== null) throw new Unusable(reason);
    }
    this.#hasExisted ||= stream !== null || bucket !== null;
    return parts;
  }

  /** The number of servers for a new stream: three of a cluster, or five if that many are named. */
  get newReplicas(): number {
    return !this.#connection.info?.cluster ? 1 : this.#place.servers.length < 5 ? 3 : 5;
  }

  /** Creates the parts that don't exist. They have no limits of age or size, since only the td rule
   * may drop messages. */
  async create(): Promise<void> {
    const { name } = this.#place;
    const { stream, bucket } = await this.inspect();
    if (stream !== null && bucket !== null) return;
    if (!this.#hasExisted) {
      await this.#refuseSimilarNames();
      await requireWriteAccess(this.#connection, name);
    }
    const replicas = stream?.config.num_replicas ?? this.newReplicas;
    await this.#refuseAccountLimits(replicas, stream === null && bucket === null);
    try {
      if (stream === null) {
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
      await this.#createBucket(replicas);
    } catch (error) {
      throw failure(error, `the stream can't be made on ${replicas} servers: `);
    }
    // The client takes any stream with the bucket's name for the bucket, even one created just now.
    await this.inspect();
  }

  /** Does nothing if it exists. */
  async #createBucket(replicas: number): Promise<void> {
    const options = { description: DESCRIPTION, replicas, history: 1, allow_direct: false };
    await new Kvm(this.#client).create(this.#place.name, options);
  }

  /** Checks that the stream can be replaced, and makes sure that there is a bucket that suits a new one. An
   * existing bucket is kept unless its settings would be unsafe. The stream isn't changed.
   *
   * @param bytes The size that the new stream will have. */
  async prepareNewStream(bytes: number): Promise<void> {
    const { name } = this.#place;
    const { stream, bucket } = await this.inspect();
    const isNew = stream === null && bucket === null;
    const replicas = this.newReplicas;
    if (!this.#hasExisted) await this.#refuseSimilarNames();
    await requireWriteAccess(this.#connection, name);
    if (!isNew) await requireDeleteAccess(this.#connection, name);
    await this.#refuseAccountLimits(replicas, isNew);
    await this.#requireRoom(bytes, stream);
    if (bucket !== null) {
      if (whyUnsafe(name, "bucket", { ...bucket.config }, replicas) === null) return;
      await this.#delete(streamName(name, "bucket"));
    }
    await this.#createBucket(replicas).catch((error) => {
      throw failure(error, `the stream can't be made on ${replicas} servers: `);
    });
    await this.inspect();
  }

  /** Refuses a stream of this size that wouldn't fit even without the old one. */
  async #requireRoom(bytes: number, old: StreamInfo | null): Promise<void> {
    const replicas = this.newReplicas;
    const freed = old === null ? 0 : old.state.bytes * old.config.num_replicas / replicas;
    const room = await this.accountRoom(replicas) + freed;
    if (bytes > room) {
      throw new Error(
        `nothing is deleted, since the copy needs ${
          mebibytes(bytes)
        } and the account has room for ` +
          `${mebibytes(Math.max(0, room))}: raise its JetStream limit (max_file)`,
      );
    }
    // No client can read a server's limit, but the server refuses to reserve more than that.
    const reservation = bytes + await this.#unreservedBytes() -
      Math.max(0, old?.config.max_bytes ?? 0);
    await this.#tryPlacement(reservation, `no stream of ${mebibytes(bytes)}`);
  }

  /** What the account's other streams store without a reservation; 0 in a cluster, where they may be on
   * other servers. */
  async #unreservedBytes(): Promise<number> {
    if (this.newReplicas > 1) return 0;
    let bytes = 0;
    const streams = await optional(() => Array.fromAsync(this.#manager.streams.list())) ?? [];
    for (const { config: { name, storage, max_bytes }, state } of streams) {
      const isOther = name !== this.#place.name && storage === StorageType.File;
      if (isOther && max_bytes <= 0) bytes += state.bytes;
    }
    return bytes;
  }

  /** Deletes the stream, if it exists, and leaves the bucket. */
  async deleteStream(): Promise<void> {
    if (await this.#info("stream") !== null) await this.#delete(this.#place.name);
  }

  /** Deletes the parts that exist, whatever their settings, unless they couldn't be created and
   * written again. */
  async destroy(): Promise<void> {
    const parts = await this.inspect();
    if (parts.stream === null && parts.bucket === null) return;
    await requireWriteAccess(this.#connection, this.#place.name);
    await requireDeleteAccess(this.#connection, this.#place.name);
    await this.#refuseAccountLimits(this.newReplicas, false);
    if (this.newReplicas > 1) await this.#tryPlacement();
    for (const part of ["bucket", "stream"] as const) {
      if (parts[part] !== null) await this.#delete(streamName(this.#place.name, part));
    }
  }

  /** A stream sends its advisories and its confirmations through one queue. So a change is known before
   * any later write is confirmed. Without the permission, only periodic inspections find it. */
  #followAdvisories(part: Part): void {
    // An election can lose an advisory. One of the bucket must not hold up entries, though.
    const actions = ["CREATED", "UPDATED", ...(part === "stream" ? ["LEADER_ELECTED"] : [])];
    this.#connection.subscribe(`${ADVISORIES}.*.${streamName(this.#place.name, part)}`, {
      callback: (error, advisory) => {
        if (error !== null || !actions.includes(advisory.subject.split(".").at(-2)!)) return;
        this.markStale(part);
        this.refresh().catch(() => {}); // The part stays stale, so the next write asks again.
      },
    });
  }

  async #info(part: Part): Promise<StreamInfo | null> {
    const token = this.#stale.get(part);
    const ask = () => this.#manager.streams.info(streamName(this.#place.name, part));
    const info = await ask().catch(async (error) => {
      if (!isAccountWithoutJetStream(error)) throw error;
      await pause(SHUTDOWN_MS);
      return await ask();
    }).catch((error) => {
      if (codeOf(error) === JetStreamApiCodes.StreamNotFound) return null;
      throw failure(error);
    });
    if (token === this.#stale.get(part)) {
      this.#stale.delete(part);
      this.#known[part] = info;
      this.#unsafe = this.#check("stream") ?? this.#check("bucket");
      this.#onChecked();
    }
    return info;
  }

  #check(part: Part): string | null {
    const info = this.#known[part];
    if (info === null) return null; // The replication protocol deals with a missing part.
    const { name } = this.#place;
    const settings = { ...info.config };
    const streamReplicas = this.#known.stream?.config.num_replicas ?? 1;
    return whyForeign(name, part, settings) ?? whyUnsafe(name, part, settings, streamReplicas);
  }

  /** A server keeps each stream in a folder of that name, and doesn't check whether its disk ignores
   * case, as is usual on macOS and Windows. No client can find that out. */
  async #refuseSimilarNames(): Promise<void> {
    const own = PARTS.map((part) => streamName(this.#place.name, part));
    const names = await optional(() => Array.fromAsync(this.#manager.streams.names())) ?? [];
    const similar = names.find((name) =>
      own.some((one) => one !== name && one.toLowerCase() === name.toLowerCase())
    );
    if (similar === undefined) return;
    throw new Unusable(
      `the name differs only in case from that of the stream ${similar}, so a server's disk may ` +
        "confuse the two: end the URL with another /NAME",
    );
  }

  /** A majority of the servers can delete a stream, but it takes all of a new one's to create it. Only
   * an attempt shows whether there are enough.
   *
   * @param reservedBytes The room that each of them must have, if positive. */
  async #tryPlacement(reservedBytes = 0, what = "no stream"): Promise<void> {
    const { streams } = this.#manager;
    const name = this.#place.name + TRIAL_SUFFIX;
    const subjects = [`mpcomm.${this.#place.name}.trial`];
    const replicas = this.newReplicas;
    try {
      // A command that was killed may have left it. This also tests the permission to delete it.
      await streams.delete(name).catch((error) => {
        if (codeOf(error) !== JetStreamApiCodes.StreamNotFound) throw error;
      });
      await streams.add({ name, description: DESCRIPTION, subjects, num_replicas: replicas });
      try {
        // Unlike a new stream's, this reservation doesn't count what the old stream stores.
        if (reservedBytes > 0) await streams.update(name, { max_bytes: reservedBytes });
      } finally {
        await this.#delete(name);
      }
    } catch (error) {
      // Neither says anything about the store's own streams.
      if (permissionErrorOf(error) !== undefined || codeOf(error) === TOO_MANY_STREAMS) return;
      const where = replicas > 1 ? ` on ${replicas} servers` : "";
      throw failure(error, `nothing is deleted, since ${what} can be made${where}: `);
    }
  }

  async #delete(stream: string): Promise<void> {
    await this.#manager.streams.delete(stream).catch((error) => {
      if (codeOf(error) !== JetStreamApiCodes.StreamNotFound) throw failure(error);
    });
  }

  /** Refuses what would otherwise fail halfway.
   *
   * @param isNew Whether both parts have yet to be created. */
  async #refuseAccountLimits(replicas: number, isNew: boolean): Promise<void> {
    const account = await optional(() => this.#manager.getAccountInfo());
    if (account === null) return;
    const { limits, streams } = tierOf(account, replicas) ?? account;
    if (limits.max_bytes_required) {
      throw new Unusable(
        "the NATS account demands a size limit for every new stream (max_bytes_required), and " +
          "mpcomm sets none: remove that requirement",
      );
    }
    if (!isNew || limits.max_streams <= 0 || streams + PARTS.length <= limits.max_streams) return;
    // Another coordinator may be creating this very store.
    if (await this.#info("stream") !== null) return;
    throw new Unusable(
      `the NATS account has ${streams} of its ${limits.max_streams} streams (max_streams), and a ` +
        `store needs ${PARTS.length}: raise that limit`,
    );
  }
}

/** Assumes that nothing has been deleted since the servers gave this answer. */
function takesSpareEntry({ config, state }: StreamInfo, index: number): boolean {
  const count = state.messages + index - state.last_seq;
  return config.max_msgs > 0 && count > config.max_msgs - spareEntries(config.max_msgs);
}

/** The usage and limits for streams with this many replicas, if the account has separate ones. */
function tierOf(account: JetStreamAccountStats, replicas: number) {
  const tiers: Readonly<Record<string, JetStreamUsageAccountLimits | undefined>> = account.tiers ??
    {};
  return tiers[`R${replicas}`];
}

function mebibytes(bytes: number): string {
  return `${(bytes / 2 ** 20).toFixed(1)} MiB`;
}

/** Makes a call for which the login may lack the permission; null if it does. */
async function optional<T>(call: () => Promise<T>): Promise<T | null> {
  try {
    return await call();
  } catch (error) {
    if (permissionErrorOf(error) !== undefined) return null;
    throw failure(error);
  }
}

function failure(error: unknown, prefix = ""): Error {
  const message = prefix + explain(error);
  return isAccountWithoutJetStream(error) ? new Unusable(message) : new Error(message);
}
