/** A cluster of etcd with its default settings. */

import { pause } from "../../../src/os/pause.ts";
import type { Host } from "../host.ts";
import { end } from "../machines/machines.ts";
import { missing } from "../measurement.ts";
import { complain } from "../output.ts";
import { freePorts } from "../tokenring/measurement.ts";

const START_TIMEOUT_MS = 30_000;

/** Whether etcd and the library for its gRPC clients are there. Says on stderr how to get them. */
export async function isEtcdInstalled(): Promise<boolean> {
  const absent = await missing(["etcd", "etcdctl"], ["/usr/include/nghttp2/nghttp2.h"]);
  if (absent.length === 0) return true;
  const packages = "etcd-server etcd-client libnghttp2-dev";
  complain(`Skipping etcd (no ${absent.join(", ")}): apt-get install ${packages}`);
  return false;
}

/** What `etcdctl endpoint status` prints for a member. JSON rounds the IDs, but equal ones alike. */
interface Status {
  readonly Status: { readonly header: { readonly member_id: number }; readonly leader?: number };
}

/** Processes of etcd, one on each of some hosts. */
export class Cluster implements AsyncDisposable {
  /** Where each member serves clients: ADDRESS:PORT. */
  readonly servers: readonly string[];
  readonly #hosts: readonly Host[];
  readonly #args: readonly (readonly string[])[];
  #processes: readonly Deno.ChildProcess[] = [];

  /** Resolves when all members know the leader. */
  static async start(folder: string, hosts: readonly Host[]): Promise<Cluster> {
    const cluster = new Cluster(folder, hosts);
    try {
      await cluster.leader();
    } catch (error) {
      await cluster.end();
      throw error;
    }
    return cluster;
  }

  private constructor(folder: string, hosts: readonly Host[]) {
    const ports = freePorts(2 * hosts.length);
    this.#hosts = hosts;
    this.servers = hosts.map(({ address }, i) => `${address}:${ports[2 * i]}`);
    const peers = hosts.map(({ address }, i) => `http://${address}:${ports[2 * i + 1]}`);
    const all = peers.map((url, i) => `m${i}=${url}`).join();
    this.#args = this.servers.map((server, i) => [
      // gRPC warns on stderr of each request whose client has gone, whatever the log level.
      ...["-c", 'exec etcd "$@" 2>>"$0"', `${folder}/m${i}.log`],
      `--name=m${i}`,
      `--data-dir=${folder}/m${i}`,
      "--log-level=error",
      `--listen-client-urls=http://${server}`,
      `--advertise-client-urls=http://${server}`,
      `--listen-peer-urls=${peers[i]}`,
      `--initial-advertise-peer-urls=${peers[i]}`,
      `--initial-cluster=${all}`,
    ]);
    this.spawn();
  }

  /** Starts the processes, also again after `end`. */
  spawn(): void {
    this.#processes = this.#hosts.map((host, i) => host.spawn("sh", this.#args[i]!));
  }

  pidOf(member: number): number {
    return this.#processes[member]!.pid;
  }

  /** Resolves with the leader's index in `servers`, once all members agree on it. */
  async leader(): Promise<number> {
    for (const since = Date.now(); Date.now() - since < START_TIMEOUT_MS; await pause(100)) {
      const members = await this.#statuses();
      const leader = members
        .findIndex(({ header }) => members.every(({ leader }) => leader === header.member_id));
      if (leader !== -1) return leader;
    }
    throw new Error("etcd has elected no leader");
  }

  /** Resolves when this member is the leader. */
  async moveLeader(member: number): Promise<void> {
    const etcdctl = `etcdctl --endpoints ${this.servers[await this.leader()]}`;
    const id = `$(${etcdctl} member list | grep ', m${member},' | cut -d, -f1)`;
    await this.#hosts[0]!.spawn("sh", ["-c", `${etcdctl} move-leader ${id}`]).output();
    if (await this.leader() !== member) throw new Error("etcd didn't move its leader");
  }

  async end(): Promise<void> {
    await Promise.all(this.#processes.map(end));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.end();
  }

  /** Of all members, or of none if one doesn't answer. */
  async #statuses(): Promise<Status["Status"][]> {
    const script = `exec etcdctl --endpoints ${this.servers} endpoint status -w json 2>/dev/null`;
    const { success, stdout } = await this.#hosts[0]!.spawn("sh", ["-c", script]).output();
    const statuses: Status[] = success ? JSON.parse(new TextDecoder().decode(stdout)) : [];
    return statuses.map(({ Status }) => Status);
  }
}
