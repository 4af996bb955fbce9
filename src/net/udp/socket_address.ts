/** Converts between Deno's addresses and Linux's `sockaddr_in` and `sockaddr_in6`. */

import { isIP } from "../resolve.ts";

/** The size of `sockaddr_in6`, which is the larger one. */
export const SOCKET_ADDRESS_BYTES = 28;

const AF_INET = 2;
const AF_INET6 = 10;
const IPV4_OFFSET = 4;
const IPV6_OFFSET = 8;
const IPV6_GROUPS = 8;

/** Returns null unless the host is an IP literal without a zone, and the port is valid. */
export function encodeSocketAddress(
  { hostname, port }: Deno.NetAddr,
): Uint8Array<ArrayBuffer> | null {
  const version = hostname.includes("%") ? 0 : isIP(hostname);
  if (version === 0 || port !== (port & 0xffff)) return null;
  const bytes = new Uint8Array(SOCKET_ADDRESS_BYTES);
  const view = new DataView(bytes.buffer);
  view.setUint16(0, version === 4 ? AF_INET : AF_INET6, true);
  view.setUint16(2, port);
  if (version === 4) bytes.set(hostname.split(".").map(Number), IPV4_OFFSET);
  else ipv6Groups(hostname).forEach((group, i) => view.setUint16(IPV6_OFFSET + 2 * i, group));
  return bytes;
}

/** Returns the address as Deno would write it, or null if it has another family. */
export function decodeSocketAddress(bytes: Uint8Array): Deno.NetAddr | null {
  const view = new DataView(bytes.buffer, bytes.byteOffset, SOCKET_ADDRESS_BYTES);
  const family = view.getUint16(0, true);
  if (family !== AF_INET && family !== AF_INET6) return null;
  const hostname = family === AF_INET
    ? bytes.subarray(IPV4_OFFSET, IPV4_OFFSET + 4).join(".")
    : formatIPv6(bytes.subarray(IPV6_OFFSET, IPV6_OFFSET + 2 * IPV6_GROUPS));
  return { transport: "udp", hostname, port: view.getUint16(2) };
}

function ipv6Groups(host: string): number[] {
  const [head = [], tail = []] = canonicalIPv6(host).split("::")
    .map((part) => part === "" ? [] : part.split(":").map((group) => parseInt(group, 16)));
  return [...head, ...new Array<number>(IPV6_GROUPS - head.length - tail.length).fill(0), ...tail];
}

function formatIPv6(bytes: Uint8Array): string {
  const hex = bytes.toHex();
  if (hex.startsWith("00000000000000000000ffff")) return `::ffff:${bytes.subarray(12).join(".")}`;
  return canonicalIPv6(hex.match(/.{4}/g)!.join(":"));
}

/** Returns the shortest form (RFC 5952), with hexadecimal groups only. */
function canonicalIPv6(host: string): string {
  return new URL(`http://[${host}]`).hostname.slice(1, -1);
}
