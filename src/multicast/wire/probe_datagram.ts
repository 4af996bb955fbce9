/**
 * Probes, which test whether a path carries datagrams, and their replies. They are text, and no
 * other datagram of the group starts with the same bytes:
 *
 * ```ts
 * import { createProbeReply, encodeProbe } from "./probe_datagram.ts";
 *
 * const text = new TextDecoder().decode(createProbeReply(encodeProbe("c0ffee", 7, 24))!);
 * console.assert(text === "mpcomm heard c0ffee 7   ");
 * ```
 */

/** A probe or its reply. */
export interface Probe {
  readonly isReply: boolean;
  /** Identifies the connectivity check that the probe belongs to. */
  readonly checkId: string;
  readonly probeNumber: number;
}

const PROBE_PREFIX = "mpcomm probe ";
export const PROBE_FIRST_BYTE = PROBE_PREFIX.charCodeAt(0);
/**
 * A reply is as long as its probe, so an attacker who forges the source address gains no
 * amplification. A reply never triggers another reply.
 */
const REPLY_PREFIX = "mpcomm heard ";
const PATTERN = /^mpcomm (probe|heard) ([0-9a-f]{1,32}) (\d{1,9}) *$/;

/** Returns a probe, padded to at least `sizeBytes`. */
export function encodeProbe(
  checkId: string,
  probeNumber: number,
  sizeBytes: number,
): Uint8Array<ArrayBuffer> {
  return new TextEncoder().encode(`${PROBE_PREFIX}${checkId} ${probeNumber}`.padEnd(sizeBytes));
}

/** Returns null if the datagram is neither a probe nor a reply. */
export function decodeProbe(bytes: Uint8Array): Probe | null {
  if (bytes[0] !== PROBE_FIRST_BYTE) return null;
  const [, kind, checkId, probeNumber] = PATTERN.exec(new TextDecoder().decode(bytes)) ?? [];
  if (checkId === undefined) return null;
  return { isReply: kind === "heard", checkId, probeNumber: Number(probeNumber) };
}

/** Returns the reply to a probe, or null if the datagram isn't a probe. */
export function createProbeReply(bytes: Uint8Array): Uint8Array<ArrayBuffer> | null {
  const probe = decodeProbe(bytes);
  if (probe === null || probe.isReply) return null;
  const reply = new Uint8Array(bytes);
  reply.set(new TextEncoder().encode(REPLY_PREFIX));
  return reply;
}
