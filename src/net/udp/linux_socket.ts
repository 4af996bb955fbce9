/**
 * Linux's system calls on a socket that Deno has opened. All foreign calls of the batched driver
 * are in this file. The constants and struct layouts are those of x86-64 and arm64, which agree.
 */

import {
  decodeSocketAddress,
  encodeSocketAddress,
  SOCKET_ADDRESS_BYTES,
} from "./socket_address.ts";

const SYMBOLS = {
  socket: { parameters: ["i32", "i32", "i32"], result: "i32" },
  close: { parameters: ["i32"], result: "i32" },
  connect: { parameters: ["i32", "buffer", "u32"], result: "i32" },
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
const IP_MTU: SocketOption = [0, 14];
const IPV6_MTU: SocketOption = [41, 24];

export const Errno = { EINTR: 4, EIO: 5, EAGAIN: 11, EINVAL: 22, EMSGSIZE: 90 } as const;

const AF_INET = 2;
const AF_INET6 = 10;
const SOCK_DGRAM = 2;
const SOCK_CLOEXEC = 0x80000;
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
   * @throws {Error} on another system, without permission to load native code, or if a sandbox
   * denies one of the system calls.
   */
  static find(socket: Deno.DatagramConn): LinuxSocket {
    const libc = loadLibc();
    for (let descriptor = 0; descriptor < MAX_DESCRIPTOR; descriptor++) {
      if (!isBoundTo(libc, descriptor, socket.addr as Deno.NetAddr)) continue;
      const candidate = new LinuxSocket(libc, descriptor);
      if (candidate.getOption(SO_TYPE) !== SOCK_DGRAM) continue;
      candidate.#checkCalls();
      return candidate;
    }
    throw new Error("The socket's descriptor wasn't found");
  }

  /**
   * Returns the kernel's path MTU to an address: the interface's, unless ICMP has lowered it. Only a
   * connected socket reports it (see IP_MTU in ip(7)). Nothing is sent. Returns null without a
   * route, or unless `find` has loaded the system calls.
   */
  static readPathMtu(to: Deno.NetAddr): number | null {
    const libc = loadedLibc;
    const address = encodeSocketAddress(to);
    if (libc === undefined || address === null) return null;
    const isIPv6 = to.hostname.includes(":");
    const descriptor = libc.socket(isIPv6 ? AF_INET6 : AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (descriptor < 0) return null;
    const mtuBytes = libc.connect(descriptor, address, address.length) === 0
      ? new LinuxSocket(libc, descriptor).getOption(isIPv6 ? IPV6_MTU : IP_MTU)
      : null;
    libc.close(descriptor);
    return mtuBytes;
  }

  private constructor(libc: Libc, descriptor: number) {
    this.#libc = libc;
    this.#descriptor = descriptor;
    this.#errno = new Deno.UnsafePointerView(libc.__errno_location()!);
    this.#pollRequest = Int32Array.of(descriptor, POLLIN);
  }

  /** A kernel before 4.18 would ignore a message's segment size, and send one long datagram. */
  get canSegment(): boolean {
    return this.getOption(UDP_SEGMENT) !== null;
  }

  /** Returns an integer option, or null if the kernel doesn't know it. */
  getOption([level, name]: SocketOption): number | null {
    const value = new Int32Array(1);
    const length = Uint32Array.of(value.byteLength);
    const result = this.#libc.getsockopt(this.#descriptor, level, name, value, length);
    return result === 0 ? value[0]! : null;
  }

  /**
   * Enlarges `SO_RCVBUF` or `SO_SNDBUF` as far as the system allows. The limit may be lower than the
   * default size, and a change can't be undone, so the request is tried on another socket first.
   */
  growBuffer(option: SocketOption, bytes: number): void {
    const descriptor = this.#libc.socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (descriptor < 0) return;
    const trial = new LinuxSocket(this.#libc, descriptor);
    trial.#setOption(option, bytes);
    const grantedBytes = trial.getOption(option) ?? 0;
    this.#libc.close(descriptor);
    if (grantedBytes > (this.getOption(option) ?? 0)) this.#setOption(option, bytes);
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

  /**
   * Blocks the thread until a datagram is waiting. Returns 1 then, 0 if the time is up first, or the
   * negated error number.
   */
  poll(timeoutMs: number): number {
    const result = this.#libc.poll(this.#pollRequest, 1n, timeoutMs);
    return result >= 0 ? result : -this.#errno.getInt32();
  }

  #setOption([level, name]: SocketOption, value: number): void {
    const buffer = Int32Array.of(value);
    this.#libc.setsockopt(this.#descriptor, level, name, buffer, buffer.byteLength);
  }

  /** Makes each call in a form that has no effect, and so fails only if the call is unavailable. */
  #checkCalls(): void {
    const headers = new Uint8Array(MESSAGE_HEADER_BYTES);
    const results = {
      sendmmsg: this.sendMessages(headers, 0),
      recvmmsg: this.receiveMessages(headers, 0),
      poll: this.poll(0),
    };
    for (const [call, result] of Object.entries(results)) {
      if (isFailure(result)) throw new Error(describeFailure(call, result));
    }
  }
}

/** Whether a call's result is an error, other than a request to try again. */
export function isFailure(result: number): boolean {
  return result < 0 && result !== -Errno.EAGAIN && result !== -Errno.EINTR;
}

/** Describes a call's negative result. */
export function describeFailure(call: string, result: number): string {
  return `${call} failed with errno ${-result}`;
}

function loadLibc(): Libc {
  const { os, arch } = Deno.build;
  if (os !== "linux" || !["x86_64", "aarch64"].includes(arch)) {
    throw new Error(`Batching isn't supported on ${os} for ${arch}`);
  }
  return loadedLibc ??= Deno.dlopen("libc.so.6", SYMBOLS).symbols;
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
