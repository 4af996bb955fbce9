/** Starts and stops the child processes of a lab. */

import type { Millis } from "../../base/process.ts";
import { extractErrorLine, findLine, readTail } from "./child_output.ts";
import {
  type LabChild,
  type Launcher,
  LOCAL_LAUNCHER,
  type OutputMode,
  signalChild,
  waitOrKill,
  writeText,
} from "./launcher.ts";

/** The grace period before a process is killed. */
const EXIT_GRACE_MS: Millis = 3000;

/**
 * The grace period for a foreground process after an interrupt, measured from its latest output.
 * The process may still be sending results from a busy machine or over a slow connection. A second
 * signal cuts the wait short.
 */
const DRAIN_TIMEOUT_MS: Millis = 30_000;

/** Exit codes of crashed processes: SIGILL, SIGTRAP, SIGABRT, SIGBUS, SIGKILL and SIGSEGV. */
const CRASH_EXIT_CODES: ReadonlySet<number> = new Set([132, 133, 134, 135, 137, 139]);

export type OutputCompleteness = "nothing" | "partial" | "all";

/** Reads the output of a process, and calls `onActivity` whenever data arrives. */
export type OutputReader = (
  stdout: ReadableStream<Uint8Array>,
  onActivity: () => void,
) => Promise<OutputCompleteness>;

/** The options for running a process to completion. */
export interface RunOptions {
  /** Where to start the process; defaults to this machine. */
  readonly launcher?: Launcher;
  /** Aborting this signal interrupts the process. */
  readonly signal: AbortSignal;
  /** Resolves when the user presses Enter. The process is then sent an empty line. */
  readonly enter?: Promise<void> | null;
  /** Environment variables for this process only. */
  readonly environment?: Readonly<Record<string, string>>;
  /**
   * How long the process may go without output after an interrupt before it is killed; 30 s by
   * default.
   */
  readonly drainTimeoutMs?: Millis;
}

/**
 * The mpcomm child processes of a lab. They exit whenever this process does, because their stdin
 * closes.
 *
 * They are detached from the terminal's process group. Otherwise Ctrl-C would stop the peers and
 * the comparison server together, and the partial run could not be checked.
 */
export class LabProcesses {
  readonly #environment: Readonly<Record<string, string>>;
  readonly #children: { readonly child: LabChild; readonly launcher: Launcher }[] = [];
  #isStopping = false;

  /** @param environment Variables added to every child's environment. */
  constructor(environment: Readonly<Record<string, string>>) {
    this.#environment = environment;
  }

  /**
   * Starts a server process and waits until it is listening.
   *
   * @returns The address in its `listening` event.
   * @throws {Error} with the process's error message, if it exits first.
   */
  async startServer(args: readonly string[], launcher: Launcher = LOCAL_LAUNCHER): Promise<string> {
    const { address, child } = await this.#startServer(args, launcher);
    launcher.release?.(child);
    return address;
  }

