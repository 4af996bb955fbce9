/** The datagram sizes with which a member of a group starts, and the probes that raise them. */

import { isLoopback } from "../../base/address.ts";
import {
  largerDatagramBytes,
  loopbackDatagramBytes,
  SAFE_DATAGRAM_BYTES,
} from "../../net/datagram_sizes.ts";
import type { DatagramSocket } from "../../net/datagram_socket.ts";
import type { PathHints } from "../protocol/discovery/named_group_options.ts";
import { LOCAL_LIMITS } from "../protocol/limits.ts";
import { createProbeReply, PROBE_FIRST_BYTE } from "../wire/probe_datagram.ts";

export interface PathOptions {
  /** The host that the member advertises. */
  readonly host: string;
  /** Whether all members support datagrams larger than the default size. */
  readonly largerDatagrams: boolean;
  readonly isEmulated: boolean;
}

export async function choosePathHints(
  socket: DatagramSocket,
  { host, largerDatagrams, isEmulated }: PathOptions,
): Promise<PathHints & { readonly datagramBytes: number }> {
  const payloadCapacity = (bytes: number) => socket.payloadCapacity(bytes);
  // Only processes on this machine can reach a loopback address.
  if (largerDatagrams && !isEmulated && isLoopback(host)) {
    const datagramBytes = payloadCapacity(await loopbackDatagramBytes());
    return { datagramBytes, largerDatagramSizes: [], isLocal: true, limits: LOCAL_LIMITS };
  }
  return {
    datagramBytes: payloadCapacity(SAFE_DATAGRAM_BYTES),
    largerDatagramSizes: largerDatagrams ? largerDatagramBytes(host).map(payloadCapacity) : [],
  };
}

/**
 * Replies if the datagram is a path MTU probe, and returns whether it was. Other members send larger
 * datagrams only after a probe of that size gets a reply.
 */
export function replyToProbe(
  socket: DatagramSocket,
  bytes: Uint8Array,
  from: Deno.NetAddr,
): boolean {
  // Don't reply to the small probes that this process sends to itself: the resulting pacing slows
  // members on a busy machine.
  const isLarge = bytes.length > socket.payloadCapacity(SAFE_DATAGRAM_BYTES);
  return isLarge && replyToAnyProbe(socket, bytes, from);
}

/** Like {@linkcode replyToProbe}, for probes of any size. */
export function replyToAnyProbe(
  socket: DatagramSocket,
  bytes: Uint8Array,
  from: Deno.NetAddr,
): boolean {
  const reply = bytes[0] === PROBE_FIRST_BYTE ? createProbeReply(bytes) : null;
  if (reply === null) return false;
  // A fragmented reply would confirm a size that the path doesn't carry.
  const fits = reply.length <= SAFE_DATAGRAM_BYTES ||
    reply.length <= socket.maxUnfragmentedBytes(from);
  if (fits) socket.send(reply, from);
  return true;
}
