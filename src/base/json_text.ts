/**
 * Formats JSON values for comparisons and for error messages.
 *
 * ```ts
 * import { briefJson, canonicalJson } from "./json_text.ts";
 *
 * console.assert(canonicalJson({ b: 1, a: [2] }) === canonicalJson({ a: [2], b: 1 }));
 * console.assert(briefJson("x".repeat(20), 10) === '"xxxxxx...');
 * ```
 */

/**
 * Returns canonical JSON: equal values produce the same text, regardless of the order of their
 * fields.
 */
export function canonicalJson(value: unknown): string {
  if (typeof value !== "object") return JSON.stringify(value) ?? "null";
  return JSON.stringify(value, (_, part) => {
    // A `JSON.rawJSON` number has no prototype.
    if (!(part instanceof Object) || Array.isArray(part)) return part;
    return Object.fromEntries(Object.entries(part).sort(([a], [b]) => a < b ? -1 : 1));
  });
}

/** Formats a value as JSON, truncated to `maxLength` characters. */
export function briefJson(value: unknown, maxLength = 80): string {
  return truncate(JSON.stringify(value) ?? "nothing", maxLength);
}

/** Truncates text to `maxLength` characters, without splitting a surrogate pair. */
export function truncate(text: string, maxLength: number): string {
  if (text.length <= maxLength) return text;
  return `${text.slice(0, maxLength - 3).replace(/[\ud800-\udbff]$/, "")}...`;
}
