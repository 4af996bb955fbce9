/**
 * The guard of a command that runs under a lock: a separate process that starts the command, and
 * terminates it before the lease expires, whatever happens to mpcomm.
 *
 * The guard is mpcomm itself, started with a hidden flag, so there is nothing to install. It is
 * ready after about 50 ms, while mpcomm is still waiting for the lock. A shell or `setsid` would
 * start faster, but a shell has no monotonic clock, needs a new process for each lease extension,
 * and can't distinguish death by a signal from an exit code of 128 or more.
 *
 * The guard leads the command's process group. The group is therefore known before the command
 * exists, and a single kill ends the whole group, including the guard. Signals to the group also
 * reach the guard, which ignores every signal that can be ignored.
 *
 * A command may create its own process groups, as an interactive shell does. These groups are
 * terminated too, if they can be found through the process tree. Processes that detach on purpose,
 * such as daemons, aren't found.
 */

import type { Millis } from "../../../base/process.ts";
import { startError } from "../../../os/find_command.ts";
import { pause } from "../../../os/pause.ts";
import {
  groupExists,
  isGroupAlive,
  signalAndResumeGroup,
  signalGroup,
} from "../../../os/process_groups.ts";
import {
  descendantGroups,
  isTerminalTaken,
  listProcesses,
  type ProcessTable,
} from "../../../os/process_table.ts";
import { startProgram } from "../../../os/subprocess.ts";
import { SleepDetector } from "../sleep_detector.ts";
import { computeGuardDeadline, type GuardDeadline } from "../../protocol/guard_deadline.ts";
import {
  FENCE_VARIABLE,
  GuardChannel,
  type GuardReport,
  type GuardRequest,
  type StartMessage,
} from "./guard_protocol.ts";

/**
 * The time between SIGTERM and SIGKILL for processes that outlive mpcomm, the guard or the command,
 * unless the lease expires earlier.
 */
export const KILL_GRACE_MS: Millis = 500;

/** How often to look for new processes during termination. */
const POLL_INTERVAL_MS: Millis = 40;

/**
 * How long the guard waits, after mpcomm has died, for mpcomm's parent shell to take the terminal
 * back.
 */
const TERMINAL_TAKEBACK_MS: Millis = 300;

/**
 * The delay before resuming a stopped command on a terminal. It is needed because the command stops
 * slightly after the guard receives the signal.
 */
const RESUME_DELAY_MS: Millis = 50;

/** How often to check whether the machine has slept, which shortens the remaining lease. */
const SLEEP_CHECK_INTERVAL_MS: Millis = 50;

/** Signals that terminate or stop a process by default. SIGUSR1 is already ignored. */
const CAUGHT_SIGNALS: readonly Deno.Signal[] = [
  "SIGHUP",
  "SIGINT",
  "SIGQUIT",
  "SIGTERM",
  "SIGUSR2",
  "SIGALRM",
  "SIGPIPE",
  "SIGVTALRM",
  "SIGPROF",
  "SIGIO",
  "SIGXCPU",
  "SIGXFSZ",
  "SIGTSTP",
  "SIGTTIN",
  "SIGTTOU",
  "SIGCHLD",
];

/** Guards the command of the mpcomm process that listens on the socket. Returns the exit code. */
export async function runGuard(socketPath: string): Promise<number> {
  const guard = new Guard();
  try {
    await guard.run(await Deno.connect({ transport: "unix", path: socketPath }));
    return 0;
  } catch {
    await removeSocket(socketPath);
    return 1; // mpcomm has exited, and no command was started.
  }
}

/** Removes the socket that a killed mpcomm has left behind, and its otherwise empty folder. */
async function removeSocket(socketPath: string): Promise<void> {
  const folder = socketPath.slice(0, socketPath.lastIndexOf("/"));
  for (const path of [socketPath, folder]) await Deno.remove(path).catch(() => {});
}

class Guard {
  #channel: GuardChannel<GuardReport, GuardRequest> | null = null;
  #child: Deno.ChildProcess | null = null;
  #currentLease = { until: Infinity, leaseMs: Infinity };
  #deadline: GuardDeadline | null = null;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #hasTerminal = false;
  #isTerminating = false;
  #isResuming = false;
  #isOrphaned = false;
  /** Signals from the keyboard that arrived before the command started. */
  readonly #pendingSignals: Deno.Signal[] = [];
  /** The groups that were sent SIGTERM, besides the guard's own. */
  readonly #signaledGroups = new Set<number>();
  readonly #finished = Promise.withResolvers<void>();
  /** On a terminal: the shell that hands the terminal back when the guard exits. */
  readonly #launcherPid = Deno.ppid;

