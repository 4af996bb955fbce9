/**
 * The machines of a token ring: which ring they form, so that two never mix, and where they are.
 *
 * @module
 */

import type { Millis, ProcessId } from "../../core/protocol/process.ts";
import { type MachineId, MAX_NODES } from "../protocol/messages.ts";
import {
  type Address,
  formatAddress,
  isUnspecified,
  unmapHost,
} from "../../core/protocol/address.ts";
import type { DatagramSocket } from "../../core/host/datagram_socket.ts";
import type { Door } from "../../core/host/door.ts";
import { AddressBook } from "../../core/host/address_book.ts";
import { isIP } from "../../core/host/resolve.ts";
import type { RingMachine } from "../wire/ring_lists.ts";

export type { RingMachine };

/** The most lines in a machines file. */
export const MAX_RING_NODES = MAX_NODES;

/** What identifies a list of machines, and the ring that they form. */
export interface RingIdentity {
  /** Identifies the machines, in whatever sequence and spelling they are listed. */
  readonly ring: string;
  /** Identifies the list. */
  readonly list: string;
  /** Identifies the list and the lease. Part of each datagram: it tells whose numbers are meant. */
  readonly group: number;
}

/** How many bytes of a hash name a ring. */
const NAME_BYTES = 8;

/** Nodes with the same `ring` and the same lease are in the same ring. */
export async function identifyRing(
  machines: readonly RingMachine[],
  leaseMs: Millis,
): Promise<RingIdentity> {
  const list = await hashOf(machines);
  const group = await hash(`${list.toHex()} ${leaseMs}`);
  const number = new DataView(group.buffer).getBigUint64(0) >> 11n; // 53 bits
  return { ring: await ringOf(machines), list: nameOf(list), group: Number(number) };
}

/** The `ring` of a {@linkcode RingIdentity}. */
export async function ringOf(machines: readonly RingMachine[]): Promise<string> {
  return nameOf(await hashOf(inCommonForm(machines)));
}

/** The machines as `NAME HOST:PORT`, the same in whatever order and spelling they are listed. */
export function linesOf(machines: readonly RingMachine[]): string[] {
  return inCommonForm(machines).map(({ name, address }) => `${name} ${formatAddress(address)}`);
}

/** The name in such a line. */
export function nameIn(line: string): string {
  return line.slice(0, line.lastIndexOf(" "));
}

/** The address in such a line. */
export function addressIn(line: string): string {
  return line.slice(line.lastIndexOf(" ") + 1);
}

/** The ID of the machine in such a line: its 32-bit FNV-1a hash. */
export function machineIdOf(line: string): MachineId {
  let hash = 0x811c9dc5;
  for (const byte of new TextEncoder().encode(line)) hash = Math.imul(hash ^ byte, 0x01000193);
  return hash >>> 0;
}

function hashOf(machines: readonly RingMachine[]): Promise<Uint8Array<ArrayBuffer>> {
  const lines = machines.map(({ name, address }) =>
    `${name} ${formatAddress(address).toLowerCase()}\n`
  );
  return hash(lines.join(""));
}

function nameOf(hash: Uint8Array<ArrayBuffer>): string {
  return hash.slice(0, NAME_BYTES).toHex();
}

/**
 * The same for all lists of the same machines: sorted by name, with one spelling of each address.
 *
 * Equal addresses must be one socket, so that no two processes are the same node. That a host's name
 * and its IP are the same isn't certain on every machine at any time, so they differ here.
 */
export function inCommonForm(machines: readonly RingMachine[]): RingMachine[] {
  return machines
    .map(({ name, address: { host, port } }) => ({ name, address: { host: spelt(host), port } }))
    .sort((one, other) => one.name < other.name ? -1 : 1);
}

function spelt(host: string): string {
  const plain = unmapHost(host.toLowerCase().replace(/\.$/, ""));
  if (plain === "localhost") return "127.0.0.1";
  return plain.includes(":")
    ? URL.parse(`http://[${plain}]`)?.hostname.slice(1, -1) ?? plain
    : plain;
}

/** Where a node serves the processes of its machine, and what it expects of them. */
export interface RingNodeAddress {
  /** The node's name. */
  readonly node: string;
  readonly address: Address;
  /** ID of the list of machines and of the lease. */
  readonly group: number;
  readonly machines?: readonly RingMachine[];
  readonly leaseMs: Millis;
  /** Seals what is said, if the ring is closed. */
  readonly door?: Door | undefined;
}

/** Where `self` does. */
export async function addressOf(
  { machines, self, leaseMs, door, listen }: {
    readonly machines: readonly RingMachine[];
    readonly self: ProcessId;
    readonly leaseMs: Millis;
    readonly door?: Door | undefined;
    readonly listen?: Address | undefined;
  },
): Promise<RingNodeAddress> {
  const { name: node, address: listed } = machines[self]!;
  const address = listen === undefined ? listed : reachedLocally(listen);
  const { group } = await identifyRing(machines, leaseMs);
  return { node, address, group, machines, leaseMs, door };
}

/** Where processes of this machine reach a socket that is bound to this address. */
function reachedLocally({ host, port }: Address): Address {
  return { host: isUnspecified(host) ? (host.includes(":") ? "::1" : "127.0.0.1") : host, port };
}

/** Different in each process of a node; never 0. */
export function newIncarnation(): number {
  return crypto.getRandomValues(new Uint32Array(1))[0]! || 1;
}

/** The names of nodes. */
export function namesOf(
  machines: readonly RingMachine[],
  nodes: Iterable<ProcessId>,
): string[] {
  return Array.from(nodes, (node) => machines[node]!.name);
}

async function hash(text: string): Promise<Uint8Array<ArrayBuffer>> {
  return new Uint8Array(await crypto.subtle.digest("SHA-256", new TextEncoder().encode(text)));
}

/** The addresses of a machines file. */
export class RingDestinations {
  readonly #machines: readonly RingMachine[];
  readonly #book: AddressBook;
  /** By node, for IP literals: they never change, and a token may go there at each hop. */
  readonly #fixed: (readonly Deno.NetAddr[] | null)[];

  constructor(
    machines: readonly RingMachine[],
    socket: Pick<DatagramSocket, "address" | "onHeard">,
  ) {
    this.#machines = machines;
    this.#book = new AddressBook(socket);
    this.#fixed = machines.map(({ address }) =>
      isIP(address.host) === 0 ? null : this.#book.find(address).addresses
    );
  }

  /** Where to send; nowhere while the name of its host is being looked up. */
  of(node: ProcessId): readonly Deno.NetAddr[] {
    return this.#fixed[node] ?? this.#book.find(this.#machines[node]!.address).addresses;
  }

  /** Whether a machine of the file has this address. */
  isMachine({ host, port }: Address): boolean {
    return this.#machines.some(({ address }, node) =>
      address.port === port && this.#isAt(node, host)
    );
  }

  /** Whether a machine of the file has this address, at any port. */
  isHost(host: string): boolean {
    return this.#machines.some((_, node) => this.#isAt(node, host));
  }

  #isAt(node: ProcessId, host: string): boolean {
    return this.of(node).some(({ hostname }) => hostname === host);
  }
}
