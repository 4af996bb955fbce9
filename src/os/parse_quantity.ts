/**
 * Parses and formats durations and percentages: `250ms`, `1.5s`, `1%`.
 *
 * A unit is never optional: an experiment can't afford to guess whether a bare `250` means
 * milliseconds or seconds. Decimals are scaled in decimal, so `70us` is exactly the number `0.07`
 * and formatted values read back as the same number.
 *
 * ```ts
 * import { formatDuration, parseDuration, parsePercentage } from "./parse_quantity.ts";
 *
 * console.assert(parseDuration("1.5s") === 1500);
 * console.assert(formatDuration(0.25) === "250us");
 * console.assert(parsePercentage("1%") === 0.01);
 * ```
 */

import type { Millis } from "../base/process.ts";

/** A range of durations, with `minMs <= maxMs`. */
export interface DurationRange {
  readonly minMs: Millis;
  readonly maxMs: Millis;
}

const NUMBER_PATTERN = /^(?:\d+(?:\.\d+)?|\.\d+)$/;
const DURATION_PATTERN = /^(\d+(?:\.\d+)?|\.\d+)(us|ms|s|m|h)$/;
const PERCENTAGE_PATTERN = /^(\d+(?:\.\d+)?|\.\d+)%$/;
const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;

/**
 * The longest accepted duration: 2^31 - 1 ms, nearly 25 days. With a longer delay, a JavaScript
 * timer fires immediately.
 */
export const MAX_DURATION_MS: Millis = 2 ** 31 - 1;

/**
 * Parses a decimal number with the unit `us`, `ms`, `s`, `m` or `h`.
 *
 * @returns Milliseconds, from 0 to {@linkcode MAX_DURATION_MS}.
 * @throws {SyntaxError} quoting the text, if it is anything else.
 */
export function parseDuration(text: string): Millis {
  const [, digits, unit] = DURATION_PATTERN.exec(text) ?? [];
  if (digits === undefined || unit === undefined) throw invalidDurationError(text);
  const ms = toMillis(digits, unit);
  if (ms > MAX_DURATION_MS) {
    throw new SyntaxError(`${quote(text)} is too long: use at most 24 days`);
  }
  return ms;
}

/**
 * Parses a duration, such as `20ms`, or a range, such as `5-20ms` or `500us-2ms`. The lower bound
 * may omit its unit if both bounds use the same one.
 *
 * @throws {SyntaxError} if the text is malformed, or the range is descending.
 */
export function parseDurationRange(text: string): DurationRange {
  const dashIndex = text.indexOf("-");
  if (dashIndex <= 0) {
    const ms = parseDuration(text);
    return { minMs: ms, maxMs: ms };
  }
  const minText = text.slice(0, dashIndex);
  const maxText = text.slice(dashIndex + 1);
  const maxMs = parseDuration(maxText);
  const unit = DURATION_PATTERN.exec(maxText)?.[2] ?? "";
  const minMs = parseDuration(NUMBER_PATTERN.test(minText) ? minText + unit : minText);
  if (minMs > maxMs) {
    throw new SyntaxError(`The range ${quote(text)} starts above its end`);
  }
  return { minMs, maxMs };
}

/**
 * Formats a duration in `us`, `ms` or `s`, choosing the largest unit that gives a value of at least
 * 1. Whole minutes are formatted in `m`. Rounds to the nanosecond.
 *
 * @throws {RangeError} if the duration is negative or not finite.
 */
export function formatDuration(ms: Millis): string {
  if (!Number.isFinite(ms) || ms < 0) throw new RangeError(`Not a duration in milliseconds: ${ms}`);
  if (ms >= MINUTE_MS && ms % MINUTE_MS === 0) return `${ms / MINUTE_MS}m`;
  const rounded = ms.toFixed(6);
  if (Number(rounded) === 0) return "0ms";
  if (ms < 1) return `${Number(`${rounded}e3`)}us`;
  if (ms < 1000) return `${Number(rounded)}ms`;
  return `${Number(`${rounded}e-3`)}s`;
}

/**
 * Parses a percentage from `0%` to `100%`, with optional decimals.
 *
 * @returns A fraction from 0 to 1.
 * @throws {SyntaxError} quoting the text, if it is anything else.
 */
export function parsePercentage(text: string): number {
  const digits = PERCENTAGE_PATTERN.exec(text)?.[1];
  if (digits === undefined) throw invalidPercentageError(text);
  const fraction = Number(`${digits}e-2`);
  if (fraction > 1) throw new SyntaxError(`${quote(text)} is more than 100%`);
  return fraction;
}

/**
 * Formats a fraction as a percentage, rounded to six decimals.
 *
 * @throws {RangeError} if the fraction is not between 0 and 1.
 */
export function formatPercentage(fraction: number): string {
  if (!(fraction >= 0 && fraction <= 1)) {
    throw new RangeError(`Not a share between 0 and 1: ${fraction}`);
  }
  return `${Number(`${fraction.toFixed(8)}e2`)}%`;
}

/** Scales by moving the decimal point, which avoids rounding. */
function toMillis(digits: string, unit: string): Millis {
  switch (unit) {
    case "us":
      return Number(`${digits}e-3`);
    case "ms":
      return Number(digits);
    case "s":
      return Number(`${digits}e3`);
    case "m":
      return Number(digits) * MINUTE_MS;
    default:
      return Number(digits) * HOUR_MS;
  }
}

function invalidDurationError(text: string): SyntaxError {
  if (text === "") return new SyntaxError("A duration is empty: write one such as 250ms");
  if (NUMBER_PATTERN.test(text)) {
    return new SyntaxError(`${quote(text)} has no unit: write ${text}ms or ${text}s`);
  }
  if (DURATION_PATTERN.test(text.replace(/^-/, ""))) {
    return new SyntaxError(`${quote(text)} is negative: a duration is 0 or more`);
  }
  return new SyntaxError(
    `${quote(text)} is not a duration: write a number and a unit (us, ms, s, m, h), such as 250ms`,
  );
}

function invalidPercentageError(text: string): SyntaxError {
  if (text === "") return new SyntaxError("A percentage is empty: write one such as 1%");
  if (NUMBER_PATTERN.test(text)) {
    return new SyntaxError(`${quote(text)} has no percent sign: write ${percentHint(text)}`);
  }
  if (PERCENTAGE_PATTERN.test(text.replace(/^-/, ""))) {
    return new SyntaxError(`${quote(text)} is negative: a percentage is from 0% to 100%`);
  }
  return new SyntaxError(
    `${
      quote(text)
    } is not a percentage: write a number from 0 to 100 and a percent sign, such as 1%`,
  );
}

/**
 * Suggests what the user meant by a bare number: `0.01` is most likely a fraction, and `5` a
 * percentage.
 */
function percentHint(text: string): string {
  const value = Number(text);
  return value <= 1 ? `${formatPercentage(value)} for a share of ${text}` : `${text}%`;
}

function quote(text: string): string {
  return JSON.stringify(text);
}
