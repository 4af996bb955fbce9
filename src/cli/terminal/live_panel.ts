/** A panel at the bottom of a terminal that is redrawn in place, such as a live table. */

import { type Footer, Terminal } from "./terminal.ts";

/** Used if the terminal doesn't report its height. */
const DEFAULT_HEIGHT = 24;

/** Wrapping is disabled while the panel is drawn, so that each line takes exactly one row. */
const DISABLE_WRAP = "\x1b[?7l";
const ENABLE_WRAP = "\x1b[?7h";

export class LivePanel implements Footer {
  readonly #terminal: Terminal;
  #text = "";
  /** The number of rows drawn above the cursor. */
  #drawnRowCount = 0;

  /** Whether stdout is human-readable and goes to a terminal that can move its cursor. */
  static isSupported(terminal: Terminal): boolean {
    return terminal.isStdoutTerminal && !terminal.json && Deno.env.get("TERM") !== "dumb";
  }

  constructor(terminal: Terminal) {
    this.#terminal = terminal;
    terminal.setFooter(this);
  }

  /** Replaces the text, truncating it to the height of the screen. */
  show(text: string): void {
    this.#text = text.trimEnd();
    this.#terminal.refreshFooter();
  }

  /** Closes the panel and prints its last text in full as ordinary output. */
  close(): void {
    this.#terminal.setFooter(null);
    if (this.#text !== "") this.#terminal.result(this.#text);
  }

  erase(): string {
    const rows = this.#drawnRowCount;
    this.#drawnRowCount = 0;
    return rows === 0 ? "" : `\r\x1b[${rows}A\x1b[J`;
  }

  draw(): string {
    if (this.#text === "") return "";
    const lines = this.#text.split("\n");
    // Truncate to the screen height, because rows that scroll off the screen can't be erased.
    const maxRows = Math.max(2, terminalHeight() - 1);
    if (lines.length > maxRows) {
      lines.splice(maxRows - 1, Infinity, `and ${lines.length - maxRows + 1} more lines`);
    }
    this.#drawnRowCount = lines.length;
    return `${DISABLE_WRAP}${lines.join("\n")}${ENABLE_WRAP}\n`;
  }
}

/** Returns the text that `print` would write to a terminal with the given colors and width. */
export function captureOutput(
  print: (terminal: Terminal) => void,
  { colors, width }: Terminal,
): string {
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

function terminalHeight(): number {
  try {
    return Deno.consoleSize().rows || DEFAULT_HEIGHT;
  } catch {
    return DEFAULT_HEIGHT;
  }
}
