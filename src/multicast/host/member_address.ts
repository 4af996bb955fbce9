/** Determines the listen address and the advertised address of a member of a named group. */

import { type Address, isUnspecified, type ListenAddress } from "../../base/address.ts";
import { defaultListenAddress, type RetryOptions } from "../../manager/host/manager_client.ts";
import type { Authenticator } from "../../net/authenticator.ts";
import * as binding from "../../net/bind.ts";
import { isOwnHost } from "../../net/own_addresses.ts";
import { isIP } from "../../net/resolve.ts";

/** A member of a static group. */
export interface ListedMember {
  readonly name: string;
  readonly address: Address;
}

/** The source of a group's possible members: a fixed list, or a manager. */
export type GroupSource =
  | {
    readonly kind: "static";
    readonly members: readonly ListedMember[];
    /**
     * The address advertised to members whose files don't list this member, if it differs from the
     * listed address. Port 0 means the socket's port.
     */
    readonly advertise?: Address;
  }
  | {
    readonly kind: "manager";
    readonly manager: Address;
    /** The advertised address, if it differs from the socket's. Port 0 means the socket's port. */
    readonly advertise?: Address;
  };

export interface AddressOptions {
  /** 1 to 64 characters, none of them a control character. */
  readonly name: string;
  readonly group: GroupSource;
  /**
   * The UDP listen address. Defaults to the member's address in a static list, or to an ephemeral
   * port on the local interface that reaches the manager.
   */
  readonly listen?: Address | undefined;
  /** Authenticates other processes. By default all are accepted. */
  readonly authenticator?: Authenticator | undefined;
}

/** @throws {RangeError} if the name isn't in the static group. */
export function addressSettings({ name, group, listen }: AddressOptions): binding.AddressSettings {
  const listed = group.kind === "static" ? listedAddress(name, group.members) : undefined;
  return { listen, listed, advertise: group.advertise };
}

/**
 * Returns the address to bind.
 *
 * @throws {RangeError} if the name isn't in the static group.
 */
export function chooseListenAddress(
  options: AddressOptions,
  retry: RetryOptions | undefined,
): Promise<ListenAddress> {
  const { name, group, authenticator } = options;
  return binding.chooseListenAddress(
    addressSettings(options),
    () =>
      group.kind === "manager"
        ? defaultListenAddress(group.manager, { authenticator, retry })
        : listedAddress(name, group.members),
  );
}

/** Returns the address that a member advertises, given that its socket is bound to `bound`. */
export function advertisedAddress(options: AddressOptions, bound: Address): Address {
  return binding.advertisedAddress(addressSettings(options), bound);
}

/**
 * Returns whether other processes reach a member through a host name, NAT or a proxy. If they reach
 * it directly, the fact that the member could bind its socket proves that no earlier process still
 * has that address.
 */
export function isAddressForwarded(options: AddressOptions, bound: Address): boolean {
  const { name, group } = options;
  const addresses = [advertisedAddress(options, bound)];
  if (group.kind === "static") addresses.push(listedAddress(name, group.members));
  return !addresses.every((address) => isBoundTo(address, bound));
}

/** Returns whether the address is an IP literal and port that a socket at `bound` occupies. */
export function isBoundTo({ host, port }: Address, bound: Address): boolean {
  if (port !== bound.port || isIP(host) === 0) return false;
  if (host === bound.host) return true;
  return isUnspecified(bound.host) && isIP(host) === isIP(bound.host) && isOwnHost(host);
}

function listedAddress(name: string, members: readonly ListedMember[]): Address {
  const self = members.find((member) => member.name === name);
  if (self === undefined) throw new RangeError(`${name} is not among the members`);
  return self.address;
}
