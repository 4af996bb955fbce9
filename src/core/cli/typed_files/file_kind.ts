/**
 * What is in a kind of file that people write: its fields, and what people call them.
 *
 * ```ts
 * import { FileKind } from "./file_kind.ts";
 *
 * const kind = new FileKind({
 *   fields: { name: ["who"], age: ["years"] },
 *   columns: ["name", "age"],
 *   expected: "NAME AGE",
 * });
 * const fields = [{ name: "Years", value: "36", line: 1 }, { name: "who", value: "ada", line: 1 }];
 * const ada = kind.entry({ line: 1, text: "36;ada", fields }, "people.csv");
 * console.assert(ada.get("name") === "ada" && ada.get("age") === "36");
 * ```
 *
 * @module
 */

import { quote } from "../quote.ts";

/** A kind of file. */
export interface FileKindOptions<Field extends string> {
  /** Its fields, each with its other names, the best first: if an entry has several of them, the
   * first one counts. Case, blanks and punctuation don't matter. */
  readonly fields: Readonly<Record<Field, readonly string[]>>;
  /** The fields of a line that doesn't name them, in this order; the last one takes the rest. */
  readonly columns: readonly NoInfer<Field>[];
  /** Whether the rest of a line is taken as it is written, with its quotes and separators, as a command
   * has to be. */
  readonly isRestVerbatim?: boolean;
  /** The fields with free text, in which a `#` may be meant as data: `Team #3`. */
  readonly texts?: readonly NoInfer<Field>[];
  /** Whether a free text may begin a line with `#`. Elsewhere, names are often numbers, and
   * `#3,10.0.0.3:5000` is an entry that is commented out. */
  readonly allowsLeadingHash?: boolean;
  /** Whether an entry may have other fields, which are ignored: only where none is optional, since a
   * misspelled one would be missed then. */
  readonly allowsOthers?: boolean;
  /** What people call the whole list, in lower case. */
  readonly lists?: readonly string[];
  /** How a line looks, for messages. */
  readonly expected: string;
}

/** A field as it was found. */
export interface FoundField {
  readonly name: string;
  readonly value: string;
  /** Where, from 1. */
  readonly line: number;
}

/** An entry as it was found. */
export interface FoundEntry {
  /** Where it begins, from 1. */
  readonly line: number;
  /** How it is written, for messages. */
  readonly text: string;
  readonly fields: readonly FoundField[];
}

/** An entry with the fields of its kind of file. */
export interface Entry<Field extends string> {
  readonly line: number;
  readonly text: string;
  /** The value of a field, never empty; undefined if the entry doesn't have it. */
  find(field: Field): string | undefined;
  /**
   * The value of a field that is required.
   *
   * @throws {SyntaxError} If the entry doesn't have it.
   */
  get(field: Field): string;
  /** Where the field is. */
  lineOf(field: Field): number;
}

/** What may stand beside the fields of any file, for people only. */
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

/** A kind of file. */
export class FileKind<Field extends string> {
  readonly columns: readonly Field[];
  readonly expected: string;
  readonly isRestVerbatim: boolean;
  readonly texts: readonly Field[];
  readonly allowsLeadingHash: boolean;
  readonly #names: string;
  readonly #allowsOthers: boolean;
  readonly #lists: ReadonlySet<string>;
  /** By each word for it, as {@linkcode bare} returns it. */
  readonly #fields = new Map<string, { readonly field: Field; readonly place: number }>();

  constructor(options: FileKindOptions<Field>) {
    const { fields, columns, lists, expected, allowsOthers = false } = options;
    this.columns = columns;
    this.expected = expected;
    this.isRestVerbatim = options.isRestVerbatim ?? false;
    this.texts = options.texts ?? [];
    this.allowsLeadingHash = options.allowsLeadingHash ?? false;
    this.#names = Object.keys(fields).join(", ");
    this.#allowsOthers = allowsOthers;
    this.#lists = new Set(lists);
    for (const field of Object.keys(fields) as Field[]) {
      [field, ...fields[field]].forEach((word, place) => {
        this.#fields.set(bare(word), { field, place });
      });
    }
  }

  /** The field that goes by this word; undefined if none does. */
  fieldCalled(word: string): Field | undefined {
    return this.#fields.get(bare(word))?.field;
  }

  /** Whether the field that goes by this word has free text. */
  isText(word: string): boolean {
    const field = this.fieldCalled(word);
    return field !== undefined && this.texts.includes(field);
  }

  /** Whether the whole list goes by this word. */
  isList(word: string): boolean {
    return this.#lists.has(bare(word));
  }

  /**
   * Assigns what was found to the fields.
   *
   * @throws {SyntaxError} If there is no such field, or one is given twice; the message has file and
   *   line.
   */
  entry({ line, text, fields }: FoundEntry, fileName: string): Entry<Field> {
    const found = new Map<Field, FoundField & { readonly place: number }>();
    let other: FoundField | undefined;
    for (const each of fields) {
      if (each.value === "") continue;
      const known = this.#fields.get(bare(each.name));
      if (known === undefined) {
        if (!REMARKS.has(bare(each.name))) other ??= each;
        continue;
      }
      const earlier = found.get(known.field)?.place ?? Infinity;
      if (known.place === earlier) {
        throw new SyntaxError(`${fileName}:${each.line}: ${each.name} is given twice`);
      }
      if (known.place < earlier) found.set(known.field, { ...each, place: known.place });
    }
    const unknown = other && `there is no ${quote(other.name)} here: use ${this.#names}`;
    if (other !== undefined && !this.#allowsOthers) {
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

/** A word as it is compared. */
function bare(word: string): string {
  return word.toLowerCase().replace(/[^\p{L}\p{N}]/gu, "");
}
