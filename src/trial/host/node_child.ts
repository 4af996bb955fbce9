/**
 * Starts the process of a node, in a session of its own and with the user's environment.
 *
 * It uses `node:child_process`, whose pipes take a message there and back in 35 µs, where those of
 * `Deno.Command` take 60. But that passes only text, and a variable that isn't UTF-8 can only be
 * inherited. If there is one, `Deno.Command` starts the process.
 *
 * @module
 */

import { spawn } from "node:child_process";
import { EventEmitter } from "node:events";
import { PassThrough, Readable, Writable } from "node:stream";
import type { ReadableStream as NodeReadableStream } from "node:stream/web";
import { binaryVariables, userEnvironment, type Variables } from "../../core/host/environment.ts";
import { startNodeChild, startProgram } from "../../core/host/subprocess.ts";

/** The part of a child of `node:child_process` that a node needs. */
export interface NodeChild {
  /** Undefined if it couldn't be started; an `error` event follows. */
  readonly pid?: number | undefined;
  readonly stdin: Writable;
  readonly stdout: Readable;
  readonly stderr: Readable;
  on(event: "error", listener: (error: Error) => void): unknown;
  on(event: "exit", listener: (code: number | null, signal: string | null) => void): unknown;
  on(event: "close", listener: () => void): unknown;
}

let mustInherit: boolean | undefined;

/** Starts a program with `more` added to the user's variables. */
export function spawnNode(command: string, args: string[], more: Variables): NodeChild {
  mustInherit ??= binaryVariables().length > 0;
  if (mustInherit) return new InheritingChild(command, args, more);
  const env = { ...userEnvironment(), ...more };
  return startNodeChild(() => spawn(command, args, { detached: true, env }));
}

/** A child of `Deno.Command`, with the streams and events of `node:child_process`. */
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
    void this.#reportEnd(child);
  }

  async #reportEnd(child: Deno.ChildProcess): Promise<void> {
    const closed = [this.stdout, this.stderr].map((stream) =>
      new Promise((resolve) => stream.once("close", resolve))
    );
    const { code, signal } = await child.status;
    this.emit("exit", signal === null ? code : null, signal);
    await Promise.all(closed);
    this.emit("close");
  }
}

/** Adds the `code` that `node:child_process` would give this failure to start a program. */
function withCode(error: Error): Error {
  if (error instanceof Deno.errors.NotFound) return Object.assign(error, { code: "ENOENT" });
  if (error instanceof Deno.errors.PermissionDenied) {
    return Object.assign(error, { code: "EACCES" });
  }
  return error;
}
