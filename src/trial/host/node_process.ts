/**
 * One copy of somebody's program: its process, its three streams, and what is wrong with them.
 *
 * @module
 */

import type { Buffer } from "node:buffer";
import { waitAtMost } from "../../core/host/pause.ts";
import { signalGroup } from "../../core/host/process_groups.ts";
import type { Millis } from "../../core/protocol/process.ts";
import type { Complaint } from "../protocol/answers.ts";
import { DATA_VARIABLE, type Message, nodeName } from "../protocol/messages.ts";
import type { Trouble } from "../protocol/trial_record.ts";
import { LineSplitter, parseLine, shown } from "../wire/node_lines.ts";
import { type Family, MARK_VARIABLE, type Warden } from "./warden.ts";
import { type NodeChild, spawnNode } from "./node_child.ts";

/** The program under test. */
export interface Program {
  readonly command: readonly [string, ...string[]];
  /** The most that a node may have in memory, with its children. */
  readonly memoryBytes: number;
}

/** Who hears of a node. */
export interface NodeListener {
  /** Takes the messages that have come at once. */
  onMessages(node: number, messages: readonly Message[]): void;
  onStderr(node: number, bytes: Buffer): void;
  onTrouble(trouble: Trouble): void;
  /** Something went wrong that isn't the program's fault. */
  onFailure(error: Error): void;
}

/** How much may wait for a node to read it. */
const UNREAD_BYTES_MAX = 64 * 2 ** 20;

/** How long a whole message may stay without its line break. */
const LINE_BREAK_MS = 1000;

/** How long a process gets for its last words: those that it has written, or has held back. */
const LAST_WORDS_MS = 2000;

/** Why a program can't be started, if it is its own fault: see execve(2). */
const PROGRAMS_FAULTS = ["ENOENT", "EACCES", "ENOEXEC"];

const FLUSH = "Flush stdout after each message: print(..., flush=True) in Python, " +
  "$stdout.sync = true in Ruby, fflush(stdout) in C, std::endl in C++, Flush() for a buffered writer";

/** A node's process. */
export class NodeProcess {
  readonly #node: number;
  readonly #program: Program;
  readonly #listener: NodeListener;
  readonly #warden: Warden;
  readonly #child: NodeChild;
  readonly #family: Family | null;
  readonly #closed = Promise.withResolvers<void>();
  readonly #lines = new LineSplitter();
  #unwritten = "";
  /** Whether nobody wants to hear of it any more. */
  #isOver = false;
  #isStopped = false;
  /** What had no line break at the last inspection, and since when. */
  #unended = { lines: -1, length: 0, since: 0 };

