/** Building blocks of the help pages. */

import type { CommandTable, Examples } from "./command.ts";
import type { Terminal } from "./terminal/terminal.ts";

export interface HelpLayout {
  /** The available width in columns. */
  readonly width: number;
  /** Whether to use ANSI styles. */
  readonly colors: boolean;
}

const MIN_WIDTH = 60;
const MAX_WIDTH = 100;

/** Returns the width of a page. It is capped, because long lines are hard to read. */
export function pageWidth({ width }: HelpLayout): number {
  return Math.max(MIN_WIDTH, Math.min(width, MAX_WIDTH));
}

export function heading(title: string, { colors }: HelpLayout): string {
  return colors ? `\x1b[1m${title}:\x1b[22m` : `${title}:`;
}

/** Formats the usage lines, adding the program's name to each. */
export function formatUsage(usage: readonly string[], layout: HelpLayout): string {
  const lines = usage.map((line, index) => `${index === 0 ? "" : "       "}mpcomm ${line}`);
  return `${heading("Usage", layout)} ${lines.join("\n")}`;
}

/** Formats a list of commands with their summaries. */
export function formatCommandList(
  title: string,
  names: readonly string[],
  table: CommandTable,
  layout: HelpLayout,
): string {
  const nameWidth = Math.max(...names.map((name) => name.length));
  return [
    heading(title, layout),
    ...names.map((name) => `  ${name.padEnd(nameWidth)}  ${table[name]?.brief}`),
  ].join("\n");
}

/** Formats each example below its description. */
export function exampleLines(examples: Examples, { colors }: HelpLayout): string[] {
  return Object.entries(examples).flatMap(([args, description]) => [
    colors ? `  \x1b[2m# ${description}\x1b[22m` : `  # ${description}`,
    `  mpcomm ${args}`,
  ]);
}

/** Formats the "See also" section. Returns "" for an empty list. */
export function formatSeeAlso(commandLines: readonly string[], layout: HelpLayout): string {
  const title = "See also";
  const indent = title.length + 2;
  const rows: string[] = [];
  for (const line of commandLines) {
    const row = rows.at(-1);
    const extendedRow = `${row}, ${line}`;
    if (row !== undefined && indent + extendedRow.length < pageWidth(layout)) {
      rows.splice(-1, 1, extendedRow);
    } else rows.push(line);
  }
  if (rows.length === 0) return "";
  return `${heading(title, layout)} ${rows.join(`,\n${" ".repeat(indent)}`)}`;
}

/** Joins blocks with blank lines between them, and removes trailing spaces. */
export function joinBlocks(blocks: readonly string[]): string {
  return blocks
    .map((block) => block.replace(/^\n+|\n+$/g, ""))
    .filter((block) => block !== "")
    .join("\n\n")
    .replace(/ +$/gm, "");
}

/** A fixed layout, because JSON output must not depend on the terminal. */
const JSON_LAYOUT: HelpLayout = { width: 80, colors: false };

/** Prints a page on stdout, even with `--quiet`, since the user asked for it. */
export function printHelp(terminal: Terminal, formatPage: (layout: HelpLayout) => string): void {
  if (terminal.json) terminal.event({ event: "help", page: `${formatPage(JSON_LAYOUT)}\n` });
  else terminal.write(`${formatPage({ width: terminal.width, colors: terminal.colors })}\n`);
}
