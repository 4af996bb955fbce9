/**
 * The verbs of `mpcomm deploy`. All state is stored on the hosts, so the next invocation can resume
 * after any interruption.
 */

import { EXIT_FAILURE, UsageError } from "../../../cli/exit_codes.ts";
import type { Terminal } from "../../../cli/terminal/terminal.ts";
import type { DeployedHost } from "../../host/deploy/deployed_host.ts";
import { isInstalled } from "../../host/remote_executable.ts";
import { checkHosts, type Deployments } from "../check/check_hosts.ts";
import type { DeployOptions } from "../deploy_options.ts";
import type { Executables } from "../inventory/executables.ts";
import { forEachHost, printFailures } from "../inventory/host_failures.ts";
import type { InventoryHost } from "../inventory/inventory_file.ts";
import { describeExperiment, InventoryGroup } from "../inventory/inventory_group.ts";
import type { LabHosts } from "../inventory/lab_hosts.ts";
import {
  type DeploymentHosts,
  describeMissingServer,
  describeState,
  SERVER_ROLES,
} from "./deployment_hosts.ts";
import { DeploymentRuns } from "./deployment_runs.ts";
import { install } from "./install.ts";

/**
 * A deployment: processes on the hosts of an inventory that keep running between invocations of
 * `mpcomm deploy`. Each verb is a method, here or in `runs`, that returns the exit code.
 */
export class Deployment {
  readonly runs: DeploymentRuns;
  readonly #options: DeployOptions;
  readonly #hosts: DeploymentHosts;
  /** Null for verbs that don't install the executable. */
  readonly #executables: Executables | null;
  readonly #labHosts: LabHosts;
  readonly #terminal: Terminal;

  constructor(
    options: DeployOptions,
    hosts: DeploymentHosts,
    executables: Executables | null,
    labHosts: LabHosts,
    terminal: Terminal,
  ) {
    this.#options = options;
    this.#hosts = hosts;
    this.runs = new DeploymentRuns(options, hosts, terminal);
    this.#executables = executables;
    this.#labHosts = labHosts;
    this.#terminal = terminal;
  }

