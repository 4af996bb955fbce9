/**
 * Runs mpcomm in the test's own process, which takes a hundredth of the time of starting a process.
 * Use `runHere` for a command that exits by itself, and `startHere` for a long-running one.
 *
 * ```ts
 * import assert from "node:assert/strict";
 * import { runHere, startHere } from "./run_here.ts";
 *
 * const { code, stderr } = await runHere(["labb"]);
 * assert.equal(stderr, 'mpcomm: unknown command "labb" (did you mean "lab"?)\n');
 * assert.equal(code, 2);
 *
 * async function managerServes(): Promise<void> {
 *   await using manager = startHere(["manager", "--listen", "127.0.0.1:0", "--json"]);
 *   await manager.event("listening");
 * }
 * ```
 *
 * The sources run up to the end of `runProgram`, each program with its own streams, signals and
 * environment. To test the exit of a real process, use `processes.ts`.
 */

import { AsyncLocalStorage } from "node:async_hooks";
import { COMMANDS } from "../../main.ts";
import { runProgram } from "../../src/app/cli/program.ts";
import type { Streams } from "../../src/cli/terminal/streams.ts";
import type { OutputMode } from "../../src/lab/host/launcher.ts";
import { assertRefused, type Ending, Program } from "./processes.ts";

/**
 * Runs mpcomm to completion, with `input` on its stdin and without a terminal. Several may run
 * concurrently.
 */
export async function runHere(args: readonly string[], input = ""): Promise<Ending> {
  const program = startHere(args);
  await program.type(input);
  await program.closeInput();
  return await program.end();
}

/** Asserts that mpcomm rejects these arguments with a one-line error and no other output. */
export async function refuses(
  args: readonly string[],
  line: string | RegExp,
  code = 2,
): Promise<void> {
  assertRefused(await runHere(args), code, line);
}

/** Starts a long-running command. A signal stops it, at the latest when the test ends. */
export function startHere(
  args: readonly string[],
  env?: Readonly<Record<string, string>>,
): Program {
  return new Program(`mpcomm ${args.join(" ")}`, spawnHere(args, env));
}

/** Like {@linkcode startHere}, but the output isn't read until `isRead` resolves. */
export function startUnread(args: readonly string[], isRead: Promise<void>): Program {
  return new Program(`mpcomm ${args.join(" ")}`, spawnHere(args, {}, "piped", isRead));
}

/** Like {@linkcode startHere}, but stdin and stdout claim to be terminals. */
export function startInteractive(args: readonly string[]): Program {
  return new Program(`mpcomm ${args.join(" ")}`, spawnHere(args, {}, "terminal"));
}

/**
 * An in-process replacement for `HERE.spawn`, which keeps a lab's processes in this process.
 *
 * @param output "merged" interleaves stdout and stderr in order, as stdout. "terminal" is like
 * "piped", but stdin and stdout claim to be terminals.
 */
export function spawnHere(
  args: readonly string[],
  env: Readonly<Record<string, string>> = {},
  output: OutputMode | "merged" | "terminal" = "piped",
  isRead?: Promise<void>,
): Deno.ChildProcess {
  const [stdin, stdout, stderr] = [new Pipe(), new Pipe(isRead), new Pipe(isRead)];
  if (output === "terminal") stdin.isTerminal = stdout.isTerminal = () => true;
  const outer = current.getStore()?.streams ?? Deno;
  const own = new Surroundings(env, {
    stdin,
    stdout: output === "inherit" ? outer.stdout : stdout,
    stderr: output === "inherit" ? outer.stderr : output === "merged" ? stdout : stderr,
  });
  const ended = current.run(own, () => runProgram(COMMANDS, args, own.streams));
  const status = Promise.race([ended, own.killed.promise]).then((code) => {
    for (const pipe of [stdout, stderr]) pipe.end();
    return { success: code === 0, code, signal: null };
  });
  return {
    stdin: stdin.writable,
    stdout: stdout.readable,
    stderr: stderr.readable,
    status,
    kill: (signal: Deno.Signal) => own.kill(signal),
  } as unknown as Deno.ChildProcess;
}

