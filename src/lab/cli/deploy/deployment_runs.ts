/**
 * The runs of a deployment: starts them, shows their output, and fetches their results.
 *
 * @module
 */

import { EXIT_FAILURE } from "../../../core/cli/exit_codes.ts";
import { HarmlessText } from "../../../core/cli/quote.ts";
import type { Terminal } from "../../../core/cli/terminal/terminal.ts";
import { commandLine } from "../../../core/host/shell_quote.ts";
import { formatAddress } from "../../../core/protocol/address.ts";
import { experimentWords } from "../../../multicast/cli/experiment_words.ts";
import type { DeployedRun } from "../../host/deploy/deployed_state.ts";
import type { Found } from "../check/check_hosts.ts";
import type { DeployOptions } from "../deploy_options.ts";
import { atEach, failure, tellFailures } from "../hosts/host_failures.ts";
import { type DeploymentHosts, missingServer, refuseOthers } from "./deployment_hosts.ts";
import { keepResults, unpack } from "./run_results.ts";

/** Manages the runs of a deployment, one at a time. */
export class DeploymentRuns {
  readonly #options: DeployOptions;
  readonly #hosts: DeploymentHosts;
  readonly #terminal: Terminal;

  constructor(options: DeployOptions, hosts: DeploymentHosts, terminal: Terminal) {
    this.#options = options;
    this.#hosts = hosts;
    this.#terminal = terminal;
  }

  /** Starts a run, or reattaches to a run with the same options. */
  async run(fate: DeployedRun["fate"] = "fetched"): Promise<number> {
    await this.#hosts.resolveAliases();
    const { compare } = this.#hosts.inventory;
    const found = await this.#hosts.look();
    const { run = null, running } = found.get(compare) ?? {};
    const isRunning = running?.has("compare");
    if (run?.fate === "unfetched") refuseOthers(compare, found);
    if (run?.fate === "unfetched" && run.words === this.words) {
      const state = isRunning ? "is in progress: showing its output" : "has ended in the meantime";
      this.#hosts.notice(compare, `the run ${state}`);
    } else if (isRunning) {
      throw failure(compare, `another run is in progress ("stop" ends it): ${run?.words}`);
    } else {
      if (run?.fate === "unfetched") {
        this.#hosts.notice(
          compare,
          "fetching the results of the previous run, which has ended in the meantime",
        );
        await this.fetch();
      }
      await this.#start(found);
    }
    const texts = { stdout: new HarmlessText(), stderr: new HarmlessText() };
    let code = EXIT_FAILURE;
    await this.#hosts.atEach([compare], async (deployed) => {
      code = await deployed.follow((to, bytes) => this.#terminal.relay(to, texts[to].push(bytes)));
    });
    await this.fetch(fate);
    return code;
  }

  /** Stops the current run, and fetches its results so far. */
  async stop(): Promise<number> {
    const { compare } = this.#hosts.inventory;
    const found = await this.#hosts.look([compare]);
    const isRunning = found.get(compare)?.running.has("compare");
    if (isRunning) refuseOthers(compare, found);
    this.#hosts.notice(compare, isRunning ? "stopping the run" : "no run is in progress");
    if (!isRunning) return 0;
    await this.#hosts.atEach([compare], (deployed) => deployed.stop("compare"));
    return await this.fetch();
  }

  /** Fetches the results of the latest run, and marks them as fetched on the compare host. */
  async fetch(fate: DeployedRun["fate"] = "fetched"): Promise<number> {
    const { file, hosts, compare } = this.#hosts.inventory;
    const found = await this.#hosts.look([compare]);
    const { run = null, running } = found.get(compare) ?? {};
    if (run === null) throw failure(compare, "no run has been started");
    refuseOthers(compare, found);
    if (running?.has("compare")) throw failure(compare, "the run is still in progress");
    await this.#hosts.atEach([compare], async (deployed) => {
      const folder = await keepResults(this.#options.results, run.id, async (part) => {
        await unpack(deployed.results(), part);
        await Deno.copyFile(file, `${part}/inventory.txt`);
        await Deno.mkdir(`${part}/hosts`);
        // The log of an unreachable host is skipped, but failing to write a log is an error.
        const logs = new Map<string, string>();
        await this.#hosts.atEach(hosts, async (deployed, { host }) => {
          logs.set(host, await deployed.logs());
        }).catch((error) => tellFailures(error, this.#terminal));
        for (const [host, text] of logs) {
          await Deno.writeTextFile(`${part}/hosts/${host}.log`, text);
        }
      });
      this.#terminal.notice(`results: ${folder}`);
      await deployed.mark(fate);
    });
    return 0;
  }

  async #start(found: Found): Promise<void> {
    const { hosts, compare } = this.#hosts.inventory;
    await atEach(hosts, (host) => {
      const missing = missingServer(host, found.get(host) ?? null);
      if (missing !== undefined) {
        throw new Error(`can't start a run: ${missing} ("up" starts it)`);
      }
    });
    await this.#hosts.lookAtNetwork(found);
    const secret = this.#hosts.secretOf(found) ?? null;
    const id = new Date().toISOString().replaceAll(":", "-");
    await this.#hosts.atEach([compare], (deployed) => deployed.begin(id, this.#runArgs(), secret));
    this.#hosts.notice(compare, `the run has begun: ${this.words}`);
  }

  /** The comparison server's command line, which the compare host stores to identify the run. */
  get words(): string {
    return commandLine(this.#runArgs());
  }

  /** Returns the comparison server's arguments. */
  #runArgs(): string[] {
    const { peers, manager } = this.#hosts.inventory;
    const experiment = {
      ...this.#options,
      peers: peers.length,
      names: peers.map(({ name }) => name),
    };
    return [
      "compare",
      "--manager",
      formatAddress(manager.manager),
      "--report",
      "report.html",
      ...(this.#options.log === "none" ? [] : ["--out", "logs"]),
      ...experimentWords(experiment),
      ...(this.#options.json ? ["--json"] : []),
    ];
  }
}
