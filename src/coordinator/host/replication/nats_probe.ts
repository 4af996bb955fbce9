/**
 * Finds out what is listening at a port after the NATS client has failed to connect. The client
 * reports a silent port, a server that waits for TLS, and a rejected client certificate all as a
 * timeout.
 *
 * A probe sends no login and doesn't verify the server's certificate.
 */

import { connect as connectTcp, isIP, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import type { Address } from "../../../base/address.ts";
import type { Millis } from "../../../base/process.ts";
import type { Credentials } from "./nats_login.ts";

/** The timeout for each step of a probe. */
const STEP_TIMEOUT_MS: Millis = 1000;

export type ProbeResult =
  /** A NATS server that sends its greeting when the client expects it. */
  | { readonly type: "nats" }
  /**
   * The server sends its greeting only after a TLS handshake, but the client expects the greeting
   * first.
   */
  | { readonly type: "tlsFirst" }
  /** The server sends its greeting first, but the client starts with the TLS handshake. */
  | { readonly type: "greetsFirst" }
  | { readonly type: "otherProgram" }
  /** The port accepts connections but sends nothing. */
  | { readonly type: "silent" }
  /** The connection failed, or was closed with a TLS alert. */
  | { readonly type: "failed"; readonly error: Error };

/** The first bytes from a peer, the connection's error, or null if the peer sent nothing. */
type Reply = string | Error | null;

export async function probe(
  address: Address,
  isTlsFirst: boolean,
  { tls }: Credentials,
): Promise<ProbeResult> {
  using sockets = new DisposableStack();
  const track = (socket: Socket) => sockets.adopt(socket, () => socket.destroy());
  const openSocket = () => track(connectTcp(address.port, address.host));
  const servername = isIP(address.host) === 0 ? address.host : "";
  const upgradeToTls = (socket: Socket) =>
    track(connectTls({ ...tls, socket, servername, rejectUnauthorized: false }));

  const tcpSocket = openSocket();
  const greeting = await readReply(tcpSocket);
  if (greeting instanceof Error) return { type: "failed", error: greeting };
  if (tcpSocket.connecting) return { type: "failed", error: new Error("timeout") };
  if (greeting !== null) {
    if (!isGreeting(greeting)) return { type: "otherProgram" };
    if (isTlsFirst) return { type: "greetsFirst" };
    if (!/"tls_verify":\s*true/.test(greeting)) return { type: "nats" };
    // In TLS 1.3, the server rejects a client certificate only after the client has finished its
    // handshake.
    const tlsSocket = upgradeToTls(tcpSocket);
    tlsSocket.write("PING\r\n");
    const reply = await readReply(tlsSocket);
    return reply instanceof Error ? { type: "failed", error: reply } : { type: "nats" };
  }
  const lateGreeting = readReply(tcpSocket, 2 * STEP_TIMEOUT_MS);
  const reply = await readReply(upgradeToTls(openSocket()));
  if (reply === null) return { type: "silent" };
  if (reply instanceof Error) {
    if (isTlsAlert(reply) && !isTlsFirst) return { type: "tlsFirst" };
    if (!isNotTls(reply)) return { type: "failed", error: reply };
    // Either a stalled server has resumed, or a program such as a web server has replied to the
    // handshake.
    const lateReply = await lateGreeting;
    return {
      type: typeof lateReply === "string" && isGreeting(lateReply) ? "nats" : "otherProgram",
    };
  }
  if (!isGreeting(reply)) return { type: "otherProgram" };
  return { type: isTlsFirst ? "nats" : "tlsFirst" };
}

/** Whether the peer closed a TLS connection with an alert. */
export function isTlsAlert({ message }: Error): boolean {
  return /received fatal alert/.test(message);
}

/** Whether the peer replied to a TLS handshake with data that isn't TLS. */
export function isNotTls({ message }: Error): boolean {
  return /received corrupt message/.test(message);
}

function isGreeting(text: string): boolean {
  return /^INFO\s/i.test(text);
}

function readReply(socket: Socket, waitMs: Millis = STEP_TIMEOUT_MS): Promise<Reply> {
  const { promise, resolve } = Promise.withResolvers<Reply>();
  const timer = setTimeout(() => resolve(null), waitMs);
  socket.once("data", (bytes) => resolve(String(bytes)));
  socket.on("error", resolve);
  socket.on("close", () => resolve(new Error("the connection was closed")));
  return promise.finally(() => clearTimeout(timer));
}
