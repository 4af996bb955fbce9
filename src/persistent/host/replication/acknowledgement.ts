/**
 * Finds out what an acknowledgement of JetStream means.
 *
 * It is on disk only if each server that has the stream runs with `sync_interval: always`. No client
 * is told that. A server's monitoring endpoint is: `/varz` has `jetstream.config.sync_always`, from
 * 2.10 on, where the setting exists.
 *
 * @module
 */

import type { StreamInfo } from "@nats-io/jetstream";
import type { ServerInfo } from "@nats-io/transport-node";
import { type Address, formatAddress } from "../../../core/protocol/address.ts";
import type { Millis } from "../../../core/protocol/process.ts";
import type { Acknowledgement, ServerView } from "../../wire/persistent_messages.ts";
import type { JetStream } from "./jet_stream.ts";
import type { Room } from "./server_room.ts";

/** How long a monitoring endpoint may take. */
const ANSWER_MS: Millis = 1000;

/** What stays free on each server, for the writes of others since it was last asked. */
const MARGIN_BYTES = 64 * 1024;

/** The stream's leader hears from the others every second. */
const AWAY_NANOSECONDS = 3e9;

/** The part of `/varz` that is used here. */
interface Varz {
  readonly server_name?: string;
  readonly version?: string;
  readonly cluster?: { readonly name?: string };
  /** The number of other servers that it has routes to. */
  readonly remotes?: number;
  readonly jetstream?: {
    readonly config?: { readonly sync_always?: boolean; readonly max_storage?: number };
    readonly stats?: { readonly storage?: number };
    /** Counts the servers with JetStream: also absent ones, and those of other clusters. */
    readonly meta?: { readonly cluster_size?: number };
  };
}

/** What is known of a server. */
interface Known {
  readonly version: string;
  readonly syncs: boolean;
}

/**
 * Asks the servers. Nothing is remembered, since a server may come back with another configuration. One
 * that is away confirms nothing, so it needn't be known.
 *
 * @param monitors Where their monitoring endpoints may be.
 * @throws {Unusable | Error} in one line, if they can't say who has the stream.
 */
export async function findAcknowledgement(
  jetStream: JetStream,
  monitors: readonly Address[],
): Promise<Acknowledgement> {
  const { server } = jetStream;
  const [info, answers] = await Promise.all([jetStream.describe(), askMonitors(server, monitors)]);
  if (info === null) throw new Error("the stream has been deleted");
  if (server === undefined || server.cluster && !info.cluster?.leader) {
    throw new Error("the servers haven't elected a leader for the stream");
  }
  return judge(holdersOf(info, server.server_name), server, answers, monitors);
}

/**
 * What an acknowledgement will mean for a stream that has yet to be created. Any server of the cluster
 * may get it, so this is `disk` only if all that run with JetStream sync.
 *
 * @throws {Error} in one line, if too few servers run for that stream.
 */
export async function predictAcknowledgement(
  jetStream: JetStream,
  monitors: readonly Address[],
): Promise<Acknowledgement> {
  const { server, admin: { newReplicas } } = jetStream;
  if (server === undefined) throw new Error("the connection to a server has ended");
  const answers = await askMonitors(server, monitors);
  const all = [...answers.values()];
  const names = new Set(server.jetstream ? [server.server_name] : []);
  for (const [name, { jetstream }] of answers) {
    if (server.cluster && jetstream?.config !== undefined) names.add(name);
  }
  const running = Math.max(0, ...all.map(({ remotes = 0 }) => remotes + 1));
  const withJetStream = Math.max(0, ...all.map((one) => one.jetstream?.meta?.cluster_size ?? 0));
  const unseen = running - new Set([...answers.keys(), ...names]).size;
  if (unseen > 0 && withJetStream > names.size || names.size === 0) names.add("another server");
  else if (all.length > 0 && names.size < newReplicas) {
    throw new Error(`the stream needs ${newReplicas} servers with JetStream, and fewer run`);
  }
  const holders = [...names].map((name) => ({ name, state: "follower" } as const));
  return judge(holders, server, answers, monitors);
}

