/**
 * The program's help page. This module doesn't load the option parser, so that the page prints
 * quickly.
 */

import type { CommandTable } from "../../cli/command.ts";
import { EXIT_CODES } from "../../cli/exit_codes.ts";
import {
  formatCommandList,
  formatUsage,
  heading,
  type HelpLayout,
  joinBlocks,
} from "../../cli/help_page.ts";
import { TOPICS } from "./topics.ts";

/** Returns the page that lists the commands, topics, options and exit codes. */
export function formatProgramHelp(table: CommandTable, layout: HelpLayout): string {
  return joinBlocks([
    "Run, compare and check group-communication protocols. Start with: mpcomm lab",
    formatUsage(["COMMAND [OPTIONS]", "COMMAND --help", "help TOPIC"], layout),
    formatCommandList(Object.keys(table), table, layout),
    formatTopicList(layout),
    [
      heading("Options", layout),
      "  -h, --help  Print this help; after a command, that command's help",
      "  --version   Print the version",
    ].join("\n"),
    [
      heading("Exit codes", layout),
      ...EXIT_CODES.map(([code, meaning]) => `  ${code.padEnd(5)}  ${meaning}`),
    ].join("\n"),
  ]);
}

function formatTopicList(layout: HelpLayout): string {
  const names = Object.keys(TOPICS);
  const nameWidth = Math.max(...names.map((name) => name.length));
  return [
    heading("Topics", layout),
    ...names.map((name) => `  ${name.padEnd(nameWidth)}  ${TOPICS[name]?.brief}`),
  ].join("\n");
}
