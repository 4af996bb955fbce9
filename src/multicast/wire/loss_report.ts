/**
 * The datagram in which a receiver reports its loss rate, in lost datagrams per million. It is text,
 * like a probe, so that other programs ignore it:
 *
 * ```ts
 * import { encodeLossReport } from "./loss_report.ts";
 *
 * const datagram = encodeLossReport({ run: 0xc0ffee, from: 2, lossRate: 0.25 });
 * console.assert(new TextDecoder().decode(datagram) === "mpcomm lost c0ffee 2 250000");
 * ```
 */

import type { ProcessId } from "../../base/process.ts";

export interface LossReport {
  readonly run: number;
  readonly from: ProcessId;
  /** The fraction of the addressee's datagrams that were lost. */
  readonly lossRate: number;
}

const PATTERN = /^mpcomm lost ([0-9a-f]{1,12}) (\d{1,3}) ([1-9]\d{0,11})$/;
const MAX_REPORT_BYTES = 64;

export function encodeLossReport({ run, from, lossRate }: LossReport): Uint8Array<ArrayBuffer> {
  const perMillion = Math.ceil(1e6 * lossRate);
  return new TextEncoder().encode(`mpcomm lost ${run.toString(16)} ${from} ${perMillion}`);
}

/** Returns null if the datagram isn't a loss report. */
export function decodeLossReport(datagram: Uint8Array): LossReport | null {
  if (datagram.length > MAX_REPORT_BYTES) return null;
  const [, run, from, perMillion] = PATTERN.exec(new TextDecoder().decode(datagram)) ?? [];
  if (run === undefined) return null;
  const lossRate = Math.min(1, Number(perMillion) / 1e6);
  return { run: parseInt(run, 16), from: Number(from), lossRate };
}
