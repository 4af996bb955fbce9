/** Reads waiting datagrams with one call of `recvmmsg`. */

import type { LinuxSocket } from "./linux_socket.ts";
import { MessageVector } from "./message_vector.ts";
import { decodeSocketAddress, SOCKET_ADDRESS_BYTES } from "./socket_address.ts";
import type { DatagramCallback } from "./udp_driver.ts";

/** A `read` that returns this many datagrams may have left others waiting. */
export const MAX_MESSAGES = 16;

/** Room for the largest datagram. */
const MESSAGE_BYTES = 65_536;

/** The cache of senders is emptied when it has this many. */
const MAX_SENDERS = 1024;

interface Sender {
  readonly socketAddress: Int32Array;
  readonly address: Deno.NetAddr;
}

export class BatchReceiver {
  readonly #socket: Pick<LinuxSocket, "receiveMessages">;
  readonly #onDatagram: DatagramCallback;
  readonly #vector = new MessageVector(MAX_MESSAGES, MAX_MESSAGES * MESSAGE_BYTES);
  /** Each message's socket address, as words. */
  readonly #socketAddresses: Int32Array[] = [];
  /** Recent senders by a hash of their address, because decoding an address is slow. */
  readonly #senders = new Map<number, Sender>();

  constructor(socket: Pick<LinuxSocket, "receiveMessages">, onDatagram: DatagramCallback) {
    this.#socket = socket;
    this.#onDatagram = onDatagram;
    for (let message = 0; message < MAX_MESSAGES; message++) {
      this.#vector.setPayload(message, message * MESSAGE_BYTES, MESSAGE_BYTES);
      const { buffer, byteOffset } = this.#vector.address(message);
      this.#socketAddresses.push(new Int32Array(buffer, byteOffset, SOCKET_ADDRESS_BYTES / 4));
    }
  }

  /**
   * Passes some of the waiting datagrams to the callback. Returns their number, or the negated error
   * number. The callback must not call this method.
   */
  read(): number {
    const vector = this.#vector;
    const result = this.#socket.receiveMessages(vector.headers, MAX_MESSAGES);
    for (let message = 0; message < result; message++) {
      const start = message * MESSAGE_BYTES;
      const bytes = vector.data.subarray(start, start + vector.receivedBytes(message));
      this.#onDatagram(bytes, this.#findSender(message));
    }
    return result;
  }

  #findSender(message: number): Deno.NetAddr {
    const words = this.#socketAddresses[message]!;
    let hash = 0;
    for (let i = 0; i < words.length; i++) hash = (Math.imul(hash, 31) + words[i]!) | 0;
    const known = this.#senders.get(hash);
    if (known !== undefined && areEqual(known.socketAddress, words)) return known.address;
    if (this.#senders.size === MAX_SENDERS) this.#senders.clear();
    const address = decodeSocketAddress(this.#vector.address(message))!;
    this.#senders.set(hash, { socketAddress: words.slice(), address });
    return address;
  }
}

function areEqual(a: Int32Array, b: Int32Array): boolean {
  for (let i = 0; i < a.length; i++) {
    if (a[i] !== b[i]) return false;
  }
  return true;
}
