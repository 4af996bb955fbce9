/**
 * The guard of a command that runs under a lock: a separate process that starts the command and
 * ends it before the lease is over, whatever happens to mpcomm.
 *
 * It is mpcomm itself, started with a hidden word, so there is nothing to install; it is ready
 * after some 50 ms, while mpcomm still waits for the lock. A shell or `setsid` would start sooner.
 * But a shell has no steady clock, needs a new process for each extension, and can't tell a command
 * that died of a signal from one that exits with 128 or more.
 *
 * The guard leads the command's process group: so the group is known before the command exists, and
 * one kill ends all of it at once, guard included. Signals to the group reach the guard too; it
 * ignores all that it can.
 *
 * A command may create its own groups, as an interactive shell does. They are ended too, as far as
 * the chain of parents leads to them. Processes that leave it on purpose, as daemons do, aren't
 * found.
 *
 * @module
 */

import type { Millis } from "../../../core/protocol/process.ts";
import { type GuardDeadline, guardDeadline } from "./guard_deadline.ts";
import { SleepWatch } from "../sleep_watch.ts";
import { pause } from "../../../core/host/pause.ts";
import {
  askGroup,
  groupExists,
  groupLives,
  signalGroup,
} from "../../../core/host/process_groups.ts";
import {
  groupsBelow,
  isTerminalTaken,
  listProcesses,
  type ProcessTable,
} from "../../../core/host/process_table.ts";
import { startError } from "../../../core/host/find_command.ts";
import {
  FENCE_VARIABLE,
  GuardChannel,
  type OrderMessage,
  type ReportMessage,
  type StartMessage,
} from "./guard_protocol.ts";
import { startProgram } from "../../../core/host/subprocess.ts";

/** How long a process has to end when asked, unless the lease ends before. */
export const GRACE_MS: Millis = 500;

/** How often to look for new processes while ending them all. */
const LOOK_MS: Millis = 40;

/** After mpcomm's death, how long a shell that waited for it has to take the terminal. */
const TAKE_MS: Millis = 300;

/** When to continue a stopped command on a terminal: it stops a little later than the guard hears
 * of it. */
const CONTINUE_MS: Millis = 50;

/** How often to look whether the machine has slept: what is left of the lease is less by that. */
const SLEEP_LOOK_MS: Millis = 50;

