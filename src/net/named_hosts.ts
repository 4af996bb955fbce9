/**
 * Shows in messages what a host name has resolved to. A cloud VM's public name resolves to its
 * private address inside its network, which a firewall rule for public addresses doesn't admit.
 */

import { type Address, formatAddress, isLoopback, isPrivate } from "../base/address.ts";
import { isOwnHost } from "./own_addresses.ts";
import { isIP, lastResolved } from "./resolve.ts";

export const PRIVATE_RULE = "the firewall must admit private addresses too";

/** Whether a reader can't tell which address the host stands for. */
export function isHostName(host: string): boolean {
  return isIP(host) === 0 && !isLoopback(host);
}

/** Returns ` (IPS)` to append to a resolved name, or "". */
export function ipNote(host: string, ips = lastResolved(host)): string {
  return isHostName(host) && ips.length > 0 ? ` (${ips.join(", ")})` : "";
}

/** Formats an address as `HOST:PORT`, followed by its {@linkcode ipNote}. */
export function describeAddress(address: Address, ips?: readonly string[]): string {
  return formatAddress(address) + ipNote(address.host, ips);
}

/** Returns a sentence to append if a name stands for another machine's private address, or "". */
export function privateNameHint(host: string, ips = lastResolved(host)): string {
  const applies = isHostName(host) && ips.some((ip) => isPrivate(ip) && !isOwnHost(ip));
  return applies ? `. The name resolves to a private address, so ${PRIVATE_RULE}` : "";
}
