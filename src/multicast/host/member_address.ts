/**
 * Where a member of a named group listens, and where others reach it.
 *
 * @module
 */

import type { Door } from "../../core/host/door.ts";
import { isOwnHost } from "../../core/host/own_addresses.ts";
import { isIP } from "../../core/host/resolve.ts";
import { type Address, isUnspecified } from "../../core/protocol/address.ts";
import { type Retry, usualAddress } from "./manager_client.ts";

/** A member of a static group. */
export interface ListedMember {
  readonly name: string;
  readonly address: Address;
}

/** Who may be in the group: a fixed list, or whoever is registered. */
export type GroupSource =
  | {
    readonly kind: "static";
    readonly members: readonly ListedMember[];
    /** Where members that don't list this one should send, if not to its listed address. Port 0
     * means the socket's. */
    readonly advertise?: Address;
  }
  | {
    readonly kind: "manager";
    readonly manager: Address;
    /** Where others should send, if not to the socket's address. Port 0 means the socket's. */
    readonly advertise?: Address;
  };

/** What decides a member's addresses. */
export interface AddressOptions {
  /** 1 to 64 characters, none of them a control character. */
  readonly name: string;
  readonly group: GroupSource;
  /** Where to receive (UDP). Defaults to its address in a static group's list, or any port of the
   * address from which the manager is reached. */
  readonly listen?: Address | undefined;
  /** Lets in who may take part; everybody by default. */
  readonly door?: Door | undefined;
}

/** Where to receive.
 *
 * @throws {RangeError} The name isn't in the static group. */
export async function listenAddress(
  { name, group, listen, door }: AddressOptions,
  retry: Retry | undefined,
): Promise<Address> {
  if (group.kind === "manager") return listen ?? await usualAddress(group.manager, { door, retry });
  const listed = listedAddress(name, group.members);
  return listen ?? listed;
}

/** The address that a member gives to others, if its socket is bound to `bound`. */
export function advertisedAddress(
  { name, group, listen }: AddressOptions,
  bound: Address,
): Address {
  const { advertise } = group;
  if (advertise !== undefined) return { host: advertise.host, port: advertise.port || bound.port };
  if (group.kind === "manager") return bound;
  // A wildcard says only where to listen.
  const isElsewhere = listen !== undefined && !isUnspecified(bound.host);
  return isElsewhere ? bound : listedAddress(name, group.members);
}

/** Whether others reach a member through a name, NAT or a proxy. If not, its socket proves that no
 * earlier process has its address any more. */
export function isAddressForwarded(options: AddressOptions, bound: Address): boolean {
  const { name, group } = options;
  const addresses = [advertisedAddress(options, bound)];
  if (group.kind === "static") addresses.push(listedAddress(name, group.members));
  return !addresses.every((address) => isBound(address, bound));
}

/** Whether `address` is an IP literal and port that a socket at `bound` occupies. */
export function isBound({ host, port }: Address, bound: Address): boolean {
  if (port !== bound.port || isIP(host) === 0) return false;
  if (host === bound.host) return true;
  return isUnspecified(bound.host) && isIP(host) === isIP(bound.host) && isOwnHost(host);
}

function listedAddress(name: string, members: readonly ListedMember[]): Address {
  const own = members.find((member) => member.name === name);
  if (own === undefined) throw new RangeError(`${name} is not among the members`);
  return own.address;
}
