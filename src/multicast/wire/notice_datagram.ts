/**
 * Datagrams with which a process of a run tells the others how its end of the paths is doing: how fast it
 * can take more, and how much is lost. They are text, like probes, so that other programs ignore them:
 *
 * ```ts
 * import { encodeNotice } from "./notice_datagram.ts";
 *
 * const datagram = encodeNotice({ run: 0xc0ffee, from: 2, about: "pace", value: 1_500_000 });
 * console.assert(new TextDecoder().decode(datagram) === "mpcomm pace c0ffee 2 1500000");
 * ```
 *
 * @module
 */

import type { ProcessId } from "../../core/protocol/process.ts";

/** What one process tells. */
export interface Notice {
  readonly run: number;
  readonly from: ProcessId;
  /** `pace`: how many bytes a second it can take from each of the others. `lost`: how many of a million
   * datagrams from the one that is told don't arrive. */
  readonly about: "pace" | "lost";
  readonly value: number;
}

const FORM = /^mpcomm (pace|lost) ([0-9a-f]{1,12}) (\d{1,3}) ([1-9]\d{0,11})$/;
const MAX_BYTES = 64;

/** Writes it. */
export function encodeNotice({ run, from, about, value }: Notice): Uint8Array<ArrayBuffer> {
  return new TextEncoder().encode(`mpcomm ${about} ${run.toString(16)} ${from} ${value}`);
}

/** Reads it; null if the datagram is something else. */
export function decodeNotice(datagram: Uint8Array): Notice | null {
  if (datagram.length > MAX_BYTES) return null;
  const [, about, run, from, value] = FORM.exec(new TextDecoder().decode(datagram)) ?? [];
  if (run === undefined) return null;
  return {
    run: parseInt(run, 16),
    from: Number(from),
    value: Number(value),
    about: about === "lost" ? about : "pace",
  };
}
