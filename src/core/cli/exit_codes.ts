/**
 * The program's exit codes, and the error that stands for wrong usage.
 *
 * @module
 */

import { isTransient } from "../host/transient_error.ts";

/** Success. */
export const EXIT_SUCCESS = 0;
/** A failure that a retry may fix; in a simulation, also an injected bug that wasn't caught. */
export const EXIT_FAILURE = 1;
/** Wrong usage or a bad file. Only for what a retry can't fix: the systemd units don't restart a
 * command after it. */
export const EXIT_USAGE = 2;
/** A promised property was violated. */
export const EXIT_VIOLATED = 3;

/** Each code, or kind of code, and what it means. */
export const EXIT_CODES: readonly (readonly [code: string, means: string])[] = [
  ["0", "success"],
  ["1", "failure that a retry may fix, or an injected bug that wasn't caught"],
  ["2", "wrong usage or a bad file, which a retry can't fix"],
  ["3", "a promised property was violated"],
  ["128+n", "stopped by signal n"],
];

/**
 * Wrong usage: a bad option, a bad file, an unknown command. The program ends with exit code 2 and
 * prints the message on one line after the name of the command, as in `mpcomm lab: MESSAGE`, so
 * the message names the option or the file and line, and has no full stop.
 *
 * To report an error that was caught, use {@linkcode inputError}.
 */
export class UsageError extends Error {
  override readonly name = "UsageError";
}

/**
 * The error to throw after a file, folder or address that the user named couldn't be used: a
 * {@linkcode UsageError} (exit code 2) if it is missing, forbidden or malformed, and a plain error
 * (exit code 1) if a retry may succeed, as with a full disk or a port in use.
 *
 * @param cause The error that was caught.
 * @param place Goes before the message, such as `--log`.
 * @param message Replaces the message of `cause`.
 */
export function inputError(cause: unknown, place?: string, message?: string): Error {
  const reason = message ?? (cause instanceof Error ? cause.message : String(cause));
  const text = place === undefined ? reason : `${place}: ${reason}`;
  return isTransient(cause) ? new Error(text, { cause }) : new UsageError(text, { cause });
}
