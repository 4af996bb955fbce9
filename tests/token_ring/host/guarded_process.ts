/**
 * Runs `sh` scripts under a guard, with a FIFO (the witness) that shows whether they are alive.
 * {@linkcode GuardedScript} is run by the test's own process; {@linkcode GuardedProcess} by another
 * one, which may be killed or stopped and may have a terminal.
 */

import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import {
  type CommandExit,
  type CommandOptions,
  GuardedCommand,
} from "../../../src/token_ring/host/guard/guarded_command.ts";
import { writeExecutable } from "../../executable_file.ts";
import { inTime, Waiter } from "../../waiter.ts";
import type { Plan } from "./guarded_command_fixture.ts";

/** Prepended to each script: opens the witness as descriptor 9. */
const PROLOGUE = 'exec 9>"$0"; ';

/** The text of a stream, as it arrives. */
class StreamText {
  readonly #changed = new Waiter(() => `There is ${JSON.stringify(this.text)}`);
  text = "";

  constructor(source: AsyncIterable<Uint8Array>) {
    void this.#follow(source);
  }

  /** Resolves with the match as soon as the text matches. */
  async matches(pattern: RegExp): Promise<RegExpExecArray> {
    return await this.#changed.until(`${pattern}`, () => pattern.exec(this.text));
  }

  /** Resolves with the whole text when the stream has ended. */
  async end(): Promise<string> {
    return await this.#changed.until("end", () => this.#changed.isOver ? this.text : null);
  }

  async #follow(source: AsyncIterable<Uint8Array>): Promise<void> {
    const decoder = new TextDecoder();
    for await (const bytes of source) {
      this.text += decoder.decode(bytes, { stream: true });
      this.#changed.notify();
    }
    this.#changed.end();
  }
}

/** Where a script finds its witness. */
interface WitnessFifo {
  readonly folder: string;
  readonly fifo: string;
}

async function makeWitnessFifo(): Promise<WitnessFifo> {
  const folder = await Deno.makeTempDir({ prefix: "mpcomm-test-" });
  const fifo = `${folder}/witness`;
  const { success } = await new Deno.Command("mkfifo", { args: [fifo] }).output();
  assert.ok(success);
  return { folder, fifo };
}

/** Waits until all processes that hold the witness open have exited. */
async function waitForAllToExit(fifo: string, witness: StreamText): Promise<void> {
  // If the command never opened the witness, the reader would wait forever.
  (await Deno.open(fifo, { read: true, write: true })).close();
  await witness.end();
}

/** A script that the test's own process runs, without stdin. */
export class GuardedScript implements AsyncDisposable {
  readonly #location: WitnessFifo;
  readonly command: GuardedCommand;
  /**
   * What the script and its descendants write to descriptor 9. It ends when all of them have
   * exited.
   */
  readonly witness: StreamText;

  /** Runs the script, by default with a long lease. */
  static async run(
    script: string,
    leaseMs = 120_000,
    options: Partial<CommandOptions> = {},
  ): Promise<GuardedScript> {
    const location = await makeWitnessFifo();
    const args = ["-c", PROLOGUE + script, location.fifo];
    const command = await GuardedCommand.prepare({ command: "sh", args, ...options });
    command.start({ fence: 1, leaseMs, remainingMs: leaseMs });
    return new GuardedScript(location, command);
  }

  private constructor(location: WitnessFifo, command: GuardedCommand) {
    this.#location = location;
    this.command = command;
    this.witness = new StreamText(readFifo(location.fifo));
  }

