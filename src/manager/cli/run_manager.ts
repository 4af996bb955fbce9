/** Runs `mpcomm manager` and `mpcomm manager list`. */

import { type Address, formatAddress, isUnspecified } from "../../base/address.ts";
import { chooseListenAddress } from "../../net/bind.ts";
import { formatTable } from "../../text/table.ts";
import { inputError } from "../../cli/exit_codes.ts";
import { createAuthenticator } from "../../cli/secret_option.ts";
import { serve } from "../../cli/service.ts";
import { catchSignals } from "../../cli/signals.ts";
import { waitForEndOfLabInput } from "../../cli/terminal/standard_input.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { advertisedField, printReachability, warnAboutMalformed } from "../../cli/warnings.ts";
import { resolveHost } from "../../net/resolve.ts";
import { listLostGroupMembers, listMembers } from "../host/manager_client.ts";
import {
  type ManagerOptions as ManagerServerOptions,
  ManagerServer,
} from "../host/manager_server.ts";
import { defaultStatePath, ManagerStateFile, StateFileError } from "../host/manager_state_file.ts";
import { LOCAL_MANAGER } from "./local_manager.ts";
import { MANAGER_METRICS } from "./manager_metrics.ts";
import type { ManagerListOptions, ManagerOptions } from "./manager_options.ts";

/** Runs the manager until a signal stops it, and returns the exit code. */
export async function runManager(options: ManagerOptions, terminal: Terminal): Promise<number> {
  using signals = catchSignals({ terminal });
  const authenticator = await createAuthenticator(options, terminal);
  const defaultAddress = { host: "0.0.0.0", port: LOCAL_MANAGER.port };
  const listenAddress = await chooseListenAddress(options, () => defaultAddress);
  // Clients and forwarded ports may use the default address, so --advertise only adds to it. The
  // state file belongs to the address that is always bound.
  const ownAddress = options.listen ?? defaultAddress;
  const manager = await startManager(listenAddress, {
    secondAddress: options.listen === undefined ? defaultAddress : undefined,
    authenticator,
    store: await openStateFile(ownAddress, options, terminal),
    onChange: ({ type, member: { name, udp } }) => {
      terminal.event({ event: "member", change: type, name, address: formatAddress(udp) });
      terminal.print(`${name} (${formatAddress(udp)}) ${CHANGE_LABELS[type]}`);
    },
  });
  try {
    const address = formatAddress(manager.address);
    terminal.event({
      event: "listening",
      address,
      ...advertisedField(manager.address, options.advertise),
    });
    terminal.print(`Group manager at ${address}; Ctrl-C stops it`);
    const { lostCount } = manager.stats;
    if (lostCount > 0) {
      terminal.print(
        `Members of chats and groups that may still be alive: ${lostCount}; run 'mpcomm ` +
          "manager list' to see them",
      );
    }
    printReachability(manager.address, terminal, options);
    if (options.listen === undefined && options.advertise === undefined) {
      terminal.print(
        "Next, in other terminals: 'mpcomm peer' for each process, then 'mpcomm compare'",
      );
    }
    serve(terminal, authenticator, MANAGER_METRICS, () => manager.stats);
    await Promise.race([signals.untilStopped(), waitForEndOfLabInput()]);
  } finally {
    await manager.close();
  }
  warnAboutMalformed(manager.counters.malformed, terminal);
  return signals.exitCode(0);
}

/**
 * Opens the state file. With port 0, no state file is used by default, since clients can't find the
 * manager after a restart.
 */
async function openStateFile(
  { host, port }: Address,
  { state, fresh }: ManagerOptions,
  terminal: Terminal,
): Promise<ManagerStateFile | undefined> {
  if (state === undefined && port === 0) return undefined;
  // If the host doesn't resolve, listening reports the error.
  const path = state ?? defaultStatePath({ host: await resolveHost(host).catch(() => host), port });
  return new ManagerStateFile({
    path,
    isExplicit: state !== undefined,
    isFresh: fresh,
    onWarning: (reason) => terminal.warn(reason),
  });
}

/**
 * Starts the manager. If another manager holds the port, the error suggests using the existing
 * manager.
 */
async function startManager(
  address: Address,
  options: ManagerServerOptions,
): Promise<ManagerServer> {
  try {
    return await ManagerServer.listen(address, options);
  } catch (error) {
    if (error instanceof StateFileError) throw inputError(error);
    if (!((error as Error).cause instanceof Deno.errors.AddrInUse)) throw error;
    const { host, port } = address;
    const existingManager = { host: isUnspecified(host) ? "127.0.0.1" : host, port };
    const isManager = await listMembers(existingManager, {
      timeoutMs: 1000,
      authenticator: options.authenticator,
    })
      .then(() => true, () => false);
    if (!isManager) throw error;
    throw new Error(
      `Port ${port} on ${host} is already in use by another group manager, which you can use`,
      { cause: error },
    );
  }
}

const CHANGE_LABELS = {
  joined: "joined",
  left: "left",
  expired: "stopped responding",
  replaced: "was replaced",
} as const;

/** Prints the registered processes, and returns the exit code. */
export async function runManagerList(
  options: ManagerListOptions,
  terminal: Terminal,
): Promise<number> {
  const authenticator = await createAuthenticator(options, terminal);
  const members = await listMembers(options.manager, { authenticator });
  for (const { name, udp, control, region, ageMs, publicHost } of members) {
    terminal.event({
      event: "member",
      name,
      address: formatAddress(udp),
      control: formatAddress(control),
      region,
      ageMs,
      ...(publicHost && { publicHost }),
    });
  }
  if (members.length === 0) terminal.result("No process is registered");
  else {
    const hasNat = members.some(({ publicHost }) => publicHost !== undefined);
    terminal.result(formatTable(
      ["name", "address", "control", "region", "registered", ...(hasNat ? ["public address"] : [])],
      members.map(({ name, udp, control, region, ageMs, publicHost }) => [
        name,
        formatAddress(udp),
        formatAddress(control),
        region ?? "-",
        `${Math.round(ageMs / 1000)} s ago`,
        ...(hasNat ? [publicHost ?? "-"] : []),
      ]),
      { styleHeader: (text) => terminal.bold(text) },
    ));
  }
  // Print lost members to stderr, because scripts count the lines of the list on stdout.
  for (const { name, udp } of await listLostGroupMembers(options.manager, { authenticator })) {
    terminal.warn(`${name} (${formatAddress(udp)}) is silent, but may still be alive`);
  }
  return 0;
}
