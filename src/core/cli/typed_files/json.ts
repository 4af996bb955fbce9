/**
 * Entries in JSON as people write it: with comments, trailing commas or single quotes, as an object
 * with their names or a list, alone or beside other things.
 *
 * @module
 */

import { type IdentifierNode, type ObjectNode, parse, type ValueNode } from "@humanwhocodes/momoa";
import { commandLine } from "../../host/shell_quote.ts";
import { quote } from "../quote.ts";
import type { FileKind, FoundEntry, FoundField } from "./file_kind.ts";
import { trim } from "./rows.ts";
import { fieldsOf, withKey } from "./table.ts";

/** How deeply the fields of an entry may be nested. */
const DEPTH_MAX = 4;

/**
 * The entries of a list, in its sequence.
 *
 * @throws {SyntaxError} with file and line, if this isn't valid JSON, or no list of entries.
 */
export function* jsonEntries<Field extends string>(
  text: string,
  fileName: string,
  kind: FileKind<Field>,
): Generator<FoundEntry> {
  const file = new JsonFile(text, fileName, kind.isRestVerbatim ? commandLine : undefined);
  const list = file.listIn(file.root, kind);
  if (list.type === "Array") {
    for (const { value } of list.elements) yield file.entry(value, kind);
  } else if (list.type === "Object") {
    for (const member of list.members) {
      const { name, value } = member;
      const fields = value.type === "Object"
        ? file.fields(value)
        : [{ name: kind.columns[1]!, value: file.scalar(value), line: value.loc.start.line }];
      const entry = { line: name.loc.start.line, text: file.excerpt(member), fields };
      yield withKey({ ...entry, key: textOf(name) ?? "" }, kind);
    }
  }
}

/**
 * The only entry of a text that is an object.
 *
 * @throws {SyntaxError} with file and line, if it is anything else.
 */
export function jsonEntry(text: string, fileName: string): FoundEntry {
  const file = new JsonFile(text, fileName);
  if (file.root.type !== "Object") throw file.error(file.root, "expected one object");
  return { line: 1, text: file.excerpt(file.root), fields: file.fields(file.root) };
}

/** A text with its place, for messages. */
class JsonFile {
  readonly root: ValueNode;
  readonly #lines: readonly string[];
  readonly #fileName: string;
  readonly #join: (values: string[]) => string;

  /** @param join Makes one text of a list of values. */
  constructor(text: string, fileName: string, join = (values: string[]) => values.join(",")) {
    this.#join = join;
    // Word processors make all quotes curly.
    const straight = text.includes('"') ? text : text.replace(/[“”„]/g, '"');
    this.#lines = straight.split("\n");
    this.#fileName = fileName;
    try {
      // The parser would wait forever for what follows a backslash at the end.
      const whole = straight.endsWith("\\") ? `${straight}\n` : straight;
      this.root = parse(whole, { mode: "json5" }).body;
    } catch (error) {
      const { line = 1, column = 1, message } = error as Error & { line?: number; column?: number };
      const rest = this.#lines[line - 1]?.slice(column - 1) ?? "";
      const found = error instanceof RangeError
        ? "too many brackets"
        : rest === ""
        ? `the end of the ${line < this.#lines.length ? "line" : "file"}`
        : quote(rest);
      throw new SyntaxError(`${fileName}:${line}: isn't valid JSON at ${found}`, {
        cause: message,
      });
    }
  }

  /** The list itself, which may be within an object. */
  listIn<Field extends string>(root: ValueNode, kind: FileKind<Field>): ValueNode {
    if (root.type === "Array") return root;
    if (root.type !== "Object") throw this.error(root, `expected ${kind.expected}`);
    // Beside the list there may be a title or a version, but nothing that looks like an entry.
    const inner = root.members.filter(({ value }) =>
      isContainer(value) || /^\S+:\d+\/?$/.test(textOf(value) ?? "")
    );
    const list = inner.find(({ name }) => kind.isList(textOf(name) ?? ""));
    if (list === undefined || !isContainer(list.value)) return root;
    const other = inner.find((member) => member !== list);
    if (other === undefined) return list.value;
    throw this.error(other, `expected nothing else beside ${quote(textOf(list.name) ?? "")}`);
  }

  /** An element of a list: an object, a list of values, or a line of text. */
  entry<Field extends string>(node: ValueNode, kind: FileKind<Field>): FoundEntry {
    const { line } = node.loc.start;
    const text = this.excerpt(node);
    if (node.type === "Object") return { line, text, fields: this.fields(node) };
    const row = node.type !== "Array"
      ? this.scalar(node)
      : kind.isRestVerbatim
      ? node.elements.map(({ value }) => this.scalar(value)).join(" ")
      : this.scalar(node).replaceAll(",", " ");
    return { line, text, fields: fieldsOf({ line, text: row }, kind) };
  }

  /** The fields of an object, and those of objects in it. */
  fields(node: ObjectNode, depth = 1): readonly FoundField[] {
    if (depth > DEPTH_MAX) throw this.error(node, "expected a value");
    return node.members.flatMap(({ name, value }) =>
      value.type === "Object" ? this.fields(value, depth + 1) : [{
        name: textOf(name) ?? "",
        value: this.scalar(value),
        line: name.loc.start.line,
      }]
    );
  }

  /** A value as text, or several as one. */
  scalar(node: ValueNode): string {
    const values = node.type === "Array" ? node.elements.map(({ value }) => value) : [node];
    const texts = values.map((value) => {
      const text = textOf(value);
      if (text === null) throw this.error(value, "expected a value");
      // `"C:\logs"` would lose its backslash, and `"C:\new"` break the line.
      if (/\\(?!["'/u])/.test(this.excerpt(value).replaceAll("\\\\", ""))) {
        const place = `${this.#fileName}:${value.loc.start.line}`;
        throw new SyntaxError(`${place}: in JSON, write each backslash twice`);
      }
      return text;
    });
    return node.type === "Array" ? this.#join(texts) : texts[0]!;
  }

  excerpt({ loc }: Pick<ValueNode, "loc">): string {
    const line = this.#lines[loc.start.line - 1] ?? "";
    const end = loc.end.line === loc.start.line ? loc.end.column - 1 : undefined;
    return line.slice(loc.start.column - 1, end);
  }

  error(node: Pick<ValueNode, "loc">, expected: string): SyntaxError {
    const place = `${this.#fileName}:${node.loc.start.line}`;
    return new SyntaxError(`${place}: ${expected}, found ${quote(this.excerpt(node))}`);
  }
}

function isContainer({ type }: ValueNode): boolean {
  return type === "Object" || type === "Array";
}

/** Null is no value; null is returned for what has no text of its own. */
function textOf(node: ValueNode | IdentifierNode): string | null {
  if (node.type === "Identifier") return node.name;
  if (node.type === "Null") return "";
  return "value" in node ? trim(String(node.value)) : null;
}