  async #startServer(
    args: readonly string[],
    launcher: Launcher,
  ): Promise<{ readonly address: string; readonly child: LabChild }> {
    const child = this.#spawn([...args, "--json"], launcher, "piped");
    // On Windows, each pending read of a pipe takes one of Deno's threads, four per core, and further
    // reads wait for a free one. So a running server's output stays unread, which doesn't block it.
    const drainFrom = Deno.build.os === "windows" ? child.status : undefined;
    const stderr = Promise.resolve(drainFrom).then(() => readTail(child.stderr));
    const address = await findLine(child.stdout, parseListeningAddress, drainFrom);
    if (address !== null) return { address, child };
    const { code } = await child.status;
    const errorOutput = await stderr;
    const reason = await launcher.explainTransportError(code, errorOutput) ??
      extractErrorLine(errorOutput);
    throw new Error(reason ?? `mpcomm ${args[0]} exited immediately`);
  }

  /**
   * Starts a server like {@linkcode startServer}, and restarts it whenever it exits, up to
   * `maxRestarts` times.
   *
   * @param onFailure Called with the reason if a restart fails.
   */
  async superviseServer(
    args: readonly string[],
    maxRestarts: number,
    onFailure: (reason: string) => void,
    launcher: Launcher = LOCAL_LAUNCHER,
  ): Promise<void> {
    const { child } = await this.#startServer(args, launcher);
    if (maxRestarts === 0) return launcher.release?.(child);
    void child.status.then(async () => {
      if (this.#isStopping) return;
      await this.superviseServer(args, maxRestarts - 1, onFailure, launcher)
        .catch(({ message }) => this.#isStopping || onFailure(message));
    });
  }

  /** Runs a process to completion with inherited output, and returns its exit code. */
  async runToCompletion(args: readonly string[], options: RunOptions): Promise<number> {
    const child = this.#spawn(
      args,
      options.launcher ?? LOCAL_LAUNCHER,
      "inherit",
      options.environment,
    );
    using _interrupter = new Interrupter(options, child);
    return (await child.status).code;
  }

  /**
   * Runs a process to completion, passing its stdout to `reader`, and returns its exit code.
   *
   * @throws {Error} with a one-line message, if the output is incomplete.
   */
  async relayToCompletion(
    args: readonly string[],
    reader: OutputReader,
    options: RunOptions,
  ): Promise<number> {
    const {
      launcher = LOCAL_LAUNCHER,
      signal,
      environment,
      drainTimeoutMs = DRAIN_TIMEOUT_MS,
    } = options;
    const child = this.#spawn(args, launcher, "piped", environment);
    using interrupter = new Interrupter(options, child);
    const stderr = readTail(child.stderr);
    const completeness = await reader(child.stdout, () => interrupter.extendTimeout()).catch(
      (error) => {
        signalChild(child, "SIGKILL");
        throw error;
      },
    );
    const { code } = await child.status;
    const errorOutput = await stderr;
    if (interrupter.hasTimedOut) {
      throw new Error(
        `no output for ${drainTimeoutMs / 1000} s: the remaining output is lost`,
      );
    }
    const transportError = await launcher.explainTransportError(code, errorOutput);
    if (transportError !== null) throw new Error(transportError);
    if (completeness === "partial") throw new Error("its output is incomplete");
    const hadNoOutput = completeness === "nothing" && !signal.aborted;
    // If mpcomm exited normally, ignore any messages from the remote shell.
    if (hadNoOutput || CRASH_EXIT_CODES.has(code)) {
      throw new Error(
        extractErrorLine(errorOutput) ?? `mpcomm ${args[0]} ended with exit code ${code}`,
      );
    }
    return code;
  }

  /** Stops all running processes gracefully. */
  async stopAll(): Promise<void> {
    this.#isStopping = true;
    await Promise.all(
      this.#children.map(async ({ child, launcher }) => {
        launcher.terminate(child);
        await waitOrKill(child, EXIT_GRACE_MS);
      }),
    );
  }

  /** Kills all processes in reverse start order, so that none reports the others as missing. */
  kill(): void {
    this.#isStopping = true;
    for (const { child } of this.#children.toReversed()) signalChild(child, "SIGKILL");
  }

  #spawn(
    args: readonly string[],
    launcher: Launcher,
    output: OutputMode,
    environment: Readonly<Record<string, string>> = {},
  ): LabChild {
    const child = launcher.spawn(args, { ...this.#environment, ...environment }, output);
    this.#children.push({ child, launcher });
    return child;
  }
}

/**
 * Forwards Enter and interrupts to a process. Kills an interrupted process if it produces no output
 * for too long.
 */
class Interrupter implements Disposable {
  readonly #options: RunOptions;
  readonly #child: LabChild;
  readonly #onAbort = () => {
    (this.#options.launcher ?? LOCAL_LAUNCHER).interrupt(this.#child);
    this.#restartTimer();
  };
  #timer: ReturnType<typeof setTimeout> | undefined;
  /** Whether the process was killed because the drain timeout expired. */
  hasTimedOut = false;

  constructor(options: RunOptions, child: LabChild) {
    this.#options = options;
    this.#child = child;
    void options.enter?.then(() => writeText(child, "\n"));
    options.signal.addEventListener("abort", this.#onAbort);
    if (options.signal.aborted) this.#onAbort();
  }

  /** Restarts the timeout, because the process has produced output. */
  extendTimeout(): void {
    if (this.#timer !== undefined && !this.hasTimedOut) this.#restartTimer();
  }

  [Symbol.dispose](): void {
    this.#options.signal.removeEventListener("abort", this.#onAbort);
    clearTimeout(this.#timer);
  }

  #restartTimer(): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => {
      this.hasTimedOut = true;
      signalChild(this.#child, "SIGKILL");
    }, this.#options.drainTimeoutMs ?? DRAIN_TIMEOUT_MS);
  }
}

function parseListeningAddress(line: string): string | null {
  try {
    const { event, address } = JSON.parse(line);
    return event === "listening" && typeof address === "string" ? address : null;
  } catch {
    return null; // Not an event; the child's stderr has the explanation.
  }
}
