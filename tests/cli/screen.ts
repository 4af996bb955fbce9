/** A minimal terminal emulator that shows what a user would see. */

import { displayWidth } from "../../src/text/display_width.ts";

// deno-lint-ignore no-control-regex
const TOKEN = /\x1b\[([?0-9;]*)([A-Za-z])|[\r\n]|[^\x1b\r\n]/gu;

/** Rows that grow downwards; nothing scrolls away. */
export class Screen {
  /** A cell holds a character, or nothing where a wide one lies over it. */
  readonly #rows: string[][] = [[]];
  readonly #columns: number;
  #row = 0;
  #column = 0;
  #wraps = true;

  constructor(columns = 80) {
    this.#columns = columns;
  }

  /** Prints text, ignoring colors and styles. Throws on an unknown control sequence. */
  write(text: string): void {
    let end = 0;
    for (const match of text.matchAll(TOKEN)) {
      if (match.index !== end) break;
      end += match[0].length;
      const [token, parameters, command] = match;
      if (command !== undefined) this.#control(command, Number(parameters || 1), token);
      else if (token === "\r") this.#column = 0;
      else if (token === "\n") this.#breakLine();
      else this.#put(token);
    }
    if (end !== text.length) throw new Error(`Unknown: ${JSON.stringify(text.slice(end))}`);
  }

  /** The visible text, without trailing spaces or empty rows. */
  get text(): string {
    return this.#rows.map((row) => Array.from(row, (cell) => cell ?? " ").join("").trimEnd())
      .join("\n").trimEnd();
  }

  /** Where the cursor is, both from 0. */
  get cursor(): { row: number; column: number } {
    return { row: this.#row, column: this.#column };
  }

  #control(command: string, count: number, token: string): void {
    if (command === "m") return;
    if (token.slice(2, -1) === "?7") this.#wraps = command === "h";
    else if (command === "A") this.#row = Math.max(0, this.#row - count);
    else if (command === "C") this.#column = Math.min(this.#columns - 1, this.#column + count);
    else if (command === "K") this.#rows[this.#row]!.length = this.#column;
    else if (command === "J") {
      this.#rows[this.#row]!.length = Math.min(this.#rows[this.#row]!.length, this.#column);
      this.#rows.length = this.#row + 1;
    } else throw new Error(`Unknown: ${JSON.stringify(token)}`);
  }

  /** As a terminal does for programs that write `\n` alone. */
  #breakLine(): void {
    this.#row++;
    this.#column = 0;
    this.#rows[this.#row] ??= [];
  }

  #put(character: string): void {
    const width = displayWidth(character);
    if (this.#column + width > this.#columns) {
      if (this.#wraps) this.#breakLine();
      else this.#column = this.#columns - width;
    }
    const row = this.#rows[this.#row]!;
    while (row.length < this.#column) row.push(" ");
    row[this.#column] = character;
    for (let i = 1; i < width; i++) row[this.#column + i] = "";
    this.#column += width;
  }
}
