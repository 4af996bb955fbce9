/**
 * Creates, inspects and deletes the stream and the bucket of a replicated store, and tracks whether
 * their settings are safe.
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
import type { Millis } from "../../../base/process.ts";
import { pause } from "../../../os/pause.ts";
import type { NatsLocation } from "./nats_connection.ts";
import {
  apiErrorCode,
  describeNatsError,
  findPermissionError,
  isAccountWithoutJetStream,
  UnusableStoreError,
} from "./nats_errors.ts";
import { requireDeleteAccess, requireWriteAccess } from "./nats_permissions.ts";
import {
  describeIfForeign,
  describeUnsafeSettings,
  entrySubject,
  spareEntryCount,
  STORE_PARTS,
  type StorePart,
  STREAM_DESCRIPTION,
  streamName,
} from "./stream_config.ts";

/** The servers' information about the stream and the bucket. A part that doesn't exist is null. */
export type StoreParts = Readonly<Record<StorePart, StreamInfo | null>>;

/** The servers announce changes to a stream on the subject `<prefix>.<action>.<stream>`. */
const ADVISORY_PREFIX = "$JS.EVENT.ADVISORY.STREAM";

/** The suffix of a temporary stream's name. No group can have such a name. */
const TEMP_STREAM_SUFFIX = "=trial";

/** A server that is shutting down briefly reports that no account has JetStream. */
const SHUTDOWN_RETRY_DELAY_MS: Millis = 500;

/** An upper bound on a server's overhead per entry: its subject, its headers, and 34 bytes. */
const RECORD_OVERHEAD_BYTES = 256;

/** JetStream's error for an account that has reached its maximum number of streams. */
const TOO_MANY_STREAMS_CODE = 10027;

/** Whether a store works even if the login has no permission for this subject. */
export function isOptionalSubject(subject: string): boolean {
  return subject.startsWith(ADVISORY_PREFIX) || subject.endsWith(TEMP_STREAM_SUFFIX) ||
    ["$JS.API.INFO", "$JS.API.STREAM.NAMES", "$JS.API.STREAM.LIST"].includes(subject);
}

/**
 * The administrative calls for one group's store. Unless documented otherwise, they throw an error
 * with a one-line message: an {@linkcode UnusableStoreError}, or a plain `Error` after which a
 * retry may succeed.
 */
export class StreamAdmin {
  readonly #location: NatsLocation;
  readonly #connection: NatsConnection;
  readonly #client: JetStreamClient;
  readonly #manager: JetStreamManager;
  readonly #onSettingsChecked: () => void;
  /** The latest information about each part. */
  readonly #latestInfo: Record<StorePart, StreamInfo | null> = { stream: null, bucket: null };
  /**
   * The parts whose settings may have changed since they were fetched, each with a token that is
   * replaced on every change. A part is removed only by the reply to a request that was sent after
   * the latest change.
   */
  readonly #staleParts = new Map<StorePart, symbol>(STORE_PARTS.map((part) => [part, Symbol()]));
  #unsafeReason: string | null = null;
  /** Whether a part of this store has been seen, even if it has since been deleted. */
  #hasExisted = false;

  /** @param onSettingsChecked Called whenever {@linkcode unsafeSettings} may have changed. */
  constructor(
    location: NatsLocation,
    connection: NatsConnection,
    client: JetStreamClient,
    manager: JetStreamManager,
    onSettingsChecked: () => void,
  ) {
    this.#location = location;
    this.#connection = connection;
    this.#client = client;
    this.#manager = manager;
    this.#onSettingsChecked = onSettingsChecked;
    for (const part of STORE_PARTS) this.#subscribeToAdvisories(part);
  }

  /** Returns why writing is unsafe according to the latest information, or null if it is safe. */
  unsafeSettings(): string | null {
    return this.#unsafeReason;
  }

  /** Whether the settings may have changed since they were last checked. */
  get isStale(): boolean {
    return this.#staleParts.size > 0;
  }

  /** Records that a part's settings may have changed. */
  markStale(part: StorePart): void {
    this.#staleParts.set(part, Symbol());
  }

