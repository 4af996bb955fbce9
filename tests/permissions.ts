/**
 * Lets `deno test` pass without permissions. A test that uses files, sockets, processes or the
 * environment is declared with `ioTest`, and is reported as ignored unless it runs with `-A`:
 *
 * ```ts ignore
 * ioTest("the log survives a restart", async () => {});
 * ```
 *
 * A test module must also load without permissions. So it imports the files that it needs at the
 * top level (`with { type: "text" }`), and looks for tools only if `HAS_PERMISSIONS`.
 */

import { testWithTimeout } from "../scripts/run_tests/default_timeout.ts";
import { useTemporaryStateHome } from "./state_home.ts";

const PERMISSIONS = ["read", "write", "net", "env", "run", "sys", "ffi"] as const;

/** Whether the tests run with `-A`. */
export const HAS_PERMISSIONS = PERMISSIONS.every((name) =>
  Deno.permissions.querySync({ name }).state === "granted"
);

if (HAS_PERMISSIONS) useTemporaryStateHome();

/** Why a test is skipped without them. */
export const NO_PERMISSIONS = "it needs deno test -A";

/** `Deno.test` for a test that needs permissions. */
export const ioTest = (HAS_PERMISSIONS ? testWithTimeout : Deno.test.ignore) as Deno.DenoTest;

/** The value of an environment variable, or undefined if it is unset or may not be read. */
export function optionalEnv(variable: string): string | undefined {
  const { state } = Deno.permissions.querySync({ name: "env", variable });
  return state === "granted" ? Deno.env.get(variable) : undefined;
}
