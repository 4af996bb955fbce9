/** Parsers for quantities: durations, byte sizes, percentages and rates. */

import type { ValueParser } from "@optique/core/valueparser";
import type { Millis } from "../../base/process.ts";
import {
  type DurationRange,
  formatDuration,
  formatPercentage,
  parseDuration,
  parseDurationRange,
  parsePercentage,
} from "../../os/parse_quantity.ts";
import { quote } from "../quote.ts";
import type { Bounds } from "./numbers.ts";
import { valueParser } from "./value_parser.ts";

const OFF = "off";

const SIZE_PATTERN = /^(\d{1,16})(B|KiB|MiB|GiB)?$/;
const DECIMAL_SIZE_PATTERN = /^\d+(?:k|K|kB|KB|M|MB|G|GB)$/;
const KIB_BYTES = 1024;
const MIB_BYTES = 1024 * KIB_BYTES;
const GIB_BYTES = 1024 * MIB_BYTES;
const RATE_PATTERN = /^(\d{1,9}(?:\.\d{1,9})?|\.\d{1,9})\/(s|min|h)$/;
const UNIT_SECONDS: Readonly<Record<string, number>> = { s: 1, min: 60, h: 3600 };
const MAX_RATE_PER_SECOND = 1000;
/** Once an hour. */
const MIN_RATE_PER_SECOND = 1 / 3600;

/**
 * Parses a duration such as `250ms` or `2m`.
 *
 * @throws {SyntaxError} if the text is not a duration.
 * @throws {RangeError} giving the bounds, if the duration is outside them.
 */
export function parseBoundedDuration(text: string, { minMs, maxMs }: DurationRange): Millis {
  const ms = parseDuration(text);
  if (ms >= minMs && ms <= maxMs) return ms;
  throw new RangeError(
    `expected a duration from ${formatBounds({ minMs, maxMs })}, got ${quote(text)}`,
  );
}

/**
 * Parses an interval: either a fixed duration (`10ms`), or a range from which durations are chosen
 * at random (`5-20ms` or `5ms-1s`).
 *
 * @throws {SyntaxError} if the text is neither.
 * @throws {RangeError} if the interval can exceed `maxMs`.
 */
export function parseInterval(text: string, maxMs: Millis): DurationRange {
  const range = parseDurationRange(text);
  if (range.maxMs <= maxMs) return range;
  throw new RangeError(
    `expected a duration from ${formatBounds({ minMs: 0, maxMs })}, got ${quote(text)}`,
  );
}

/** The inverse of {@linkcode parseInterval}. */
export function formatInterval({ minMs, maxMs }: DurationRange): string {
  if (minMs === maxMs) return formatDuration(minMs);
  const minText = formatDuration(minMs);
  const maxText = formatDuration(maxMs);
  const isSameUnit = minText.replace(/[\d.]+/, "") === maxText.replace(/[\d.]+/, "");
  return `${isSameUnit ? parseFloat(minText) : minText}-${maxText}`;
}

/** A value parser for a bounded duration, in milliseconds. */
export function duration(bounds: DurationRange): ValueParser<"sync", Millis> {
  return valueParser({
    metavar: "DURATION",
    example: formatDuration(bounds.minMs),
    parse: (text) => parseBoundedDuration(text, bounds),
    format: formatDuration,
  });
}

/** A value parser for an interval of at most `maxMs`. */
export function interval(maxMs: Millis): ValueParser<"sync", DurationRange> {
  return valueParser({
    metavar: "INTERVAL",
    example: "0ms",
    parse: (text) => parseInterval(text, maxMs),
    format: formatInterval,
  });
}

/** Formats bounds for help and error messages: `10ms to 1m`. */
export function formatBounds({ minMs, maxMs }: DurationRange): string {
  return `${formatDuration(minMs)} to ${formatDuration(maxMs)}`;
}

/** Like {@linkcode duration}, but a number without a unit means seconds. */
export function durationOrSeconds(bounds: DurationRange): ValueParser<"sync", Millis> {
  return valueParser({
    metavar: "DURATION",
    example: formatDuration(bounds.minMs),
    parse: (text) => parseBoundedDuration(/^\d+(\.\d+)?$/.test(text) ? `${text}s` : text, bounds),
    format: formatDuration,
  });
}

