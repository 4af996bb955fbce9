/**
 * Takes back what a command has created in advance, if it fails before it has used it.
 *
 * A start that fails changes nothing. So a command validates and binds first, and writes last. What must
 * exist before it is sure to run, such as the folder for its results, is registered here.
 *
 * @module
 */

import { EXIT_FAILURE, EXIT_USAGE } from "./exit_codes.ts";
import type { Terminal } from "./terminal/terminal.ts";

/** What running commands have registered, by their terminals. */
const undos = new WeakMap<Terminal, (() => void)[]>();

/** Calls `undo` if the command throws, or ends with exit code 1 or 2. That may be long after its start,
 * so `undo` must keep whatever has contents by then. It must not throw. */
export function undoOnFailure(terminal: Terminal, undo: () => void): void {
  undos.getOrInsert(terminal, []).push(undo);
}

/** Runs a command and returns its exit code. If it fails, undoes what it has registered, the latest first. */
export async function withRollback(
  terminal: Terminal,
  run: () => Promise<number>,
): Promise<number> {
  let code = EXIT_FAILURE;
  try {
    code = await run();
    return code;
  } finally {
    if (code === EXIT_FAILURE || code === EXIT_USAGE) {
      for (const undo of undos.get(terminal)?.toReversed() ?? []) undo();
    }
  }
}
