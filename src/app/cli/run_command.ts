/** Parses a command's options, and runs it. Help and `--version` don't load this module. */

import type { Command, CommandTable } from "../../cli/command.ts";
import { parseOptions } from "../../cli/parse_options.ts";
import { withRollback } from "../../cli/rollback.ts";
import { runAsService } from "../../cli/service.ts";
import { Terminal, type TerminalOptions } from "../../cli/terminal/terminal.ts";
import { onSyncFallback } from "../../os/file_sync.ts";

/** Returns the command's exit code. */
export async function parseAndRun(
  table: CommandTable,
  command: Command,
  args: readonly string[],
  subcommands: readonly string[],
  terminalOptions: TerminalOptions,
): Promise<number> {
  const options = parseOptions(command, args, subcommands);
  const { json, quiet, noColor } = options;
  const color = terminalOptions.color === true && !noColor;
  const { takesStdout: isStdoutTaken } = command;
  const terminal = new Terminal({ ...terminalOptions, json, isStdoutTaken, quiet, color });
  onSyncFallback((reason) => terminal.warn(reason));
  const run = () => withRollback(terminal, () => command.run(options, terminal, table));
  const code = await runAsService(options, terminal, run);
  terminal.progress("");
  return code;
}
