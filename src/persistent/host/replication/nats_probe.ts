/**
 * Finds out what is at a port after the NATS client has failed to connect to it. The client reports a
 * silent port, a server that waits for TLS and a rejected client certificate alike, as a timeout.
 *
 * A probe sends no login, and checks no server's certificate.
 *
 * @module
 */

import { connect as connectTcp, isIP, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import type { Address } from "../../../core/protocol/address.ts";
import type { Millis } from "../../../core/protocol/process.ts";
import type { Credentials } from "./nats_login.ts";

/** How long each step of a probe may take. */
const STEP_MS: Millis = 1000;

/** What a probe has found. */
export type Finding =
  /** A NATS server that greets as the client expects. */
  | { readonly type: "nats" }
  /** A server that greets only after a TLS handshake; the client expects the reverse. */
  | { readonly type: "tlsFirst" }
  /** A server that greets before TLS; the client expects the reverse. */
  | { readonly type: "greetsFirst" }
  | { readonly type: "otherProgram" }
  /** It accepts connections, and says nothing. */
  | { readonly type: "silent" }
  /** The connection has failed, or has ended with a TLS alert. */
  | { readonly type: "failed"; readonly error: Error };

/** The first bytes from a peer; null if it has stayed silent. */
type Reply = string | Error | null;

/** Probes one port. */
export async function probe(
  address: Address,
  isTlsFirst: boolean,
  { tls }: Credentials,
): Promise<Finding> {
  using sockets = new DisposableStack();
  const keep = (socket: Socket) => sockets.adopt(socket, () => socket.destroy());
  const open = () => keep(connectTcp(address.port, address.host));
  const servername = isIP(address.host) === 0 ? address.host : "";
  const secure = (socket: Socket) =>
    keep(connectTls({ ...tls, socket, servername, rejectUnauthorized: false }));

  const plain = open();
  const greeting = await replyOf(plain);
  if (greeting instanceof Error) return { type: "failed", error: greeting };
  if (plain.connecting) return { type: "failed", error: new Error("timeout") };
  if (greeting !== null) {
    if (!isGreeting(greeting)) return { type: "otherProgram" };
    if (isTlsFirst) return { type: "greetsFirst" };
    if (!/"tls_verify":\s*true/.test(greeting)) return { type: "nats" };
    // In TLS 1.3, the verdict on a client's certificate arrives after the client's handshake.
    const secured = secure(plain);
    secured.write("PING\r\n");
    const reply = await replyOf(secured);
    return reply instanceof Error ? { type: "failed", error: reply } : { type: "nats" };
  }
  const lateGreeting = replyOf(plain, 2 * STEP_MS);
  const reply = await replyOf(secure(open()));
  if (reply === null) return { type: "silent" };
  if (reply instanceof Error) {
    if (isTlsAlert(reply) && !isTlsFirst) return { type: "tlsFirst" };
    if (!isNotTls(reply)) return { type: "failed", error: reply };
    // Either a stalled server has resumed, or a program such as a web server has answered the handshake.
    const late = await lateGreeting;
    return { type: typeof late === "string" && isGreeting(late) ? "nats" : "otherProgram" };
  }
  if (!isGreeting(reply)) return { type: "otherProgram" };
  return { type: isTlsFirst ? "nats" : "tlsFirst" };
}

/** Whether the peer has ended a TLS connection with an alert. */
export function isTlsAlert({ message }: Error): boolean {
  return /received fatal alert/.test(message);
}

/** Whether the peer has answered a TLS handshake with something else. */
export function isNotTls({ message }: Error): boolean {
  return /received corrupt message/.test(message);
}

function isGreeting(text: string): boolean {
  return /^INFO\s/i.test(text);
}

function replyOf(socket: Socket, waitMs: Millis = STEP_MS): Promise<Reply> {
  const { promise, resolve } = Promise.withResolvers<Reply>();
  const timer = setTimeout(() => resolve(null), waitMs);
  socket.once("data", (bytes) => resolve(String(bytes)));
  socket.on("error", resolve);
  socket.on("close", () => resolve(new Error("the connection was closed")));
  return promise.finally(() => clearTimeout(timer));
}
