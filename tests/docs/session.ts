/** A command line that runs in a terminal of its own, as far as a pipe is one. */

import assert from "node:assert/strict";
import { quoteForShell } from "../app/cli/program_folder.ts";
import { Program } from "../cli/processes.ts";
import { countLines, type TranscriptLine } from "./transcript.ts";

/** A line with an address. Notices, and the URL of the metrics, may precede a server's start. */
const LISTENING = /(?<!http:\/\/)\b\d+\.\d+\.\d+\.\d+:\d+/;

/** Where command lines run. */
export interface Place {
  /** The folder in which they run. */
  readonly folder: string;
  /** All of the environment. */
  readonly env: Readonly<Record<string, string>>;
  /** Words in front of each, such as `ip netns exec NAME`. They must end in an exec. */
  readonly prefix: readonly string[];
  /** What the shell does first: commands that end in ` && `. */
  readonly before?: string;
  /** Runs a command line without a shell, where that can be done; null where it takes one. */
  readonly open?: (command: string) => Session | null;
}

/** A command line that runs. What it prints to stderr comes as stdout, too. */
export class Session extends Program {
  /** The lines of output that transcripts have shown so far. */
  #shown = "";
  readonly #command: string;

  constructor(...args: ConstructorParameters<typeof Program>) {
    super(...args);
    this.#command = args[0];
  }

  /** Types a transcript's input, each line once all output above it has been printed. */
  async follow(transcript: readonly TranscriptLine[]): Promise<void> {
    for (const { type, text } of transcript) {
      if (type === "printed") await this.#awaitLine(text);
      else {
        await this.type(`${text}\n`);
        if (/^\/?quit$/.test(text)) await this.end();
      }
    }
  }

  async #awaitLine(line: string): Promise<void> {
    this.#shown += `${line}\n`;
    const times = countLines(this.#shown, line, this.#command);
    const isPrinted = (output: string) => countLines(output, line, this.#command) >= times;
    await this.prints((output) => isPrinted(output) || this.hasEnded).catch((cause) => {
      const lastLines = JSON.stringify(this.stdout.trimEnd().split("\n").slice(-3));
      throw new Error(`not printed: ${line}; the last lines are ${lastLines}`, { cause });
    });
    assert.ok(isPrinted(this.stdout), `not printed: ${line}\nprinted:\n${this.stdout}`);
  }

  /** Resolves when it has printed the address at which it listens, or has ended. */
  async listens(): Promise<void> {
    await this.prints((output) => LISTENING.test(output) || this.hasEnded);
  }

  /** Presses Ctrl-C; nothing happens if it has ended. */
  interrupt(): Promise<void> {
    this.kill("SIGINT");
    return Promise.resolve();
  }
}

/** A command line that a shell runs. */
export class ShellSession extends Session {
  readonly #onTerminal: boolean;

  /** Starts it; on a real terminal if that is asked for. */
  constructor(command: string, place: Place, onTerminal = false) {
    const { folder, env, prefix, before = "" } = place;
    // Signals should reach the program, so a plain command takes the shell's place.
    const direct = /[|&;<>()]/.test(command) ? command : `exec ${command}`;
    const line = onTerminal ? `exec script -qec ${quoteForShell(direct)} /dev/null` : direct;
    const child = new Deno.Command("sh", {
      args: ["-c", 'exec "$@" 2>&1', "sh", ...prefix, "sh", "-c", `${before}${line}`],
      cwd: folder,
      env: { ...env },
      clearEnv: true,
      stdin: "piped",
      stdout: "piped",
      stderr: "piped",
    }).spawn();
    super(command, child, "SIGKILL");
    this.#onTerminal = onTerminal;
  }

  override interrupt(): Promise<void> {
    return this.#onTerminal ? this.type("\x03") : super.interrupt();
  }
}
