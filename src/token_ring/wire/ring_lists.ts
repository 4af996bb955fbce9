/**
 * How the nodes of a ring tell each other which machines their files list, in which sequence, as
 * specified in docs/PROTOCOL.md. A list takes as many datagrams as it needs.
 *
 * @module
 */

import type { Millis, ProcessId } from "../../core/protocol/process.ts";
import { type Address, formatAddress, readAddress } from "../../core/protocol/address.ts";
import { decodeValue, encodeValue } from "../../core/wire/msgpack.ts";
import { type Codec, DATAGRAM_VERSION, table, Tuple } from "../../core/wire/tuples.ts";
import { boolean, integer, number, text, wrong } from "../../core/wire/validation.ts";
import { MAX_NODES } from "../protocol/messages.ts";
import { MAX_WAIT_MS } from "./ring_datagrams.ts";

/** The kind of these datagrams, besides those of `RingDatagramKind`. */
export const LIST_KIND = 26;

/** A line of a machines file. */
export interface RingMachine {
  readonly name: string;
  /** Of its UDP and TCP ports. */
  readonly address: Address;
}

/** What the nodes of a ring must agree on. */
export interface RingTerms {
  /** In any sequence. */
  readonly machines: readonly RingMachine[];
  readonly leaseMs: Millis;
}

/** Part of a list, or none of it. */
export interface RingListPart {
  /** Identifies the list. */
  readonly group: number;
  /** The sender's number in it. */
  readonly from: ProcessId;
  readonly leaseMs: Millis;
  /** Whether the sender wants to know the receiver's list. */
  readonly isQuestion: boolean;
  /** How many machines the list has. */
  readonly size: number;
  /** The number of the first machine here. */
  readonly first: ProcessId;
  readonly machines: readonly RingMachine[];
  /** How long ago the sender first had a quorum, if it has one now. Earlier versions drop a part with
   * this field. */
  readonly ageMs?: Millis;
}

/** Datagrams up to this size arrive wherever those of a ring do, also sealed. */
const MAX_PART_BYTES = 1184;
/** What a part takes besides its machines, and a machine besides its texts. */
const PART_BYTES = 64;
const MACHINE_BYTES = 5;

const hostAndPort: Codec<Address> = {
  write: formatAddress,
  read(value, field) {
    const address = typeof value === "string" ? readAddress(value) : null;
    if (address === null) throw wrong(field, "HOST:PORT");
    return address;
  },
};
const row = new Tuple<RingMachine>({ name: text(1, 128), address: hostAndPort });
const place = integer(0, MAX_NODES - 1);
const part = new Tuple<Omit<RingListPart, "ageMs">>({
  group: integer(0, Number.MAX_SAFE_INTEGER),
  from: place,
  leaseMs: number(0, MAX_WAIT_MS),
  isQuestion: boolean,
  size: integer(1, MAX_NODES),
  first: place,
  machines: table(row, MAX_NODES),
});
const age = number(0, Number.MAX_SAFE_INTEGER);
/** Format and kind. */
const HEADER_ELEMENTS = 2;

/** Encodes a part into its own memory. */
export function encodeListPart(value: RingListPart): Uint8Array {
  const elements = part.write(value, [DATAGRAM_VERSION, LIST_KIND]);
  return encodeValue(value.ageMs === undefined ? elements : [...elements, value.ageMs]).slice();
}

/** Decodes a part; null if it is anything else. */
export function decodeListPart(bytes: Uint8Array): RingListPart | null {
  try {
    const value = decodeValue(bytes);
    const length = HEADER_ELEMENTS + part.length;
    if (!Array.isArray(value) || value.length < length || value.length > length + 1) return null;
    if (value[0] !== DATAGRAM_VERSION || value[1] !== LIST_KIND) return null;
    const read = part.read(value, HEADER_ELEMENTS);
    if (read.from >= read.size || read.first + read.machines.length > read.size) return null;
    return value.length === length ? read : { ...read, ageMs: age(value[length], "ageMs") };
  } catch (error) {
    if (error instanceof SyntaxError || error instanceof TypeError) return null;
    throw error;
  }
}

/** Divides a list into parts that fit into datagrams. */
export function partsOf(
  machines: readonly RingMachine[],
): Pick<RingListPart, "first" | "machines">[] {
  const parts: { first: number; machines: RingMachine[] }[] = [];
  let left = 0;
  for (const [first, machine] of machines.entries()) {
    const { name, address } = machine;
    const bytes = new TextEncoder().encode(name + formatAddress(address)).length + MACHINE_BYTES;
    if (bytes > left) {
      parts.push({ first, machines: [] });
      left = MAX_PART_BYTES - PART_BYTES;
    }
    parts.at(-1)!.machines.push(machine);
    left -= bytes;
  }
  return parts;
}