  /** Starts it. */
  constructor(node: number, program: Program, warden: Warden, listener: NodeListener) {
    this.#node = node;
    this.#program = program;
    this.#listener = listener;
    this.#warden = warden;
    const folder = `${warden.folder}/${nodeName(node)}`;
    Deno.mkdirSync(folder, { recursive: true });
    const mark = warden.newMark();
    const [command, ...args] = program.command;
    const env = { [DATA_VARIABLE]: folder, [MARK_VARIABLE]: mark };
    const child = this.#child = spawnNode(command, args, env);
    this.#family = child.pid === undefined ? null : warden.adopt(child.pid, mark);
    child.on("error", (error: Error & { readonly code?: string }) => {
      if (PROGRAMS_FAULTS.includes(error.code ?? "")) {
        this.#complain("end", whyNotStarted(command, error));
      } else {listener.onFailure(
          new Error(`Can't start ${nodeName(node)}: ${error.message}`, { cause: error }),
        );}
    });
    child.on("exit", (code, signal) => void this.#onExit(code, signal));
    child.on("close", () => this.#closed.resolve());
    if (this.#family === null) return;
    child.stdin.on("error", () => {}); // It has ended, or closed its input; either shows soon.
    child.stdout.setEncoding("utf8").on("data", (text: string) => this.#read(text));
    child.stderr.on("data", (bytes: Buffer) => listener.onStderr(node, bytes));
  }

  /** Adds a line to what the next `flush` writes; returns whether it is the first. */
  write(line: string): boolean {
    const isFirst = this.#unwritten === "";
    this.#unwritten += `${line}\n`;
    return isFirst;
  }

  flush(): void {
    const text = this.#unwritten;
    this.#unwritten = "";
    if (this.#isOver || this.#family === null) return;
    this.#child.stdin.write(text);
    if (this.#child.stdin.writableLength <= UNREAD_BYTES_MAX) return;
    this.#complain("excess", {
      sentence: `has ${UNREAD_BYTES_MAX / 2 ** 20} MiB of messages waiting that it hasn't read`,
      advice: "Either it has stopped reading, or nodes flood each other: pass a message on only " +
        "when it is new, and wait for a while before sending it again",
    });
  }

  /** Makes it stand still, or go on. */
  setStopped(isStopped: boolean): void {
    this.#isStopped = isStopped;
    this.#signal(isStopped ? "SIGSTOP" : "SIGCONT");
  }

  /** Kills it with its children. Only its stderr is still heard. */
  kill(): void {
    if (this.#family?.groups.size === 0) return;
    this.#isOver = true;
    this.#signal("SIGKILL");
    this.#family?.groups.clear();
    if (this.#child.pid !== undefined) this.#warden.release(this.#child.pid);
  }

  /** Kills it while the trial goes on. */
  crash(): void {
    this.kill();
    if (this.#family !== null) this.#warden.sweep(this.#family);
  }

  /** Resolves when a killed process is gone, and all is read. */
  async close(): Promise<void> {
    if (this.#family === null) return;
    await waitAtMost(LAST_WORDS_MS, this.#closed.promise);
    const { stdin, stdout, stderr } = this.#child;
    for (const stream of [stdin, stdout, stderr]) stream.destroy();
  }

  /** Complains of what only shows with time. */
  inspect(now: Millis): void {
    const { memoryBytes } = this.#program;
    if ((this.#family?.residentBytes ?? 0) > memoryBytes) {
      const has = this.#family!.residentBytes / 2 ** 20;
const may = memoryBytes / 2 ** 20;
      return this.#complain("excess", {
        sentence: `took ${Math.ceil(has)} MiB of memory, and may have ${Math.floor(may)}`,
        advice: "Look for something that only grows, or allow more with --max-memory",
      });
    }
    const { lines, rest: { length } } = this.#lines;
    if (this.#isStopped || lines !== this.#unended.lines || length !== this.#unended.length) {
      this.#unended = { lines, length, since: now };
    } else if (now - this.#unended.since >= LINE_BREAK_MS && isWhole(this.#lines.rest)) {
      this.#complain("output", this.#missingLineBreak());
    }
  }

  /** Finds out why it is silent, by ending its input: a program that then ends prints what was in its
   * buffer. Null if that doesn't tell. */
  async explainSilence({ sentence }: Trouble): Promise<Complaint | null> {
    this.#isOver = true;
    if (isWhole(this.#lines.rest)) {
      const { sentence: what, advice } = this.#missingLineBreak();
      return { sentence: `${nodeName(this.#node)} ${what}`, advice };
    }
    let late = "";
    this.#child.stdout.on("data", (text: string) => late = (late + text).slice(0, 2 ** 16));
    this.#child.stdin.end();
    await waitAtMost(LAST_WORDS_MS, this.#closed.promise);
    const line = (this.#lines.rest + late).split("\n").find((each) => each.includes("_ok"));
    if (line === undefined) return null;
    return {
      sentence: `${sentence}; only after its input was closed came ${shown(line)}`,
      advice:
        `${FLUSH}. Read stdin line by line, not up to its end. If it does both, it is slow: ` +
        "allow more with --timeout",
    };
  }

  #missingLineBreak(): Complaint {
    return {
      sentence: `printed a message without a line break behind it: ${shown(this.#lines.rest)} ` +
        `(line ${this.#lines.lines + 1} of its output)`,
      advice: "End each message with a newline",
    };
  }

  #read(text: string): void {
    if (this.#isOver) return;
    const messages: Message[] = [];
    let complaint: Complaint | null = null;
    this.#lines.push(text, (line) => {
      const read = parseLine(line);
      if (read === null) return true;
      if ("body" in read) return messages.push(read) > 0;
      const sentence = `${read.sentence} (line ${this.#lines.lines} of its output)`;
      complaint = { ...read, sentence };
      return false;
    });
    this.#listener.onMessages(this.#node, messages);
    complaint ??= this.#lines.overflow;
    if (complaint !== null) this.#complain("output", complaint);
  }

  async #onExit(code: number | null, signal: string | null): Promise<void> {
    if (this.#isOver) return;
    // Its children may hold its streams open.
    this.#signal("SIGKILL");
    await waitAtMost(LAST_WORDS_MS, this.#closed.promise);
    const how = signal === null ? `ended with exit code ${code}` : `was ended by ${signal}`;
    const { lines } = this.#lines;
    this.#complain("end", {
      sentence: lines === 0
        ? `${how} before it had printed a line`
        : `${how} after ${lines === 1 ? "its first line" : `${lines} lines`}`,
      advice: code === 0
        ? "A node reads stdin, line by line, and answers until it is killed"
        : code === 127
        ? "That is what a shell or env says when a program isn't installed, or when the first line " +
          "of a script ends as on Windows"
        : "What it wrote to stderr may say why; --trace shows what it was told",
    });
  }

  #signal(signal: Deno.Signal): void {
    for (const group of this.#family?.groups ?? []) signalGroup(group, signal);
  }

  #complain(kind: Trouble["kind"], { sentence, advice }: Complaint): void {
    if (this.#isOver) return;
    this.#isOver = true;
    const node = this.#node;
    this.#listener.onTrouble({ kind, node, sentence: `${nodeName(node)} ${sentence}`, advice });
  }
}

/** Whether a text is one message or several, with nothing missing but line breaks. */
function isWhole(text: string): boolean {
  const trimmed = text.trim().replace(/(?:\\n|\/n)$/, "");
  if (!trimmed.endsWith("}")) return false;
  return /\}\s*(?:\\n|\/n)?\{"/.test(trimmed) || "body" in parseLine(trimmed)!;
}

function whyNotStarted(command: string, error: Error & { readonly code?: string }): Complaint {
  return {
    sentence: `can't be started: ${
      error.code === "ENOENT" ? "its interpreter is missing" : error.message
    }`,
    advice: `Look at the first line of ${command}: does it begin with #!, name a program that is ` +
      "installed, and end as lines do on Unix?",
  };
}
