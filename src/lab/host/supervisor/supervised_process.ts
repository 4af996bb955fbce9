/**
 * A remote process that survives lost connections. Its output arrives as one continuous stream
 * across reconnects.
 */

import { RELAY_MARKER, skipPreamble } from "../../../net/relay_frames.ts";
import { extractErrorLine, readLines } from "../child_output.ts";
import { closeInput, type LabChild, writeBytes } from "../launcher.ts";
import { SSH_ERROR_EXIT_CODE } from "../ssh/ssh_errors.ts";
import type { SshHost } from "../ssh/ssh_host.ts";
import { EXIT_PREFIX, SUPERVISOR_GONE_ERROR } from "./supervisor.ts";

/** The exit code reported if the handle was detached before the process exited. */
const DETACHED_EXIT_CODE = 137;

/** The part of an ssh connection that a supervised process uses. */
export type SupervisedConnection = Pick<
  SshHost,
  "spawn" | "explainTransportError" | "closeReason" | "untilLost" | "closesStdinOnKill" | "ports"
>;

/** A source of successive connections to one host. */
export interface ConnectionSource {
  /**
   * Returns a connection other than `broken`. This may take hours, if the host is unreachable.
   *
   * @throws {Error} with a one-line message, if reconnecting has failed permanently.
   */
  getConnection(broken: SupervisedConnection | null): Promise<SupervisedConnection>;
}

interface ExitStatus {
  readonly code: number;
  /** The last lines of the process's stderr. */
  readonly stderrTail: string;
}

/**
 * A handle to a supervised process. Closing the handle's stdin or calling `kill` only detaches the
 * handle; the process keeps running.
 */
export class SupervisedProcess implements LabChild {
  readonly stdin: WritableStream<Uint8Array>;
  readonly stdout: ReadableStream<Uint8Array>;
  readonly stderr: ReadableStream<Uint8Array>;
  readonly status: Promise<{ readonly code: number }>;
  readonly #connections: ConnectionSource;
  readonly #buildFollowScript: (offset: number) => string;
  readonly #exited = Promise.withResolvers<void>();
  readonly #exitStatus = Promise.withResolvers<ExitStatus>();
  readonly #detached = Promise.withResolvers<null>();
  #receivedBytes = 0;
  #session: Deno.ChildProcess | null = null;

  /** @param buildFollowScript Returns a script that prints the output from a byte offset. */
  constructor(connections: ConnectionSource, buildFollowScript: (offset: number) => string) {
    this.#connections = connections;
    this.#buildFollowScript = buildFollowScript;
    this.stdin = new WritableStream({
      write: async (bytes) => {
        if (this.#session !== null) await writeBytes(this.#session, bytes);
      },
      close: () => this.kill(),
    });
    this.stdout = ReadableStream.from(this.#readStdout());
    this.status = this.#exitStatus.promise.then(({ code }) => ({ code }));
    this.stderr = ReadableStream.from(this.#readStderr());
  }

  /** Resolves when the process exits, unless the handle was detached first. */
  get exited(): Promise<void> {
    return this.#exited.promise;
  }

  kill(): void {
    this.#detached.resolve(null);
    this.#exitStatus.resolve({ code: DETACHED_EXIT_CODE, stderrTail: "" });
  }

  async *#readStderr(): AsyncGenerator<Uint8Array> {
    yield new TextEncoder().encode((await this.#exitStatus.promise).stderrTail);
  }

  async *#readStdout(): AsyncGenerator<Uint8Array> {
    try {
      let ssh: SupervisedConnection | null = null;
      do {
        ssh = await Promise.race([this.#connections.getConnection(ssh), this.#detached.promise]);
      } while (ssh !== null && !(yield* this.#readFrom(ssh)));
    } catch (error) {
      this.#exitStatus.resolve({ code: SSH_ERROR_EXIT_CODE, stderrTail: (error as Error).message });
    } finally {
      this.kill();
    }
  }

  /**
   * Yields the output that arrives over one connection, and returns whether the output is complete.
   *
   * @throws {Error} with a one-line message, if the output stops although the connection is open.
   */
  async *#readFrom(ssh: SupervisedConnection): AsyncGenerator<Uint8Array, boolean> {
    const session = this.#session = ssh.spawn(this.#buildFollowScript(this.#receivedBytes));
    const outputComplete = Promise.withResolvers<null>();
    let totalBytes = Infinity;
    let code = 0;
    let stderrTail = "";
    const finishIfComplete = () => {
      if (this.#receivedBytes < totalBytes) return;
      this.#exitStatus.resolve({ code, stderrTail });
      outputComplete.resolve(null);
    };
    void readLines(session.stderr, (line) => {
      if (line === RELAY_MARKER) stderrTail = "";
      else if (!line.startsWith(EXIT_PREFIX)) stderrTail += `${line}\n`;
      else {
        [code, totalBytes] = line.slice(EXIT_PREFIX.length).split(/ +/).map(Number) as [
          number,
          number,
        ];
        this.#exited.resolve();
        finishIfComplete();
      }
    });
    const output = skipPreamble(session.stdout);
    let isDone = false;
    let cancelRead = () => {};
    void Promise.race([outputComplete.promise, this.#detached.promise]).then(() => {
      isDone = true;
      cancelRead();
    });
    for (;;) {
      // Avoid `Promise.race` here: a long-pending promise would keep every chunk of output that it
      // was raced against in memory.
      const next = Promise.withResolvers<IteratorResult<Uint8Array> | null>();
      cancelRead = () => next.resolve(null);
      if (isDone) cancelRead();
      output.next().then(next.resolve, next.reject);
      const chunk = await next.promise;
      if (chunk === null) {
        void closeInput(session);
        return true;
      }
      if (chunk.done) break;
      this.#receivedBytes += chunk.value.length;
      yield chunk.value;
      finishIfComplete();
    }
    await session.status;
    const reason = await ssh.explainTransportError(SSH_ERROR_EXIT_CODE, stderrTail);
    if (ssh.closeReason !== null) return false;
    throw new Error(extractErrorLine(stderrTail) === null ? SUPERVISOR_GONE_ERROR : reason!);
  }
}