/** The per-program state. */
class Surroundings {
  readonly #signal = Promise.withResolvers<Deno.Signal>();
  readonly #listeners = new Set<() => void>();
  readonly env: Readonly<Record<string, string>>;
  readonly streams: Streams;
  /** Resolves to its exit code if it counts as killed, even if it is still running. */
  readonly killed = Promise.withResolvers<number>();

  constructor(env: Readonly<Record<string, string>>, streams: Streams) {
    this.env = env;
    this.streams = streams;
  }

  /**
   * Delivers a signal as soon as the program listens. Only one is delivered, because a second would
   * exit this process.
   */
  kill(signal: Deno.Signal): void {
    if (signal === "SIGKILL") this.killed.resolve(137);
    else this.#signal.resolve(signal);
  }

  listen(signal: Deno.Signal, listener: () => void): void {
    this.#listeners.add(listener);
    void this.#signal.promise.then((sent) => {
      if (sent === signal && this.#listeners.has(listener)) listener();
    });
  }

  ignore(listener: () => void): void {
    this.#listeners.delete(listener);
  }
}

/** A buffered pipe. Writes never block, except that it counts as full until `isRead` resolves. */
class Pipe {
  readonly write?: (bytes: Uint8Array) => Promise<number>;
  #source!: ReadableStreamDefaultController<Uint8Array>;
  #reader: ReadableStreamDefaultReader<Uint8Array> | undefined;
  #rest = new Uint8Array(0);
  #hasEnded = false;
  readonly readable = new ReadableStream<Uint8Array>({
    start: (source) => void (this.#source = source),
  });
  readonly writable = new WritableStream<Uint8Array>({
    write: (bytes) => void this.writeSync(bytes),
    close: () => this.end(),
  });

  constructor(isRead?: Promise<void>) {
    if (isRead !== undefined) this.write = (bytes) => isRead.then(() => this.writeSync(bytes));
  }

  isTerminal(): boolean {
    return false;
  }

  async read(buffer: Uint8Array): Promise<number | null> {
    this.#reader ??= this.readable.getReader();
    while (this.#rest.length === 0) {
      const { done, value } = await this.#reader.read();
      if (done) return null;
      this.#rest = new Uint8Array(value);
    }
    const bytes = this.#rest.subarray(0, buffer.length);
    buffer.set(bytes);
    this.#rest = this.#rest.subarray(bytes.length);
    return bytes.length;
  }

  writeSync(bytes: Uint8Array): number {
    if (!this.#hasEnded) this.#source.enqueue(bytes.slice());
    return bytes.length;
  }

  end(): void {
    if (!this.#hasEnded) this.#source.close();
    this.#hasEnded = true;
  }
}

/** The state of a program that runs in this process. Other callers get Deno's global state. */
const current = new AsyncLocalStorage<Surroundings>();

const { env, stdin, addSignalListener, removeSignalListener, Command } = Deno;
const variable = env.get.bind(env);
const get = (name: string) => current.getStore()?.env[name] ?? variable(name);
Object.defineProperties(env, {
  get: { value: get },
  has: { value: (name: string) => get(name) !== undefined },
});
Object.defineProperties(Deno, {
  Command: {
    value: class extends Command {
      constructor(command: string | URL, options: Deno.CommandOptions = {}) {
        super(command, { ...options, env: { ...current.getStore()?.env, ...options.env } });
      }
    },
  },
  // A lab's processes read it to know when the lab is gone.
  stdin: { get: () => current.getStore()?.streams.stdin ?? stdin },
  addSignalListener: {
    value(signal: Deno.Signal, listener: () => void) {
      const own = current.getStore();
      own === undefined ? addSignalListener(signal, listener) : own.listen(signal, listener);
    },
  },
  removeSignalListener: {
    value(signal: Deno.Signal, listener: () => void) {
      const own = current.getStore();
      own === undefined ? removeSignalListener(signal, listener) : own.ignore(listener);
    },
  },
});
