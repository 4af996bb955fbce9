/** One copy of the program under test: its process, its standard streams, and error detection. */

import type { Buffer } from "node:buffer";
import type { Millis } from "../../base/process.ts";
import { DATA_VARIABLE, type Message, nodeName } from "../protocol/messages.ts";
import type { Diagnostic } from "../protocol/replies.ts";
import type { NodeError } from "../protocol/run_record.ts";
import { LineSplitter, parseLine, truncateLine } from "../wire/node_lines.ts";
import type { Reaper } from "./reaper.ts";
import {
  describeExit,
  EXIT_127_ADVICE,
  signalOf,
  SupervisedProcess,
} from "./supervised_process.ts";

/** The program under test. */
export interface Program {
  readonly command: readonly [string, ...string[]];
  /** The memory limit of a node, including its children. */
  readonly memoryBytes: number;
  /** The command line that runs it in a sandbox, if it has one. */
  readonly wrapped?: readonly string[] | undefined;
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

/** The spawn errors that are the program's own fault; see execve(2). */
const PROGRAM_ERROR_CODES = ["ENOENT", "EACCES", "ENOEXEC"];

const FLUSH_ADVICE = "Flush stdout after each message: print(..., flush=True) in Python, " +
  "$stdout.sync = true in Ruby, fflush(stdout) in C, std::endl in C++, Flush() for a buffered writer";

export class NodeProcess {
  readonly #node: number;
  readonly #program: Program;
  readonly #listener: NodeListener;
  readonly #process: SupervisedProcess;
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
    const folder = `${reaper.folder}/${nodeName(node)}`;
    Deno.mkdirSync(folder, { recursive: true });
    const { command, wrapped } = program;
    this.#process = new SupervisedProcess(wrapped ?? command, { [DATA_VARIABLE]: folder }, reaper);
    const { child } = this.#process;
    child.on("error", (error: Error & { readonly code?: string }) => {
      if (PROGRAM_ERROR_CODES.includes(error.code ?? "")) {
        this.#fail("end", diagnoseSpawnError(command[0], error));
      } else {listener.onFailure(
          new Error(`Can't start ${nodeName(node)}: ${error.message}`, { cause: error }),
        );}
    });
    child.on(
      "exit",
      (code, signal) => void this.#onExit(code, signal ?? (wrapped ? signalOf(code) : null)),
    );
    if (!this.#process.isSpawned) return;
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
    if (this.#isFinished || !this.#process.isSpawned) return;
    this.#process.child.stdin.write(text);
    if (this.#process.child.stdin.writableLength <= MAX_UNREAD_BYTES) return;
    this.#fail("excess", {
      sentence: `has ${MAX_UNREAD_BYTES / 2 ** 20} MiB of messages waiting that it hasn't read`,
      advice:
        "Either it has stopped reading, or the nodes flood each other: forward a message only " +
        "when it is new, and wait before retransmitting it",
    });
  }

  setPaused(isPaused: boolean): void {
    this.#isPaused = isPaused;
    this.#process.signal(isPaused ? "SIGSTOP" : "SIGCONT");
  }

  /** Kills the process and its children. From then on, only its stderr is read. */
  kill(): void {
    this.#isFinished = true;
    this.#process.kill();
  }

  /** Ignores its exit from now on, and lets a sandbox's wrapper reap the program. */
  release(): void {
    this.#isFinished = true;
    this.#process.resumeLeader();
  }

  /** Kills the process as an injected fault, while the run continues. */
  crash(): void {
    this.kill();
    this.#process.killDaemons();
  }

  /** Resolves when a killed process has exited and all its output has been read. */
  async close(): Promise<void> {
    await this.#process.close();
  }

  /** Checks for errors that only appear over time: excessive memory use, and a missing newline. */
  inspect(now: Millis): void {
    const excess = this.#process.checkMemory(this.#program.memoryBytes);
    if (excess !== null) return this.#fail("excess", excess);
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
    this.#process.child.stdout.on(
      "data",
      (text: string) => lateOutput = (lateOutput + text).slice(0, 2 ** 16),
    );
    this.#process.child.stdin.end();
    await this.#process.drain();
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
    this.#process.signal("SIGKILL");
    await this.#process.drain();
    const exitText = describeExit(code, signal);
    const { lines } = this.#lines;
    // The machine or the sandbox may lack an interpreter, which is no student's fault.
    const isUnstarted = this.#program.wrapped !== undefined && code === 127 && lines === 0;
    this.#fail(isUnstarted ? "setUp" : "end", {
      sentence: lines === 0
        ? `${exitText} before it had printed a line`
        : `${exitText} after ${lines === 1 ? "its first line" : `${lines} lines`}`,
      advice: code === 0
        ? "A node reads stdin, line by line, and answers until it is killed"
        : code === 127
        ? EXIT_127_ADVICE
        : "Its stderr may explain why; --trace shows the messages that it received",
    });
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
