/** Turns the writes of a scene into its figures. A write that failed counts as infinitely slow. */

import { median } from "../measurement.ts";
import type { Sample } from "../store/load.ts";

/** A group has this long to adapt to a fault before its median counts. */
export const SETTLING_MS = 3000;
/** A write that is answered within this time is prompt. */
export const PROMPT_MS = 250;

/** What a scene came to. */
export interface Figures {
  readonly beforeP50Ms: number;
  /** Of the writes sent from {@linkcode SETTLING_MS} after the fault on. */
  readonly settledP50Ms: number;
  /** The share of prompt writes among all since the fault. */
  readonly promptShare: number;
  /** The p50 of the writes sent in each second since the fault; NaN if there were none. */
  readonly timelineMs: readonly number[];
}

/** Writes sent after the fault's end are ignored. */
export function figuresOf(samples: readonly Sample[], faultAtMs: number, faultMs: number): Figures {
  const latencies = (fromMs: number, toMs: number) =>
    samples
      .filter(({ sentAtMs }) => sentAtMs >= faultAtMs + fromMs && sentAtMs < faultAtMs + toMs)
      .map(({ latencyMs }) => latencyMs ?? Infinity);
  const sinceFault = latencies(0, faultMs);
  return {
    beforeP50Ms: median(latencies(-Infinity, 0)),
    settledP50Ms: median(latencies(SETTLING_MS, faultMs)),
    promptShare: sinceFault.filter((ms) => ms <= PROMPT_MS).length / sinceFault.length,
    timelineMs: Array.from(
      { length: Math.floor(faultMs / 1000) },
      (_, second) => median(latencies(1000 * second, 1000 * (second + 1))),
    ),
  };
}
