/** Runs `mpcomm tokenring ... lock -- COMMAND`. */

import { isUnspecified } from "../../base/address.ts";
import { escapeControls } from "../../cli/quote.ts";
import { createAuthenticator } from "../../cli/secret_option.ts";
import { catchSignals } from "../../cli/signals.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { resolveSocketOptions } from "../../cli/udp_option.ts";
import { checkEnvironmentIsInheritable } from "../../cli/user_command.ts";
import { explainBinding, warnIfExposed } from "../../cli/warnings.ts";
import { CommandError } from "../../os/find_command.ts";
import { GuardedCommand } from "../host/guard/guarded_command.ts";
import { RingConnector, type RingConnectorOptions } from "../host/ring_access.ts";
import { LockedRun, type LockedRunResult } from "./locked_run.ts";
import {
  asUsageError,
  findNodeIndex,
  loadMachines,
  resolveListenAddress,
  resolveNext,
} from "./machines_file.ts";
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

/** Runs the command while holding the lock. Returns the exit code. */
export async function runTokenringLock(
  options: TokenringOptions,
  terminal: Terminal,
): Promise<number> {
  checkEnvironmentIsInheritable();
  const warn = withoutRepeats(terminal);
  const connector = new RingConnector(await loadNodeOptions(options, terminal, warn));
  const command = await prepareCommand(options, terminal);
  if (typeof command === "number") return command;
  try {
    using signals = catchSignals();
    const run = new LockedRun({
      command,
      terminal,
      signals,
      isTry: options.try,
      timeoutMs: options.timeout ?? Infinity,
      connector,
      warn,
    });
    const result = await run.run();
    return result.type === "stopped" ? signals.exitCode(1) : reportResult(result, terminal);
  } catch (error) {
    return reportFailure(error, terminal);
  } finally {
    await command.close();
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

async function loadNodeOptions(
  options: TokenringOptions,
  terminal: Terminal,
  warn: (reason: string) => void,
): Promise<RingConnectorOptions> {
  const { machines: path, name, next, lease, pace, state } = options;
  const machines = await loadMachines(path, (text) => terminal.warn(text));
  const self = findNodeIndex(name, machines);
  const authenticator = await createAuthenticator(options, terminal);
  return {
    machines,
    self,
    next: resolveNext({ next, self }, machines),
    leaseMs: lease,
    startQuorum: options.startQuorum,
    idleHoldMs: pace,
    stateFile: state,
    listen: await resolveListenAddress(options, machines[self]!, terminal),
    deadNames: options.dead,
    socketOptions: resolveSocketOptions(options),
    authenticator,
    onListening: (bound) => {
      const settings = { listen: options.listen, listed: machines[self]!.address };
      explainBinding(settings, bound, terminal);
      const { host } = settings.listen ?? settings.listed;
      const isWidened = isUnspecified(bound.host) && !isUnspecified(host);
      if (isWidened) warnIfExposed(bound.host, authenticator, terminal);
    },
    onEvent: (event) => {
      if (event.type === "warning") warn(event.reason);
    },
  };
}

async function prepareCommand(
  { command: [command, ...args] }: TokenringOptions,
  terminal: Terminal,
): Promise<GuardedCommand | number> {
  try {
    return await GuardedCommand.prepare({ command: command!, args });
  } catch (error) {
    return reportFailure(error, terminal);
  }
}

function reportFailure(error: unknown, terminal: Terminal): number {
  if (!(error instanceof CommandError)) throw asUsageError(error);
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
