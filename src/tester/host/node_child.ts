/**
 * Spawns a node's process in a new session, with the user's environment.
 *
 * This uses `node:child_process`, whose pipes have a round trip of 35 µs, against 60 µs for
 * `Deno.Command`. But it passes only text, and a variable that isn't UTF-8 can only be inherited.
 * If there is such a variable, `Deno.Command` spawns the process instead.
 */

import { spawn } from "node:child_process";
import { EventEmitter } from "node:events";
import { PassThrough, Readable, Writable } from "node:stream";
import type { ReadableStream as NodeReadableStream } from "node:stream/web";
import { binaryVariables, userEnvironment, type Variables } from "../../os/environment.ts";
import { startNodeChild, startProgram } from "../../os/subprocess.ts";

/** The subset of `ChildProcess` that a node needs. */
export interface NodeChild {
  /** Undefined if spawning failed; an `error` event follows. */
  readonly pid?: number | undefined;
  readonly stdin: Writable;
  readonly stdout: Readable;
  readonly stderr: Readable;
  on(event: "error", listener: (error: Error) => void): unknown;
  on(event: "exit", listener: (code: number | null, signal: string | null) => void): unknown;
  on(event: "close", listener: () => void): unknown;
}

let mustInherit: boolean | undefined;

/** Spawns a program with `extraEnv` added to the user's environment. */
export function spawnNode(command: string, args: string[], extraEnv: Variables): NodeChild {
  mustInherit ??= binaryVariables().length > 0;
  if (mustInherit) return new InheritingChild(command, args, extraEnv);
  const env = { ...userEnvironment(), ...extraEnv };
  return startNodeChild(() => spawn(command, args, { detached: true, env }));
}

/** Adapts a child of `Deno.Command` to the streams and events of `node:child_process`. */
class InheritingChild extends EventEmitter implements NodeChild {
  readonly pid: number | undefined;
  readonly stdin: Writable;
  readonly stdout: Readable;
  readonly stderr: Readable;

  constructor(command: string, args: string[], env: Variables) {
    super();
    const pipes = { stdin: "piped", stdout: "piped", stderr: "piped" } as const;
    let child: Deno.ChildProcess;
    try {
      child = startProgram(command, { args, env, detached: true, ...pipes });
    } catch (error) {
      this.stdin = this.stdout = this.stderr = new PassThrough();
      queueMicrotask(() => this.emit("error", withCode(error as Error)));
      return;
    }
    this.pid = child.pid;
    this.stdin = Writable.fromWeb(child.stdin);
    this.stdout = Readable.fromWeb(child.stdout as NodeReadableStream);
    this.stderr = Readable.fromWeb(child.stderr as NodeReadableStream);
    void this.#reportExit(child);
  }

  async #reportExit(child: Deno.ChildProcess): Promise<void> {
    const closed = [this.stdout, this.stderr].map((stream) =>
      new Promise((resolve) => stream.once("close", resolve))
    );
    const { code, signal } = await child.status;
    this.emit("exit", signal === null ? code : null, signal);
    await Promise.all(closed);
    this.emit("close");
  }
}

/** Adds the `code` that `node:child_process` would give this spawn error. */
function withCode(error: Error): Error {
  if (error instanceof Deno.errors.NotFound) return Object.assign(error, { code: "ENOENT" });
  if (error instanceof Deno.errors.PermissionDenied) {
    return Object.assign(error, { code: "EACCES" });
  }
  return error;
}
