/**
 * Determines the durability of a JetStream acknowledgement.
 *
 * An acknowledged write is on disk only if every server that hosts the stream runs with
 * `sync_interval: always`. Clients can't see that setting, but a server's monitoring endpoint shows
 * it: `/varz` has included `jetstream.config.sync_always` since NATS 2.10, which introduced the
 * setting.
 */

import type { StreamInfo } from "@nats-io/jetstream";
import type { ServerInfo } from "@nats-io/transport-node";
import { type Address, formatAddress } from "../../../base/address.ts";
import type { Millis } from "../../../base/process.ts";
import type { Acknowledgement, ServerView } from "../../../persistent/wire/persistent_messages.ts";
import type { JetStream } from "./jet_stream.ts";
import type { FreeSpace } from "./server_quota.ts";

const MONITOR_TIMEOUT_MS: Millis = 1000;

/** Space to leave free on each server, for other clients' writes since the last query. */
const FREE_SPACE_MARGIN_BYTES = 64 * 1024;

/**
 * A server is reported as "away" (unreachable) after being silent for this long. The stream's
 * leader normally receives a message from each follower every second.
 */
const AWAY_AFTER_NS = 3e9;

/** The part of `/varz` that is used here. */
interface Varz {
  readonly server_name?: string;
  readonly version?: string;
  readonly cluster?: { readonly name?: string };
  /** The number of other servers that this one has routes to. */
  readonly remotes?: number;
  readonly jetstream?: {
    readonly config?: { readonly sync_always?: boolean; readonly max_storage?: number };
    readonly stats?: { readonly storage?: number };
    /**
     * The number of servers with JetStream, including offline servers and those in other clusters.
     */
    readonly meta?: { readonly cluster_size?: number };
  };
}

interface SyncSetting {
  readonly version: string;
  readonly syncs: boolean;
}

/**
 * Queries the servers for the stream's durability. Nothing is cached, since a server may restart
 * with a different configuration. An unreachable server confirms no writes, so its setting doesn't
 * matter.
 *
 * @param monitors The candidate addresses of the monitoring endpoints.
 * @throws {UnusableStoreError | Error} with a one-line message if the servers can't report which of
 * them host the stream.
 */
export async function detectDurability(
  jetStream: JetStream,
  monitors: readonly Address[],
): Promise<Acknowledgement> {
  const { server } = jetStream;
  const [info, varzByServer] = await Promise.all([
    jetStream.describe(),
    queryMonitors(server, monitors),
  ]);
  if (info === null) throw new Error("the stream has been deleted");
  if (server === undefined || server.cluster && !info.cluster?.leader) {
    throw new Error("the servers haven't elected a leader for the stream");
  }
  return determineDurability(
    streamServers(info, server.server_name),
    server,
    varzByServer,
    monitors,
  );
}

/**
 * Predicts the durability for a stream that doesn't exist yet. The stream may be placed on any
 * server of the cluster, so the result is `disk` only if all running JetStream servers sync every
 * write.
 *
 * @throws {Error} with a one-line message if too few servers are running for the stream.
 */
export async function predictDurability(
  jetStream: JetStream,
  monitors: readonly Address[],
): Promise<Acknowledgement> {
  const { server, admin: { newReplicaCount } } = jetStream;
  if (server === undefined) throw new Error("the connection to a server has ended");
  const varzByServer = await queryMonitors(server, monitors);
  const allVarz = [...varzByServer.values()];
  const jetStreamServerNames = new Set(server.jetstream ? [server.server_name] : []);
  for (const [name, { jetstream }] of varzByServer) {
    if (server.cluster && jetstream?.config !== undefined) jetStreamServerNames.add(name);
  }
  const runningCount = Math.max(0, ...allVarz.map(({ remotes = 0 }) => remotes + 1));
  const jetStreamCount = Math.max(
    0,
    ...allVarz.map((varz) => varz.jetstream?.meta?.cluster_size ?? 0),
  );
  const unmonitoredCount = runningCount -
    new Set([...varzByServer.keys(), ...jetStreamServerNames]).size;
  if (
    unmonitoredCount > 0 && jetStreamCount > jetStreamServerNames.size ||
    jetStreamServerNames.size === 0
  ) {
    jetStreamServerNames.add("another server");
  } else if (allVarz.length > 0 && jetStreamServerNames.size < newReplicaCount) {
    throw new Error(`the stream needs ${newReplicaCount} servers with JetStream, and fewer run`);
  }
  const replicaServers = [...jetStreamServerNames].map((
    name,
  ) => ({ name, state: "follower" } as const));
  return determineDurability(replicaServers, server, varzByServer, monitors);
}

