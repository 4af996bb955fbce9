/** One copy of the program under test: its process, its standard streams, and error detection. */

import type { Buffer } from "node:buffer";
import { spawn } from "node:child_process";
import { EventEmitter } from "node:events";
import { PassThrough, Readable, Writable } from "node:stream";
import type { ReadableStream as NodeReadableStream } from "node:stream/web";
import type { Millis } from "../../base/process.ts";
import { binaryVariables, userEnvironment, type Variables } from "../../os/environment.ts";
import { waitAtMost } from "../../os/pause.ts";
import { signalGroup } from "../../os/process_groups.ts";
import { startNodeChild, startProgram } from "../../os/subprocess.ts";
import { DATA_VARIABLE, type Message, nodeName } from "../protocol/messages.ts";
import type { Diagnostic } from "../protocol/replies.ts";
import type { NodeError } from "../protocol/run_record.ts";
import { LineSplitter, parseLine, truncateLine } from "../wire/node_lines.ts";
import { type ProcessTree, type Reaper, TAG_VARIABLE } from "./reaper.ts";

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

/** The program under test. */
export interface Program {
  readonly command: readonly [string, ...string[]];
  /** The memory limit of a node, including its children. */
  readonly memoryBytes: number;
}

/** Receives a node's output and errors. */
export interface NodeListener {
  /** Receives the messages that were read together. */
  onMessages(node: number, messages: readonly Message[]): void;
  onStderr(node: number, bytes: Buffer): void;
  onNodeError(error: NodeError): void;
  /** Reports an error that wasn't caused by the program under test. */
  onFailure(error: Error): void;
}

/** The maximum amount of input that may be waiting for a node. */
const MAX_UNREAD_BYTES = 64 * 2 ** 20;

/** How long to wait for the newline after a complete message. */
const NEWLINE_TIMEOUT_MS = 1000;

/** How long to wait for a process's remaining output, whether already written or still buffered. */
const DRAIN_TIMEOUT_MS = 2000;

/** The spawn errors that are the program's own fault; see execve(2). */
const PROGRAM_ERROR_CODES = ["ENOENT", "EACCES", "ENOEXEC"];

const FLUSH_ADVICE = "Flush stdout after each message: print(..., flush=True) in Python, " +
  "$stdout.sync = true in Ruby, fflush(stdout) in C, std::endl in C++, Flush() for a buffered writer";

export class NodeProcess {
  readonly #node: number;
  readonly #program: Program;
  readonly #listener: NodeListener;
  readonly #reaper: Reaper;
  readonly #child: NodeChild;
  readonly #tree: ProcessTree | null;
  readonly #closed = Promise.withResolvers<void>();
  readonly #lines = new LineSplitter();
  #writeBuffer = "";
  /** Whether to ignore all further output and errors. */
  #isFinished = false;
  #isPaused = false;
  /**
   * The line count and the length of the unterminated output at the last inspection, and when
   * either last changed.
   */
  #unterminated = { lines: -1, length: 0, since: 0 };

