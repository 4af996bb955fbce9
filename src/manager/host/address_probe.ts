/** Sends and answers the probes of `findAddressConflict`. */

import type { Address } from "../../base/address.ts";
import type { Millis } from "../../base/process.ts";
import type { Authenticator } from "../../net/authenticator.ts";
import { connectTcp } from "../../net/tcp_client.ts";
import type { TcpConnection } from "../../net/tcp_connection.ts";
import type { Responder } from "../protocol/address_conflict.ts";
import {
  decodeIdentifyReply,
  IDENTIFY_REQUEST,
  type IdentifyReply,
  isIdentifyRequest,
} from "../wire/identify_messages.ts";

/** A restarted process waits this long if its own public address drops its packets. */
const CONNECT_TIMEOUT_MS: Millis = 1000;

/** A process that accepts the connection but doesn't reply within this time counts as gone. */
const REPLY_TIMEOUT_MS: Millis = 2000;

export interface ProbeOptions {
  readonly authenticator: Authenticator | undefined;
  readonly signal: AbortSignal;
  /** Replaces the timeouts for the connection and for the reply. */
  readonly timeoutMs?: Millis;
}

/** Returns who answers at a TCP address. Never throws. */
export async function probeAddress(
  address: Address,
  ownId: number,
  options: ProbeOptions,
): Promise<Responder> {
  try {
    using connection = await connectTcp("process", address, {
      ...options,
      timeoutMs: options.timeoutMs ?? CONNECT_TIMEOUT_MS,
      deadlineMs: options.timeoutMs ?? REPLY_TIMEOUT_MS,
    });
    void connection.send(IDENTIFY_REQUEST);
    const reply = decodeIdentifyReply(await connection.receive());
    return reply.id === ownId ? "self" : "other";
  } catch {
    // A proxy accepts connections even if no process is behind it, and other servers reject the probe.
    return "nobody";
  }
}

/** Replies if the request is a probe, and returns null otherwise. */
export function answerProbe(
  request: unknown,
  connection: TcpConnection,
  ownId: number,
): Promise<void> | null {
  if (!isIdentifyRequest(request)) return null;
  return connection.send({ type: "identity", id: ownId } satisfies IdentifyReply).then(() => {});
}
