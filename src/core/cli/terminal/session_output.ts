/**
 * The output of a session of any protocol: an answer to each command, and notices.
 *
 * @module
 */

import { LineBuffer } from "../../host/line_buffer.ts";
import { NameColors } from "./name_colors.ts";
import { printable } from "../quote.ts";
import type { Terminal } from "./terminal.ts";
import { wrapWords } from "./text_layout.ts";

/** Prints for one node. Each protocol extends it with its own events. */
export class SessionOutput {
  /** The node's own name. */
  readonly self: string;
  protected readonly terminal: Terminal;
  /** Whether a person types and reads here. */
  protected readonly interactive: boolean;
  protected readonly colors = new NameColors();
  /** Buffers frequent lines, which are too many for a write each. Any event flushes them first. */
  protected readonly lines = new LineBuffer();
  #refused = 0;

  constructor(terminal: Terminal, self: string) {
    this.terminal = terminal;
    this.self = self;
    this.interactive = terminal.interactive;
  }

  /** How many commands were refused. */
  get refused(): number {
    return this.#refused;
  }

  /** Answers a command that succeeded; an empty story prints nothing for people. */
  ok(command: string, story: string, facts: Readonly<Record<string, unknown>> = {}): void {
    this.event({ event: "ok", command, ...facts });
    if (story === "") return;
    this.terminal.say(`${this.terminal.green("ok:")} ${this.wrapped(story, "ok: ".length)}`);
  }

  /** Answers a command that was refused. */
  refuse(command: string, reason: string): void {
    this.#refused++;
    this.event({ event: "error", command, reason });
    this.terminal.error(`${printable(command)}: ${reason}`);
  }

  /** Answers `help`. */
  help(commands: { readonly help: readonly string[] }): void {
    this.ok("help", "");
    for (const line of commands.help) this.terminal.result(line);
  }

  /** The text in the color of the name, if there are colors. */
  paint(text: string, name: string): string {
    return this.terminal.colors ? this.colors.paint(text, name) : text;
  }

  /** Prints an event for programs. */
  protected event(object: Readonly<Record<string, unknown>>): void {
    this.flush();
    this.terminal.event(object);
  }

  /** Prints a notice for people, about something that they didn't ask for. */
  protected notice(text: string): void {
    if (this.interactive) this.terminal.say(this.wrapped(text));
    else this.terminal.notice(text);
  }

  /** Formats a line of chat that begins `indent` columns from the left. */
  protected spoken(name: string, text: string, indent = 0): string {
    const head = `${printable(name)}:`;
    const line = this.wrapped(`${head} ${printable(text)}`, indent);
    return this.interactive ? this.paint(head, name) + line.slice(head.length) : line;
  }

  /** Wraps a text, for people at a terminal. */
  protected wrapped(text: string, indent = 0): string {
    return this.interactive ? wrapWords(text, indent, this.terminal.width) : text;
  }

  /** Prints the buffered lines. */
  protected flush(): void {
    if (!this.lines.isEmpty) this.terminal.write(this.lines.lend());
  }
}
