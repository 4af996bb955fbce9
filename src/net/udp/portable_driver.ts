/** Sends and receives datagrams one at a time with Deno's API, which works on every system. */

import { BumpAllocator } from "../../base/bump_allocator.ts";
import { type DatagramCallback, MAX_UDP_BYTES, type UdpDriver } from "./udp_driver.ts";

export class PortableDriver implements UdpDriver {
  readonly #socket: Deno.DatagramConn;
  readonly #onDatagram: DatagramCallback;
  readonly #receiveBuffer = new Uint8Array(MAX_UDP_BYTES);
  readonly #allocator = new BumpAllocator();

  readonly mode = "portable";
  readonly fallbackReason: string | null;
  readonly receiveBufferBytes = null;
  pendingSends = 0;
  failedSends = 0;

  constructor(
    socket: Deno.DatagramConn,
    onDatagram: DatagramCallback,
    fallbackReason: string | null = null,
  ) {
    this.#socket = socket;
    this.#onDatagram = onDatagram;
    this.fallbackReason = fallbackReason;
  }

  send(bytes: Uint8Array, to: Deno.NetAddr): void {
    this.pendingSends++;
    this.#socket.send(this.#allocator.copy(bytes), to).then(this.#onSent, this.#onSendFailed);
  }

  flush(): void {
    // Nothing is queued.
  }

  async receive(): Promise<number> {
    let datagram: [Uint8Array, Deno.Addr];
    try {
      datagram = await this.#socket.receive(this.#receiveBuffer);
    } catch (error) {
      if (!isIcmpReport(error)) throw error;
      return 0;
    }
    const [bytes, from] = datagram;
    this.#onDatagram(bytes, from as Deno.NetAddr);
    return 1;
  }

  receiveWaiting(): void {
    // The event loop completes a pending receive before it runs anything that was scheduled.
  }

  receiveBlocking(): number {
    return 0; // Deno has no blocking receive.
  }

  close(): void {
    this.#socket.close();
  }

  readonly #onSent = (): void => {
    this.pendingSends--;
  };

  readonly #onSendFailed = (): void => {
    this.pendingSends--;
    this.failedSends++;
  };
}

/**
 * Whether a receive failed only because of an earlier send. Windows reports a closed port as
 * WSAECONNRESET, and an expired TTL as WSAENETRESET, for which Deno has no name.
 */
function isIcmpReport(error: unknown): boolean {
  return error instanceof Deno.errors.ConnectionReset || String(error).includes("(os error 10052)");
}
