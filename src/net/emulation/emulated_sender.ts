/** Sends datagrams over an emulated network whose links all have the same parameters. */

import type { Address } from "../../base/address.ts";
import type { Destination } from "../../base/address_cache.ts";
import { AddressBook } from "../address_book.ts";
import type { DatagramSocket } from "../datagram_socket.ts";
import { LinuxSocket } from "../udp/linux_socket.ts";
import { LinkEmulator } from "./link_emulator.ts";
import { combineLinks, isPerfect, type LinkSpec, PERFECT_LINK } from "./link_spec.ts";

/** The sending side of one socket. */
export class EmulatedSender {
  readonly #addressBook: AddressBook;
  readonly #socket: Pick<DatagramSocket, "send">;
  readonly #isPerfect: boolean;
  readonly #emulator: LinkEmulator;
  /** Indexed by the emulator's destination numbers. */
  readonly #destinations: Destination[] = [];

  /** @param seed Determines the links' random decisions. */
  constructor(
    socket: Pick<DatagramSocket, "address" | "send" | "onAccepted">,
    link: Partial<LinkSpec>,
    seed: number,
  ) {
    const spec = combineLinks(PERFECT_LINK, link);
    this.#socket = socket;
    this.#isPerfect = isPerfect(spec);
    this.#addressBook = new AddressBook(socket);
    this.#emulator = new LinkEmulator({
      seed,
      process: 0,
      links: () => spec,
      transmit: (to, datagram) => this.#transmit(this.#destinations[to]!, datagram, false),
    });
  }

  /**
   * Sends a datagram, whose bytes may be reused afterwards. Returns false if it is dropped
   * because the address isn't resolved yet.
   *
   * @param isBroadcast See {@linkcode DatagramSocket.send}.
   */
  send(to: Address, datagram: Uint8Array, isBroadcast = false): boolean {
    const destination = this.#addressBook.find(to);
    if (destination.addresses.length === 0) return false;
    if (this.#isPerfect) {
      this.#transmit(destination, datagram, isBroadcast);
      return true;
    }
    this.#destinations[destination.index] = destination;
    this.#emulator.send(destination.index, datagram);
    return true;
  }

  /** Returns the system's path MTU, or null if it is unknown or the links are emulated. */
  readMtu(to: Address): number | null {
    const [address] = this.#addressBook.find(to).addresses;
    return this.#isPerfect && address !== undefined ? LinuxSocket.readPathMtu(address) : null;
  }

  /** Resolves when all delayed datagrams have been transmitted. */
  drained(): Promise<void> {
    return this.#emulator.drained();
  }

  close(): void {
    this.#emulator.close();
  }

  #transmit({ addresses }: Destination, datagram: Uint8Array, isBroadcast: boolean): void {
    for (const address of addresses) this.#socket.send(datagram, address, isBroadcast);
  }
}
