/** Features that are unavailable on Windows. docs/platforms.md has the same list. */

import { UsageError } from "./exit_codes.ts";

/** Maps each unsupported command to the facility that it needs and that Windows doesn't have. */
export const UNSUPPORTED_ON_WINDOWS = {
  "lab --inventory": "ssh connection sharing",
  "deploy": "ssh connection sharing",
  "test": "process groups and POSIX signals",
  "tokenring lock -- COMMAND": "process groups and POSIX signals",
  "member --socket FILE": "Unix sockets",
} as const;

/** @throws {UsageError} on Windows. */
export function refuseOnWindows(command: keyof typeof UNSUPPORTED_ON_WINDOWS): void {
  if (Deno.build.os !== "windows") return;
  throw new UsageError(
    `'${command}' needs ${UNSUPPORTED_ON_WINDOWS[command]}, so it doesn't work on Windows: use WSL`,
  );
}
