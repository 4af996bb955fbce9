/** The interface between a datagram socket and the system calls that move its datagrams. */

/** The largest UDP payload. */
export const MAX_UDP_BYTES = 65_535;

/** Called for each datagram. Its bytes are reused after the call. */
export type DatagramCallback = (bytes: Uint8Array, from: Deno.NetAddr) => void;

/** `batched` uses Linux's batching system calls; `portable` uses only Deno's API. */
export type UdpMode = "batched" | "portable";

/** `auto` selects the batched mode wherever it works. */
export type UdpPreference = "auto" | "portable";

/**
 * How a driver waits for datagrams under load:
 *
 * - `async` leaves the event loop running;
 * - `blocking` may block the thread for a millisecond, which is faster, but delays all other input;
 * - `none` may return without waiting, for a caller that has other work first.
 */
export type WaitMode = "async" | "blocking" | "none";

/** How to set up a UDP socket. Hosts pass this value on without looking into it. */
export interface SocketOptions {
  /** @default {"auto"} */
  readonly udp?: UdpPreference | undefined;
}

export interface UdpDriver {
  /** May change from `batched` to `portable`, if a system call stops working. */
  readonly mode: UdpMode;
  /** Why the batched mode isn't used although it was wanted; otherwise null. */
  readonly fallbackReason: string | null;
  /** The size of the kernel's receive buffer, including its own overhead; null if unknown. */
  readonly receiveBufferBytes: number | null;
  /** The number of datagrams that wait for room in the kernel's send buffer. */
  readonly pendingSends: number;
  /** The number of datagrams that the operating system has rejected. */
  readonly failedSends: number;
  /**
   * Sends a datagram at the next `flush` at the latest. The caller may then reuse the bytes.
   * Datagrams to one address keep their order, unless Deno defers them, as it does in a long burst.
   *
   * @param isBroadcast Whether consecutive calls with this array send the same bytes.
   */
  send(bytes: Uint8Array, to: Deno.NetAddr, isBroadcast?: boolean): void;
  /** Sends the queued datagrams. It is called anyway once the current task ends. */
  flush(): void;
  /**
   * Waits for datagrams, passes a bounded number of them to the callback, and returns that number.
   * After a result of 0, the caller must let the event loop run.
   *
   * @throws {Error} if the socket is closed meanwhile.
   */
  receive(wait: WaitMode): Promise<number>;
  /** Passes on the datagrams that a pending `receive` would be late for. Never waits. */
  receiveWaiting(): void;
  /**
   * Blocks the thread for up to a millisecond until datagrams arrive, passes them on, and returns their
   * number. Returns 0 at once in the portable mode.
   */
  receiveBlocking(): number;
  /** Sends the queued datagrams, and closes the socket. */
  close(): void;
}