/**
 * Like {@linkcode duration}, but also accepts `off` and `none`, which yield null. Null is formatted
 * as `offKeyword`.
 */
export function durationOrOff(
  bounds: DurationRange,
  offKeyword = OFF,
): ValueParser<"sync", Millis | null> {
  return valueParser({
    metavar: "DURATION",
    example: formatDuration(bounds.minMs),
    parse: (text) => text === OFF || text === "none" ? null : parseBoundedDuration(text, bounds),
    format: (ms) => ms === null ? offKeyword : formatDuration(ms),
    complete: () => [offKeyword],
  });
}

/**
 * Parses an integer size in bytes, KiB, MiB or GiB. `KB` and `MB` are rejected, because they may
 * mean either 1000 or 1024.
 *
 * @throws {RangeError} quoting the text, if it is malformed or out of bounds.
 */
export function parseByteSize(text: string, { min, max }: Bounds): number {
  const [, digits, unit] = SIZE_PATTERN.exec(text) ?? [];
  const sizeBytes = digits === undefined ? NaN : Number(digits) * unitBytes(unit);
  if (sizeBytes >= min && sizeBytes <= max) return sizeBytes;
  const units = max < GIB_BYTES ? "KiB and MiB" : "KiB, MiB and GiB";
  const hint = DECIMAL_SIZE_PATTERN.test(text) ? ` (units are ${units})` : "";
  throw new RangeError(
    `expected a size from ${min} to ${formatByteSize(max)}, such as 64KiB, got ${
      quote(text)
    }${hint}`,
  );
}

/** Formats a size in the largest unit that divides it. Plain bytes have no unit. */
export function formatByteSize(sizeBytes: number): string {
  if (sizeBytes > 0 && sizeBytes % GIB_BYTES === 0) return `${sizeBytes / GIB_BYTES}GiB`;
  if (sizeBytes > 0 && sizeBytes % MIB_BYTES === 0) return `${sizeBytes / MIB_BYTES}MiB`;
  if (sizeBytes > 0 && sizeBytes % KIB_BYTES === 0) return `${sizeBytes / KIB_BYTES}KiB`;
  return `${sizeBytes}`;
}

export function byteSize(bounds: Bounds): ValueParser<"sync", number> {
  return valueParser({
    metavar: "BYTES",
    example: `${bounds.min}`,
    parse: (text) => parseByteSize(text, bounds),
    format: formatByteSize,
  });
}

function unitBytes(unit: string | undefined): number {
  if (unit === "GiB") return GIB_BYTES;
  if (unit === "MiB") return MIB_BYTES;
  return unit === "KiB" ? KIB_BYTES : 1;
}

/** A value parser that reads `0%` to `100%` and yields a fraction from 0 to 1. */
export function percentage(): ValueParser<"sync", number> {
  return valueParser({
    metavar: "PERCENT",
    example: "0%",
    parse: parsePercentage,
    format: formatPercentage,
  });
}

/**
 * Parses `off`, or a decimal number with the unit `/s`, `/min` or `/h`.
 *
 * @returns The rate per second, or 0 for `off`.
 * @throws {SyntaxError} quoting the text, if it is malformed.
 * @throws {RangeError} if the rate is below 1/h or above 1000/s.
 */
export function parseRate(text: string): number {
  if (text === OFF) return 0;
  const [, digits, unit] = RATE_PATTERN.exec(text) ?? [];
  if (digits === undefined || unit === undefined) {
    throw new SyntaxError(
      `expected a rate such as 2/s, 0.5/s or 30/min, or off, got ${quote(text)}`,
    );
  }
  const perSecond = Number(digits) / UNIT_SECONDS[unit]!;
  if (perSecond >= MIN_RATE_PER_SECOND && perSecond <= MAX_RATE_PER_SECOND) return perSecond;
  throw new RangeError(
    `expected a rate from 1/h to ${MAX_RATE_PER_SECOND}/s, or off, got ${quote(text)}`,
  );
}

/** Formats a rate in the smallest unit in which it is at least 1, rounded to six decimals. */
export function formatRate(perSecond: number): string {
  if (perSecond === 0) return OFF;
  const unit = perSecond >= 1 ? "s" : perSecond * 60 >= 1 ? "min" : "h";
  return `${Number((perSecond * UNIT_SECONDS[unit]!).toFixed(6))}/${unit}`;
}
