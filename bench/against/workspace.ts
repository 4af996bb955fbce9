/**
 * A temporary folder and the commands that run in it. Each command leads its own process group, so
 * a timeout or a signal also ends the processes that it started.
 */

import { rmSync } from "node:fs";
import type { Millis } from "../../src/base/process.ts";

const SIGNAL_EXIT_CODES = [["SIGHUP", 129], ["SIGINT", 130], ["SIGTERM", 143]] as const;

/** How a command runs. */
export interface RunOptions {
  readonly timeoutMs: Millis;
  readonly cwd?: string;
}

/** A command that ended with an exit code other than 0. */
export class CommandError extends Error {
  readonly code: number;

  constructor(message: string, code: number) {
    super(message);
    this.code = code;
  }
}

/** Removes its folder and ends its commands when it is disposed, or when a signal arrives. */
export class Workspace implements Disposable {
  readonly folder = Deno.makeTempDirSync({ prefix: "against_" });
  readonly #groups = new Set<number>();
  readonly #cleanup = new DisposableStack();

  constructor() {
    for (const [signal, code] of SIGNAL_EXIT_CODES) {
      const stop = () => {
        this[Symbol.dispose]();
        Deno.exit(code);
      };
      Deno.addSignalListener(signal, stop);
      this.#cleanup.defer(() => Deno.removeSignalListener(signal, stop));
    }
  }

  /** Runs a command and returns its stdout. If it fails, the error summarizes its stderr. */
  async run(command: string, args: readonly string[], options: RunOptions): Promise<string> {
    const child = new Deno.Command(command, {
      args: [...args],
      cwd: options.cwd ?? this.folder,
      env: { NO_COLOR: "1" },
      stdin: "null",
      stdout: "piped",
      stderr: "piped",
      detached: true,
    }).spawn();
    this.#groups.add(child.pid);
    let isLate = false;
    const timer = setTimeout(() => {
      isLate = true;
      killGroup(child.pid);
    }, options.timeoutMs);
    const output = [child.stdout, child.stderr].map((stream) => new Response(stream).text());
    const { code } = await child.status;
    clearTimeout(timer);
    // Processes that it left behind would keep the pipes open, and disturb the next measurement.
    killGroup(child.pid);
    this.#groups.delete(child.pid);
    const [stdout, stderr] = await Promise.all(output);
    if (isLate) throw new Error(`no result after ${options.timeoutMs / 1000} s`);
    if (code === 0) return stdout!;
    const reason = summarize(stderr!);
    throw new CommandError(reason === "" ? `exit code ${code}` : reason, code);
  }

  [Symbol.dispose](): void {
    for (const group of this.#groups) killGroup(group);
    this.#cleanup.dispose();
    rmSync(this.folder, { recursive: true, force: true, maxRetries: 5 });
  }
}

/** Joins the first and last lines of an output: some tools give their reason first, others last. */
function summarize(output: string): string {
  const lines = output.split("\n").map((line) => line.trim()).filter((line) => line !== "");
  if (lines.length > 4) lines.splice(2, lines.length - 4, "...");
  return lines.join("; ");
}

function killGroup(leader: number): void {
  try {
    Deno.kill(-leader, "SIGKILL");
  } catch (error) {
    // NotFound: all of its processes have ended.
    if (!(error instanceof Deno.errors.NotFound)) throw error;
  }
}
