/**
 * Reads a running node's commands, from an input line at the bottom of the terminal or from a
 * script on stdin.
 */

import { UsageError } from "../exit_codes.ts";
import { escapeControls } from "../quote.ts";
import { catchSignals, type Signals } from "../signals.ts";
import { LineEditor } from "./line_editor.ts";
import type { SessionOutput } from "./session_output.ts";
import { isInBackground, LAB_VARIABLE } from "./standard_input.ts";
import type { Terminal } from "./terminal.ts";

export interface PromptOptions {
  /** The node's output. The node's name is used as the prompt. */
  readonly output: SessionOutput;
  /** Executes a line. The next line of a script isn't read until this call has finished. */
  readonly feed: (line: string) => void | Promise<void>;
  /** Replaces `feed` for lines that the user types. It is responsible for echoing them. */
  readonly onTypedLine?: (line: string) => void;
  /**
   * Called when the user or the parent lab closes the input. By default, the command `quit` is
   * executed.
   */
  readonly onQuit?: () => void;
  /** Called at the end of a script. The node keeps running. */
  readonly onScriptEnd?: () => void;
  /**
   * If true, a node started in the background is suspended until it is brought to the foreground.
   * If false, such a node keeps running and doesn't read its input.
   */
  readonly needsTerminal?: boolean;
}

/**
 * Asks startup questions, then reads commands. Catches signals until it is disposed, because the
 * terminal must leave raw mode before a second signal exits the program.
 */
export class Prompt implements Disposable {
  readonly signals: Signals;
  readonly #terminal: Terminal;
  #editor: LineEditor | null = null;

  constructor(terminal: Terminal) {
    this.#terminal = terminal;
    this.signals = catchSignals({ terminal, onForcedExit: () => this.close() });
  }

  /**
   * Repeats a question until the answer is valid.
   *
   * @param parseAnswer Converts an answer, or throws a UsageError or a RangeError that explains
   * what is expected.
   * @returns Null if the input ends or a signal arrives first.
   */
  async ask<T>(question: string, parseAnswer: (answer: string) => T): Promise<T | null> {
    for (;;) {
      const answer = (await this.#terminal.ask(question, this.signals.stop))?.trim();
      if (answer === undefined) return null;
      try {
        return parseAnswer(answer);
      } catch (error) {
        if (!(error instanceof UsageError || error instanceof RangeError)) throw error;
        this.#terminal.error(error.message);
      }
    }
  }

  /** Starts reading commands. */
  async open(options: PromptOptions): Promise<void> {
    if (!options.needsTerminal && this.#terminal.isStdinTerminal && await isInBackground()) return;
    if (this.#terminal.interactive) this.#editor = await this.#openEditor(options);
    else void this.#readScript(options);
  }

  /** Removes the input line from the terminal. */
  close(): void {
    this.#editor?.close();
  }

  [Symbol.dispose](): void {
    this.close();
    this.signals[Symbol.dispose]();
  }

  async #openEditor(options: PromptOptions): Promise<LineEditor> {
    const { output, feed, onTypedLine, onQuit = () => feed("quit") } = options;
    const { default: process } = await import("node:process");
    const terminal = this.#terminal;
    const prompt = `${output.self}> `;
    return new LineEditor(terminal, {
      input: process.stdin,
      prompt,
      paint: () => output.paint(prompt, output.self),
      onLine: (line) => {
        if (onTypedLine !== undefined) return onTypedLine(line);
        // The editor has erased the line, so echo it above the command's reply.
        const echo = terminal.dim(`${prompt}${escapeControls(line)}`);
        if (line.trim() !== "") terminal.print(echo, { isVerbatim: true });
        void feed(line);
      },
      onInterrupt: () => this.signals.interrupt(),
      onEnd: () => void onQuit(),
    });
  }

  /**
   * Executes the lines of stdin. At the end of the input, the node quits only if stdin is a
   * terminal or a lab started the node.
   */
  async #readScript(options: PromptOptions): Promise<void> {
    const { output, feed, onQuit = () => feed("quit"), onScriptEnd } = options;
    const { stop } = this.signals;
    for (;;) {
      const line = await this.#terminal.nextLine(stop).catch(() => null);
      if (line === null) break;
      // The decoder has replaced invalid bytes, so the line would be sent with other text.
      if (line.includes("\uFFFD")) output.reject("stdin", "a line isn't valid UTF-8; not executed");
      else await feed(line);
    }
    if (stop.aborted) return;
    if (this.#terminal.isStdinTerminal || Deno.env.has(LAB_VARIABLE)) await onQuit();
    else onScriptEnd?.();
  }
}
