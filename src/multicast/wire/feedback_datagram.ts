/**
 * Feedback datagrams, in which a receiver advertises its rate limit or reports its loss rate. They
 * are text, like probes, so that other programs ignore them:
 *
 * ```ts
 * import { encodeFeedback } from "./feedback_datagram.ts";
 *
 * const datagram = encodeFeedback({ run: 0xc0ffee, from: 2, kind: "pace", value: 1_500_000 });
 * console.assert(new TextDecoder().decode(datagram) === "mpcomm pace c0ffee 2 1500000");
 * ```
 */

import type { ProcessId } from "../../base/process.ts";

export interface Feedback {
  readonly run: number;
  readonly from: ProcessId;
  /**
   * `pace`: a rate limit, in bytes per second from each sender. `lost`: a loss report, in lost
   * datagrams per million. Both words are part of the wire format.
   */
  readonly kind: "pace" | "lost";
  readonly value: number;
}

const PATTERN = /^mpcomm (pace|lost) ([0-9a-f]{1,12}) (\d{1,3}) ([1-9]\d{0,11})$/;
const MAX_FEEDBACK_BYTES = 64;

export function encodeFeedback({ run, from, kind, value }: Feedback): Uint8Array<ArrayBuffer> {
  return new TextEncoder().encode(`mpcomm ${kind} ${run.toString(16)} ${from} ${value}`);
}

/** Returns null if the datagram isn't feedback. */
export function decodeFeedback(datagram: Uint8Array): Feedback | null {
  if (datagram.length > MAX_FEEDBACK_BYTES) return null;
  const [, kind, run, from, value] = PATTERN.exec(new TextDecoder().decode(datagram)) ?? [];
  if (run === undefined) return null;
  return {
    run: parseInt(run, 16),
    from: Number(from),
    value: Number(value),
    kind: kind === "lost" ? kind : "pace",
  };
}