function determineDurability(
  replicaServers: readonly Omit<ServerView, "syncs">[],
  server: ServerInfo,
  varzByServer: ReadonlyMap<string, Varz>,
  monitors: readonly Address[],
): Acknowledgement {
  const syncSettings = new Map<string, SyncSetting>();
  if (server.jetstream && !supportsSyncAlways(server.version)) {
    syncSettings.set(server.server_name, { ...server, syncs: false });
  }
  for (const [name, { version = "", jetstream }] of varzByServer) {
    // A server that has disabled JetStream confirms no writes, and is soon reported as unreachable.
    if (jetstream?.config === undefined) continue;
    syncSettings.set(name, { version, syncs: jetstream.config.sync_always === true });
  }
  const servers = replicaServers.map((replica) => ({
    ...replica,
    syncs: syncSettings.get(replica.name)?.syncs ?? null,
  }));
  // A running server that is partitioned from the stream's leader may start confirming writes again
  // at any time.
  const { name } = servers.find(({ syncs }) => syncs === false) ??
    servers.find(({ state, syncs }) => state !== "away" && syncs === null) ?? {};
  if (name === undefined) return { means: "disk", servers };
  return {
    means: "majority",
    servers,
    why: describeMissingSync(name, syncSettings.get(name), monitors),
  };
}

function describeMissingSync(
  name: string,
  setting: SyncSetting | undefined,
  monitors: readonly Address[],
): string {
  if (setting === undefined) {
    const triedAddresses = monitors.map(formatAddress).join(", ");
    return `whether ${name} syncs is unknown: its monitoring endpoint isn't at ${triedAddresses}`;
  }
  return supportsSyncAlways(setting.version)
    ? `${name} runs without sync_interval: always`
    : `${name} is NATS ${setting.version}, and only 2.10 and later have sync_interval: always`;
}

/** Whether the actual durability may be higher than the reported durability. */
export function isDurabilityUncertain({ means, servers = [] }: Acknowledgement): boolean {
  return means !== "disk" && servers.every(({ syncs }) => syncs !== false);
}

/** Returns the servers that host the stream, sorted by name. */
function streamServers(
  { cluster }: StreamInfo,
  connectedName: string,
): Omit<ServerView, "syncs">[] {
  const followers = (cluster?.replicas ?? []).map(({ name, current, offline, active }) => {
    // In an idle stream, a server that has exited stays `current`. A server that has never
    // contacted the leader has no `active` time.
    const isUnreachable = offline || active > AWAY_AFTER_NS || !active && !current;
    return { name, state: isUnreachable ? "away" : "follower" } as const;
  });
  return [{ name: cluster?.leader || connectedName, state: "leader" } as const, ...followers]
    .sort((one, other) => one.name < other.name ? -1 : 1);
}

function supportsSyncAlways(version: string): boolean {
  const [major = 0, minor = 0] = version.split(".").map(Number);
  return major > 2 || minor >= 10;
}

/**
 * Returns the free space that remains before one of the limits described in `server_quota.ts` is
 * reached.
 */
export async function findFreeSpace(
  jetStream: JetStream,
  monitors: readonly Address[],
): Promise<FreeSpace> {
  const { leader = "", replicas = [] } = (await jetStream.describe())?.cluster ?? {};
  if (replicas.length === 0) {
    const bytes = await jetStream.admin.accountFreeBytes();
    return { bytes, refusal: "resource limits exceeded for account" };
  }
  const varzByServer = await queryMonitors(jetStream.server, monitors);
  const freeBytes = [leader, ...replicas.map(({ name }) => name)].map((name) => {
    const { config, stats } = varzByServer.get(name)?.jetstream ?? {};
    return (config?.max_storage || Infinity) - (stats?.storage ?? 0);
  });
  return {
    bytes: Math.min(...freeBytes) - FREE_SPACE_MARGIN_BYTES,
    refusal: "insufficient resources",
  };
}

/** Returns the monitoring data of the servers in the cluster of `server`, by name. */
async function queryMonitors(
  server: ServerInfo | undefined,
  monitors: readonly Address[],
): Promise<Map<string, Varz>> {
  const varzByServer = new Map<string, Varz>();
  for (const varz of await Promise.all(monitors.map(queryMonitor))) {
    const isSameCluster = (varz?.cluster?.name ?? "") === (server?.cluster ?? "");
    if (varz?.server_name !== undefined && isSameCluster) varzByServer.set(varz.server_name, varz);
  }
  return varzByServer;
}

/**
 * Fetches `/varz`, or returns null if there is no monitoring endpoint at the address. Bypasses any
 * proxy that the environment configures.
 */
async function queryMonitor(address: Address): Promise<Varz | null> {
  using client = Deno.createHttpClient({
    proxy: { transport: "tcp", hostname: address.host, port: address.port },
  });
  const timeout = new AbortController();
  const timer = setTimeout(() => timeout.abort(), MONITOR_TIMEOUT_MS);
  try {
    const url = `http://${formatAddress(address)}/varz`;
    return await (await fetch(url, { client, signal: timeout.signal, redirect: "error" })).json();
  } catch {
    return null;
  } finally {
    clearTimeout(timer);
  }
}
