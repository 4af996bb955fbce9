/**
 * An editable input line that stays below all other terminal output.
 *
 * `node:readline` provides editing and history. It receives keys only through `write`, so that
 * pasted text can be batched, and it has no output stream. This module draws the line, because the
 * line must make room for other output and disappear when it is entered.
 */

import { createInterface, emitKeypressEvents, type Interface, type Key } from "node:readline";
import { PassThrough } from "node:stream";
import { displayWidth } from "../../text/display_width.ts";
import type { Footer, Terminal } from "./terminal.ts";
import { type InputLayout, layOutInput } from "./text_layout.ts";

const HISTORY_LINES = 200;

/** How long SIGTSTP may take to suspend the program. */
const SUSPEND_DELAY_MS = 50;

export interface LineEditorEvents {
  /** A line was entered; it is no longer on the screen. */
  readonly onLine: (line: string) => void;
  /** Ctrl-C was pressed. */
  readonly onInterrupt: () => void;
  /** Ctrl-D on an empty line, or the end of the input, including read errors. */
  readonly onEnd: () => void;
}

/** A stream of keys. Only a terminal has a raw mode. */
export type KeySource = NodeJS.ReadableStream & { setRawMode?(isRaw: boolean): unknown };

export interface LineEditorOptions extends LineEditorEvents {
  /** `process.stdin`, or a stream in a test. */
  readonly input: KeySource;
  /** Printable text before the line. */
  readonly prompt: string;
  /** Colors a part of the prompt. */
  readonly paint: (prompt: string) => string;
}

/** The layout that was last drawn. */
interface DrawnLayout extends InputLayout {
  readonly columns: number;
}

/** Reads lines from a terminal in raw mode. While open, it is the terminal's footer. */
export class LineEditor implements Footer {
  readonly #terminal: Terminal;
  readonly #options: LineEditorOptions;
  readonly #readline: Interface;
  readonly #onKeypress = (sequence: string | undefined, key: Key) => this.#handleKey(sequence, key);
  readonly #onResize = () => this.#scheduleRefresh();
  readonly #onInputEnd = () => this.#readline.close();
  /**
   * Printable characters not yet passed to readline. Pasted text is batched, because readline
   * processes the whole line on each write.
   */
  #pendingText = "";
  #drawnLayout: DrawnLayout | null = null;
  #isRefreshScheduled = false;
  #isClosed = false;
  #isReadlineClosed = false;