  /** Spawns the process. */
  constructor(node: number, program: Program, reaper: Reaper, listener: NodeListener) {
    this.#node = node;
    this.#program = program;
    this.#listener = listener;
    this.#reaper = reaper;
    const folder = `${reaper.folder}/${nodeName(node)}`;
    Deno.mkdirSync(folder, { recursive: true });
    const tag = reaper.newTag();
    const [command, ...args] = program.command;
    const env = { [DATA_VARIABLE]: folder, [TAG_VARIABLE]: tag };
    const child = this.#child = spawnNode(command, args, env);
    this.#tree = child.pid === undefined ? null : reaper.adopt(child.pid, tag);
    child.on("error", (error: Error & { readonly code?: string }) => {
      if (PROGRAM_ERROR_CODES.includes(error.code ?? "")) {
        this.#fail("end", diagnoseSpawnError(command, error));
      } else {listener.onFailure(
          new Error(`Can't start ${nodeName(node)}: ${error.message}`, { cause: error }),
        );}
    });
    child.on("exit", (code, signal) => void this.#onExit(code, signal));
    child.on("close", () => this.#closed.resolve());
    if (this.#tree === null) return;
    child.stdin.on("error", () => {}); // The process exited or closed its input, which is detected elsewhere.
    child.stdout.setEncoding("utf8").on("data", (text: string) => this.#handleStdout(text));
    child.stderr.on("data", (bytes: Buffer) => listener.onStderr(node, bytes));
  }

  /** Buffers a line for the next `flush`. Returns whether the buffer was empty. */
  write(line: string): boolean {
    const wasEmpty = this.#writeBuffer === "";
    this.#writeBuffer += `${line}\n`;
    return wasEmpty;
  }

  flush(): void {
    const text = this.#writeBuffer;
    this.#writeBuffer = "";
    if (this.#isFinished || this.#tree === null) return;
    this.#child.stdin.write(text);
    if (this.#child.stdin.writableLength <= MAX_UNREAD_BYTES) return;
    this.#fail("excess", {
      sentence: `has ${MAX_UNREAD_BYTES / 2 ** 20} MiB of messages waiting that it hasn't read`,
      advice:
        "Either it has stopped reading, or the nodes flood each other: forward a message only " +
        "when it is new, and wait before retransmitting it",
    });
  }

  setPaused(isPaused: boolean): void {
    this.#isPaused = isPaused;
    this.#signal(isPaused ? "SIGSTOP" : "SIGCONT");
  }

  /** Kills the process and its children. From then on, only its stderr is read. */
  kill(): void {
    if (this.#tree?.groups.size === 0) return;
    this.#isFinished = true;
    this.#signal("SIGKILL");
    this.#tree?.groups.clear();
    if (this.#child.pid !== undefined) this.#reaper.release(this.#child.pid);
  }

  /** Kills the process as an injected fault, while the run continues. */
  crash(): void {
    this.kill();
    if (this.#tree !== null) this.#reaper.sweep(this.#tree);
  }

  /** Resolves when a killed process has exited and all its output has been read. */
  async close(): Promise<void> {
    if (this.#tree === null) return;
    await waitAtMost(DRAIN_TIMEOUT_MS, this.#closed.promise);
    const { stdin, stdout, stderr } = this.#child;
    for (const stream of [stdin, stdout, stderr]) stream.destroy();
  }

  /** Checks for errors that only appear over time: excessive memory use, and a missing newline. */
  inspect(now: Millis): void {
    const { memoryBytes } = this.#program;
    if ((this.#tree?.residentBytes ?? 0) > memoryBytes) {
      const usedMiB = this.#tree!.residentBytes / 2 ** 20;
      const limitMiB = memoryBytes / 2 ** 20;
      return this.#fail("excess", {
        sentence: `used ${Math.ceil(usedMiB)} MiB of memory, but the limit is ${
          Math.floor(limitMiB)
        }`,
        advice: "Look for data that grows without bound, or raise the limit with --max-memory",
      });
    }
    const { lines, partialLine: { length } } = this.#lines;
    if (
      this.#isPaused || lines !== this.#unterminated.lines || length !== this.#unterminated.length
    ) {
      this.#unterminated = { lines, length, since: now };
    } else if (
      now - this.#unterminated.since >= NEWLINE_TIMEOUT_MS &&
      isCompleteMessage(this.#lines.partialLine)
    ) {
      this.#fail("output", this.#missingNewlineDiagnostic());
    }
  }

  /**
   * Diagnoses a node that doesn't reply, by closing its stdin: if the program then exits, it
   * flushes its buffered output. Returns null if no reply appears.
   */
  async explainSilence({ sentence }: NodeError): Promise<Diagnostic | null> {
    this.#isFinished = true;
    if (isCompleteMessage(this.#lines.partialLine)) {
      const { sentence: problem, advice } = this.#missingNewlineDiagnostic();
      return { sentence: `${nodeName(this.#node)} ${problem}`, advice };
    }
    let lateOutput = "";
    this.#child.stdout.on(
      "data",
      (text: string) => lateOutput = (lateOutput + text).slice(0, 2 ** 16),
    );
    this.#child.stdin.end();
    await waitAtMost(DRAIN_TIMEOUT_MS, this.#closed.promise);
    const line = (this.#lines.partialLine + lateOutput).split("\n").find((outputLine) =>
      outputLine.includes("_ok")
    );
    if (line === undefined) return null;
    return {
      sentence: `${sentence}; only after its stdin was closed did it print ${truncateLine(line)}`,
      advice: `${FLUSH_ADVICE}. Read stdin line by line, without waiting for EOF. If the program ` +
        "already does both, it is too slow: increase --timeout",
    };
  }

  #missingNewlineDiagnostic(): Diagnostic {
    return {
      sentence:
        `printed a message without a line break after it: ${
          truncateLine(this.#lines.partialLine)
        } (line ` +
        `${this.#lines.lines + 1} of its output)`,
      advice: "End each message with a newline",
    };
  }

  #handleStdout(text: string): void {
    if (this.#isFinished) return;
    const messages: Message[] = [];
    let diagnostic: Diagnostic | null = null;
    this.#lines.push(text, (line) => {
      const parsed = parseLine(line);
      if (parsed === null) return true;
      if ("body" in parsed) return messages.push(parsed) > 0;
      const sentence = `${parsed.sentence} (line ${this.#lines.lines} of its output)`;
      diagnostic = { ...parsed, sentence };
      return false;
    });
    this.#listener.onMessages(this.#node, messages);
    diagnostic ??= this.#lines.overflow;
    if (diagnostic !== null) this.#fail("output", diagnostic);
  }

  async #onExit(code: number | null, signal: string | null): Promise<void> {
    if (this.#isFinished) return;
    // The children of the exited process may be holding its streams open.
    this.#signal("SIGKILL");
    await waitAtMost(DRAIN_TIMEOUT_MS, this.#closed.promise);
    const exitText = signal === null ? `exited with code ${code}` : `was killed by ${signal}`;
    const { lines } = this.#lines;
    this.#fail("end", {
      sentence: lines === 0
        ? `${exitText} before it had printed a line`
        : `${exitText} after ${lines === 1 ? "its first line" : `${lines} lines`}`,
      advice: code === 0
        ? "A node reads stdin, line by line, and answers until it is killed"
        : code === 127
        ? "A shell or env exits with that code when a program isn't installed, or when a " +
          "script's first line has a Windows line ending"
        : "Its stderr may explain why; --trace shows the messages that it received",
    });
  }

  #signal(signal: Deno.Signal): void {
    for (const group of this.#tree?.groups ?? []) signalGroup(group, signal);
  }

  #fail(kind: NodeError["kind"], { sentence, advice }: Diagnostic): void {
    if (this.#isFinished) return;
    this.#isFinished = true;
    const node = this.#node;
    this.#listener.onNodeError({ kind, node, sentence: `${nodeName(node)} ${sentence}`, advice });
  }
}

/** Whether a text consists of complete messages that are only missing their newlines. */
function isCompleteMessage(text: string): boolean {
  const trimmed = text.trim().replace(/(?:\\n|\/n)$/, "");
  if (!trimmed.endsWith("}")) return false;
  return /\}\s*(?:\\n|\/n)?\{"/.test(trimmed) || "body" in parseLine(trimmed)!;
}

function diagnoseSpawnError(
  command: string,
  error: Error & { readonly code?: string },
): Diagnostic {
  return {
    sentence: `can't be started: ${
      error.code === "ENOENT" ? "its interpreter is missing" : error.message
    }`,
    advice: `Look at the first line of ${command}: does it start with #!, name a program that is ` +
      "installed, and have a Unix line ending?",
  };
}