  /** Fetches and checks the settings of the parts that may have changed. */
  async refresh(): Promise<void> {
    while (this.isStale) {
      await Promise.all([...this.#staleParts.keys()].map((part) => this.#fetchInfo(part)));
    }
  }

  /** @throws {Error} if the stream is known to refuse direct reads. */
  requireReadable(): void {
    if (this.#latestInfo.stream?.config.allow_direct === false) {
      throw new Error(this.#findProblem("stream")!);
    }
  }

  /**
   * Whether {@linkcode throwIfOverflow} must be called before an append. Before NATS 2.10.5, a
   * server ignores a record's overhead when it checks `max_bytes`, and then drops the oldest entry
   * despite `discard: new`.
   */
  get mayOverflow(): boolean {
    return (this.#latestInfo.stream?.config.max_bytes ?? 0) > 0 &&
      /^2\.(?:\d\.|10\.[0-4]\b)/.test(this.#connection.info?.version ?? "");
  }

  /**
   * @throws {Error} as a newer server would, if the entry at `index` is the stream's next entry and
   * doesn't fit.
   */
  async throwIfOverflow(index: number, entryBytes: number): Promise<void> {
    const { config, state } = await this.#manager.streams.info(this.#location.name);
    const isFull = config.max_bytes > 0 &&
      state.bytes + entryBytes + RECORD_OVERHEAD_BYTES >= config.max_bytes;
    if (!isFull || state.last_seq !== index - 1) return;
    throw new JetStreamApiError({
      code: 503,
      err_code: 10077,
      description: "maximum bytes exceeded",
    });
  }

  /**
   * Whether the entry at `index` might use one of the spare slots that `spareEntryCount` reserves.
   * If so, call {@linkcode throwIfSpareEntry} before appending an entry with messages or padding.
   */
  mayTakeSpareEntry(index: number): boolean {
    return this.#latestInfo.stream !== null && takesSpareEntry(this.#latestInfo.stream, index);
  }

  /**
   * @throws {Error} as a server does at `max_msgs`, if the entry at `index` is the stream's next
   * entry and only spare slots are left.
   */
  async throwIfSpareEntry(index: number): Promise<void> {
    const info = await this.#fetchInfo("stream");
    if (info?.state.last_seq === index - 1 && takesSpareEntry(info, index)) {
      throw new Error("maximum messages exceeded");
    }
  }

  /**
   * Returns how many more bytes the account may store in a stream with this many replicas, or
   * Infinity if that is unknown.
   */
  async accountFreeBytes(replicas = 1): Promise<number> {
    const account = await ifPermitted(() => this.#manager.getAccountInfo());
    if (account === null) return Infinity;
    const tier = findTier(account, replicas);
    const { limits, storage } = tier ?? account;
    if (limits.max_storage <= 0) return Infinity;
    // The usage counts the bytes of every replica. The limit does too, unless it is a tier's limit.
    return limits.max_storage / (tier === undefined ? replicas : 1) - storage / replicas;
  }

  /**
   * Fetches both parts, and throws if either of them doesn't belong to this group. Unsafe settings
   * don't cause an error here.
   */
  async inspect(): Promise<StoreParts> {
    const [stream, bucket] = await Promise.all([
      this.#fetchInfo("stream"),
      this.#fetchInfo("bucket"),
    ]);
    const parts: StoreParts = { stream, bucket };
    for (const part of STORE_PARTS) {
      const reason = parts[part] &&
        describeIfForeign(this.#location.name, part, { ...parts[part].config });
      if (reason !== null) throw new UnusableStoreError(reason);
    }
    this.#hasExisted ||= stream !== null || bucket !== null;
    return parts;
  }

  /**
   * The number of replicas for a new stream: one on a standalone server, three in a cluster, or
   * five if at least five servers are configured.
   */
  get newReplicaCount(): number {
    return !this.#connection.info?.cluster ? 1 : this.#location.servers.length < 5 ? 3 : 5;
  }

  /**
   * Creates the missing parts. They have no age or size limits, since only the td rule may drop
   * messages.
   */
  async create(): Promise<void> {
    const { name } = this.#location;
    const { stream, bucket } = await this.inspect();
    if (stream !== null && bucket !== null) return;
    if (!this.#hasExisted) {
      await this.#checkSimilarNames();
      await requireWriteAccess(this.#connection, name);
    }
    const replicas = stream?.config.num_replicas ?? this.newReplicaCount;
    await this.#checkAccountLimits(replicas, stream === null && bucket === null);
    try {
      if (stream === null) {
        await this.#manager.streams.add({
          name,
          description: STREAM_DESCRIPTION,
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
      throw toAdminError(error, `the stream can't be made on ${replicas} servers: `);
    }
    // Inspect the parts again: the client library accepts any stream with the bucket's name as the
    // bucket, even a stream that was created concurrently.
    await this.inspect();
  }

  /** Creates the bucket, unless it already exists. */
  async #createBucket(replicas: number): Promise<void> {
    const options = { description: STREAM_DESCRIPTION, replicas, history: 1, allow_direct: false };
    await new Kvm(this.#client).create(this.#location.name, options);
  }

  /**
   * Checks that the stream can be replaced, and ensures that there is a suitable bucket for the new
   * stream. An existing bucket is kept unless its settings would be unsafe. The old stream isn't
   * changed.
   *
   * @param bytes The size of the new stream.
   */
  async prepareNewStream(bytes: number): Promise<void> {
    const { name } = this.#location;
    const { stream, bucket } = await this.inspect();
    const isNew = stream === null && bucket === null;
    const replicas = this.newReplicaCount;
    if (!this.#hasExisted) await this.#checkSimilarNames();
    await requireWriteAccess(this.#connection, name);
    if (!isNew) await requireDeleteAccess(this.#connection, name);
    await this.#checkAccountLimits(replicas, isNew);
    await this.#requireSpace(bytes, stream);
    if (bucket !== null) {
      if (describeUnsafeSettings(name, "bucket", { ...bucket.config }, replicas) === null) return;
      await this.#delete(streamName(name, "bucket"));
    }
    await this.#createBucket(replicas).catch((error) => {
      throw toAdminError(error, `the stream can't be made on ${replicas} servers: `);
    });
    await this.inspect();
  }

  /** Throws if a stream of this size wouldn't fit even after the old stream is deleted. */
  async #requireSpace(bytes: number, oldStream: StreamInfo | null): Promise<void> {
    const replicas = this.newReplicaCount;
    const freedBytes = oldStream === null
      ? 0
      : oldStream.state.bytes * oldStream.config.num_replicas / replicas;
    const freeBytes = await this.accountFreeBytes(replicas) + freedBytes;
    if (bytes > freeBytes) {
      throw new Error(
        `nothing was deleted, because the copy needs ${formatMebibytes(bytes)} and the account ` +
          `has room for ${formatMebibytes(Math.max(0, freeBytes))}: raise its JetStream limit ` +
          "(max_file)",
      );
    }
    // Clients can't read a server's storage limit, but the server refuses a reservation that
    // exceeds the limit.
    const reservedBytes = bytes + await this.#unreservedBytes() -
      Math.max(0, oldStream?.config.max_bytes ?? 0);
    await this.#checkPlacement(reservedBytes, `no stream of ${formatMebibytes(bytes)}`);
  }

  /**
   * Returns the bytes that the account's other streams store without a reservation. Returns 0 in a
   * cluster, where those streams may be on other servers.
   */
  async #unreservedBytes(): Promise<number> {
    if (this.newReplicaCount > 1) return 0;
    let bytes = 0;
    const streams = await ifPermitted(() => Array.fromAsync(this.#manager.streams.list())) ?? [];
    for (const { config: { name, storage, max_bytes }, state } of streams) {
      const isOtherFileStream = name !== this.#location.name && storage === StorageType.File;
      if (isOtherFileStream && max_bytes <= 0) bytes += state.bytes;
    }
    return bytes;
  }

  /** Deletes the stream if it exists, and keeps the bucket. */
  async deleteStream(): Promise<void> {
    if (await this.#fetchInfo("stream") !== null) await this.#delete(this.#location.name);
  }

  /**
   * Deletes both parts regardless of their settings. Deletes nothing if it would be impossible to
   * recreate the parts and write to them.
   */
  async destroy(): Promise<void> {
    const parts = await this.inspect();
    if (parts.stream === null && parts.bucket === null) return;
    await requireWriteAccess(this.#connection, this.#location.name);
    await requireDeleteAccess(this.#connection, this.#location.name);
    await this.#checkAccountLimits(this.newReplicaCount, false);
    if (this.newReplicaCount > 1) await this.#checkPlacement();
    for (const part of ["bucket", "stream"] as const) {
      if (parts[part] !== null) await this.#delete(streamName(this.#location.name, part));
    }
  }

  /**
   * Subscribes to the announcements of changes to a part. A stream sends its advisories and its
   * acknowledgements through one queue, so a change is known before any later write is confirmed.
   * If the login isn't allowed to subscribe, only the periodic inspections detect a change.
   */
  #subscribeToAdvisories(part: StorePart): void {
    // An advisory can be lost during a leader election. The bucket's elections are ignored, because
    // they must not delay writes to the stream.
    const actions = ["CREATED", "UPDATED", ...(part === "stream" ? ["LEADER_ELECTED"] : [])];
    this.#connection.subscribe(`${ADVISORY_PREFIX}.*.${streamName(this.#location.name, part)}`, {
      callback: (error, advisory) => {
        if (error !== null || !actions.includes(advisory.subject.split(".").at(-2)!)) return;
        this.markStale(part);
        this.refresh().catch(() => {}); // The part stays stale, so the next write fetches it again.
      },
    });
  }

  async #fetchInfo(part: StorePart): Promise<StreamInfo | null> {
    const token = this.#staleParts.get(part);
    const fetchInfo = () => this.#manager.streams.info(streamName(this.#location.name, part));
    const info = await fetchInfo().catch(async (error) => {
      if (!isAccountWithoutJetStream(error)) throw error;
      await pause(SHUTDOWN_RETRY_DELAY_MS);
      return await fetchInfo();
    }).catch((error) => {
      if (apiErrorCode(error) === JetStreamApiCodes.StreamNotFound) return null;
      throw toAdminError(error);
    });
    if (token === this.#staleParts.get(part)) {
      this.#staleParts.delete(part);
      this.#latestInfo[part] = info;
      this.#unsafeReason = this.#findProblem("stream") ?? this.#findProblem("bucket");
      this.#onSettingsChecked();
    }
    return info;
  }

  #findProblem(part: StorePart): string | null {
    const info = this.#latestInfo[part];
    if (info === null) return null; // The replication protocol handles a missing part.
    const { name } = this.#location;
    const settings = { ...info.config };
    const streamReplicas = this.#latestInfo.stream?.config.num_replicas ?? 1;
    return describeIfForeign(name, part, settings) ??
      describeUnsafeSettings(name, part, settings, streamReplicas);
  }

  /**
   * Rejects a name that differs only in case from an existing stream's name. A server stores each
   * stream in a folder with the stream's name, and doesn't check whether its file system is
   * case-insensitive, as is usual on macOS and Windows. Clients can't detect such a file system.
   */
  async #checkSimilarNames(): Promise<void> {
    const ownNames = STORE_PARTS.map((part) => streamName(this.#location.name, part));
    const names = await ifPermitted(() => Array.fromAsync(this.#manager.streams.names())) ?? [];
    const similarName = names.find((name) =>
      ownNames.some((ownName) => ownName !== name && ownName.toLowerCase() === name.toLowerCase())
    );
    if (similarName === undefined) return;
    throw new UnusableStoreError(
      `the name differs only in case from that of the stream ${similarName}, so a server's disk may ` +
        "confuse the two: end the URL with another /NAME",
    );
  }

  /**
   * Checks that enough servers are available for a new stream, by creating a temporary stream.
   * There is no other way to find out: a majority of the servers is enough to delete a stream, but
   * creating a stream needs all of its replicas.
   *
   * @param reservedBytes If positive, the space that each replica must have.
   */
  async #checkPlacement(reservedBytes = 0, failureSubject = "no stream"): Promise<void> {
    const { streams } = this.#manager;
    const name = this.#location.name + TEMP_STREAM_SUFFIX;
    const subjects = [`mpcomm.${this.#location.name}.trial`];
    const replicas = this.newReplicaCount;
    try {
      // A killed command may have left the temporary stream behind. Deleting it also tests the
      // delete permission.
      await streams.delete(name).catch((error) => {
        if (apiErrorCode(error) !== JetStreamApiCodes.StreamNotFound) throw error;
      });
      await streams.add({
        name,
        description: STREAM_DESCRIPTION,
        subjects,
        num_replicas: replicas,
      });
      try {
        // Reserve with an update, because creating a stream with `max_bytes` would count the old
        // stream's data as used.
        if (reservedBytes > 0) await streams.update(name, { max_bytes: reservedBytes });
      } finally {
        await this.#delete(name);
      }
    } catch (error) {
      // These errors concern only the temporary stream, not the store's own streams.
      if (
        findPermissionError(error) !== undefined || apiErrorCode(error) === TOO_MANY_STREAMS_CODE
      ) {
        return;
      }
      const placementNote = replicas > 1 ? ` on ${replicas} servers` : "";
      throw toAdminError(
        error,
        `nothing was deleted, because ${failureSubject} can be created${placementNote}: `,
      );
    }
  }

  async #delete(stream: string): Promise<void> {
    await this.#manager.streams.delete(stream).catch((error) => {
      if (apiErrorCode(error) !== JetStreamApiCodes.StreamNotFound) throw toAdminError(error);
    });
  }

  /**
   * Checks the account's limits up front, so that the operation doesn't fail halfway.
   *
   * @param isNew Whether both parts have yet to be created.
   */
  async #checkAccountLimits(replicas: number, isNew: boolean): Promise<void> {
    const account = await ifPermitted(() => this.#manager.getAccountInfo());
    if (account === null) return;
    const { limits, streams } = findTier(account, replicas) ?? account;
    if (limits.max_bytes_required) {
      throw new UnusableStoreError(
        "the NATS account requires a size limit for every new stream (max_bytes_required), and " +
          "mpcomm sets none: remove that requirement",
      );
    }
    if (!isNew || limits.max_streams <= 0 || streams + STORE_PARTS.length <= limits.max_streams) {
      return;
    }
    // Another coordinator may be creating this same store.
    if (await this.#fetchInfo("stream") !== null) return;
    throw new UnusableStoreError(
      `the NATS account has ${streams} of its ${limits.max_streams} streams (max_streams), and a ` +
        `store needs ${STORE_PARTS.length}: raise that limit`,
    );
  }
}

/**
 * Whether the entry at `index` would use a spare slot, assuming no deletions since `state` was
 * fetched.
 */
function takesSpareEntry({ config, state }: StreamInfo, index: number): boolean {
  const entryCountAfterAppend = state.messages + index - state.last_seq;
  return config.max_msgs > 0 &&
    entryCountAfterAppend > config.max_msgs - spareEntryCount(config.max_msgs);
}

/**
 * Returns the usage and limits for streams with this many replicas, if the account has a separate
 * tier for such streams.
 */
function findTier(account: JetStreamAccountStats, replicas: number) {
  const tiers: Readonly<Record<string, JetStreamUsageAccountLimits | undefined>> = account.tiers ??
    {};
  return tiers[`R${replicas}`];
}

function formatMebibytes(bytes: number): string {
  return `${(bytes / 2 ** 20).toFixed(1)} MiB`;
}

/** Makes a call, and returns null if the login doesn't have the permission for it. */
async function ifPermitted<T>(call: () => Promise<T>): Promise<T | null> {
  try {
    return await call();
  } catch (error) {
    if (findPermissionError(error) !== undefined) return null;
    throw toAdminError(error);
  }
}

function toAdminError(error: unknown, prefix = ""): Error {
  const message = prefix + describeNatsError(error);
  return isAccountWithoutJetStream(error) ? new UnusableStoreError(message) : new Error(message);
}
