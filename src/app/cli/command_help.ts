/**
 * Formats a command's help page. The option list comes from the command's parser; the usage,
 * description and examples come from its module.
 */

import { type DocSection, formatDocPage } from "@optique/core/doc";
import { formatMessage, text } from "@optique/core/message";
import { getDocPage } from "@optique/core/parser";
import type { Command, CommandTable } from "../../cli/command.ts";
import {
  exampleLines,
  formatCommandList,
  formatSeeAlso,
  formatUsage,
  heading,
  type HelpLayout,
  joinBlocks,
  pageWidth,
} from "../../cli/help_page.ts";
import { relatedTopics } from "./topics.ts";

/** Returns a command's help page. `table` is used to find its subcommands. */
export function formatCommandHelp(
  name: string,
  table: CommandTable,
  command: Command,
  layout: HelpLayout,
): string {
  const maxWidth = pageWidth(layout);
  const subcommands = Object.keys(table).filter((candidate) => candidate.startsWith(`${name} `));
  return joinBlocks([
    formatUsage(command.usage, layout),
    ...command.description.map((paragraph) => formatMessage([text(paragraph)], { maxWidth })),
    subcommands.length > 0 ? formatCommandList(subcommands, table, layout) : "",
    formatOptionList(command, maxWidth, layout),
    [heading("Examples", layout), ...exampleLines(command.examples, layout)].join("\n"),
    formatSeeAlso(relatedTopics(name).map((topic) => `mpcomm help ${topic}`), layout),
  ]);
}

function formatOptionList({ parser }: Command, maxWidth: number, { colors }: HelpLayout): string {
  const sections = getDocPage(parser)?.sections ?? [];
  return formatDocPage("mpcomm", { sections }, {
    colors,
    maxWidth,
    termWidth: "auto",
    showDefault: { prefix: " (default: ", suffix: ")" },
    sectionOrder: compareSections,
  });
}

/** Sorts the section of common options after the command-specific sections. */
function compareSections(a: DocSection, b: DocSection): number {
  return Number(a.title === "Output") - Number(b.title === "Output");
}
