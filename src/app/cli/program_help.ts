/**
 * The program's help pages. This module doesn't load the option parser, so that they print quickly.
 */

import type { CommandTable, Purpose } from "../../cli/command.ts";
import { EXIT_CODES } from "../../cli/exit_codes.ts";
import {
  formatCommandList,
  formatUsage,
  heading,
  type HelpLayout,
  joinBlocks,
} from "../../cli/help_page.ts";
import { TOPICS } from "./topics.ts";

/** The headings of the command lists, in the order in which they are printed. */
const PURPOSE_TITLES: Readonly<Record<Purpose, string>> = {
  assignments: "The classic assignments",
  experiments: "Run experiments and check programs",
  simulations: "Simulate",
  operations: "Build on a group and operate it",
  reference: "Get help",
};

/** What `mpcomm --help` lists beside the assignments. One more wouldn't fit a screen of 24 rows. */
const MAIN_COMMANDS = ["lab", "playground", "deploy", "test", "simulate", "member", "secret"];

/** Returns the page of `mpcomm --help`: the main commands, without their subcommands. */
export function formatProgramHelp(table: CommandTable, layout: HelpLayout): string {
  const restTitle = `All ${Object.keys(table).length} commands, and the topics of mpcomm help`;
  return joinBlocks([
    formatIntroduction(layout),
    formatPurpose("assignments", table, layout),
    formatCommandList("Experiment, test and build", MAIN_COMMANDS, table, layout),
  ]) + `\n${heading(restTitle, layout)} mpcomm --help-all`;
}

/** Returns the page of `mpcomm --help-all`: all commands, topics, common options and exit codes. */
export function formatFullProgramHelp(table: CommandTable, layout: HelpLayout): string {
  const purposes = Object.keys(PURPOSE_TITLES) as Purpose[];
  return joinBlocks([
    formatIntroduction(layout),
    ...purposes.map((purpose) => formatPurpose(purpose, table, layout)),
    formatList("Topics", Object.entries(TOPICS).map(([name, { brief }]) => [name, brief]), layout),
    formatList("Options of every command", [
      ["--json", "Print one JSON object per line on stdout"],
      ["--quiet", "Print only results and errors"],
      ["--no-color", "Print without colours"],
      ["-h, --help", "Print examples and the most used options"],
      ["--help-all", "Print the full reference, with all options"],
    ], layout),
    formatList("Exit codes", EXIT_CODES, layout),
  ]);
}

function formatIntroduction(layout: HelpLayout): string {
  return "Run, compare and check group-communication protocols.\n" +
    "Start with: mpcomm lab (an experiment), or mpcomm playground (lessons)\n" +
    formatUsage(["COMMAND [OPTIONS | --help] | --version"], layout);
}

function formatPurpose(purpose: Purpose, table: CommandTable, layout: HelpLayout): string {
  const names = Object.keys(table).filter((name) => table[name]?.purpose === purpose);
  return names.length === 0 ? "" : formatCommandList(PURPOSE_TITLES[purpose], names, table, layout);
}

function formatList(
  title: string,
  items: readonly (readonly [term: string, meaning: string])[],
  layout: HelpLayout,
): string {
  const termWidth = Math.max(...items.map(([term]) => term.length));
  return [
    heading(title, layout),
    ...items.map(([term, meaning]) => `  ${term.padEnd(termWidth)}  ${meaning}`),
  ].join("\n");
}
