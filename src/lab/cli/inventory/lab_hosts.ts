/** Connects to the hosts of an inventory and installs mpcomm on them. */

import type { Millis } from "../../../base/process.ts";
import type { Terminal } from "../../../cli/terminal/terminal.ts";
import { makeSocketFolder } from "../../../os/files.ts";
import { pause } from "../../../os/pause.ts";
import {
  cachedExecutable,
  type Executable,
  type InstalledHost,
  installFromCache,
  isInstalled,
  type RemoteExecutable,
  uploadExecutable,
  verifyExecutable,
} from "../../host/remote_executable.ts";
import { detectSsh, lookUpAlias } from "../../host/ssh/ssh_args.ts";
import { mayBeBooting } from "../../host/ssh/ssh_errors.ts";
import { SshHost, type SshOptions } from "../../host/ssh/ssh_host.ts";
import type { LabOptions } from "../lab_options.ts";
import type { Executables } from "./executables.ts";
import { forEachHost, forEachRemainingHost, HostFailures } from "./host_failures.ts";
import type { InventoryHost } from "./inventory_file.ts";

/** The length of a control socket's name, including the suffix that ssh adds. */
const SOCKET_NAME_BYTES = 22;

/** Matches a path that has no characters with a special meaning to ssh. */
const SAFE_PATH_PATTERN = /^[\w/.,=+ -]*$/;

const BYTES_PER_MB = 1e6;
const RETRY_DELAY_MS: Millis = 2000;

/** A host on which mpcomm can be started. */
export interface ReadyHost extends InstalledHost {
  /** The hash of the executable. */
  readonly sha256: string;
}

interface PrepareOptions {
  /** Returns where the executable belongs on a host. The default is the host's cache. */
  locate?(
    ssh: SshHost,
    executable: Executable,
    host: InventoryHost,
  ): RemoteExecutable | Promise<RemoteExecutable>;
  /** If given, each failed host is added to this map with its error, and the others continue. */
  readonly failures?: Map<InventoryHost, string>;
}

type ConnectOptions = Pick<LabOptions, "sshConfig" | "acceptNewHostKeys" | "waitMs">;

/**
 * The ssh connections to the hosts. Remote commands stop whenever this process exits, even if it
 * crashes.
 */
export class LabHosts implements AsyncDisposable {
  readonly stop: AbortSignal;
  readonly #options: ConnectOptions;
  readonly #terminal: Terminal;
  /** Both maps are keyed by the host's name in the inventory. */
  readonly #readyHosts = new Map<string, ReadyHost>();
  readonly #connections = new Map<string, SshHost>();
  readonly #startedAt = performance.now();
  #sshArgs: readonly string[] = [];
  #socketFolder: string | null = null;
  #nextSocketId = 0;

  /** @param stop Cancels pending connection attempts. */
  constructor(options: ConnectOptions, terminal: Terminal, stop: AbortSignal) {
    this.#options = options;
    this.#terminal = terminal;
    this.stop = stop;
  }

