/**
 * Dispatches the command line: finds the command, runs it, prints help, version and errors, and
 * returns the exit code.
 */

import type { CommandEntry, CommandTable } from "../../cli/command.ts";
import { EXIT_FAILURE, EXIT_SUCCESS, EXIT_USAGE, UsageError } from "../../cli/exit_codes.ts";
import { printHelp } from "../../cli/help_page.ts";
import { quote } from "../../cli/quote.ts";
import { catchSignals } from "../../cli/signals.ts";
import { TITLE_VARIABLE } from "../../cli/terminal/standard_input.ts";
import type { Streams } from "../../cli/terminal/streams.ts";
import { type LogFormat, Terminal, type TerminalOptions } from "../../cli/terminal/terminal.ts";
import { versionLine } from "../../cli/version.ts";
import { findInvalidArgument } from "../../os/process_bytes.ts";
import { exitWith } from "./start_up.ts";

const FULL_HELP_OPTION = "--help-all";
const HELP_OPTIONS = ["-h", "--help", FULL_HELP_OPTION];
const OUTPUT_OPTIONS = ["--json", "--quiet", "--no-color"];

/** Hints for Maelstrom's other commands, which arrive here through `alias maelstrom=mpcomm`. */
const MAELSTROM_COMMANDS: Readonly<Record<string, string>> = {
  serve: "no server is needed: add --report run.html to 'mpcomm test', and open that file",
  doc: "see 'mpcomm test --help-all', and docs/workloads.md for the messages",
  demo: "test one program at a time, as in 'mpcomm test -w echo --bin demo/ruby/echo.rb'",
};

/** How long a stopped or failed command waits for its output to be read if the reader stalls. */
const DRAIN_TIMEOUT_MS = 2000;

/**
 * How long to wait for the output to be read before installing signal handlers. This is nearly
 * always long enough.
 */
const QUICK_DRAIN_MS = 50;

/**
 * Runs the program and exits with its exit code. Also reports uncaught errors and unhandled
 * rejections.
 */
export async function runToExit(table: CommandTable, args: readonly string[]): Promise<never> {
  let hasFailed = false;
  const exitWithError = async (error: unknown) => {
    if (hasFailed) return;
    hasFailed = true;
    const terminalOptions = { command: "mpcomm", logFormat: findLogFormat(args) };
    try {
      const code = await reportError(error, args, terminalOptions);
      Deno.exit(await drainOutput(code, DRAIN_TIMEOUT_MS, terminalOptions));
    } catch {
      // Reporting the error failed too. Rethrowing would not help, because `exitWithError` ignores
      // a second error.
      exitWith(EXIT_FAILURE, error instanceof Error ? error.message : String(error));
    }
  };
  globalThis.addEventListener("unhandledrejection", (event) => {
    event.preventDefault();
    void exitWithError(event.reason);
  });
  globalThis.addEventListener("error", (event) => {
    event.preventDefault();
    void exitWithError(event.error);
  });
  // Deno replaces invalid UTF-8 in arguments. The altered argument would name a different file, or
  // be passed on to a child process.
  const invalidArgument = findInvalidArgument();
  if (invalidArgument !== undefined) {
    await exitWithError(new UsageError(`${quote(invalidArgument)} isn't valid UTF-8`));
  }
  const code = await runProgram(table, args);
  // Deno writes its code cache in the first iteration of the event loop. If the process exited
  // before that, `--help` would recompile the whole program on every start and take twice as long.
  await new Promise((resolve) => setTimeout(resolve, 0));
  Deno.exit(code);
}

/**
 * Runs the program with the given commands. `streams` replaces the standard streams.
 *
 * @returns The exit code: 0 to 3, or 128 + n if signal n stopped the command. All output has been
 * written by then, so the caller may exit immediately.
 */
export async function runProgram(
  table: CommandTable,
  argv: readonly string[],
  streams?: Streams,
): Promise<number> {
  const namedCommand = findCommand(table, argv);
  const messagePrefix = Deno.env.get(TITLE_VARIABLE) ??
    (namedCommand === undefined ? "mpcomm" : `mpcomm ${namedCommand.name}`);
  const color = !Deno.noColor && !argsBeforeSeparator(argv).includes("--no-color");
  const logFormat = findLogFormat(argv);
  const terminalOptions: TerminalOptions = {
    command: messagePrefix,
    color,
    logFormat,
    ...streams && { streams },
  };
  try {
    const args = await rewriteHelpCommand(table, argv);
    const foundCommand = findCommand(table, args);
    const code = foundCommand === undefined
      ? await runWithoutCommand(table, args, terminalOptions)
      : await runCommand(table, foundCommand, terminalOptions);
    return await drainOutput(code, code > 128 ? DRAIN_TIMEOUT_MS : Infinity, terminalOptions);
  } catch (error) {
    return await drainOutput(
      await reportError(error, argv, terminalOptions),
      DRAIN_TIMEOUT_MS,
      terminalOptions,
    );
  }
}

