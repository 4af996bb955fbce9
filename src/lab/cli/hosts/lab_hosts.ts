/** Connects to the hosts of an inventory and installs mpcomm on them. */

import type { Millis } from "../../../base/process.ts";
import type { Terminal } from "../../../cli/terminal/terminal.ts";
import { makeSocketFolder } from "../../../os/files.ts";
import { pause } from "../../../os/pause.ts";
import {
  type Executable,
  installFromCache,
  isThere,
  uploadExecutable,
  verifyExecutable,
} from "../../host/remote_executable.ts";
import type { RemoteLauncher } from "../../host/remote_launcher.ts";
import { detectSsh, lookUpAlias } from "../../host/ssh/ssh_args.ts";
import { mayBeBooting } from "../../host/ssh/ssh_errors.ts";
import { SshHost, type SshOptions } from "../../host/ssh/ssh_host.ts";
import type { LabOptions } from "../lab_options.ts";
import type { Executables } from "./executables.ts";
import { collectFailures, forEachHost, HostFailures } from "./host_failures.ts";
import type { InventoryHost } from "./inventory_file.ts";

/** The length of a control socket's name, including the suffix that ssh adds. */
const SOCKET_NAME_BYTES = 22;

/** A path without characters that ssh would interpret. */
const PLAIN_PATH = /^[\w/.,=+ -]*$/;

const BYTES_PER_MB = 1e6;
const RETRY_MS: Millis = 2000;

/** A host on which mpcomm can be started. */
export interface ReadyHost {
  readonly ssh: SshHost;
  readonly launcher: RemoteLauncher;
}

/** Creates the launcher for an executable on a host. */
export type LauncherFactory = (
  host: InventoryHost,
  ssh: SshHost,
  executable: Executable,
) => RemoteLauncher | Promise<RemoteLauncher>;

type ConnectOptions = Pick<LabOptions, "sshConfig" | "acceptNewHostKeys" | "waitMs">;

/**
 * The ssh connections to the hosts. Remote commands stop when this process exits, for whatever
 * reason.
 */
export class LabHosts implements AsyncDisposable {
  readonly #options: ConnectOptions;
  readonly #terminal: Terminal;
  readonly #stop: AbortSignal;
  /** Keyed by the host's name in the inventory, like the connections. */
  readonly #launchers = new Map<string, RemoteLauncher>();
  readonly #connected = new Map<string, SshHost>();
  readonly #startedAt = performance.now();
  #sshArgs: readonly string[] = [];
  #folder: string | null = null;
  #sockets = 0;

  /** @param stop Cancels pending connection attempts. */
  constructor(options: ConnectOptions, terminal: Terminal, stop: AbortSignal) {
    this.#options = options;
    this.#terminal = terminal;
    this.#stop = stop;
  }

  get stop(): AbortSignal {
    return this.#stop;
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
    this.#folder = makeSocketFolder(SOCKET_NAME_BYTES, PLAIN_PATH);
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
    const known = this.#connected.get(host.host);
    if (known?.closeReason === null) return known;
    const { waitMs = 0, sshConfig: config = null, acceptNewHostKeys } = this.#options;
    const options: SshOptions = {
      config,
      acceptNewHostKeys,
      folder: this.#folder!,
      extraArgs: this.#sshArgs,
    };
    for (let isFirst = true;; isFirst = false) {
      try {
        const ssh = await SshHost.connect(host.host, this.#sockets++, options, this.#stop);
        this.#connected.set(host.host, ssh);
        return ssh;
      } catch (error) {
        const { message } = error as Error;
        const isLate = performance.now() - this.#startedAt > waitMs || this.#stop.aborted;
        if (isLate || !mayBeBooting(message)) throw error;
        if (isFirst) {
          this.#terminal.notice(`${host.host}: waiting until it can be reached: ${message}`);
        }
        await pause(RETRY_MS, this.#stop);
      }
    }
  }

  /**
   * Connects to the hosts, and copies mpcomm to those that don't have it.
   *
   * @param failures If given, collects the failed hosts and their errors, and the other hosts
   * continue.
   * @throws {HostFailures} listing each failed host, unless `failures` is given.
   */
  async prepare(
    hosts: readonly InventoryHost[],
    executables: Executables,
    createLauncher: LauncherFactory,
    failures?: Map<InventoryHost, string>,
  ): Promise<void> {
    const onAllHosts = async (work: (host: InventoryHost) => Promise<void>) => {
      if (failures === undefined) return await forEachHost(hosts, work);
      const remaining = hosts.filter((host) => !failures.has(host));
      for (const [host, why] of await collectFailures(remaining, work)) failures.set(host, why);
    };
    const progress = hostProgress(hosts.length, this.#terminal);
    progress({});
    const stop = () => this.#connected.forEach((host) => host.kill());
    this.#stop.addEventListener("abort", stop);
    try {
      await onAllHosts(async (host) => {
        await executables.for((await this.connect(host)).system);
      });
      // Nothing is copied until all hosts have been reached.
      await onAllHosts(async (host) => {
        const ssh = this.#connected.get(host.host)!;
        const executable = await executables.for(ssh.system);
        const launcher = await createLauncher(host, ssh, executable);
        await install(ssh, executable, launcher, progress);
        this.#launchers.set(host.host, launcher);
      });
    } finally {
      this.#stop.removeEventListener("abort", stop);
      this.#terminal.progress("");
    }
    if (this.#stop.aborted) return;
    await onAllHosts(async (host) => await this.#launchers.get(host.host)!.prepare?.());
  }

  /** Returns a host that {@linkcode prepare} has set up. */
  at(host: InventoryHost): ReadyHost {
    return { ssh: this.#connected.get(host.host)!, launcher: this.#launchers.get(host.host)! };
  }

  /** Kills all connections immediately. */
  kill(): void {
    for (const host of this.#connected.values()) host.kill();
    if (this.#folder !== null) Deno.removeSync(this.#folder, { recursive: true });
    this.#folder = null;
  }

  /** Closes all connections. */
  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#connected.values().map((host) => host.close()));
    if (this.#folder !== null) await Deno.remove(this.#folder, { recursive: true });
    this.#folder = null;
  }
}

/**
 * Installs the executable on a host if it is missing. A new copy is run once, because it has to
 * unpack itself; an existing copy is exercised by the network check.
 */
async function install(
  ssh: SshHost,
  executable: Executable,
  launcher: RemoteLauncher,
  progress: ReturnType<typeof hostProgress>,
): Promise<void> {
  const isInstalled = await isThere(ssh, executable, launcher);
  if (!isInstalled && !await installFromCache(ssh, executable, launcher)) {
    progress({ allBytes: executable.bytes.length });
    await uploadExecutable(ssh, executable, launcher, (sentBytes) => progress({ sentBytes }));
  }
  progress({ ready: 1 });
  if (!isInstalled) await verifyExecutable(ssh, launcher);
}

/** Shows the progress of all hosts on one line. Each call adds to the totals. */
function hostProgress(hosts: number, terminal: Terminal) {
  const sum = { ready: 0, sentBytes: 0, allBytes: 0 };
  return (more: Partial<typeof sum>) => {
    for (const key of ["ready", "sentBytes", "allBytes"] as const) sum[key] += more[key] ?? 0;
    const ready = `${sum.ready} of ${hosts} hosts have mpcomm`;
    const [sent, all] = [sum.sentBytes, sum.allBytes]
      .map((bytes) => (bytes / BYTES_PER_MB).toFixed(1));
    terminal.progress(
      sum.allBytes === 0 ? `Connecting: ${ready}` : `Copying: ${sent} of ${all} MB; ${ready}`,
    );
  };
}
