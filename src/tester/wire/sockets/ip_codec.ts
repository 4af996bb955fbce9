/** The headers of IPv4 (RFC 791), ICMP (RFC 792), UDP (RFC 768) and TCP (RFC 9293). */

import { readUint32 } from "../../../base/bytes.ts";
import type { IpPacket, IpProtocol } from "../../protocol/sockets/ip_packet.ts";

const Protocol = { icmp: 1, igmp: 2, tcp: 6, udp: 17 } as const;
const PROTOCOL_NAMES = new Map<number, IpProtocol>(
  Object.entries(Protocol).map(([name, number]) => [number, name as IpProtocol]),
);

/** The offsets of header fields. */
const Ip = {
  length: 2,
  fragment: 6,
  ttl: 8,
  protocol: 9,
  checksum: 10,
  source: 12,
  destination: 16,
} as const;
const Port = { source: 0, destination: 2 } as const;
const Tcp = { sequence: 4, acknowledgement: 8, dataOffset: 12, flags: 13, checksum: 16 } as const;
const Icmp = { type: 0, code: 1, checksum: 2 } as const;

/** The sizes of headers without options. */
const HeaderBytes = { ip: 20, icmp: 8, udp: 8, tcp: 20 } as const;

const TcpFlag = { FIN: 1, SYN: 2, RST: 4, PSH: 8, ACK: 16 } as const;
const TCP_FLAG_TEXTS = Array.from(
  { length: 256 },
  (_, flags) =>
    Object.entries(TcpFlag).filter(([, bit]) => flags & bit).map(([name]) => name).join(" "),
);

const DESTINATION_UNREACHABLE = 3;
const PORT_UNREACHABLE = 3;
/** Linux reports this code to a connected UDP socket, unlike "host unreachable". */
const HOST_PROHIBITED = 10;
/** An ICMP error quotes the packet's IP header, and this much of what follows. */
const QUOTED_BYTES = 8;

type TransportHeader =
  & Pick<IpPacket, "sourcePort" | "destinationPort" | "tcpFlags" | "closedPort">
  & { readonly headerBytes: number };

const NO_HEADER: TransportHeader = {
  sourcePort: 0,
  destinationPort: 0,
  tcpFlags: "",
  closedPort: null,
  headerBytes: 0,
};

/** Returns null if the IP header is invalid. A truncated transport header counts as data. */
export function decodePacket(bytes: Uint8Array<ArrayBuffer>): IpPacket | null {
  const start = ipHeaderBytes(bytes);
  if (start === null) return null;
  const protocol = PROTOCOL_NAMES.get(bytes[Ip.protocol]!) ?? "ip";
  const fragmentOffset = 8 * (readUint16(bytes, Ip.fragment) & 0x1fff);
  const header = fragmentOffset > 0 ? NO_HEADER : decodeTransport(protocol, bytes.subarray(start));
  return {
    bytes,
    protocol,
    source: readUint32(bytes, Ip.source),
    destination: readUint32(bytes, Ip.destination),
    fragmentOffset,
    sourcePort: header.sourcePort,
    destinationPort: header.destinationPort,
    tcpFlags: header.tcpFlags,
    payloadOffset: Math.min(start + header.headerBytes, bytes.length),
    closedPort: header.closedPort,
  };
}

function ipHeaderBytes(bytes: Uint8Array): number | null {
  const first = bytes[0] ?? 0;
  const length = 4 * (first & 0xf);
  return first >> 4 === 4 && length >= HeaderBytes.ip && length <= bytes.length ? length : null;
}

function decodeTransport(protocol: IpProtocol, bytes: Uint8Array): TransportHeader {
  if (protocol === "ip" || protocol === "igmp") return NO_HEADER;
  if (bytes.length < HeaderBytes[protocol]) return NO_HEADER;
  if (protocol === "icmp") return { ...NO_HEADER, closedPort: unreachablePort(bytes) };
  const sourcePort = readUint16(bytes, Port.source);
  const destinationPort = readUint16(bytes, Port.destination);
  if (protocol === "udp") {
    return { ...NO_HEADER, sourcePort, destinationPort, headerBytes: HeaderBytes.udp };
  }
  const tcpFlags = TCP_FLAG_TEXTS[bytes[Tcp.flags]!]!;
  // A closed port's reply to a SYN (RFC 9293, 3.10.7.1). Other resets continue a sequence.
  const isRefusal = tcpFlags === "RST ACK" && readUint32(bytes, Tcp.sequence) === 0;
  return {
    sourcePort,
    destinationPort,
    tcpFlags,
    closedPort: isRefusal ? { protocol, port: sourcePort } : null,
    headerBytes: 4 * (bytes[Tcp.dataOffset]! >> 4),
  };
}

