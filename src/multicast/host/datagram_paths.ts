/** The datagram size of a member of a group, and its replies to probes. */

import { isLoopback } from "../../base/address.ts";
import { SAFE_DATAGRAM_BYTES } from "../../codec/tuples.ts";
import { loopbackDatagramBytes } from "../../net/datagram_sizes.ts";
import type { DatagramSocket } from "../../net/datagram_socket.ts";
import type { PathHints } from "../protocol/discovery/named_group_options.ts";
import { LOCAL_LIMITS } from "../protocol/limits.ts";
import { createProbeReply } from "../wire/probe_datagram.ts";

export interface PathOptions {
  /** The host that the member advertises. */
  readonly host: string;
  /** Whether all members support large datagrams, and FEC. */
  readonly largerDatagrams: boolean;
  readonly isEmulated: boolean;
}

export async function choosePathHints(
  socket: DatagramSocket,
  { host, largerDatagrams, isEmulated }: PathOptions,
): Promise<PathHints & { readonly datagramBytes: number }> {
  // Only processes on this machine can reach a loopback address.
  if (largerDatagrams && !isEmulated && isLoopback(host)) {
    const datagramBytes = socket.payloadCapacity(await loopbackDatagramBytes());
    return { datagramBytes, isLocal: true, limits: LOCAL_LIMITS };
  }
  return { datagramBytes: socket.payloadCapacity(SAFE_DATAGRAM_BYTES), usesFec: largerDatagrams };
}

/** Replies if the datagram is a probe, and returns whether it was. */
export function replyToProbe(
  socket: DatagramSocket,
  bytes: Uint8Array,
  from: Deno.NetAddr,
): boolean {
  const reply = createProbeReply(bytes);
  if (reply !== null) socket.send(reply, from);
  return reply !== null;
}
