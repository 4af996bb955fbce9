/** The output of an interactive session: a reply to each command, and notices. */

import { LineBuffer } from "../../os/line_buffer.ts";
import { escapeControls } from "../quote.ts";
import { NameColors } from "./name_colors.ts";
import type { Terminal } from "./terminal.ts";
import { wrapSentences, wrapWords } from "./text_layout.ts";

/** Prints for one node. Each protocol subclasses it with its own events. */
export class SessionOutput {
  /** The node's own name. */
  readonly self: string;
  protected readonly terminal: Terminal;
  /** Whether a user is typing and reading at a terminal. */
  protected readonly interactive: boolean;
  protected readonly colors = new NameColors();
  /**
   * Buffers frequent lines, to avoid one write per line. The buffer is flushed before each event.
   */
  protected readonly lines = new LineBuffer();
  #rejectedCount = 0;

  constructor(terminal: Terminal, self: string) {
    this.terminal = terminal;
    this.self = self;
    this.interactive = terminal.interactive;
  }

  /** The number of rejected commands. */
  get rejectedCount(): number {
    return this.#rejectedCount;
  }

  /** Whether the output is for a person, which it isn't with `--json` or `--quiet`. */
  get showsText(): boolean {
    return !this.terminal.json && !this.terminal.quiet;
  }

  /** Reports a successful command. With an empty summary, only the JSON event is printed. */
  ok(command: string, summary: string, fields: Readonly<Record<string, unknown>> = {}): void {
    this.event({ event: "ok", command, ...fields });
    if (summary === "") return;
    this.terminal.print(`${this.terminal.green("ok:")} ${this.wrap(summary, "ok: ".length)}`);
  }

  /** Reports a rejected command. */
  reject(command: string, reason: string): void {
    this.#rejectedCount++;
    this.event({ event: "error", command, reason });
    this.terminal.error(`${escapeControls(command)}: ${reason}`);
  }

  /** Prints the reply to `help`. */
  help(commands: { readonly help: readonly string[] }): void {
    this.ok("help", "");
    for (const line of commands.help) this.terminal.result(line);
  }

  /** Returns the text in the name's color, if colors are enabled. */
  paint(text: string, name: string): string {
    return this.terminal.colors ? this.colors.paint(text, name) : text;
  }

  /** Prints a JSON event. */
  protected event(object: Readonly<Record<string, unknown>>): void {
    this.flush();
    this.terminal.event(object);
  }

  /** Prints an unsolicited, human-readable notice. */
  protected notice(text: string): void {
    if (this.interactive) this.terminal.print(text);
    else this.terminal.notice(text);
  }

  /** Formats a chat line that starts at column `indent`. */
  protected formatChatLine(name: string, text: string, indent = 0): string {
    const nameLabel = `${escapeControls(name)}:`;
    const line = `${nameLabel} ${escapeControls(text)}`;
    if (!this.interactive) return line;
    const rows = wrapWords(line, indent, this.terminal.width);
    return this.paint(nameLabel, name) + rows.slice(nameLabel.length);
  }

  /** Wraps text if the session is interactive. */
  protected wrap(text: string, indent = 0): string {
    return this.interactive ? wrapSentences(text, indent, this.terminal.width) : text;
  }

  /** Prints the buffered lines. */
  protected flush(): void {
    if (!this.lines.isEmpty) this.terminal.write(this.lines.borrow());
  }
}
