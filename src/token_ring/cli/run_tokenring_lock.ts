/** Runs `mpcomm tokenring ... lock -- COMMAND`. */

import { EXIT_USAGE } from "../../cli/exit_codes.ts";
import { escapeControls } from "../../cli/quote.ts";
import { catchSignals } from "../../cli/signals.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { checkEnvironmentIsInheritable } from "../../cli/user_command.ts";
import { dieOfInterrupt } from "../../os/controlling_terminal.ts";
import { CommandError } from "../../os/find_command.ts";
import { GuardedCommand } from "../host/guard/guarded_command.ts";
import { LockedRun, type LockedRunResult } from "./locked_run.ts";
import type { TokenringOptions } from "./tokenring_options.ts";

/** Exit code: the lock is taken, and `--try` doesn't wait (EX_TEMPFAIL of sysexits.h). */
export const EXIT_BUSY = 75;
/**
 * Exit code: the lock was lost while the command ran (the code after `EXIT_BUSY`; EX_PROTOCOL in
 * sysexits.h).
 */
export const EXIT_LOST = 76;
/** Exit code: the wait for the lock timed out, as in timeout(1). */
export const EXIT_TIMEOUT = 124;

/** Returns the exit code of a nested request. With `--timeout`, it is that of the futile wait. */
export function nestedLockExitCode({ timeout }: TokenringOptions): number {
  return timeout === undefined ? EXIT_USAGE : EXIT_TIMEOUT;
}

/** Runs the command while holding the lock. Returns the exit code. */
export async function runTokenringLock(
  options: TokenringOptions,
  terminal: Terminal,
): Promise<number> {
  checkEnvironmentIsInheritable();
  const warn = withoutRepeats(terminal);
  // The guard is a second process, and starts up while this one loads everything else.
  const [name, ...args] = options.command;
  const preparing = GuardedCommand.prepare({
    command: name!,
    args,
    warn: (reason) => terminal.warn(escapeControls(reason)),
  });
  const preparedCommand = await preparing.catch(() => null); // Usage errors are reported first.
  try {
    const { asUsageError, checkNesting, createConnector } = await import("./lock_connector.ts");
    const connector = await createConnector(options, terminal, warn);
    const command = await preparing;
    const ring = await connector.computeRingId();
    const refusal = await checkNesting(ring, options.try, warn);
    if (refusal !== null) throw new CommandError(refusal, nestedLockExitCode(options));
    using signals = catchSignals();
    const run = new LockedRun({
      command,
      terminal,
      signals,
      isTry: options.try,
      timeoutMs: options.timeout ?? Infinity,
      ring,
      connector,
      warn,
    });
    const result = await run.run().catch((error) => {
      throw asUsageError(error, options.state);
    });
    return result.type === "stopped" ? signals.exitCode(1) : reportResult(result, terminal);
  } catch (error) {
    return reportFailure(error, terminal);
  } finally {
    await preparedCommand?.close();
    // A shell abandons its script or loop only if the program died of the Ctrl-C.
    if (preparedCommand?.wasInterrupted) dieOfInterrupt();
  }
}

/**
 * Returns a function that prints a warning unless it repeats the last one. A temporary node reports
 * some problems both as its own and as the lock request's.
 */
function withoutRepeats(terminal: Terminal): (reason: string) => void {
  let lastReason = "";
  return (reason) => {
    if (reason !== lastReason) terminal.warn(reason);
    lastReason = reason;
  };
}

function reportFailure(error: unknown, terminal: Terminal): number {
  if (!(error instanceof CommandError)) throw error;
  terminal.error(error.message);
  return error.exitCode;
}

function reportResult(
  result: Exclude<LockedRunResult, { type: "stopped" }>,
  terminal: Terminal,
): number {
  switch (result.type) {
    case "ended":
      return result.code;
    case "lost":
      terminal.error(`the lock was lost while the command ran: ${result.reason}`);
      return EXIT_LOST;
    case "busy":
      terminal.error(`${escapeControls(result.holder)} has the lock (fence ${result.fence})`);
      return EXIT_BUSY;
    case "timeout":
      terminal.error(
        `timed out while waiting for the lock${result.reason === "" ? "" : `: ${result.reason}`}`,
      );
      return EXIT_TIMEOUT;
    case "failed":
      terminal.error(result.reason);
      return result.code;
  }
}
