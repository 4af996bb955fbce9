/**
 * Runs a command while a lock is held, and never for longer than the lock's lease lasts.
 *
 * ```ts
 * import { GuardedCommand } from "./guarded_command.ts";
 *
 * async function runFor(leaseMs: number): Promise<number> {
 *   const command = await GuardedCommand.prepare({ command: "make", args: ["deploy"] });
 *   command.start({ fence: 7, remainingMs: leaseMs });
 *   return (await command.ended).code;
 * }
 * ```
 *
 * The command runs under a guard, another process (`guard_process.ts`), and the two watch each
 * other. If this process is killed, the guard ends the command; if this process is stopped, the
 * guard ends it before the lease is over; if the guard is killed or stopped, this process does. If
 * both are killed at once, nobody does.
 *
 * On a terminal that this process need not share, the command gets the terminal, as from a shell:
 * Ctrl-C goes to it and not to this process. Ctrl-Z can't stop it there: it is continued at once.
 * Elsewhere the command has its own session, without a terminal: Ctrl-C goes to this process, which
 * passes it on with {@linkcode GuardedCommand.signal}. A command in the background of a terminal
 * reads nothing.
 *
 * Whatever the command leaves running in its process group is ended with it. A process that left
 * the group is ended if its parent is a process of the command that is still running at the end; a
 * daemon is not.
 *
 * @module
 */

import type { Millis } from "../../../core/protocol/process.ts";
import { findCommand } from "../../../core/host/find_command.ts";
import { GuardConnection, type GuardPlace } from "./guard_connection.ts";
import { guardDeadline } from "./guard_deadline.ts";
import { GRACE_MS } from "./guard_process.ts";
import { pause } from "../../../core/host/pause.ts";
import { askGroup, groupLives, signalGroup } from "../../../core/host/process_groups.ts";
import {
  groupsBelow,
  isInBackground,
  listProcesses,
  mayHandOnTerminal,
} from "../../../core/host/process_table.ts";
import { userEnvironment } from "../../../core/host/environment.ts";

/** How often to check whether killed processes are gone. */
const LOOK_MS: Millis = 10;

/** The longest wait for a killed process: it may hang in the system. */
const GONE_MS: Millis = 2000;

/** The exit status of a killed process. */
const KILLED = { code: 137, signal: "SIGKILL" } as const;

/** A command and its arguments. */
export interface CommandLine {
  /** A path, or a name to look up in PATH. */
  readonly command: string;
  readonly args: readonly string[];
}

/** A grant of the lock. */
export interface CommandGrant {
  /** The fencing number; the command gets it in MPCOMM_FENCE. */
  readonly fence: number;
  /** How long the lease lasts. */
  readonly remainingMs: Millis;
  /** When that was counted from, on the clock of `performance.now()`; now by default. If
   * `remainingMs` was computed from a clock, this is when the clock was read: the process may be
   * stopped in between. */
  readonly countedFrom?: Millis;
}

/** How a command has ended. */
export interface CommandEnd {
  /** Its exit code; 128 + n if signal number n ended it. */
  readonly code: number;
  /** The signal that ended it, or null. */
  readonly signal: string | null;
  /** Why it was ended early: its lease was about to end, or its guard was killed. Null if it ended
   * by itself, or by a signal from elsewhere. */
  readonly wasEnded: "lease" | "guard" | null;
}

/** A command under a lock. */
export class GuardedCommand {
  readonly #line: CommandLine;
  readonly #path: string;
  #ended = Promise.withResolvers<CommandEnd>();
  #begun = Promise.withResolvers<boolean>();
  /** Signals that came too early for the command. */
  #signals: Deno.Signal[] = [];
  #guard: GuardConnection | null;
  /** The end of the lease on this process's clock, and its length. */
  #lease: { until: Millis; leaseMs: Millis } | null = null;
  #backup: ReturnType<typeof setTimeout> | undefined;
  #isStarted = false;
  #isRunning = false;
  /** Whether the guard was told to start the command. */
  #wasSent = false;
  #isOverdue = false;
  #isLost = false;

  /**
   * Finds the command and does all slow work, so that it can start at once when the lock is
   * granted. If the command is to have the terminal, its guard can't start before that; then some
   * 50 ms are left for later.
   *
   * @throws {CommandError} if there is no such command, or if it can't be run.
   * @throws {Error} if it can't be guarded.
   */
  static async prepare(line: CommandLine): Promise<GuardedCommand> {
    const path = await findCommand(line.command);
    const place = await choosePlace();
    const guard = place.takesTerminal ? null : await GuardConnection.open(place);
    return new GuardedCommand(line, path, guard);
  }