/** Signals that end an unprepared process, and those that stop it. SIGUSR1 is ignored already. */
const CAUGHT: readonly Deno.Signal[] = [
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

/** Guards the command of the mpcomm listening at the socket; returns the exit code. */
export async function runGuard(socket: string): Promise<number> {
  const guard = new Guard();
  try {
    await guard.run(await Deno.connect({ transport: "unix", path: socket }));
    return 0;
  } catch {
    await removeSocket(socket);
    return 1; // mpcomm is gone and can't be told, and there is no command yet.
  }
}

/** Removes what a killed mpcomm has left of their connection: the socket and its folder, which
 * holds nothing else. */
async function removeSocket(socket: string): Promise<void> {
  const folder = socket.slice(0, socket.lastIndexOf("/"));
  for (const path of [socket, folder]) await Deno.remove(path).catch(() => {});
}

class Guard {
  #channel: GuardChannel<ReportMessage, OrderMessage> | null = null;
  #child: Deno.ChildProcess | null = null;
  #lease = { until: Infinity, leaseMs: Infinity };
  #deadline: GuardDeadline | null = null;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #hasTerminal = false;
  #isEnding = false;
  #isContinuing = false;
  #isAlone = false;
  /** Keys typed before the command existed. */
  readonly #typed: Deno.Signal[] = [];
  /** Groups asked to end, besides the guard's own. */
  readonly #asked = new Set<number>();
  readonly #over = Promise.withResolvers<void>();
  /** On a terminal: the shell that returns it when the guard has ended. */
  readonly #launcher = Deno.ppid;

  constructor() {
    for (const signal of CAUGHT) Deno.addSignalListener(signal, () => this.#hear(signal));
  }

  /** Guards until nothing is left to guard. */
  async run(connection: Deno.Conn): Promise<void> {
    this.#channel = new GuardChannel(connection);
    const leads = groupExists(Deno.pid);
    this.#report({ type: "ready", group: leads ? Deno.pid : null, clock: performance.now() });
    void this.#obey();
    await this.#over.promise;
    // mpcomm may be stopped and read nothing; don't wait for it.
    await Promise.race([this.#channel.flush(), pause(GRACE_MS)]);
  }

  async #obey(): Promise<void> {
    for await (const order of this.#channel!.messages()) this.#handle(order);
    this.#isAlone = true; // mpcomm is gone.
    if (this.#child === null) this.#over.resolve();
    else this.#end();
  }

  #handle(order: OrderMessage): void {
    switch (order.type) {
      case "start":
        return this.#start(order);
      case "extend":
        this.#setDeadline(order.until, order.leaseMs);
        return this.#report({ type: "clock", clock: performance.now() });
      case "signal":
        return this.#pass(order.signal);
      case "clock":
        return this.#report({ type: "clock", clock: performance.now() });
    }
  }

  #start({ path, command, args, env, fence, until, leaseMs, hasTerminal }: StartMessage): void {
    this.#hasTerminal = hasTerminal;
    this.#setDeadline(until, leaseMs);
    if (performance.now() > this.#deadline!.startBy) {
      this.#report({ type: "ending" });
      return this.#over.resolve();
    }
    try {
      // Variables that aren't text can only be inherited, so `clearEnv` won't do.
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
      return this.#over.resolve();
    }
    this.#report({ type: "started", pid: this.#child.pid });
    this.#watchSleep();
    if (hasTerminal) { for (const signal of this.#typed) signalGroup(Deno.pid, signal); }
    void this.#child.status.then((status) => this.#endRest(status));
  }

  #setDeadline(until: Millis, leaseMs: Millis): void {
    this.#lease = { until, leaseMs };
    this.#deadline = guardDeadline(until, leaseMs);
    this.#watch();
  }

  #watchSleep(): void {
    const watch = new SleepWatch();
    setInterval(() => {
      const sleptMs = watch.sleptMs();
      if (sleptMs > 0) this.#setDeadline(this.#lease.until - sleptMs, this.#lease.leaseMs);
    }, SLEEP_LOOK_MS);
  }

  #watch(): void {
    clearTimeout(this.#timer);
    if (this.#isEnding) return; // Too late for more.
    const restMs = this.#deadline!.termAt - performance.now();
    if (restMs > 0) {
      this.#timer = setTimeout(() => this.#watch(), Math.ceil(restMs));
      return;
    }
    this.#report({ type: "ending" });
    this.#end();
  }

  /** Ends all processes of the command: SIGTERM, then SIGKILL for those that remain. */
  #end(): void {
    if (this.#isEnding) return;
    this.#isEnding = true;
    if (this.#child === null) return; // There is none and won't be one.
    this.#killIn(this.#leftMs);
    void this.#ask();
  }

  #killIn(ms: Millis): void {
    setTimeout(() => this.#kill(), Math.max(0, Math.floor(ms)));
  }

  get #leftMs(): Millis {
    return this.#deadline!.killAt - performance.now();
  }

  /** Asks the guard's group to end, and the groups that the command has made or still makes. Looks
   * first: a process whose parent has ended can't be found any more. That takes long on a busy
   * machine, and may take half of the time that is left. */
  async #ask(): Promise<void> {
    const firstLookMs = Math.max(LOOK_MS, this.#leftMs / 2);
    let groups = await Promise.race([this.#otherGroups(), pause(firstLookMs)]);
    askGroup(Deno.pid, "SIGTERM");
    this.#killIn(GRACE_MS);
    for (;;) {
      for (const group of groups ?? []) {
        if (this.#asked.has(group)) continue;
        this.#asked.add(group);
        askGroup(group, "SIGTERM");
      }
      await pause(LOOK_MS);
      groups = await this.#otherGroups();
    }
  }

  /** The other process groups that contain the command's processes. */
  async #otherGroups(): Promise<Set<number>> {
    try {
      return this.#otherGroupsIn(await listProcesses());
    } catch {
      return new Set(); // The guard's own group, which matters most, needs no list.
    }
  }

  #otherGroupsIn(table: ProcessTable): Set<number> {
    const groups = groupsBelow(table, this.#child!.pid);
    groups.delete(Deno.pid);
    return groups;
  }

  async #kill(): Promise<void> {
    const table = await Promise.race([listProcesses().catch(() => {}), pause(LOOK_MS)]);
    if (table !== undefined) {
      this.#leaveTerminal(table);
      for (const group of this.#otherGroupsIn(table)) this.#asked.add(group);
    }
    for (const group of this.#asked) signalGroup(group, "SIGKILL");
    signalGroup(Deno.pid, "SIGKILL"); // The last thing this process does.
  }

  /** Keeps the launcher from returning the terminal if somebody else has it: a shell takes it when
   * mpcomm was killed or stopped. Returns whether that is so. */
  #leaveTerminal(table: ProcessTable): boolean {
    if (!isTerminalTaken(table, Deno.pid, this.#launcher)) return false;
    if (table.get(Deno.pid)?.parent === this.#launcher) Deno.kill(this.#launcher, "SIGKILL");
    return true;
  }

  /** A shell that waited for mpcomm takes the terminal just after mpcomm's death; a script never
   * does, and needs the launcher. */
  async #untilTerminalIsLeft(): Promise<void> {
    const endAt = performance.now() + TAKE_MS;
    while (!this.#leaveTerminal(await listProcesses())) {
      if (!this.#isAlone || performance.now() >= endAt) return;
      await pause(LOOK_MS);
    }
  }

  /** The command has ended. What remains of its group must not go on without the lock. */
  async #endRest({ code, signal }: Deno.CommandStatus): Promise<void> {
    this.#report({ type: "ended", code, signal });
    while (await this.#restLives()) {
      this.#end();
      await pause(LOOK_MS);
    }
    if (this.#hasTerminal) await this.#untilTerminalIsLeft().catch(() => {}); // No list was had.
    this.#over.resolve();
  }

  async #restLives(): Promise<boolean> {
    for (const group of this.#asked) if (await groupLives(group)) return true;
    return await groupLives(Deno.pid, Deno.pid);
  }

  /** Passes a signal on, even if the command has made its own group. */
  #pass(signal: Deno.Signal): void {
    if (this.#child === null) return;
    askGroup(Deno.pid, signal);
    const { pid } = this.#child;
    void listProcesses().then((table) => {
      const group = table.get(pid)?.group ?? Deno.pid;
      if (group !== Deno.pid) askGroup(group, signal);
    }).catch(() => {}); // Then the guard's group has it, and that must do.
  }

  /** A signal came that was meant for the command, or is about it. */
  #hear(signal: Deno.Signal): void {
    if (this.#child === null) {
      if (signal === "SIGINT" || signal === "SIGQUIT") this.#typed.push(signal);
      return;
    }
    const mayHaveStopped = signal === "SIGTSTP" || signal === "SIGCHLD";
    if (!mayHaveStopped || !this.#hasTerminal || this.#isContinuing) return;
    // Ctrl-Z would lose the lock, and any unsaved work with it: nobody could get the shell back
    // without stopping mpcomm, which must not stop while it has the lock.
    this.#isContinuing = true;
    setTimeout(() => {
      this.#isContinuing = false;
      signalGroup(Deno.pid, "SIGCONT");
    }, CONTINUE_MS);
  }

  #report(message: ReportMessage): void {
    this.#channel!.send(message);
  }
}
