/** Loads the machines file of a token ring, and resolves the options that refer to it. */

import { resolve } from "node:path";
import { type Address, formatAddress } from "../../base/address.ts";
import type { Warn } from "../../cli/config_files/config_file.ts";
import { inputError, UsageError, withInputError } from "../../cli/exit_codes.ts";
import { findMachine } from "../../cli/local_node.ts";
import { DEFAULT_MAX_MEMBERS, loadMembers } from "../../cli/members_file.ts";
import { findSecretFile, NO_SECRET } from "../../cli/secret_option.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { isIP, resolveAll } from "../../net/resolve.ts";
import { optionArgs } from "../../os/shell_quote.ts";
import { STATE_FOLDER_REMEDY, stateFolder } from "../../os/state_folder.ts";
import { findErrno } from "../../os/transient_error.ts";
import { toMachineLines } from "../host/ring_machines.ts";
import { VoteFileError } from "../host/ring_vote_file.ts";
import { MAX_NODES } from "../protocol/messages.ts";
import type { RingMachine } from "../wire/list_datagrams.ts";
import type { TokenringOptions } from "./tokenring_options.ts";

/**
 * Reads the machines file.
 *
 * @throws {UsageError} if the file is invalid or has too many machines. The message names the file
 * and line.
 */
export async function loadMachines(path: string, warn: Warn): Promise<readonly RingMachine[]> {
  const machines = await loadMembers(path, DEFAULT_MAX_MEMBERS, warn).catch((error) => {
    throw inputError(error, "--machines");
  });
  if (machines.length > MAX_NODES) {
    throw new UsageError(`--machines: ${path}: a ring has at most ${MAX_NODES} machines`);
  }
  return machines;
}

/**
 * Returns the index of a name in the file.
 *
 * @throws {UsageError} if the name is missing or isn't in the file.
 */
export function findNodeIndex(name: string | undefined, machines: readonly RingMachine[]): number {
  return machines.indexOf(findMachine(name, machines));
}

/**
 * Returns the index of the `--next` node, or null to use the next machine in the file.
 *
 * @throws {UsageError} if the `--next` node isn't in the file, or is this node.
 */
export function resolveNext(
  { next, self }: { readonly next: string | undefined; readonly self: number },
  machines: readonly RingMachine[],
): number | null {
  if (next === undefined) return null;
  if (next === machines[self]!.name) throw new UsageError(`--next: ${next} is the node itself`);
  if (machines.length === 1) throw new UsageError("--next: the machines file lists no other node");
  const otherMachines = machines.toSpliced(self, 1);
  return machines.indexOf(withInputError("--next", () => findMachine(next, otherMachines)));
}

/**
 * Returns the address to bind, or undefined to use the node's address in the file.
 *
 * The other nodes find this node only through their machines files, so `--advertise` must agree
 * with the file.
 *
 * @throws {UsageError} if `--advertise` disagrees with the file.
 */
export async function resolveListenAddress(
  options: { readonly listen: Address | undefined; readonly advertise: Address | undefined },
  ownMachine: RingMachine,
  terminal: Pick<Terminal, "warn">,
): Promise<Address | undefined> {
  const { listen, advertise } = options;
  if (listen?.port === 0) {
    throw new UsageError(
      "--listen: a node needs a fixed port, because the other nodes' machines files list it",
    );
  }
  if (advertise === undefined) return listen;
  const { name, address: listedAddress } = ownMachine;
  const advertisedAddress = {
    host: advertise.host,
    port: advertise.port || (listen ?? listedAddress).port,
  };
  const [advertisedLine, listedLine] = toMachineLines([{ name, address: advertisedAddress }])
    .concat(
      toMachineLines([ownMachine]),
    );
  if (advertisedLine === listedLine) return listen;
  const mismatch =
    `--advertise: the other nodes look for ${name} at ${formatAddress(listedAddress)}, as ` +
    `the machines file says, not at ${formatAddress(advertisedAddress)}. Omit --advertise, and ` +
    "if the file is wrong, correct it on every machine";
  if (advertisedAddress.port !== listedAddress.port || isIP(listedAddress.host) !== 0) {
    throw new UsageError(mismatch);
  }
  // Only warn, since the listed host name may soon resolve to the advertised address.
  const [listedHosts, advertisedHosts] = await Promise.all(
    [listedAddress, advertisedAddress].map(({ host }) =>
      resolveAll(host).catch((): readonly string[] => [])
    ),
  );
  if (!advertisedHosts!.some((host) => listedHosts!.includes(host))) terminal.warn(mismatch);
  return listen;
}

/** Converts a state file error into a usage error, and returns other errors unchanged. */
export function asUsageError(error: unknown, stateOption: string | undefined): unknown {
  if (!(error instanceof VoteFileError)) return error;
  if (stateOption !== undefined) return inputError(error, "--state");
  const isSystemError = error.cause instanceof Error && findErrno(error.cause) !== undefined;
  if (!isSystemError && stateFolder() !== null) return inputError(error);
  const message = `${error.message}. ${STATE_FOLDER_REMEDY}`;
  return inputError(error, "Cannot save the node's state", message);
}

/** Returns the options with which a command reaches this node, from any folder. */
export function listClientArgs(options: TokenringOptions, { name }: RingMachine): string[] {
  const secretFile = findSecretFile(options);
  return optionArgs({
    "--name": name,
    "--machines": resolve(options.machines),
    "--state": options.state && resolve(options.state),
    "--listen": options.listen && formatAddress(options.listen),
    "--secret-file": secretFile === NO_SECRET ? NO_SECRET : secretFile && resolve(secretFile),
  });
}
