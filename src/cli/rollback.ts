/**
 * Rolls back what a command created during startup, if the command fails before using it.
 *
 * A failed start must change nothing, so a command validates and binds first, and writes last.
 * Anything that it has to create earlier, such as the folder for its results, is registered here.
 */

import { EXIT_FAILURE, EXIT_USAGE } from "./exit_codes.ts";
import type { Terminal } from "./terminal/terminal.ts";

/** The undo actions of each running command, keyed by its terminal. */
const undoActions = new WeakMap<Terminal, (() => void)[]>();

/**
 * Calls `undo` if the command throws, or exits with code 1 or 2. The failure may come long after
 * startup, so `undo` must not delete anything that holds data by then. `undo` must not throw.
 */
export function undoOnFailure(terminal: Terminal, undo: () => void): void {
  undoActions.getOrInsert(terminal, []).push(undo);
}

/**
 * Runs a command and returns its exit code. If the command fails, its undo actions run in reverse
 * order.
 */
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
      for (const undo of undoActions.get(terminal)?.toReversed() ?? []) undo();
    }
  }
}
