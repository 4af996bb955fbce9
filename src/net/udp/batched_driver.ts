/**
 * Sends and receives datagrams in batches, with Linux's system calls and offloads. The socket is
 * still Deno's, and the portable driver takes over whatever fails here.
 *
 * Deno can't wait for a socket without reading from it. So the driver waits in one of two ways:
 *
 * - Normally the portable driver waits for the first datagram, and the rest are read in batches.
 *   GRO must be off then, because Deno would take a coalesced message for one datagram.
 * - Under load the thread blocks briefly in `poll`, and GRO is on. This also saves a trip through
 *   the event loop for each datagram. Waiting on another thread would cost more than GRO saves.
 */

import type { Millis } from "../../base/process.ts";
import { BatchReceiver } from "./batch_receiver.ts";
import { BatchSender } from "./batch_sender.ts";
import { LinuxSocket, SO_RCVBUF, SO_SNDBUF, UDP_GRO } from "./linux_socket.ts";
import { PortableDriver } from "./portable_driver.ts";
import type { BlockingPolicy, DatagramCallback, UdpDriver } from "./udp_driver.ts";

/**
 * The size to request for each of the kernel's buffers, which take memory only while they are
 * filled. The kernel caps it at `net.core.rmem_max` or `wmem_max`, and doubles it for its overhead.
 */
const SOCKET_BUFFER_BYTES = 4 * 1024 * 1024;

/** One call of `receive` stops reading after this many datagrams, so that replies aren't starved. */
const MAX_DATAGRAMS_PER_RECEIVE = 256;

/** Traffic counts as bulk for `BULK_TIMEOUT_MS` after this many datagrams were waiting at once. */
const BULK_DATAGRAMS = 16;
const BULK_TIMEOUT_MS: Millis = 20;

/** The socket counts as busy while the pauses between datagrams are shorter than this. */
const BUSY_PAUSE_MS: Millis = 2;

const POLL_TIMEOUT_MS: Millis = 1;

export class BatchedDriver implements UdpDriver {
  readonly #socket: LinuxSocket;
  readonly #portable: PortableDriver;
  readonly #sender: BatchSender;
  readonly #receiver: BatchReceiver;
  #isClosed = false;
  #isGroOn = false;
  #lastDatagramAt: Millis = -Infinity;
  /** When to turn GRO off, unless the load continues. */
  #groEndsAt: Millis = -Infinity;

  readonly mode = "batched";
  readonly receiveBufferBytes: number | null;

  /** @throws {Error} if this system doesn't offer the system calls. The socket remains usable. */
  constructor(socket: Deno.DatagramConn, onDatagram: DatagramCallback) {
    this.#socket = LinuxSocket.find(socket);
    this.#portable = new PortableDriver(socket, onDatagram);
    this.#sender = new BatchSender(this.#socket, this.#portable);
    this.#receiver = new BatchReceiver(this.#socket, onDatagram);
    for (const option of [SO_RCVBUF, SO_SNDBUF]) {
      const isSmall = (this.#socket.getOption(option) ?? 0) < SOCKET_BUFFER_BYTES;
      if (isSmall) this.#socket.setOption(option, SOCKET_BUFFER_BYTES);
    }
    this.receiveBufferBytes = this.#socket.getOption(SO_RCVBUF);
  }

  get pendingSends(): number {
    return this.#portable.pendingSends;
  }

  get failedSends(): number {
    return this.#portable.failedSends;
  }

  send(bytes: Uint8Array, to: Deno.NetAddr): void {
    if (this.#sender.isEmpty) void Promise.resolve().then(this.flush);
    this.#sender.add(bytes, to);
  }

  readonly flush = (): void => {
    if (!this.#isClosed && !this.#sender.isEmpty) this.#sender.flush();
  };

  async receive(blocking: BlockingPolicy): Promise<number> {
    let count = 0;
    if (!this.#isGroOn) count = await this.#portable.receive() + this.#read();
    else if (blocking === "never" || this.#socket.isReadableWithin(POLL_TIMEOUT_MS)) {
      count = this.#read();
    }
    if (!this.#isClosed) this.#adaptToLoad(count, blocking);
    return count;
  }

  receiveWaiting(): void {
    if (this.#isGroOn) this.#recordLoad(this.#read(), "bulk", performance.now());
  }

  close(): void {
    this.flush();
    this.#isClosed = true;
    this.#portable.close();
  }

  /** Reads the waiting datagrams, and returns their number. */
  #read(): number {
    let count = 0;
    // The descriptor of a closed socket may belong to another file, and a callback may close it.
    while (!this.#isClosed) {
      count += this.#receiver.read();
      if (!this.#receiver.hasMore || count >= MAX_DATAGRAMS_PER_RECEIVE) break;
    }
    return count;
  }

  #recordLoad(datagramCount: number, blocking: BlockingPolicy, now: Millis): void {
    if (datagramCount === 0) return;
    const isBulk = blocking !== "never" && datagramCount >= BULK_DATAGRAMS;
    const isBusy = blocking === "busy" && now < this.#lastDatagramAt + BUSY_PAUSE_MS;
    this.#lastDatagramAt = now;
    if (isBulk) this.#groEndsAt = now + BULK_TIMEOUT_MS;
    else if (isBusy) this.#groEndsAt = Math.max(this.#groEndsAt, now + BUSY_PAUSE_MS);
  }

  #adaptToLoad(datagramCount: number, blocking: BlockingPolicy): void {
    const now = performance.now();
    this.#recordLoad(datagramCount, blocking, now);
    if (now < this.#groEndsAt) {
      this.#isGroOn ||= this.#socket.setOption(UDP_GRO, 1);
    } else if (this.#isGroOn) {
      // Once GRO is off, the kernel no longer says which waiting messages are coalesced. So it stays
      // off only if none are waiting.
      this.#socket.setOption(UDP_GRO, 0);
      this.#isGroOn = this.#socket.isReadableWithin(0) && this.#socket.setOption(UDP_GRO, 1);
    }
  }
}
