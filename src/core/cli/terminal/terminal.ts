/**
 * A command's output and questions, by destination.
 *
 * | | people | `--json` | `--quiet` |
 * |---|---|---|---|
 * | `event` | | stdout | |
 * | `result` | stdout | stderr | as without, but nothing with `--json` |
 * | `say` | stdout | stderr | nothing |
 * | `notice` | stderr | stderr | nothing |
 * | `progress` | stderr, on a terminal only | the same | nothing |
 * | `request` | stderr, on a terminal only | the same | the same |
 * | `warn`, `error` | stderr | stderr | stderr |
 *
 * So `--quiet` leaves what the command was run for, and `--json` only JSON on stdout. With
 * `--log-format json`, each text on stderr is a record for log collectors, and there is no progress.
 *
 * @module
 */

import { styleText } from "node:util";
import { relayedStreams } from "../lab_relay.ts";
import { type ByteSource, LineReader, unlessAborted } from "./line_reader.ts";
import { oneLine, withoutLogins } from "../quote.ts";
import { Output } from "./output.ts";
import type { Millis } from "../../protocol/process.ts";
import { type MaybeTerminal, OWN_STREAMS, type Streams, WIDTH_DEFAULT } from "./streams.ts";
import type { ByteSink } from "./write_fully.ts";

/** What stderr has: text, or a JSON object for each text, on a line of its own. */
export const LOG_FORMATS = ["text", "json"] as const;

/** One of {@linkcode LOG_FORMATS}. */
export type LogFormat = (typeof LOG_FORMATS)[number];

/** Terminal settings from the command line. */
export interface TerminalOptions {
  /** Precedes errors and warnings, such as `mpcomm lab`. */
  readonly command: string;
  /** Events on stdout as JSON lines, text for people on stderr. */
  readonly json?: boolean;
  /** Whether the command itself writes to stdout: then text for people is on stderr, and there are no
   * events. */
  readonly isStdoutTaken?: boolean | undefined;
  /** Only results and errors. */
  readonly quiet?: boolean;
  /** Whether colors are wanted; they are used on terminals only. */
  readonly color?: boolean;
  /** `text` by default. */
  readonly logFormat?: LogFormat;
  /** The streams; the process's own by default. */
  readonly streams?: Streams;
}

type Style = "bold" | "dim" | "red" | "green" | "yellow";

type Level = "info" | "warn" | "error";

const ERASE_LINE = "\r\x1b[K";

/** At most this much output waits for a reader. Lines beyond that are left out, and counted. */
export const WAITING_BYTES_MAX = 16 * 2 ** 20;

/** While more than this waits, commands that can wait do, and progress isn't shown. */
const ROOMY_BYTES = 16_384;

/** How long the last words of a program that is ended by force may take, in milliseconds. */
const LAST_WORDS_MS = 100;

/** Text kept below all other terminal output, such as a line being typed. */
export interface Footer {
  /** The codes that erase it and return the cursor to its start; empty if it isn't there. */
  erase(): string;
  /** The codes that show it in its present state. */
  draw(): string;
}

/**
 * The command's output to people and programs. No method waits for a reader: what it doesn't take at
 * once waits in a queue. When that is full, further lines are left out, and their number is printed
 * in their place. {@linkcode Terminal.room} is for commands that can wait instead.
 *
 * When stdout loses its reader (`| head`, a closed terminal window), further output to it is
 * dropped, and {@linkcode Terminal.closed} tells the command to finish. The same happens when the
 * terminal behind stdin is gone.
 */
export class Terminal {
  /** Whether stdout is for JSON lines. */
  readonly json: boolean;
  /** Whether only results and errors are wanted. */
  readonly quiet: boolean;
  readonly #isStdoutTaken: boolean;
  readonly #command: string;
  readonly #color: boolean;
  readonly #logFormat: LogFormat;
  readonly #streams: Streams;
  readonly #output: Output;
  /** How many lines have been left out for lack of room, and not yet reported. */
  readonly #omitted = new Map<ByteSink, number>();
  #lines: LineReader | undefined;
  #footer: Footer | null = null;
  /** The visible progress; nothing else is on its line. */
  #progress = "";

