/**
 * Ordinary changes of form: what editors, spreadsheets and formatters do to a file without changing
 * what it says.
 */

import type { Random } from "../../src/base/random.ts";

/** How a sample is written. A table has commas between its cells, and no quotes. */
export type Syntax = "lines" | "table" | "json" | "json lines";

/** A change of a text whose lines end in LF. */
interface Change {
  readonly name: string;
  /** All by default. */
  readonly syntaxes?: readonly Syntax[];
  readonly apply: (text: string, random: Random) => string;
}

/** A file in another form, and the names of the changes. */
export interface Variant {
  readonly bytes: Uint8Array;
  readonly changes: readonly string[];
}

export function pick<T>(items: readonly T[], random: Random): T {
  return items[random.below(items.length)]!;
}

function eachLine(text: string, change: (line: string) => string): string {
  return text.replace(/^.+$/gm, change);
}

function eachCell(text: string, change: (cell: string) => string): string {
  return text.replace(/[^,\n]+/g, change);
}

/** Changes the last line, or all. */
function someLines(text: string, random: Random, change: (line: string) => string): string {
  return random.chance(0.5) ? eachLine(text, change) : text.replace(/.+(?=\n*$)/, change);
}

function pretty(json: string): string {
  return JSON.stringify(JSON.parse(json), null, 2);
}

/** A variant has at most one change of each stage, in this order. */
const STAGES: readonly (readonly Change[])[] = [
  [
    { name: "quoted cells", syntaxes: ["table"], apply: (text) => eachCell(text, (c) => `"${c}"`) },
    { name: "padded cells", syntaxes: ["table"], apply: (text) => eachCell(text, (c) => `${c} `) },
    { name: "pretty-printed", syntaxes: ["json"], apply: (text) => `${pretty(text)}\n` },
    { name: "pretty-printed", syntaxes: ["json lines"], apply: (text) => eachLine(text, pretty) },
    {
      name: "an array",
      syntaxes: ["json lines"],
      apply: (text, random) =>
        `[${text.trim().replaceAll("\n", pick([",", ",\n"], random))}${
          pick(["]", "\n]"], random)
        }\n`,
    },
    {
      name: "a comma before the brace",
      syntaxes: ["json", "json lines"],
      apply: (text, random) => someLines(text, random, (line) => line.replace(/}$/, ",}")),
    },
    { name: "tabs for blanks", syntaxes: ["lines"], apply: (text) => text.replaceAll(" ", "\t") },
    { name: "blanks for tabs", syntaxes: ["lines"], apply: (text) => text.replaceAll("\t", " ") },
    { name: "quoted lines", syntaxes: ["lines"], apply: (text) => eachLine(text, (l) => `"${l}"`) },
  ],
  [
    { name: "trailing commas", apply: (text) => eachLine(text, (line) => `${line},`) },
    { name: "a comma at the end", apply: (text) => text.replace(/\n$/, ",\n") },
    { name: "empty rows", syntaxes: ["table", "lines"], apply: (text) => `${text},,,\n,,,\n` },
    {
      name: "empty columns and rows",
      syntaxes: ["table"],
      apply: (text) => `${eachLine(text, (line) => `${line},,`)},,,\n`,
    },
  ],
  [
    { name: "semicolons", syntaxes: ["table"], apply: (text) => text.replaceAll(",", ";") },
    { name: "tabs", syntaxes: ["table"], apply: (text) => text.replaceAll(",", "\t") },
    { name: "sep=;", syntaxes: ["table"], apply: (text) => `sep=;\n${text.replaceAll(",", ";")}` },
  ],
  [
    {
      name: "trailing blanks",
      apply: (text, random) => someLines(text, random, (line) => line + pick([" ", "\t"], random)),
    },
    { name: "indented", apply: (text, random) => someLines(text, random, (line) => `  ${line}`) },
    {
      name: "blank lines",
      apply: (text, random) => text.replace(/^|\n/g, (at) => at + pick(["", "\n", " \n"], random)),
    },
  ],
  [{ name: "no final newline", apply: (text) => text.replace(/\n+$/, "") }],
  [
    { name: "CRLF", apply: (text) => text.replaceAll("\n", "\r\n") },
    { name: "CR", apply: (text) => text.replaceAll("\n", "\r") },
    {
      name: "mixed line ends",
      apply: (text, random) => text.replace(/\n(?!$)/g, () => pick(["\n", "\r\n", "\r"], random)),
    },
    {
      name: "no newlines",
      apply: (text, random) => text.replaceAll("\n", pick(["", " "], random)),
    },
  ],
];

function utf16(text: string, isLittleEndian: boolean): Uint8Array {
  const view = new DataView(new ArrayBuffer(2 * text.length));
  for (let i = 0; i < text.length; i++) view.setUint16(2 * i, text.charCodeAt(i), isLittleEndian);
  return new Uint8Array(view.buffer);
}

export function utf8(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}

const ENCODINGS: Readonly<Record<string, (text: string) => Uint8Array>> = {
  "a byte order mark": (text) => utf8(`\ufeff${text}`),
  "UTF-16LE": (text) => utf16(`\ufeff${text}`, true),
  "UTF-16BE": (text) => utf16(`\ufeff${text}`, false),
  "UTF-16 without a mark": (text) => utf16(text, true),
  "Latin-1": (text) => Uint8Array.from(text, (character) => character.charCodeAt(0)),
};

/**
 * Each change by itself, then `count` random combinations.
 *
 * @param except The changes that would alter what this text says.
 */
export function* variantsOf(
  text: string,
  syntax: Syntax,
  except: readonly string[],
  count: number,
  random: Random,
): Generator<Variant> {
  const stages = STAGES.map((stage) =>
    stage.filter(({ name, syntaxes }) =>
      !except.includes(name) && (syntaxes?.includes(syntax) ?? true)
    )
  ).filter((stage) => stage.length > 0);
  const fitsLatin1 = [...text].every((character) => character <= "\xff");
  const encodings = Object.keys(ENCODINGS)
    .filter((name) => !except.includes(name) && (name !== "Latin-1" || fitsLatin1));
  const variant = (changes: readonly Change[], encoding?: string): Variant => {
    const changed = changes.reduce((text, { apply }) => apply(text, random), text);
    const names = changes.map(({ name }) => name);
    return encoding === undefined
      ? { bytes: utf8(changed), changes: names }
      : { bytes: ENCODINGS[encoding]!(changed), changes: [...names, encoding] };
  };
  for (const change of stages.flat()) yield variant([change]);
  for (const encoding of encodings) yield variant([], encoding);
  for (let i = 0; i < count; i++) {
    const changes = stages.filter(() => random.chance(0.4)).map((stage) => pick(stage, random));
    yield variant(changes, random.chance(0.3) ? pick(encodings, random) : undefined);
  }
}
