/**
 * Configures the interfaces of the calling thread's network namespace, as `ip` and `ethtool` would.
 * See rtnetlink(7). The constants and struct layouts are those of x86-64 and arm64, which agree.
 */

import { Buffer } from "node:buffer";
import { cString, systemCall, SystemCallError } from "../../../../os/system_call.ts";
import type { Ipv4 } from "../../../protocol/sockets/addresses.ts";

const AF_INET = 2;
const AF_NETLINK = 16;
const SOCK_DGRAM = 2;

const RTM = { NEWLINK: 16, NEWADDR: 20, NEWROUTE: 24 } as const;
const NLM_F = { REQUEST: 1, ACK: 4, CREATE: 0x400 } as const;
const NLMSG_HEADER_BYTES = 16;

const IFF = { UP: 1, NOARP: 0x80 } as const;
const IFLA = { ADDRESS: 1, IFNAME: 3, LINKINFO: 18, NET_NS_FD: 28 } as const;
const IFLA_INFO = { KIND: 1, DATA: 2 } as const;
const VETH_INFO_PEER = 1;

const IFA = { LOCAL: 2, BROADCAST: 4, FLAGS: 8 } as const;
const IFA_F_NOPREFIXROUTE = 0x200;

const RTA = { OIF: 4, GATEWAY: 5 } as const;
const RT_TABLE_MAIN = 254;
const RTPROT_BOOT = 3;
const RTN_UNICAST = 1;
const RTNH_F_ONLINK = 4;

const SIOCETHTOOL = 0x8946n;
const ETHTOOL_STXCSUM = 0x17;
const IFREQ_BYTES = 40;
const IFREQ_DATA_OFFSET = 16;

export interface VethPeer {
  readonly name: string;
  readonly index: number;
  readonly macAddress: Uint8Array;
  /** A descriptor of its network namespace. */
  readonly namespace: number;
}

/** Creates a pair of interfaces. The local one is up, and its peer is down and has no ARP. */
export function addVethPair(index: number, peer: VethPeer): void {
  const peerInfo = attribute(
    VETH_INFO_PEER,
    linkHeader(peer.index, IFF.NOARP),
    attribute(IFLA.IFNAME, cString(peer.name)),
    attribute(IFLA.ADDRESS, peer.macAddress),
    attribute(IFLA.NET_NS_FD, words(peer.namespace)),
  );
  const kind = attribute(IFLA_INFO.KIND, cString("veth"));
  request("add a veth pair", RTM.NEWLINK, [
    linkHeader(index, IFF.UP),
    attribute(IFLA.LINKINFO, kind, attribute(IFLA_INFO.DATA, peerInfo)),
  ]);
}

export function setLinkUp(index: number): void {
  request("set a link up", RTM.NEWLINK, [linkHeader(index, IFF.UP)]);
}

/** Adds a /24 address, or a /32 one if there is no broadcast address. The subnet gets no route. */
export function addAddress(index: number, address: Ipv4, broadcast: Ipv4 | null): void {
  const prefixLength = broadcast === null ? 32 : 24;
  request("add an address", RTM.NEWADDR, [
    // A `struct ifaddrmsg`.
    Uint8Array.of(AF_INET, prefixLength, 0, 0),
    words(index),
    attribute(IFA.LOCAL, addressBytes(address)),
    attribute(IFA.BROADCAST, addressBytes(broadcast ?? 0)),
    attribute(IFA.FLAGS, words(IFA_F_NOPREFIXROUTE)),
  ]);
}

export function addDefaultRoute(index: number, gateway: Ipv4): void {
  request("add a route", RTM.NEWROUTE, [
    // A `struct rtmsg`.
    Uint8Array.of(AF_INET, 0, 0, 0, RT_TABLE_MAIN, RTPROT_BOOT, 0, RTN_UNICAST),
    words(RTNH_F_ONLINK),
    attribute(RTA.OIF, words(index)),
    attribute(RTA.GATEWAY, addressBytes(gateway)),
  ]);
}

/** Makes the kernel compute checksums, and so also cut segments to the MTU, before it transmits. */
export function disableOffloads(name: string): void {
  // A `struct ifreq`, followed by the `struct ethtool_value` that it points to.
  const command = words(ETHTOOL_STXCSUM, 0);
  const bytes = new Uint8Array(IFREQ_BYTES + command.length);
  const view = new DataView(bytes.buffer);
  const base = Deno.UnsafePointer.value(Deno.UnsafePointer.of(bytes));
  bytes.set(cString(name));
  view.setBigUint64(IFREQ_DATA_OFFSET, base + BigInt(IFREQ_BYTES), true);
  bytes.set(command, IFREQ_BYTES);
  withSocket(AF_INET, (socket) => systemCall("ioctl", socket, SIOCETHTOOL, bytes));
}

function request(action: string, type: number, parts: readonly Uint8Array[]): void {
  const message = Buffer.concat([new Uint8Array(NLMSG_HEADER_BYTES), ...parts]);
  message.writeUint32LE(message.length, 0);
  message.writeUint16LE(type, 4);
  message.writeUint16LE(NLM_F.REQUEST | NLM_F.ACK | NLM_F.CREATE, 6);
  // The reply starts with a header and a negated error number. The rest is discarded.
  const reply = Buffer.alloc(NLMSG_HEADER_BYTES + 4);
  withSocket(AF_NETLINK, (socket) => {
    systemCall("sendto", socket, message, BigInt(message.length), 0, null, 0);
    systemCall("read", socket, reply, BigInt(reply.length));
  });
  const errno = -reply.readInt32LE(NLMSG_HEADER_BYTES);
  if (errno !== 0) throw new SystemCallError(action, errno);
}

function withSocket(family: number, use: (socket: number) => void): void {
  const socket = systemCall("socket", family, SOCK_DGRAM, 0);
  try {
    use(socket);
  } finally {
    systemCall("close", socket);
  }
}

/** A `struct ifinfomsg` that sets these flags, and leaves the others. */
function linkHeader(index: number, flags: number): Uint8Array {
  return words(0, index, flags, flags);
}

/** A `struct rtattr` with its value, padded to whole words. */
function attribute(type: number, ...value: Uint8Array[]): Uint8Array {
  const bytes = Buffer.concat([words(0), ...value]);
  bytes.writeUint16LE(bytes.length, 0);
  bytes.writeUint16LE(type, 2);
  return Buffer.concat([bytes], 4 * Math.ceil(bytes.length / 4));
}

function words(...values: number[]): Uint8Array {
  return new Uint8Array(Uint32Array.from(values).buffer);
}

function addressBytes(address: Ipv4): Uint8Array {
  return words(address).reverse();
}
