import type { Streams } from "../../src/cli/terminal/streams.ts";
import { Waiter } from "../waiter.ts";
import type { PrintedEvent } from "./processes.ts";

/** Streams that record their output in order. */
export class FakeStreams implements Streams {
  /** What was written to stdout. */
  out = "";
  /** What was written to stderr. */
  err = "";
  /** The output of both streams, as on one terminal. */
  screen = "";
  readonly #changed = new Waiter(() => `There is:\n${this.screen}`);
  readonly stdin: Streams["stdin"];
  readonly stdout: Streams["stdout"];
  readonly stderr: Streams["stderr"];

  /** Each stream in `terminals` is one; `input` is what stdin gives, a read for each chunk. */
  constructor(terminals: readonly ("stdin" | "stdout" | "stderr")[] = [], input: string[] = []) {
    const decoder = new TextDecoder();
    const sink = (name: "stdout" | "stderr", keep: (text: string) => void) => ({
      isTerminal: () => terminals.includes(name),
      writeSync: (bytes: Uint8Array) => {
        const part = bytes.subarray(0, 7); // A partial write, as of a nearly full pipe.
        keep(decoder.decode(part, { stream: true }));
        this.touch();
        return part.length;
      },
    });
    this.stdout = sink("stdout", (text) => (this.out += text, this.screen += text));
    this.stderr = sink("stderr", (text) => (this.err += text, this.screen += text));
    const chunks = input.map((text) => new TextEncoder().encode(text));
    this.stdin = {
      isTerminal: () => terminals.includes("stdin"),
      read: (buffer) => {
        const chunk = chunks.shift();
        if (chunk !== undefined) buffer.set(chunk);
        return Promise.resolve(chunk?.length ?? null);
      },
    };
  }

  /** The events that were written to stdout, a line of JSON each. */
  get events(): PrintedEvent[] {
    return this.out.split("\n").filter((line) => line !== "").map((line) => JSON.parse(line));
  }

  /** Wakes up waiting callers, as a write does. */
  touch(): void {
    this.#changed.notify();
  }

  /**
   * Resolves when the output satisfies the condition. It is never checked in the middle of a write.
   */
  async until(holds: () => boolean, what = "such output"): Promise<void> {
    await this.#changed.until(what, holds);
  }
}
