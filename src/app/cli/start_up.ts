/**
 * Startup code that every mpcomm process runs first: it checks how Deno was started and overrides
 * Deno's defaults. This module has few imports, so that it runs early and needs no permissions or
 * packages.
 */

import { EXIT_FAILURE, EXIT_USAGE } from "../../cli/exit_codes.ts";
import { describeOldDeno } from "../../os/deno_version.ts";
import { separateEnvironment } from "../../os/environment.ts";
import { keepIgnoringHangUp } from "../../os/hang_up.ts";
import { ignoreSigusr1 } from "../../os/sigusr1.ts";
import { reapOrphansAsInit } from "../../os/subprocess.ts";

/** Deno opens files in /dev, /proc and /sys only if it has all of these permissions. */
const PERMISSIONS = ["read", "write", "net", "env", "sys", "run", "ffi", "import"] as const;

/** Prepares this process, or exits with a one-line error. */
export async function startUp(): Promise<void> {
  // Default to failure: a successful run always sets its exit code explicitly.
  Deno.exitCode = EXIT_FAILURE;
  const runtimeError = describeOldDeno() ?? describeMissingFlag();
  if (runtimeError !== null) exitWith(EXIT_USAGE, runtimeError);
  try {
    separateEnvironment();
    if (Deno.build.os === "windows") return;
    keepIgnoringHangUp();
    ignoreSigxfsz();
    reapOrphansAsInit();
    await ignoreSigusr1();
  } catch (error) {
    exitWith(EXIT_FAILURE, `can't start: ${(error as Error).message}`);
  }
}

/**
 * Makes a write beyond `ulimit -f` fail, as on a full disk, instead of killing the process.
 *
 * The listener must never be removed. Deno looks for it on another thread, possibly after the failed
 * write has been handled, and takes the signal's default action if there is none.
 */
function ignoreSigxfsz(): void {
  Deno.addSignalListener("SIGXFSZ", () => {});
}

/**
 * Returns an error message if a required flag is missing from Deno's command line, or else null.
 */
function describeMissingFlag(): string | null {
  const hasAllPermissions = PERMISSIONS.every((name) => {
    const { state, partial } = Deno.permissions.querySync({ name });
    return state === "granted" && !partial;
  });
  if (!hasAllPermissions) {
    return "needs all permissions: give Deno the flag -A (--allow-all), and no --deny flag";
  }
  if (hasConfig()) return null;
  return "needs its configuration: give 'deno run' or 'deno install' the flag --config with the " +
    "deno.json beside main.ts";
}

/** Whether Deno has loaded deno.json, which enables UDP and maps the package names. */
function hasConfig(): boolean {
  if (!("listenDatagram" in Deno)) return false;
  try {
    if (import.meta.url.endsWith(".ts")) import.meta.resolve("@optique/core");
    return true;
  } catch {
    return false;
  }
}

/** Prints a message without relying on the rest of the program, and exits. */
export function exitWith(code: number, message: string): never {
  try {
    Deno.stderr.writeSync(new TextEncoder().encode(`mpcomm: ${message}\n`));
  } catch {
    // stderr is unusable, so only the exit code reports the error.
  }
  Deno.exit(code);
}
