/**
 * Starts the processes on the hosts of an inventory, and describes them to people.
 *
 * @module
 */

import { nameList } from "../../../core/cli/quote.ts";
import type { Terminal } from "../../../core/cli/terminal/terminal.ts";
import { BUILT_IN_TOPOLOGIES } from "../../../core/host/links/topologies.ts";
import { shellQuote } from "../../../core/host/shell_quote.ts";
import { type Address, anyHostLike, formatAddress } from "../../../core/protocol/address.ts";
import { plural } from "../../../core/protocol/plural.ts";
import type { ProcessId } from "../../../core/protocol/process.ts";
import type { LabProcesses } from "../../host/lab_processes.ts";
import { type RemotePlace, tooOldFor } from "../../host/remote_place.ts";
import type { SshHost } from "../../host/ssh/ssh_host.ts";
import type { LabOptions } from "../lab_options.ts";
import { linkOf } from "../lab_experiment.ts";
import { atEach } from "./host_failures.ts";
import type { Inventory } from "./inventory_file.ts";
import type { LabHosts } from "./lab_hosts.ts";

/** The options of the emulated network. */
export type NetworkOptions = Pick<LabOptions, "topology" | "link" | "loss">;

/** Starts the manager.
 *
 * @throws {HostFailures} if that isn't possible. */
export async function startManager(
  { manager }: Inventory,
  labHosts: LabHosts,
  processes: LabProcesses,
): Promise<void> {
  const words = ["manager", "--listen", listenAt(manager.manager)];
  await atEach([manager], async () => {
    await processes.startServer(words, labHosts.at(manager).place).catch(explain);
  });
}

/** What matters when processes are started. */
export interface StartOptions extends NetworkOptions {
  readonly live?: boolean;
  /** How often a process crashes as planned, so that it has to be started again. */
  readonly crashesOf?: (process: ProcessId) => number;
}

/** Starts the processes of the group.
 *
 * @throws {HostFailures} naming each host where that isn't possible. */
export async function startPeers(
  { manager, peers }: Inventory,
  options: StartOptions,
  labHosts: LabHosts,
  processes: LabProcesses,
  terminal: Terminal,
): Promise<void> {
  const link = linkOf(options);
  const { crashesOf = () => 0 } = options;
  let started = 0;
  await atEach(peers, async (host) => {
    const { ssh, place } = labHosts.at(host);
    const topology = await topologyWords(options, ssh, place);
    const words = [
      "peer",
      "--manager",
      formatAddress(manager.manager),
      "--listen",
      listenAt(host.peer),
      "--advertise",
      formatAddress(host.peer),
      "--name",
      host.name,
      "--region",
      host.region,
      ...topology,
      ...(link === null ? [] : ["--link", link]),
    ];
    await processes.keepServer(words, crashesOf(peers.indexOf(host)), (reason) => {
      terminal.error(`${host.name} can't be started again: ${reason}`);
    }, place).catch(explain);
    // With --live, the comparison server shows how many have registered.
    if (!options.live) terminal.progress(`Starting processes: ${++started} of ${peers.length}`);
  }).finally(() => terminal.progress(""));
}

/** Throws a process's complaint again, with what helps. */
function explain({ message }: Error): never {
  const hint = /^Unknown host /.test(message) ? ": write address=ADDR in the inventory" : "";
  throw new Error(tooOldFor(message) ?? message + hint);
}

/** The topology arguments of a process; a topology file is copied to its host. */
async function topologyWords(
  { topology }: NetworkOptions,
  ssh: SshHost,
  { environment }: RemotePlace,
): Promise<string[]> {
  if (topology === undefined) return [];
  if (BUILT_IN_TOPOLOGIES.has(topology)) return ["--topology", topology];
  const copy = `${environment.TMPDIR}/topology`;
  await ssh.run(`cat >${shellQuote(copy)}`, { bytes: await Deno.readFile(topology) });
  return ["--topology", copy];
}

/** Describes in a sentence what is about to happen. */
export function introduce(options: NetworkOptions, { hosts, peers }: Inventory): string {
  const { topology } = options;
  const link = linkOf(options);
  const regions = nameList([...new Set(peers.map(({ region }) => region))]);
  return `Starting ${plural(peers.length, "process", "processes")} on ${
    plural(hosts.length, "host")
  }, in ${regions}` +
    (topology === undefined ? "" : `, with the network of ${topology} between them`) +
    `${link === null ? "" : ` (every link: ${link})`}.`;
}

/** Where a process listens that others reach at this address. */
function listenAt({ host, port }: Address): string {
  return formatAddress({ host: anyHostLike(host), port });
}
