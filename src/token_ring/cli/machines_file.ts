/**
 * The machines file of a token ring, and who a node is in it.
 *
 * @module
 */

import { loadMembers, MEMBERS_MAX } from "../../core/cli/members_file.ts";
import type { Warn } from "../../core/cli/typed_files/typed_file.ts";
import { nameList } from "../../core/cli/quote.ts";
import { VoteFileError } from "../host/ring_node.ts";
import { inputError, UsageError } from "../../core/cli/exit_codes.ts";
import type { Terminal } from "../../core/cli/terminal/terminal.ts";
import { isIP, resolveAll } from "../../core/host/resolve.ts";
import { type Address, formatAddress } from "../../core/protocol/address.ts";
import { linesOf, MAX_RING_NODES, type RingMachine } from "../host/ring_machines.ts";

/**
 * Reads the file.
 *
 * @throws {UsageError} naming file and line, if it is none, or has too many machines.
 */
export async function loadMachines(path: string, warn: Warn): Promise<readonly RingMachine[]> {
  const machines = await loadMembers(path, MEMBERS_MAX, warn).catch((error) => {
    throw inputError(error, "--machines");
  });
  if (machines.length > MAX_RING_NODES) {
    throw new UsageError(`--machines: ${path}: a ring has at most ${MAX_RING_NODES} machines`);
  }
  return machines;
}

/**
 * The place of a name in the file.
 *
 * @param option The option that named it.
 * @throws {UsageError} if it isn't there, or is missing.
 */
export function placeOf(
  name: string | undefined,
  machines: readonly RingMachine[],
  option: "--name" | "--next",
  path: string,
): number {
  const place = machines.findIndex((machine) => machine.name === name);
  if (place >= 0) return place;
  const names = nameList(machines.map((machine) => machine.name));
  throw new UsageError(
    name === undefined
      ? `${option} is missing (in ${path}: ${names})`
      : `${option}: there is no ${name} in ${path}, only ${names}`,
  );
}

/**
 * The place of a node's successor; null for the next in the file.
 *
 * @throws {UsageError} if it isn't there, or is the node itself.
 */
export function nextOf(
  { next, path, self }: { readonly next: string | undefined; path: string; self: number },
  machines: readonly RingMachine[],
): number | null {
  if (next === undefined) return null;
  const place = placeOf(next, machines, "--next", path);
  if (place === self) throw new UsageError(`--next: ${next} is the node itself`);
  return place;
}

/**
 * The address to bind; undefined for the node's own in the file.
 *
 * The others know a node's address from their files alone, so `--advertise` must agree with that.
 *
 * @throws {UsageError} if it doesn't.
 */
export async function listenOf(
  options: { readonly listen: Address | undefined; readonly advertise: Address | undefined },
  own: RingMachine,
  terminal: Pick<Terminal, "warn">,
): Promise<Address | undefined> {
  const { listen, advertise } = options;
  if (listen?.port === 0) {
    throw new UsageError("--listen: a node needs a fixed port, since the others' files name it");
  }
  if (advertise === undefined) return listen;
  const { name, address: listed } = own;
  const address = { host: advertise.host, port: advertise.port || (listen ?? listed).port };
  const [advertised, line] = linesOf([{ name, address }]).concat(linesOf([own]));
  if (advertised === line) return listen;
  const mismatch =
    `--advertise: the other nodes look for ${name} at ${formatAddress(listed)}, as ` +
    `the machines file says, not at ${formatAddress(address)}`;
  if (address.port !== listed.port || isIP(listed.host) !== 0) throw new UsageError(mismatch);
  // The name may be about to get this address.
  const [listedHosts, hosts] = await Promise.all(
    [listed, address].map(({ host }) => resolveAll(host).catch((): readonly string[] => [])),
  );
  if (!hosts!.some((host) => listedHosts!.includes(host))) terminal.warn(mismatch);
  return listen;
}

/** Reports a failure of the vote file as one of `--state`, and leaves other errors as they are. */
export function asUsageError(error: unknown): unknown {
  return error instanceof VoteFileError ? inputError(error, "--state") : error;
}
