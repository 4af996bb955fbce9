/**
 * Identifies the server at a TCP port, so that a client that got an unexpected reply can report
 * what kind of server it reached.
 *
 * The probe is a message of an unknown type. Each mpcomm server rejects it with a list of the types
 * that it knows, and other servers reject it in their own way.
 */

import type { Address } from "../base/address.ts";
import { encodeFrame, FrameReader } from "../codec/framing.ts";
import { decodeValue } from "../codec/msgpack.ts";
import { type Authenticator, remoteReason } from "./authenticator.ts";
import { describeAddress } from "./named_hosts.ts";
import { openTcp } from "./tcp_client.ts";
import { airPlayHint } from "./tcp_errors.ts";

/** The timeout for connecting. Waiting for the reply has a separate timeout of the same length. */
const PROBE_TIMEOUT_MS = 1000;

/**
 * Substrings of the errors with which mpcomm's servers reject an unknown message type. These are wire
 * format, because released clients and servers rely on them. All but the last come from `messages` in
 * validation.ts, which lists a decoder's types in the order of their declaration.
 */
const SERVER_SIGNATURES: Readonly<Record<string, string>> = {
  "register, renew": "a group manager",
  "register, reconnect": "a coordinator",
  "lock, alive": "a node of a token ring",
  "start, alive": "a process of a group",
  "one of watch": "a process of a group",
  "open, alive": "a participant",
  "gossip": "a gossip node",
};

/**
 * Returns an error that names the server found instead of `expectedKind`, such as "manager".
 * Returns the original error if the server can't be identified, or is the expected one after all.
 */
export async function explainWrongServer(
  expectedKind: string,
  address: Address,
  error: Error,
  authenticator?: Authenticator,
): Promise<Error> {
  const actualServer = await identifyServer(address, authenticator);
  if (actualServer === null) error.message += airPlayHint(address.port);
  if (actualServer === null || actualServer.includes(expectedKind)) return error;
  const hint = /HTTP|RTSP/.test(actualServer) ? airPlayHint(address.port) : "";
  const message = `No ${expectedKind} at ${describeAddress(address)}, but ${actualServer}${hint}`;
  return new Error(message, { cause: error });
}

/**
 * Describes the server at an address, such as "an HTTP server". Returns null if none is listening
 * or it can't be identified.
 */
export async function identifyServer(
  address: Address,
  authenticator?: Authenticator,
): Promise<string | null> {
  let timer: ReturnType<typeof setTimeout> | undefined;
  try {
    using connection = await openTcp("server", address, {
      timeoutMs: PROBE_TIMEOUT_MS,
      authenticator,
    });
    timer = setTimeout(() => connection.close(), PROBE_TIMEOUT_MS);
    await connection.write(encodeFrame({ type: "who" }));
    const reply = new Uint8Array(1024);
    const bytesRead = await connection.read(reply);
    return bytesRead === null ? null : identifyFromReply(reply.subarray(0, bytesRead));
  } catch {
    return null;
  } finally {
    clearTimeout(timer);
  }
}

/** Identifies a server from its reply to the probe. */
export function identifyFromReply(bytes: Uint8Array): string | null {
  const text = new TextDecoder("latin1").decode(bytes);
  if (text.startsWith("SSH-")) return "an SSH server";
  if (/^(?:HTTP\/|\s*<(?:!doctype|html))/i.test(text)) return "an HTTP server";
  if (text.startsWith("\x15\x03")) return "a server that speaks TLS, such as HTTPS";
  const line = /^[\x20-\x7e]{3,}/.exec(text)?.[0];
  if (line !== undefined) return `a server that says ${JSON.stringify(line.slice(0, 60))}`;
  return identifyMpcommServer(bytes);
}

function identifyMpcommServer(bytes: Uint8Array): string | null {
  try {
    const reader = new FrameReader();
    reader.push(bytes);
    const body = reader.read();
    const reason = body && (decodeValue(body) as { readonly reason?: unknown }).reason;
    if (typeof reason !== "string" || reason === remoteReason("open")) return null;
    const match = Object.entries(SERVER_SIGNATURES).find(([signature]) =>
      reason.includes(signature)
    );
    return match?.[1] ?? "another kind of mpcomm server";
  } catch {
    return null;
  }
}
