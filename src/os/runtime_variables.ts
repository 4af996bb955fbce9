/**
 * The environment variables that would change how Deno runs mpcomm. They are meant for the user's
 * own programs.
 */

/**
 * The variables' names; `*` stands for any suffix. With `COMPLETE`, Deno prints a completion script
 * instead of running a program, and with `SSLKEYLOGFILE` it writes the keys of TLS connections to a
 * file.
 */
export const RUNTIME_VARIABLES: readonly string[] = [
  "DENO_*",
  "NODE_*",
  "OTEL_*",
  "COMPLETE",
  "SSLKEYLOGFILE",
];

/**
 * The exceptions to {@linkcode RUNTIME_VARIABLES}. They select the certificates that mpcomm trusts
 * when it connects to NATS.
 */
export const CERTIFICATE_VARIABLES: readonly string[] = [
  "DENO_CERT",
  "DENO_TLS_CA_STORE",
  "NODE_EXTRA_CA_CERTS",
];

/** Whether a variable must be hidden from the Deno that runs mpcomm. */
export function isRuntimeVariable(name: string): boolean {
  return !CERTIFICATE_VARIABLES.includes(name) &&
    RUNTIME_VARIABLES.some((pattern) =>
      pattern.endsWith("*") ? name.startsWith(pattern.slice(0, -1)) : name === pattern
    );
}
