/**
 * Checks whether an experiment can run on the hosts of an inventory: in full for `--check`, and
 * quickly before each run.
 */

import { EXIT_FAILURE, EXIT_SUCCESS } from "../../../cli/exit_codes.ts";
import type { Terminal } from "../../../cli/terminal/terminal.ts";
import { type NetworkProbeResult, probeNetwork } from "../../host/check/network_probes.ts";
import type { DeploymentState } from "../../host/deploy/deployed_state.ts";
import { remotePath, verifyExecutable } from "../../host/remote_executable.ts";
import { type RemoteExecutable, sshLauncher } from "../../host/remote_launcher.ts";
import type { SshHost } from "../../host/ssh/ssh_host.ts";
import type { Executables } from "../hosts/executables.ts";
import { HostFailures } from "../hosts/host_failures.ts";
import type { Inventory, InventoryHost } from "../hosts/inventory_file.ts";
import type { LabHosts } from "../hosts/lab_hosts.ts";
import { checkResources, findPortConflicts, hostNotes } from "./host_checks.ts";
import { findFaults, listenPorts, requiredPaths } from "./network_faults.ts";

/** The deployment on each host; null if the host has none. */
export type Deployments = ReadonlyMap<InventoryHost, DeploymentState | null>;

/** A host with mpcomm installed, and the location of the executable. */
export interface InstalledHost {
  readonly ssh: SshHost;
  readonly launcher: RemoteExecutable;
}

type InstalledHosts = ReadonlyMap<InventoryHost, InstalledHost>;

/**
 * Checks that the hosts can reach each other. Takes about as long as starting a process.
 *
 * @param running The deployments whose processes keep running.
 * @throws {HostFailures} listing each fault.
 */
export async function checkNetwork(
  inventory: Inventory,
  installed: InstalledHosts,
  stop: AbortSignal,
  terminal: Terminal,
  running: Deployments = new Map(),
): Promise<void> {
  const hosts = [...installed.keys()];
  const { hosts: found, paths } = await probe(inventory, installed, stop, terminal, running);
  const lines = await Promise.all(hosts.map(async (host, i) => {
    const { ssh, launcher } = installed.get(host)!;
    const why = await findPortConflicts(hosts, i, found[i]!, ssh, running.get(host));
    // An older mpcomm can't probe the network, but may still be able to run the experiment.
    if (found[i]!.error !== null) {
      await verifyExecutable(ssh, launcher).catch((error) => why.push(error.message));
    }
    return why.map((each) => `${host.host}: ${each}`);
  }));
  const all = [...lines.flat(), ...findFaults(hosts, paths).map(({ text }) => text)];
  if (all.length > 0 && !stop.aborted) throw new HostFailures(all);
}

/**
 * Checks everything that an experiment needs, and prints a line for each ready host and each fault.
 * Installs only the executable, and doesn't disturb a run in progress.
 *
 * @param inspect Returns the existing deployment on a host, if it should be used.
 * @returns The exit code.
 */
export async function checkHosts(
  inventory: Inventory,
  labHosts: LabHosts,
  executables: Executables,
  terminal: Terminal,
  inspect: (host: InventoryHost, ssh: SshHost) => Promise<DeploymentState | null> = () =>
    Promise.resolve(null),
): Promise<number> {
  const prepareErrors = new Map<InventoryHost, string>();
  await labHosts.prepare(
    inventory.hosts,
    executables,
    ({ peer }, ssh, executable) =>
      sshLauncher(ssh, { file: remotePath(ssh, executable), environment: {} }, peer.host),
    prepareErrors,
  );
  const hosts = inventory.hosts.filter((host) => !prepareErrors.has(host));
  const installed = new Map(hosts.map((host) => [host, labHosts.at(host)]));
  const deployed = new Map<InventoryHost, DeploymentState | null>();
  const refused = new Map<InventoryHost, string>();
  /** The problems that are local to each host. */
  const problems = new Map(Array.from(prepareErrors, ([host, why]) => [host, [why]]));
  await Promise.all(hosts.map(async (host) => {
    const { ssh } = installed.get(host)!;
    const found = await inspect(host, ssh).catch((
      { message },
    ) => (refused.set(host, message), null));
    deployed.set(host, found);
    problems.set(host, await checkResources(host, ssh, found !== null));
  }));
  const { hosts: found, paths } = await probe(
    inventory,
    installed,
    labHosts.stop,
    terminal,
    deployed,
  );
  if (labHosts.stop.aborted) return EXIT_FAILURE;
  await Promise.all(hosts.map(async (host, i) => {
    const probed = found[i]!;
    const { ssh, launcher } = installed.get(host)!;
    const all = problems.get(host)!;
    // The refusal already explains why the ports are in use.
    if (refused.has(host)) all.push(refused.get(host)!);
    else all.push(...await findPortConflicts(hosts, i, probed, ssh, deployed.get(host)));
    if (probed.error === null) return;
    const why = await verifyExecutable(ssh, launcher).then(() => null, ({ message }) => message);
    all.push(why ?? `its mpcomm can't probe the network: ${probed.error}`);
  }));
  const faults = findFaults(hosts, paths);
  const faultyHosts = new Set(
    faults.flatMap(({ fault, from, to }) => fault === "unsent" ? from : to),
  );
  for (const host of inventory.hosts) {
    for (const text of problems.get(host)!) {
      terminal.event({ event: "fault", fault: "host", to: [host.host], text });
      terminal.result(`${host.host}: ${terminal.red(text)}`);
    }
    if (problems.get(host)!.length > 0 || faultyHosts.has(host)) continue;
    const probed = found[hosts.indexOf(host)]!;
    const notes = hostNotes(host, probed, deployed.get(host));
    const clockMs = Math.round(probed.clockMs);
    terminal.event({ event: "ready", host: host.host, clockMs, notes });
    terminal.result([`${host.host}: ready`, ...notes].join("; "));
  }
  for (const { from, to, text, ...fault } of faults) {
    const names = (list: readonly InventoryHost[]) => list.map(({ host }) => host);
    terminal.event({ event: "fault", ...fault, from: names(from), to: names(to), text });
    terminal.result(terminal.red(text));
  }
  const isHealthy = faults.length === 0 && problems.values().every(({ length }) => length === 0);
  return isHealthy ? EXIT_SUCCESS : EXIT_FAILURE;
}

/** Probes the paths between hosts. UDP paths are skipped while a run is in progress. */
async function probe(
  inventory: Inventory,
  installed: InstalledHosts,
  stop: AbortSignal,
  terminal: Terminal,
  deployed: Deployments,
): Promise<NetworkProbeResult> {
  const isBusy = deployed.values().some((each) => each?.running.has("compare"));
  const secret = deployed.values().map((each) => each?.secrets.get("peer") ?? null)
    .find((each) => each !== null) ?? null;
  const probed = Array.from(installed, ([host, { ssh, launcher }]) => {
    return {
      launcher: sshLauncher(ssh, launcher, host.peer.host),
      listen: listenPorts(host),
      secret,
    };
  });
  const paths = requiredPaths(inventory, [...installed.keys()])
    .filter(({ transport }) => transport === "tcp" || !isBusy);
  try {
    return await probeNetwork(probed, paths, stop, (done, of) => {
      terminal.progress(`Checking the network: ${done} of ${of} paths are done`);
    });
  } finally {
    terminal.progress("");
  }
}
