/**
 * Parses entries from lenient JSON (JSON5), with comments, trailing commas and single quotes. The
 * entries may be an array or an object keyed by name, at the top level or inside a wrapper object.
 */

import { type IdentifierNode, type ObjectNode, parse, type ValueNode } from "@humanwhocodes/momoa";
import { commandLine } from "../../os/shell_quote.ts";
import { quote } from "../quote.ts";
import type { FileSchema, RawEntry, RawField } from "./file_schema.ts";
import { trim } from "./rows.ts";
import { parseHeaderlessRow, withKeyAsName } from "./table.ts";

/** The maximum nesting depth of objects within an entry. */
const MAX_DEPTH = 4;

/**
 * Yields the entries of a list in order.
 *
 * @throws {SyntaxError} with file and line, if the text isn't valid JSON or isn't a list of
 * entries.
 */
export function* parseJsonEntries<Field extends string>(
  text: string,
  fileName: string,
  schema: FileSchema<Field>,
): Generator<RawEntry> {
  const file = new JsonFile(text, fileName, schema.isLastColumnVerbatim ? commandLine : undefined);
  const list = file.findList(file.root, schema);
  if (list.type === "Array") {
    for (const { value } of list.elements) yield file.parseEntry(value, schema);
  } else if (list.type === "Object") {
    for (const member of list.members) {
      const { name, value } = member;
      const fields = value.type === "Object"
        ? file.fields(value)
        : [{ name: schema.columns[1]!, value: file.valueText(value), line: value.loc.start.line }];
      const entry = { line: name.loc.start.line, text: file.excerpt(member), fields };
      yield withKeyAsName({ ...entry, key: scalarText(name) ?? "" }, schema);
    }
  }
}

/**
 * Parses a single object as one entry.
 *
 * @throws {SyntaxError} with file and line, if the text is anything else.
 */
export function parseJsonEntry(text: string, fileName: string): RawEntry {
  const file = new JsonFile(text, fileName);
  if (file.root.type !== "Object") throw file.error(file.root, "expected one object");
  return { line: 1, text: file.excerpt(file.root), fields: file.fields(file.root) };
}

/** A parsed JSON document with its source, for error messages. */
export class JsonFile {
  readonly root: ValueNode;
  readonly #lines: readonly string[];
  readonly #fileName: string;
  readonly #joinArray: (values: string[]) => string;

  /** @param joinArray Converts an array of values to one string. */
  constructor(text: string, fileName: string, joinArray = (values: string[]) => values.join(",")) {
    this.#joinArray = joinArray;
    // Word processors replace all straight quotes with curly ones.
    const withStraightQuotes = text.includes('"') ? text : text.replace(/[“”„]/g, '"');
    this.#lines = withStraightQuotes.split("\n");
    this.#fileName = fileName;
    try {
      // The parser would loop forever on a trailing backslash.
      const source = withStraightQuotes.endsWith("\\")
        ? `${withStraightQuotes}\n`
        : withStraightQuotes;
      this.root = parse(source, { mode: "json5" }).body;
    } catch (error) {
      const { line = 1, column = 1, message } = error as Error & { line?: number; column?: number };
      const rest = this.#lines[line - 1]?.slice(column - 1) ?? "";
      const errorLocation = error instanceof RangeError
        ? "too many brackets"
        : rest === ""
        ? `the end of the ${line < this.#lines.length ? "line" : "file"}`
        : quote(rest);
      throw new SyntaxError(`${fileName}:${line}: invalid JSON at ${errorLocation}`, {
        cause: message,
      });
    }
  }

  /** Finds the list of entries, which may be inside a wrapper object. */
  findList<Field extends string>(root: ValueNode, schema: FileSchema<Field>): ValueNode {
    if (root.type === "Array") return root;
    if (root.type !== "Object") throw this.error(root, `expected ${schema.expected}`);
    // Besides the list, the wrapper may have a title or a version, but nothing that looks like an
    // entry.
    const entryLikeMembers = root.members.filter(({ value }) =>
      isContainer(value) || /^\S+:\d+\/?$/.test(scalarText(value) ?? "")
    );
    const listMember = entryLikeMembers.find(({ name }) =>
      schema.isListName(scalarText(name) ?? "")
    );
    if (listMember === undefined || !isContainer(listMember.value)) return root;
    const extraMember = entryLikeMembers.find((member) => member !== listMember);
    if (extraMember === undefined) return listMember.value;
    throw this.error(
      extraMember,
      `expected no other key besides ${quote(scalarText(listMember.name) ?? "")}`,
    );
  }

  /** Parses an element of the list: an object, an array of values, or a line of text. */
  parseEntry<Field extends string>(node: ValueNode, schema: FileSchema<Field>): RawEntry {
    const { line } = node.loc.start;
    const text = this.excerpt(node);
    if (node.type === "Object") return { line, text, fields: this.fields(node) };
    const row = node.type !== "Array"
      ? this.valueText(node)
      : schema.isLastColumnVerbatim
      ? node.elements.map(({ value }) => this.valueText(value)).join(" ")
      : this.valueText(node).replaceAll(",", " ");
    return { line, text, fields: parseHeaderlessRow({ line, text: row }, schema) };
  }

  /** Returns an object's fields, flattening nested objects. */
  fields(node: ObjectNode, sections: readonly string[] = []): readonly RawField[] {
    if (sections.length >= MAX_DEPTH) throw this.error(node, "expected a value");
    return node.members.flatMap(({ name, value }) =>
      value.type === "Object" ? this.fields(value, [...sections, scalarText(name) ?? ""]) : [{
        name: scalarText(name) ?? "",
        value: this.valueText(value),
        line: name.loc.start.line,
        sections,
      }]
    );
  }

  /** Converts a value, or an array of values, to a string. */
  valueText(node: ValueNode): string {
    const values = node.type === "Array" ? node.elements.map(({ value }) => value) : [node];
    const texts = values.map((value) => {
      const text = scalarText(value);
      if (text === null) throw this.error(value, "expected a value");
      // `"C:\logs"` would lose its backslash, and `"C:\new"` would contain a line break.
      if (/\\(?!["'/u])/.test(this.excerpt(value).replaceAll("\\\\", ""))) {
        const location = `${this.#fileName}:${value.loc.start.line}`;
        throw new SyntaxError(`${location}: in JSON, write each backslash twice`);
      }
      return text;
    });
    return node.type === "Array" ? this.#joinArray(texts) : texts[0]!;
  }

  excerpt({ loc }: Pick<ValueNode, "loc">): string {
    const line = this.#lines[loc.start.line - 1] ?? "";
    const end = loc.end.line === loc.start.line ? loc.end.column - 1 : undefined;
    return line.slice(loc.start.column - 1, end);
  }

  error(node: Pick<ValueNode, "loc">, expected: string): SyntaxError {
    const location = `${this.#fileName}:${node.loc.start.line}`;
    return new SyntaxError(`${location}: ${expected}, found ${quote(this.excerpt(node))}`);
  }
}

function isContainer({ type }: ValueNode): boolean {
  return type === "Object" || type === "Array";
}

/** Returns a scalar's text: "" for JSON's null, and null for an array or an object. */
function scalarText(node: ValueNode | IdentifierNode): string | null {
  if (node.type === "Identifier") return node.name;
  if (node.type === "Null") return "";
  return "value" in node ? trim(String(node.value)) : null;
}