  async all(): Promise<number> {
    await this.#hosts.resolveAliases();
    const { hosts, compare } = this.#hosts.inventory;
    const deployments = await this.#hosts.inspect();
    const run = deployments.get(compare)?.run;
    let exitCode = run?.exitCode ?? EXIT_FAILURE;
    if (run?.fetchState === "leaving" && this.runs.isThisRun(run.commandLine)) {
      this.#hosts.printNotice(
        compare,
        "the results have already been fetched; only the cleanup remains",
      );
    } else {
      try {
        await this.up();
        exitCode = await this.runs.run("leaving");
      } catch (error) {
        await this.#rollBack(deployments);
        throw error;
      }
    }
    // Remove the compare host's deployment last, because it holds the record that the results have
    // been fetched.
    for (const batch of [hosts.filter((host) => host !== compare), [compare]]) {
      await this.#remove(batch).catch((error) => {
        printFailures(error, this.#terminal);
        exitCode ||= EXIT_FAILURE;
      });
    }
    return exitCode;
  }

  /** Checks that the hosts are ready, without starting or disturbing anything. */
  async check(): Promise<number> {
    await this.#hosts.resolveAliases();
    return await checkHosts(
      this.#hosts.inventory,
      this.#labHosts,
      this.#executables!,
      this.#terminal,
      async (host, ssh) => {
        const state = await this.#hosts.deployedHost(host, ssh).inspect();
        this.#hosts.checkSameGroup(host, state);
        return state;
      },
    );
  }

  async install(): Promise<number> {
    await this.#hosts.resolveAliases();
    const { inventory } = this.#hosts;
    const { sshConfig } = this.#options;
    return await install(inventory, sshConfig, this.#executables!, this.#labHosts, this.#terminal);
  }

  async up(): Promise<number> {
    await this.#hosts.resolveAliases();
    const { hosts, compare } = this.#hosts.inventory;
    const deployments = await this.#hosts.inspect();
    const isRunInProgress = deployments.get(compare)?.running.has("compare") ?? false;
    await forEachHost(hosts, (host) => this.#hosts.checkSameGroup(host, deployments.get(host)));
    const secret = await this.#prepare(deployments, isRunInProgress).catch(async (error) => {
      await this.#removeUnused(hosts.filter((host) => deployments.get(host) === null));
      throw error;
    });
    await this.#hosts.forEachHost(hosts, async (deployed, host) => {
      for (const role of SERVER_ROLES) {
        const { running, ownRoles } = deployments.get(host) ?? {};
        if (host.roles.has(role) || !running?.has(role) || !ownRoles?.has(role)) continue;
        if (isRunInProgress) throw new Error(`a run is in progress, and its ${role} is here`);
        await deployed.stop(role);
      }
    });
    const settings = { secret, isRunInProgress };
    const group = new InventoryGroup(this.#hosts.inventory, this.#hosts, this.#labHosts, settings);
    await group.startManager();
    await group.startPeers(this.#options, this.#terminal);
    return 0;
  }

  async status(): Promise<number> {
    return await this.#printPerHost(
      "status",
      this.#hosts.inventory.hosts,
      async (deployed, host) => {
        const state = await deployed.inspect();
        if (state === null) throw new Error("nothing is deployed there");
        const missingServerMessage = describeMissingServer(host, state);
        const lines = describeState(host, state);
        if (missingServerMessage !== undefined) {
          throw new Error([...lines, missingServerMessage].join("\n"));
        }
        return lines.join("\n");
      },
    );
  }

  async logs(): Promise<number> {
    const { host: requestedHost } = this.#options;
    const hosts = this.#hosts.inventory.hosts.filter(({ host }) =>
      host === (requestedHost ?? host)
    );
    if (hosts.length === 0) throw new UsageError(`the inventory has no host ${requestedHost}`);
    return await this.#printPerHost("log", hosts, (deployed) => deployed.readLogs());
  }

  /** Fetches any results that exist only on the hosts, and then removes the deployments. */
  async down(): Promise<number> {
    await this.#remove(this.#hosts.inventory.hosts);
    return 0;
  }

  /**
   * Stops all processes and removes the deployments, except for parts that other inventories use.
   *
   * @param isExplicit Whether this is a regular `down` rather than a rollback. A rollback reports
   * only the removals.
   */
  async #remove(hosts: readonly InventoryHost[], isExplicit = true): Promise<void> {
    // The results include the logs of all hosts, so nothing is removed before they are fetched.
    const inspections = new Map(hosts.map((host) => [host, this.#hosts.inspect([host])]));
    await Promise.allSettled(inspections.values());
    for (const [host, inspection] of inspections) {
      // A host that can't be inspected is reported below, and keeps its files.
      const state = (await inspection.catch(() => null))?.get(host);
      if (state?.run?.fetchState !== "unfetched" || state.otherOwners.has("compare")) continue;
      await (state.running.has("compare")
        ? this.runs.stop(host)
        : this.runs.fetch("fetched", host));
    }
    await this.#hosts.forEachHost(hosts, async (deployed, host) => {
      const state = (await inspections.get(host)!).get(host)!;
      const remainingOwners = state === null ? new Map() : await deployed.remove();
      if (state !== null && remainingOwners.size === 0) {
        this.#hosts.printNotice(host, "removed ~/mpcomm-deploy");
      }
      if (!isExplicit) return;
      if (state === null) this.#hosts.printNotice(host, "nothing was deployed");
      for (const [role, owner] of remainingOwners) {
        const subject = role === "compare" ? "run and its results were kept" : `${role} was kept`;
        this.#hosts.printNotice(
          host,
          `the ${subject}: used by ${owner} ("--force" removes it too)`,
        );
      }
    });
  }

  /**
   * Installs mpcomm on the hosts and checks them, without starting or stopping any process.
   *
   * @returns The group's secret.
   */
  async #prepare(deployments: Deployments, isRunInProgress: boolean): Promise<string> {
    const { hosts } = this.#hosts.inventory;
    await this.#hosts.checkDistinctMachines();
    const secret = this.#hosts.findSecret(deployments) ?? await this.#hosts.agreeOnSecret();
    await this.#labHosts.prepare(hosts, this.#executables!, {
      locate: async (ssh, executable, host) => {
        const target = this.#hosts.deployedHost(host, ssh).executable;
        if (!isRunInProgress || await isInstalled(ssh, executable, target)) return target;
        throw new Error("a run is in progress with a different executable, so nothing was changed");
      },
    });
    this.#terminal.notice(describeExperiment(this.#options, this.#hosts.inventory));
    await this.#hosts.checkNetwork(deployments);
    return secret;
  }

  /**
   * Removes the prepared files from these hosts, except where another invocation has started a
   * process in the meantime.
   */
  async #removeUnused(hosts: readonly InventoryHost[]): Promise<void> {
    if (this.#labHosts.stop.aborted) return;
    await this.#hosts.forEachHost(hosts, async (deployed) => {
      if ((await deployed.inspect())?.running.size === 0) await deployed.remove();
    }).catch(() => {
      this.#terminal.warn('~/mpcomm-deploy may be left on some hosts ("down" removes it)');
    });
  }

  /**
   * After a failure, removes the deployments that this invocation has created, unless a run may
   * need them.
   */
  async #rollBack(initialDeployments: Deployments): Promise<void> {
    const { hosts, compare } = this.#hosts.inventory;
    if (this.#labHosts.stop.aborted) return;
    const currentDeployments = await this.#hosts.inspect([compare]).catch(() => null);
    if (
      currentDeployments === null ||
      currentDeployments.get(compare)?.run?.fetchState === "unfetched"
    ) {
      const runDescription = `there ${
        currentDeployments === null ? "may be" : "is"
      } a run on ${compare.host}`;
      const hint = '"stop" ends it, "fetch" gets its results, "down" removes everything';
      return this.#terminal.warn(
        `nothing was removed: ${runDescription} whose results haven't been fetched (${hint})`,
      );
    }
    const newHosts = hosts.filter((host) =>
      (initialDeployments.get(host)?.ownRoles.size ?? 0) === 0
    );
    if (newHosts.length < hosts.length) {
      this.#terminal.warn('earlier deployments were kept ("down" removes them)');
    }
    await this.#remove(newHosts, false).catch((error) => printFailures(error, this.#terminal));
  }

  /** Queries each host and prints the results in inventory order. Returns the exit code. */
  async #printPerHost(
    eventName: string,
    hosts: readonly InventoryHost[],
    query: (deployed: DeployedHost, host: InventoryHost) => Promise<string>,
  ): Promise<number> {
    const results = await Promise.allSettled(hosts.map(async (host) => {
      const ssh = await this.#labHosts.connect(host).catch(({ message }) => {
        throw new Error(`can't be reached: ${message}`);
      });
      return await query(this.#hosts.deployedHost(host, ssh), host);
    }));
    for (const [i, result] of results.entries()) {
      const { host } = hosts[i]!;
      const text = result.status === "fulfilled" ? result.value : result.reason.message;
      for (const line of text.trimEnd().split("\n")) {
        this.#terminal.event({ event: eventName, host, text: line });
        this.#terminal.result(`${host}: ${line}`, { isVerbatim: true });
      }
    }
    return results.every(({ status }) => status === "fulfilled") ? 0 : EXIT_FAILURE;
  }
}
