/** Runs `mpcomm coordinator`. */

import { type Address, formatAddress, isUnspecified } from "../../base/address.ts";
import { plural } from "../../base/plural.ts";
import { inputError, UsageError } from "../../cli/exit_codes.ts";
import { nameList, quote } from "../../cli/quote.ts";
import { createAuthenticator } from "../../cli/secret_option.ts";
import { serve } from "../../cli/service.ts";
import { catchSignals } from "../../cli/signals.ts";
import { commandName } from "../../cli/terminal/session_commands.ts";
import { isInBackground } from "../../cli/terminal/standard_input.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { formatSeconds } from "../../cli/values/numbers.ts";
import { advertisedField, printReachability, warnAboutMalformed } from "../../cli/warnings.ts";
import { Authenticator } from "../../net/authenticator.ts";
import { chooseListenAddress } from "../../net/bind.ts";
import {
  type CoordinatorConfig,
  loadCoordinatorConfig,
} from "../../persistent/cli/persistent_config.ts";
import { CoordinatorClient } from "../../persistent/host/coordinator_client.ts";
import { DURABILITY_LEVELS } from "../../persistent/protocol/messages.ts";
import type {
  Acknowledgement,
  CoordinatorStatus,
} from "../../persistent/wire/persistent_messages.ts";
import type { CoordinatorEvent, RunningCoordinator } from "../host/coordinator_events.ts";
import { CoordinatorHost } from "../host/coordinator_host.ts";
import { SqliteMessageLog } from "../host/sqlite/sqlite_message_log.ts";
import { IN_MEMORY } from "../host/sqlite/sqlite_schema.ts";
import { COORDINATOR_METRICS } from "./coordinator_metrics.ts";
import type { CoordinatorOptions } from "./coordinator_options.ts";
import {
  describeDurability,
  reportDurability,
  reportEvent,
  reportStatus,
} from "./coordinator_output.ts";
import type { StartupContext } from "./open_replica.ts";
import { removeMember } from "./run_status.ts";
import { configFile, findDefaultStore, StoreRecord } from "./store_location.ts";
import { formatNatsUrl, parseNatsUrl } from "./store_option.ts";

const COMMAND_HELP = "Commands: status, remove ID (a member that won't come back), help, quit";

const PARTICIPANT_COMMAND = /^(?:register|deregister|disconnect|reconnect|msend|join)\b/;

/** Runs the coordinator until it is stopped, and returns the exit code. */
export async function runCoordinator(
  options: CoordinatorOptions,
  terminal: Terminal,
): Promise<number> {
  using signals = catchSignals({ terminal });
  const config = await resolveConfig(options);
  const natsLocation = parseNatsUrl("--store", options.store ?? "");
  const configPath = configFile(options.config);
  const store = natsLocation === null
    ? options.store ?? findDefaultStore(configPath)
    : formatNatsUrl(natsLocation);
  const record = natsLocation === null
    ? StoreRecord.forFile(store, options.store, configPath, config.listen)
    : new StoreRecord(store);
  const authenticator = await createAuthenticator(options, terminal);
  const checkDurability = (acknowledgement: Acknowledgement) =>
    requireDurability(options.acknowledge, acknowledgement);
  const fatalError = Promise.withResolvers<never>();
  let storeFailure: string | null = null;
  const unreachableIds = new Set<string>();
  let isInGroup = false;
  const onEvent = (event: CoordinatorEvent) => {
    if (event.type === "leading") isInGroup = true;
    if (event.type === "following" && !isInGroup) {
      checkSecret(event.leader, authenticator).then(
        (isSame) => isInGroup ||= isSame,
        fatalError.reject,
      );
    }
    if (terminal.interactive) {
      // A connection follows every `register` and `reconnect`, and matters only after a failure.
      if (event.type === "lost") unreachableIds.add(event.id);
      if (event.type === "connected" && !unreachableIds.delete(event.id)) return;
    }
    if (event.type === "store") storeFailure = event.failure;
    reportEvent(event, config.tdMs, terminal);
    try {
      if (event.type === "acknowledgement") checkDurability(event.acknowledgement);
    } catch (error) {
      // Not a usage error, because the same options were accepted at the start.
      fatalError.reject(new Error((error as Error).message, { cause: error }));
    }
  };
  const { stop } = signals;
  const context = { config, record, authenticator, terminal, stop, onEvent, checkDurability };
  const host = natsLocation === null
    ? await listenWithFileStore(store, options, context)
    : await (await import("./open_replica.ts")).openReplica(natsLocation, options, context);
  if (host === null) return signals.exitCode(0);
  try {
    const recordWarning = store === IN_MEMORY ? null : record.write();
    if (recordWarning !== null) terminal.warn(recordWarning);
    printStartup(host, store, config, options.advertise, terminal);
    if (!(host instanceof CoordinatorHost)) host.start();
    serve(terminal, authenticator, COORDINATOR_METRICS, () => host.stats);
    const quitRequested = runCommands(host, authenticator, terminal, stop);
    await Promise.race([signals.untilStopped(), quitRequested, host.failed, fatalError.promise]);
  } finally {
    await host.close();
  }
  warnAboutMalformed(host.stats.malformed, terminal);
  if (storeFailure === null) return signals.exitCode(0);
  terminal.error(`the last write to the store failed: ${storeFailure}`);
  return signals.exitCode(1);
}

