/**
 * The hosts of an inventory, connected, and with mpcomm on them.
 *
 * @module
 */

import { pause } from "../../../core/host/pause.ts";
import type { Millis } from "../../../core/protocol/process.ts";
import {
  copyThere,
  type Executable,
  isThere,
  reuseThere,
  tryThere,
} from "../../host/remote_executable.ts";
import type { RemotePlace } from "../../host/remote_place.ts";
import { isStarting } from "../../host/ssh/ssh_reasons.ts";
import { lookForSsh, lookUpAlias } from "../../host/ssh/ssh_words.ts";
import { SshHost } from "../../host/ssh/ssh_host.ts";
import type { Executables } from "./executables.ts";
import { atEach, failuresOf, HostFailures } from "./host_failures.ts";
import type { LabOptions } from "../lab_options.ts";
import type { InventoryHost } from "./inventory_file.ts";
import type { Terminal } from "../../../core/cli/terminal/terminal.ts";
import { makeSocketFolder } from "../../../core/host/files.ts";

/** The name of a control socket, with the suffix that ssh adds. */
const SOCKET_NAME_BYTES = 22;

/** A path without characters that ssh would interpret. */
const PLAIN_PATH = /^[\w/.,=+ -]*$/;

const BYTES_OF_MB = 1e6;
const TRY_AGAIN_MS: Millis = 2000;

/** A host on which mpcomm can be started. */
export interface ReadyHost {
  readonly ssh: SshHost;
  readonly place: RemotePlace;
}

/** Returns the place on a host for an executable and its processes. */
export type PlaceOf = (
  host: InventoryHost,
  ssh: SshHost,
  executable: Executable,
) => RemotePlace | Promise<RemotePlace>;

/** The options for reaching hosts. */
type ReachOptions = Pick<LabOptions, "sshConfig" | "acceptNewHostKeys" | "waitMs">;

/** Connections to hosts. When this process ends, for whatever reason, everything that it does there
 * ends too. */
export class LabHosts implements AsyncDisposable {
  readonly #options: ReachOptions;
  readonly #terminal: Terminal;
  readonly #stop: AbortSignal;
  /** By their names in the inventory, as the connections are. */
  readonly #places = new Map<string, RemotePlace>();
  readonly #connected = new Map<string, SshHost>();
  readonly #began = performance.now();
  #words: readonly string[] = [];
  #folder: string | null = null;
  #sockets = 0;

  /** Aborting the signal cancels all connections that are being made. */
  constructor(options: ReachOptions, terminal: Terminal, stop: AbortSignal) {
    this.#options = options;
    this.#terminal = terminal;
    this.#stop = stop;
  }

  /** Aborted when everything is to stop. */
  get stop(): AbortSignal {
    return this.#stop;
  }

