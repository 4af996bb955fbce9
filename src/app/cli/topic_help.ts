/** Formats a help topic for the terminal. */

import {
  exampleLines,
  formatSeeAlso,
  heading,
  type HelpLayout,
  joinBlocks,
  pageWidth,
} from "../../cli/help_page.ts";
import { wrapWords } from "../../cli/terminal/text_layout.ts";
import type { Block, TermDefinition, Topic } from "../../cli/topics/topic.ts";

const INDENT = 2;
/** A term that is wider than this gets its own line, with its text below. */
const MAX_TERM_COLUMNS = 18;

/** Returns a topic's help page. `commands` are listed under "See also". */
export function formatTopicHelp(
  topic: Topic,
  commands: readonly string[],
  layout: HelpLayout,
): string {
  const title = wrapWords(topic.title, 0, pageWidth(layout));
  return joinBlocks([
    layout.colors ? `\x1b[1m${title}\x1b[22m` : title,
    ...groupHeadings(topic.blocks).map((blocks) =>
      blocks.map((block) => formatBlock(block, layout)).join("\n")
    ),
    formatSeeAlso(commands.map((command) => `mpcomm ${command} --help`), layout),
  ]);
}

/** Groups each heading with the block that follows it, so that no blank line separates the two. */
function groupHeadings(blocks: readonly Block[]): readonly (readonly Block[])[] {
  const groups: Block[][] = [];
  for (const block of blocks) {
    const lastGroup = groups.at(-1);
    if (lastGroup?.at(-1)?.type === "heading") lastGroup.push(block);
    else groups.push([block]);
  }
  return groups;
}

function formatBlock(block: Block, layout: HelpLayout): string {
  const width = pageWidth(layout);
  switch (block.type) {
    case "heading":
      return heading(block.text, layout);
    case "paragraph":
      return wrapWords(block.text, 0, width);
    case "items":
      return formatItems(block.items, width, layout.colors);
    case "lines":
      return block.lines.map((line) => `${" ".repeat(INDENT)}${line}`).join("\n");
    case "examples":
      return exampleLines(block.examples, layout).join("\n");
  }
}

function formatItems(items: readonly TermDefinition[], width: number, colors: boolean): string {
  const longestTermLength = Math.max(...items.map(([term]) => term.length));
  const textColumn = INDENT + Math.min(longestTermLength, MAX_TERM_COLUMNS) + 2;
  return items.map(([term, text]) => {
    const termEnd = INDENT + term.length;
    const gap = termEnd + 2 <= textColumn
      ? " ".repeat(textColumn - termEnd)
      : `\n${" ".repeat(textColumn)}`;
    const styledTerm = colors ? `\x1b[3m${term}\x1b[23m` : term;
    return " ".repeat(INDENT) + styledTerm + gap + wrapWords(text, textColumn, width);
  }).join("\n");
}
