/** The `--secret-file` option, which lets a command take part in a closed group. */

import { object } from "@optique/core/constructs";
import { Authenticator } from "../net/authenticator.ts";
import { inputError, UsageError } from "./exit_codes.ts";
import { maybe } from "./options.ts";
import { quote } from "./quote.ts";
import type { Terminal } from "./terminal/terminal.ts";
import { file } from "./values/path.ts";

/** The environment variable equivalent to `--secret-file`. */
export const SECRET_VARIABLE = "MPCOMM_SECRET_FILE";

/**
 * The variable in which a lab passes the secret itself to its local processes. The secret file may
 * be a pipe, which those processes couldn't read a second time.
 */
export const LAB_SECRET_VARIABLE = "MPCOMM_LAB_SECRET";

export const secretOptions = object("Closed group", secretOption());

/**
 * Declares the option without its help section, for commands that accept it in only one of their
 * forms.
 *
 * @param accessWithoutSecret Help text that says who can take part without a secret.
 */
export function secretOption(accessWithoutSecret = "anybody can") {
  return {
    secretFile: maybe(
      "--secret-file",
      file(),
      "The group's secret, from mpcomm secret: only processes that have it can take part " +
        `(default: the file in ${SECRET_VARIABLE}, if it is set; otherwise ${accessWithoutSecret})`,
    ),
  };
}

/** Returns the path of the secret file, or undefined if the group is open. */
export function findSecretFile(options: SecretOptions): string | undefined {
  return options.secretFile ?? (Deno.env.get(SECRET_VARIABLE) || undefined);
}

/** The values of {@linkcode secretOptions}. */
export interface SecretOptions {
  readonly secretFile?: string | undefined;
}

/**
 * Creates the process's authenticator, which warns the user about rejected peers.
 *
 * @param loadedLine The result of {@linkcode loadSecretLine}, if the caller has read the file.
 * @throws {UsageError} if the file contains no secret.
 */
export async function createAuthenticator(
  options: SecretOptions,
  terminal: Terminal,
  loadedLine: string | null = null,
): Promise<Authenticator> {
  const labSecret = options.secretFile === undefined
    ? Deno.env.get(LAB_SECRET_VARIABLE)
    : undefined;
  const line = loadedLine ?? labSecret;
  const cipher = line === undefined
    ? await loadSecret(options, terminal, ({ readSecretFile }) => readSecretFile)
    : (await import("../net/secret_file.ts")).cipherFromSecretLine(line);
  return new Authenticator(cipher, (reason) => {
    terminal.event({ event: "warning", reason });
    terminal.warn(reason);
  });
}

/**
 * Returns the group's secret as text, for a lab to pass to its processes, or null if the group is
 * open.
 *
 * @throws {UsageError} if the file contains no secret.
 */
export async function loadSecretLine(
  options: SecretOptions,
  terminal: Terminal,
): Promise<string | null> {
  return await loadSecret(options, terminal, ({ readSecretLine }) => readSecretLine);
}

/**
 * Loads the secret, or returns null if the group is open. Reads the file only once, since it may be
 * a pipe.
 */
async function loadSecret<Secret>(
  options: SecretOptions,
  terminal: Terminal,
  selectReader: (
    secretFileModule: typeof import("../net/secret_file.ts"),
  ) => (path: string) => Promise<Secret>,
): Promise<Secret | null> {
  const path = findSecretFile(options);
  if (path === undefined) return null;
  if (path.startsWith("mpcomm-secret-")) {
    throw new UsageError("--secret-file takes the name of a file, not the secret itself");
  }
  // Only closed groups need to load the ciphers.
  const secretFileModule = await import("../net/secret_file.ts");
  try {
    const secret = await selectReader(secretFileModule)(path);
    if (await secretFileModule.isReadableByOthers(path)) {
      terminal.warn(`other users can read the secret in ${quote(path)}: run chmod 600 on it`);
    }
    return secret;
  } catch (error) {
    const sourceNote = options.secretFile === undefined ? ` (from ${SECRET_VARIABLE})` : "";
    throw inputError(error, undefined, (error as Error).message + sourceNote);
  }
}
