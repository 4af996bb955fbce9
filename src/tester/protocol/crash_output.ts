/** Finds the cause of a program's failure in what its runtime wrote to stderr. */

/** Stack frames are indented. So is the message of a C++ exception, which isn't one. */
const FRAME = /^\s+(?!\s|what\(\))/;

/** Go prints the names of functions without indentation, so its panic is found by this prefix. */
const GO_PANIC = /^(?:panic|fatal error): /;

/** The lines that Node.js and Rust print after an exception. */
const TRAILER = /^(?:\}$|Node\.js v\d|note: .*RUST_BACKTRACE|stack backtrace:)/;

/** How Python, Java, Go, Rust and Ruby start the report of an uncaught exception. */
export const EXCEPTION_MARKERS = [
  "Traceback (most recent",
  "Exception in thread",
  "panic: ",
  "panicked at",
  "terminated with exception",
];

const STACK_TRACE = /^Traceback |^\s+at .*:\d|^panic: |panicked at/m;
const EXCEPTION_CLASS = /\w(?:Error|Exception)\b/;

/** How many lines are kept at each end of a long stack trace. */
const KEPT_FRAME_LINES = 4;

/** Whether a text has a stack trace, or names a class such as `KeyError` or `IOException`. */
export function hasException(stderr: string): boolean {
  return EXCEPTION_CLASS.test(stderr) || STACK_TRACE.test(stderr);
}

export function hasUncaughtException(stderr: string): boolean {
  return EXCEPTION_MARKERS.some((marker) => stderr.includes(marker));
}

/** Returns the lines that name the exceptions of stack traces, caught or not. */
export function findExceptions(lines: readonly string[]): string[] {
  if (!lines.some((line) => STACK_TRACE.test(line))) return [];
  const named = lines.filter((line) => EXCEPTION_CLASS.test(line) && !FRAME.test(line));
  return named.length > 0 ? named : [findErrorLine(lines) ?? lines[0]!];
}

/** Returns the last line that isn't part of a stack trace, which usually names the exception. */
export function findErrorLine(lines: readonly string[]): string | undefined {
  return lines.findLast((line) => GO_PANIC.test(line)) ??
    lines.findLast((line) => !FRAME.test(line) && !TRAILER.test(line));
}

/** Omits the middle of long stack traces, because the exception is above or below them. */
export function shortenStackTraces(lines: readonly string[]): string[] {
  const isOmitted = (i: number): boolean =>
    i >= KEPT_FRAME_LINES && i + KEPT_FRAME_LINES < lines.length &&
    lines.slice(i - KEPT_FRAME_LINES, i + KEPT_FRAME_LINES + 1).every((line) => FRAME.test(line));
  return lines.flatMap((line, i) => {
    if (!isOmitted(i)) return line;
    return isOmitted(i - 1) ? [] : "  ...";
  });
}
