/**
 * Decides when new segments may travel in jumbo frames. This is path MTU discovery (RFC 8899)
 * without a search: the only candidate is the system's path MTU, and it is used while every member
 * has recently echoed a probe of that size. So their use ends by itself in a black hole.
 */

import type { Millis, ProcessId } from "../../base/process.ts";

const ETHERNET_MTU_BYTES = 1500;
export const JUMBO_MTU_BYTES = 9000;

/** Room for the headers of IPv6 and UDP (48 bytes), and for the encryption of a closed group. */
export const PACKET_OVERHEAD_BYTES = 100;

const PROBE_INTERVAL_MS: Millis = 1000;

/** Long enough to outlast one lost probe. */
const CONFIRMATION_TTL_MS: Millis = 2500;

export interface ProbedPaths {
  /** Returns the system's path MTU, or null if it is unknown. */
  readMtu(to: ProcessId): number | null;
  sendProbe(to: ProcessId, sizeBytes: number): void;
}

export class JumboFrames {
  readonly #paths: ProbedPaths;
  /** When each other member last confirmed `#probeBytes`. */
  readonly #confirmedAt = new Map<ProcessId, Millis>();
  /** 0 if some path has no jumbo frames. */
  #probeBytes = 0;
  #probedAt: Millis = -Infinity;

  constructor(self: ProcessId, groupSize: number, paths: ProbedPaths) {
    this.#paths = paths;
    for (let q = 0; q < groupSize; q++) if (q !== self) this.#confirmedAt.set(q, -Infinity);
  }

  /** Returns the confirmed size for a batch of several datagrams, or 0. Sends probes that are due. */
  chooseDatagramBytes(now: Millis): number {
    if (now >= this.#probedAt + PROBE_INTERVAL_MS) this.#probe(now);
    if (this.#probeBytes === 0) return 0;
    const expiresAt = Math.min(...this.#confirmedAt.values()) + CONFIRMATION_TTL_MS;
    return now < expiresAt ? this.#probeBytes : 0;
  }

  /** Records that q has echoed a probe of this size. */
  confirm(q: ProcessId, sizeBytes: number, now: Millis): void {
    if (sizeBytes === this.#probeBytes && this.#confirmedAt.has(q)) this.#confirmedAt.set(q, now);
  }

  #probe(now: Millis): void {
    this.#probedAt = now;
    const members = [...this.#confirmedAt.keys()];
    // Above its path MTU, the system would fragment a probe, which would then succeed.
    const mtuBytes = Math.min(JUMBO_MTU_BYTES, ...members.map((q) => this.#paths.readMtu(q) ?? 0));
    const sizeBytes = mtuBytes > ETHERNET_MTU_BYTES ? mtuBytes - PACKET_OVERHEAD_BYTES : 0;
    for (const q of members) {
      if (sizeBytes !== this.#probeBytes) this.#confirmedAt.set(q, -Infinity);
      if (sizeBytes > 0) this.#paths.sendProbe(q, sizeBytes);
    }
    this.#probeBytes = sizeBytes;
  }
}
