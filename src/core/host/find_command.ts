/**
 * Finds the program of a user's command, as a shell would.
 *
 * @module
 */

import { fileReason } from "./files.ts";
import { isTransient } from "./transient_error.ts";

/** A shell's exit code for a missing command. */
const EXIT_NOT_FOUND = 127;
/** A shell's exit code for a command that can't be run. */
const EXIT_NOT_EXECUTABLE = 126;

/** Where to look for commands if PATH isn't set. */
const PATH_DEFAULT = "/usr/local/bin:/usr/bin:/bin";

/** A command that can't be run. */
export class CommandError extends Error {
  override name = "CommandError";
  /** A shell's exit code: 127 if it isn't there, 126 if it can't be run. */
  readonly exitCode: number;

  constructor(message: string, exitCode: number) {
    super(message);
    this.exitCode = exitCode;
  }
}

/**
 * Returns the path of the program that `command` names: itself if it contains a slash, otherwise
 * the first match in `path`, by default PATH.
 *
 * @throws {CommandError} if there is none.
 * @throws {Error} if that is unknown, because of an I/O error or the like.
 */
export async function findCommand(
  command: string,
  path = Deno.env.get("PATH") ?? PATH_DEFAULT,
): Promise<string> {
  const candidates = command.includes("/")
    ? [command]
    : path.split(":").map((folder) => `${folder === "" ? "." : folder}/${command}`);
  let failure = new CommandError(`Command not found: ${command}`, EXIT_NOT_FOUND);
  if (command === "") throw failure;
  let transient: Error | undefined;
  for (const candidate of candidates) {
    const obstacle = await obstacleTo(candidate).catch((error) => {
      transient ??= new Error(`Cannot read ${candidate}: ${fileReason(error)}`, { cause: error });
      return "missing"; // A later folder may have it.
    });
    if (obstacle === null) return candidate;
    if (failure.exitCode === EXIT_NOT_FOUND && obstacle !== "missing") {
      failure = new CommandError(`Can't run ${candidate}: ${obstacle}`, EXIT_NOT_EXECUTABLE);
    }
  }
  throw transient ?? failure;
}

/** Why a file can't be run, or null. Whether this particular user may run it only shows on
 * trying. */
async function obstacleTo(file: string): Promise<string | null> {
  try {
    const { isFile, isDirectory, mode } = await Deno.stat(file);
    if (isDirectory) return "it is a folder";
    return isFile && ((mode ?? 0) & 0o111) !== 0 ? null : "it is not executable";
  } catch (error) {
    if (isTransient(error)) throw error;
    return error instanceof Deno.errors.PermissionDenied ? "no permission" : "missing";
  }
}

/** The error if the program at `file` was found but could not be started. */
export function startError(command: string, error: unknown): CommandError {
  if (error instanceof Deno.errors.NotFound) {
    // Or the file itself has vanished; the system doesn't say which.
    const reason = "it has vanished, or names an interpreter that is missing";
    return new CommandError(`Can't run ${command}: ${reason}`, EXIT_NOT_FOUND);
  }
  const reason = error instanceof Deno.errors.PermissionDenied
    ? "no permission"
    : (error instanceof Error ? error.message : String(error))
      .replace(/^Failed to spawn '.*': /s, "").replace(/ \(os error \d+\)$/, "");
  return new CommandError(`Can't run ${command}: ${reason}`, EXIT_NOT_EXECUTABLE);
}