  /** Prints as the options say. */
  constructor(options: TerminalOptions) {
    this.#command = options.command;
    this.#isStdoutTaken = options.isStdoutTaken ?? false;
    this.json = this.#isStdoutTaken || (options.json ?? false);
    this.quiet = options.quiet ?? false;
    this.#color = options.color ?? true;
    this.#logFormat = options.logFormat ?? "text";
    this.#streams = options.streams ?? relayedStreams() ?? OWN_STREAMS;
    this.#output = Output.to(this.#streams);
  }

  /** See {@linkcode Output.closed}. */
  get closed(): AbortSignal {
    return this.#output.closed;
  }

  /** See {@linkcode Output.exitCode}. */
  exitCode(code: number): number {
    return this.#output.exitCode(code);
  }

  /** See {@linkcode Output.inTurn}. */
  inTurn(action: () => void): void {
    this.#output.inTurn(action);
  }

  /** See {@linkcode Output.written}. */
  async written(patienceMs?: Millis): Promise<boolean> {
    return await this.#output.written(patienceMs);
  }

  /** Ends the program now. Its last words may take a moment, if somebody reads them. */
  async exit(code: number): Promise<never> {
    await this.written(LAST_WORDS_MS).catch(() => {});
    Deno.exit(code);
  }

  /** Resolves once there is room for more results, or when the signal aborts, if sooner. */
  async room(signal: AbortSignal): Promise<void> {
    const { stdout } = this.#streams;
    if (this.#output.waiting(stdout) <= ROOMY_BYTES) return;
    await unlessAborted(this.#output.shrunkTo(ROOMY_BYTES, stdout), signal);
  }

  /** The source of typed input, for callers that read it themselves. */
  get input(): ByteSource {
    return this.#streams.stdin;
  }

  /** Whether a person types and reads here, on a terminal that can move its cursor. */
  get interactive(): boolean {
    const { stdin, stdout } = this.#streams;
    if (this.json || this.#streams === OWN_STREAMS && Deno.env.get("TERM") === "dumb") return false;
    return stdin.isTerminal() && stdout.isTerminal();
  }

  /** Whether a person types here, regardless of the output. */
  get typed(): boolean {
    return this.#output.isTerminal(this.#streams.stdin);
  }

  /** Whether a person sees stdout. */
  get shown(): boolean {
    return this.#output.isTerminal(this.#streams.stdout);
  }

  /** Whether a person sees stderr, wherever the results go. */
  get attended(): boolean {
    return this.#output.isTerminal(this.#streams.stderr);
  }

  /** Checks whether stdin's terminal is gone; that counts as {@linkcode HANG_UP}. */
  checkInput(): void {
    if (this.typed && !this.#streams.stdin.isTerminal()) this.#output.hangUp();
  }

  /** Columns of the terminal that people read; 80 if there is none. */
  get width(): number {
    if (!this.#peopleStream.isTerminal()) return WIDTH_DEFAULT;
    return this.#streams.columns?.() || WIDTH_DEFAULT;
  }

  /** Columns that a table may have: those of the terminal, and any number in a file. */
  get tableWidth(): number {
    return this.#peopleStream.isTerminal() ? this.width : Infinity;
  }

  /** Prints an object as one line of JSON, in `--json` mode only. */
  event(object: Readonly<Record<string, unknown>>): void {
    if (!this.json || this.#isStdoutTaken) return;
    this.#print(this.#streams.stdout, `${JSON.stringify(object)}\n`);
  }

  /** Prints text for people, and a line break; silent with `--quiet`. */
  say(text: string): void {
    if (!this.quiet) this.#tell(this.#peopleStream, text);
  }

  /** Prints what the user must do for the command to continue, and a line break; only on a
   * terminal, but even with `--quiet`. */
  request(text: string): void {
    if (this.attended) this.#tell(this.#streams.stderr, text);
  }

  /** Prints text for people that is no part of the results, and a line break; silent with
   * `--quiet`. */
  notice(text: string): void {
    if (!this.quiet) this.#tell(this.#streams.stderr, text);
  }

  /** Prints what the command was run for, such as a table, and a line break. With `--json` the
   * events are the result and this is text for people. */
  result(text: string): void {
    if (!(this.json && this.quiet)) this.#tell(this.#peopleStream, text);
  }

  /** Prints to stdout unchanged, for byte-exact output. */
  write(text: string | Uint8Array): void {
    this.#print(this.#streams.stdout, text);
  }

  /** Prints another process's output unchanged, and waits while there is no room for more. */
  async relay(to: "stdout" | "stderr", bytes: Uint8Array): Promise<void> {
    const stream = this.#streams[to];
    this.#clearProgress();
    this.#output.write(stream, bytes);
    await this.#output.shrunkTo(ROOMY_BYTES, stream);
  }

  /** Prints a warning on one line. */
  warn(text: string): void {
    this.#complain("warn", text);
  }

  /** Prints an error on one line. */
  error(text: string): void {
    this.#complain("error", text);
  }

  /** Shows progress on a line that the next call or any other output replaces; an empty text
   * removes it. Only on a terminal. */
  progress(text: string): void {
    const { stderr } = this.#streams;
    if (this.quiet || !stderr.isTerminal() || this.#isLog(stderr)) return;
    if (text === this.#progress) return;
    this.#clearProgress();
    if (text === "" || this.#output.waiting(stderr) > ROOMY_BYTES) return;
    const room = this.width - 1;
    const line = [...oneLine(text)];
    const cut = line.length <= room ? line.join("") : `${line.slice(0, room - 1).join("")}…`;
    this.#print(stderr, cut);
    this.#progress = text;
  }

  /**
   * Asks and waits for a line on stdin, which may be a pipe or a file; then the answer is shown
   * after the question. With `--quiet` only people at a terminal see the question.
   *
   * @returns Null at the end of stdin, or when the signal stops the wait.
   */
  async ask(question: string, signal?: AbortSignal): Promise<string | null> {
    const { stdin } = this.#streams;
    const typed = stdin.isTerminal();
    const shown = typed || !this.quiet;
    if (this.#isLog(this.#peopleStream)) {
      if (shown) this.#tell(this.#peopleStream, question);
      return await this.nextLine(signal);
    }
    if (shown) this.#print(this.#peopleStream, `${question} `);
    const answer = await this.nextLine(signal);
    // People typed the line break themselves; a script's answer and the end aren't visible.
    if (shown && (!typed || answer === null)) this.#print(this.#peopleStream, `${answer ?? ""}\n`);
    return answer;
  }

  /**
   * Waits for a line on stdin without a question.
   *
   * @returns Null at the end of stdin, or when the signal stops the wait.
   */
  async nextLine(signal?: AbortSignal): Promise<string | null> {
    this.#lines ??= new LineReader(this.#streams.stdin);
    try {
      const line = await this.#lines.next(signal);
      if (line === null && !signal?.aborted) this.checkInput();
      if (line?.includes("\uFFFD")) {
        this.warn("a line of stdin has characters that aren't valid UTF-8");
      }
      return line;
    } catch (error) {
      if (!this.#output.isHangUp(this.#streams.stdin, error)) throw error;
      this.#output.hangUp();
      return null;
    }
  }

  /** Keeps a footer below all further output; null for none. Erases the current one first. */
  setFooter(footer: Footer | null): void {
    const erased = this.#footer?.erase() ?? "";
    this.#footer = footer;
    this.#output.write(this.#streams.stdout, erased + (footer?.draw() ?? ""));
  }

  /** Updates the footer. */
  refreshFooter(): void {
    this.#print(this.#streams.stdout, "");
  }

  /** These style text for people, if there are colors. */
  readonly bold = (text: string): string => this.#style(this.#peopleStream, "bold", text);
  readonly dim = (text: string): string => this.#style(this.#peopleStream, "dim", text);
  readonly red = (text: string): string => this.#style(this.#peopleStream, "red", text);
  readonly green = (text: string): string => this.#style(this.#peopleStream, "green", text);

  /** Whether text for people has colors. */
  get colors(): boolean {
    return this.#isColored(this.#peopleStream);
  }

  get #peopleStream(): ByteSink & MaybeTerminal {
    return this.json ? this.#streams.stderr : this.#streams.stdout;
  }

  #complain(level: "warn" | "error", text: string): void {
    const { stderr } = this.#streams;
    const line = withoutLogins(oneLine(text));
    if (this.#isLog(stderr)) return this.#tell(stderr, line, level);
    const name = this.#style(stderr, level === "warn" ? "yellow" : "red", `${this.#command}:`);
    this.#tell(stderr, `${name} ${level === "warn" ? "warning: " : ""}${line}`);
  }

  /** Prints a text and a line break, or a record of it. */
  #tell(stream: ByteSink & MaybeTerminal, text: string, level: Level = "info"): void {
    this.#print(stream, `${this.#isLog(stream) ? this.#record(level, text) : text}\n`);
  }

  /** Whether this stream is for log collectors. */
  #isLog(stream: MaybeTerminal): boolean {
    return this.#logFormat === "json" && stream === this.#streams.stderr;
  }

  #record(level: Level, message: string): string {
    const time = new Date().toISOString();
    return JSON.stringify({ time, level, command: this.#command, message });
  }

  #isColored(stream: MaybeTerminal): boolean {
    return this.#color && stream.isTerminal() && !this.#isLog(stream);
  }

  #style(stream: MaybeTerminal, style: Style, text: string): string {
    return this.#isColored(stream) ? styleText(style, text, { validateStream: false }) : text;
  }

  #clearProgress(): void {
    if (this.#progress === "") return;
    this.#progress = "";
    this.#print(this.#streams.stderr, ERASE_LINE);
  }

  #print(stream: ByteSink & MaybeTerminal, text: string | Uint8Array): void {
    this.#clearProgress();
    if (!this.#admits(stream, text)) return;
    const footer = this.#footer !== null && stream.isTerminal() ? this.#footer : null;
    if (footer !== null) {
      const shown = typeof text === "string" ? text : new TextDecoder().decode(text);
      text = footer.erase() + shown + footer.draw();
    }
    this.#output.write(stream, text);
  }

  /** Whether there is room for this text. If not, its lines count as left out. */
  #admits(stream: ByteSink & MaybeTerminal, text: string | Uint8Array): boolean {
    const omitted = this.#omitted.get(stream);
    if (omitted === undefined && this.#output.waiting(stream) <= WAITING_BYTES_MAX) return true;
    this.#omitted.set(stream, (omitted ?? 0) + countLines(text));
    if (omitted === undefined) void this.#resume(stream);
    return false;
  }

  /** Says how many lines were left out, as soon as half of what waits has been read. */
  async #resume(stream: ByteSink & MaybeTerminal): Promise<void> {
    await this.#output.shrunkTo(WAITING_BYTES_MAX / 2, stream);
    const lines = this.#omitted.get(stream)!;
    this.#omitted.delete(stream);
    if (lines === 0) return this.#print(stream, "");
    const story = `[${lines} ${lines === 1 ? "line" : "lines"} left out: nobody was reading]`;
    const isData = this.json && stream === this.#streams.stdout;
    if (isData) this.#print(stream, `${JSON.stringify({ event: "omitted", lines })}\n`);
    else this.#tell(stream, story, "warn");
  }
}

function countLines(text: string | Uint8Array): number {
  let lines = 0;
  const end = typeof text === "string" ? "\n" : 10;
  for (let at = -1; (at = text.indexOf(end as never, at + 1)) >= 0;) lines++;
  return lines;
}
