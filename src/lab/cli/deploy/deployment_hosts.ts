/** Inspects the hosts of a deployment and checks whether they may be changed. */

import { formatAddress } from "../../../base/address.ts";
import type { Terminal } from "../../../cli/terminal/terminal.ts";
import { newSecret } from "../../../net/secret_file.ts";
import type { Claim } from "../../host/deploy/claims.ts";
import { DeployedHost } from "../../host/deploy/deployed_host.ts";
import type { DeploymentState } from "../../host/deploy/deployed_state.ts";
import type { SshHost } from "../../host/ssh/ssh_host.ts";
import { checkNetwork, type Deployments } from "../check/check_hosts.ts";
import { forEachHost, hostFailure } from "../inventory/host_failures.ts";
import type { Inventory, InventoryHost } from "../inventory/inventory_file.ts";
import type { LabHosts } from "../inventory/lab_hosts.ts";
import { resolveAliases } from "../inventory/ssh_aliases.ts";

/** The roles whose processes keep running between runs. */
export const SERVER_ROLES = ["manager", "peer"] as const;

/** The hosts of a deployment. Connections are opened on demand. */
export class DeploymentHosts {
  #inventory: Inventory;
  readonly #claim: Claim;
  /** Whether to take over processes that other inventories started. */
  readonly #isForced: boolean;
  readonly #labHosts: LabHosts;
  readonly #terminal: Terminal;
  #hasCheckedNetwork = false;

  constructor(
    inventory: Inventory,
    claim: Claim,
    isForced: boolean,
    labHosts: LabHosts,
    terminal: Terminal,
  ) {
    this.#inventory = inventory;
    this.#claim = claim;
    this.#isForced = isForced;
    this.#labHosts = labHosts;
    this.#terminal = terminal;
  }

  get inventory(): Inventory {
    return this.#inventory;
  }

  /** Returns a handle to the deployment on a host, which need not exist yet. */
  deployedHost({ peer }: InventoryHost, ssh: SshHost): DeployedHost {
    return new DeployedHost(ssh, {
      claim: this.#claim,
      isForced: this.#isForced,
      address: peer.host,
    });
  }

