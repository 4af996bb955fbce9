/** UDP datagram size limits. An oversized datagram is rejected or silently lost. */

import { isLoopback } from "../base/address.ts";
import { SAFE_DATAGRAM_BYTES } from "../codec/tuples.ts";
import { LinuxSocket } from "./udp/linux_socket.ts";

export { SAFE_DATAGRAM_BYTES };

/**
 * The sizes to try over loopback, largest first. macOS rejects more than 9216 bytes
 * (`net.inet.udp.maxdgram`). Beyond 16,000 bytes, larger datagrams save hardly any system calls.
 */
const LOOPBACK_DATAGRAM_BYTES = [16_000, 9216] as const;

/** The IPv6 and UDP headers. */
const HEADER_BYTES = 48;
/** The IPv4 and UDP headers. */
const IPV4_HEADER_BYTES = 28;

/** The MTU of Ethernet, and that of jumbo frames, which many clouds use. */
const COMMON_MTUS = [1500, 9000] as const;

let loopbackSize: Promise<number> | undefined;

/**
 * Returns the largest datagram size worth using over loopback. The first call finds the size by
 * probing.
 */
export function loopbackDatagramBytes(): Promise<number> {
  return loopbackSize ??= probeLoopback();
}

/**
 * Returns the larger datagram sizes worth probing from this host address, in ascending order. They
 * all fit the interface's MTU, because losing one IP fragment loses the whole datagram. Only Linux
 * reports the MTU; elsewhere Ethernet's is assumed.
 */
export function largerDatagramBytes(host: string): readonly number[] {
  // Rounding down saves a probe that would gain one byte, with AWS's MTU of 9001.
  const mtu = findMtu(host) & ~1;
  return [...new Set([...COMMON_MTUS.filter((commonMtu) => commonMtu < mtu), mtu])]
    .map((bytes) => bytes - HEADER_BYTES)
    .filter((bytes) => bytes > SAFE_DATAGRAM_BYTES);
}

/**
 * Returns the largest datagram that the system sends to an address without fragmenting it. Only Linux
 * reports that; elsewhere the result is Infinity.
 */
export function unfragmentedDatagramBytes(to: Deno.NetAddr): number {
  try {
    const headerBytes = to.hostname.includes(":") ? HEADER_BYTES : IPV4_HEADER_BYTES;
    return (LinuxSocket.readPathMtu(to) ?? Infinity) - headerBytes;
  } catch {
    return Infinity;
  }
}

/**
 * Returns the MTU of the interface with this address. If no interface has the address, as behind
 * NAT, returns the smallest MTU of all interfaces.
 */
function findMtu(host: string): number {
  try {
    const interfaces = Deno.networkInterfaces().filter(({ address }) => !isLoopback(address));
    const matchingInterfaces = interfaces.filter(({ address }) => address === host);
    const mtus = (matchingInterfaces.length > 0 ? matchingInterfaces : interfaces)
      .map(({ name }) => Number(Deno.readTextFileSync(`/sys/class/net/${name}/mtu`)));
    return mtus.length > 0 ? Math.min(...mtus) : COMMON_MTUS[0];
  } catch {
    return COMMON_MTUS[0];
  }
}

async function probeLoopback(): Promise<number> {
  let socket: Deno.DatagramConn;
  try {
    socket = Deno.listenDatagram({ transport: "udp", hostname: "127.0.0.1", port: 0 });
  } catch {
    return SAFE_DATAGRAM_BYTES; // This machine has no IPv4.
  }
  try {
    for (const size of LOOPBACK_DATAGRAM_BYTES) {
      if (await canSend(socket, size)) return size;
    }
    return SAFE_DATAGRAM_BYTES;
  } finally {
    socket.close();
  }
}

/** Whether the system accepts a datagram of this size, sent from the socket to itself. */
async function canSend(socket: Deno.DatagramConn, size: number): Promise<boolean> {
  try {
    return await socket.send(new Uint8Array(size), socket.addr) === size;
  } catch {
    return false;
  }
}
