/**
 * Collects datagrams, and sends them with one call of `sendmmsg`.
 *
 * Consecutive datagrams of equal size to one destination share a message, which may end with a
 * shorter one. Such a message passes through the network stack as a unit, and is cut into datagrams
 * as late as possible (generic segmentation offload, GSO; see udp(7)).
 */

import {
  describeFailure,
  Errno,
  isFailure,
  type LinuxSocket,
  MESSAGE_HEADER_BYTES,
  UDP_SEGMENT,
} from "./linux_socket.ts";
import { MessageVector } from "./message_vector.ts";
import { encodeSocketAddress } from "./socket_address.ts";
import type { UdpDriver } from "./udp_driver.ts";

const MAX_MESSAGES = 32;
const BUFFER_BYTES = 256 * 1024;

/** UDP_MAX_SEGMENTS in the first kernels that had GSO. */
const MAX_SEGMENTS = 64;

/** The largest payload of an IPv4 packet. It also limits a message with several datagrams. */
const MAX_MESSAGE_BYTES = 65_507;

/** The cache of destinations is emptied when it has this many. */
const MAX_DESTINATIONS = 1024;

interface Destination {
  readonly address: Deno.NetAddr;
  /** Null if only Deno can send to this address, such as a host name. */
  readonly socketAddress: Uint8Array | null;
  /** The largest datagram that may share a message on the route; 0 without GSO. */
  maxSegmentBytes: number;
  /** The queued message that may take further datagrams. */
  openMessage: Message | null;
}

interface Message {
  readonly index: number;
  readonly destination: Destination;
  /** The size of the first datagram. */
  readonly segmentBytes: number;
  segmentCount: number;
}

type Socket = Pick<LinuxSocket, "getOption" | "sendMessages">;

export class BatchSender {
  readonly #socket: Socket;
  readonly #fallback: Pick<UdpDriver, "send">;
  readonly #vector = new MessageVector(MAX_MESSAGES, MAX_SEGMENTS, BUFFER_BYTES);
  /** By host and port. */
  readonly #destinations = new Map<string, Map<number, Destination>>();
  #destinationCount = 0;
  #messages: Message[] = [];
  #usedBytes = 0;
  readonly #hasGso: boolean;

  /** Set once `sendmmsg` itself turns out to be unavailable. */
  failure: string | null = null;

  /** @param fallback Takes the datagrams that can't be sent right away, or that fail. */
  constructor(socket: Socket, fallback: Pick<UdpDriver, "send">) {
    this.#socket = socket;
    this.#fallback = fallback;
    // A kernel without GSO would ignore the control message, and send one large datagram.
    this.#hasGso = socket.getOption(UDP_SEGMENT) !== null;
  }

  get isEmpty(): boolean {
    return this.#messages.length === 0;
  }

  /** Queues a copy of the datagram. Unless `mayBatch`, it gets a message of its own. */
  add(bytes: Uint8Array, to: Deno.NetAddr, mayBatch = true): void {
    const { length } = bytes;
    const destination = this.#findDestination(to);
    if (destination.socketAddress === null || length > MAX_MESSAGE_BYTES) {
      return this.#fallback.send(bytes, to);
    }
    if (this.#usedBytes + length > BUFFER_BYTES) this.flush();
    let message = mayBatch ? destination.openMessage : null;
    // An empty datagram would vanish at the end of a message.
    if (message === null || length > message.segmentBytes || length === 0) {
      message = this.#startMessage(destination, destination.socketAddress, length);
    }
    this.#vector.setPart(message.index, message.segmentCount++, this.#usedBytes, length);
    this.#vector.data.set(bytes, this.#usedBytes);
    this.#usedBytes += length;
    if (message.segmentCount === 2) {
      this.#vector.setSegmentBytes(message.index, message.segmentBytes);
    }
    const hasRoom = mayBatch && length === message.segmentBytes &&
      length <= destination.maxSegmentBytes &&
      message.segmentCount < MAX_SEGMENTS &&
      (message.segmentCount + 1) * length <= MAX_MESSAGE_BYTES;
    destination.openMessage = hasRoom ? message : null;
  }

  /** Sends the queued datagrams. */
  flush(): void {
    const messages = this.#messages;
    const { headers } = this.#vector;
    // Once the buffer is full, the remaining datagrams must wait too, or they might overtake.
    let isBufferFull = false;
    for (let next = 0; next < messages.length;) {
      const result: number = isBufferFull ? -Errno.EAGAIN : this.#socket.sendMessages(
        next === 0 ? headers : headers.subarray(next * MESSAGE_HEADER_BYTES),
        messages.length - next,
      );
      isBufferFull = result === -Errno.EAGAIN;
      if (result > 0) next += result;
      else this.#handleFailure(messages[next++]!, -result);
    }
    for (let i = 0; i < messages.length; i++) messages[i]!.destination.openMessage = null;
    this.#messages = [];
    this.#usedBytes = 0;
  }

  #startMessage(destination: Destination, socketAddress: Uint8Array, bytes: number): Message {
    if (this.#messages.length === MAX_MESSAGES) this.flush();
    const index = this.#messages.length;
    const message = { index, destination, segmentBytes: bytes, segmentCount: 0 };
    this.#messages.push(message);
    this.#vector.prepareSend(index, socketAddress);
    return message;
  }

  /**
   * Sends a message's datagrams one by one instead. Only a failure reveals that GSO doesn't work:
   * EIO if the device can't compute checksums, and EINVAL or EMSGSIZE if the datagrams exceed the
   * route's MTU.
   */
  #handleFailure(message: Message, errno: number): void {
    const { index, destination, segmentBytes, segmentCount } = message;
    if (segmentCount > 1 && errno === Errno.EIO) destination.maxSegmentBytes = 0;
    if (segmentCount > 1 && (errno === Errno.EINVAL || errno === Errno.EMSGSIZE)) {
      destination.maxSegmentBytes = Math.min(destination.maxSegmentBytes, segmentBytes - 1);
    }
    // A firewall and a sandbox both cause EPERM, but only a sandbox rejects a call without messages.
    if (isFailure(-errno) && isFailure(this.#socket.sendMessages(this.#vector.headers, 0))) {
      this.failure = describeFailure("sendmmsg", -errno);
    }
    for (let i = 0; i < segmentCount; i++) {
      this.#fallback.send(this.#vector.part(index, i), destination.address);
    }
  }

  #findDestination(address: Deno.NetAddr): Destination {
    const { hostname, port } = address;
    const known = this.#destinations.get(hostname)?.get(port);
    if (known !== undefined) return known;
    if (this.#destinationCount === MAX_DESTINATIONS) {
      this.#destinations.clear();
      this.#destinationCount = 0;
    }
    const destination = {
      address,
      socketAddress: encodeSocketAddress(address),
      maxSegmentBytes: this.#hasGso ? MAX_MESSAGE_BYTES : 0,
      openMessage: null,
    };
    this.#destinations.getOrInsert(hostname, new Map()).set(port, destination);
    this.#destinationCount++;
    return destination;
  }
}