  /** Waits for its end. */
  get ended(): Promise<CommandExit> {
    return this.command.exited;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.command.close();
    await waitForAllToExit(this.#location.fifo, this.witness);
    await Deno.remove(this.#location.folder, { recursive: true });
  }
}

/** How the process ends. */
export interface GuardedEnding {
  readonly code: number;
  readonly stdout: string;
  /** The process's report of the command's exit. */
  readonly ended: (CommandExit & { readonly event: string }) | null;
}

/** Further options for the plan. */
export interface GuardedOptions {
  readonly leaseMs?: number;
  readonly everyMs?: number;
  /** Whether it runs on its own pseudo-terminal, which receives the typed input. */
  readonly onTerminal?: boolean;
  /** A line for a shell with job control on a pseudo-terminal, in which `"$@"` starts the process. */
  readonly shellLine?: string;
  /** `sh` scripts that shadow commands in PATH. */
  readonly tools?: Readonly<Record<string, string>>;
}

/** A process that runs a script under a guard. */
export class GuardedProcess implements AsyncDisposable {
  readonly #folder: string;
  readonly #child: Deno.ChildProcess;
  readonly #stdin: WritableStreamDefaultWriter<Uint8Array>;
  /** What it and the command print. */
  readonly stdout: StreamText;
  /**
   * What the command and its descendants write to descriptor 9. It ends when all of them have
   * exited.
   */
  readonly witness: StreamText;

  /** Runs an `sh` script, by default with a long lease that is extended. */
  static async run(script: string, options: GuardedOptions = {}): Promise<GuardedProcess> {
    const { folder, fifo } = await makeWitnessFifo();
    const plan: Plan = {
      command: "sh",
      args: ["-c", PROLOGUE + script, fifo],
      leaseMs: options.leaseMs ?? 10_000,
      everyMs: options.everyMs ?? 1000,
    };
    const args = fixtureArgs(plan);
    const { tools = {} } = options;
    for (const [name, script] of Object.entries(tools)) {
      writeExecutable(`${folder}/${name}`, `#!/bin/sh\n${script}\n`);
    }
    if (options.shellLine !== undefined) {
      const shell = ["bash", "--norc", "-mc", options.shellLine, "bash", ...args];
      return new GuardedProcess(folder, fifo, onTerminal(shell));
    }
    return new GuardedProcess(folder, fifo, options.onTerminal ? onTerminal(args) : args);
  }

  private constructor(folder: string, fifo: string, words: readonly string[]) {
    this.#folder = folder;
    const [command, ...args] = words;
    this.#child = new Deno.Command(command!, {
      args,
      env: { PATH: `${folder}:${Deno.env.get("PATH")}` },
      stdin: "piped",
      stdout: "piped",
      stderr: "inherit",
    }).spawn();
    this.#stdin = this.#child.stdin.getWriter();
    this.stdout = new StreamText(this.#child.stdout);
    this.witness = new StreamText(readFifo(fifo));
  }

  /** Types into stdin. */
  async type(text: string): Promise<void> {
    await this.#stdin.write(new TextEncoder().encode(text));
  }

  /** Signals the process: not the guard, and not the command. */
  async kill(signal: Deno.Signal): Promise<void> {
    const [, pid] = await this.stdout.matches(/"pid":(\d+)/);
    Deno.kill(Number(pid), signal);
  }

  /** Waits for the process, and for all that it leaves behind. */
  async end(): Promise<GuardedEnding> {
    const { code } = await inTime(this.#child.status, () => `exit after ${this.stdout.text}`);
    const stdout = await this.stdout.end();
    const ended = /\{"event":"ended".*\}/.exec(stdout)?.[0] ?? "null";
    return { code, stdout, ended: JSON.parse(ended) };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    try {
      this.#child.kill("SIGKILL");
    } catch {
      // It has ended.
    }
    await this.#child.status;
    await this.#stdin.close().catch(() => {}); // Nobody reads it any more.
    await waitForAllToExit(`${this.#folder}/witness`, this.witness);
    await this.stdout.end();
    await Deno.remove(this.#folder, { recursive: true });
  }
}

/**
 * Returns the arguments that run a command line on a pseudo-terminal, using util-linux's `script`.
 */
function onTerminal(args: readonly string[]): string[] {
  const quoted = args.map((word) => `'${word.replaceAll("'", "'\\''")}'`).join(" ");
  return ["script", "-qec", `exec ${quoted}`, "/dev/null"];
}

/** The command line of the fixture with a plan. */
function fixtureArgs(plan: Plan): string[] {
  const config = fileURLToPath(new URL("../../../deno.json", import.meta.url));
  const fixture = fileURLToPath(new URL("guarded_command_fixture.ts", import.meta.url));
  return [
    Deno.execPath(),
    "run",
    "--quiet",
    "--no-prompt",
    "--config",
    config,
    "-A",
    fixture,
    JSON.stringify(plan),
  ];
}

/** Yields what is written to a FIFO, once a writer has opened it. */
async function* readFifo(fifo: string): AsyncGenerator<Uint8Array> {
  using file = await Deno.open(fifo);
  yield* file.readable;
}
