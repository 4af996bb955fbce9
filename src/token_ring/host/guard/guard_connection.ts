/**
 * mpcomm's end of a guard: starts it, gives it orders, and keeps what it reports.
 *
 * @module
 */

import type { Millis } from "../../../core/protocol/process.ts";
import { CommandError } from "../../../core/host/find_command.ts";
import { makeSocketFolder } from "../../../core/host/files.ts";
import {
  type EndedMessage,
  GuardChannel,
  type OrderMessage,
  type ReadyMessage,
  type ReportMessage,
} from "./guard_protocol.ts";
import { guardWords } from "./guard_channel.ts";
import { startCopy } from "../../../core/host/self_command.ts";

const SOCKET_NAME = "guard";

/** After this time, a missing guard won't come. */
const START_MS: Millis = 30_000;

/** Deno can't hand a terminal to another process group. A shell with job control can, and does so
 * for what it runs in the foreground; afterwards it takes the terminal back for mpcomm's group. It
 * says nothing itself, and survives signals sent to that group. Bash looks for the terminal at its
 * stderr as it starts, dash at /dev/tty. */
const ON_TERMINAL = `exec 3>&2 2>/dev/tty; exec /bin/sh -mc '
  trap "" HUP INT QUIT TERM; exec 2>/dev/null; (exec "$@" 2>&3 3>&-); exit 0
' sh "$@"`;

/** Where a guard and its command run. */
export interface GuardPlace {
  /** Whether their process group gets this process's terminal. Otherwise they get their own
   * session, and no key of the terminal reaches them. */
  readonly takesTerminal: boolean;
  /** Whether they share this process's stdin or have none. */
  readonly stdin: "inherit" | "null";
}

/** A running guard. */
export class GuardConnection {
  readonly #process: Deno.ChildProcess;
  readonly #channel: GuardChannel<OrderMessage, ReportMessage>;
  readonly #messages: AsyncGenerator<ReportMessage>;
  readonly #clockHeard: (() => void)[] = [];
  #gone: Promise<void> = Promise.resolve();

  /** Whether the guard and its command have the terminal. */
  readonly hasTerminal: boolean;
  /** The process group of the guard and the command. */
  group = 0;
  /** What to add to this process's clock to get the guard's, or a little less. */
  clockOffset: Millis = -Infinity;
  /** The command's process ID, once started. */
  pid: number | null = null;
  /** Why the command could not be started; null if it could. */
  failure: CommandError | null = null;
  /** How the command has ended; null while it hasn't, or if nobody knows. */
  end: EndedMessage | null = null;
  /** Whether the guard ended the command because of its lease. */
  isEnding = false;
  /** Whether nothing more will be reported. */
  isGone = false;
  /** Called when the command runs. */
  onStarted: () => void = () => {};

  /**
   * Starts a guard and waits for it: some 50 ms.
   *
   * @returns Null if it should have taken the terminal but couldn't.
   * @throws {Error} if it doesn't come.
   */
  static async open(place: GuardPlace): Promise<GuardConnection | null> {
    const folder = makeSocketFolder(SOCKET_NAME.length);
    try {
      const path = `${folder}/${SOCKET_NAME}`;
      using listener = Deno.listen({ transport: "unix", path });
      const child = startProcess(path, place);
      const connection = await accept(listener, child);
      const guard = new GuardConnection(child, connection, place);
      if (await guard.#meet()) return guard;
      await guard.close();
      return null;
    } catch (error) {
      if (place.takesTerminal) return null; // The shell didn't find the terminal.
      throw error;
    } finally {
      await Deno.remove(folder, { recursive: true });
    }
  }

  private constructor(child: Deno.ChildProcess, connection: Deno.Conn, place: GuardPlace) {
    this.#process = child;
    this.#channel = new GuardChannel(connection);
    this.#messages = this.#channel.messages();
    this.hasTerminal = place.takesTerminal;
  }

  /** Resolves when nothing more will be reported. */
  async untilGone(): Promise<void> {
    await this.#gone;
  }

  /** Resolves when the guard's process has ended, and this process's group has the terminal. */
  async untilExited(): Promise<void> {
    await this.#process.status;
  }

  /** Sends an order to the guard. */
  send(order: OrderMessage): void {
    this.#channel.send(order);
  }

  /** Reads the guard's clock again. */
  async askClock(): Promise<void> {
    const heard = new Promise<void>((resolve) => this.#clockHeard.push(resolve));
    this.send({ type: "clock" });
    await Promise.race([heard, this.#gone]);
  }

  /** Drops the guard, which ends the command if it is running. */
  async close(): Promise<void> {
    this.#channel.close();
    await this.untilExited();
  }

  /** Kills the process between this one and the guard, or the guard itself. */
  kill(): void {
    try {
      this.#process.kill("SIGKILL");
    } catch {
      // It has ended already.
    }
  }

  /** Hears the guard's first words; returns whether it is in its place. */
  async #meet(): Promise<boolean> {
    const first = await this.#messages.next();
    if (first.done) throw new Error("The command's guard exited immediately");
    const { group, clock } = first.value as ReadyMessage;
    this.#hearClock(clock);
    this.group = group ?? 0;
    this.#gone = this.#listen();
    return group !== null;
  }

  async #listen(): Promise<void> {
    for await (const message of this.#messages) this.#hear(message);
    this.isGone = true;
  }

  #hear(message: ReportMessage): void {
    switch (message.type) {
      case "ready":
        return; // That was the first.
      case "clock":
        return this.#hearClock(message.clock);
      case "started":
        this.pid = message.pid;
        return this.onStarted();
      case "failed":
        this.failure = new CommandError(message.reason, message.exitCode);
        return;
      case "ending":
        this.isEnding = true;
        return;
      case "ended":
        this.end = message;
        return;
    }
  }

  /** Its clock showed this some time ago: the difference is at least this large. */
  #hearClock(clock: Millis): void {
    this.clockOffset = Math.max(this.clockOffset, clock - performance.now());
    for (const resolve of this.#clockHeard.splice(0)) resolve();
  }
}

function startProcess(socket: string, { takesTerminal, stdin }: GuardPlace): Deno.ChildProcess {
  const streams = { stdin, stdout: "inherit", stderr: "inherit" } as const;
  const place = takesTerminal
    ? { wrapper: ["/bin/sh", "-c", ON_TERMINAL, "sh"] }
    : { detached: true };
  return startCopy(guardWords(socket), { ...streams, ...place });
}

async function accept(listener: Deno.UnixListener, child: Deno.ChildProcess): Promise<Deno.Conn> {
  const tooLate = Promise.withResolvers<never>();
  const timer = setTimeout(() => {
    child.kill("SIGKILL");
    tooLate.reject(new Error("The command's guard didn't start"));
  }, START_MS);
  const ended = child.status.then(({ code }) => {
    throw new Error(`The command's guard exited immediately, with code ${code}`);
  });
  try {
    return await Promise.race([listener.accept(), ended, tooLate.promise]);
  } finally {
    clearTimeout(timer);
    ended.catch(() => {}); // From now on its end is expected.
  }
}
