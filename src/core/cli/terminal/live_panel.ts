/**
 * Lines at the bottom of a terminal that are replaced in place, such as a table that is kept up to date.
 *
 * @module
 */

import { type Footer, Terminal } from "./terminal.ts";

/** Rows of a terminal that doesn't tell how many it has. */
const HEIGHT_DEFAULT = 24;

/** Between these, a line that is too long is cut off, and so takes one row. */
const NO_WRAP = "\x1b[?7l";
const WRAP = "\x1b[?7h";

/** Shows one text after the other at the same place. */
export class LivePanel implements Footer {
  readonly #terminal: Terminal;
  #text = "";
  /** How many rows are on the screen, above the cursor. */
  #rows = 0;

  /** Whether stdout is for people, on a terminal that can move its cursor. */
  static fits(terminal: Terminal): boolean {
    return terminal.shown && !terminal.json && Deno.env.get("TERM") !== "dumb";
  }

  constructor(terminal: Terminal) {
    this.#terminal = terminal;
    terminal.setFooter(this);
  }

  /** Replaces the text. What doesn't fit on the screen is left out. */
  show(text: string): void {
    this.#text = text.trimEnd();
    this.#terminal.refreshFooter();
  }

  /** Ends, and leaves the whole of the last text as ordinary output. */
  leave(): void {
    this.#terminal.setFooter(null);
    if (this.#text !== "") this.#terminal.result(this.#text);
  }

  erase(): string {
    const rows = this.#rows;
    this.#rows = 0;
    return rows === 0 ? "" : `\r\x1b[${rows}A\x1b[J`;
  }

  draw(): string {
    if (this.#text === "") return "";
    const lines = this.#text.split("\n");
    // What has scrolled out of the screen couldn't be erased.
    const room = Math.max(2, height() - 1);
    if (lines.length > room) {
      lines.splice(room - 1, Infinity, `and ${lines.length - room + 1} more lines`);
    }
    this.#rows = lines.length;
    return `${NO_WRAP}${lines.join("\n")}${WRAP}\n`;
  }
}

/** What a function would print for people on a terminal like this one. */
export function printedBy(print: (page: Terminal) => void, { colors, width }: Terminal): string {
  const decoder = new TextDecoder();
  let text = "";
  const sink = {
    isTerminal: () => true,
    writeSync(bytes: Uint8Array) {
      text += decoder.decode(bytes, { stream: true });
      return bytes.length;
    },
  };
  const stdin = { isTerminal: () => false, read: () => Promise.resolve(null) };
  const streams = { stdin, stdout: sink, stderr: sink, columns: () => width };
  print(new Terminal({ command: "mpcomm", color: colors, streams }));
  return text;
}

function height(): number {
  try {
    return Deno.consoleSize().rows || HEIGHT_DEFAULT;
  } catch {
    return HEIGHT_DEFAULT;
  }
}
