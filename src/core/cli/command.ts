/**
 * What a command is: a parser, its help as data, and what it does.
 *
 * @module
 */

import type { Parser } from "@optique/core/parser";
import type { OutputOptions } from "./options.ts";
import type { Terminal } from "./terminal/terminal.ts";

/** Working command lines with short descriptions. A line is what follows `mpcomm`, without quotes:
 * words separated by single spaces. */
export type Examples = Readonly<Record<string, string>>;

/** A command. Every module named `*_command.ts` exports one as `command`. */
export interface Command<Options extends OutputOptions = OutputOptions> {
  /** What follows `mpcomm` in the help's first lines, one for each use. */
  readonly usage: readonly string[];
  /** Paragraphs: what the command does, and what users must know. */
  readonly description: readonly string[];
  /** Parsed by the tests. */
  readonly examples: Examples;
  /** Whether it writes to stdout itself, as part of its work. */
  readonly takesStdout?: boolean;
  /** What to write instead of options that people know from other programs, by their names there. */
  readonly foreignOptions?: Readonly<Record<string, string>>;
  /** Reads the options. */
  readonly parser: Parser<"sync", Options, unknown>;
  /** Rejects conflicting options; throws a UsageError that names them. `args` is what they were read
   * from. */
  check?(options: Options, args: readonly string[]): void;
  /** Does the work and returns the exit code. `table` holds all commands of the program. */
  run(options: Options, terminal: Terminal, table: CommandTable): Promise<number>;
}

/** A command's place in the program. */
export interface CommandEntry {
  /** One line for the list of all commands. */
  readonly brief: string;
  /** Loads the command: only the one being run costs time. */
  readonly load: () => Promise<{ readonly command: Command }>;
}

/** All commands by what users type: `lab`, or `manager list` for a subcommand. */
export type CommandTable = Readonly<Record<string, CommandEntry>>;
