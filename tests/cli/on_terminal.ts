/** Runs processes on a pseudo-terminal, using util-linux's `script` if it is installed. */

import assert from "node:assert/strict";
import type { RunningProcess, StartOptions } from "./processes.ts";
import { Screen } from "./screen.ts";

/**
 * Starts a process on a pseudo-terminal. `script` starts a shell, and some shells would be killed
 * by a Ctrl-C meant for the process, so the process replaces the shell.
 */
export const ON_TERMINAL: StartOptions = {
  prefix: ["sh", "-c", 'exec script -qec "exec $*" /dev/null', "sh"],
  env: { TERM: "xterm", SHELL: "/bin/sh" },
};

/** Patterns that vary between runs, and their placeholders. */
export type Mask = readonly [pattern: RegExp, word: string];

/** Addresses of this machine. */
export const PORTS: Mask = [/127\.0\.0\.1:\d+/g, "PORT"];

/** Times of the day. */
export const TIMES: Mask = [/\d\d:\d\d:\d\d/g, "HH:MM:SS"];

/** What a terminal of 80 by 24 shows of a command's output, above the shell's next prompt. */
export function lastScreen(output: string): string {
  const screen = new Screen(80);
  screen.write(output);
  return screen.text.split("\n").slice(-23).join("\n");
}

/** What a user sees of a process. */
export class Onlooker {
  readonly #mask: Mask;
  readonly #columns: number;

  constructor(mask: Mask, columns = 80) {
    this.#mask = mask;
    this.#columns = columns;
  }

  /** The screen after this output, the last part of which may not be there yet. */
  screenOf(output: string): string {
    const screen = new Screen(this.#columns);
    try {
      screen.write(output);
      return screen.text.replaceAll(...this.#mask);
    } catch (error) {
      return String(error);
    }
  }

  /** Resolves as soon as this is on the screen. */
  async sees(process: RunningProcess, expected: string): Promise<void> {
    let seen = "";
    try {
      await process.prints((output) => (seen = this.screenOf(output)) === expected);
    } catch (error) {
      assert.equal(seen, expected, String(error));
    }
  }
}
