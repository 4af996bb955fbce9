/** Exit codes and usage errors. */

import { isTransient } from "../os/transient_error.ts";

export const EXIT_SUCCESS = 0;
/** A failure that a retry may fix; in a simulation, also an injected bug that wasn't caught. */
export const EXIT_FAILURE = 1;
/**
 * Incorrect usage or a bad file. Use this code only for errors that a retry can't fix, because the
 * systemd units don't restart a command that exits with it.
 */
export const EXIT_USAGE = 2;
/** A guaranteed property was violated. */
export const EXIT_VIOLATED = 3;

/** The exit codes and their meanings, for the help. */
export const EXIT_CODES: readonly (readonly [code: string, meaning: string])[] = [
  ["0", "success"],
  ["1", "failure that a retry may fix, or an injected bug that wasn't caught"],
  ["2", "wrong usage or a bad file, which a retry can't fix"],
  ["3", "a promised property was violated"],
  ["128+n", "stopped by signal n"],
];

/**
 * Incorrect usage: a bad option, a bad file or an unknown command. The program exits with code 2
 * and prints one line, as in `mpcomm lab: MESSAGE`. The message should name the option, or the file
 * and line, and have no full stop.
 *
 * To report a caught error, use {@linkcode inputError}.
 */
export class UsageError extends Error {
  override readonly name = "UsageError";
}

/**
 * Wraps an error from using a file, folder or address that the user named. Returns a {@linkcode
 * UsageError} (exit code 2) if the input is missing, forbidden or malformed, and a plain error
 * (exit code 1) if a retry may succeed, as with a full disk or a port in use.
 *
 * @param prefix Precedes the message, such as `--log`.
 * @param message Replaces the message of `cause`.
 */
export function inputError(cause: unknown, prefix?: string, message?: string): Error {
  const reason = message ?? (cause instanceof Error ? cause.message : String(cause));
  const text = prefix === undefined ? reason : `${prefix}: ${reason}`;
  return isTransient(cause) ? new Error(text, { cause }) : new UsageError(text, { cause });
}

/** Calls `read`, and wraps any error with {@linkcode inputError}. */
export function withInputError<T>(prefix: string | undefined, read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw inputError(error, prefix);
  }
}
