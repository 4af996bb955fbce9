/**
 * Parses EDN, the notation of Clojure and Jepsen, into the values that the same data has in JSON.
 * Keywords and symbols become strings, lists become arrays, and sets become sorted arrays.
 */

import { parseEDNString } from "edn-data";
import { canonicalJson } from "../../base/json_text.ts";

const OPTIONS = {
  keywordAs: "string",
  symbolAs: "string",
  charAs: "string",
  listAs: "array",
  // The library would turn an instant into a Date, which doesn't compare by content.
  tagHandlers: { inst: (text: unknown) => text },
} as const;

/** The library's representation of the forms that JSON lacks. */
interface EdnObject {
  readonly map?: readonly (readonly [unknown, unknown])[];
  readonly set?: readonly unknown[];
  /** The value after a tag. */
  readonly val?: unknown;
}

/**
 * Parses one form, whose brackets must be balanced (see `FormScanner`). Returns null if the form is
 * discarded with `#_`.
 *
 * @throws {SyntaxError} if the form is malformed.
 */
export function parseEdn(text: string): unknown {
  let form: unknown;
  try {
    form = parseEDNString(text, OPTIONS);
  } catch (error) {
    throw new SyntaxError(`Not EDN: ${(error as Error).message}`, { cause: error });
  }
  return toJson(form);
}

function toJson(form: unknown): unknown {
  if (typeof form === "bigint") {
    return Number.isSafeInteger(Number(form)) ? Number(form) : `${form}`;
  }
  if (typeof form !== "object" || form === null) return form;
  if (Array.isArray(form)) return form.map(toJson);
  const { map, set, val } = form as EdnObject;
  if (map !== undefined) return toObject(map);
  if (set === undefined) return toJson(val);
  const elements = set.map((element) => toJson(element));
  return elements.sort((one, other) => canonicalJson(one) < canonicalJson(other) ? -1 : 1);
}

function toObject(entries: NonNullable<EdnObject["map"]>): Record<string, unknown> {
  const pairs = entries.map(([key, value]) =>
    [typeof key === "string" ? key : canonicalJson(toJson(key)), toJson(value)] as const
  );
  const object = Object.fromEntries(pairs);
  if (Object.keys(object).length < pairs.length) throw new SyntaxError("A map has a key twice");
  return object;
}
