/**
 * Asks a server what it is. The probe is a message of an unknown type. Each mpcomm server rejects it
 * with a list of the types that it knows, and other servers reject it in their own way.
 */

import { encodeFrame, FrameReader } from "../codec/framing.ts";
import { decodeValue } from "../codec/msgpack.ts";
import { type ByteStream, remoteReason } from "./authenticator.ts";

/** Its length is a line break, so that servers of text protocols reply too. */
export const PROBE_FRAME: Uint8Array = encodeFrame({ type: "who" });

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

/** Sends the probe and closes the connection. Returns the reply, which is empty if there is none. */
export async function probeServer(
  connection: ByteStream,
  signal: AbortSignal,
): Promise<Uint8Array> {
  using cleanup = new DisposableStack();
  cleanup.use(connection);
  const abort = (): void => cleanup.dispose();
  signal.addEventListener("abort", abort);
  cleanup.defer(() => signal.removeEventListener("abort", abort));
  const reply = new Uint8Array(1024);
  const bytesRead = await connection.write(PROBE_FRAME)
    .then(() => connection.read(reply)).catch(() => null);
  return reply.subarray(0, bytesRead ?? 0);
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

/** Identifies an mpcomm server that has admitted the probe. Returns null for any other reply. */
export function identifyMpcommServer(bytes: Uint8Array): string | null {
  const reason = parseErrorReason(bytes);
  if (reason === null || reason === remoteReason("open")) return null;
  const match = Object.entries(SERVER_SIGNATURES).find(([signature]) => reason.includes(signature));
  return match?.[1] ?? "another kind of mpcomm server";
}

/** Returns the reason in a server's first frame, or null if that isn't an error. */
export function parseErrorReason(bytes: Uint8Array): string | null {
  try {
    const reader = new FrameReader();
    reader.push(bytes);
    const body = reader.read();
    const reason = body && (decodeValue(body) as { readonly reason?: unknown }).reason;
    return typeof reason === "string" ? reason : null;
  } catch {
    return null;
  }
}
