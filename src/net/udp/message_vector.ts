/**
 * The argument of `sendmmsg` and `recvmmsg`: an array of `struct mmsghdr`, with the addresses,
 * control messages and data that they point to.
 *
 * Everything lies in one buffer of fixed size, and every pointer is checked against it, so the
 * kernel never reads or writes other memory.
 */

import { MESSAGE_HEADER_BYTES, UDP_GRO, UDP_SEGMENT } from "./linux_socket.ts";
import { SOCKET_ADDRESS_BYTES } from "./socket_address.ts";

/** The offsets of the fields of `struct mmsghdr`. */
const Header = {
  name: 0,
  nameLength: 8,
  iovecs: 16,
  iovecCount: 24,
  control: 32,
  controlLength: 40,
  transferredBytes: 56,
} as const;

/** The offsets of the fields of `struct cmsghdr`, and of its value. */
const Control = { length: 0, level: 8, type: 12, value: 16 } as const;

const IOVEC_BYTES = 16;
const NAME_BYTES = 32;
const CONTROL_BYTES = 24;

export class MessageVector {
  readonly #messageCount: number;
  readonly #iovecsPerMessage: number;
  readonly #bytes: Uint8Array<ArrayBuffer>;
  readonly #view: DataView;
  /** The address of `#bytes`. */
  readonly #base: number;
  readonly #namesOffset: number;
  readonly #controlsOffset: number;
  readonly #iovecsOffset: number;
  readonly #dataOffset: number;

  readonly headers: Uint8Array<ArrayBuffer>;
  readonly data: Uint8Array;

  constructor(messageCount: number, iovecsPerMessage: number, dataBytes: number) {
    this.#messageCount = messageCount;
    this.#iovecsPerMessage = iovecsPerMessage;
    this.#namesOffset = messageCount * MESSAGE_HEADER_BYTES;
    this.#controlsOffset = this.#namesOffset + messageCount * NAME_BYTES;
    this.#iovecsOffset = this.#controlsOffset + messageCount * CONTROL_BYTES;
    this.#dataOffset = this.#iovecsOffset + messageCount * iovecsPerMessage * IOVEC_BYTES;
    this.#bytes = new Uint8Array(this.#dataOffset + dataBytes);
    this.#view = new DataView(this.#bytes.buffer);
    this.#base = Number(Deno.UnsafePointer.value(Deno.UnsafePointer.of(this.#bytes)));
    if (!Number.isSafeInteger(this.#base + this.#bytes.length)) {
      throw new RangeError("The buffer's address has more than 53 bits");
    }
    this.headers = this.#bytes.subarray(0, this.#namesOffset);
    this.data = this.#bytes.subarray(this.#dataOffset);
    for (let message = 0; message < messageCount; message++) {
      const header = this.#headerAt(message);
      this.#setPointer(header + Header.name, this.#nameAt(message));
      this.#setPointer(header + Header.iovecs, this.#iovecAt(message, 0));
      this.#setPointer(header + Header.control, this.#controlAt(message));
    }
  }

  /** Makes this range of `data` the message's part number `index`, and its last part. */
  setPart(message: number, index: number, start: number, length: number): void {
    const isInside = start >= 0 && length >= 0 && start + length <= this.data.length;
    if (!isInside || !(index >= 0 && index < this.#iovecsPerMessage)) {
      throw new RangeError(`Part ${index} of ${length} bytes at ${start} is outside the buffer`);
    }
    this.#view.setUint32(this.#headerAt(message) + Header.iovecCount, index + 1, true);
    const iovec = this.#iovecAt(message, index);
    this.#setPointer(iovec, this.#dataOffset + start);
    this.#view.setUint32(iovec + 8, length, true);
  }

  /** Returns the bytes of a message's part. */
  part(message: number, index: number): Uint8Array {
    const iovec = this.#iovecAt(message, index);
    const start = Number(this.#view.getBigUint64(iovec, true)) - this.#base;
    return this.#bytes.subarray(start, start + this.#view.getUint32(iovec + 8, true));
  }

  /** Starts a message to this socket address, as a single datagram. */
  prepareSend(message: number, address: Uint8Array): void {
    this.#setLengths(message, 0);
    this.#bytes.set(address, this.#nameAt(message));
  }

  /** Has the kernel cut a message into datagrams of this size. */
  setSegmentBytes(message: number, bytes: number): void {
    this.#setLengths(message, CONTROL_BYTES);
    const control = this.#controlAt(message);
    this.#view.setUint32(control + Control.length, Control.value + 2, true);
    this.#view.setInt32(control + Control.level, UDP_SEGMENT[0], true);
    this.#view.setInt32(control + Control.type, UDP_SEGMENT[1], true);
    this.#view.setUint16(control + Control.value, bytes, true);
  }

  /** Restores the lengths that the kernel overwrites when it receives a message. */
  prepareReceive(message: number): void {
    this.#setLengths(message, CONTROL_BYTES);
  }

  receivedBytes(message: number): number {
    return this.#view.getUint32(this.#headerAt(message) + Header.transferredBytes, true);
  }

  /** Returns the size of the datagrams that a received message consists of; 0 if it is just one. */
  receivedSegmentBytes(message: number): number {
    const view = this.#view;
    const control = this.#controlAt(message);
    const isCoalesced = view.getUint32(this.#headerAt(message) + Header.controlLength, true) > 0 &&
      view.getInt32(control + Control.level, true) === UDP_GRO[0] &&
      view.getInt32(control + Control.type, true) === UDP_GRO[1];
    return isCoalesced ? view.getUint32(control + Control.value, true) : 0;
  }

  /** Returns a view of a message's socket address. It is as long as the longest kind. */
  address(message: number): Uint8Array {
    const name = this.#nameAt(message);
    return this.#bytes.subarray(name, name + SOCKET_ADDRESS_BYTES);
  }

  #setLengths(message: number, controlBytes: number): void {
    const header = this.#headerAt(message);
    this.#view.setUint32(header + Header.nameLength, SOCKET_ADDRESS_BYTES, true);
    this.#view.setUint32(header + Header.controlLength, controlBytes, true);
  }

  #setPointer(field: number, offset: number): void {
    const address = this.#base + offset;
    this.#view.setUint32(field, address >>> 0, true);
    this.#view.setUint32(field + 4, Math.floor(address / 2 ** 32), true);
  }

  #headerAt(message: number): number {
    if (message >= 0 && message < this.#messageCount) return message * MESSAGE_HEADER_BYTES;
    throw new RangeError(`No message ${message} in a vector of ${this.#messageCount}`);
  }

  #nameAt(message: number): number {
    return this.#namesOffset + message * NAME_BYTES;
  }

  #controlAt(message: number): number {
    return this.#controlsOffset + message * CONTROL_BYTES;
  }

  #iovecAt(message: number, index: number): number {
    return this.#iovecsOffset + (message * this.#iovecsPerMessage + index) * IOVEC_BYTES;
  }
}
