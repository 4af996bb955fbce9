/**
 * A lenient parser for configuration files, whether written by hand or exported from a spreadsheet
 * or a program. A file holds either a list of entries or one program's settings.
 *
 * ```ts
 * import { FileSchema } from "./file_schema.ts";
 * import { readEntries } from "./config_file.ts";
 *
 * const schema = new FileSchema({
 *   fields: { name: ["who"], age: ["years"] },
 *   columns: ["name", "age"],
 *   lists: ["people"],
 *   expected: "NAME AGE",
 * });
 * for (
 *   const text of ["ada 36", "Age;Who\n36;ada", "ada: 36", '{"people": [{"who": "ada", "age": 36}]}']
 * ) {
 *   const [ada] = [...await readEntries(text, "people.txt", schema)];
 *   console.assert(ada!.get("name") === "ada" && ada!.get("age") === "36", text);
 * }
 * ```
 *
 * A schema only declares the fields (`file_schema.ts`). `rows.ts` splits lines, `comments.ts`
 * separates comments from data, `title.ts` recognizes titles, `table.ts` parses lists,
 * `settings.ts` parses settings, and `json.ts` parses both from JSON.
 */

import type { Warn } from "./comments.ts";
import type { Entry, FileSchema, RawEntry, RawField } from "./file_schema.ts";
import { parseSettings } from "./settings.ts";
import { parseTable } from "./table.ts";

export type { Warn };

export interface ListOptions<Field extends string> {
  /**
   * Validates a single entry, and throws a `SyntaxError` or a `RangeError` if it is invalid. It is
   * used to decide whether an ambiguous line is data. Its return value is ignored.
   */
  readonly check?: (entry: Entry<Field>) => unknown;
  /** Called for ignored text that may have been meant as data. */
  readonly warn?: Warn | undefined;
}

/**
 * Parses a list of entries lazily.
 *
 * @param fileName Used in error messages.
 * @throws {SyntaxError} with file and line, on reaching an entry with a missing or unknown field.
 */
export async function readEntries<Field extends string>(
  text: string,
  fileName: string,
  schema: FileSchema<Field>,
  { check = () => {}, warn = () => {} }: ListOptions<Field> = {},
): Promise<Iterable<Entry<Field>>> {
  const isValid = (entry: RawEntry): boolean => {
    try {
      check(schema.entry(entry, fileName));
      return true;
    } catch (error) {
      if (error instanceof SyntaxError || error instanceof RangeError) return false;
      throw error;
    }
  };
  const json = detectJson(text);
  const rawEntries = json === null
    ? parseTable(text, fileName, schema, { isValid, warn })
    : (await import("./json.ts")).parseJsonEntries(json, fileName, schema);
  return rawEntries.map((entry) => schema.entry(entry, fileName));
}

/**
 * Parses settings: `NAME=VALUE`, `NAME: VALUE` or `NAME VALUE` in any order, a JSON object, or bare
 * values in the order of the schema's columns. Any setting may be missing. The entry's `line` is
 * the number of the line after the last setting.
 *
 * @throws {SyntaxError} with file and line, if a setting is unknown or repeated.
 */
export async function readSettings<Field extends string>(
  text: string,
  fileName: string,
  schema: FileSchema<Field>,
  warn: Warn = () => {},
): Promise<Entry<Field>> {
  const json = detectJson(text);
  const rawEntry = json === null
    ? parseSettings(text, fileName, schema, warn)
    : (await import("./json.ts")).parseJsonEntry(json, fileName);
  const match = (fields: readonly RawField[], onWarning: Warn) =>
    matchSettings({ ...rawEntry, fields }, fileName, schema, onWarning);
  // Section titles count as prefixes only if the file makes no sense without them.
  try {
    match(rawEntry.fields, () => {});
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    return match(prefixWithSections(rawEntry.fields, schema), warn);
  }
  return match(rawEntry.fields, warn);
}

/** @throws {SyntaxError} with file and line, if a setting is unknown, empty or contradictory. */
function matchSettings<Field extends string>(
  rawEntry: RawEntry,
  fileName: string,
  schema: FileSchema<Field>,
  warn: Warn,
): Entry<Field> {
  const fields: RawField[] = [];
  const settingByField = new Map<Field | undefined, RawField>();
  for (const setting of rawEntry.fields) {
    const { name, value, line } = setting;
    const unused = schema.findUnused(name);
    if (unused?.warning !== undefined) warn(`${fileName}:${line}: ${name} ${unused.warning}`);
    if (unused !== undefined) continue;
    if (value === "") throw new SyntaxError(`${fileName}:${line}: ${name} has no value`);
    const field = schema.findField(name);
    const earlier = settingByField.get(field);
    if (field !== undefined && earlier !== undefined && earlier.name !== name) {
      // A shared file may give a value once for each program.
      if (earlier.value === value) continue;
      throw new SyntaxError(
        `${fileName}:${line}: ${name} means the same as ${earlier.name}: write only one`,
      );
    }
    settingByField.set(field, setting);
    fields.push(setting);
  }
  return schema.entry({ ...rawEntry, fields }, fileName);
}

/**
 * Turns `port` below `[coordinator]` into `coordinator.port`, if the file has sections for several
 * programs. In a file for one program, section titles are only decoration.
 */
function prefixWithSections<Field extends string>(
  fields: readonly RawField[],
  schema: FileSchema<Field>,
): readonly RawField[] {
  const prefixesOf = ({ sections = [] }: RawField) =>
    sections.filter((section) => schema.programOf(section) >= 0);
  const outermostPrefixes = fields.flatMap((field) => prefixesOf(field).slice(0, 1));
  if (new Set(outermostPrefixes.map((prefix) => schema.programOf(prefix))).size < 2) return fields;
  return fields.map((field) => {
    const prefixes = prefixesOf(field);
    // `serverPort` below `[coordinator]` already has its prefix.
    const firstWord = /^(?:[A-Z]?[a-z]+|[A-Z]+)/.exec(field.name)?.[0] ?? "";
    const hasPrefix = schema.programOf(firstWord) === schema.programOf(prefixes.at(-1) ?? "");
    const name = [...(hasPrefix ? prefixes.slice(0, -1) : prefixes), field.name].join(".");
    return { ...field, name };
  });
}

/** Matches leading whitespace and comments. */
const LEADING_TRIVIA = /(?:\s+|#.*|\/\/.*|\/\*[^]*?\*\/)*/y;

/**
 * If the text is JSON, returns it with its leading comments replaced by spaces. Otherwise returns
 * null.
 */
function detectJson(text: string): string | null {
  LEADING_TRIVIA.lastIndex = 0;
  const trivia = LEADING_TRIVIA.exec(text)![0];
  const rest = text.slice(trivia.length);
  if (!/^(?:\{|\[\s*(?:\[\s*["'\d]|["'{\]]))/.test(rest)) return null;
  return (trivia.replace(/[^\r\n]/g, " ") + rest).replace(/\r\n?/g, "\n");
}
