/** Finds the machines file of `chat`, `gossip` or `tokenring`, and the local node in it. */

import { inputError, UsageError } from "./exit_codes.ts";
import type { GroupMember } from "./members_file.ts";
import { DEFAULT_MACHINES_FILES } from "./node_options.ts";
import { escapeControls, nameList, quote } from "./quote.ts";
import type { Prompt } from "./terminal/prompt.ts";
import type { Terminal } from "./terminal/terminal.ts";

/** The most names that an error message offers. */
const MAX_CHOICES = 8;

/**
 * Returns the value of `--machines`. Without one, looks for a file in the current folder, and tells
 * the user which one it took.
 *
 * @param alternatives The options that would make a file in the current folder unnecessary.
 * @throws {UsageError} if there is no file.
 */
export async function findMachinesFile(
  givenPath: string | undefined,
  terminal: Pick<Terminal, "notice">,
  alternatives = "--machines FILE",
): Promise<string> {
  if (givenPath !== undefined) return givenPath;
  const existingPaths: string[] = [];
  for (const path of DEFAULT_MACHINES_FILES) if (await exists(path)) existingPaths.push(path);
  const [path, otherPath] = existingPaths;
  if (path === undefined) {
    throw new UsageError(
      `no ${DEFAULT_MACHINES_FILES.join(" or ")} in the current folder: create machines.txt ` +
        `with lines such as "ada 127.0.0.1:7001", or use ${alternatives}`,
    );
  }
  const otherNote = otherPath === undefined
    ? ""
    : `; for ${otherPath}, add --machines ${otherPath}`;
  terminal.notice(`Using ${path}${otherNote}`);
  return path;
}

/** A broken link counts as existing, so that it is reported instead of being skipped. */
async function exists(path: string): Promise<boolean> {
  try {
    await Deno.lstat(path);
    return true;
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return false;
    throw inputError(error, path);
  }
}

/**
 * Returns the machine with this name.
 *
 * @throws {UsageError} listing the choices, if the name is missing or unknown.
 */
export function findMachine<Machine extends GroupMember>(
  name: string | undefined,
  machines: readonly Machine[],
): Machine {
  const machine = machines.find((machine) => machine.name === name);
  if (machine !== undefined) return machine;
  throw new UsageError(
    name === undefined
      ? `NAME is missing: choose ${formatChoices(machines)}`
      : `No machine ${quote(name)}: choose ${formatChoices(machines)}`,
  );
}

/**
 * Returns the local node, and asks for its name on a terminal if none was given. Returns null if
 * the input ends or a signal arrives first.
 *
 * @throws {UsageError} listing the choices, if the name is missing or unknown.
 */
export async function chooseLocalNode<Machine extends GroupMember>(
  name: string | undefined,
  machines: readonly Machine[],
  terminal: Terminal,
  prompt: Prompt,
): Promise<Machine | null> {
  if (name !== undefined || !terminal.interactive) return findMachine(name, machines);
  return await prompt.ask(
    `Your name (${formatChoices(machines)})?`,
    (answer) => findMachine(answer, machines),
  );
}

/** Formats the names as `ada, ben or cem`. */
function formatChoices(machines: readonly GroupMember[]): string {
  const names = machines.map(({ name }) => escapeControls(name));
  if (names.length > MAX_CHOICES) return `from ${nameList(names, MAX_CHOICES)}`;
  const lastName = names.pop()!;
  return names.length === 0 ? lastName : `${names.join(", ")} or ${lastName}`;
}
