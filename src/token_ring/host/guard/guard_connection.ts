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

const SOCKET_NAME = "guard";

const START_TIMEOUT_MS: Millis = 30_000;

/**
 * Deno can't hand a terminal to another process group. A shell with job control does so for its
 * foreground job, and afterwards takes the terminal back for mpcomm's group. The shell in this
 * script prints nothing, and survives signals sent to mpcomm's group. At start-up, bash looks for
 * the terminal on its stderr, and dash looks at /dev/tty.
 */
const TERMINAL_LAUNCHER_SCRIPT = `exec 3>&2 2>/dev/tty; exec /bin/sh -mc '
  trap "" HUP INT QUIT TERM; exec 2>/dev/null; (exec "$@" 2>&3 3>&-); exit 0
' sh "$@"`;

/** How a guard and its command are attached to the terminal. */
export interface TerminalAttachment {
  /**
   * Whether the process group of the guard and the command takes over this process's terminal.
   * Otherwise they run in a new session, which the terminal's signals don't reach.
   */
  readonly takesTerminal: boolean;
  readonly stdin: "inherit" | "null";
}

export class GuardConnection {
  readonly #process: Deno.ChildProcess;
  readonly #channel: GuardChannel<GuardRequest, GuardReport>;
  readonly #messages: AsyncGenerator<GuardReport>;
  readonly #clockWaiters: (() => void)[] = [];
  #disconnected: Promise<void> = Promise.resolve();

  /** Whether the guard and its command are the terminal's foreground process group. */
  readonly hasTerminal: boolean;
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

  /**
   * Starts a guard and waits until it is ready, which takes about 50 ms.
   *
   * @returns Null if the guard should have taken the terminal but couldn't.
   * @throws {Error} if the guard doesn't start.
   */
  static async open(attachment: TerminalAttachment): Promise<GuardConnection | null> {
    const folder = makeSocketFolder(SOCKET_NAME.length);
    try {
      const path = `${folder}/${SOCKET_NAME}`;
      using listener = Deno.listen({ transport: "unix", path });
      const child = startGuardProcess(path, attachment);
      const connection = await acceptGuardConnection(listener, child);
      const guard = new GuardConnection(child, connection, attachment);
      if (await guard.#handshake()) return guard;
      await guard.close();
      return null;
    } catch (error) {
      if (attachment.takesTerminal) return null; // The shell didn't find the terminal.
      throw error;
    } finally {
      await Deno.remove(folder, { recursive: true });
    }
  }

  private constructor(
    child: Deno.ChildProcess,
    connection: Deno.Conn,
    attachment: TerminalAttachment,
  ) {
    this.#process = child;
    this.#channel = new GuardChannel(connection);
    this.#messages = this.#channel.messages();
    this.hasTerminal = attachment.takesTerminal;
  }

  /** Resolves when the connection has closed. */
  async untilDisconnected(): Promise<void> {
    await this.#disconnected;
  }

  /**
   * Resolves when the guard's process has exited, and this process's group has the terminal again.
   */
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

  /** Kills the child process: the guard's launcher shell, or the guard itself. */
  kill(): void {
    try {
      this.#process.kill("SIGKILL");
    } catch {
      // The process has already exited.
    }
  }

  /** Reads the guard's `ready` message. Returns whether the guard leads its own process group. */
  async #handshake(): Promise<boolean> {
    const firstMessage = await this.#messages.next();
    if (firstMessage.done) throw new Error("The command's guard exited immediately");
    const { group: processGroup, clock } = firstMessage.value as ReadyMessage;
    this.#updateClockOffset(clock);
    this.processGroup = processGroup ?? 0;
    this.#disconnected = this.#readReports();
    return processGroup !== null;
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

function startGuardProcess(
  socketPath: string,
  { takesTerminal, stdin }: TerminalAttachment,
): Deno.ChildProcess {
  const streams = { stdin, stdout: "inherit", stderr: "inherit" } as const;
  const attachmentOptions = takesTerminal
    ? { wrapper: ["/bin/sh", "-c", TERMINAL_LAUNCHER_SCRIPT, "sh"] }
    : { detached: true };
  return spawnSelf(guardArgs(socketPath), { ...streams, ...attachmentOptions });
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
