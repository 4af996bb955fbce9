/**
 * Makes mpcomm's process group and the command's act as one job of a terminal.
 *
 * The command needs a group of its own, so that it can be killed without the rest of a pipeline.
 * Only one group can use the terminal, so each gets it when the kernel stops it for trying.
 *
 * Ctrl-Z stops both groups. But a stopped mpcomm can't renew the lease, so the guard soon continues
 * mpcomm alone. The command stays stopped, and keeps the lock, until the user continues the job.
 */

import type { Millis } from "../../../base/process.ts";
import { foregroundGroup, passTerminal } from "../../../os/controlling_terminal.ts";
import { raiseWithDefaultAction } from "../../../os/default_signal.ts";
import { ignoresHangUp } from "../../../os/hang_up.ts";
import { libc } from "../../../os/libc.ts";
import { pause } from "../../../os/pause.ts";
import { groupExists, signalAndResumeGroup, signalGroup } from "../../../os/process_groups.ts";
import { canPassTerminal, isOrphanedGroup, listProcesses } from "../../../os/process_table.ts";
import { STOP_SIGNALS, type StopSignal } from "./guard_protocol.ts";

/** How often to check for `fg`, which sends no signal to a job that seems to be running. */
const POLL_INTERVAL_MS: Millis = 50;

/** The guard's timer may fire this much earlier than the same time on this process's clock. */
const CLOCK_TOLERANCE_MS: Millis = 20;

/**
 * When the command gets the terminal: from the start, once it tries to use it, or never. In the last
 * case it runs in a session of its own.
 */
export type TerminalUse = "at-start" | "on-demand" | "none";

export async function chooseTerminalUse(): Promise<TerminalUse> {
  // Under `nohup`, the terminal's SIGHUP must not reach the command.
  if (ignoresHangUp() || foregroundGroup() === null) return "none";
  // A script that has started this process with `&` may still need the terminal itself.
  const isInScript = libc("getpgid")(Deno.ppid) === libc("getpgid")(0);
  if (isInScript && !Deno.stdin.isTerminal()) return "on-demand";
  const table = await listProcesses().catch(() => null);
  return table !== null && canPassTerminal(table, Deno.pid) ? "at-start" : "on-demand";
}

export interface JobControlOptions {
  readonly commandGroup: number;
  readonly terminalUse: TerminalUse;
  /** Returns until when this process may be stopped, without risking the lease. */
  readonly continueTime: () => Millis;
  /** Has the guard continue this process at the given time. Null cancels that. */
  readonly scheduleContinue: (at: Millis | null) => Promise<void>;
  readonly warn: (reason: string) => void;
}

export class JobControl implements Disposable {
  readonly #options: JobControlOptions;
  readonly #ownGroup = libc("getpgid")(0);
  readonly #listeners = new DisposableStack();
  /** Whether the command had the terminal when the job was last in the foreground. */
  #commandUsesTerminal: boolean;
  #isSuspended = false;

  /** Create this just before the command starts, and dispose of it after the command has exited. */
  constructor(options: JobControlOptions) {
    this.#options = options;
    this.#commandUsesTerminal = options.terminalUse === "at-start";
    if (this.#commandUsesTerminal) passTerminal(this.#ownGroup, options.commandGroup);
    for (const signal of STOP_SIGNALS) {
      listen(signal, () => this.#onOwnGroupStopped(signal), this.#listeners);
    }
  }

  /** Handles a signal with which the terminal has stopped the command. */
  async onCommandStopped(signal: StopSignal): Promise<void> {
    const { commandGroup } = this.#options;
    if (this.#isSuspended) return;
    if (signal === "SIGTSTP") return await this.#suspend(this.#ownGroup);
    this.#commandUsesTerminal = true;
    passTerminal(this.#ownGroup, commandGroup);
    if (foregroundGroup() === commandGroup) return signalGroup(commandGroup, "SIGCONT");
    // The job is in the background. If no shell could continue it, do as the kernel would.
    const table = await listProcesses().catch(() => null);
    if (table !== null && isOrphanedGroup(table, this.#ownGroup)) {
      signalAndResumeGroup(commandGroup, "SIGHUP");
    } else await this.#suspend(this.#ownGroup);
  }

  /**
   * Passes on the Ctrl-C that has ended the command. A script or pipeline around mpcomm missed it if
   * the command had the terminal. Returns whether the job is in the foreground of a shell.
   */
  forwardInterrupt(): boolean {
    const { commandGroup } = this.#options;
    if (passTerminal(commandGroup, this.#ownGroup)) signalGroup(this.#ownGroup, "SIGINT");
    return foregroundGroup() === this.#ownGroup && libc("getsid")(0) !== Deno.pid;
  }

  /** Takes the terminal back, also from a group that the command created. */
  [Symbol.dispose](): void {
    this.#listeners.dispose();
    const group = foregroundGroup();
    if (group !== null && (group === this.#options.commandGroup || !groupExists(group))) {
      passTerminal(group, this.#ownGroup);
    }
  }

  #onOwnGroupStopped(signal: StopSignal): void {
    const { commandGroup } = this.#options;
    if (this.#isSuspended) return;
    passTerminal(commandGroup, this.#ownGroup);
    const isInForeground = foregroundGroup() === this.#ownGroup;
    if (signal === "SIGTSTP" || !isInForeground) return void this.#suspend(commandGroup);
    // Another process of the pipeline, such as a pager, needs the terminal.
    this.#commandUsesTerminal = false;
    signalGroup(this.#ownGroup, "SIGCONT");
  }

  /** Stops the job's group that is still running, and this process. Continues both afterwards. */
  async #suspend(runningGroup: number): Promise<void> {
    const { commandGroup, continueTime, scheduleContinue } = this.#options;
    if (this.#isSuspended || this.#listeners.disposed) return;
    this.#isSuspended = true;
    passTerminal(commandGroup, this.#ownGroup);
    signalGroup(runningGroup, "SIGTSTP");
    // The shell needs a moment to notice that the job has stopped.
    const continueAt = Math.max(continueTime(), performance.now() + POLL_INTERVAL_MS);
    await scheduleContinue(continueAt);
    raiseWithDefaultAction("SIGTSTP");
    const wasContinuedByGuard = performance.now() >= continueAt - CLOCK_TOLERANCE_MS;
    await scheduleContinue(null);
    // Signals that this suspension has caused must not start another one, or end this one.
    await pause(POLL_INTERVAL_MS);
    if (wasContinuedByGuard) await this.#waitForUser();
    this.#isSuspended = false;
    signalGroup(this.#ownGroup, "SIGCONT");
    if (this.#listeners.disposed) return;
    if (this.#commandUsesTerminal) passTerminal(this.#ownGroup, commandGroup);
    signalGroup(commandGroup, "SIGCONT");
  }

  /** Waits until the user continues the job, or the command has exited. */
  async #waitForUser(): Promise<void> {
    let isContinued = false;
    const isOver = () =>
      isContinued || this.#listeners.disposed || foregroundGroup() === this.#ownGroup;
    if (isOver()) return;
    using listeners = new DisposableStack();
    listen("SIGCONT", () => isContinued = true, listeners);
    this.#options.warn(
      `the command is stopped, and keeps the lock: continue it with fg, or kill -CONT ${Deno.pid}`,
    );
    while (!isOver()) await pause(POLL_INTERVAL_MS);
  }
}

function listen(signal: Deno.Signal, listener: () => void, listeners: DisposableStack): void {
  Deno.addSignalListener(signal, listener);
  listeners.defer(() => Deno.removeSignalListener(signal, listener));
}
