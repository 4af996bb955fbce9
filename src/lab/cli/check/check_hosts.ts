/**
 * Checks whether an experiment can run on the hosts of an inventory: in full for `--check-hosts`, and
 * quickly before each run.
 */

import { EXIT_FAILURE, EXIT_SUCCESS } from "../../../cli/exit_codes.ts";
import type { Terminal } from "../../../cli/terminal/terminal.ts";
import { OWN_HOST_VARIABLE } from "../../../net/own_addresses.ts";
import { type NetworkProbeResult, probeNetwork } from "../../host/check/network_probes.ts";
import type { DeploymentState } from "../../host/deploy/deployed_state.ts";
import { type InstalledHost, verifyExecutable } from "../../host/remote_executable.ts";
import type { SshHost } from "../../host/ssh/ssh_host.ts";
import type { Executables } from "../inventory/executables.ts";
import { HostFailures } from "../inventory/host_failures.ts";
import type { Inventory, InventoryHost } from "../inventory/inventory_file.ts";
import type { LabHosts } from "../inventory/lab_hosts.ts";
import { checkResources, describeReadyHost, findPortConflicts } from "./host_checks.ts";
import { findFaults, listenPorts, requiredPaths } from "./network_faults.ts";

/** The deployment on each host; null if the host has none. */
export type Deployments = ReadonlyMap<InventoryHost, DeploymentState | null>;

type InstalledHosts = ReadonlyMap<InventoryHost, InstalledHost>;

/**
 * Checks that the hosts can reach each other. Takes about as long as starting a process.
 *
 * @param deployments The deployments whose processes keep running.
 * @throws {HostFailures} listing each fault.
 */
export async function checkNetwork(
  inventory: Inventory,
  installed: InstalledHosts,
  stop: AbortSignal,
  terminal: Terminal,
  deployments: Deployments = new Map(),
): Promise<void> {
  const hosts = [...installed.keys()];
  const { hosts: probeResults, paths } = await probeHosts(
    inventory,
    installed,
    stop,
    terminal,
    deployments,
  );
  const linesByHost = await Promise.all(hosts.map(async (host, i) => {
    const { ssh, executable } = installed.get(host)!;
    const problems = await findPortConflicts(
      hosts,
      i,
      probeResults[i]!,
      ssh,
      deployments.get(host),
    );
    // A failed probe prevents the experiment only if the executable doesn't run at all.
    if (probeResults[i]!.error !== null) {
      await verifyExecutable(ssh, executable).catch((error) => problems.push(error.message));
    }
    return problems.map((problem) => `${host.host}: ${problem}`);
  }));
  const failureLines = [...linesByHost.flat(), ...findFaults(hosts, paths).map(({ text }) => text)];
  if (failureLines.length > 0 && !stop.aborted) throw new HostFailures(failureLines);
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
  const installed = await labHosts.prepare(inventory.hosts, executables, {
    failures: prepareErrors,
  });
  const hosts = [...installed.keys()];
  const deployments = new Map<InventoryHost, DeploymentState | null>();
  const inspectErrors = new Map<InventoryHost, string>();
  /** The problems that are local to each host. */
  const problems = new Map(Array.from(prepareErrors, ([host, problem]) => [host, [problem]]));
  await Promise.all(hosts.map(async (host) => {
    const { ssh } = installed.get(host)!;
    const state = await inspect(host, ssh).catch(({ message }) => {
      inspectErrors.set(host, message);
      return null;
    });
    deployments.set(host, state);
    problems.set(host, await checkResources(host, ssh, state !== null));
  }));
  const { hosts: probeResults, paths } = await probeHosts(
    inventory,
    installed,
    labHosts.stop,
    terminal,
    deployments,
  );
  if (labHosts.stop.aborted) return EXIT_FAILURE;
  await Promise.all(hosts.map(async (host, i) => {
    const probeResult = probeResults[i]!;
    const { ssh, executable } = installed.get(host)!;
    const hostProblems = problems.get(host)!;
    // The error from `inspect` already explains why the ports are in use.
    if (inspectErrors.has(host)) hostProblems.push(inspectErrors.get(host)!);
    else {hostProblems.push(
        ...await findPortConflicts(hosts, i, probeResult, ssh, deployments.get(host)),
      );}
    if (probeResult.error === null) return;
    const problem = await verifyExecutable(ssh, executable).then(
      () => null,
      ({ message }) => message,
    );
    hostProblems.push(problem ?? `its mpcomm can't probe the network: ${probeResult.error}`);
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
    const probeResult = probeResults[hosts.indexOf(host)]!;
    const notes = describeReadyHost(host, probeResult, deployments.get(host));
    const clockMs = Math.round(probeResult.clockMs);
    terminal.event({ event: "ready", host: host.host, clockMs, notes });
    terminal.result([`${host.host}: ready`, ...notes].join("; "));
  }
  for (const { from, to, text, ...fault } of faults) {
    const hostNames = (inventoryHosts: readonly InventoryHost[]) =>
      inventoryHosts.map(({ host }) => host);
    terminal.event({ event: "fault", ...fault, from: hostNames(from), to: hostNames(to), text });
    terminal.result(terminal.red(text));
  }
  const isHealthy = faults.length === 0 && problems.values().every(({ length }) => length === 0);
  return isHealthy ? EXIT_SUCCESS : EXIT_FAILURE;
}

/** Probes the paths between hosts. UDP paths are skipped while a run is in progress. */
async function probeHosts(
  inventory: Inventory,
  installed: InstalledHosts,
  stop: AbortSignal,
  terminal: Terminal,
  deployments: Deployments,
): Promise<NetworkProbeResult> {
  const isRunInProgress = deployments.values().some((deployment) =>
    deployment?.running.has("compare")
  );
  const secret = deployments.values().map((deployment) => deployment?.secrets.get("peer") ?? null)
    .find((candidate) => candidate !== null) ?? null;
  const probeTargets = Array.from(installed, ([host, { ssh, executable }]) => {
    // The host may be unable to reach its own advertised address.
    const environment = { ...executable.environment, [OWN_HOST_VARIABLE]: host.peer.host };
    return {
      ssh,
      executable: { ...executable, environment },
      listen: listenPorts(host),
      secret,
    };
  });
  const paths = requiredPaths(inventory, [...installed.keys()])
    .filter(({ transport }) => transport === "tcp" || !isRunInProgress);
  try {
    return await probeNetwork(probeTargets, paths, stop, (done, total) => {
      terminal.progress(`Checking the network: ${done} of ${total} paths checked`);
    });
  } finally {
    terminal.progress("");
  }
}
