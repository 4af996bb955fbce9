/**
 * One socket for the IPv4 packets of all hosts; see packet(7). The constants and struct layouts are
 * those of x86-64 and arm64, which agree.
 *
 * Packets arrive in a ring that is shared with the kernel. An ordinary receive buffer is limited by
 * `net.core.rmem_max`, often to a few hundred packets, and only root can raise that.
 */

import type { Millis } from "../../../../base/process.ts";
import { libc } from "../../../../os/libc.ts";
import { systemCall } from "../../../../os/system_call.ts";
import { FIRST_INTERFACE_INDEX, macAddressOf } from "./host_namespaces.ts";

const AF_PACKET = 17;
const SOCK_DGRAM = 2;
/** In network byte order. */
const ETH_P_IP = 0x0008;
const MSG_DONTWAIT = 0x40;
const SOL_PACKET = 263;
const PACKET = { RX_RING: 5, STATISTICS: 6, VERSION: 10, QDISC_BYPASS: 20 } as const;
const TPACKET_V2 = 1;
const TP_STATUS = { KERNEL: 0, USER: 1 } as const;
const PROT_READ_WRITE = 3;
const MAP_SHARED = 1;
const CLOCK_REALTIME = 0;

/** The offsets of the fields of `struct tpacket2_hdr`, and of the address that follows it. */
const Slot = {
  length: 4,
  storedLength: 8,
  packetOffset: 14,
  seconds: 16,
  nanoseconds: 20,
  address: 32,
} as const;

/** The offsets of the fields of `struct sockaddr_ll`. */
const LinkAddress = { family: 0, protocol: 2, index: 4, macLength: 11, mac: 12 } as const;
const LINK_ADDRESS_BYTES = 20;

export const RING_SLOTS = 12_288;
/** Enough for the headers, and a packet of veth's MTU of 1,500 bytes. */
const SLOT_BYTES = 2048;
const RING_BYTES = RING_SLOTS * SLOT_BYTES;
/** A multiple of every page size of arm64. */
const BLOCK_BYTES = 65_536;

export interface ReceivedPacket {
  readonly host: number;
  readonly bytes: Uint8Array<ArrayBuffer>;
  /** When the host sent it, on the clock of {@linkcode unixTimeMs}. */
  readonly unixMs: Millis;
}

export class PacketSocket {
  readonly descriptor: number = systemCall("socket", AF_PACKET, SOCK_DGRAM, ETH_P_IP);
  readonly #addresses: readonly Uint8Array<ArrayBuffer>[];
  readonly #ring: DataView<ArrayBuffer>;
  /** For a slot's status, its first word. Atomic access orders it with the slot's content. */
  readonly #ringWords: Int32Array;
  #slotOffset = 0;
  #drops = 0;

  constructor(hostCount: number) {
    this.#addresses = Array.from({ length: hostCount }, (_, host) => encodeLinkAddress(host));
    // The kernel activates a new interface's queue asynchronously, and drops packets until then.
    this.#setOption(PACKET.QDISC_BYPASS, 1);
    this.#setOption(PACKET.VERSION, TPACKET_V2);
    this.#setOption(PACKET.RX_RING, BLOCK_BYTES, RING_BYTES / BLOCK_BYTES, SLOT_BYTES, RING_SLOTS);
    this.#ring = new DataView(mapRing(this.descriptor));
    this.#ringWords = new Int32Array(this.#ring.buffer);
  }

  /** Returns the next packet, or null if none is waiting. */
  receive(): ReceivedPacket | null {
    while (Atomics.load(this.#ringWords, this.#slotOffset / 4) & TP_STATUS.USER) {
      const packet = this.#readSlot(this.#slotOffset);
      Atomics.store(this.#ringWords, this.#slotOffset / 4, TP_STATUS.KERNEL);
      this.#slotOffset = (this.#slotOffset + SLOT_BYTES) % RING_BYTES;
      if (packet !== null) return packet;
      this.#drops++;
    }
    return null;
  }

  send(host: number, bytes: Uint8Array<ArrayBuffer>): void {
    const to = this.#addresses[host]!;
    const length = BigInt(bytes.length);
    const result = libc("sendto")(this.descriptor, bytes, length, MSG_DONTWAIT, to, to.length);
    if (result < 0) this.#drops++;
  }

  /** Returns how many packets didn't fit the ring, or couldn't be sent. */
  countDrops(): number {
    // A `struct tpacket_stats`: packets and drops since the last call.
    const statistics = new Uint32Array(2);
    const length = Uint32Array.of(statistics.byteLength);
    systemCall("getsockopt", this.descriptor, SOL_PACKET, PACKET.STATISTICS, statistics, length);
    return this.#drops += statistics[1]!;
  }

  /** Returns null if the packet was truncated. */
  #readSlot(slot: number): ReceivedPacket | null {
    const field = (offset: number): number => this.#ring.getUint32(slot + offset, true);
    if (field(Slot.storedLength) < field(Slot.length)) return null;
    const start = slot + this.#ring.getUint16(slot + Slot.packetOffset, true);
    return {
      host: field(Slot.address + LinkAddress.index) - FIRST_INTERFACE_INDEX,
      bytes: new Uint8Array(this.#ring.buffer, start, field(Slot.length)).slice(),
      unixMs: field(Slot.seconds) * 1e3 + field(Slot.nanoseconds) / 1e6,
    };
  }

  #setOption(name: number, ...fields: number[]): void {
    const value = Uint32Array.from(fields);
    systemCall("setsockopt", this.descriptor, SOL_PACKET, name, value, value.byteLength);
  }
}

const timespec = new BigInt64Array(2);

/** Like `Date.now()`, but with fractions of a millisecond. */
export function unixTimeMs(): Millis {
  libc("clock_gettime")(CLOCK_REALTIME, timespec);
  return Number(timespec[0]) * 1e3 + Number(timespec[1]) / 1e6;
}

function mapRing(socket: number): ArrayBuffer {
  const size = BigInt(RING_BYTES);
  const address = systemCall("mmap", null, size, PROT_READ_WRITE, MAP_SHARED, socket, 0n);
  const pointer = Deno.UnsafePointer.create(BigInt(address))!;
  return Deno.UnsafePointerView.getArrayBuffer(pointer, RING_BYTES);
}

function encodeLinkAddress(host: number): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(LINK_ADDRESS_BYTES);
  const view = new DataView(bytes.buffer);
  const mac = macAddressOf(host);
  view.setUint16(LinkAddress.family, AF_PACKET, true);
  view.setUint16(LinkAddress.protocol, ETH_P_IP, true);
  view.setInt32(LinkAddress.index, FIRST_INTERFACE_INDEX + host, true);
  view.setUint8(LinkAddress.macLength, mac.length);
  bytes.set(mac, LinkAddress.mac);
  return bytes;
}
