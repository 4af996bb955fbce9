/**
 * Generates roff source, using only the portable macros of man(7).
 *
 * All text is escaped: no character is interpreted as a request, and text copied from the page
 * keeps its hyphens and quotes.
 */

import { wrapWords } from "../../cli/terminal/text_layout.ts";

/** The roff source is wrapped at this width so that it stays readable. */
const SOURCE_COLUMNS = 78;

/** Characters that formatters interpret, or replace with typographic ones. */
const ESCAPES: Readonly<Record<string, string>> = {
  "\\": "\\e",
  "-": "\\-",
  "'": "\\(aq",
  "`": "\\(ga",
  "^": "\\(ha",
  "~": "\\(ti",
  '"': "\\(dq",
};

/**
 * Escapes text within a line. Non-ASCII characters are written as Unicode escapes, which don't
 * depend on the page's encoding.
 */
export function escapeRoff(text: string): string {
  return [...text].map((character) => {
    if (character >= " " && character <= "~") return ESCAPES[character] ?? character;
    return `\\[u${character.codePointAt(0)!.toString(16).toUpperCase().padStart(4, "0")}]`;
  }).join("");
}

/**
 * Escapes a whole line of text, including a leading dot, which would otherwise start a roff
 * request.
 */
function escapeLine(text: string): string {
  const escaped = escapeRoff(text);
  return /^[.\s]|^$/.test(escaped) ? `\\&${escaped}` : escaped;
}

function wrapText(text: string): string {
  return wrapWords(text, 0, SOURCE_COLUMNS).split("\n").map((line) => escapeLine(line.trim()))
    .join("\n");
}

export function bold(text: string): string {
  return `\\fB${escapeRoff(text)}\\fR`;
}

/** Formats a command line or a part of one, with literals in bold and placeholders in italics. */
export function synopsis(text: string): string {
  const tokenPattern =
    /(?<literal>--?[a-z][a-z-]*|[a-z]+)|(?<placeholder>[A-Z][A-Z_]*)|(?<other>[^A-Za-z-]+|-)/g;
  return [...text.matchAll(tokenPattern)].map(({ groups }) => {
    if (groups?.["literal"] !== undefined) return bold(groups["literal"]);
    if (groups?.["placeholder"] !== undefined) return `\\fI${groups["placeholder"]}\\fR`;
    return escapeRoff(groups?.["other"] ?? "");
  }).join("");
}

/**
 * Joins the parts of a page. Drops a `.PP` that follows a heading, because formatters warn that it
 * is redundant.
 */
export function joinParts(parts: readonly string[]): string {
  const isHeading = (part: string | undefined) => /^\.S[HS] /.test(part ?? "");
  return parts.map((part, index) =>
    isHeading(parts[index - 1]) ? part.replace(/^\.PP\n/, "") : part
  )
    .map((part) => `${part}\n`).join("");
}

/** Returns the `.TH` header line. */
export function pageTitle(
  name: string,
  { section, date, source, manual }: {
    readonly section: number;
    /** In ISO 8601, or empty if unknown. */
    readonly date: string;
    readonly source: string;
    readonly manual: string;
  },
): string {
  return `.TH ${name} ${section} "${date}" "${escapeRoff(source)}" "${escapeRoff(manual)}"`;
}

export function section(title: string): string {
  return `.SH ${escapeRoff(title.toUpperCase())}`;
}

export function subsection(title: string): string {
  return `.SS ${escapeRoff(title)}`;
}

export function paragraph(text: string): string {
  return `.PP\n${wrapText(text)}`;
}

/** Formats a paragraph of already escaped lines, keeping the line breaks. */
export function rawParagraph(lines: readonly string[]): string {
  return `.PP\n${lines.join("\n.br\n")}`;
}

/**
 * Formats an already escaped term with its description.
 *
 * @param columns The width of the term column; the formatter's default if omitted. A longer term
 * gets its own line.
 */
export function taggedParagraph(term: string, text: string, columns?: number): string {
  return `.TP${columns === undefined ? "" : ` ${columns}`}\n${term}\n${wrapText(text)}`;
}

/** Formats an indented block whose lines aren't wrapped. */
export function verbatim(lines: readonly string[]): string {
  return [".PP", ".RS 4", ".nf", ...lines.map(escapeLine), ".fi", ".RE"].join("\n");
}