/**
 * Returns whether the leader has admitted this coordinator. The store elects leaders without regard
 * to secrets, so one with another secret could take over, and lock the group out.
 *
 * @throws {UsageError} if the secrets differ, so that a supervisor doesn't try again.
 */
async function checkSecret(leader: Address, authenticator: Authenticator): Promise<boolean> {
  let isMismatch = false;
  const observer = new Authenticator(authenticator.cipher, (mismatch) => {
    isMismatch = true;
    authenticator.reportMismatch(mismatch);
  });
  const isAdmitted = await new CoordinatorClient(leader, observer).status({ isSingleAttempt: true })
    .then(() => true, () => false);
  if (!isMismatch) return isAdmitted;
  throw new UsageError(
    `the leader at ${formatAddress(leader)} doesn't have this coordinator's secret`,
  );
}

/** Merges the config file and the command-line options. The options take precedence. */
async function resolveConfig(
  { config, listen, advertise, td }: CoordinatorOptions,
): Promise<CoordinatorConfig> {
  let fileConfig: CoordinatorConfig | undefined;
  try {
    if (config !== undefined) fileConfig = await loadCoordinatorConfig(config);
  } catch (error) {
    throw inputError(error);
  }
  const settings = { listen: listen ?? fileConfig?.listen, advertise };
  return {
    listen: await chooseListenAddress(settings, () => advertise!),
    tdMs: (td ?? fileConfig?.tdMs)!,
  };
}

/**
 * @param requested The value of `--acknowledge`. Without it, only `--store :memory:` needn't sync.
 * @throws {UsageError} if the durability of acknowledgements is lower than required.
 * @throws {Error} if the durability is unknown because a monitoring endpoint is unreachable.
 */
function requireDurability(requested: string | undefined, acknowledgement: Acknowledgement): void {
  const { means } = acknowledgement;
  if (requested === undefined && means === "memory") return;
  const levels: readonly string[] = DURABILITY_LEVELS;
  if (levels.indexOf(means) >= levels.indexOf(requested ?? "disk")) return;
  const description = describeDurability(acknowledgement);
  const isDurabilityKnown = acknowledgement.servers?.some(({ syncs }) => syncs === false) ??
    true;
  const remedy = isDurabilityKnown ? "Fix that" : "Set http_port there and --monitor here";
  const message = requested === undefined
    ? `${description}. ${remedy}, or accept the risk with --acknowledge majority`
    : `--acknowledge: ${requested} was requested, but ${description}`;
  throw isDurabilityKnown ? new UsageError(message) : new Error(message);
}

