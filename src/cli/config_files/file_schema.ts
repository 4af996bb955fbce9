/**
 * The schema of a user-written file: its fields and their aliases.
 *
 * ```ts
 * import { FileSchema } from "./file_schema.ts";
 *
 * const kind = new FileSchema({
 *   fields: { name: ["who"], age: ["years"] },
 *   columns: ["name", "age"],
 *   expected: "NAME AGE",
 * });
 * const fields = [{ name: "Years", value: "36", line: 1 }, { name: "who", value: "ada", line: 1 }];
 * const ada = kind.entry({ line: 1, text: "36;ada", fields }, "people.csv");
 * console.assert(ada.get("name") === "ada" && ada.get("age") === "36");
 * ```
 */

import { quote } from "../quote.ts";

export interface FileSchemaOptions<Field extends string> {
  /**
   * The fields, each with its aliases in order of precedence. Case, spaces and punctuation are
   * ignored.
   */
  readonly fields: Readonly<Record<Field, readonly string[]>>;
  /**
   * The order of the fields in a file without a header. The last one takes the rest of the line.
   */
  readonly columns: readonly NoInfer<Field>[];
  /**
   * Whether the last column is kept verbatim, with quotes and separators, as a command line must
   * be.
   */
  readonly isRestVerbatim?: boolean;
  /** The free-text fields, in which `#` may be data: `Team #3`. */
  readonly texts?: readonly NoInfer<Field>[];
  /**
   * Whether free text may start a line with `#`. In other files names are often numbers, so
   * `#3,10.0.0.3:5000` is a commented-out entry.
   */
  readonly allowsLeadingHash?: boolean;
  /**
   * Whether unknown fields are ignored. Use it only if no field is optional, because a misspelled
   * one would go unnoticed.
   */
  readonly allowsUnknownFields?: boolean;
  /** Accepted names for the whole list, in lower case. */
  readonly lists?: readonly string[];
  /** The syntax of a line, for error messages. */
  readonly expected: string;
}

/** A field as parsed, before it is matched with the schema. */
export interface RawField {
  readonly name: string;
  readonly value: string;
  /** One-based. */
  readonly line: number;
}

/** An entry as parsed, before it is matched with the schema. */
export interface RawEntry {
  /** Its first line, one-based. */
  readonly line: number;
  /** Its source text, for error messages. */
  readonly text: string;
  readonly fields: readonly RawField[];
}

/** An entry whose fields have been matched with the schema. */
export interface Entry<Field extends string> {
  readonly line: number;
  readonly text: string;
  /** Returns a field's value, which is never empty, or undefined if the field is missing. */
  find(field: Field): string | undefined;
  /**
   * Returns the value of a required field.
   *
   * @throws {SyntaxError} if the field is missing.
   */
  get(field: Field): string;
  /** Returns the line number of a field. */
  lineOf(field: Field): number;
}

/** Columns for human remarks, which any file may have. */
const REMARKS = new Set([
  "",
  "note",
  "notes",
  "comment",
  "comments",
  "remark",
  "remarks",
  "description",
  "nr",
  "no",
]);

export class FileSchema<Field extends string> {
  readonly columns: readonly Field[];
  readonly expected: string;
  readonly isRestVerbatim: boolean;
  readonly texts: readonly Field[];
  readonly allowsLeadingHash: boolean;
  readonly #names: string;
  readonly #allowsUnknownFields: boolean;
  readonly #lists: ReadonlySet<string>;
  /** Keyed by each normalized name and alias. */
  readonly #fields = new Map<string, { readonly field: Field; readonly rank: number }>();

  constructor(options: FileSchemaOptions<Field>) {
    const { fields, columns, lists, expected, allowsUnknownFields = false } = options;
    this.columns = columns;
    this.expected = expected;
    this.isRestVerbatim = options.isRestVerbatim ?? false;
    this.texts = options.texts ?? [];
    this.allowsLeadingHash = options.allowsLeadingHash ?? false;
    this.#names = Object.keys(fields).join(", ");
    this.#allowsUnknownFields = allowsUnknownFields;
    this.#lists = new Set(lists);
    for (const field of Object.keys(fields) as Field[]) {
      [field, ...fields[field]].forEach((alias, rank) => {
        this.#fields.set(normalizeName(alias), { field, rank });
      });
    }
  }

  /** Returns the field with this name or alias, if any. */
  findField(alias: string): Field | undefined {
    return this.#fields.get(normalizeName(alias))?.field;
  }

  /** Whether this name or alias refers to a free-text field. */
  isText(alias: string): boolean {
    const field = this.findField(alias);
    return field !== undefined && this.texts.includes(field);
  }

  /** Whether this is a name for the whole list. */
  isList(alias: string): boolean {
    return this.#lists.has(normalizeName(alias));
  }

  /**
   * Matches a parsed entry with the schema.
   *
   * @throws {SyntaxError} with file and line, if a field is unknown or repeated.
   */
  entry({ line, text, fields }: RawEntry, fileName: string): Entry<Field> {
    const found = new Map<Field, RawField & { readonly rank: number }>();
    let other: RawField | undefined;
    for (const each of fields) {
      if (each.value === "") continue;
      const known = this.#fields.get(normalizeName(each.name));
      if (known === undefined) {
        if (!REMARKS.has(normalizeName(each.name))) other ??= each;
        continue;
      }
      const earlier = found.get(known.field)?.rank ?? Infinity;
      if (known.rank === earlier) {
        throw new SyntaxError(`${fileName}:${each.line}: ${each.name} is given twice`);
      }
      if (known.rank < earlier) found.set(known.field, { ...each, rank: known.rank });
    }
    const unknown = other && `there is no ${quote(other.name)} here: use ${this.#names}`;
    if (other !== undefined && !this.#allowsUnknownFields) {
      throw new SyntaxError(`${fileName}:${other.line}: ${unknown}`);
    }
    return {
      line,
      text,
      find: (field) => found.get(field)?.value,
      get: (field) => {
        const value = found.get(field)?.value;
        if (value !== undefined) return value;
        throw new SyntaxError(unknown ?? `expected ${this.expected}, found ${quote(text)}`);
      },
      lineOf: (field) => found.get(field)?.line ?? line,
    };
  }
}

function normalizeName(alias: string): string {
  return alias.toLowerCase().replace(/[^\p{L}\p{N}]/gu, "");
}
