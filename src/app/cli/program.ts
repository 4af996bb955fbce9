/**
 * From the program's arguments to its exit code: finds the command, prints help, version and
 * errors, and runs.
 *
 * @module
 */

import type { CommandEntry, CommandTable } from "../../core/cli/command.ts";
import { EXIT_FAILURE, EXIT_SUCCESS, EXIT_USAGE, UsageError } from "../../core/cli/exit_codes.ts";
import { printHelp } from "../../core/cli/help_page.ts";
import { quote } from "../../core/cli/quote.ts";
import { catchSignals } from "../../core/cli/signals.ts";
import { TITLE_VARIABLE } from "../../core/cli/terminal/standard_input.ts";
import type { Streams } from "../../core/cli/terminal/streams.ts";
import {
  type LogFormat,
  Terminal,
  type TerminalOptions,
} from "../../core/cli/terminal/terminal.ts";
import { versionLine } from "../../core/cli/version.ts";
import { changedArgument } from "../../core/host/process_bytes.ts";
import { exitWith } from "./start_up.ts";

const HELP = ["-h", "--help"];
const OUTPUT_OPTIONS = ["--json", "--quiet", "--no-color"];

/** How long a command that was stopped, or has failed, waits for a reader that takes nothing, in
 * milliseconds. */
const PATIENCE_MS = 2000;

/** Nearly all output is read within this time, in milliseconds. */
const MOMENT_MS = 50;

/** Runs the program and exits with its exit code, even if an error is thrown where nobody awaits
 * it. */
export async function runToExit(table: CommandTable, args: readonly string[]): Promise<never> {
  let hasFailed = false;
  const fail = async (error: unknown) => {
    if (hasFailed) return;
    hasFailed = true;
    const look = { command: "mpcomm", logFormat: logFormatOf(args) };
    try {
      Deno.exit(await letRead(reportError(error, look), PATIENCE_MS));
    } catch {
      // Reporting failed too. Thrown from here, that error would be ignored as a second one.
      exitWith(EXIT_FAILURE, error instanceof Error ? error.message : String(error));
    }
  };
  globalThis.addEventListener("unhandledrejection", (event) => {
    event.preventDefault();
    void fail(event.reason);
  });
  globalThis.addEventListener("error", (event) => {
    event.preventDefault();
    void fail(event.error);
  });
  // A changed argument would name another file, or reach a command with other bytes.
  const changed = changedArgument();
  if (changed !== undefined) await fail(new UsageError(`${quote(changed)} isn't valid UTF-8`));
  const code = await runProgram(table, args);
  // Deno caches compiled code for the next start in the first turn of the event loop. Without one,
  // `--help` would compile the whole program at each start, which doubles the time.
  await new Promise((resolve) => setTimeout(resolve, 0));
  Deno.exit(code);
}

/**
 * Runs the program with the given commands, on `streams` in place of the process's own if given.
 *
 * @returns The exit code, 0 to 3, or 128 + n if the command was stopped by signal n. Everything
 *   has been written by then, so the caller may exit at once.
 */
export async function runProgram(
  table: CommandTable,
  words: readonly string[],
  streams?: Streams,
): Promise<number> {
  const named = findCommand(table, words);
  const title = Deno.env.get(TITLE_VARIABLE) ??
    (named === undefined ? "mpcomm" : `mpcomm ${named.name}`);
  const color = !Deno.noColor && !ownWords(words).includes("--no-color");
  const logFormat = logFormatOf(words);
  const look: TerminalOptions = { command: title, color, logFormat, ...streams && { streams } };
  try {
    const args = await asOption(table, words);
    const found = findCommand(table, args);
    const code = found === undefined
      ? await runWithoutCommand(table, args, look)
      : await runCommand(table, found, look);
    return await letRead(code, code > 128 ? PATIENCE_MS : Infinity, streams);
  } catch (error) {
    return await letRead(reportError(error, look), PATIENCE_MS, streams);
  }
}

/** Waits until everything printed has been read, or nothing is read for `patienceMs`, or a signal
 * comes; returns the exit code. */
async function letRead(code: number, patienceMs: number, streams?: Streams): Promise<number> {
  const terminal = new Terminal({ command: "mpcomm", ...streams && { streams } });
  if (await terminal.written(MOMENT_MS)) return terminal.exitCode(code);
  using signals = catchSignals();
  await Promise.race([terminal.written(patienceMs), signals.untilStopped()]);
  return signals.exitCode(terminal.exitCode(code));
}

/**
 * Prints an error on one line, and its stack too if MPCOMM_DEBUG is 1 in the environment.
 *
 * @returns The exit code: 2 for a {@linkcode UsageError}, 1 for any other.
 */
function reportError(error: unknown, look: TerminalOptions): number {
  // In JSON mode, text for people goes to stderr, where the stack belongs.
  const terminal = new Terminal({ ...look, json: true, color: !Deno.noColor });
  terminal.error(error instanceof Error ? error.message || error.name : String(error));
  if (debugging() && error instanceof Error) terminal.say(error.stack ?? "");
  return error instanceof UsageError ? EXIT_USAGE : EXIT_FAILURE;
}

