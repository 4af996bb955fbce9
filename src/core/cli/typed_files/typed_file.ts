/**
 * Files that people write, or save from an editor, a spreadsheet or a program: lists with an entry a
 * line, and settings of one program.
 *
 * ```ts
 * import { FileKind } from "./file_kind.ts";
 * import { readEntries } from "./typed_file.ts";
 *
 * const kind = new FileKind({
 *   fields: { name: ["who"], age: ["years"] },
 *   columns: ["name", "age"],
 *   lists: ["people"],
 *   expected: "NAME AGE",
 * });
 * for (
 *   const text of ["ada 36", "Age;Who\n36;ada", "ada: 36", '{"people": [{"who": "ada", "age": 36}]}']
 * ) {
 *   const [ada] = [...await readEntries(text, "people.txt", kind)];
 *   console.assert(ada!.get("name") === "ada" && ada!.get("age") === "36", text);
 * }
 * ```
 *
 * A kind of file only says which fields it has (`file_kind.ts`). `rows.ts` takes lines apart,
 * `comments.ts` tells comments from data, `table.ts` reads lists, `settings.ts` settings, and `json.ts` both in JSON.
 *
 * @module
 */

import type { Warn } from "./comments.ts";
import type { Entry, FileKind, FoundEntry } from "./file_kind.ts";
import { settingsIn } from "./settings.ts";
import { tableEntries } from "./table.ts";

export type { Warn };

/** What the reader of a list has to know of its caller. */
export interface ListOptions<Field extends string> {
  /** Reads one entry by itself, and throws a `SyntaxError` or a `RangeError` if it is invalid. It is
   * called for lines that may be data or not, and its result isn't used. */
  readonly check?: (entry: Entry<Field>) => unknown;
  /** Called for what is left out although it may be data. */
  readonly warn?: Warn | undefined;
}

/**
 * Reads a list, entry by entry.
 *
 * @param fileName What the messages are to call it.
 * @throws {SyntaxError} When an entry is reached that lacks a field, or has an unknown one; the
 *   message is one line with file and line.
 */
export async function readEntries<Field extends string>(
  text: string,
  fileName: string,
  kind: FileKind<Field>,
  { check = () => {}, warn = () => {} }: ListOptions<Field> = {},
): Promise<Iterable<Entry<Field>>> {
  const isValid = (entry: FoundEntry): boolean => {
    try {
      check(kind.entry(entry, fileName));
      return true;
    } catch (error) {
      if (error instanceof SyntaxError || error instanceof RangeError) return false;
      throw error;
    }
  };
  const json = jsonIn(text);
  const found = json === null
    ? tableEntries(text, fileName, kind, { isValid, warn })
    : (await import("./json.ts")).jsonEntries(json, fileName, kind);
  return found.map((entry) => kind.entry(entry, fileName));
}

/**
 * Reads settings: `NAME=VALUE`, `NAME: VALUE` or `NAME VALUE` in any order, a JSON object, or values
 * alone in the order of the kind's columns. All of them may be missing; the entry's line is the one
 * behind the last.
 *
 * @throws {SyntaxError} If there is no such setting, or one comes twice; the message is one line with
 *   file and line.
 */
export async function readSettings<Field extends string>(
  text: string,
  fileName: string,
  kind: FileKind<Field>,
  warn: Warn = () => {},
): Promise<Entry<Field>> {
  const json = jsonIn(text);
  const found = json === null
    ? settingsIn(text, fileName, kind, warn)
    : (await import("./json.ts")).jsonEntry(json, fileName);
  const names = new Map<Field | undefined, string>();
  for (const { name, value, line } of found.fields) {
    if (value === "") throw new SyntaxError(`${fileName}:${line}: ${name} has no value`);
    const field = kind.fieldCalled(name);
    const other = names.get(field);
    if (field !== undefined && other !== undefined && other !== name) {
      throw new SyntaxError(
        `${fileName}:${line}: ${name} means the same as ${other}: write only one`,
      );
    }
    names.set(field, name);
  }
  return kind.entry(found, fileName);
}

/** Blanks and comments. */
const BEFORE_JSON = /(?:\s+|#.*|\/\/.*|\/\*[^]*?\*\/)*/y;

/** The text, if it is JSON, with blanks in place of comments before it. */
function jsonIn(text: string): string | null {
  BEFORE_JSON.lastIndex = 0;
  const before = BEFORE_JSON.exec(text)![0];
  const rest = text.slice(before.length);
  if (!/^(?:\{|\[\s*(?:\[\s*["'\d]|["'{\]]))/.test(rest)) return null;
  return (before.replace(/[^\r\n]/g, " ") + rest).replace(/\r\n?/g, "\n");
}