async function listenWithFileStore(
  store: string,
  { store: storeOption, fresh, monitor }: CoordinatorOptions,
  { config: { listen, tdMs }, record, authenticator, onEvent, checkDurability }: StartupContext,
): Promise<CoordinatorHost> {
  if (monitor !== undefined) {
    throw new UsageError(`--monitor: only works with --store nats://HOST:PORT`);
  }
  if (store === IN_MEMORY) checkDurability({ means: "memory" });
  const openLog = () => {
    if (store !== IN_MEMORY && !fresh) record.requireFile();
    try {
      return SqliteMessageLog.open(store, { fresh });
    } catch (error) {
      if (storeOption !== undefined) throw inputError(error, "--store");
      const remedy = "For another store, add --store FILE";
      throw inputError(error, undefined, `${(error as Error).message}. ${remedy}`);
    }
  };
  return await CoordinatorHost.listen(listen, { tdMs, log: openLog, authenticator, onEvent });
}

function printStartup(
  host: RunningCoordinator,
  store: string,
  { listen, tdMs }: CoordinatorConfig,
  advertise: Address | undefined,
  terminal: Terminal,
): void {
  const address = formatAddress(host.address);
  const { acknowledgement, stats: { status } } = host;
  const storeName = store === IN_MEMORY ? "memory" : store;
  const ids = status?.members.map(({ id }) => id) ?? [];
  const restoredNote = ids.length === 0
    ? ""
    : `; restored ${plural(ids.length, "member")} (${
      nameList(ids)
    }), --fresh starts an empty group`;
  terminal.event({
    event: "listening",
    address,
    ...advertisedField(host.address, advertise),
    td: tdMs / 1000,
    store,
    acknowledgement,
  });
  terminal.print(
    `Coordinator at ${address}, td ${formatSeconds(tdMs)} s, store ${storeName}${restoredNote}; ` +
      "Ctrl-C stops it",
  );
  if (store === IN_MEMORY) {
    terminal.warn(
      "nothing is stored on disk: members and messages are lost when this process ends",
    );
  } else if (acknowledgement.servers !== undefined) {
    reportDurability(acknowledgement, terminal);
  }
  printReachability(host.address, terminal, { listen, advertise });
}

/** Executes commands from stdin until `quit`. Never resolves if stdin ends first. */
async function runCommands(
  host: RunningCoordinator,
  authenticator: Authenticator,
  terminal: Terminal,
  stop: AbortSignal,
): Promise<void> {
  // Reading from the terminal would suspend a background process.
  if (!(terminal.isStdinTerminal && await isInBackground())) {
    for (;;) {
      const line = await terminal.nextLine(stop).catch(() => null); // stdin may be unreadable.
      if (line === null) break;
      const command = line.trim().replace(/^\S+/, commandName);
      const [, id] = /^remove\s+(\S+)$/.exec(command) ?? [];
      if (command === "quit") return;
      try {
        if (command === "status") reportStatus(await fetchStatus(host, authenticator), terminal);
        else if (command === "help") terminal.notice(COMMAND_HELP);
        else if (id !== undefined) {
          await removeMember(localAddress(host.address), id, authenticator, terminal);
        } else if (PARTICIPANT_COMMAND.test(command)) {
          terminal.error(`unknown command ${quote(command)}: type it in a participant's terminal`);
        } else if (command !== "") {
          terminal.error(`unknown command ${quote(command)}: status, remove ID or quit`);
        }
      } catch (error) {
        terminal.error((error as Error).message);
      }
    }
  }
  await new Promise(() => {});
}

/**
 * Fetches the status. A replicated coordinator sends the request like any client, so that the
 * leader replies.
 */
async function fetchStatus(
  host: RunningCoordinator,
  authenticator: Authenticator,
): Promise<CoordinatorStatus> {
  if (host instanceof CoordinatorHost) return host.status();
  return await new CoordinatorClient(localAddress(host.address), authenticator).status({
    isSingleAttempt: true,
  });
}

/** Returns the address at which this machine reaches the coordinator. */
function localAddress({ host, port }: Address): Address {
  if (!isUnspecified(host)) return { host, port };
  return { host: host.includes(":") ? "::1" : "127.0.0.1", port };
}
