/**
 * Compares the JSON objects that mpcomm prints with their descriptions in `events.json`.
 *
 * A description gives the type of each field, or several types separated by `|`; a word in single quotes
 * is a literal value. Fields of the same type can share a line: `"seq, size": "number"`. `[...]` describes
 * every item of a list, and the field `*` every field of an object.
 * If an object or a list may be null or undefined, its key says so: `"witness | null": {...}`.
 *
 * ```ts
 * import assert from "node:assert/strict";
 * import { Description } from "./description.ts";
 *
 * const member = new Description({ "name": "string", "state": "'up' | 'down'", "hops | null": ["number"] });
 * member.compare({ name: "ann", state: "up", hops: null, more: true });
 * assert.deepEqual(member.differences, []);
 * member.compare({ state: "gone", hops: [3] });
 * assert.deepEqual(member.differences, ["name is missing", `state is "gone", not 'up' | 'down'`]);
 * ```
 */

/** The description of a value. */
export type Described = string | readonly Described[] | { readonly [field: string]: Described };

/** A description, and how the objects compared with it differ. */
export class Description {
  readonly #described: Described;
  readonly #seen = new Set<string>();
  readonly #differences = new Set<string>();

  constructor(described: Described) {
    this.#described = described;
  }

  /** The differences found so far. Additional fields are not a difference. */
  get differences(): readonly string[] {
    return [...this.#differences];
  }

  /** The described fields that no object has had so far, or an empty name if there was no object. */
  get unseen(): readonly string[] {
    return [...this.#unseenIn(this.#described, "")];
  }

  /** Compares an object with the description. */
  compare(object: unknown): void {
    this.#compare(object, this.#described, "");
  }

  #compare(value: unknown, described: Described, path: string): void {
    if (value !== undefined) this.#seen.add(path);
    if (typeof described === "string") {
      if (!fits(value, described.split(" | "))) this.#refuse(value, described, path);
    } else if (isList(described)) {
      if (!Array.isArray(value)) return this.#refuse(value, "a list", path);
      for (const item of value) this.#compare(item, described[0]!, `${path}[]`);
    } else {
      if (kindOf(value) !== "object") return this.#refuse(value, "an object", path);
      for (const [name, type] of fieldsOf(described)) {
        this.#compareField(value as Record<string, unknown>, name, type, path);
      }
    }
  }

  #compareField(
    object: Readonly<Record<string, unknown>>,
    name: string,
    described: Described,
    path: string,
  ): void {
    const [field, ...others] = name.split(" | ") as [string, ...string[]];
    const values = field === "*" ? Object.values(object) : [object[field]];
    for (const value of values) {
      if (!fits(value, others)) this.#compare(value, described, join(path, field));
    }
  }

  *#unseenIn(described: Described, path: string): Generator<string> {
    if (!this.#seen.has(path)) yield path;
    else if (isList(described)) {
      if (typeof described[0]! !== "string") yield* this.#unseenIn(described[0]!, `${path}[]`);
    } else if (typeof described !== "string") {
      for (const [name, type] of fieldsOf(described)) {
        const [field] = name.split(" | ") as [string];
        if (field !== "*") yield* this.#unseenIn(type, join(path, field));
      }
    }
  }

  #refuse(value: unknown, expected: string, path: string): void {
    const found = value === undefined
      ? "is missing"
      : `is ${JSON.stringify(value)}, not ${expected}`;
    this.#differences.add(`${path} ${found}`);
  }
}

function fits(value: unknown, types: readonly string[]): boolean {
  return types.includes(kindOf(value)) || types.includes(`'${value}'`);
}

function kindOf(value: unknown): string {
  return value === null ? "null" : Array.isArray(value) ? "list" : typeof value;
}

function isList(described: Described): described is readonly Described[] {
  return Array.isArray(described);
}

function fieldsOf(described: { readonly [fields: string]: Described }): [string, Described][] {
  return Object.entries(described)
    .flatMap(([names, type]) => names.split(", ").map((name): [string, Described] => [name, type]));
}

function join(path: string, field: string): string {
  return path === "" ? field : `${path}.${field}`;
}
