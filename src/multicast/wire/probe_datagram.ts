/**
 * Probes, which test whether a path carries datagrams, and their answers. They are text, and no
 * other datagram of the group starts with the same bytes:
 *
 * ```ts
 * import { answerProbe, encodeProbe } from "./probe_datagram.ts";
 *
 * const text = new TextDecoder().decode(answerProbe(encodeProbe("c0ffee", 7, 24))!);
 * console.assert(text === "mpcomm heard c0ffee 7   ");
 * ```
 */

import type { ProcessId } from "../../base/process.ts";

/** A probe or its answer. */
export interface Probe {
  readonly isAnswer: boolean;
  /** Identifies the connectivity check that the probe belongs to. */
  readonly checkId: string;
  readonly probeNumber: number;
}

const PROBE_PREFIX = "mpcomm probe ";
export const PROBE_FIRST_BYTE = PROBE_PREFIX.charCodeAt(0);
/**
 * An answer is as long as its probe, so a forged source address gains no amplification. Answers
 * aren't answered.
 */
const ANSWER_PREFIX = "mpcomm heard ";
const PATTERN = /^mpcomm (probe|heard) ([0-9a-f]{1,32}) (\d{1,9}) *$/;

/** Returns a probe, padded to at least `bytes`. */
export function encodeProbe(
  checkId: string,
  probeNumber: number,
  bytes: number,
): Uint8Array<ArrayBuffer> {
  return new TextEncoder().encode(`${PROBE_PREFIX}${checkId} ${probeNumber}`.padEnd(bytes));
}

/** Returns null if the datagram is neither a probe nor an answer. */
export function decodeProbe(bytes: Uint8Array): Probe | null {
  const [, kind, checkId, probeNumber] = PATTERN.exec(new TextDecoder().decode(bytes)) ?? [];
  if (checkId === undefined) return null;
  return { isAnswer: kind === "heard", checkId, probeNumber: Number(probeNumber) };
}

/** Returns the answer to a probe, or null if the datagram isn't a probe. */
export function answerProbe(bytes: Uint8Array): Uint8Array<ArrayBuffer> | null {
  const probe = decodeProbe(bytes);
  if (probe === null || probe.isAnswer) return null;
  const answer = new Uint8Array(bytes);
  answer.set(new TextEncoder().encode(ANSWER_PREFIX));
  return answer;
}

/** An MTU probe's number is its addressee times this radix, plus its size. */
const SIZE_RADIX = 100_000;

/** Returns a path MTU probe of this size for a process of a run. */
export function encodeMtuProbe(run: number, to: ProcessId, bytes: number): Uint8Array {
  return encodeProbe(run.toString(16), to * SIZE_RADIX + bytes, bytes);
}

/**
 * Returns the process and the size that an answer confirms, or null if the datagram isn't the
 * answer to an MTU probe of this run.
 */
export function decodeMtuProbeAnswer(
  datagram: Uint8Array,
  run: number,
): { readonly from: ProcessId; readonly bytes: number } | null {
  const probe = decodeProbe(datagram);
  if (probe === null || !probe.isAnswer || probe.checkId !== run.toString(16)) return null;
  const bytes = probe.probeNumber % SIZE_RADIX;
  return bytes === datagram.length
    ? { from: Math.floor(probe.probeNumber / SIZE_RADIX), bytes }
    : null;
}
