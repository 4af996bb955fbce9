/** Finds duplicate keys in a JSON object. `JSON.parse` silently keeps the last value. */

import type { JsonObject } from "./json_values.ts";

/** Matches a brace, or a string together with the colon that makes it a key. */
const TOKEN = /("(?:[^"\\]|\\.)*")(\s*:)?|[{}]/gs;

/**
 * Returns the first repeated top-level key, or null.
 *
 * @param line One valid JSON object. Any text around it must have no braces or quotation marks.
 * @param fields The parsed object.
 */
export function findDuplicateKey(line: string, fields: JsonObject): string | null {
  // Fast path: if there are as many colons as distinct keys, no key is repeated.
  let colonCount = 0;
  for (let offset = line.indexOf("{"); (offset = line.indexOf(":", offset + 1)) >= 0;) {
    if (line[offset - 1] === '"' || line[offset - 1]! <= " ") colonCount++;
  }
  if (colonCount === Object.keys(fields).length) return null;
  const keys = new Set<string>();
  let depth = 0;
  for (const [token, literal, colon] of line.matchAll(TOKEN)) {
    if (literal === undefined) depth += token === "{" ? 1 : -1;
    else if (colon !== undefined && depth === 1) {
      const key: string = literal.includes("\\") ? JSON.parse(literal) : literal.slice(1, -1);
      if (keys.has(key)) return key;
      keys.add(key);
    }
  }
  return null;
}
