/** Starts and stops the child processes of a lab. */

import { addAbortListener } from "node:events";
import type { Millis } from "../../base/process.ts";
import { extractErrorLine, findLine, readTail } from "./child_output.ts";
import {
  interruptChild,
  LOCAL_LAUNCHER,
  type OutputMode,
  signalChild,
  terminateChild,
  waitOrKill,
  writeText,
} from "./launcher.ts";

/** The grace period before a process is killed. */
const EXIT_GRACE_MS: Millis = 3000;

/**
 * The grace period for the comparison server after an interrupt, in which it checks the partial run.
 * A second signal cuts the wait short.
 */
export const DRAIN_TIMEOUT_MS: Millis = 30_000;

/** The options for running a process to completion. */
export interface RunOptions {
  /** Aborting this signal interrupts the process. */
  readonly signal: AbortSignal;
  /** Resolves when the user presses Enter. The process is then sent an empty line. */
  readonly enter: Promise<void> | null;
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
  readonly #children: Deno.ChildProcess[] = [];
  #isStopping = false;

  /** @param environment Variables added to every child's environment. */
  constructor(environment: Readonly<Record<string, string>>) {
    this.#environment = environment;
  }

  /**
   * Starts a server process and waits until it is listening.
   *
   * @returns The process, and the address in its `listening` event.
   * @throws {Error} with the process's error message, if it exits first.
   */
  async startServer(
    args: readonly string[],
  ): Promise<{ readonly address: string; readonly child: Deno.ChildProcess }> {
    const child = this.#spawn([...args, "--json"], "piped");
    // On Windows, each pending read of a pipe takes one of Deno's threads, four per core, and further
    // reads wait for a free one. So a running server's output stays unread, which doesn't block it.
    const drainFrom = Deno.build.os === "windows" ? child.status : undefined;
    const stderr = Promise.resolve(drainFrom).then(() => readTail(child.stderr));
    const address = await findLine(child.stdout, parseListeningAddress, drainFrom);
    if (address !== null) return { address, child };
    await child.status;
    throw new Error(extractErrorLine(await stderr) ?? `mpcomm ${args[0]} exited immediately`);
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
  ): Promise<void> {
    const { child } = await this.startServer(args);
    if (maxRestarts === 0) return;
    void child.status.then(async () => {
      if (this.#isStopping) return;
      await this.superviseServer(args, maxRestarts - 1, onFailure)
        .catch(({ message }) => this.#isStopping || onFailure(message));
    });
  }

  /** Runs a process to completion with inherited output, and returns its exit code. */
  async runToCompletion(args: readonly string[], { signal, enter }: RunOptions): Promise<number> {
    const child = this.#spawn(args, "inherit");
    using _abort = addAbortListener(signal, () => {
      interruptChild(child);
      void waitOrKill(child, DRAIN_TIMEOUT_MS);
    });
    void enter?.then(() => writeText(child, "\n"));
    return (await child.status).code;
  }

  /** Stops all running processes gracefully. */
  async stopAll(): Promise<void> {
    this.#isStopping = true;
    await Promise.all(this.#children.map(async (child) => {
      terminateChild(child);
      await waitOrKill(child, EXIT_GRACE_MS);
    }));
  }

  /** Kills all processes in reverse start order, so that none reports the others as missing. */
  kill(): void {
    this.#isStopping = true;
    for (const child of this.#children.toReversed()) signalChild(child, "SIGKILL");
  }

  #spawn(args: readonly string[], output: OutputMode): Deno.ChildProcess {
    const child = LOCAL_LAUNCHER.spawn(args, this.#environment, output);
    this.#children.push(child);
    return child;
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