/** @param answers The monitoring data, by the names of the servers. */
function judge(
  holders: readonly Omit<ServerView, "syncs">[],
  server: ServerInfo,
  answers: ReadonlyMap<string, Varz>,
  monitors: readonly Address[],
): Acknowledgement {
  const known = new Map<string, Known>();
  if (server.jetstream && !canSync(server.version)) {
    known.set(server.server_name, { ...server, syncs: false });
  }
  for (const [name, { version = "", jetstream }] of answers) {
    // One that has disabled JetStream confirms nothing, and is soon counted as away.
    if (jetstream?.config === undefined) continue;
    known.set(name, { version, syncs: jetstream.config.sync_always === true });
  }
  const servers = holders.map((holder) => ({
    ...holder,
    syncs: known.get(holder.name)?.syncs ?? null,
  }));
  // One that runs but is cut off from the stream's leader may confirm entries again at any moment.
  const { name } = servers.find(({ syncs }) => syncs === false) ??
    servers.find(({ state, syncs }) => state !== "away" && syncs === null) ?? {};
  if (name === undefined) return { means: "disk", servers };
  return { means: "majority", servers, why: whyNotOnDisk(name, known.get(name), monitors) };
}

function whyNotOnDisk(
  name: string,
  known: Known | undefined,
  monitors: readonly Address[],
): string {
  if (known === undefined) {
    const tried = monitors.map(formatAddress).join(", ");
    return `whether ${name} syncs is unknown: its monitoring endpoint isn't at ${tried}`;
  }
  return canSync(known.version)
    ? `${name} runs without sync_interval: always`
    : `${name} is NATS ${known.version}, and only 2.10 and later have sync_interval: always`;
}

/** Whether it may mean more than is known. */
export function isUncertain({ means, servers = [] }: Acknowledgement): boolean {
  return means !== "disk" && servers.every(({ syncs }) => syncs !== false);
}

/** The servers that have the stream, by name. */
function holdersOf({ cluster }: StreamInfo, own: string): Omit<ServerView, "syncs">[] {
  const others = (cluster?.replicas ?? []).map(({ name, current, offline, active }) => {
    // In a quiet stream, one that has ended stays current. One that was never heard has no time.
    const isAway = offline || active > AWAY_NANOSECONDS || !active && !current;
    return { name, state: isAway ? "away" : "follower" } as const;
  });
  return [{ name: cluster?.leader || own, state: "leader" } as const, ...others]
    .sort((one, other) => one.name < other.name ? -1 : 1);
}

function canSync(version: string): boolean {
  const [major = 0, minor = 0] = version.split(".").map(Number);
  return major > 2 || minor >= 10;
}

/** How much more can be stored below the limits that `server_room.ts` describes. */
export async function findRoom(jetStream: JetStream, monitors: readonly Address[]): Promise<Room> {
  const { leader = "", replicas = [] } = (await jetStream.describe())?.cluster ?? {};
  if (replicas.length === 0) {
    const bytes = await jetStream.admin.accountRoom();
    return { bytes, refusal: "resource limits exceeded for account" };
  }
  const answers = await askMonitors(jetStream.server, monitors);
  const free = [leader, ...replicas.map(({ name }) => name)].map((name) => {
    const { config, stats } = answers.get(name)?.jetstream ?? {};
    return (config?.max_storage || Infinity) - (stats?.storage ?? 0);
  });
  return { bytes: Math.min(...free) - MARGIN_BYTES, refusal: "insufficient resources" };
}

/** The answers of the servers in the cluster of `server`, by their names. */
async function askMonitors(
  server: ServerInfo | undefined,
  monitors: readonly Address[],
): Promise<Map<string, Varz>> {
  const answers = new Map<string, Varz>();
  for (const varz of await Promise.all(monitors.map(askMonitor))) {
    const isOwn = (varz?.cluster?.name ?? "") === (server?.cluster ?? "");
    if (varz?.server_name !== undefined && isOwn) answers.set(varz.server_name, varz);
  }
  return answers;
}

/** Null if there is no such endpoint. A proxy that the environment names is not asked. */
async function askMonitor(address: Address): Promise<Varz | null> {
  using client = Deno.createHttpClient({
    proxy: { transport: "tcp", hostname: address.host, port: address.port },
  });
  const giveUp = new AbortController();
  const timer = setTimeout(() => giveUp.abort(), ANSWER_MS);
  try {
    const url = `http://${formatAddress(address)}/varz`;
    return await (await fetch(url, { client, signal: giveUp.signal, redirect: "error" })).json();
  } catch {
    return null;
  } finally {
    clearTimeout(timer);
  }
}