/** `help COMMAND` is `COMMAND --help`; any other `help` is a command of its own. */
async function asOption(
  table: CommandTable,
  words: readonly string[],
): Promise<readonly string[]> {
  const [first, ...others] = words;
  const help = Object.hasOwn(table, "help") && first === "help" ? table["help"] : undefined;
  const found = help && findCommand(table, others);
  if (help === undefined || found === undefined) return words;
  // With a command as the topic, only output options may follow.
  const { parseOptions } = await import("../../core/cli/parse_options.ts");
  const { command } = await help.load();
  parseOptions(command, [found.name, ...found.args], subcommandsOf(table, found.name));
  return [...others, "--help"];
}

interface FoundCommand {
  readonly name: string;
  readonly entry: CommandEntry;
  readonly args: readonly string[];
}

/** The command that the first one or two words name; the longer name wins. */
function findCommand(table: CommandTable, args: readonly string[]): FoundCommand | undefined {
  for (const words of [2, 1]) {
    const name = args.slice(0, words).join(" ");
    const entry = Object.hasOwn(table, name) ? table[name] : undefined;
    if (entry !== undefined) return { name, entry, args: args.slice(words) };
  }
  return undefined;
}

async function runCommand(
  table: CommandTable,
  { name, entry, args }: FoundCommand,
  look: TerminalOptions,
): Promise<number> {
  const { command } = await entry.load();
  if (asksForHelp(args)) {
    const { commandHelp } = await import("./command_help.ts");
    printHelp(helpTerminal(look, args), (layout) => commandHelp(name, table, command, layout));
    return EXIT_SUCCESS;
  }
  const { parseOptions } = await import("../../core/cli/parse_options.ts");
  const options = parseOptions(command, args, subcommandsOf(table, name));
  const { json, quiet, noColor } = options;
  const color = look.color === true && !noColor;
  const { takesStdout: isStdoutTaken } = command;
  const terminal = new Terminal({ ...look, json, isStdoutTaken, quiet, color });
  const { inService } = await import("../../core/cli/service.ts");
  const { withRollback } = await import("../../core/cli/rollback.ts");
  const run = () => withRollback(terminal, () => command.run(options, terminal, table));
  const code = await inService(options, terminal, run);
  terminal.progress("");
  return code;
}

async function runWithoutCommand(
  table: CommandTable,
  args: readonly string[],
  look: TerminalOptions,
): Promise<number> {
  const [word] = args;
  if (word === undefined) {
    throw new UsageError("no command: begin with 'mpcomm lab', or see 'mpcomm --help'");
  }
  if (HELP.includes(word)) {
    const { programHelp } = await import("./program_help.ts");
    printHelp(helpTerminal(look, args), (layout) => programHelp(table, layout));
    return EXIT_SUCCESS;
  }
  if (word === "--version") {
    new Terminal(look).result(versionLine());
    return EXIT_SUCCESS;
  }
  if (OUTPUT_OPTIONS.includes(word)) {
    throw new UsageError(`${word} goes after the command, as in 'mpcomm lab ${word}'`);
  }
  if (word.startsWith("-")) throw new UsageError(`unknown option ${quote(word)}`);
  const { didYouMean } = await import("../../core/cli/parse_options.ts");
  const { findTopic } = await import("./topics.ts");
  const hint = findTopic(word) !== undefined
    ? `: it is a help topic, see 'mpcomm help ${word}'`
    : didYouMean(word, Object.keys(table)) || " (see 'mpcomm --help')";
  throw new UsageError(`unknown command ${quote(word)}${hint}`);
}

/** The second words of a command's subcommands. */
function subcommandsOf(table: CommandTable, name: string): string[] {
  return Object.keys(table).filter((other) => other.startsWith(`${name} `))
    .map((other) => other.slice(name.length + 1));
}

/** Whether `--help` is anywhere before `--`. It takes precedence over everything else, valid or
 * not. */
function asksForHelp(args: readonly string[]): boolean {
  return ownWords(args).some((word) => HELP.includes(word));
}

/** The terminal for help. Other options aren't parsed, but `--json` still counts. */
function helpTerminal(look: TerminalOptions, args: readonly string[]): Terminal {
  return new Terminal({ ...look, json: ownWords(args).includes("--json") });
}

/** How errors are written, before and after the options are parsed: wrong ones are errors, too. */
function logFormatOf(args: readonly string[]): LogFormat {
  const isJson = ownWords(args).some((word, i, words) =>
    word === "--log-format=json" || word === "--log-format" && words[i + 1] === "json"
  );
  return isJson ? "json" : "text";
}

/** The program's own arguments, without those of a command that it runs. */
function ownWords(args: readonly string[]): readonly string[] {
  const end = args.indexOf("--");
  return args.slice(0, end < 0 ? args.length : end);
}

/** Checks the permission first, since reading the variable without it would prompt the user. */
function debugging(): boolean {
  const { state } = Deno.permissions.querySync({ name: "env", variable: "MPCOMM_DEBUG" });
  return state === "granted" && Deno.env.get("MPCOMM_DEBUG") === "1";
}
