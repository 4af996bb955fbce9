/**
 * Recognizes a truncated JSON object, as left by a writer that was killed.
 *
 * ```ts
 * import { readObjectPrefix } from "./json_prefix.ts";
 *
 * console.assert(JSON.stringify(readObjectPrefix('{"a":[1,2],"b":"te')) === '{"a":[1,2]}');
 * console.assert(readObjectPrefix('{"a":1,}') === null);
 * ```
 *
 * `JSON.parse` is no help, because only the wording of its error shows whether the text ended
 * early. The grammar is that of RFC 8259.
 */

import { type JsonObject, parseObject } from "./json_values.ts";

const STRING_CONTENT = String.raw`(?:[^"\\\x00-\x1f]|\\["\\/bfnrt]|\\u[\da-fA-F]{4})*`;
const INTEGER = String.raw`-?(?:0|[1-9]\d*)`;

const WHITESPACE = /[ \t\r\n]*/y;
/** A punctuation mark, a string, a number or a literal. */
const TOKEN = new RegExp(
  String.raw`[{}[\]:,]|"${STRING_CONTENT}"|${INTEGER}(?:\.\d+)?(?:[eE][+-]?\d+)?|true|false|null`,
  "y",
);
/** A truncated string, number or literal at the end of the text. */
const TRUNCATED_TOKEN = new RegExp(
  String
    .raw`(?:"${STRING_CONTENT}(?:\\(?:u[\da-fA-F]{0,3})?)?|-|${INTEGER}(?:\.|(?:\.\d+)?[eE][+-]?)` +
    "|t|tr|tru|f|fa|fal|fals|n|nu|nul)$",
  "y",
);

type Expected = "key" | "colon" | "value" | "comma";

/**
 * Parses the complete key-value pairs of a truncated object. A pair is complete if a comma follows
 * it.
 *
 * @returns Null unless the text is a proper prefix of a JSON object.
 */
export function readObjectPrefix(text: string): JsonObject | null {
  if (!text.startsWith("{")) return null;
  const closingBrackets: string[] = [];
  let expected: Expected = "value";
  let previousToken = "";
  let completeEnd = 1;
  for (let offset = 0; offset < text.length; offset += matchAt(WHITESPACE, text, offset)!.length) {
    const token = matchAt(TRUNCATED_TOKEN, text, offset) ?? matchAt(TOKEN, text, offset);
    if (token === undefined) return null;
    const nextExpected = expectAfter(expected, token, previousToken, closingBrackets);
    if (nextExpected === null || closingBrackets.length === 0) return null;
    if (token === "," && closingBrackets.length === 1) completeEnd = offset;
    expected = nextExpected;
    previousToken = token;
    offset += token.length;
  }
  return parseObject(`${text.slice(0, completeEnd)}}`);
}

/**
 * Returns what may follow a token, or null if the token isn't allowed here. Updates
 * `closingBrackets`, the stack of brackets that are still expected.
 */
function expectAfter(
  expected: Expected,
  token: string,
  previousToken: string,
  closingBrackets: string[],
): Expected | null {
  if (token === "}" || token === "]") {
    const mayClose = expected === "comma" || previousToken === "{" || previousToken === "[";
    return mayClose && closingBrackets.pop() === token ? "comma" : null;
  }
  if (token === ":") return expected === "colon" ? "value" : null;
  if (token === ",") {
    return expected !== "comma" ? null : closingBrackets.at(-1) === "}" ? "key" : "value";
  }
  if (expected === "key") return token.startsWith('"') ? "colon" : null;
  if (expected !== "value") return null;
  if (token !== "{" && token !== "[") return "comma";
  closingBrackets.push(token === "{" ? "}" : "]");
  return token === "{" ? "key" : "value";
}

function matchAt(pattern: RegExp, text: string, offset: number): string | undefined {
  pattern.lastIndex = offset;
  return pattern.exec(text)?.[0];
}
