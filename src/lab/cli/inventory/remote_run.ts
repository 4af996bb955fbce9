/** Runs the comparison server of `lab --inventory`, shows its output, and fetches its files. */

import { rmSync } from "node:fs";
import { type Address, formatAddress } from "../../../base/address.ts";
import { plural } from "../../../base/plural.ts";
import { EXIT_FAILURE } from "../../../cli/exit_codes.ts";
import { TerminalSanitizer } from "../../../cli/quote.ts";
import { LAB_SIGNALS, LAB_TERMINAL_VARIABLE, type LabTerminal } from "../../../cli/remote_lab.ts";
import { untilAborted } from "../../../cli/signals.ts";
import { STANDARD_STREAMS } from "../../../cli/terminal/streams.ts";
import type { Terminal } from "../../../cli/terminal/terminal.ts";
import { untilEnter } from "../../../compare/cli/lab_messages.ts";
import { disposeOnExit } from "../../../os/dispose_on_exit.ts";
import { makeTemporaryFolder } from "../../../os/files.ts";
import { pause } from "../../../os/pause.ts";
import type { DeployedHost, OutputName } from "../../host/deploy/deployed_host.ts";
import { LOG_FOLDER, REPORT_FILE } from "../../host/deploy/deployed_scripts.ts";
import { DRAIN_TIMEOUT_MS } from "../../host/lab_processes.ts";
import { END_OF_TEXT } from "../../host/launcher.ts";
import type { SshHost } from "../../host/ssh/ssh_host.ts";
import {
  acceptsEnter,
  compareArgs,
  labEnvironment,
  type ResolvedLabOptions,
} from "../lab_experiment.ts";
import { hostFailure } from "./host_failures.ts";
import type { Inventory } from "./inventory_file.ts";
import { saveRequestedFiles } from "./lab_results.ts";
import { checkForward, forwardLivePage } from "./live_forward.ts";
import { DEPLOYMENT_GONE_ERROR, type TemporaryDeployment } from "./temporary_deployment.ts";

/** Exit codes of crashed processes: SIGILL, SIGTRAP, SIGABRT, SIGBUS, SIGKILL and SIGSEGV. */
const CRASH_EXIT_CODES: ReadonlySet<number> = new Set([132, 133, 134, 135, 137, 139]);

const SIGNAL_BYTES: ReadonlySet<number> = new Set(Object.values(LAB_SIGNALS));

export class RemoteRun {
  readonly #options: ResolvedLabOptions;
  readonly #inventory: Inventory;
  readonly #deployment: TemporaryDeployment;
  readonly #terminal: Terminal;
  readonly #sanitizers = { stdout: new TerminalSanitizer(), stderr: new TerminalSanitizer() };
  /** How much of each output has arrived. */
  readonly #offsets: Record<OutputName, number> = { stdout: 0, stderr: 0 };
  #pageAddress: Address | undefined;
  #endedOrderCount = 0;
  /** Whether all requested files have been written. */
  #hasSavedAll: boolean;
  /** Resolves when the latest fetch has ended. */
  #lastFetch: Promise<void> = Promise.resolve();

  constructor(
    options: ResolvedLabOptions,
    inventory: Inventory,
    deployment: TemporaryDeployment,
    terminal: Terminal,
  ) {
    this.#options = options;
    this.#inventory = inventory;
    this.#deployment = deployment;
    this.#terminal = terminal;
    this.#hasSavedAll = options.out === undefined && options.report === undefined;
  }

