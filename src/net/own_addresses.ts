/**
 * The addresses of this machine's network interfaces.
 *
 * ```ts
 * import { isOwnHost } from "./own_addresses.ts";
 *
 * console.assert(isOwnHost("127.0.0.1") && !isOwnHost("192.0.2.1"));
 * ```
 */

import { isLoopback } from "../base/address.ts";

/**
 * The environment variable that holds this machine's externally known host. Connections to that
 * host use loopback, because many machines behind NAT can't reach their own external address.
 */
export const OWN_HOST_VARIABLE = "MPCOMM_OWN_HOST";

export type NetworkInterface = Pick<Deno.NetworkInterfaceInfo, "name" | "family" | "address">;

/**
 * Matches the names of interfaces for local containers and virtual machines. Other machines can't
 * reach their addresses.
 */
const VIRTUAL_INTERFACE =
  /^(?:docker|br-|veth|virbr|cni|flannel|cali|lxc|lxd|podman|vmnet|vboxnet|bridge\d{3}|vEthernet)/;

const LINK_LOCAL = /^(?:169\.254\.|fe[89ab][\da-f]:)/i;

/**
 * Returns the addresses at which other machines may reach this one, one per interface, in the
 * system's order. Unless `family` is given, they are IPv4, or IPv6 as a fallback. Behind NAT and in
 * most clouds, remote machines must use a public address that isn't assigned to any interface.
 */
export function externalHosts(
  family: 0 | 4 | 6 = 0,
  interfaces: readonly NetworkInterface[] = listInterfaces(),
): readonly string[] {
  if (family === 0) {
    const hosts = externalHosts(4, interfaces);
    return hosts.length > 0 ? hosts : externalHosts(6, interfaces);
  }
  const usableInterfaces = interfaces.filter((info) =>
    info.family === `IPv${family}` && !isLoopback(info.address) && !LINK_LOCAL.test(info.address)
  );
  const physicalInterfaces = usableInterfaces.filter(({ name }) => !VIRTUAL_INTERFACE.test(name));
  const firstAddressByName = new Map<string, string>();
  for (
    const { name, address } of physicalInterfaces.length > 0 ? physicalInterfaces : usableInterfaces
  ) {
    if (!firstAddressByName.has(name)) firstAddressByName.set(name, address);
  }
  return [...firstAddressByName.values()];
}

/** Whether the host is an address of this machine. */
export function isOwnHost(
  host: string,
  interfaces: readonly NetworkInterface[] = listInterfaces(),
): boolean {
  return isLoopback(host) || interfaces.some(({ address }) => address === host);
}

/** Returns an empty list where interfaces can't be read: on some phones, and without permission. */
export function listInterfaces(): readonly NetworkInterface[] {
  try {
    return Deno.networkInterfaces();
  } catch {
    return [];
  }
}
