/**
 * The verbs of `mpcomm deploy`. All state is on the hosts, so the next call can continue after any
 * interruption.
 */

import { EXIT_FAILURE, UsageError } from "../../../cli/exit_codes.ts";
import type { Terminal } from "../../../cli/terminal/terminal.ts";
import type { DeployedHost } from "../../host/deploy/deployed_host.ts";
import { LabProcesses } from "../../host/lab_processes.ts";
import { isThere } from "../../host/remote_executable.ts";
import { checkHosts, type Deployments } from "../check/check_hosts.ts";
import type { DeployOptions } from "../deploy_options.ts";
import type { Executables } from "../hosts/executables.ts";
import { forEachHost, printFailures } from "../hosts/host_failures.ts";
import type { InventoryHost } from "../hosts/inventory_file.ts";
import { describeExperiment, startManager, startPeers } from "../hosts/inventory_group.ts";
import type { LabHosts } from "../hosts/lab_hosts.ts";
import { type DeploymentHosts, describeState, missingServer, SERVERS } from "./deployment_hosts.ts";
import { DeploymentRuns } from "./deployment_runs.ts";

/**
 * Processes on the hosts of an inventory that keep running between calls. Each verb is a method that
 * returns the exit code.
 */
export class Deployment {
  readonly #options: DeployOptions;
  readonly #hosts: DeploymentHosts;
  readonly #runs: DeploymentRuns;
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
    this.#runs = new DeploymentRuns(options, hosts, terminal);
    this.#executables = executables;
    this.#labHosts = labHosts;
    this.#terminal = terminal;
  }

  async all(): Promise<number> {
    await this.#hosts.resolveAliases();
    const { hosts, compare } = this.#hosts.inventory;
    const found = await this.#hosts.inspect();
    const run = found.get(compare)?.run;
    let code = run?.code ?? EXIT_FAILURE;
    if (run?.fetchState === "leaving" && run.commandLine === this.#runs.runCommandLine) {
      this.#hosts.notice(
        compare,
        "the results have already been fetched; only the clean-up is left",
      );
    } else {
      try {
        await this.up();
        code = await this.#runs.run("leaving");
      } catch (error) {
        await this.#undo(found);
        throw error;
      }
    }
    // The compare host comes last, because it records that the results have been fetched.
    for (const batch of [hosts.filter((host) => host !== compare), [compare]]) {
      await this.down(batch).catch((error) => {
        printFailures(error, this.#terminal);
        code ||= EXIT_FAILURE;
      });
    }
    return code;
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
        const found = await this.#hosts.on(host, ssh).inspect();
        this.#hosts.refuseOtherGroup(host, found);
        return found;
      },
    );
  }

  async up(): Promise<number> {
    await this.#hosts.resolveAliases();
    const { hosts, compare } = this.#hosts.inventory;
    const found = await this.#hosts.inspect();
    const isBusy = found.get(compare)?.running.has("compare") ?? false;
    await forEachHost(hosts, (host) => this.#hosts.refuseOtherGroup(host, found.get(host)));
    try {
      await this.#prepare(found, isBusy);
    } catch (error) {
      await this.#removeUnused(hosts.filter((host) => found.get(host) === null));
      throw error;
    }
    await this.#hosts.forEachHost(hosts, async (deployed, host) => {
      for (const role of SERVERS) {
        const { running, own } = found.get(host) ?? {};
        if (host.roles.has(role) || !running?.has(role) || !own?.has(role)) continue;
        if (isBusy) throw new Error(`a run is in progress, and its ${role} is here`);
        await deployed.stop(role);
      }
    });
    const processes = new LabProcesses({});
    await startManager(this.#hosts.inventory, this.#labHosts, processes);
    await startPeers(
      this.#hosts.inventory,
      this.#options,
      this.#labHosts,
      processes,
      this.#terminal,
    );
    return 0;
  }

  /** Starts a run, or reattaches to a run with the same options. */
  async run(): Promise<number> {
    return await this.#runs.run();
  }

  /** Stops the current run, and fetches its results so far. */
  async stop(): Promise<number> {
    return await this.#runs.stop();
  }

  /** Fetches the results of the latest run. */
  async fetch(): Promise<number> {
    return await this.#runs.fetch();
  }

  async status(): Promise<number> {
    return await this.#print("status", this.#hosts.inventory.hosts, async (deployed, host) => {
      const found = await deployed.inspect();
      if (found === null) throw new Error("nothing is deployed there");
      const missing = missingServer(host, found);
      const lines = describeState(host, found);
      if (missing !== undefined) throw new Error([...lines, missing].join("\n"));
      return lines.join("\n");
    });
  }

  async logs(): Promise<number> {
    const { host: wanted } = this.#options;
    const hosts = this.#hosts.inventory.hosts.filter(({ host }) => host === (wanted ?? host));
    if (hosts.length === 0) throw new UsageError(`the inventory has no host ${wanted}`);
    return await this.#print("log", hosts, (deployed) => deployed.logs());
  }

  /**
   * Stops all processes and removes the deployments, except for parts that other inventories use.
   *
   * @param isRequested Whether the user ran `down`; otherwise only removals are reported.
   */
  async down(hosts = this.#hosts.inventory.hosts, isRequested = true): Promise<number> {
    await this.#hosts.forEachHost(hosts, async (deployed, host) => {
      const found = await deployed.inspect();
      const kept = found === null ? new Map() : await deployed.remove();
      if (found !== null && kept.size === 0) this.#hosts.notice(host, "removed ~/mpcomm-deploy");
      if (!isRequested) return;
      if (found === null) this.#hosts.notice(host, "nothing was deployed");
      for (const [role, who] of kept) {
        const what = role === "compare" ? "run and its results stay" : `${role} stays`;
        this.#hosts.notice(host, `the ${what}: used by ${who} ("--force" removes it too)`);
      }
    });
    return 0;
  }

  /**
   * Installs mpcomm on the hosts and checks them, without starting or stopping any group process.
   */
  async #prepare(found: Deployments, isBusy: boolean): Promise<void> {
    const { hosts } = this.#hosts.inventory;
    await this.#hosts.refuseSameMachine();
    const known = this.#hosts.findSecret(found);
    const secret = known === undefined ? await this.#hosts.agreeOnSecret() : known;
    await this.#labHosts.prepare(hosts, this.#executables!, async (host, ssh, executable) => {
      const place = this.#hosts.on(host, ssh).createLauncher(executable.sha256, isBusy, secret);
      if (!isBusy || await isThere(ssh, executable, place)) return place;
      throw new Error("a run is in progress with a different executable, so nothing was changed");
    });
    this.#terminal.notice(describeExperiment(this.#options, this.#hosts.inventory));
    await this.#hosts.checkNetwork(found);
  }

  /**
   * Removes the prepared files from these hosts, unless another call has started a process there
   * since.
   */
  async #removeUnused(hosts: readonly InventoryHost[]): Promise<void> {
    if (this.#labHosts.stop.aborted) return;
    await this.#hosts.forEachHost(hosts, async (deployed) => {
      if ((await deployed.inspect())?.running.size === 0) await deployed.remove();
    }).catch(() => {
      this.#terminal.warn('~/mpcomm-deploy may be left on some hosts ("down" removes it)');
    });
  }

  /** After a failure, removes the deployments that this call has created, unless a run may need them. */
  async #undo(before: Deployments): Promise<void> {
    const { hosts, compare } = this.#hosts.inventory;
    if (this.#labHosts.stop.aborted) return;
    const now = await this.#hosts.inspect([compare]).catch(() => null);
    if (now === null || now.get(compare)?.run?.fetchState === "unfetched") {
      const run = `there ${now === null ? "may be" : "is"} a run on ${compare.host}`;
      const hint = '"stop" ends it, "fetch" gets its results, "down" removes everything';
      return this.#terminal.warn(
        `nothing was removed: ${run} whose results haven't been fetched (${hint})`,
      );
    }
    const added = hosts.filter((host) => (before.get(host)?.own.size ?? 0) === 0);
    if (added.length < hosts.length) {
      this.#terminal.warn('earlier deployments stay ("down" removes them)');
    }
    await this.down(added, false).catch((error) => printFailures(error, this.#terminal));
  }

  /** Prints the hosts' answers in the order of the inventory; returns the exit code. */
  async #print(
    event: string,
    hosts: readonly InventoryHost[],
    ask: (deployed: DeployedHost, host: InventoryHost) => Promise<string>,
  ): Promise<number> {
    const answers = await Promise.allSettled(hosts.map(async (host) => {
      const ssh = await this.#labHosts.connect(host).catch(({ message }) => {
        throw new Error(`can't be reached: ${message}`);
      });
      return await ask(this.#hosts.on(host, ssh), host);
    }));
    for (const [i, answer] of answers.entries()) {
      const { host } = hosts[i]!;
      const text = answer.status === "fulfilled" ? answer.value : answer.reason.message;
      for (const line of text.trimEnd().split("\n")) {
        this.#terminal.event({ event, host, text: line });
        this.#terminal.result(`${host}: ${line}`);
      }
    }
    return answers.every(({ status }) => status === "fulfilled") ? 0 : EXIT_FAILURE;
  }
}
