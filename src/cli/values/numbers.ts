/** Parsers for numeric options: integers, powers of two, ranges, run counts and seconds. */

import type { NonEmptyString } from "@optique/core/nonempty";
import type { ValueParser } from "@optique/core/valueparser";
import type { Millis } from "../../base/process.ts";
import { parseDuration } from "../../os/parse_quantity.ts";
import { quote } from "../quote.ts";
import { valueParser } from "./value_parser.ts";

/** Inclusive bounds. Both are non-negative safe integers. */
export interface Bounds {
  readonly min: number;
  readonly max: number;
}

/** An inclusive range of integers, with `first <= last`. */
export interface NumberRange {
  readonly first: number;
  readonly last: number;
}

const FOREVER = "forever";
const RUN_COUNT_BOUNDS: Bounds = { min: 1, max: 1_000_000_000 };
const MAX_SECONDS = 1_000_000_000;

/**
 * Parses a decimal integer without sign, exponent or spaces.
 *
 * @throws {RangeError} if the text is malformed or out of bounds. The message gives the bounds and
 * quotes the text.
 */
export function parseWholeNumber(text: string, bounds: Bounds): number {
  const number = parseBoundedInteger(text, bounds);
  if (number >= 0) return number;
  throw new RangeError(`expected ${describeBounds(bounds)}, got ${quote(text)}`);
}

export function wholeNumber(metavar: NonEmptyString, bounds: Bounds): ValueParser<"sync", number> {
  return valueParser({
    metavar,
    example: `${bounds.min}`,
    parse: (text) => parseWholeNumber(text, bounds),
    format: String,
  });
}

/** A value parser for a power of two. The bounds must be powers of two as well. */
export function powerOfTwo(metavar: NonEmptyString, bounds: Bounds): ValueParser<"sync", number> {
  const { min, max } = bounds;
  return valueParser({
    metavar,
    example: `${min}`,
    parse(text) {
      const number = parseBoundedInteger(text, bounds);
      if (number > 0 && (number & (number - 1)) === 0) return number;
      throw new RangeError(`expected a power of two from ${min} to ${max}, got ${quote(text)}`);
    },
    format: String,
  });
}

/**
 * Parses `N` or `FIRST..LAST`.
 *
 * @throws {RangeError} quoting the text, if it is malformed, out of bounds or descending.
 */
export function parseNumberRange(text: string, bounds: Bounds): NumberRange {
  const endpoints = text.split("..").map((end) => parseBoundedInteger(end, bounds));
  const [first = NaN, last = first] = endpoints;
  if (endpoints.length <= 2 && first <= last) return { first, last };
  const example = `${bounds.min}..${bounds.max}`;
  throw new RangeError(
    `expected ${describeBounds(bounds)}, or a range such as ${example}, got ${quote(text)}`,
  );
}

/** The inverse of {@linkcode parseNumberRange}. */
export function formatNumberRange({ first, last }: NumberRange): string {
  return first === last ? String(first) : `${first}..${last}`;
}

export function numberRange(
  metavar: NonEmptyString,
  bounds: Bounds,
): ValueParser<"sync", NumberRange> {
  return valueParser({
    metavar,
    example: `${bounds.min}`,
    parse: (text) => parseNumberRange(text, bounds),
    format: formatNumberRange,
  });
}

/** A value parser for a campaign's number of runs. `forever` yields Infinity. */
export function runCount(): ValueParser<"sync", number> {
  return valueParser({
    metavar: "K",
    example: "1",
    parse(text) {
      const runs = text === FOREVER ? Infinity : parseBoundedInteger(text, RUN_COUNT_BOUNDS);
      if (runs > 0) return runs;
      throw new RangeError(
        `expected ${describeBounds(RUN_COUNT_BOUNDS)}, or ${FOREVER}, got ${quote(text)}`,
      );
    },
    format: (runs) => runs === Infinity ? FOREVER : String(runs),
    complete: () => [FOREVER],
  });
}

/**
 * Parses seconds with up to three decimals, or a duration with a unit, such as `2s` or `2m`.
 *
 * @returns Whole milliseconds.
 * @throws {SyntaxError} if the text is malformed, or exceeds a billion seconds.
 */
export function parseSeconds(text: string): Millis {
  const seconds = /^\d+(\.\d{1,3})?$/.test(text) ? Number(text) : NaN;
  if (seconds <= MAX_SECONDS) return Math.round(seconds * 1000);
  if (/^[\d.]+(?:ms|s|m|h)$/.test(text)) return Math.round(parseDuration(text));
  throw new SyntaxError(`expected seconds such as 60 or 0.5, or 2m, got ${quote(text)}`);
}

/** The inverse of {@linkcode parseSeconds}. */
export function formatSeconds(ms: Millis): string {
  return String(ms / 1000);
}

/** A value parser that reads seconds and yields milliseconds. */
export function seconds(): ValueParser<"sync", Millis> {
  return valueParser({
    metavar: "SECONDS",
    example: "60",
    parse: parseSeconds,
    format: formatSeconds,
  });
}

/** Returns NaN if the text isn't an integer within the bounds. */
function parseBoundedInteger(text: string, { min, max }: Bounds): number {
  const number = /^\d{1,16}$/.test(text) ? Number(text) : NaN;
  return number >= min && number <= max ? number : NaN;
}

function describeBounds({ min, max }: Bounds): string {
  return `a whole number from ${min} to ${max}`;
}
