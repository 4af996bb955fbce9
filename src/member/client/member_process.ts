/** The pipes to a running `mpcomm member`. */

import type { ChildProcessWithoutNullStreams } from "node:child_process";
import process from "node:process";
import type { Line } from "./lines.ts";

interface MemberListener {
  /** The member has printed `charCount` more characters, which complete these lines. */
  onLines(lines: readonly Line[], charCount: number): void;
  onDrain(): void;
  /** May be called again, with a consequence of the first reason. */
  onExit(reason: string): void;
}

export class MemberProcess {
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #listener: MemberListener;
  #partialLine = "";

  constructor(child: ChildProcessWithoutNullStreams, listener: MemberListener) {
    this.#child = child;
    this.#listener = listener;
    let stderr = "";
    let partialStderrLine = "";
    child.on("error", ({ message }) => stderr = `Can't start mpcomm: ${message}`);
    child.on("close", (code, signal) => {
      const reason = (stderr + partialStderrLine).trim();
      listener.onExit(reason || `mpcomm member has ended: ${signal ?? `exit code ${code}`}`);
    });
    child.stderr.setEncoding("utf8").on("data", (text: string) => {
      const lines = (partialStderrLine + text).split("\n");
      partialStderrLine = lines.pop()!;
      for (const line of lines) {
        // Pass warnings on to this program's operator.
        if (line.includes(" warning: ")) process.stderr.write(`${line}\n`);
        else stderr += `${line}\n`;
      }
    });
    child.stdout.setEncoding("utf8").on("data", (text: string) => this.#receive(text));
    child.stdin.on("drain", () => listener.onDrain());
    child.stdin.on("error", () => {}); // The member has exited; the "close" handler reports the exit.
  }

  get needsDrain(): boolean {
    return this.#child.stdin.writableNeedDrain;
  }

  /** Does nothing once the member's input is closed. */
  write(line: string): void {
    const { stdin } = this.#child;
    if (stdin.writableEnded) return;
    if (stdin.writableCorked === 0) {
      stdin.cork(); // Batch the writes of one tick.
      process.nextTick(() => stdin.uncork());
    }
    stdin.write(`${line}\n`);
  }

  pauseReading(): void {
    this.#child.stdout.pause();
  }

  resumeReading(): void {
    this.#child.stdout.resume();
  }

  /** Makes the member leave, and reads its output to the end. */
  closeInput(): void {
    this.#child.stdin.end();
    this.resumeReading();
  }

  kill(): void {
    this.#child.kill("SIGKILL");
    this.closeInput();
  }

  waitForExit(): Promise<unknown> {
    return new Promise((resolve) => this.#child.once("close", resolve));
  }

  #receive(text: string): void {
    const lines = text.split("\n");
    lines[0] = this.#partialLine + lines[0];
    this.#partialLine = lines.pop()!;
    try {
      this.#listener.onLines(lines.map((line) => JSON.parse(line)), text.length);
    } catch {
      this.#listener.onExit("The program that was started isn't mpcomm");
      this.#child.kill();
    }
  }
}
