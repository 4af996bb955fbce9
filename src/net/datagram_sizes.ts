/** UDP datagram size limits. An oversized datagram is rejected or silently lost. */

import { SAFE_DATAGRAM_BYTES } from "../codec/tuples.ts";

/**
 * The sizes to try over loopback, largest first. macOS rejects more than 9216 bytes
 * (`net.inet.udp.maxdgram`). Beyond 16,000 bytes, larger datagrams save hardly any system calls.
 */
const LOOPBACK_DATAGRAM_BYTES = [16_000, 9216] as const;

let loopbackSize: Promise<number> | undefined;

/**
 * Returns the largest datagram size worth using over loopback. The first call finds the size by
 * probing.
 */
export function loopbackDatagramBytes(): Promise<number> {
  return loopbackSize ??= probeLoopback();
}

async function probeLoopback(): Promise<number> {
  let socket: Deno.DatagramConn;
  try {
    socket = Deno.listenDatagram({ transport: "udp", hostname: "127.0.0.1", port: 0 });
  } catch {
    return SAFE_DATAGRAM_BYTES; // This machine has no IPv4.
  }
  try {
    for (const size of LOOPBACK_DATAGRAM_BYTES) {
      if (await canSend(socket, size)) return size;
    }
    return SAFE_DATAGRAM_BYTES;
  } finally {
    socket.close();
  }
}

/** Whether the system accepts a datagram of this size, sent from the socket to itself. */
async function canSend(socket: Deno.DatagramConn, size: number): Promise<boolean> {
  try {
    return await socket.send(new Uint8Array(size), socket.addr) === size;
  } catch {
    return false;
  }
}
