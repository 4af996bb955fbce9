/**
 * Runs a command while a lock is held, and never beyond the lock's lease.
 *
 * ```ts
 * import { GuardedCommand } from "./guarded_command.ts";
 *
 * async function runFor(leaseMs: number): Promise<number> {
 *   const command = await GuardedCommand.prepare({ command: "make", args: ["deploy"] });
 *   await command.ready;
 *   command.start({ fence: 7, leaseMs, remainingMs: leaseMs });
 *   return (await command.exited).code;
 * }
 * ```
 *
 * The command runs under a guard process (`guard_process.ts`), and the guard and this process
 * monitor each other. If this process is killed, the guard terminates the command. If this process
 * is stopped, the guard terminates the command before the lease expires. If the guard is killed or
 * stopped, this process terminates the command. If both are killed together, the command keeps
 * running, so the guard has another process name.
 *
 * On a terminal, the command is part of this process's job (`job_control.ts`).
 *
 * Processes left in the command's process group get `BACKGROUND_WAIT_MS` to exit, and are then
 * terminated. A process that has left the group is terminated only if its parent is one of the
 * command's processes and is still running at that time, so a daemon survives.
 */

import type { Millis } from "../../../base/process.ts";
import { userEnvironment } from "../../../os/environment.ts";
import { findCommand } from "../../../os/find_command.ts";
import { pause } from "../../../os/pause.ts";
import { isGroupAlive, signalAndResumeGroup, signalGroup } from "../../../os/process_groups.ts";
import { descendantGroups, listProcesses } from "../../../os/process_table.ts";
import { GuardConnection } from "./guard_connection.ts";
import { computeGuardDeadline } from "../../protocol/guard_deadline.ts";
import { BACKGROUND_WAIT_MS, KILL_GRACE_MS, type KilledProcess } from "./guard_protocol.ts";
import { chooseTerminalUse, JobControl, sharesTerminal, type TerminalUse } from "./job_control.ts";

/** How often to check whether killed processes have exited. */
const POLL_INTERVAL_MS: Millis = 10;

/** The longest wait for a killed process to exit; the process may be stuck in the kernel. */
const EXIT_TIMEOUT_MS: Millis = 2000;

/** The exit status of a killed process. */
const KILLED_STATUS = { code: 137, signal: "SIGKILL" } as const;

/** The warning about killed processes names this many. */
const MAX_NAMED_PROCESSES = 5;

export interface CommandOptions {
  /** A path, or a name to look up in PATH. */
  readonly command: string;
  readonly args: readonly string[];
  /** @default {BACKGROUND_WAIT_MS} */
  readonly backgroundWaitMs?: Millis;
  /** Gets messages for the user, which may contain the names of processes. */
  readonly warn?: (reason: string) => void;
}

/** A grant of the lock. */
export interface CommandGrant {
  /** The ID of the ring that has granted the lock. */
  readonly ring?: string;
  /** The fencing number; the command gets it in MPCOMM_FENCE. */
  readonly fence: number;
  /** The ring's lease duration, with which the margins before its expiry scale. */
  readonly leaseMs: Millis;
  /** The time left on the lease. */
  readonly remainingMs: Millis;
  /**
   * The `performance.now()` reading that `remainingMs` is relative to; by default the current time.
   * Pass the reading that `remainingMs` was computed from, because the process may have been
   * stopped since then.
   */
  readonly countedFrom?: Millis;
}

export interface CommandExit {
  /** The exit code; 128 + n if signal n killed the command. */
  readonly code: number;
  readonly signal: string | null;
  /**
   * What terminated the command early: "lease" if its lease was about to expire, "guard" if its
   * guard was killed. Null if the command exited by itself or because of a signal from another
   * process.
   */
  readonly terminatedBy: "lease" | "guard" | null;
}