/**
 * Waits until all output has been read, the reader stalls for `timeoutMs`, or a signal arrives.
 * Returns the exit code.
 */
async function drainOutput(
  code: number,
  timeoutMs: number,
  terminalOptions: TerminalOptions,
): Promise<number> {
  const terminal = new Terminal(terminalOptions);
  if (await terminal.drain(QUICK_DRAIN_MS)) return terminal.exitCode(code);
  using signals = catchSignals();
  const isWritten = await Promise.race([terminal.drain(timeoutMs), signals.untilStopped()]);
  if (!isWritten) await terminal.warnIfUnwritten();
  return signals.exitCode(terminal.exitCode(code));
}

/**
 * Prints an error on one line, followed by its stack trace if MPCOMM_DEBUG is 1.
 *
 * @returns The exit code: 2 for a {@linkcode UsageError}, 1 for any other error.
 */
async function reportError(
  error: unknown,
  args: readonly string[],
  options: TerminalOptions,
): Promise<number> {
  const terminal = createTerminal({ ...options, color: !Deno.noColor }, args);
  const message = error instanceof Error ? error.message || error.name : String(error);
  const { portInUseHint } = await import("../../net/tcp_errors.ts"); // Kept out of the start-up.
  terminal.error(message + await portInUseHint(error));
  if (isDebugEnabled() && error instanceof Error) terminal.notice(error.stack ?? "");
  return error instanceof UsageError ? EXIT_USAGE : EXIT_FAILURE;
}

/** Rewrites `help COMMAND` to `COMMAND --help`, and returns other commands unchanged. */
async function rewriteHelpCommand(
  table: CommandTable,
  argv: readonly string[],
): Promise<readonly string[]> {
  const [first, ...laterArgs] = argv;
  const helpEntry = Object.hasOwn(table, "help") && first === "help" ? table["help"] : undefined;
  if (helpEntry === undefined) return argv;
  const foundCommand = findCommand(table, laterArgs);
  if (foundCommand === undefined) return ["help", ...await joinUnknownTopic(laterArgs)];
  // Reject anything but output options after `help COMMAND`.
  const { parseOptions } = await import("../../cli/parse_options.ts");
  const { command } = await helpEntry.load();
  const { argumentHint } = (await foundCommand.entry.load()).command;
  parseOptions(
    { ...command, argumentHint },
    [foundCommand.name, ...foundCommand.args],
    subcommandNames(table, foundCommand.name),
  );
  return [...laterArgs, "--help"];
}

/** Joins words such as `token ring`, so that they are reported as one unknown topic. */
async function joinUnknownTopic(args: readonly string[]): Promise<readonly string[]> {
  const { findTopic } = await import("./topics.ts");
  const words = leadingWords(args);
  if (words.length < 2 || findTopic(words[0]!) !== undefined) return args;
  return [words.join(" "), ...args.slice(words.length)];
}

interface FoundCommand {
  readonly name: string;
  readonly entry: CommandEntry;
  readonly args: readonly string[];
}

/** Finds the command named by the first one or two arguments. The longer name wins. */
function findCommand(table: CommandTable, args: readonly string[]): FoundCommand | undefined {
  for (const wordCount of [2, 1]) {
    const name = args.slice(0, wordCount).join(" ");
    const entry = Object.hasOwn(table, name) ? table[name] : undefined;
    if (entry !== undefined) return { name, entry, args: args.slice(wordCount) };
  }
  return undefined;
}

async function runCommand(
  table: CommandTable,
  { name, entry, args }: FoundCommand,
  terminalOptions: TerminalOptions,
): Promise<number> {
  const { command } = await entry.load();
  if (asksForHelp(args)) {
    const { formatCommandHelp, formatShortHelp } = await import("./command_help.ts");
    const formatPage = asksForFullHelp(args) ? formatCommandHelp : formatShortHelp;
    printHelp(
      createTerminal(terminalOptions, args),
      (layout) => formatPage(name, table, command, layout),
    );
    return EXIT_SUCCESS;
  }
  const { parseAndRun } = await import("./run_command.ts");
  try {
    return await parseAndRun(table, command, args, subcommandNames(table, name), terminalOptions);
  } catch (error) {
    if (error instanceof UsageError) {
      const { fileHint } = await import("./file_hints.ts");
      const hint = await fileHint(error, name, leadingWords(args));
      if (hint !== undefined) error.message += `; ${hint}`;
    }
    throw error;
  }
}