  /**
   * Prepares this machine for ssh connections.
   *
   * @throws {HostFailures} if ssh isn't installed.
   */
  async open(): Promise<void> {
    this.#sshArgs = await detectSsh().catch(({ message }) => {
      throw new HostFailures([message]);
    });
    this.#socketFolder = makeSocketFolder(SOCKET_NAME_BYTES, SAFE_PATH_PATTERN);
  }

  /** Returns the `HostName` that ssh uses for a host, or null if ssh doesn't report one. */
  async lookUpHostName({ host }: InventoryHost): Promise<string | null> {
    const { sshConfig } = this.#options;
    return await lookUpAlias(host, sshConfig === undefined ? [] : ["-F", sshConfig]);
  }

  /**
   * Returns the connection to a host, opening it if necessary.
   *
   * @throws {Error} with a one-line message, if the connection fails.
   */
  async connect(host: InventoryHost): Promise<SshHost> {
    const existing = this.#connections.get(host.host);
    if (existing?.closeReason === null) return existing;
    const { waitMs = 0, sshConfig: config = null, acceptNewHostKeys } = this.#options;
    const options: SshOptions = {
      config,
      acceptNewHostKeys,
      folder: this.#socketFolder!,
      extraArgs: this.#sshArgs,
    };
    for (let isFirstAttempt = true;; isFirstAttempt = false) {
      try {
        const ssh = await SshHost.connect(host.host, this.#nextSocketId++, options, this.stop);
        this.#connections.set(host.host, ssh);
        return ssh;
      } catch (error) {
        const { message } = error as Error;
        const shouldGiveUp = performance.now() - this.#startedAt > waitMs ||
          this.stop.aborted;
        if (shouldGiveUp || !mayBeBooting(message)) throw error;
        if (isFirstAttempt) {
          this.#terminal.notice(`${host.host}: waiting until it can be reached: ${message}`);
        }
        await pause(RETRY_DELAY_MS, this.stop);
      }
    }
  }

  /**
   * Connects to the hosts, and copies mpcomm to those that don't have it.
   *
   * @returns The hosts that are ready.
   * @throws {HostFailures} listing each failed host, unless `failures` is given.
   */
  async prepare(
    hosts: readonly InventoryHost[],
    executables: Executables,
    { locate = cachedExecutable, failures }: PrepareOptions = {},
  ): Promise<Map<InventoryHost, ReadyHost>> {
    const onAllHosts = <Result>(work: (host: InventoryHost) => Promise<Result>) =>
      failures === undefined
        ? forEachHost(hosts, work)
        : forEachRemainingHost(hosts, failures, work);
    const reportProgress = createProgressReporter(hosts.length, this.#terminal);
    reportProgress({});
    const killConnections = () => this.#connections.forEach((ssh) => ssh.kill());
    this.stop.addEventListener("abort", killConnections);
    try {
      await onAllHosts(async (host) => {
        await executables.forSystem((await this.connect(host)).system);
      });
      // Nothing is copied until all hosts have been reached.
      const entries = await onAllHosts(async (host) => {
        const ssh = this.#connections.get(host.host)!;
        const executable = await executables.forSystem(ssh.system);
        const target = await locate(ssh, executable, host);
        await install(ssh, executable, target, reportProgress);
        this.#readyHosts.set(host.host, { ssh, executable: target, sha256: executable.sha256 });
        return [host, this.getReadyHost(host)] as const;
      });
      return new Map(entries);
    } finally {
      this.stop.removeEventListener("abort", killConnections);
      this.#terminal.progress("");
    }
  }

  /** Returns a host that {@linkcode prepare} has set up. */
  getReadyHost(host: InventoryHost): ReadyHost {
    return this.#readyHosts.get(host.host)!;
  }

  /** Kills all connections immediately. */
  kill(): void {
    for (const ssh of this.#connections.values()) ssh.kill();
    if (this.#socketFolder !== null) Deno.removeSync(this.#socketFolder, { recursive: true });
    this.#socketFolder = null;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#connections.values().map((ssh) => ssh.close()));
    if (this.#socketFolder !== null) await Deno.remove(this.#socketFolder, { recursive: true });
    this.#socketFolder = null;
  }
}

/**
 * Installs the executable on a host if it is missing. A new copy is run once, so that it unpacks
 * itself. An existing copy isn't run here, since the network check runs it.
 */
async function install(
  ssh: SshHost,
  executable: Executable,
  target: RemoteExecutable,
  reportProgress: ReturnType<typeof createProgressReporter>,
): Promise<void> {
  const wasInstalled = await isInstalled(ssh, executable, target);
  if (!wasInstalled && !await installFromCache(ssh, executable, target)) {
    reportProgress({ totalBytes: executable.bytes.length });
    await uploadExecutable(ssh, executable, target, (sentBytes) => reportProgress({ sentBytes }));
  }
  reportProgress({ ready: 1 });
  if (!wasInstalled) await verifyExecutable(ssh, target);
}

/**
 * Returns a function that adds its argument to the totals, and shows the progress of all hosts on
 * one line.
 */
function createProgressReporter(hostCount: number, terminal: Terminal) {
  const totals = { ready: 0, sentBytes: 0, totalBytes: 0 };
  return (increment: Partial<typeof totals>) => {
    for (const key of ["ready", "sentBytes", "totalBytes"] as const) {
      totals[key] += increment[key] ?? 0;
    }
    const readyText = `${totals.ready} of ${hostCount} hosts have mpcomm`;
    const sentMb = (totals.sentBytes / BYTES_PER_MB).toFixed(1);
    const totalMb = (totals.totalBytes / BYTES_PER_MB).toFixed(1);
    terminal.progress(
      totals.totalBytes === 0
        ? `Connecting: ${readyText}`
        : `Copying: ${sentMb} of ${totalMb} MB; ${readyText}`,
    );
  };
}
