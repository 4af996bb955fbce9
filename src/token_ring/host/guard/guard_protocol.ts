/**
 * How mpcomm becomes the guard of a command, and what the two say to each other: JSON lines on a
 * Unix socket. When the connection ends, each knows that the other is gone, for whatever reason.
 *
 * A pipe would be simpler. But a guard's standard streams are the command's, and Deno can't keep
 * any other inherited pipe from the command.
 *
 * Times in messages are on the guard's clock: mpcomm translates. It can, because the guard says
 * what its clock shows. As that takes time to arrive, the guard's clock is by then further than
 * mpcomm thinks, so the end of a lease is translated into a moment slightly too early, never too
 * late, however long a message took.
 *
 * @module
 */

import type { Millis } from "../../../core/protocol/process.ts";

/** The variable that gives the command its fencing number. */
export const FENCE_VARIABLE = "MPCOMM_FENCE";

/** Run it, now that we have the lock. */
export interface StartMessage {
  readonly type: "start";
  /** The program's path, and what the user called it. */
  readonly path: string;
  readonly command: string;
  readonly args: readonly string[];
  /** The user's variables that are text. The guard's own have passed through a shell. */
  readonly env: Readonly<Record<string, string>>;
  readonly fence: number;
  /** When the lease ends. */
  readonly until: Millis;
  /** The lease's length from when this was sent. */
  readonly leaseMs: Millis;
  /** Whether the guard's process group has the terminal. */
  readonly hasTerminal: boolean;
}

/** From mpcomm. */
export type OrderMessage =
  | StartMessage
  /** Lease extended. */
  | { readonly type: "extend"; readonly until: Millis; readonly leaseMs: Millis }
  /** Pass this signal on to the command. */
  | { readonly type: "signal"; readonly signal: Deno.Signal }
  /** What does your clock show? */
  | { readonly type: "clock" };

/** The guard is there. */
export interface ReadyMessage {
  readonly type: "ready";
  /** The process group of guard and command; null if the guard has none of its own. */
  readonly group: number | null;
  readonly clock: Millis;
}

/** The command has ended. */
export interface EndedMessage {
  readonly type: "ended";
  readonly code: number;
  readonly signal: string | null;
}

/** From the guard. */
export type ReportMessage =
  | ReadyMessage
  /** What the guard's clock shows. */
  | { readonly type: "clock"; readonly clock: Millis }
  /** The command runs. */
  | { readonly type: "started"; readonly pid: number }
  /** The command could not be started. */
  | { readonly type: "failed"; readonly reason: string; readonly exitCode: number }
  /** The lease is about to end, so the guard ends the command. */
  | { readonly type: "ending" }
  | EndedMessage;

/** One side of the connection: sends `Sent`, receives `Received`. */
export class GuardChannel<Sent extends object, Received extends object> {
  readonly #connection: Deno.Conn;
  readonly #writer: WritableStreamDefaultWriter<Uint8Array>;
  readonly #encoder = new TextEncoder();
  /** Resolves when all is sent so far. */
  #sent: Promise<void> = Promise.resolve();

  /** Takes over the connection. */
  constructor(connection: Deno.Conn) {
    this.#connection = connection;
    this.#writer = connection.writable.getWriter();
  }

  /** Sends a message, unless the other side is gone. */
  send(message: Sent): void {
    this.#sent = this.#writer.write(this.#encoder.encode(`${JSON.stringify(message)}\n`))
      .catch(() => {}); // The reader reports that the other side is gone.
  }

  /** Resolves when the system has taken it all. */
  async flush(): Promise<void> {
    await this.#sent;
  }

  /** Yields messages until either side closes. */
  async *messages(): AsyncGenerator<Received> {
    const decoder = new TextDecoder();
    let rest = "";
    try {
      for await (const bytes of this.#connection.readable) {
        const lines = (rest + decoder.decode(bytes, { stream: true })).split("\n");
        rest = lines.pop()!;
        for (const line of lines) yield JSON.parse(line) as Received;
      }
    } catch (error) {
      // A broken connection counts as ended. A line that isn't JSON is our own mistake.
      if (error instanceof SyntaxError) throw error;
    }
  }

  /** Ends it. */
  close(): void {
    try {
      this.#connection.close();
    } catch {
      // The other side has closed it already.
    }
  }
}
