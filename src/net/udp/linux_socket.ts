/**
 * Linux's system calls on a socket that Deno has opened. All foreign calls of the batched driver
 * are in this file. The constants and struct layouts are those of x86-64 and arm64, which agree.
 */

import { decodeSocketAddress, SOCKET_ADDRESS_BYTES } from "./socket_address.ts";

const SYMBOLS = {
  getsockname: { parameters: ["i32", "buffer", "buffer"], result: "i32" },
  getsockopt: { parameters: ["i32", "i32", "i32", "buffer", "buffer"], result: "i32" },
  setsockopt: { parameters: ["i32", "i32", "i32", "buffer", "u32"], result: "i32" },
  sendmmsg: { parameters: ["i32", "buffer", "u32", "i32"], result: "i32" },
  recvmmsg: { parameters: ["i32", "buffer", "u32", "i32", "pointer"], result: "i32" },
  poll: { parameters: ["buffer", "u64", "i32"], result: "i32" },
  __errno_location: { parameters: [], result: "pointer" },
} as const;

type Libc = Deno.DynamicLibrary<typeof SYMBOLS>["symbols"];

/** A socket option's level and name. */
type SocketOption = readonly [level: number, name: number];

export const SO_TYPE: SocketOption = [1, 3];
export const SO_SNDBUF: SocketOption = [1, 7];
export const SO_RCVBUF: SocketOption = [1, 8];
export const UDP_SEGMENT: SocketOption = [17, 103];
export const UDP_GRO: SocketOption = [17, 104];

export const Errno = { EIO: 5, EAGAIN: 11, EINVAL: 22, EMSGSIZE: 90 } as const;

const SOCK_DGRAM = 2;
const MSG_DONTWAIT = 0x40;
const POLLIN = 1;

/** The size of `struct mmsghdr`. */
export const MESSAGE_HEADER_BYTES = 64;

/** A new socket gets the lowest free descriptor, so the search rarely gets this far. */
const MAX_DESCRIPTOR = 65_536;

let loadedLibc: Libc | undefined;

export class LinuxSocket {
  readonly #libc: Libc;
  readonly #descriptor: number;
  readonly #errno: Deno.UnsafePointerView;
  /** A `struct pollfd`. */
  readonly #pollRequest: Int32Array<ArrayBuffer>;

  /**
   * Finds the descriptor of an open socket. The result must not be used once that socket is closed.
   *
   * @throws {Error} on another system, or without permission to load native code.
   */
  static find(socket: Deno.DatagramConn): LinuxSocket {
    const { os, arch } = Deno.build;
    if (os !== "linux" || !["x86_64", "aarch64"].includes(arch)) {
      throw new Error(`No batched system calls on ${os} for ${arch}`);
    }
    loadedLibc ??= Deno.dlopen("libc.so.6", SYMBOLS).symbols;
    for (let descriptor = 0; descriptor < MAX_DESCRIPTOR; descriptor++) {
      if (!isBoundTo(loadedLibc, descriptor, socket.addr as Deno.NetAddr)) continue;
      const candidate = new LinuxSocket(loadedLibc, descriptor);
      if (candidate.getOption(SO_TYPE) === SOCK_DGRAM) return candidate;
    }
    throw new Error("The socket's descriptor wasn't found");
  }

  private constructor(libc: Libc, descriptor: number) {
    this.#libc = libc;
    this.#descriptor = descriptor;
    this.#errno = new Deno.UnsafePointerView(libc.__errno_location()!);
    this.#pollRequest = Int32Array.of(descriptor, POLLIN);
  }

  /** Returns an integer option, or null if the kernel doesn't know it. */
  getOption([level, name]: SocketOption): number | null {
    const value = new Int32Array(1);
    const length = Uint32Array.of(value.byteLength);
    const result = this.#libc.getsockopt(this.#descriptor, level, name, value, length);
    return result === 0 ? value[0]! : null;
  }

  /** Sets an integer option, and returns whether the kernel accepted it. */
  setOption([level, name]: SocketOption, value: number): boolean {
    const buffer = Int32Array.of(value);
    return this.#libc.setsockopt(this.#descriptor, level, name, buffer, buffer.byteLength) === 0;
  }

  /**
   * Sends the first `count` messages, up to the first that fails. Returns the number sent, or the
   * negated error number if that is none.
   */
  sendMessages(headers: Uint8Array<ArrayBuffer>, count: number): number {
    checkCount(headers, count);
    const result = this.#libc.sendmmsg(this.#descriptor, headers, count, MSG_DONTWAIT);
    return result >= 0 ? result : -this.#errno.getInt32();
  }

  /** Receives up to `count` waiting messages. Returns their number, or the negated error number. */
  receiveMessages(headers: Uint8Array<ArrayBuffer>, count: number): number {
    checkCount(headers, count);
    const result = this.#libc.recvmmsg(this.#descriptor, headers, count, MSG_DONTWAIT, null);
    return result >= 0 ? result : -this.#errno.getInt32();
  }

  /** Blocks the thread until a datagram is waiting or the time is up, and returns true in the first case. */
  isReadableWithin(timeoutMs: number): boolean {
    return this.#libc.poll(this.#pollRequest, 1n, timeoutMs) !== 0;
  }
}

function isBoundTo(libc: Libc, descriptor: number, { hostname, port }: Deno.NetAddr): boolean {
  const name = new Uint8Array(SOCKET_ADDRESS_BYTES);
  if (libc.getsockname(descriptor, name, Uint32Array.of(name.length)) !== 0) return false;
  const address = decodeSocketAddress(name);
  return address?.port === port && address.hostname === hostname;
}

function checkCount(headers: Uint8Array, count: number): void {
  if (count >= 0 && count * MESSAGE_HEADER_BYTES <= headers.length) return;
  throw new RangeError(`${headers.length} bytes can't hold ${count} message headers`);
}
