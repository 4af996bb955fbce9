/** mpcomm's connection to a guard: starts the guard, sends it requests, and records its reports. */

import type { Millis } from "../../../base/process.ts";
import { makeSocketFolder } from "../../../os/files.ts";
import { CommandError } from "../../../os/find_command.ts";
import { spawnSelf } from "../../../os/self_command.ts";
import { guardArgs } from "./guard_entry.ts";
import {
  type ExitMessage,
  GuardChannel,
  type GuardReport,
  type GuardRequest,
  type ReadyMessage,
} from "./guard_protocol.ts";
import { sharesTerminal, type TerminalUse } from "./job_control.ts";

const SOCKET_NAME = "guard";

const START_TIMEOUT_MS: Millis = 30_000;

export class GuardConnection {
  readonly #process: Deno.ChildProcess;
  readonly #channel: GuardChannel<GuardRequest, GuardReport>;
  readonly #messages: AsyncGenerator<GuardReport>;
  readonly #clockWaiters: (() => void)[] = [];
  #disconnected: Promise<void> = Promise.resolve();

  /** The process group of the guard and the command. */
  processGroup = 0;
  /** A lower bound on the guard's clock minus this process's clock. */
  clockOffsetMs: Millis = -Infinity;
  /** The command's process ID, once started. */
  pid: number | null = null;
  /** Why the command could not be started; null unless starting it failed. */
  failure: CommandError | null = null;
  /** How the command exited; null while it is running, or if the guard never reported it. */
  exitReport: ExitMessage | null = null;
  /** Whether the guard is terminating the command because the lease is about to expire. */
  isTerminating = false;
  /** Whether the connection has closed. */
  isDisconnected = false;
  /** Called when the command has started. */
  onStarted: () => void = () => {};
  /** Called when the kernel has stopped the command, because it needs the terminal. */
  onTerminalWanted: () => void = () => {};

  /**
   * Starts a guard and waits until it is ready, which takes about 50 ms.
   *
   * @throws {Error} if the guard doesn't start.
   */
  static async open(terminalUse: TerminalUse): Promise<GuardConnection> {
    const folder = makeSocketFolder(SOCKET_NAME.length);
    try {
      const path = `${folder}/${SOCKET_NAME}`;
      using listener = Deno.listen({ transport: "unix", path });
      const child = spawnSelf(guardArgs(path), {
        stdin: terminalUse === "background" ? "null" : "inherit",
        stdout: "inherit",
        stderr: "inherit",
        detached: !sharesTerminal(terminalUse),
      });
      const guard = new GuardConnection(child, await acceptGuardConnection(listener, child));
      await guard.#handshake();
      return guard;
    } finally {
      await Deno.remove(folder, { recursive: true });
    }
  }

  private constructor(child: Deno.ChildProcess, connection: Deno.Conn) {
    this.#process = child;
    this.#channel = new GuardChannel(connection);
    this.#messages = this.#channel.messages();
  }

  /** Resolves when the connection has closed. */
  async untilDisconnected(): Promise<void> {
    await this.#disconnected;
  }

  /** Resolves when the guard's process has exited. */
  async untilExited(): Promise<void> {
    await this.#process.status;
  }

  send(request: GuardRequest): void {
    this.#channel.send(request);
  }

  /**
   * Requests a new reading of the guard's clock, and waits until it arrives or the connection
   * closes.
   */
  async syncClock(): Promise<void> {
    const replied = new Promise<void>((resolve) => this.#clockWaiters.push(resolve));
    this.send({ type: "clock" });
    await Promise.race([replied, this.#disconnected]);
  }

  /**
   * Disconnects from the guard and waits for it to exit. The guard terminates the command if the
   * command is still running.
   */
  async close(): Promise<void> {
    this.#channel.close();
    await this.untilExited();
  }

  kill(): void {
    try {
      this.#process.kill("SIGKILL");
    } catch {
      // The process has already exited.
    }
  }

  /** Reads the guard's `ready` message. */
  async #handshake(): Promise<void> {
    const firstMessage = await this.#messages.next();
    if (firstMessage.done) throw new Error("The command's guard exited immediately");
    const { group: processGroup, clock } = firstMessage.value as ReadyMessage;
    this.#updateClockOffset(clock);
    this.processGroup = processGroup;
    this.#disconnected = this.#readReports();
  }

  async #readReports(): Promise<void> {
    for await (const message of this.#messages) this.#handle(message);
    this.isDisconnected = true;
  }

  #handle(message: GuardReport): void {
    switch (message.type) {
      case "ready":
        return; // Handled by `#handshake`.
      case "clock":
        return this.#updateClockOffset(message.clock);
      case "started":
        this.pid = message.pid;
        return this.onStarted();
      case "terminal-wanted":
        return this.onTerminalWanted();
      case "failed":
        this.failure = new CommandError(message.reason, message.exitCode);
        return;
      case "ending":
        this.isTerminating = true;
        return;
      case "ended":
        this.exitReport = message;
        return;
    }
  }

  /**
   * Updates the offset from a reading of the guard's clock. The reading is stale when it arrives,
   * so it gives a lower bound.
   */
  #updateClockOffset(clock: Millis): void {
    this.clockOffsetMs = Math.max(this.clockOffsetMs, clock - performance.now());
    for (const resolve of this.#clockWaiters.splice(0)) resolve();
  }
}

async function acceptGuardConnection(
  listener: Deno.UnixListener,
  child: Deno.ChildProcess,
): Promise<Deno.Conn> {
  const timeout = Promise.withResolvers<never>();
  const timer = setTimeout(() => {
    child.kill("SIGKILL");
    timeout.reject(new Error("The command's guard didn't start"));
  }, START_TIMEOUT_MS);
  const earlyExit = child.status.then(({ code }) => {
    throw new Error(`The command's guard exited immediately, with code ${code}`);
  });
  try {
    return await Promise.race([listener.accept(), earlyExit, timeout.promise]);
  } finally {
    clearTimeout(timer);
    earlyExit.catch(() => {}); // From now on the guard's exit is expected.
  }
}
