/** The names, IPv4 addresses and subnets of a virtual network's hosts. */

export interface VirtualHost {
  readonly name: string;
  /** In dotted decimal notation. Hosts with the same address are one machine. */
  readonly address: string;
}

/** An IPv4 address as an unsigned integer. */
export type Ipv4 = number;

export const MAX_HOSTS = 64;

/** Linux's HOST_NAME_MAX. */
const MAX_NAME_LENGTH = 64;

export const LIMITED_BROADCAST: Ipv4 = 0xffff_ffff;

/** Returns null unless the text is four decimal bytes without leading zeros. */
export function parseIpv4(text: string): Ipv4 | null {
  const address = text.split(".").reduce((high, byte) => (high << 8 | Number(byte)) >>> 0, 0);
  return formatIpv4(address) === text ? address : null;
}

export function formatIpv4(address: Ipv4): string {
  return `${address >>> 24}.${address >>> 16 & 0xff}.${address >>> 8 & 0xff}.${address & 0xff}`;
}

export function isMulticast(address: Ipv4): boolean {
  return address >>> 28 === 0xe;
}

/**
 * Returns the broadcast address of a host's /24 subnet. If some host has that subnet's first or
 * last address, there is no subnet, and the result is null.
 */
export function subnetBroadcast(address: Ipv4, allAddresses: readonly Ipv4[]): Ipv4 | null {
  const first = address - address % 256;
  const last = first + 255;
  return allAddresses.includes(first) || allAddresses.includes(last) ? null : last;
}

/** Returns the first host with a host's address. It has the network interface that they share. */
export function machineOf(hosts: readonly VirtualHost[], host: number): number {
  return hosts.findIndex(({ address }) => address === hosts[host]!.address);
}

/** Returns why these hosts can't form a network, or null if they can. */
export function describeInvalidHosts(hosts: readonly VirtualHost[]): string | null {
  if (hosts.length > MAX_HOSTS) return `${hosts.length} hosts exceed the limit of ${MAX_HOSTS}`;
  const taken = new Set<string>();
  for (const { name, address } of hosts) {
    if (!isHostName(name)) return `${JSON.stringify(name)} can't be a host's name`;
    if (!isHostAddress(address)) return `${JSON.stringify(address)} can't be a host's IPv4 address`;
    if (taken.has(name.toLowerCase())) return `two hosts have the name ${name}`;
    taken.add(name.toLowerCase());
  }
  return null;
}

function isHostName(name: string): boolean {
  // A resolver takes a name of digits and dots for an address.
  const isReserved = /^(?:localhost|[\d.]+)$/i.test(name);
  return name.length <= MAX_NAME_LENGTH && /^\w[\w-]*(?:\.[\w-]+)*$/.test(name) && !isReserved;
}

/** Excludes "this network", loopback, multicast and the reserved range (RFC 1122, 3.2.1.3). */
function isHostAddress(text: string): boolean {
  const firstByte = (parseIpv4(text) ?? 0) >>> 24;
  return firstByte !== 0 && firstByte !== 127 && firstByte < 224;
}