  /**
   * Connects to the hosts and runs `work` on each, in parallel.
   *
   * @throws {HostFailures} listing each host that failed.
   */
  async forEachHost<Result>(
    hosts: readonly InventoryHost[],
    work: (deployed: DeployedHost, host: InventoryHost) => Promise<Result>,
  ): Promise<Result[]> {
    return await forEachHost(hosts, async (host) => {
      return await work(this.deployedHost(host, await this.#labHosts.connect(host)), host);
    });
  }

  /** Resolves host aliases from the user's ssh configuration. */
  async resolveAliases(): Promise<void> {
    this.#inventory = await resolveAliases(this.#inventory, this.#labHosts);
  }

  /** Returns the state of the deployment on each host. */
  async inspect(hosts = this.#inventory.hosts): Promise<Deployments> {
    const states = await this.forEachHost(hosts, (deployed) => deployed.inspect());
    return new Map(hosts.map((host, i) => [host, states[i] ?? null]));
  }

  /** Returns the secret of the group on these hosts, or undefined if no group is running. */
  findSecret(deployments: Deployments): string | undefined {
    const { manager, peers } = this.#inventory;
    const managerAddress = formatAddress(manager.manager);
    const candidates = [
      deployments.get(manager)?.secrets.get("manager"),
      ...peers.map((host) => deployments.get(host)).filter((state) =>
        state?.managerAddress === managerAddress
      )
        .map((state) => state?.secrets.get("peer")),
    ];
    return candidates.find((candidate) => candidate !== undefined);
  }

  /**
   * Returns the secret for a new group. The manager's host stores the first proposal, so concurrent
   * invocations get the same secret.
   */
  async agreeOnSecret(): Promise<string> {
    const propose = (deployed: DeployedHost) => deployed.agreeOnSecret(newSecret(null));
    return (await this.forEachHost([this.#inventory.manager], propose))[0]!;
  }

  /**
   * Throws if the host runs a peer of another group, since that peer may be taking part in a run
   * with other hosts.
   */
  checkSameGroup({ roles }: InventoryHost, state: DeploymentState | null | undefined): void {
    const expectedManager = formatAddress(this.#inventory.manager.manager);
    const { managerAddress = expectedManager, otherOwners } = state ?? {};
    if (managerAddress === expectedManager || !roles.has("peer") || this.#isForced) return;
    const owner = otherOwners?.get("peer");
    throw new Error(
      `its peer belongs to the group of ${managerAddress}: run "down" for that group first` +
        (owner === undefined ? "" : `; it is used by ${owner}`),
    );
  }

  /**
   * Throws if two hosts are the same machine, because the run would then wait for a process that
   * never starts.
   */
  async checkDistinctMachines(): Promise<void> {
    const hostsByFolderId = new Map<string, string>();
    await this.forEachHost(this.#inventory.hosts, async (deployed, { host }) => {
      const firstHost = hostsByFolderId.getOrInsert(await deployed.makeFolder(), host);
      if (firstHost !== host) {
        throw new Error(`it is the same machine as ${firstHost}, or shares its home folder`);
      }
    });
  }

  /**
   * Checks that the hosts can reach each other. The check runs at most once per invocation, and
   * never during a run.
   */
  async checkNetwork(deployments: Deployments): Promise<void> {
    const isRunInProgress = deployments.values().some((state) => state?.running.has("compare"));
    if (this.#hasCheckedNetwork || isRunInProgress) return;
    this.#hasCheckedNetwork = true;
    const installed = await forEachHost(this.#inventory.hosts, async (host) => {
      const ssh = await this.#labHosts.connect(host);
      return [host, { ssh, executable: this.deployedHost(host, ssh).executable }] as const;
    });
    const { stop } = this.#labHosts;
    await checkNetwork(this.#inventory, new Map(installed), stop, this.#terminal, deployments);
  }

  printNotice({ host }: InventoryHost, text: string): void {
    this.#terminal.notice(`${host}: ${text}`);
  }
}

/** Describes the processes on a host, and the latest run, for `status`. */
export function describeState({ roles }: InventoryHost, state: DeploymentState): string[] {
  const formatOwnerSuffix = (role: string) => {
    const owner = state.otherOwners.get(role);
    return owner === undefined ? "" : `, used by ${owner}`;
  };
  const lines = SERVER_ROLES.filter((role) => state.running.has(role))
    .map((role) => `${role} ${state.running.get(role)}${formatOwnerSuffix(role)}`);
  return roles.has("compare")
    ? [...lines, describeRun(state) + formatOwnerSuffix("compare")]
    : lines;
}

/** Throws if the run on the compare host belongs to another inventory. */
export function checkRunOwnership(compare: InventoryHost, deployments: Deployments): void {
  const owner = deployments.get(compare)?.otherOwners.get("compare");
  if (owner === undefined) return;
  throw hostFailure(
    compare,
    `its run belongs to ${owner}: "fetch" with that inventory gets the results`,
  );
}

/**
 * Describes the first server process that is missing from a host, or returns undefined if all of
 * the host's servers are running.
 */
export function describeMissingServer(
  { roles }: InventoryHost,
  state: DeploymentState | null,
): string | undefined {
  const role = SERVER_ROLES.find((role) =>
    roles.has(role) && !(state?.running.has(role) && state.ownRoles.has(role))
  );
  if (role === undefined) return undefined;
  return `the ${role} ${state?.running.has(role) ? "isn't this inventory's" : "isn't running"}`;
}

function describeRun({ run, running }: DeploymentState): string {
  if (run === null) return "no run so far";
  if (running.has("compare")) return `run in progress since ${run.id}: ${run.commandLine}`;
  const fetchNote = run.fetchState === "unfetched" ? "results not fetched yet" : "results fetched";
  return `run of ${run.id} ended with exit code ${run.exitCode}, ${fetchNote}`;
}
