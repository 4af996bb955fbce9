/** The value of `--generate`, which `chat` and `gossip` share. */

import type { ValueParser } from "@optique/core/valueparser";
import { quote } from "../quote.ts";
import { formatRate, parseBoundedDuration, parseRate } from "./quantities.ts";
import { valueParser } from "./value_parser.ts";

const OFF = "off";
const INTERVAL_BOUNDS = { minMs: 1, maxMs: 86_400_000 };

/**
 * Parses a rate (`2/s`), the mean interval between two events (`30s`), or `off`.
 *
 * @returns The rate per second, or 0 for `off`.
 * @throws {SyntaxError} quoting the text, if it has none of these forms.
 * @throws {RangeError} giving the bounds, if the value is outside them.
 */
export function parseGenerateRate(text: string): number {
  try {
    return text === OFF || text.includes("/")
      ? parseRate(text)
      : 1000 / parseBoundedDuration(text, INTERVAL_BOUNDS);
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    throw new SyntaxError(
      "expected a rate such as 2/s or 30/min, a mean interval such as 30s, or off, got " +
        quote(text),
    );
  }
}

export function generateRate(): ValueParser<"sync", number> {
  return valueParser({
    metavar: "RATE",
    example: "1/s",
    parse: parseGenerateRate,
    format: formatRate,
    complete: () => [OFF],
  });
}