  private constructor(line: CommandLine, path: string, guard: GuardConnection | null) {
    this.#line = line;
    this.#path = path;
    this.#guard = guard;
    this.ended.catch(() => {}); // Those who await it are told.
  }

  /**
   * Resolves when the command has ended, and all that is known to belong to it.
   *
   * Rejects with a {@linkcode CommandError} if it could not be started, and with an `Error` if its
   * guard could not.
   */
  get ended(): Promise<CommandEnd> {
    return this.#ended.promise;
  }

  /** Resolves with true when the command runs, or may have run; with false if it never did, because
   * its lease was over or its lock was lost before. Then it may be started again. */
  get begun(): Promise<boolean> {
    return this.#begun.promise;
  }

  /** Runs it under the lock. */
  start({ fence, remainingMs, countedFrom = performance.now() }: CommandGrant): void {
    if (this.#isStarted) throw new Error("The command was started already");
    this.#isStarted = true;
    this.#setLease(remainingMs, countedFrom);
    const ended = this.#ended;
const begun = this.#begun;
    this.#run(fence).then((end) => {
      if (this.#neverRan) this.#reset();
      begun.resolve(this.#isStarted);
      ended.resolve(end);
    }, (error) => {
      begun.resolve(true);
      ended.reject(error);
    });
  }

  /** Extends the lease by `remainingMs`, counted as in {@linkcode CommandGrant}. */
  extend(remainingMs: Millis, countedFrom: Millis = performance.now()): void {
    if (!this.#isStarted) throw new Error("The command was not started");
    this.#setLease(remainingMs, countedFrom);
    if (this.#isRunning) this.#guard!.send({ type: "extend", ...this.#guardLease() });
  }

  /** Passes a signal on to the command's process group; does nothing before its start or after its
   * end. */
  signal(signal: Deno.Signal): void {
    if (!this.#isStarted) return;
    if (this.#isRunning) this.#guard!.send({ type: "signal", signal });
    else this.#signals.push(signal);
  }

  /** The lock is lost: asks the command to end, or doesn't start it. A process that was suspended
   * hears of grant and loss at once. */
  lose(): void {
    if (this.#isRunning) this.signal("SIGTERM");
    else this.#isLost = true;
  }

  /** Drops the guard of a command that won't be started. Ends one that is running. */
  async abandon(): Promise<void> {
    await this.#guard?.close();
  }

  /** Waits for an extension if little of the lease is left, as after a suspension. Returns whether
   * the command may start. */
  async #untilWorthwhile(): Promise<boolean> {
    for (;;) {
      const { until, leaseMs } = this.#lease!;
      const { startBy, termAt } = guardDeadline(until, leaseMs);
      const now = performance.now();
      if (this.#isLost || now >= termAt) return false;
      if (now < startBy) return true;
      await pause(LOOK_MS);
    }
  }

  /** Either it wasn't told to start, or the guard says so. If the guard was killed, nobody knows. */
  get #neverRan(): boolean {
    const { pid, isEnding } = this.#guard!;
    return !this.#wasSent || (pid === null && isEnding);
  }

  #reset(): void {
    this.#ended = Promise.withResolvers();
    this.ended.catch(() => {});
    this.#begun = Promise.withResolvers();
    this.#signals = [];
    this.#isStarted =
      this.#wasSent =
      this.#isOverdue =
      this.#isLost =
        false;
  }

  #setLease(remainingMs: Millis, countedFrom: Millis): void {
    this.#lease = { until: countedFrom + remainingMs, leaseMs: remainingMs };
    this.#setBackup();
  }

  /** The lease in guard time. */
  #guardLease(): { until: Millis; leaseMs: Millis } {
    const { until, leaseMs } = this.#lease!;
    return { until: until + this.#guard!.clockOffset, leaseMs };
  }

  #setBackup(): void {
    clearTimeout(this.#backup);
    const { until, leaseMs } = this.#lease!;
    const restMs = guardDeadline(until, leaseMs).backupAt - performance.now();
    this.#backup = setTimeout(() => this.#killLate(), Math.max(0, Math.floor(restMs)));
  }

  async #run(fence: number): Promise<CommandEnd> {
    try {
      const guard = await this.#openGuard();
      this.#guard = guard;
      guard.onStarted = () => this.#begun.resolve(true);
      await guard.askClock();
      if (!await this.#untilWorthwhile() || this.#isLost) {
        if (guard.hasTerminal) await guard.close(); // Whoever waits needs the keys.
        return { ...KILLED, wasEnded: "lease" };
      }
      guard.send({
        type: "start",
        path: this.#path,
        ...this.#line,
        env: userEnvironment(),
        fence,
        hasTerminal: guard.hasTerminal,
        ...this.#guardLease(),
      });
      this.#isRunning = this.#wasSent = true;
      for (const signal of this.#signals) guard.send({ type: "signal", signal });
      await guard.untilGone();
      return await this.#endOf(guard);
    } finally {
      this.#isRunning = false;
      clearTimeout(this.#backup);
    }
  }

  /** The existing guard or a new one, on the terminal if that is still available. */
  async #openGuard(): Promise<GuardConnection> {
    if (this.#guard !== null && !this.#guard.isGone) return this.#guard;
    const place = await choosePlace();
    const guard = await GuardConnection.open(place) ??
      await GuardConnection.open({ ...place, takesTerminal: false });
    return guard!;
  }

  /** The guard is gone. Makes sure the command is too, and says how it ended. */
  async #endOf(guard: GuardConnection): Promise<CommandEnd> {
    const { end, failure, isEnding } = guard;
    if (end === null && failure === null) await this.#endAll(guard);
    await Promise.race([guard.untilExited(), pause(GONE_MS)]);
    guard.kill();
    if (failure !== null) throw failure;
    await untilGone([guard.group], performance.now() + GONE_MS);
    const { code, signal } = end ?? KILLED;
    if (signal === "SIGINT" && guard.hasTerminal) await interruptOthers();
    if (isEnding || this.#isOverdue) return { code, signal, wasEnded: "lease" };
    return { code, signal, wasEnded: end === null ? "guard" : null };
  }

  /** Does the work of a killed guard. */
  async #endAll(guard: GuardConnection): Promise<void> {
    const { until, leaseMs } = this.#lease!;
    const { killAt } = guardDeadline(until, leaseMs);
    const isHasty = guard.isEnding || this.#isOverdue;
    const endAt = isHasty ? 0 : Math.min(killAt, performance.now() + GRACE_MS);
    const groups = await groupsOf(guard);
    for (const group of groups) askGroup(group, "SIGTERM");
    await untilGone(groups, endAt);
    for (const group of groups) signalGroup(group, "SIGKILL");
  }

  /** The lease is nearly over, and the guard hasn't acted. */
  async #killLate(): Promise<void> {
    this.#isOverdue = true;
    const guard = this.#guard;
    // If the command isn't running yet, the guard won't start it so late.
    if (!this.#isRunning || guard === null) return;
    if (guard.pid === null) await this.#awaitReport(guard);
    if (guard.isGone) return;
    // The guard dies with it, and nobody else knows all processes of the command. But a busy
    // machine may take longer to list them than the lease lasts.
    const leftMs = this.#lease!.until - performance.now();
    const groups = await Promise.race([groupsOf(guard), pause(leftMs / 2)]);
    for (const group of groups ?? [guard.group]) signalGroup(group, "SIGKILL");
  }

  /** The guard hasn't said whether it started the command. If this process was suspended, that is only
   * unread. But the guard may be the one that was stopped, while the command runs: so the wait stays
   * within the lease, or is no longer than this process is late already. */
  async #awaitReport(guard: GuardConnection): Promise<void> {
    const leftMs = this.#lease!.until - performance.now();
    const waitMs = leftMs > 0 ? leftMs / 3 : Math.min(GRACE_MS, -leftMs);
    await Promise.race([guard.askClock(), pause(waitMs)]);
  }
}

/** The process groups known to belong to a guard's command. */
async function groupsOf({ group, pid }: GuardConnection): Promise<Set<number>> {
  try {
    return new Set([group, ...pid === null ? [] : groupsBelow(await listProcesses(), pid)]);
  } catch {
    return new Set([group]); // The most important one needs no list.
  }
}

/** Waits until nothing lives in these groups, or until `endAt`. */
async function untilGone(groups: Iterable<number>, endAt: Millis): Promise<void> {
  for (const group of groups) {
    while (performance.now() < endAt && await groupLives(group)) await pause(LOOK_MS);
  }
}

/** Ctrl-C has ended the command. A script that runs mpcomm would have got it too, had it had the
 * terminal at that moment, and would otherwise go on with its next line. */
async function interruptOthers(): Promise<void> {
  const group = (await listProcesses()).get(Deno.pid)?.group ?? Deno.pid;
  if (group !== Deno.pid) signalGroup(group, "SIGINT");
}

/** Where to run guard and command, given how this process was started. */
async function choosePlace(): Promise<GuardPlace> {
  const streams = [Deno.stdin, Deno.stdout, Deno.stderr];
  if (!streams.some((stream) => stream.isTerminal())) {
    return { takesTerminal: false, stdin: "inherit" };
  }
  const table = await listProcesses();
  const isDeaf = Deno.stdin.isTerminal() && isInBackground(table, Deno.pid);
  return {
    takesTerminal: mayHandOnTerminal(table, Deno.pid),
    stdin: isDeaf ? "null" : "inherit",
  };
}
