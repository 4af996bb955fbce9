/** Runs `mpcomm participant`. */

import { type Address, isLoopback } from "../../base/address.ts";
import { inputError } from "../../cli/exit_codes.ts";
import { undoOnFailure } from "../../cli/rollback.ts";
import { createAuthenticator } from "../../cli/secret_option.ts";
import { serve } from "../../cli/service.ts";
import { Prompt } from "../../cli/terminal/prompt.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { explainBinding, warnIfUnreachable } from "../../cli/warnings.ts";
import type { Authenticator } from "../../net/authenticator.ts";
import { localAddressOf } from "../../net/bind.ts";
import { isOwnHost } from "../../net/own_addresses.ts";
import { prepareFileRollback } from "../../os/new_paths.ts";
import {
  loadParticipantConfig,
  type ParticipantConfig,
} from "../../persistent/cli/persistent_config.ts";
import { REQUEST_TIMEOUT_MS } from "../../persistent/host/coordinator_client.ts";
import { ParticipantHost, type ParticipantHostOptions } from "../host/participant_host.ts";
import { msendLines } from "./msend_lines.ts";
import { EXEC_HINT, isStdinSendMode, type ParticipantOptions } from "./participant_args.ts";
import { PARTICIPANT_METRICS } from "./participant_metrics.ts";
import { ParticipantOutput } from "./participant_output.ts";
import { PARTICIPANT_COMMANDS, ParticipantSession, splitCommands } from "./participant_session.ts";

/** Runs the participant until it is stopped, and returns the exit code. */
export async function runParticipant(
  options: ParticipantOptions,
  terminal: Terminal,
): Promise<number> {
  const config = await resolveConfig(options, terminal);
  const authenticator = await createAuthenticator(options, terminal);
  if (isStdinSendMode(options)) {
    const { timeout: timeoutMs = REQUEST_TIMEOUT_MS } = options;
    return await msendLines({ ...config, timeoutMs, authenticator }, terminal);
  }
  using prompt = new Prompt(terminal);
  const { signals } = prompt;
  // The port opens only on going online, where a failure wouldn't end the process.
  if (options.listen !== undefined) await localAddressOf(options.listen);
  const output = new ParticipantOutput(terminal, config.id);
  let session: ParticipantSession | null = null;
  undoOnFailure(terminal, prepareFileRollback(config.log));
  const host = await openHost(options, config, authenticator, (event) => {
    if (event.type === "listening") {
      warnAboutAddress(event.address, options, config, terminal);
    }
    session?.handleEvent(event);
  });
  session = new ParticipantSession(host, output);
  for (const { path, bytes, savedTo } of host.repairs) {
    terminal.warn(
      savedTo === undefined
        ? `${path}: removed an incomplete last line of ${bytes} bytes`
        : `${path}: moved a line with zero bytes, and everything after it, to ${savedTo}`,
    );
  }
  await output.reportReady(host, config.log, options.exec === undefined);
  serve(terminal, authenticator, PARTICIPANT_METRICS, () => host);
  const inputEnded = Promise.withResolvers<void>();
  let exitCode = 0;
  try {
    const execDone = runExecCommands(options.exec ?? "", session).then((isSuccess) => {
      if (!isSuccess) exitCode = 1;
    });
    const isTyped = terminal.isStdinTerminal && !terminal.json;
    const openPrompt = () =>
      prompt.open({
        output,
        feed: (line) => isTyped ? session.executeTypedLine(line) : session.executeLine(line),
        onQuit: () => session.executeLine("quit"),
        onScriptEnd: () => {
          if (host.logLockError === null) void session.handleEndOfInput();
          else inputEnded.resolve();
        },
      });
    if (terminal.interactive) await openPrompt();
    else void execDone.then(openPrompt);
    await Promise.race([signals.untilStopped(), session.quit, inputEnded.promise]);
    prompt.close();
    if (signals.stop.aborted) await session.stop();
    await execDone;
    if (host.logLockError !== null || output.hasUnknownOutcome) exitCode = 1;
  } finally {
    prompt.close();
    await host.close();
  }
  if (host.logFailure !== null) {
    terminal.error(host.logFailure);
    exitCode = 1;
  }
  return signals.exitCode(exitCode);
}

function warnAboutAddress(
  bound: Address,
  { listen, advertise }: ParticipantOptions,
  { coordinator }: ParticipantConfig,
  terminal: Terminal,
): void {
  const { host, port } = bound;
  // A command may have named another port than --listen.
  explainBinding({ listen: listen && { ...listen, port }, advertise }, bound, terminal);
  // A coordinator on this machine can reach any local address. It may be configured with one of
  // this machine's other addresses instead of loopback.
  const remoteCoordinator = coordinator.find(({ host }) => !isLoopback(host) && !isOwnHost(host));
  if (listen === undefined && advertise === undefined || remoteCoordinator === undefined) return;
  warnIfUnreachable(advertise?.host ?? host, remoteCoordinator, terminal);
}

/** Merges the config file with the options, which override it. */
async function resolveConfig(
  options: ParticipantOptions,
  terminal: Terminal,
): Promise<ParticipantConfig> {
  const { config, action, id, log, coordinator } = options;
  const hasConfigFile = config !== undefined && !(isStdinSendMode(options) && action === undefined);
  const fileConfig = hasConfigFile
    ? await loadParticipantConfig(config, (text) => terminal.warn(text)).catch((error) => {
      const advice = PARTICIPANT_COMMANDS.find(config) === undefined ? "" : `; ${EXEC_HINT}`;
      throw inputError(error, undefined, `${(error as Error).message}${advice}`);
    })
    : undefined;
  return {
    id: id ?? fileConfig?.id ?? "",
    log: log ?? fileConfig?.log ?? "",
    coordinator: coordinator ?? fileConfig?.coordinator ?? [],
  };
}

async function openHost(
  { log, listen, advertise, noListen, takeOver, timeout, rotate }: ParticipantOptions,
  config: ParticipantConfig,
  authenticator: Authenticator,
  onEvent: ParticipantHostOptions["onEvent"],
): Promise<ParticipantHost> {
  try {
    return await ParticipantHost.open({
      ...config,
      ...(listen === undefined ? {} : { listen }),
      ...(advertise === undefined ? {} : { advertise }),
      noListen,
      takeOver,
      rotate,
      authenticator,
      timeoutMs: timeout ?? REQUEST_TIMEOUT_MS,
      startTimeoutMs: timeout ?? Infinity,
      onEvent,
    });
  } catch (error) {
    throw inputError(error, log === undefined ? undefined : "--log");
  }
}

/** Executes the commands of `--exec`. Returns whether all succeeded. */
async function runExecCommands(script: string, session: ParticipantSession): Promise<boolean> {
  for (const line of splitCommands(script)) await session.executeLine(line);
  return session.output.rejectedCount === 0;
}
