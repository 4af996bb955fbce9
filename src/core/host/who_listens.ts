/**
 * Finds out what listens at a TCP port, for clients that didn't get the answer they expected: they can
 * then say what they found.
 *
 * It asks a question that no server of mpcomm knows. Each refuses it with the words that it does know,
 * and other servers refuse it in their own way.
 *
 * @module
 */

import { type Address, formatAddress } from "../protocol/address.ts";
import { encodeFrame, FrameReader } from "../wire/framing.ts";
import { decodeValue } from "../wire/msgpack.ts";
import { type Door, reasonThere } from "./door.ts";
import { openTcp } from "./tcp_client.ts";

/** How long it may take to connect, and again to answer. */
const ANSWER_MS = 1000;

/**
 * Substrings of the errors with which mpcomm's servers reject an unknown message type. These are wire
 * format, because released clients and servers rely on them. All but the last come from `messages` in
 * validation.ts, which lists a decoder's types in the order of their declaration.
 */
const OWN: Readonly<Record<string, string>> = {
  "register, renew": "a group manager",
  "register, reconnect": "a coordinator",
  "lock, alive": "a node of a token ring",
  "start, alive": "a process of a group",
  "one of watch": "a process of a group",
  "open, alive": "a participant",
  "gossip": "a gossip node",
};

/**
 * Returns what was found instead of `what` (a noun, such as "manager"), in an error whose message is one
 * line. If nothing tells, or it is there after all, this is the error that the client already has.
 */
export async function foundInstead(
  what: string,
  address: Address,
  error: Error,
  door?: Door,
): Promise<Error> {
  const found = await whoListens(address, door);
  if (found === null || found.includes(what)) return error;
  return new Error(`No ${what} at ${formatAddress(address)}, but ${found}`, { cause: error });
}

/** What listens there, such as "an HTTP server"; null if nothing does, or it doesn't tell. */
export async function whoListens(address: Address, door?: Door): Promise<string | null> {
  let timer: ReturnType<typeof setTimeout> | undefined;
  try {
    using connection = await openTcp("server", address, { timeoutMs: ANSWER_MS, door });
    timer = setTimeout(() => connection.close(), ANSWER_MS);
    await connection.write(encodeFrame({ type: "who" }));
    const answer = new Uint8Array(1024);
    const count = await connection.read(answer);
    return count === null ? null : describeAnswer(answer.subarray(0, count));
  } catch {
    return null;
  } finally {
    clearTimeout(timer);
  }
}

/** Who gives this answer. */
export function describeAnswer(bytes: Uint8Array): string | null {
  const text = new TextDecoder("latin1").decode(bytes);
  if (text.startsWith("SSH-")) return "an SSH server";
  if (/^(?:HTTP\/|\s*<(?:!doctype|html))/i.test(text)) return "an HTTP server";
  if (text.startsWith("\x15\x03")) return "a server that speaks TLS, such as HTTPS";
  const line = /^[\x20-\x7e]{3,}/.exec(text)?.[0];
  if (line !== undefined) return `a server that says ${JSON.stringify(line.slice(0, 60))}`;
  return describeOwn(bytes);
}

function describeOwn(bytes: Uint8Array): string | null {
  try {
    const reader = new FrameReader();
    reader.push(bytes);
    const body = reader.read();
    const reason = body && (decodeValue(body) as { readonly reason?: unknown }).reason;
    if (typeof reason !== "string" || reason === reasonThere("open")) return null;
    const known = Object.entries(OWN).find(([words]) => reason.includes(words));
    return known?.[1] ?? "another program of mpcomm";
  } catch {
    return null;
  }
}