export class GuardedCommand {
  readonly #options: CommandOptions;
  readonly #terminalUse: TerminalUse;
  readonly #path: string;
  #exited = Promise.withResolvers<CommandExit>();
  #launched = Promise.withResolvers<boolean>();
  /** Signals received before the command started. */
  #pendingSignals: Deno.Signal[] = [];
  #guard: GuardConnection | null = null;
  /** The lease's expiry on this process's clock, and the lease's length. */
  #lease: { until: Millis; leaseMs: Millis } | null = null;
  #backupTimer: ReturnType<typeof setTimeout> | undefined;
  #isStarted = false;
  #isRunning = false;
  #wasStartSent = false;
  #hasBackupTimerFired = false;
  #isLockLost = false;

  /**
   * Resolves when the slow work is done, so that the command can start as soon as the lock is
   * granted. Rejects if the guard can't be started.
   */
  readonly ready: Promise<void>;

  /** Whether Ctrl-C has ended the command, in the foreground of a shell. */
  wasInterrupted = false;

  /**
   * Finds the command and spawns its guard, which starts up while the caller does other work.
   *
   * @throws {CommandError} if the command doesn't exist or can't be run.
   */
  static async prepare(options: CommandOptions): Promise<GuardedCommand> {
    const path = await findCommand(options.command);
    return new GuardedCommand(options, path, await chooseTerminalUse());
  }

  private constructor(options: CommandOptions, path: string, terminalUse: TerminalUse) {
    this.#options = options;
    this.#path = path;
    this.#terminalUse = terminalUse;
    this.ready = GuardConnection.open(terminalUse).then((guard) => {
      this.#guard = guard;
    });
    // Callers that await these still get the errors.
    this.ready.catch(() => {});
    this.exited.catch(() => {});
  }

  /**
   * Resolves when the command and all its known descendants have exited.
   *
   * Rejects with a {@linkcode CommandError} if the command could not be started, and with an
   * `Error` if its guard could not be started.
   */
  get exited(): Promise<CommandExit> {
    return this.#exited.promise;
  }

  /**
   * Resolves with true when the command is running or may have run. Resolves with false if the
   * lease expired or the lock was lost before the command ran, in which case `start` may be called
   * again.
   */
  get launched(): Promise<boolean> {
    return this.#launched.promise;
  }

