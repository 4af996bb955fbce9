/**
 * Sends and receives datagrams in batches, with Linux's system calls and offloads. The socket is
 * still Deno's, and the portable driver takes over whatever fails here.
 *
 * Deno can't wait for a socket without reading from it. So the driver waits in one of two ways:
 *
 * - Normally the portable driver waits for the first datagram, and the rest are read in batches.
 *   This has the lowest latency, but GRO must be off, because Deno would take a coalesced message
 *   for one datagram.
 * - While datagrams arrive in bulk, GRO is on, and another thread waits in `poll`.
 */

import type { Millis } from "../../base/process.ts";
import { BatchReceiver } from "./batch_receiver.ts";
import { BatchSender } from "./batch_sender.ts";
import { LinuxSocket, SO_RCVBUF, SO_SNDBUF, UDP_GRO } from "./linux_socket.ts";
import { PortableDriver } from "./portable_driver.ts";
import type { DatagramCallback, UdpDriver } from "./udp_driver.ts";

/**
 * The size to request for each of the kernel's buffers, which take memory only while they are
 * filled. The kernel caps it at `net.core.rmem_max` or `wmem_max`, and doubles it for its overhead.
 */
const SOCKET_BUFFER_BYTES = 4 * 1024 * 1024;

/** One call of `receive` stops reading after this many datagrams, so that replies aren't starved. */
const MAX_DATAGRAMS_PER_RECEIVE = 256;

/** Traffic counts as bulk for `BULK_TIMEOUT_MS` after this many datagrams were waiting at once. */
const BULK_DATAGRAMS = Number(Deno.env.get("BULK") ?? 16);
const BULK_TIMEOUT_MS: Millis = 20;

/**
 * The longest wait in `poll`, and so the longest that closing takes. After GRO is turned off, the
 * driver also polls for this long, since the kernel may be about to queue a coalesced message.
 */
const POLL_TIMEOUT_MS: Millis = 10;

export class BatchedDriver implements UdpDriver {
  readonly #socket: LinuxSocket;
  readonly #portable: PortableDriver;
  readonly #sender: BatchSender;
  readonly #receiver: BatchReceiver;
  #isClosed = false;
  #isGroOn = false;
  /** Whether a coalesced message may be waiting. */
  #isPolling = false;
  /** When GRO is turned off, or, if it is off already, when polling may end. */
  #nextChangeAt: Millis = Infinity;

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

  async receive(): Promise<void> {
    if (!this.#isPolling) await this.#portable.receive();
    else if (this.#read() > 0) return;
    else if (this.#isPolling) await this.#socket.untilReadable(POLL_TIMEOUT_MS);
    this.#read();
  }

  receiveWaiting(): void {
    if (this.#isPolling) this.#read();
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
      if (this.#receiver.hasMore && count < MAX_DATAGRAMS_PER_RECEIVE) continue;
      if (!this.#isClosed && (this.#isPolling || count >= BULK_DATAGRAMS)) this.#adaptToLoad(count);
      break;
    }
    return count;
  }

  #adaptToLoad(datagramCount: number): void {
    const now = performance.now();
    if (datagramCount >= BULK_DATAGRAMS) {
      this.#isGroOn ||= this.#socket.setOption(UDP_GRO, 1);
      this.#isPolling ||= this.#isGroOn;
      this.#nextChangeAt = now + BULK_TIMEOUT_MS;
    } else if (now < this.#nextChangeAt) {
      // It is too early for a change.
    } else if (this.#isGroOn) {
      this.#isGroOn = !this.#socket.setOption(UDP_GRO, 0);
      this.#nextChangeAt = now + POLL_TIMEOUT_MS;
    } else this.#isPolling = false;
  }
}
