/** Finds the cause of a program's failure in what its runtime wrote to stderr. */

/** Stack frames are indented. So is the message of a C++ exception, which isn't one. */
const FRAME = /^\s+(?!\s|what\(\))/;

/** Go prints the names of functions without indentation, so its panic is found by this prefix. */
const GO_PANIC = /^(?:panic|fatal error): /;

/** The lines that Node.js and Rust print after an exception. */
const TRAILER = /^(?:\}$|Node\.js v\d|note: .*RUST_BACKTRACE|stack backtrace:)/;

/** How the C library, Python, Java and Node.js say that a file doesn't exist. */
const NOT_FOUND =
  /no such file|no module named|ClassNotFound|load main class|access jarfile|cannot find module/i;

/** How many lines are kept at each end of a long stack trace. */
const KEPT_FRAME_LINES = 4;

/** Whether a text has a stack trace, or names a class such as `KeyError` or `IOException`. */
export function hasException(stderr: string): boolean {
  return /\w(?:Error|Exception)\b|^Traceback |^\s+at .*:\d|^panic: |panicked at/m.test(stderr);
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

/** Returns the words of a command that stderr mentions in an error about a missing file. */
export function findArgumentsNotFound(args: readonly string[], stderr: string): string[] {
  const normalize = (text: string): string => `${text.replace(/[\s"'`:]+/g, " ")} `;
  const errors = stderr.split("\n").filter((line) => NOT_FOUND.test(line)).map(normalize);
  // An argument may be a shell's command line. A number may be that of the error.
  const words = [...args, ...args.flatMap((arg) => arg.split(/\s+/))];
  return words.filter((word) => /\p{L}/u.test(word)).filter((word) => {
    const path = normalize(word.replace(/^(?:\.+\/)+/, ""));
    return errors.some((line) => line.includes(` ${path}`) || line.includes(`/${path}`));
  });
}
