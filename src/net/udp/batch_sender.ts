/** Collects datagrams, and sends them with one call of `sendmmsg`. */

import {
  describeFailure,
  Errno,
  isFailure,
  type LinuxSocket,
  MESSAGE_HEADER_BYTES,
} from "./linux_socket.ts";
import { MessageVector } from "./message_vector.ts";
import { encodeSocketAddress } from "./socket_address.ts";
import type { UdpDriver } from "./udp_driver.ts";

const MAX_MESSAGES = 32;
const BUFFER_BYTES = 256 * 1024;

/** The largest UDP payload over IPv4. */
const MAX_MESSAGE_BYTES = 65_507;

/** The cache of destinations is emptied when it has this many. */
const MAX_DESTINATIONS = 1024;

interface Destination {
  readonly address: Deno.NetAddr;
  /** Null if only Deno can send to this address, such as a host name. */
  readonly socketAddress: Uint8Array | null;
}

type Socket = Pick<LinuxSocket, "sendMessages">;

export class BatchSender {
  readonly #socket: Socket;
  readonly #fallback: Pick<UdpDriver, "send">;
  readonly #vector = new MessageVector(MAX_MESSAGES, BUFFER_BYTES);
  /** By host and port. */
  readonly #destinations = new Map<string, Map<number, Destination>>();
  #destinationCount = 0;
  /** The destination of each queued message. */
  #queued: Deno.NetAddr[] = [];
  #usedBytes = 0;

  /** Set once `sendmmsg` itself turns out to be unavailable. */
  failure: string | null = null;

  /** @param fallback Takes the datagrams that can't be sent right away, or that fail. */
  constructor(socket: Socket, fallback: Pick<UdpDriver, "send">) {
    this.#socket = socket;
    this.#fallback = fallback;
  }

  get isEmpty(): boolean {
    return this.#queued.length === 0;
  }

  /** Queues a copy of the datagram. */
  add(bytes: Uint8Array, to: Deno.NetAddr): void {
    const { length } = bytes;
    const { address, socketAddress } = this.#findDestination(to);
    if (socketAddress === null || length > MAX_MESSAGE_BYTES) return this.#fallback.send(bytes, to);
    if (this.#queued.length === MAX_MESSAGES || this.#usedBytes + length > BUFFER_BYTES) {
      this.flush();
    }
    const message = this.#queued.length;
    this.#queued.push(address);
    this.#vector.setAddress(message, socketAddress);
    this.#vector.setPayload(message, this.#usedBytes, length);
    this.#vector.data.set(bytes, this.#usedBytes);
    this.#usedBytes += length;
  }

  /** Sends the queued datagrams. */
  flush(): void {
    const count = this.#queued.length;
    const { headers } = this.#vector;
    // Once the buffer is full, the remaining datagrams must wait too, or they might overtake.
    let isBufferFull = false;
    for (let next = 0; next < count;) {
      const result: number = isBufferFull ? -Errno.EAGAIN : this.#socket.sendMessages(
        next === 0 ? headers : headers.subarray(next * MESSAGE_HEADER_BYTES),
        count - next,
      );
      isBufferFull = result === -Errno.EAGAIN;
      if (result > 0) next += result;
      else this.#handleFailure(next++, result);
    }
    this.#queued = [];
    this.#usedBytes = 0;
  }

  #handleFailure(message: number, result: number): void {
    // A firewall and a sandbox both cause EPERM, but only a sandbox rejects a call without messages.
    if (isFailure(result) && isFailure(this.#socket.sendMessages(this.#vector.headers, 0))) {
      this.failure = describeFailure("sendmmsg", result);
    }
    this.#fallback.send(this.#vector.payload(message), this.#queued[message]!);
  }

  #findDestination(address: Deno.NetAddr): Destination {
    const { hostname, port } = address;
    const known = this.#destinations.get(hostname)?.get(port);
    if (known !== undefined) return known;
    if (this.#destinationCount === MAX_DESTINATIONS) {
      this.#destinations.clear();
      this.#destinationCount = 0;
    }
    const destination = { address, socketAddress: encodeSocketAddress(address) };
    this.#destinations.getOrInsert(hostname, new Map()).set(port, destination);
    this.#destinationCount++;
    return destination;
  }
}
