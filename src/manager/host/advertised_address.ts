/**
 * Chooses the address that a process registers, and uses the manager's replies to detect when other
 * machines can't reach that address.
 */

import {
  type Address,
  formatAddress,
  isLoopback,
  isPrivate,
  isUnspecified,
} from "../../base/address.ts";
import { externalHosts, isOwnHost } from "../../net/own_addresses.ts";
import { resolveHost } from "../../net/resolve.ts";
import { openTcp } from "../../net/tcp_client.ts";
import type { ManagerReply, Registrant } from "../wire/manager_messages.ts";

/**
 * `reachedAt` is an address at which the manager is reached, and `seenAt` is the address at which
 * the manager sees the process.
 */
type ObservedAddresses = Partial<
  Pick<ManagerReply & { type: "registered" }, "reachedAt" | "seenAt" | "publicHost">
>;

/**
 * Returns whether the manager is reached through a loopback address. The host name is resolved
 * first, because a machine's own name often resolves to a loopback address.
 */
export async function isLocalManager(manager: Address, timeoutMs?: number): Promise<boolean> {
  const options = timeoutMs === undefined ? {} : { timeoutMs };
  return isLoopback(await resolveHost(manager.host, options).catch(() => manager.host));
}

/**
 * Returns the registrant with addresses that other machines can reach. A local manager would list a
 * wildcard address as a loopback address. So if other machines can reach the manager, each wildcard
 * host is replaced by the host at which they reach it.
 */
export async function withReachableAddresses(
  registrant: Registrant,
  manager: Address,
): Promise<Registrant> {
  const { udp, control } = registrant;
  if (!isUnspecified(udp.host)) return registrant;
  const host = await findExternalHost(manager, udp.host.includes(":") ? 6 : 4);
  if (host === null) return registrant;
  const withHost = (address: Address) =>
    isUnspecified(address.host) ? { ...address, host } : address;
  return { ...registrant, udp: withHost(udp), control: withHost(control) };
}

/**
 * Returns the host at which other machines can reach a local manager, or null if there is no such
 * host.
 */
export async function findExternalHost(manager: Address, family: 4 | 6): Promise<string | null> {
  for (const host of externalHosts(family)) {
    const isReachable = await openTcp("manager", { host, port: manager.port }, { timeoutMs: 1000 })
      .then((connection) => (connection.close(), true), () => false);
    if (isReachable) return host;
  }
  return null;
}

/**
 * Returns advice for the user if the manager's reply shows that other machines can't reach the
 * registered address; otherwise returns null.
 */
export function explainUnreachable(
  { host, port }: Address,
  manager: Address,
  { reachedAt, seenAt, publicHost }: ObservedAddresses,
): string | null {
  if (isLoopback(host)) {
    if (reachedAt === undefined) return null;
    const managerAddress = formatAddress({ host: reachedAt, port: manager.port });
    const cloudHint = isPrivate(reachedAt)
      ? ", or on a cloud VM with the manager's public address"
      : "";
    return `others are on other machines, which can't reach ${host}: start this with ` +
      `--manager ${managerAddress}${cloudHint}`;
  }
  if (publicHost !== undefined) return null; // The comparison server falls back to that host.
  if (seenAt === undefined || isOwnHost(seenAt) || !isOwnHost(host)) return null;
  return `the manager sees this machine at ${seenAt}, not ${host}: if that is NAT, forward a port, ` +
    `and name it with --advertise ${formatAddress({ host: seenAt, port })}`;
}