async function runWithoutCommand(
  table: CommandTable,
  args: readonly string[],
  terminalOptions: TerminalOptions,
): Promise<number> {
  const [arg] = args;
  if (arg === undefined) {
    throw new UsageError(
      "no command: start with 'mpcomm lab' or 'mpcomm playground', or see 'mpcomm --help'",
    );
  }
  if (HELP_OPTIONS.includes(arg)) {
    const { formatFullProgramHelp, formatProgramHelp } = await import("./program_help.ts");
    const formatPage = asksForFullHelp(args) ? formatFullProgramHelp : formatProgramHelp;
    printHelp(
      createTerminal(terminalOptions, args),
      (layout) => formatPage(table, layout),
    );
    return EXIT_SUCCESS;
  }
  if (arg === "--version") {
    new Terminal(terminalOptions).result(versionLine());
    return EXIT_SUCCESS;
  }
  if (OUTPUT_OPTIONS.includes(arg)) {
    throw new UsageError(`${arg} goes after the command, as in 'mpcomm lab ${arg}'`);
  }
  if (arg.startsWith("-")) throw new UsageError(`unknown option ${quote(arg)}`);
  if (Object.hasOwn(MAELSTROM_COMMANDS, arg)) {
    throw new UsageError(
      `${quote(arg)} is a command of Maelstrom only; ${MAELSTROM_COMMANDS[arg]}`,
    );
  }
  const { commandHint } = await import("./command_hints.ts");
  const { findTopic } = await import("./topics.ts");
  const hint = findTopic(arg) !== undefined
    ? `: it is a help topic, see 'mpcomm help ${arg}'`
    : commandHint(leadingWords(args).join(" "), table, "mpcomm") ?? " (see 'mpcomm --help')";
  throw new UsageError(`unknown command ${quote(arg)}${hint}`);
}

/** Returns the names of a command's subcommands, without the parent's name. */
function subcommandNames(table: CommandTable, name: string): string[] {
  return Object.keys(table).filter((candidate) => candidate.startsWith(`${name} `))
    .map((candidate) => candidate.slice(name.length + 1));
}

/**
 * Whether `-h`, `--help` or `--help-all` appears before `--`. Help takes precedence over all other
 * arguments, even invalid ones.
 */
function asksForHelp(args: readonly string[]): boolean {
  return argsBeforeSeparator(args).some((arg) => HELP_OPTIONS.includes(arg));
}

function asksForFullHelp(args: readonly string[]): boolean {
  return argsBeforeSeparator(args).includes(FULL_HELP_OPTION);
}

/** Creates a terminal that honours `--json` although the options aren't parsed. */
function createTerminal(terminalOptions: TerminalOptions, args: readonly string[]): Terminal {
  return new Terminal({ ...terminalOptions, json: argsBeforeSeparator(args).includes("--json") });
}

/**
 * Finds the log format without the option parser, so that usage errors are printed in that format
 * too.
 */
function findLogFormat(args: readonly string[]): LogFormat {
  const isJson = argsBeforeSeparator(args).some((arg, i, allArgs) =>
    arg === "--log-format=json" || arg === "--log-format" && allArgs[i + 1] === "json"
  );
  return isJson ? "json" : "text";
}

/** Returns the arguments before the first option. */
function leadingWords(args: readonly string[]): readonly string[] {
  const end = args.findIndex((arg) => arg.startsWith("-"));
  return end < 0 ? args : args.slice(0, end);
}

/** Returns the arguments before `--`. The arguments after it are for a child process. */
function argsBeforeSeparator(args: readonly string[]): readonly string[] {
  const end = args.indexOf("--");
  return args.slice(0, end < 0 ? args.length : end);
}

/**
 * Whether MPCOMM_DEBUG is 1. Checks the permission first, because Deno would otherwise prompt the
 * user for it.
 */
function isDebugEnabled(): boolean {
  const { state } = Deno.permissions.querySync({ name: "env", variable: "MPCOMM_DEBUG" });
  return state === "granted" && Deno.env.get("MPCOMM_DEBUG") === "1";
}