  constructor() {
    for (const signal of CAUGHT_SIGNALS) {
      Deno.addSignalListener(signal, () => this.#onSignal(signal));
    }
  }

  /** Runs until the command and its processes have exited. */
  async run(connection: Deno.Conn): Promise<void> {
    this.#channel = new GuardChannel(connection);
    const isGroupLeader = groupExists(Deno.pid);
    this.#report({
      type: "ready",
      group: isGroupLeader ? Deno.pid : null,
      clock: performance.now(),
    });
    void this.#readRequests();
    await this.#finished.promise;
    // mpcomm may be stopped and not reading, so limit the wait.
    await Promise.race([this.#channel.flush(), pause(KILL_GRACE_MS)]);
  }

  async #readRequests(): Promise<void> {
    for await (const request of this.#channel!.messages()) this.#handle(request);
    this.#isOrphaned = true; // mpcomm has exited.
    if (this.#child === null) this.#finished.resolve();
    else this.#terminate();
  }

  #handle(request: GuardRequest): void {
    switch (request.type) {
      case "start":
        return this.#start(request);
      case "extend":
        this.#setDeadline(request.until, request.leaseMs);
        return this.#report({ type: "clock", clock: performance.now() });
      case "signal":
        return this.#forwardSignal(request.signal);
      case "clock":
        return this.#report({ type: "clock", clock: performance.now() });
    }
  }

  #start({ path, command, args, env, fence, until, leaseMs, hasTerminal }: StartMessage): void {
    this.#hasTerminal = hasTerminal;
    this.#setDeadline(until, leaseMs);
    if (performance.now() > this.#deadline!.startBy) {
      this.#report({ type: "ending" });
      return this.#finished.resolve();
    }
    try {
      // Variables that aren't valid text can only be inherited, which rules out `clearEnv`.
      for (const name of Object.keys(Deno.env.toObject())) {
        if (!Object.hasOwn(env, name)) Deno.env.delete(name);
      }
      this.#child = startProgram(path, {
        args: [...args],
        env: { ...env, [FENCE_VARIABLE]: String(fence) },
        stdin: "inherit",
        stdout: "inherit",
        stderr: "inherit",
      });
    } catch (error) {
      const { message, exitCode } = startError(command, error);
      this.#report({ type: "failed", reason: message, exitCode });
      return this.#finished.resolve();
    }
    this.#report({ type: "started", pid: this.#child.pid });
    this.#watchForSystemSleep();
    if (hasTerminal) { for (const signal of this.#pendingSignals) signalGroup(Deno.pid, signal); }
    void this.#child.status.then((status) => this.#onCommandExit(status));
  }

  #setDeadline(until: Millis, leaseMs: Millis): void {
    this.#currentLease = { until, leaseMs };
    this.#deadline = computeGuardDeadline(until, leaseMs);
    this.#checkDeadline();
  }

  #watchForSystemSleep(): void {
    const sleepDetector = new SleepDetector();
    setInterval(() => {
      const sleptMs = sleepDetector.sleptMs();
      if (sleptMs > 0) {
        this.#setDeadline(this.#currentLease.until - sleptMs, this.#currentLease.leaseMs);
      }
    }, SLEEP_CHECK_INTERVAL_MS);
  }

  #checkDeadline(): void {
    clearTimeout(this.#timer);
    if (this.#isTerminating) return; // Too late for an extension.
    const delayMs = this.#deadline!.termAt - performance.now();
    if (delayMs > 0) {
      this.#timer = setTimeout(() => this.#checkDeadline(), Math.ceil(delayMs));
      return;
    }
    this.#report({ type: "ending" });
    this.#terminate(this.#msUntilKill);
  }

  /** Terminates all processes of the command: SIGTERM, then SIGKILL for any that remain. */
  #terminate(graceMs: Millis = KILL_GRACE_MS): void {
    if (this.#isTerminating) return;
    this.#isTerminating = true;
    if (this.#child === null) return; // The command will never start.
    this.#scheduleKill(this.#msUntilKill);
    void this.#sendSigterm(graceMs);
  }

  #scheduleKill(delayMs: Millis): void {
    setTimeout(() => this.#kill(), Math.max(0, Math.floor(delayMs)));
  }

  get #msUntilKill(): Millis {
    return this.#deadline!.killAt - performance.now();
  }

  /**
   * Sends SIGTERM to the guard's group, and to the groups that the command has created or creates
   * later. Lists the processes first, because a process can't be found once its parent has exited.
   * Listing is slow on a busy machine, and may use up to half of the remaining time.
   */
  async #sendSigterm(graceMs: Millis): Promise<void> {
    const listTimeoutMs = Math.max(POLL_INTERVAL_MS, this.#msUntilKill / 2);
    let groups = await Promise.race([this.#listOtherGroups(), pause(listTimeoutMs)]);
    signalAndResumeGroup(Deno.pid, "SIGTERM");
    this.#scheduleKill(graceMs);
    for (;;) {
      for (const group of groups ?? []) {
        if (this.#signaledGroups.has(group)) continue;
        this.#signaledGroups.add(group);
        signalAndResumeGroup(group, "SIGTERM");
      }
      await pause(POLL_INTERVAL_MS);
      groups = await this.#listOtherGroups();
    }
  }

  /** Returns the other process groups that contain the command's processes. */
  async #listOtherGroups(): Promise<Set<number>> {
    try {
      return this.#otherGroupsIn(await listProcesses());
    } catch {
      return new Set(); // The guard's own group, which matters most, is known without the process table.
    }
  }

  #otherGroupsIn(table: ProcessTable): Set<number> {
    const groups = descendantGroups(table, this.#child!.pid);
    groups.delete(Deno.pid);
    return groups;
  }

  async #kill(): Promise<void> {
    const table = await Promise.race([listProcesses().catch(() => {}), pause(POLL_INTERVAL_MS)]);
    if (table !== undefined) {
      this.#yieldTerminal(table);
      for (const group of this.#otherGroupsIn(table)) this.#signaledGroups.add(group);
    }
    for (const group of this.#signaledGroups) signalGroup(group, "SIGKILL");
    signalGroup(Deno.pid, "SIGKILL"); // This kills the guard too.
  }

  /**
   * Kills the launcher shell, so that it can't hand the terminal back, if another process has taken
   * the terminal. A shell takes it when mpcomm is killed or stopped. Returns whether the terminal
   * was taken.
   */
  #yieldTerminal(table: ProcessTable): boolean {
    if (!isTerminalTaken(table, Deno.pid, this.#launcherPid)) return false;
    if (table.get(Deno.pid)?.parent === this.#launcherPid) Deno.kill(this.#launcherPid, "SIGKILL");
    return true;
  }

  /**
   * Waits for mpcomm's parent to take the terminal. An interactive shell takes it just after mpcomm
   * has died. A script never does, and relies on the launcher to hand the terminal back.
   */
  async #waitForTerminalTakeback(): Promise<void> {
    const endAt = performance.now() + TERMINAL_TAKEBACK_MS;
    while (!this.#yieldTerminal(await listProcesses())) {
      if (!this.#isOrphaned || performance.now() >= endAt) return;
      await pause(POLL_INTERVAL_MS);
    }
  }

  /**
   * Handles the command's exit. The remaining processes in its group must not keep running without
   * the lock.
   */
  async #onCommandExit({ code, signal }: Deno.CommandStatus): Promise<void> {
    this.#report({ type: "ended", code, signal });
    while (await this.#hasSurvivors()) {
      this.#terminate();
      await pause(POLL_INTERVAL_MS);
    }
    if (this.#hasTerminal) await this.#waitForTerminalTakeback().catch(() => {}); // The process table was unavailable.
    this.#finished.resolve();
  }

  async #hasSurvivors(): Promise<boolean> {
    for (const group of this.#signaledGroups) if (await isGroupAlive(group)) return true;
    return await isGroupAlive(Deno.pid, Deno.pid);
  }

  /** Forwards a signal to the command, even if the command has created its own process group. */
  #forwardSignal(signal: Deno.Signal): void {
    if (this.#child === null) return;
    signalAndResumeGroup(Deno.pid, signal);
    const { pid } = this.#child;
    void listProcesses().then((table) => {
      const group = table.get(pid)?.group ?? Deno.pid;
      if (group !== Deno.pid) signalAndResumeGroup(group, signal);
    }).catch(() => {}); // The guard's own group has received the signal regardless.
  }

  /**
   * Handles a signal that was meant for the command, or that reports a change in the command's
   * state.
   */
  #onSignal(signal: Deno.Signal): void {
    if (this.#child === null) {
      if (signal === "SIGINT" || signal === "SIGQUIT") this.#pendingSignals.push(signal);
      return;
    }
    const mayHaveStopped = signal === "SIGTSTP" || signal === "SIGCHLD";
    if (!mayHaveStopped || !this.#hasTerminal || this.#isResuming) return;
    // Undo Ctrl-Z, which would lose the lock and any unsaved work: the user can't get the shell
    // back without stopping mpcomm, which must keep running while it holds the lock.
    this.#isResuming = true;
    setTimeout(() => {
      this.#isResuming = false;
      signalGroup(Deno.pid, "SIGCONT");
    }, RESUME_DELAY_MS);
  }

  #report(message: GuardReport): void {
    this.#channel!.send(message);
  }
}
