/** A process under test, which is paused, measured and killed together with its descendants. */

import { spawn } from "node:child_process";
import { EventEmitter } from "node:events";
import { constants } from "node:os";
import { PassThrough, Readable, Writable } from "node:stream";
import type { ReadableStream as NodeReadableStream } from "node:stream/web";
import { binaryVariables, userEnvironment, type Variables } from "../../os/environment.ts";
import { waitAtMost } from "../../os/pause.ts";
import { signalGroup } from "../../os/process_groups.ts";
import { startNodeChild, startProgram } from "../../os/subprocess.ts";
import type { Diagnostic } from "../protocol/replies.ts";
import { type ProcessTree, type Reaper, TAG_VARIABLE } from "./reaper.ts";

/** How long to wait for a process's remaining output, whether already written or still buffered. */
const DRAIN_TIMEOUT_MS = 2000;

export class SupervisedProcess {
  readonly child: NodeChild;
  readonly #reaper: Reaper;
  /** Null if spawning failed. */
  readonly #tree: ProcessTree | null;
  readonly #closed = Promise.withResolvers<void>();

  /** Spawns the process, with `env` added to the user's environment. */
  constructor([command, ...args]: readonly string[], env: Variables, reaper: Reaper) {
    const tag = reaper.newTag();
    const child = this.child = spawnNode(command!, args, { ...env, [TAG_VARIABLE]: tag });
    this.#reaper = reaper;
    this.#tree = child.pid === undefined ? null : reaper.adopt(child.pid, tag);
    child.on("close", () => this.#closed.resolve());
    // The process exited or closed its input, which is detected elsewhere.
    if (this.isSpawned) child.stdin.on("error", () => {});
  }

  get isSpawned(): boolean {
    return this.#tree !== null;
  }

  /** The process and its descendants, as the reaper last listed them. */
  get pids(): readonly number[] {
    return this.#tree?.pids ?? [];
  }

  signal(signal: Deno.Signal): void {
    for (const group of this.#tree?.groups ?? []) signalGroup(group, signal);
  }

  /** Resumes the process, but not its descendants. */
  resumeLeader(): void {
    try {
      if (this.#tree?.groups.size) Deno.kill(this.child.pid!, "SIGCONT");
    } catch {
      // It has just exited.
    }
  }

  /** Kills the process and its children. */
  kill(): void {
    if (this.#tree === null || this.#tree.groups.size === 0) return;
    this.signal("SIGKILL");
    this.#tree.groups.clear();
    this.#reaper.release(this.child.pid!);
  }

  /** Kills the descendants that have left the process tree. */
  killDaemons(): void {
    if (this.#tree !== null) this.#reaper.sweep(this.#tree);
  }

  /** Waits, for a limited time, until the process has exited and all its output has been read. */
  async drain(): Promise<void> {
    await waitAtMost(DRAIN_TIMEOUT_MS, this.#closed.promise);
  }

  /** Drains and closes the streams of a killed process. */
  async close(): Promise<void> {
    if (!this.isSpawned) return;
    await this.drain();
    const { stdin, stdout, stderr } = this.child;
    for (const stream of [stdin, stdout, stderr]) stream.destroy();
  }

  /** Returns null unless the process tree uses more memory than the limit. */
  checkMemory(limitBytes: number): Diagnostic | null {
    const usedBytes = this.#tree?.residentBytes ?? 0;
    if (usedBytes <= limitBytes) return null;
    const usedMiB = Math.ceil(usedBytes / 2 ** 20);
    const limitMiB = Math.floor(limitBytes / 2 ** 20);
    return {
      sentence: `used ${usedMiB} MiB of memory, but the limit is ${limitMiB}`,
      advice: "Look for data that grows without bound, or raise the limit with --max-memory",
    };
  }
}

/** Returns the signal that a wrapped program's exit code stands for, as in a shell, or null. */
export function signalOf(code: number | null): string | null {
  return Object.entries(constants.signals).find(([, number]) => code === 128 + number)?.[0] ?? null;
}

export function describeExit(code: number | null, signal: string | null): string {
  return signal === null ? `exited with code ${code}` : `was killed by ${signal}`;
}

export const EXIT_127_ADVICE = "A shell or env exits with that code when a program isn't " +
  "installed, or when a script's first line has a Windows line ending";

/** The subset of `ChildProcess` that a node needs. */
interface NodeChild {
  /** Undefined if spawning failed; an `error` event follows. */
  readonly pid?: number | undefined;
  readonly stdin: Writable;
  readonly stdout: Readable;
  readonly stderr: Readable;
  on(event: "error", listener: (error: Error) => void): unknown;
  on(event: "exit", listener: (code: number | null, signal: string | null) => void): unknown;
  on(event: "close", listener: () => void): unknown;
}

let mustInheritEnvironment: boolean | undefined;

/**
 * Spawns a program in a new session, with `extraEnv` added to the user's environment.
 *
 * This uses `node:child_process`, whose pipes have a round trip of 35 µs, compared with 60 µs for
 * `Deno.Command`. However, `node:child_process` passes environment variables only as text, and a
 * variable that isn't UTF-8 can only be inherited. If there is such a variable, `Deno.Command`
 * spawns the process instead.
 */
function spawnNode(command: string, args: string[], extraEnv: Variables): NodeChild {
  mustInheritEnvironment ??= binaryVariables().length > 0;
  if (mustInheritEnvironment) return new DenoChildAdapter(command, args, extraEnv);
  const env = { ...userEnvironment(), ...extraEnv };
  return startNodeChild(() => spawn(command, args, { detached: true, env }));
}

/** Adapts a child of `Deno.Command` to the streams and events of `node:child_process`. */
class DenoChildAdapter extends EventEmitter implements NodeChild {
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
      queueMicrotask(() => this.emit("error", addErrorCode(error as Error)));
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
function addErrorCode(error: Error): Error {
  if (error instanceof Deno.errors.NotFound) return Object.assign(error, { code: "ENOENT" });
  if (error instanceof Deno.errors.PermissionDenied) {
    return Object.assign(error, { code: "EACCES" });
  }
  return error;
}
