/**
 * The option with which a command takes part in a closed group.
 *
 * @module
 */

import { object } from "@optique/core/constructs";
import { Door } from "../host/door.ts";
import { inputError, UsageError } from "./exit_codes.ts";
import { maybe } from "./options.ts";
import { quote } from "./quote.ts";
import type { Terminal } from "./terminal/terminal.ts";
import { file } from "./values/path.ts";

/** The variable that stands for the option. */
export const SECRET_VARIABLE = "MPCOMM_SECRET_FILE";

/** The variable in which a lab gives the secret itself to its processes on this machine. They can't
 * read the lab's file if that was a pipe. */
export const LAB_SECRET_VARIABLE = "MPCOMM_LAB_SECRET";

/** The option, for the parser of a command. */
export const secretOptions = object("Closed group", secretOption());

/** The same for commands that have it in only one of their forms.
 *
 * @param otherwise Who can take part without it. */
export function secretOption(otherwise = "anybody can") {
  return {
    secretFile: maybe(
      "--secret-file",
      file(),
      "The group's secret, from mpcomm secret: only those who have it can take part (default: the " +
        `file in ${SECRET_VARIABLE}, if it is set; otherwise ${otherwise})`,
    ),
  };
}

/** The file of the group's secret; undefined if the group is open. */
export function secretFileOf(options: SecretOptions): string | undefined {
  return options.secretFile ?? (Deno.env.get(SECRET_VARIABLE) || undefined);
}

/** The values of {@linkcode secretOptions}. */
export interface SecretOptions {
  /** The file that was named. */
  readonly secretFile?: string | undefined;
}

/** The door of a process, which warns its user of others that can't take part.
 *
 * @throws {UsageError} if there is no secret in the file. */
export async function openDoor(options: SecretOptions, terminal: Terminal): Promise<Door> {
  const line = options.secretFile === undefined ? Deno.env.get(LAB_SECRET_VARIABLE) : undefined;
  const seal = line === undefined
    ? await read(options, terminal, ({ readSecretFile }) => readSecretFile)
    : (await import("../host/secret_file.ts")).sealOf(line);
  return new Door(seal, (reason) => {
    terminal.event({ event: "warning", reason });
    terminal.warn(reason);
  });
}

/** The line of the group's secret, for the processes of a lab; null if none is given.
 *
 * @throws {UsageError} if there is no secret in the file. */
export async function secretLineOf(
  options: SecretOptions,
  terminal: Terminal,
): Promise<string | null> {
  return await read(options, terminal, ({ readSecretLine }) => readSecretLine);
}

/** Reads the file once, since it may be a pipe. */
async function read<Secret>(
  options: SecretOptions,
  terminal: Terminal,
  reader: (files: typeof import("../host/secret_file.ts")) => (path: string) => Promise<Secret>,
): Promise<Secret | null> {
  const path = secretFileOf(options);
  if (path === undefined) return null;
  if (path.startsWith("mpcomm-secret-")) {
    throw new UsageError("--secret-file takes the name of a file, not the secret itself");
  }
  // Only closed groups need to load the ciphers.
  const files = await import("../host/secret_file.ts");
  try {
    const secret = await reader(files)(path);
    if (await files.isReadByOthers(path)) {
      terminal.warn(`other users can read the secret in ${quote(path)}: run chmod 600 on it`);
    }
    return secret;
  } catch (error) {
    const from = options.secretFile === undefined ? ` (from ${SECRET_VARIABLE})` : "";
    throw inputError(error, undefined, (error as Error).message + from);
  }
}