  /** Puts the terminal into raw mode and shows the prompt. */
  constructor(terminal: Terminal, options: LineEditorOptions) {
    this.#terminal = terminal;
    this.#options = options;
    const { input, onInterrupt, onEnd } = options;
    this.#readline = createInterface({
      input: new PassThrough(),
      terminal: true,
      prompt: "",
      historySize: HISTORY_LINES,
      removeHistoryDuplicates: true,
    });
    this.#readline.on("line", (line) => this.#submitLine(line));
    this.#readline.on("SIGINT", onInterrupt);
    this.#readline.on("SIGTSTP", () => this.#suspend());
    this.#readline.on("close", () => {
      this.#isReadlineClosed = true;
      if (!this.#isClosed) onEnd();
    });
    terminal.runInOrder(() => this.#setRawMode(true));
    emitKeypressEvents(input);
    input.on("keypress", this.#onKeypress);
    input.resume();
    input.on("end", this.#onInputEnd);
    input.on("error", this.#onInputEnd);
    Deno.addSignalListener("SIGWINCH", this.#onResize);
    terminal.setFooter(this);
  }

  erase(): string {
    if (this.#drawnLayout === null) return "";
    const rowsUp = rowsAboveCursor(this.#drawnLayout, this.#terminal.width);
    this.#drawnLayout = null;
    return `\r${rowsUp === 0 ? "" : `\x1b[${rowsUp}A`}\x1b[J`;
  }

  draw(): string {
    const { prompt, paint } = this.#options;
    const { line, cursor } = this.#readline;
    const columns = this.#terminal.width;
    const layout = layOutInput(prompt, line, cursor, columns);
    this.#drawnLayout = { ...layout, columns };
    const { rows, cursorRow, cursorColumn } = layout;
    const [first = "", ...laterRows] = rows;
    const paintedFirstRow = first.startsWith(prompt)
      ? paint(prompt) + first.slice(prompt.length)
      : first;
    const rowsUp = rows.length - 1 - cursorRow;
    return [paintedFirstRow, ...laterRows].join("\r\n") + (rowsUp === 0 ? "" : `\x1b[${rowsUp}A`) +
      "\r" +
      (cursorColumn === 0 ? "" : `\x1b[${cursorColumn}C`);
  }

  /** Removes the line from the screen and leaves raw mode. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    Deno.removeSignalListener("SIGWINCH", this.#onResize);
    this.#terminal.setFooter(null);
    this.#readline.close();
    this.#terminal.runInOrder(() => {
      this.#setRawMode(false);
      const { input } = this.#options;
      input.removeListener("keypress", this.#onKeypress);
      input.pause();
      input.removeListener("end", this.#onInputEnd);
    });
  }

  #handleKey(sequence: string | undefined, key: Key): void {
    if (this.#isClosed) {
      // The terminal is still in raw mode, so Ctrl-C arrives as a key and not as a signal.
      if (key.ctrl && key.name === "c") Deno.kill(Deno.pid, "SIGINT");
      return;
    }
    if (isPrintable(sequence, key)) {
      // All characters of one read arrive before the next microtask runs.
      if (this.#pendingText === "") queueMicrotask(() => this.#flushPendingText());
      this.#pendingText += sequence;
    } else {
      this.#flushPendingText();
      this.#writeToReadline(sequence, key);
    }
  }

  #flushPendingText(): void {
    const text = this.#pendingText;
    this.#pendingText = "";
    if (text !== "") this.#writeToReadline(text);
  }

  /** Passes text or a key to readline. */
  #writeToReadline(text: string | undefined, key?: Key): void {
    if (this.#isClosed || this.#isReadlineClosed) return;
    this.#readline.write(text as string, key);
    this.#scheduleRefresh();
  }

  /**
   * Sets the terminal's mode. Call this through `runInOrder`, because it blocks the whole program
   * until the terminal has consumed all pending writes. If the program exits first, Deno restores
   * the mode.
   */
  #setRawMode(isRaw: boolean): void {
    try {
      this.#options.input.setRawMode?.(isRaw);
    } catch {
      // The terminal has been closed, so its mode no longer matters.
    }
  }

  #submitLine(line: string): void {
    if (this.#isClosed) return;
    // readline has cleared its input line, so redraw the footer.
    this.#terminal.refreshFooter();
    this.#options.onLine(line);
  }

  /** Coalesces redraws, so that pasted text is drawn once. */
  #scheduleRefresh(): void {
    if (this.#isRefreshScheduled) return;
    this.#isRefreshScheduled = true;
    setTimeout(() => {
      this.#isRefreshScheduled = false;
      if (!this.#isClosed) this.#terminal.refreshFooter();
    });
  }

  /**
   * Handles Ctrl-Z by returning the terminal to the shell. The timer that restores the editor fires
   * after `fg`, or almost immediately if SIGTSTP is ignored because there is no shell to resume the
   * program.
   */
  #suspend(): void {
    if (Deno.build.os === "windows") return;
    this.#terminal.setFooter(null);
    this.#terminal.runInOrder(() => {
      this.#setRawMode(false);
      Deno.kill(Deno.pid, "SIGTSTP");
      setTimeout(() => {
        if (this.#isClosed) return;
        this.#terminal.runInOrder(() => this.#setRawMode(true));
        this.#terminal.setFooter(this);
      }, SUSPEND_DELAY_MS);
    });
  }
}

function isPrintable(sequence: string | undefined, { ctrl, meta }: Key): sequence is string {
  if (sequence === undefined || ctrl || meta) return false;
  const code = sequence.codePointAt(0) ?? 0;
  return code >= 0x20 && code !== 0x7f;
}

/** Returns the cursor's row, allowing for rows that rewrapped when the terminal became narrower. */
function rowsAboveCursor(drawnLayout: DrawnLayout, columns: number): number {
  const { rows, cursorRow, cursorColumn } = drawnLayout;
  if (columns >= drawnLayout.columns) return cursorRow;
  const rowsAbove = rows.slice(0, cursorRow)
    .reduce((sum, row) => sum + Math.max(1, Math.ceil(displayWidth(row) / columns)), 0);
  return rowsAbove + Math.floor(cursorColumn / columns);
}
