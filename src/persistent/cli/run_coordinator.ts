/**
 * What `mpcomm coordinator` does.
 *
 * @module
 */

import { openDoor } from "../../core/cli/secret_option.ts";
import { serve } from "../../core/cli/service.ts";
import { isInBackground } from "../../core/cli/terminal/standard_input.ts";
import { quote } from "../../core/cli/quote.ts";
import { catchSignals } from "../../core/cli/signals.ts";
import type { Terminal } from "../../core/cli/terminal/terminal.ts";
import { UsageError } from "../../core/cli/exit_codes.ts";
import { formatSeconds } from "../../core/cli/values/numbers.ts";
import type { Door } from "../../core/host/door.ts";
import { type Address, formatAddress, isUnspecified } from "../../core/protocol/address.ts";
import { CoordinatorHost } from "../host/coordinator_host.ts";
import { SqliteMessageLog } from "../host/sqlite_message_log.ts";
import { IN_MEMORY } from "../host/sqlite_schema.ts";
import type { CoordinatorOptions } from "./coordinator_command.ts";
import { removeMember } from "./ask_coordinator.ts";
import { reportEvent, reportStatus } from "./coordinator_story.ts";
import { type CoordinatorConfig, loadCoordinatorConfig } from "./persistent_config.ts";
import { COORDINATOR_METRICS } from "./persistent_metrics.ts";
import { tellReach, warnIfExposed, warnOfMalformed } from "../../core/cli/warnings.ts";

/** Runs the coordinator until it is told to stop; returns the exit code. */
export async function runCoordinator(
  options: CoordinatorOptions,
  terminal: Terminal,
): Promise<number> {
  using signals = catchSignals({ terminal });
  const { listen, tdMs } = await configOf(options);
  const door = await openDoor(options, terminal);
  const log = openStore(options);
  const host = await CoordinatorHost.listen(listen, {
    tdMs,
    log,
    door,
    onEvent: (event) => reportEvent(event, terminal),
  });
  try {
    greet(host, options.store, door, terminal);
    serve(terminal, door, COORDINATOR_METRICS, () => host.figures);
    const quit = followCommands(host, door, terminal, signals.stop);
    await Promise.race([signals.untilStopped(), quit, host.failed]);
  } finally {
    await host.close();
  }
  warnOfMalformed(host.counters.malformed, terminal);
  return signals.exitCode(0);
}

/** Options win over the file. */
async function configOf({ config, listen, td }: CoordinatorOptions): Promise<CoordinatorConfig> {
  let fromFile: CoordinatorConfig | undefined;
  try {
    if (config !== undefined) fromFile = await loadCoordinatorConfig(config);
  } catch (error) {
    throw new UsageError((error as Error).message);
  }
  return { listen: (listen ?? fromFile?.listen)!, tdMs: (td ?? fromFile?.tdMs)! };
}

function openStore({ store, fresh }: CoordinatorOptions): SqliteMessageLog {
  try {
    return SqliteMessageLog.open(store, { fresh });
  } catch (error) {
    throw new UsageError(`--store: ${(error as Error).message}`);
  }
}

function greet(host: CoordinatorHost, store: string, door: Door, terminal: Terminal): void {
  const address = formatAddress(host.address);
  const { tdMs, kept, members } = host.status();
  const place = store === IN_MEMORY ? "memory" : store;
  terminal.event({ event: "listening", address, td: tdMs / 1000, store });
  terminal.say(
    `Coordinator at ${address}, td ${formatSeconds(tdMs)} s, store ${place} ` +
      `(members: ${members.length}, messages kept: ${kept}); Ctrl-C stops it`,
  );
  if (store === IN_MEMORY) {
    terminal.warn(
      "nothing is stored on disk: members and messages are lost when this process ends",
    );
  }
  tellReach(host.address, terminal);
  warnIfExposed(host.address.host, door, terminal);
}

/** Obeys commands until `quit`; never resolves if stdin ends before that. */
async function followCommands(
  host: CoordinatorHost,
  door: Door,
  terminal: Terminal,
  stop: AbortSignal,
): Promise<void> {
  // A background process that reads from its terminal is stopped.
  if (!(terminal.typed && await isInBackground())) {
    for (;;) {
      const line = await nextLine(terminal, stop);
      if (line === null) break;
      const command = line.trim();
      const [, id] = /^remove\s+(\S+)$/.exec(command) ?? [];
      if (command === "quit") return;
      if (command === "status") reportStatus(host.status(), terminal);
      else if (id !== undefined) {
        await removeMember(reachable(host.address), id, door, terminal)
          .catch((error) => terminal.error(error.message));
      } else if (command !== "") {
        terminal.error(`unknown command ${quote(command)}: status, remove ID or quit`);
      }
    }
  }
  await new Promise(() => {});
}

/** The address at which this machine itself reaches the coordinator. */
function reachable({ host, port }: Address): Address {
  if (!isUnspecified(host)) return { host, port };
  return { host: host.includes(":") ? "::1" : "127.0.0.1", port };
}

/** Null at the end of stdin, also where there is none to read. */
async function nextLine(terminal: Terminal, stop: AbortSignal): Promise<string | null> {
  try {
    return await terminal.nextLine(stop);
  } catch {
    return null;
  }
}
