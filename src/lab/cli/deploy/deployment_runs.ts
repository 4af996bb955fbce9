/** The runs of a deployment: starts them, shows their output, and fetches their results. */

import { formatAddress } from "../../../base/address.ts";
import { EXIT_FAILURE } from "../../../cli/exit_codes.ts";
import { TerminalSanitizer } from "../../../cli/quote.ts";
import type { Terminal } from "../../../cli/terminal/terminal.ts";
import { experimentArgs } from "../../../compare/cli/format_experiment.ts";
import { commandLine } from "../../../os/shell_quote.ts";
import { startProgram } from "../../../os/subprocess.ts";
import { collect } from "../../host/child_output.ts";
import type { DeployedRun } from "../../host/deploy/deployed_state.ts";
import type { Deployments } from "../check/check_hosts.ts";
import type { DeployOptions } from "../deploy_options.ts";
import { forEachHost, hostFailure, printFailures } from "../hosts/host_failures.ts";
import { type DeploymentHosts, missingServer, refuseForeignRun } from "./deployment_hosts.ts";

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
  async run(fate: DeployedRun["fetchState"] = "fetched"): Promise<number> {
    await this.#hosts.resolveAliases();
    const { compare } = this.#hosts.inventory;
    const found = await this.#hosts.inspect();
    const { run = null, running } = found.get(compare) ?? {};
    const isRunning = running?.has("compare");
    if (run?.fetchState === "unfetched") refuseForeignRun(compare, found);
    if (run?.fetchState === "unfetched" && run.commandLine === this.runCommandLine) {
      const state = isRunning ? "is in progress: showing its output" : "has ended in the meantime";
      this.#hosts.notice(compare, `the run ${state}`);
    } else if (isRunning) {
      throw hostFailure(
        compare,
        `another run is in progress ("stop" ends it): ${run?.commandLine}`,
      );
    } else {
      if (run?.fetchState === "unfetched") {
        this.#hosts.notice(
          compare,
          "fetching the results of the previous run, which has ended in the meantime",
        );
        await this.fetch();
      }
      await this.#start(found);
    }
    const texts = { stdout: new TerminalSanitizer(), stderr: new TerminalSanitizer() };
    let code = EXIT_FAILURE;
    await this.#hosts.forEachHost([compare], async (deployed) => {
      code = await deployed.follow((to, bytes) => this.#terminal.relay(to, texts[to].push(bytes)));
    });
    await this.fetch(fate);
    return code;
  }

  /** Stops the current run, and fetches its results so far. */
  async stop(): Promise<number> {
    const { compare } = this.#hosts.inventory;
    const found = await this.#hosts.inspect([compare]);
    const isRunning = found.get(compare)?.running.has("compare");
    if (isRunning) refuseForeignRun(compare, found);
    this.#hosts.notice(compare, isRunning ? "stopping the run" : "no run is in progress");
    if (!isRunning) return 0;
    await this.#hosts.forEachHost([compare], (deployed) => deployed.stop("compare"));
    return await this.fetch();
  }

  /** Fetches the results of the latest run, and marks them as fetched on the compare host. */
  async fetch(fate: DeployedRun["fetchState"] = "fetched"): Promise<number> {
    const { file, hosts, compare } = this.#hosts.inventory;
    const found = await this.#hosts.inspect([compare]);
    const { run = null, running } = found.get(compare) ?? {};
    if (run === null) throw hostFailure(compare, "no run has been started");
    refuseForeignRun(compare, found);
    if (running?.has("compare")) throw hostFailure(compare, "the run is still in progress");
    await this.#hosts.forEachHost([compare], async (deployed) => {
      const folder = await saveResults(this.#options.results, run.id, async (part) => {
        await unpack(deployed.results(), part);
        await Deno.copyFile(file, `${part}/inventory.txt`);
        await Deno.mkdir(`${part}/hosts`);
        // The log of an unreachable host is skipped, but failing to write a log is an error.
        const logs = new Map<string, string>();
        await this.#hosts.forEachHost(hosts, async (deployed, { host }) => {
          logs.set(host, await deployed.logs());
        }).catch((error) => printFailures(error, this.#terminal));
        for (const [host, text] of logs) {
          await Deno.writeTextFile(`${part}/hosts/${host}.log`, text);
        }
      });
      this.#terminal.notice(`results: ${folder}`);
      await deployed.mark(fate);
    });
    return 0;
  }

  async #start(found: Deployments): Promise<void> {
    const { hosts, compare } = this.#hosts.inventory;
    await forEachHost(hosts, (host) => {
      const missing = missingServer(host, found.get(host) ?? null);
      if (missing !== undefined) {
        throw new Error(`can't start a run: ${missing} ("up" starts it)`);
      }
    });
    await this.#hosts.checkNetwork(found);
    const secret = this.#hosts.findSecret(found) ?? null;
    const id = new Date().toISOString().replaceAll(":", "-");
    await this.#hosts.forEachHost(
      [compare],
      (deployed) => deployed.startRun(id, this.#runArgs(), secret),
    );
    this.#hosts.notice(compare, `the run has begun: ${this.runCommandLine}`);
  }

  /** The comparison server's command line, which the compare host stores to identify the run. */
  get runCommandLine(): string {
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
      ...experimentArgs(experiment),
      ...(this.#options.json ? ["--json"] : []),
    ];
  }
}

/**
 * Creates the results folder of a run, renaming it into place once it is complete.
 *
 * @param write Writes the files into the given folder.
 * @returns The path of the folder.
 */
export async function saveResults(
  parent: string,
  id: string,
  write: (folder: string) => Promise<void>,
): Promise<string> {
  const folder = `${parent}/${id}`;
  const part = `${parent}/.${id}.${crypto.randomUUID()}`;
  await Deno.mkdir(part, { recursive: true });
  try {
    await write(part);
    await Deno.remove(folder, { recursive: true }).catch((error) => {
      if (!(error instanceof Deno.errors.NotFound)) throw error;
    });
    await Deno.rename(part, folder);
  } catch (error) {
    await Deno.remove(part, { recursive: true });
    // A concurrent fetch of the same results finished first.
    if ((error as NodeJS.ErrnoException).code !== "ENOTEMPTY") throw error;
  }
  return folder;
}

/**
 * Unpacks a tar archive.
 *
 * @throws {Error} with a one-line message, if the archive is incomplete or the disk is full.
 */
async function unpack(archive: AsyncIterable<Uint8Array>, folder: string): Promise<void> {
  const tar = startProgram("tar", {
    args: ["-xof", "-"],
    cwd: folder,
    stdin: "piped",
    stdout: "null",
    stderr: "piped",
  });
  const stderr = collect(tar.stderr);
  const pipeError = await ReadableStream.from(archive).pipeTo(tar.stdin).then(() => null, (e) => e);
  if (!(await tar.status).success) throw new Error((await stderr).split("\n")[0]);
  if (pipeError !== null) throw pipeError;
}