function unreachablePort(icmp: Uint8Array): IpPacket["closedPort"] {
  if (icmp[Icmp.type] !== DESTINATION_UNREACHABLE || icmp[Icmp.code] !== PORT_UNREACHABLE) {
    return null;
  }
  const quote = icmp.subarray(HeaderBytes.icmp);
  const start = ipHeaderBytes(quote);
  if (start === null || quote.length < start + QUOTED_BYTES) return null;
  return { protocol: "udp", port: readUint16(quote, start + Port.destination) };
}

/**
 * Returns the reply to a packet whose destination doesn't exist. A SYN gets a reset, because Linux
 * ignores an ICMP error that arrives while `connect` still holds the socket's lock.
 */
export function encodeRejection(packet: IpPacket): Uint8Array<ArrayBuffer> {
  return packet.tcpFlags === "SYN"
    ? encodeReply(packet, Protocol.tcp, encodeReset(packet))
    : encodeReply(packet, Protocol.icmp, encodeUnreachable(packet));
}

function encodeReset(syn: IpPacket): Uint8Array {
  const bytes = new Uint8Array(HeaderBytes.tcp);
  const view = new DataView(bytes.buffer);
  const sequence = readUint32(syn.bytes, ipHeaderBytes(syn.bytes)! + Tcp.sequence);
  view.setUint16(Port.source, syn.destinationPort);
  view.setUint16(Port.destination, syn.sourcePort);
  view.setUint32(Tcp.acknowledgement, sequence + 1);
  view.setUint8(Tcp.dataOffset, HeaderBytes.tcp / 4 << 4);
  view.setUint8(Tcp.flags, TcpFlag.RST | TcpFlag.ACK);
  const pseudoHeaderSum = syn.source + syn.destination + Protocol.tcp + bytes.length;
  view.setUint16(Tcp.checksum, checksum(bytes, pseudoHeaderSum));
  return bytes;
}

function encodeUnreachable(packet: IpPacket): Uint8Array {
  const quote = packet.bytes.subarray(0, ipHeaderBytes(packet.bytes)! + QUOTED_BYTES);
  const bytes = new Uint8Array(HeaderBytes.icmp + quote.length);
  bytes[Icmp.type] = DESTINATION_UNREACHABLE;
  bytes[Icmp.code] = HOST_PROHIBITED;
  bytes.set(quote, HeaderBytes.icmp);
  new DataView(bytes.buffer).setUint16(Icmp.checksum, checksum(bytes));
  return bytes;
}

function encodeReply(
  request: IpPacket,
  protocol: number,
  payload: Uint8Array,
): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(HeaderBytes.ip + payload.length);
  const view = new DataView(bytes.buffer);
  view.setUint8(0, 0x45); // Version 4, and a header of five words.
  view.setUint16(Ip.length, bytes.length);
  view.setUint8(Ip.ttl, 64);
  view.setUint8(Ip.protocol, protocol);
  view.setUint32(Ip.source, request.destination);
  view.setUint32(Ip.destination, request.source);
  view.setUint16(Ip.checksum, checksum(bytes.subarray(0, HeaderBytes.ip)));
  bytes.set(payload, HeaderBytes.ip);
  return bytes;
}

/** The Internet checksum (RFC 1071). */
function checksum(bytes: Uint8Array, initialSum = 0): number {
  let sum = initialSum;
  for (let offset = 0; offset < bytes.length; offset += 2) sum += readUint16(bytes, offset);
  while (sum > 0xffff) sum = sum % 0x10000 + Math.floor(sum / 0x10000);
  return 0xffff - sum;
}

/** Pads an odd last byte with zero. */
function readUint16(bytes: Uint8Array, offset: number): number {
  return bytes[offset]! << 8 | (bytes[offset + 1] ?? 0);
}