  /** Prepares this machine for connections.
   *
   * @throws {HostFailures} if it has no ssh. */
  async open(): Promise<void> {
    this.#words = await lookForSsh().catch(({ message }) => {
      throw new HostFailures([message]);
    });
    this.#folder = makeSocketFolder(SOCKET_NAME_BYTES, PLAIN_PATH);
  }

  /** The name or address at which ssh looks for a host; null if it doesn't say. */
  async hostNameOf({ host }: InventoryHost): Promise<string | null> {
    const { sshConfig } = this.#options;
    return await lookUpAlias(host, sshConfig === undefined ? [] : ["-F", sshConfig]);
  }

  /**
   * Returns the connection to a host, and opens it if necessary.
   *
   * @throws {Error} with a message of one line, if that isn't possible.
   */
  async connect(host: InventoryHost): Promise<SshHost> {
    const known = this.#connected.get(host.host);
    if (known?.trouble === null) return known;
    const { waitMs = 0, sshConfig: config = null, acceptNewHostKeys } = this.#options;
    const options = { config, acceptNewHostKeys, folder: this.#folder!, words: this.#words };
    for (let isFirst = true;; isFirst = false) {
      try {
        const ssh = await SshHost.connect(host.host, this.#sockets++, options, this.#stop);
        this.#connected.set(host.host, ssh);
        return ssh;
      } catch (error) {
        const { message } = error as Error;
        const isLate = performance.now() - this.#began > waitMs || this.#stop.aborted;
        if (isLate || !isStarting(message)) throw error;
        if (isFirst) {
          this.#terminal.notice(`${host.host}: waiting until it can be reached: ${message}`);
        }
        await pause(TRY_AGAIN_MS, this.#stop);
      }
    }
  }

  /**
   * Connects to hosts, and copies mpcomm to those that don't have it.
   *
   * @param failures Gets the hosts where that isn't possible, and the reasons. Without it, one such
   *   host stops everything.
   * @throws {HostFailures} naming each host where that isn't possible.
   */
  async prepare(
    hosts: readonly InventoryHost[],
    executables: Executables,
    placeOf: PlaceOf,
    failures?: Map<InventoryHost, string>,
  ): Promise<void> {
    const atAll = async (work: (host: InventoryHost) => Promise<void>) => {
      if (failures === undefined) return await atEach(hosts, work);
      const left = hosts.filter((host) => !failures.has(host));
      for (const [host, why] of await failuresOf(left, work)) failures.set(host, why);
    };
    const progress = hostProgress(hosts.length, this.#terminal);
    progress({});
    const stop = () => this.#connected.forEach((host) => host.kill());
    this.#stop.addEventListener("abort", stop);
    try {
      await atAll(async (host) => {
        await executables.for((await this.connect(host)).system);
      });
      // Nothing is copied until all hosts have been reached.
      await atAll(async (host) => {
        const ssh = this.#connected.get(host.host)!;
        const executable = await executables.for(ssh.system);
        const place = await placeOf(host, ssh, executable);
        await equip(ssh, executable, place, progress);
        this.#places.set(host.host, place);
      });
    } finally {
      this.#stop.removeEventListener("abort", stop);
      this.#terminal.progress("");
    }
    if (this.#stop.aborted) return;
    await atAll(async (host) => await this.#places.get(host.host)!.begin?.());
  }

  /** A host that has been prepared. */
  at(host: InventoryHost): ReadyHost {
    return { ssh: this.#connected.get(host.host)!, place: this.#places.get(host.host)! };
  }

  /** Ends all connections at once. */
  kill(): void {
    for (const host of this.#connected.values()) host.kill();
    if (this.#folder !== null) Deno.removeSync(this.#folder, { recursive: true });
    this.#folder = null;
  }

  /** Ends all connections. */
  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#connected.values().map((host) => host.close()));
    if (this.#folder !== null) await Deno.remove(this.#folder, { recursive: true });
    this.#folder = null;
  }
}

/** Makes sure that a host has the executable. A new copy is tried, because it unpacks itself
 * first; for others, trying the network is enough. */
async function equip(
  ssh: SshHost,
  executable: Executable,
  place: RemotePlace,
  progress: ReturnType<typeof hostProgress>,
): Promise<void> {
  const isOld = await isThere(ssh, executable, place);
  if (!isOld && !await reuseThere(ssh, executable, place)) {
    progress({ allBytes: executable.bytes.length });
    await copyThere(ssh, executable, place, (sentBytes) => progress({ sentBytes }));
  }
  progress({ ready: 1 });
  if (!isOld) await tryThere(ssh, place);
}

/** Shows the progress of all hosts on one line. Each call adds to the totals. */
function hostProgress(hosts: number, terminal: Terminal) {
  const sum = { ready: 0, sentBytes: 0, allBytes: 0 };
  return (more: Partial<typeof sum>) => {
    for (const key of ["ready", "sentBytes", "allBytes"] as const) sum[key] += more[key] ?? 0;
    const ready = `${sum.ready} of ${hosts} hosts have mpcomm`;
    const [sent, all] = [sum.sentBytes, sum.allBytes]
      .map((bytes) => (bytes / BYTES_OF_MB).toFixed(1));
    terminal.progress(
      sum.allBytes === 0 ? `Connecting: ${ready}` : `Copying: ${sent} of ${all} MB; ${ready}`,
    );
  };
}