  start(grant: CommandGrant): void {
    const { ring = "", fence, leaseMs, remainingMs, countedFrom = performance.now() } = grant;
    if (this.#isStarted) throw new Error("The command has already been started");
    this.#isStarted = true;
    this.#setLease(countedFrom + remainingMs, leaseMs);
    const exited = this.#exited;
    const launched = this.#launched;
    this.#run(ring, fence).then((commandExit) => {
      if (this.#neverRan) this.#reset();
      launched.resolve(this.#isStarted);
      exited.resolve(commandExit);
    }, (error) => {
      launched.resolve(true);
      exited.reject(error);
    });
  }

  /** Sets the time left on the lease. The parameters are as in {@linkcode CommandGrant}. */
  extend(remainingMs: Millis, countedFrom: Millis = performance.now()): void {
    if (!this.#isStarted) throw new Error("The command was not started");
    this.#setLease(countedFrom + remainingMs, this.#lease!.leaseMs);
    if (this.#isRunning) this.#guard!.send({ type: "extend", ...this.#leaseOnGuardClock() });
  }

  /**
   * Forwards a signal to the command's process group. Does nothing before `start` or after the
   * group has exited.
   */
  signal(signal: Deno.Signal): void {
    if (!this.#isStarted) return;
    if (this.#isRunning) this.#guard!.send({ type: "signal", signal });
    else this.#pendingSignals.push(signal);
  }

  /**
   * Handles the loss of the lock: sends SIGTERM to the command, or prevents it from starting. The
   * latter is needed because a process that was suspended is notified of the grant and the loss at
   * the same time.
   */
  handleLockLost(): void {
    if (this.#isRunning) this.signal("SIGTERM");
    else this.#isLockLost = true;
  }

  /**
   * Closes the connection to the guard, which then terminates the command if the command is
   * running.
   */
  async close(): Promise<void> {
    await this.ready.catch(() => {}); // Then there is no guard to close.
    await this.#guard?.close();
  }

  /**
   * Waits for an extension if little of the lease is left, as after a suspension. Returns whether
   * the command may start.
   */
  async #waitForEnoughLease(): Promise<boolean> {
    for (;;) {
      const { until, leaseMs } = this.#lease!;
      const { startBy, termAt } = computeGuardDeadline(until, leaseMs);
      const now = performance.now();
      if (this.#isLockLost || now >= termAt) return false;
      if (now < startBy) return true;
      await pause(POLL_INTERVAL_MS);
    }
  }

  /**
   * Whether it is certain that the command never ran. If the guard was killed, there is no way to
   * know.
   */
  get #neverRan(): boolean {
    const { pid, isTerminating } = this.#guard!;
    return !this.#wasStartSent || (pid === null && isTerminating);
  }

  #reset(): void {
    this.#exited = Promise.withResolvers();
    this.exited.catch(() => {});
    this.#launched = Promise.withResolvers();
    this.#pendingSignals = [];
    this.#isStarted = false;
    this.#wasStartSent = false;
    this.#hasBackupTimerFired = false;
    this.#isLockLost = false;
  }

  #setLease(until: Millis, leaseMs: Millis): void {
    this.#lease = { until, leaseMs };
    this.#setBackupTimer();
  }

  /** Returns the lease on the guard's clock. */
  #leaseOnGuardClock(): { until: Millis; leaseMs: Millis } {
    const { until, leaseMs } = this.#lease!;
    return { until: until + this.#guard!.clockOffsetMs, leaseMs };
  }

  #setBackupTimer(): void {
    clearTimeout(this.#backupTimer);
    const { until, leaseMs } = this.#lease!;
    const delayMs = computeGuardDeadline(until, leaseMs).backupKillAt - performance.now();
    this.#backupTimer = setTimeout(
      () => this.#killOverdueCommand(),
      Math.max(0, Math.floor(delayMs)),
    );
  }

  async #run(ring: string, fence: number): Promise<CommandExit> {
    try {
      const guard = await this.#openGuard();
      this.#guard = guard;
      guard.onStarted = () => this.#launched.resolve(true);
      await guard.syncClock();
      if (!await this.#waitForEnoughLease() || this.#isLockLost) {
        return { ...KILLED_STATUS, terminatedBy: "lease" };
      }
      using jobControl = this.#startJobControl(guard);
      const { command, args, backgroundWaitMs = BACKGROUND_WAIT_MS } = this.#options;
      guard.send({
        type: "start",
        path: this.#path,
        command,
        args,
        env: userEnvironment(),
        ring,
        fence,
        backgroundWaitMs,
        ...this.#leaseOnGuardClock(),
      });
      this.#isRunning = true;
      this.#wasStartSent = true;
      for (const signal of this.#pendingSignals) guard.send({ type: "signal", signal });
      await guard.untilDisconnected();
      const exit = await this.#finish(guard);
      if (guard.exitReport?.isInterrupted) {
        this.wasInterrupted = jobControl?.forwardInterrupt() ?? false;
      }
      jobControl?.[Symbol.dispose](); // The warning needs the terminal.
      this.#warnOfKilledProcesses(guard.exitReport?.killed ?? []);
      return exit;
    } finally {
      this.#isRunning = false;
      clearTimeout(this.#backupTimer);
    }
  }

  /** Returns the existing guard, or starts a new one. */
  async #openGuard(): Promise<GuardConnection> {
    await this.ready;
    if (this.#guard !== null && !this.#guard.isDisconnected) return this.#guard;
    return await GuardConnection.open(this.#terminalUse);
  }

  #startJobControl(guard: GuardConnection): JobControl | null {
    if (!sharesTerminal(this.#terminalUse)) return null;
    const jobControl = new JobControl(guard.processGroup, this.#terminalUse);
    guard.onTerminalWanted = () => {
      if (jobControl.resumeCommand()) return;
      this.#options.warn?.(
        "the command got SIGHUP: it needs the terminal, but is in the background",
      );
    };
    return jobControl;
  }

  #warnOfKilledProcesses(killed: readonly KilledProcess[]): void {
    if (killed.length === 0) return;
    const { warn, backgroundWaitMs = BACKGROUND_WAIT_MS } = this.#options;
    const named = killed.slice(0, MAX_NAMED_PROCESSES);
    const names = named.map(({ name, pid }) => `${name} (PID ${pid})`).join(", ") +
      (killed.length > named.length ? ` and ${killed.length - named.length} more` : "");
    const seconds = backgroundWaitMs / 1000;
    warn?.(
      `killed the command's background processes: ${names}. They get at most ${seconds} s after ` +
        "it has exited; for more, make the command wait for them",
    );
  }

  /**
   * After the guard has disconnected, makes sure that the command has exited too, and returns its
   * exit status.
   */
  async #finish(guard: GuardConnection): Promise<CommandExit> {
    const { exitReport, failure, isTerminating } = guard;
    if (exitReport === null && failure === null) await this.#terminateAll(guard);
    await Promise.race([guard.untilExited(), pause(EXIT_TIMEOUT_MS)]);
    guard.kill();
    if (failure !== null) throw failure;
    await waitForExit([guard.processGroup], performance.now() + EXIT_TIMEOUT_MS);
    const { code, signal } = exitReport ?? KILLED_STATUS;
    if (isTerminating || this.#hasBackupTimerFired) return { code, signal, terminatedBy: "lease" };
    return { code, signal, terminatedBy: exitReport === null ? "guard" : null };
  }

  /**
   * Terminates the command's processes when the guard has been killed and so can't terminate them.
   */
  async #terminateAll(guard: GuardConnection): Promise<void> {
    const { until, leaseMs } = this.#lease!;
    const { killAt } = computeGuardDeadline(until, leaseMs);
    const isUrgent = guard.isTerminating || this.#hasBackupTimerFired;
    const endAt = isUrgent ? 0 : Math.min(killAt, performance.now() + KILL_GRACE_MS);
    const groups = await listGroups(guard);
    for (const group of groups) signalAndResumeGroup(group, "SIGTERM");
    await waitForExit(groups, endAt);
    for (const group of groups) signalGroup(group, "SIGKILL");
  }

  /** Kills the command when the lease has nearly expired and the guard hasn't killed it. */
  async #killOverdueCommand(): Promise<void> {
    this.#hasBackupTimerFired = true;
    const guard = this.#guard;
    // If the command isn't running yet, the guard won't start it this late.
    if (!this.#isRunning || guard === null) return;
    if (guard.pid === null) await this.#waitForStartReport(guard);
    if (guard.isDisconnected) return;
    // The guard is killed together with the command, so list the command's processes first. On a
    // busy machine, listing them may take longer than the time left on the lease.
    const remainingLeaseMs = this.#lease!.until - performance.now();
    const groups = await Promise.race([listGroups(guard), pause(remainingLeaseMs / 2)]);
    for (const group of groups ?? [guard.processGroup]) signalGroup(group, "SIGKILL");
  }

  /**
   * Waits for the guard to report whether it started the command. If this process was suspended,
   * the report has arrived but hasn't been read yet. However, the guard itself may be stopped while
   * the command runs, so the wait is limited: to a third of the time left on the lease or, if the
   * lease has expired, to the time since its expiry (at most `KILL_GRACE_MS`).
   */
  async #waitForStartReport(guard: GuardConnection): Promise<void> {
    const remainingLeaseMs = this.#lease!.until - performance.now();
    const waitMs = remainingLeaseMs > 0
      ? remainingLeaseMs / 3
      : Math.min(KILL_GRACE_MS, -remainingLeaseMs);
    await Promise.race([guard.syncClock(), pause(waitMs)]);
  }
}

/** Returns the process groups known to belong to a guard's command. */
async function listGroups({ processGroup, pid }: GuardConnection): Promise<Set<number>> {
  try {
    return new Set([
      processGroup,
      ...pid === null ? [] : descendantGroups(await listProcesses(), pid),
    ]);
  } catch {
    return new Set([processGroup]); // The main group is known without the process table.
  }
}

/** Waits until these groups have no live processes, or until `endAt`. */
async function waitForExit(groups: Iterable<number>, endAt: Millis): Promise<void> {
  for (const group of groups) {
    while (performance.now() < endAt && await isGroupAlive(group)) await pause(POLL_INTERVAL_MS);
  }
}
