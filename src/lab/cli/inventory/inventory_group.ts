/** Starts the manager and the peers on the hosts of an inventory. */

import { type Address, formatAddress, wildcardHostFor } from "../../../base/address.ts";
import { plural } from "../../../base/plural.ts";
import type { Millis, ProcessId } from "../../../base/process.ts";
import { nameList } from "../../../cli/quote.ts";
import type { Terminal } from "../../../cli/terminal/terminal.ts";
import { resolveSocketOptions, socketArguments, type UdpOptions } from "../../../cli/udp_option.ts";
import { BUILT_IN_TOPOLOGIES } from "../../../net/emulation/topologies.ts";
import { waitAtMost } from "../../../os/pause.ts";
import type { DeployedHost, ServerOptions } from "../../host/deploy/deployed_host.ts";
import { formatLinkOption } from "../lab_experiment.ts";
import type { LabOptions } from "../lab_options.ts";
import type { Inventory, InventoryHost } from "./inventory_file.ts";
import type { LabHosts } from "./lab_hosts.ts";

/** How long to wait for a host, which may be unreachable, to say why its peer has exited. */
const RESTART_REPORT_TIMEOUT_MS: Millis = 5000;

export type NetworkOptions = Pick<LabOptions, "topology" | "link" | "loss">;

/** The hosts of a deployment, permanent or temporary. */
interface DeployedHosts {
  forEachHost(
    hosts: readonly InventoryHost[],
    work: (deployed: DeployedHost, host: InventoryHost) => Promise<void>,
  ): Promise<unknown>;
}

type GroupSettings = Pick<ServerOptions, "secret" | "isRunInProgress">;

export interface StartOptions extends NetworkOptions, UdpOptions {
  readonly live?: boolean;
  /**
   * Returns the number of planned crashes of a process. The process is restarted after each crash.
   */
  readonly countCrashes?: (process: ProcessId) => number;
}

/** The manager and the peers of a deployment. */
export class InventoryGroup {
  readonly #inventory: Inventory;
  readonly #hosts: DeployedHosts;
  readonly #labHosts: LabHosts;
  readonly #settings: GroupSettings;

  constructor(
    inventory: Inventory,
    hosts: DeployedHosts,
    labHosts: LabHosts,
    settings: GroupSettings,
  ) {
    this.#inventory = inventory;
    this.#hosts = hosts;
    this.#labHosts = labHosts;
    this.#settings = settings;
  }

  /** @throws {HostFailures} if the manager can't be started. */
  async startManager(): Promise<void> {
    const { manager } = this.#inventory;
    const args = ["manager", "--listen", wildcardAddress(manager.manager)];
    await this.#hosts.forEachHost([manager], (deployed) => this.#start(deployed, manager, args));
  }

  /** @throws {HostFailures} listing each host on which the peer can't be started. */
  async startPeers(options: StartOptions, terminal: Terminal): Promise<void> {
    const { manager, peers } = this.#inventory;
    const link = formatLinkOption(options);
    const socketArgs = socketArguments(resolveSocketOptions(options));
    let startedCount = 0;
    await this.#hosts.forEachHost(peers, async (deployed, host) => {
      const args = [
        "peer",
        "--manager",
        formatAddress(manager.manager),
        "--listen",
        wildcardAddress(host.peer),
        "--advertise",
        formatAddress(host.peer),
        "--name",
        host.name,
        "--region",
        host.region,
        ...await prepareTopologyArgs(options, deployed),
        ...socketArgs,
        ...(link === null ? [] : ["--link", link]),
      ];
      await this.#start(deployed, host, args, options.countCrashes?.(peers.indexOf(host)));
      // With --live, the comparison server shows how many peers have registered.
      if (!options.live) {
        terminal.progress(`Starting processes: ${++startedCount} of ${peers.length}`);
      }
    }).finally(() => terminal.progress(""));
  }

  /** Prints an error for each peer that didn't come back after a planned crash. */
  async reportFailedRestarts({ countCrashes }: StartOptions, terminal: Terminal): Promise<void> {
    const peers = this.#inventory.peers.filter((_host, process) => countCrashes?.(process));
    const reported = this.#hosts.forEachHost(peers, async (deployed, { name }) => {
      const reason = await deployed.readPeerStartError();
      if (reason !== null) terminal.error(`${name} can't be restarted: ${reason}`);
    });
    await waitAtMost(RESTART_REPORT_TIMEOUT_MS, reported.catch(() => {}));
  }

  async #start(
    deployed: DeployedHost,
    host: InventoryHost,
    args: readonly string[],
    maxRestarts = 0,
  ): Promise<void> {
    const executableHash = this.#labHosts.getReadyHost(host).sha256;
    await deployed.startServer(args, { ...this.#settings, executableHash, maxRestarts })
      .catch(rethrowWithHint);
  }
}

/** Rethrows a process's error with a hint for fixing it. */
function rethrowWithHint({ message }: Error): never {
  const hint = /^Unknown host /.test(message) ? ": write address=ADDR in the inventory" : "";
  throw new Error(message + hint);
}

/** Returns a peer's topology arguments, copying a topology file to its host if necessary. */
async function prepareTopologyArgs(
  { topology }: NetworkOptions,
  deployed: DeployedHost,
): Promise<string[]> {
  if (topology === undefined) return [];
  if (BUILT_IN_TOPOLOGIES.has(topology)) return ["--topology", topology];
  return ["--topology", await deployed.storeTopology(await Deno.readFile(topology))];
}

/** Returns the message that announces the experiment. */
export function describeExperiment(options: NetworkOptions, { hosts, peers }: Inventory): string {
  const { topology } = options;
  const link = formatLinkOption(options);
  const regions = nameList([...new Set(peers.map(({ region }) => region))]);
  return `Starting ${plural(peers.length, "process", "processes")} on ${
    plural(hosts.length, "host")
  }, in ${regions}` +
    (topology === undefined ? "" : `, with the network of ${topology} between them`) +
    `${link === null ? "" : ` (every link: ${link})`}.`;
}

/** Returns the wildcard listen address for an advertised address. */
export function wildcardAddress({ host, port }: Address): string {
  return formatAddress({ host: wildcardHostFor(host), port });
}
