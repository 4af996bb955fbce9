/** Starts the manager and the peers on the hosts of an inventory. */

import { type Address, formatAddress, wildcardHostFor } from "../../../base/address.ts";
import { plural } from "../../../base/plural.ts";
import type { ProcessId } from "../../../base/process.ts";
import { nameList } from "../../../cli/quote.ts";
import type { Terminal } from "../../../cli/terminal/terminal.ts";
import { resolveSocketOptions, socketArguments, type UdpOptions } from "../../../cli/udp_option.ts";
import { BUILT_IN_TOPOLOGIES } from "../../../net/emulation/topologies.ts";
import { shellQuote } from "../../../os/shell_quote.ts";
import type { LabProcesses } from "../../host/lab_processes.ts";
import type { RemoteLauncher } from "../../host/remote_launcher.ts";
import type { SshHost } from "../../host/ssh/ssh_host.ts";
import { formatLinkOption } from "../lab_experiment.ts";
import type { LabOptions } from "../lab_options.ts";
import { forEachHost } from "./host_failures.ts";
import type { Inventory } from "./inventory_file.ts";
import type { LabHosts } from "./lab_hosts.ts";

export type NetworkOptions = Pick<LabOptions, "topology" | "link" | "loss">;

/** @throws {HostFailures} if the manager can't be started. */
export async function startManager(
  { manager }: Inventory,
  labHosts: LabHosts,
  processes: LabProcesses,
): Promise<void> {
  const args = ["manager", "--listen", wildcardAddress(manager.manager)];
  await forEachHost([manager], async () => {
    await processes.startServer(args, labHosts.getReadyHost(manager).launcher).catch(
      rethrowWithHint,
    );
  });
}

export interface StartOptions extends NetworkOptions, UdpOptions {
  readonly live?: boolean;
  /**
   * Returns the number of planned crashes of a process. The process is restarted after each crash.
   */
  readonly countCrashes?: (process: ProcessId) => number;
}

/** @throws {HostFailures} listing each host on which the peer can't be started. */
export async function startPeers(
  { manager, peers }: Inventory,
  options: StartOptions,
  labHosts: LabHosts,
  processes: LabProcesses,
  terminal: Terminal,
): Promise<void> {
  const link = formatLinkOption(options);
  const { countCrashes = () => 0 } = options;
  const socketArgs = socketArguments(resolveSocketOptions(options));
  let startedCount = 0;
  await forEachHost(peers, async (host) => {
    const { ssh, launcher } = labHosts.getReadyHost(host);
    const topologyArgs = await prepareTopologyArgs(options, ssh, launcher);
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
      ...topologyArgs,
      ...socketArgs,
      ...(link === null ? [] : ["--link", link]),
    ];
    await processes.superviseServer(args, countCrashes(peers.indexOf(host)), (reason) => {
      terminal.error(`${host.name} can't be restarted: ${reason}`);
    }, launcher).catch(rethrowWithHint);
    // With --live, the comparison server shows how many peers have registered.
    if (!options.live) {
      terminal.progress(`Starting processes: ${++startedCount} of ${peers.length}`);
    }
  }).finally(() => terminal.progress(""));
}

/** Rethrows a process's error with a hint for fixing it. */
function rethrowWithHint({ message }: Error): never {
  const hint = /^Unknown host /.test(message) ? ": write address=ADDR in the inventory" : "";
  throw new Error(message + hint);
}

/** Returns a peer's topology arguments, copying a topology file to its host if necessary. */
async function prepareTopologyArgs(
  { topology }: NetworkOptions,
  ssh: SshHost,
  { environment }: RemoteLauncher,
): Promise<string[]> {
  if (topology === undefined) return [];
  if (BUILT_IN_TOPOLOGIES.has(topology)) return ["--topology", topology];
  const remoteCopy = `${environment.TMPDIR}/topology`;
  await ssh.run(`cat >${shellQuote(remoteCopy)}`, { bytes: await Deno.readFile(topology) });
  return ["--topology", remoteCopy];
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
