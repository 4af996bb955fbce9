/** Checks for commands that run a user's program: `lock -- COMMAND` and `test -- COMMAND`. */

import { binaryVariables } from "../os/environment.ts";
import { UsageError } from "./exit_codes.ts";
import { quote } from "./quote.ts";

/**
 * Returns the first argument that the parser took as part of the command although it precedes `--`,
 * if any.
 *
 * @param command The command as parsed: the positional arguments on both sides of `--`.
 */
export function findStrayArgument(
  command: readonly string[],
  args: readonly string[],
): string | undefined {
  const separatorIndex = args.indexOf("--");
  return separatorIndex >= 0 && command.length > args.length - separatorIndex - 1
    ? command[0]
    : undefined;
}

/** @throws {UsageError} if an environment variable can't be passed on to the command. */
export function checkEnvironmentIsInheritable(): void {
  const variable = binaryVariables().find(({ isInherited }) => !isInherited);
  if (variable === undefined) return;
  throw new UsageError(
    `the environment variable ${quote(variable.name)} isn't valid UTF-8, and can't be passed to ` +
      "the command: unset it",
  );
}
