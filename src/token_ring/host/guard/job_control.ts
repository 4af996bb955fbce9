/**
 * Makes mpcomm's process group and the command's act as one job of a terminal.
 *
 * The command needs a group of its own, so that it can be killed without the rest of a pipeline.
 * Only one group can use the terminal, so each gets it when the kernel stops it for trying.
 *
 * Ctrl-Z is undone. A stopped mpcomm would lose the lock and any unsaved work, and a stopped command
 * under a running mpcomm would keep the lock from all machines.
 */

import type { Millis } from "../../../base/process.ts";
import { foregroundGroup, passTerminal } from "../../../os/controlling_terminal.ts";
import { ignoresHangUp } from "../../../os/hang_up.ts";
import { libc } from "../../../os/libc.ts";
import { groupExists, signalAndResumeGroup, signalGroup } from "../../../os/process_groups.ts";
import { canPassTerminal, listProcesses } from "../../../os/process_table.ts";

/** A program may restore the terminal before it stops itself, so it is continued after a delay. */
export const RESUME_DELAY_MS: Millis = 50;

/**
 * When the command gets the terminal: from the start, once it tries to use it, or never. Without a
 * terminal it runs in a session of its own. In the `background`, its input is also /dev/null.
 */
export type TerminalUse = "at-start" | "on-demand" | "none" | "background";

export async function chooseTerminalUse(): Promise<TerminalUse> {
  const terminalGroup = foregroundGroup();
  if (terminalGroup === null) return "none";
  const ownGroup = libc("getpgid")(0);
  if (terminalGroup !== ownGroup) return Deno.stdin.isTerminal() ? "background" : "none";
  // Under `nohup`, the terminal's SIGHUP must not reach the command.
  if (ignoresHangUp()) return "none";
  // A script that has started this process with `&` may still need the terminal itself.
  const isInScript = libc("getpgid")(Deno.ppid) === ownGroup;
  if (isInScript && !Deno.stdin.isTerminal()) return "on-demand";
  const table = await listProcesses().catch(() => null);
  return table !== null && canPassTerminal(table, Deno.pid) ? "at-start" : "on-demand";
}

export function sharesTerminal(terminalUse: TerminalUse): boolean {
  return terminalUse === "at-start" || terminalUse === "on-demand";
}

export class JobControl implements Disposable {
  readonly #commandGroup: number;
  readonly #ownGroup = libc("getpgid")(0);
  readonly #listeners = new DisposableStack();

  /** Create this just before the command starts, and dispose of it after the command has exited. */
  constructor(commandGroup: number, terminalUse: TerminalUse) {
    this.#commandGroup = commandGroup;
    if (terminalUse === "at-start") passTerminal(this.#ownGroup, commandGroup);
    this.#listen("SIGTSTP", () => this.#resumeLater(this.#ownGroup));
    // A command such as nano suspends itself with a SIGSTOP to its group, which stops the guard too.
    this.#listen("SIGCHLD", () => this.#resumeLater(commandGroup));
    for (const signal of ["SIGTTIN", "SIGTTOU"] as const) {
      this.#listen(signal, () => this.#passAndResume(commandGroup, this.#ownGroup));
    }
  }

  /** Gives the terminal to a command that has stopped for it. Returns false if that is impossible. */
  resumeCommand(): boolean {
    if (this.#passAndResume(this.#ownGroup, this.#commandGroup)) return true;
    // The job has moved to the background, where the command would stay stopped with the lock.
    signalAndResumeGroup(this.#commandGroup, "SIGHUP");
    return false;
  }

  /**
   * Passes on the Ctrl-C that has ended the command. A script or pipeline around mpcomm missed it if
   * the command had the terminal. Returns whether the job is in the foreground of a shell.
   */
  forwardInterrupt(): boolean {
    if (passTerminal(this.#commandGroup, this.#ownGroup)) signalGroup(this.#ownGroup, "SIGINT");
    return foregroundGroup() === this.#ownGroup && libc("getsid")(0) !== Deno.pid;
  }

  /** Takes the terminal back, also from a group that the command created. */
  [Symbol.dispose](): void {
    this.#listeners.dispose();
    const group = foregroundGroup();
    if (group !== null && (group === this.#commandGroup || !groupExists(group))) {
      passTerminal(group, this.#ownGroup);
    }
  }

  /** Returns whether `to` has the terminal. */
  #passAndResume(from: number, to: number): boolean {
    passTerminal(from, to);
    if (foregroundGroup() !== to) return false;
    signalGroup(to, "SIGCONT");
    return true;
  }

  #resumeLater(group: number): void {
    setTimeout(() => {
      if (group === this.#ownGroup || foregroundGroup() === group) signalGroup(group, "SIGCONT");
    }, RESUME_DELAY_MS);
  }

  #listen(signal: Deno.Signal, listener: () => void): void {
    Deno.addSignalListener(signal, listener);
    this.#listeners.defer(() => Deno.removeSignalListener(signal, listener));
  }
}
