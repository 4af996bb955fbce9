/** The `--secret-file` option, and the user's own secret, which is its default. */

import { object } from "@optique/core/constructs";
import { join } from "node:path";
import { Authenticator } from "../net/authenticator.ts";
import { describeFileError } from "../os/files.ts";
import { configFolder } from "../os/state_folder.ts";
import { inputError, UsageError } from "./exit_codes.ts";
import { maybe } from "./options.ts";
import { mismatchDescriber } from "./secret_mismatch.ts";
import type { Terminal } from "./terminal/terminal.ts";
import { file } from "./values/path.ts";

/** The environment variable equivalent to `--secret-file`. */
export const SECRET_VARIABLE = "MPCOMM_SECRET_FILE";

/** The value of `--secret-file` that opens a group. */
export const NO_SECRET = "none";

/**
 * The variable in which a lab passes the secret itself to its local
 * processes. The secret may have no file, or a pipe that can't be read a second time.
 */
export const LAB_SECRET_VARIABLE = "MPCOMM_LAB_SECRET";

const CONFIG_FOLDER_REMEDY = "set XDG_CONFIG_HOME to a writable folder, or give --secret-file";

export const secretOptions = object("Secret", secretOption());

/**
 * Declares the option without its help section, for commands that accept it in only one of their
 * forms.
 */
export function secretOption(defaultSecret = "your own, in ~/.config/mpcomm/secret") {
  return {
    secretFile: maybe(
      "--secret-file",
      file(),
      "The group's secret: only processes that have it can take part. With none, anybody can " +
        `(default: ${SECRET_VARIABLE}, if it is set; otherwise ${defaultSecret})`,
    ),
  };
}

/** The values of {@linkcode secretOptions}. */
export interface SecretOptions {
  readonly secretFile?: string | undefined;
}

/** Returns the file that the user has named, {@linkcode NO_SECRET}, or undefined. */
export function findSecretFile(options: SecretOptions): string | undefined {
  return options.secretFile ?? (Deno.env.get(SECRET_VARIABLE) || undefined);
}

/** @throws {UsageError} if the environment names no config folder. */
export function ownSecretPath(): string {
  const folder = configFolder();
  if (folder !== null) return join(folder, "secret");
  throw new UsageError(
    `HOME isn't set, so there is no folder for the secret: ${CONFIG_FOLDER_REMEDY}`,
  );
}

/**
 * Creates the process's authenticator, which warns the user about rejected peers.
 *
 * @param loadedLine The result of {@linkcode loadSecretLine}, if the caller has read the file.
 * @throws {UsageError} if there is no usable secret.
 */
export async function createAuthenticator(
  options: SecretOptions,
  terminal: Terminal,
  loadedLine?: string | null,
): Promise<Authenticator> {
  const line = loadedLine === undefined ? await loadSecretLine(options) : loadedLine;
  const cipher = line === null
    ? null
    : (await import("../net/secret_file.ts")).cipherFromSecretLine(line);
  const describeMismatch = mismatchDescriber(findSecretFile(options));
  return new Authenticator(cipher, (mismatch) => {
    const reason = describeMismatch(mismatch);
    terminal.event({ event: "warning", reason });
    terminal.warn(reason);
  });
}

/**
 * Returns the secret for the processes of a lab, or null for an open group. By default it is a new
 * one, so that the user's own stays in its file.
 *
 * @throws {UsageError} if the file that the user has named has no usable secret.
 */
export async function chooseLabSecret(options: SecretOptions): Promise<string | null> {
  if (findSecretFile(options) !== undefined) return await loadSecretLine(options);
  return (await import("../net/secret_file.ts")).newSecret(null);
}

/**
 * Returns the group's secret as text, or null if the group is open. Call it only once, since the
 * file may be a pipe.
 *
 * @throws {UsageError} if there is no usable secret.
 */
export async function loadSecretLine(options: SecretOptions): Promise<string | null> {
  const isFromOption = options.secretFile !== undefined;
  const labSecret = isFromOption ? undefined : Deno.env.get(LAB_SECRET_VARIABLE);
  if (labSecret) return labSecret;
  const namedPath = findSecretFile(options);
  if (namedPath === NO_SECRET) return null;
  if (namedPath?.includes("mpcomm-secret-1-")) {
    throw new UsageError("--secret-file takes the name of a file, not the secret itself");
  }
  const { readSecretLine } = await import("../net/secret_file.ts");
  const path = namedPath ?? await ensureOwnSecret();
  return await readSecretLine(path).catch((error: Error) => {
    const sourceNote = namedPath && !isFromOption ? ` (from ${SECRET_VARIABLE})` : "";
    throw inputError(error, undefined, error.message + sourceNote);
  });
}

/** Creates the user's own secret if it is missing, and returns its path. */
async function ensureOwnSecret(): Promise<string> {
  const path = ownSecretPath();
  if (await Deno.lstat(path).catch(() => null) !== null) return path;
  const { createSecretFile, newSecret } = await import("../net/secret_file.ts");
  try {
    createSecretFile(path, newSecret(null));
  } catch (error) {
    const problem = `can't create the secret ${path} (${describeFileError(error)})`;
    throw inputError(error, undefined, `${problem}: ${CONFIG_FOLDER_REMEDY}`);
  }
  return path;
}
