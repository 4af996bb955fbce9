/** Finds out over TCP whether a process runs at an address, without sending it any data. */

import type { Address, PortState } from "../base/address.ts";
import type { Millis } from "../base/process.ts";
import { pause } from "../os/pause.ts";
import type { ByteStream } from "./authenticator.ts";
import { openTcp } from "./tcp_client.ts";

/** Windows repeats a refused connection attempt for about this long, before it reports it. */
const REFUSAL_DELAY_MS: Millis = Deno.build.os === "windows" ? 2000 : 0;

/** Longer than any check waits. */
const STALL_MS: Millis = 2000;

/**
 * Connects, and closes the sending side. A running server then closes the connection, whereas the
 * kernel of a paused one only accepts it.
 *
 * @param timeoutMs Applies to each of the two steps.
 */
export async function checkPort(
  address: Address,
  timeoutMs: Millis,
  signal?: AbortSignal,
): Promise<PortState> {
  let connection: Deno.TcpConn;
  try {
    // Without an authenticator, the stream is the plain connection.
    connection = await openTcp("process", address, {
      timeoutMs: timeoutMs + REFUSAL_DELAY_MS,
      ...(signal && { signal }),
    }) as Deno.TcpConn;
  } catch (error) {
    return (error as Error).cause instanceof Deno.errors.ConnectionRefused
      ? "refused"
      : "unreachable";
  }
  using cleanup = new DisposableStack();
  cleanup.use(connection);
  const giveUp = () => cleanup.dispose();
  cleanup.adopt(setTimeout(giveUp, timeoutMs), clearTimeout);
  signal?.addEventListener("abort", giveUp);
  cleanup.defer(() => signal?.removeEventListener("abort", giveUp));
  await connection.closeWrite().then(() => connection.read(new Uint8Array(1))).catch(() => {
    // A reset comes from a running process too.
  });
  return cleanup.disposed ? "paused" : "running";
}

/** Wraps an accepted connection, so that a port check on it finds this process paused. */
export function stallPortCheck(conn: ByteStream, signal: AbortSignal): ByteStream {
  let hasData = false;
  return {
    localAddr: conn.localAddr,
    remoteAddr: conn.remoteAddr,
    async read(buffer) {
      const byteCount = await conn.read(buffer);
      hasData ||= byteCount !== null;
      if (!hasData) await pause(STALL_MS, signal);
      return byteCount;
    },
    write: (bytes) => conn.write(bytes),
    close: () => conn.close(),
    setKeepAlive: (isOn) => conn.setKeepAlive(isOn),
    setNoDelay: (isOn) => conn.setNoDelay(isOn),
    [Symbol.dispose]: () => conn[Symbol.dispose](),
  };
}
