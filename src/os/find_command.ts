/** Resolves a user's command to an executable, as a shell would. */

import { describeFileError } from "./files.ts";
import { isTransient } from "./transient_error.ts";

/** A shell's exit code for a missing command. */
const EXIT_NOT_FOUND = 127;
/** A shell's exit code for a command that can't be run. */
const EXIT_NOT_EXECUTABLE = 126;

/** The search path if PATH isn't set. */
export const DEFAULT_PATH = "/usr/local/bin:/usr/bin:/bin";

/** A command that can't be run. */
export class CommandError extends Error {
  override name = "CommandError";
  /** A shell's exit code: 127 if the command is missing, 126 if it can't be run. */
  readonly exitCode: number;

  constructor(message: string, exitCode: number) {
    super(message);
    this.exitCode = exitCode;
  }
}

/**
 * Returns the path of the program that `command` names: `command` itself if it contains a slash,
 * and otherwise the first match in `searchPath`.
 *
 * @throws {CommandError} if no runnable program is found.
 * @throws {Error} if an I/O error or similar prevented the search.
 */
export async function findCommand(
  command: string,
  searchPath = Deno.env.get("PATH") ?? DEFAULT_PATH,
): Promise<string> {
  const candidates = command.includes("/")
    ? [command]
    : searchPath.split(":").map((folder) => `${folder === "" ? "." : folder}/${command}`);
  let failure = new CommandError(`Command not found: ${command}`, EXIT_NOT_FOUND);
  if (command === "") throw failure;
  let transientError: Error | undefined;
  for (const candidate of candidates) {
    const problem = await checkExecutable(candidate).catch((error) => {
      transientError ??= new Error(`Cannot read ${candidate}: ${describeFileError(error)}`, {
        cause: error,
      });
      return "missing"; // A later folder may contain the command.
    });
    if (problem === null) return candidate;
    if (failure.exitCode === EXIT_NOT_FOUND && problem !== "missing") {
      failure = new CommandError(`Can't run ${candidate}: ${problem}`, EXIT_NOT_EXECUTABLE);
    }
  }
  throw transientError ?? failure;
}

/**
 * Returns why a file can't be run, or null. Whether this particular user may run the file isn't
 * known until it is started.
 */
async function checkExecutable(file: string): Promise<string | null> {
  try {
    const { isFile, isDirectory, mode } = await Deno.stat(file);
    if (isDirectory) return "it is a folder";
    return isFile && ((mode ?? 0) & 0o111) !== 0 ? null : "it is not executable";
  } catch (error) {
    if (isTransient(error)) throw error;
    return error instanceof Deno.errors.PermissionDenied ? "no permission" : "missing";
  }
}

/** Returns the error for a program that was found but failed to start. */
export function startError(command: string, error: unknown): CommandError {
  if (error instanceof Deno.errors.NotFound) {
    // The system doesn't report whether the file or its interpreter is missing.
    const reason = "it no longer exists, or names an interpreter that is missing";
    return new CommandError(`Can't run ${command}: ${reason}`, EXIT_NOT_FOUND);
  }
  const reason = error instanceof Deno.errors.PermissionDenied
    ? "no permission"
    : (error instanceof Error ? error.message : String(error))
      .replace(/^Failed to spawn '.*': /s, "").replace(/ \(os error \d+\)$/, "");
  return new CommandError(`Can't run ${command}: ${reason}`, EXIT_NOT_EXECUTABLE);
}
