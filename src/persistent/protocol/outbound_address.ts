/**
 * The address of a participant that has no reachable port. It connects to the coordinator itself, and
 * gets its messages over that outbound connection.
 *
 * Such an address is a name under `.invalid`, which never resolves (RFC 6761, section 6.4). So stores,
 * relays and `status` of any version can carry it. It is unique, because the address tells two processes
 * with one ID apart, and machines behind different NATs often have the same private one.
 *
 * @module
 */

import { type Address, formatAddress } from "../../core/protocol/address.ts";

const DOMAIN = ".outbound.invalid";

/** @param label A DNS label that no other session has. It is public, so it must not be the session's ID. */
export function outboundAddress(label: string): Address {
  return { host: `${label}${DOMAIN}`, port: 1 };
}

/** Whether the participant at this address connects to the coordinator. */
export function isOutbound({ host }: Address): boolean {
  return host.endsWith(DOMAIN);
}

/** Where a member is online: `at HOST:PORT`, or `over an outbound connection`. */
export function describePlace(address: Address): string {
  return isOutbound(address) ? "over an outbound connection" : `at ${formatAddress(address)}`;
}
