/**
 * The datagrams in which nodes exchange the machine lists from their files, as specified in
 * docs/wire/token-ring.md. A long list is split over several datagrams. The format doesn't depend
 * on the version of the ring's protocol, so that new machines of any version learn of a ring.
 */

import { type Address, formatAddress, readAddress } from "../../base/address.ts";
import type { Millis, ProcessId } from "../../base/process.ts";
import { decodeValue, encodeValue } from "../../codec/msgpack.ts";
import { type Codec, DATAGRAM_VERSION, table, Tuple } from "../../codec/tuples.ts";
import { boolean, integer, invalidField, number, text } from "../../codec/validation.ts";
import { MAX_NODES, type RingPhase } from "../protocol/messages.ts";
import { MAX_WAIT_MS } from "./ring_datagrams.ts";

/** The value of these datagrams' `kind` field. It differs from all values of `RingDatagramKind`. */
export const LIST_KIND = 26;

/** A line of a machines file. */
export interface RingMachine {
  readonly name: string;
  /** The machine's address, which is the same for UDP and TCP. */
  readonly address: Address;
}

/** The configuration that the nodes of a ring must agree on. */
export interface RingConfig {
  /** In any order. */
  readonly machines: readonly RingMachine[];
  readonly leaseMs: Millis;
}

/** A part of a list, possibly empty. */
export interface RingListPart {
  /** The ID of the list. The protocol specification calls it `group`. */
  readonly group: number;
  /** The sender's number in the list. */
  readonly from: ProcessId;
  readonly leaseMs: Millis;
  /** Whether the sender requests the receiver's list. */
  readonly wantsReply: boolean;
  /** The number of machines in the whole list. */
  readonly size: number;
  /** The number of the first machine in this part. */
  readonly firstIndex: ProcessId;
  readonly machines: readonly RingMachine[];
  readonly phase: RingPhase;
}

/** Small enough, even when encrypted, for any path that carries the ring's other datagrams. */
const MAX_PART_BYTES = 1184;
const PART_OVERHEAD_BYTES = 64;
const MACHINE_OVERHEAD_BYTES = 5;

const hostAndPort: Codec<Address> = {
  write: formatAddress,
  read(value, field) {
    const address = typeof value === "string" ? readAddress(value) : null;
    if (address === null) throw invalidField(field, "HOST:PORT");
    return address;
  },
};
const machineTuple = new Tuple<RingMachine>({ name: text(1, 128), address: hostAndPort });
const nodeIndex = integer(0, MAX_NODES - 1);
const partTuple = new Tuple<Omit<RingListPart, "phase">>({
  group: integer(0, Number.MAX_SAFE_INTEGER),
  from: nodeIndex,
  leaseMs: number(0, MAX_WAIT_MS),
  wantsReply: boolean,
  size: integer(1, MAX_NODES),
  firstIndex: nodeIndex,
  machines: table(machineTuple, MAX_NODES),
});
/** Format version and kind. */
const HEADER_ELEMENTS = 2;

/** Encodes a part into a new buffer. */
export function encodeListPart(part: RingListPart): Uint8Array {
  const elements = partTuple.write(part, [DATAGRAM_VERSION, LIST_KIND]);
  if (part.phase !== "waiting") elements.push(part.phase === "quorum" ? 1 : 0);
  return encodeValue(elements).slice();
}

/** Decodes a part. Returns null for any other datagram. */
export function decodeListPart(bytes: Uint8Array): RingListPart | null {
  try {
    const value = decodeValue(bytes);
    const length = HEADER_ELEMENTS + partTuple.length;
    if (!Array.isArray(value) || value.length < length || value.length > length + 1) return null;
    if (value[0] !== DATAGRAM_VERSION || value[1] !== LIST_KIND) return null;
    const part = partTuple.read(value, HEADER_ELEMENTS);
    if (part.from >= part.size || part.firstIndex + part.machines.length > part.size) return null;
    if (typeof value[length] !== "number") return { ...part, phase: "waiting" };
    return { ...part, phase: value[length] > 0 ? "quorum" : "started" };
  } catch (error) {
    if (error instanceof SyntaxError || error instanceof TypeError) return null;
    throw error;
  }
}

/** Splits a list into parts that fit into datagrams. */
export function splitList(
  machines: readonly RingMachine[],
): Pick<RingListPart, "firstIndex" | "machines">[] {
  const parts: { firstIndex: number; machines: RingMachine[] }[] = [];
  let bytesLeft = 0;
  for (const [firstIndex, machine] of machines.entries()) {
    const { name, address } = machine;
    const machineBytes = new TextEncoder().encode(name + formatAddress(address)).length +
      MACHINE_OVERHEAD_BYTES;
    if (machineBytes > bytesLeft) {
      parts.push({ firstIndex, machines: [] });
      bytesLeft = MAX_PART_BYTES - PART_OVERHEAD_BYTES;
    }
    parts.at(-1)!.machines.push(machine);
    bytesLeft -= machineBytes;
  }
  return parts;
}
