/**
 * What can't work on Windows, and is refused there. The README lists the same.
 *
 * @module
 */

import { UsageError } from "./exit_codes.ts";

/** Each form of a command, and what it needs that Windows lacks. */
export const UNSUPPORTED_ON_WINDOWS = {
  "lab --inventory": "ssh connection sharing",
  "deploy": "ssh connection sharing",
  "test": "process groups and POSIX signals",
  "tokenring lock -- COMMAND": "process groups and POSIX signals",
  "member --socket FILE": "Unix sockets",
} as const;

/** @throws {UsageError} on Windows. */
export function refuseOnWindows(form: keyof typeof UNSUPPORTED_ON_WINDOWS): void {
  if (Deno.build.os !== "windows") return;
  throw new UsageError(
    `'${form}' needs ${UNSUPPORTED_ON_WINDOWS[form]}, so it doesn't work on Windows: use WSL`,
  );
}