  /**
   * Runs the server to completion, and returns the exit code.
   *
   * @param stop Interrupts the run, which is then checked as far as it got.
   * @throws {HostFailures} if the server's host fails.
   */
  async run(secret: string | null, stop: AbortSignal, onStartSignal: () => void): Promise<number> {
    const isInteractive = await acceptsEnter(this.#options, this.#terminal);
    await this.#start(secret, isInteractive);
    const ended = new AbortController();
    // If the host fails meanwhile, following the run fails too.
    const send = (text: string) =>
      this.#onHost((deployed) => deployed.sendInput(text)).catch(() => {});
    if (isInteractive) void untilEnter(this.#terminal, stop).then(() => send("\n"));
    const interrupt = async (): Promise<never> => {
      await untilAborted(AbortSignal.any([stop, ended.signal]));
      if (!ended.signal.aborted) void send(END_OF_TEXT);
      for (let seen = -1; seen < this.#offsets.stdout + this.#offsets.stderr;) {
        seen = this.#offsets.stdout + this.#offsets.stderr;
        await pause(DRAIN_TIMEOUT_MS, ended.signal);
      }
      const reason = `no output for ${DRAIN_TIMEOUT_MS / 1000} s: the remaining output is lost`;
      throw hostFailure(this.#inventory.compare, reason);
    };
    const outcome = Promise.race([this.#follow(onStartSignal), interrupt()]);
    await Promise.allSettled([outcome]);
    ended.abort();
    // Even a failed run may have finished some orders.
    const [fetched] = await Promise.allSettled([this.#fetch()]);
    this.warnIfUnfetched();
    const exitCode = await outcome;
    if (fetched.status === "rejected") throw fetched.reason;
    if (CRASH_EXIT_CODES.has(exitCode)) {
      throw hostFailure(this.#inventory.compare, `mpcomm compare ended with exit code ${exitCode}`);
    }
    return this.#hasSavedAll ? exitCode : EXIT_FAILURE;
  }

  /** Tells the user where to find the results, unless all have been saved. */
  warnIfUnfetched(): void {
    if (this.#hasSavedAll) return;
    const { compare } = this.#inventory;
    const folder = this.#deployment.resultsFolder(compare);
    this.#terminal.warn(
      `${compare.host}: any results that weren't fetched stay there, in ${folder}`,
    );
  }

  async #start(secret: string | null, isInteractive: boolean): Promise<void> {
    const { file, hosts, manager, compare, peers } = this.#inventory;
    const { live, liveListen, out, report } = this.#options;
    const { isStdoutTerminal: stdout, isStderrTerminal: stderr, width: columns } = this.#terminal;
    const location = `on the ${plural(hosts.length, "host")} of an inventory, started through ssh`;
    const environment = {
      ...labEnvironment(this.#options, isInteractive, location, file),
      [LAB_TERMINAL_VARIABLE]: JSON.stringify({ stdout, stderr, columns } satisfies LabTerminal),
      ...(Deno.noColor ? { NO_COLOR: "1" } : {}),
    };
    const mergesOutput = STANDARD_STREAMS.isMerged?.() ?? (stdout && stderr);
    await this.#onHost(async (deployed, ssh) => {
      if ((await deployed.inspect())?.run) return; // Only the reply was lost with the connection.
      if (live && this.#pageAddress === undefined) {
        this.#pageAddress = await forwardLivePage(ssh.ports, liveListen?.port ?? 0);
        this.#deployment.recordForwardedPort(compare, this.#pageAddress.port);
      }
      const options = {
        ...this.#options,
        // Name the peers explicitly: peers of an earlier manager at the same address may have
        // registered too.
        names: peers.map(({ name }) => name),
        liveListen: this.#pageAddress,
        out: out && LOG_FOLDER,
        report: report && REPORT_FILE,
      };
      const args = compareArgs(options, formatAddress(manager.manager), this.#terminal);
      await deployed.startRun("lab", args, { secret, environment, mergesOutput });
    });
  }

  /** Shows the output, from the last offset after a reconnect, and returns the exit code. */
  async #follow(onStartSignal: () => void): Promise<number> {
    let exitCode = EXIT_FAILURE;
    await this.#onHost(async (deployed) => {
      exitCode = await deployed.follow(async (to, bytes) => {
        for (const part of splitAtSignals(bytes)) {
          if (part === LAB_SIGNALS.start) onStartSignal();
          else if (part === LAB_SIGNALS.serving) await checkForward(this.#pageAddress!.port);
          else if (part === LAB_SIGNALS.orderEnded) this.#onOrderEnded();
          else if (typeof part === "number") await this.#fetch().catch(() => {});
          else await this.#terminal.relay(to, this.#sanitizers[to].push(part));
        }
      }, this.#offsets);
      if (!(await deployed.inspect())?.run) throw new Error(DEPLOYMENT_GONE_ERROR);
    });
    return exitCode;
  }

  #onOrderEnded(): void {
    const { out, order } = this.#options;
    const path = `${LOG_FOLDER}/${order[this.#endedOrderCount++]}`;
    if (out !== undefined) void this.#fetch(path);
  }

  /**
   * Moves results from the host to the user's paths, after any earlier fetch. The last fetch retries
   * whatever the earlier ones left, so their errors can be ignored.
   *
   * @param path The only folder to fetch.
   */
  #fetch(path?: string): Promise<void> {
    const fetched = this.#lastFetch.then(async () => {
      if (this.#hasSavedAll) return;
      await this.#onHost(async (deployed) => {
        using resources = disposeOnExit(new DisposableStack());
        const folder = makeTemporaryFolder();
        resources.defer(() => rmSync(folder, { recursive: true, maxRetries: 3 }));
        await deployed.fetchResults(folder, path);
        const { isComplete, savedPaths } = await saveRequestedFiles(
          folder,
          this.#options,
          this.#terminal,
        );
        await deployed.removeResults(savedPaths);
        this.#hasSavedAll = isComplete && path === undefined;
      });
    });
    this.#lastFetch = fetched.catch(() => {});
    return fetched;
  }

  async #onHost(work: (deployed: DeployedHost, ssh: SshHost) => Promise<void>): Promise<void> {
    await this.#deployment.forEachHost(
      [this.#inventory.compare],
      (deployed, _host, ssh) => work(deployed, ssh),
    );
  }
}

/** Splits output into its text and the signals in between. */
function* splitAtSignals(bytes: Uint8Array): Generator<Uint8Array | number> {
  for (let at; (at = bytes.findIndex((byte) => SIGNAL_BYTES.has(byte))) >= 0;) {
    if (at > 0) yield bytes.subarray(0, at);
    yield bytes[at]!;
    bytes = bytes.subarray(at + 1);
  }
  if (bytes.length > 0) yield bytes;
}
