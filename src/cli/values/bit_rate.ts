/** Parses and formats link rates such as `100Mbit`. */

import type { ValueParser } from "@optique/core/valueparser";
import { quote } from "../quote.ts";
import { valueParser } from "./value_parser.ts";

/** Units in bits per second, largest first. */
const UNITS = { Gbit: 1e9, Mbit: 1e6, kbit: 1e3 } as const;

const RATE_PATTERN = /^(\d{1,9}(?:\.\d{1,6})?)([kMG]bit)(?:\/s)?$/;

const MIN_RATE_TEXT = "8kbit";
const MAX_RATE_TEXT = "100Gbit";

/**
 * Parses a rate in `kbit`, `Mbit` or `Gbit` per second; `/s` is optional.
 *
 * @returns Bytes per second.
 * @throws {SyntaxError} quoting the text, if it is malformed.
 * @throws {RangeError} if the rate is out of range.
 */
export function parseBitRate(text: string): number {
  const [, digits, unit] = RATE_PATTERN.exec(text) ?? [];
  if (digits === undefined) {
    throw new SyntaxError(`expected a rate such as 100Mbit or 500kbit, got ${quote(text)}`);
  }
  const bitsPerSecond = Math.round(Number(digits) * UNITS[unit as keyof typeof UNITS]);
  if (bitsPerSecond < 8 * UNITS.kbit || bitsPerSecond > 100 * UNITS.Gbit) {
    throw new RangeError(
      `expected a rate from ${MIN_RATE_TEXT} to ${MAX_RATE_TEXT}, got ${quote(text)}`,
    );
  }
  return bitsPerSecond / 8;
}

/**
 * Formats a rate in the largest unit in which it is at least 1. Whole numbers of kbit round-trip
 * through {@linkcode parseBitRate}.
 */
export function formatBitRate(bytesPerSecond: number): string {
  const bitsPerSecond = 8 * bytesPerSecond;
  const [unit, unitSize] =
    Object.entries(UNITS).find(([, unitSize]) => bitsPerSecond >= unitSize) ?? ["kbit", 1e3];
  return `${Number((bitsPerSecond / unitSize).toFixed(6))}${unit}`;
}

/** A value parser for a link rate, in bytes per second. */
export function bitRate(): ValueParser<"sync", number> {
  return valueParser({
    metavar: "RATE",
    example: "100Mbit",
    parse: parseBitRate,
    format: formatBitRate,
  });
}
