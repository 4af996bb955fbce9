/**
 * Runs that differ only in their seed, so that they are comparable: they show when a protocol
 * becomes slower, or sends more, although nothing ever takes too long.
 *
 * @module
 */

import { NO_FAULTS } from "../../simulation/simulator/faults.ts";
import type { SimulationOptions } from "./order_simulation_options.ts";

/** What a track decides. */
type Track = Omit<SimulationOptions, "seed" | "order" | "makeGroup" | "draws">;

const BASE = {
  processes: 3,
  payloadBytes: 50,
  maxDatagramBytes: 1400,
  links: null,
  faultPeriodMs: 60_000,
  livenessMs: 60_000,
} as const;

const LOSSY = { ...NO_FAULTS, delayMinMs: 20, delayMeanMs: 20 };

/** The tracks, by their names. */
export const TRACKS = {
  /** No later message shows that one is missing: only timeouts and probes repair a loss. */
  sparse: {
    ...BASE,
    messages: 30,
    intervalMinMs: 2000,
    intervalMaxMs: 3000,
    faults: { ...LOSSY, lossRate: 0.4 },
    faultPeriodMs: 100_000,
  },
  /** Messages come faster than answers. */
  dense: {
    ...BASE,
    messages: 80,
    intervalMinMs: 0,
    intervalMaxMs: 10,
    faults: { ...LOSSY, delayMeanMs: 25, lossRate: 0.1, duplicateRate: 0.1, reorderRate: 0.1 },
  },
  /** Windows are too small at first, on a long path. */
  bulk: {
    ...BASE,
    messages: 80,
    intervalMinMs: 0,
    intervalMaxMs: 0,
    payloadBytes: 1000,
    sharedBufferBytes: 8192,
    faults: { ...LOSSY, delayMinMs: 50, delayMeanMs: 50, lossRate: 0.01 },
  },
  /** Processes and links stand still now and then, which must not spoil the estimates. */
  shaken: {
    ...BASE,
    messages: 30,
    intervalMinMs: 100,
    intervalMaxMs: 150,
    faults: { ...LOSSY, lossRate: 0.1, clogs: 3, clogMaxMs: 500, pauses: 3, pauseMaxMs: 500 },
    faultPeriodMs: 2000,
  },
} as const satisfies Record<string, Track>;

/** The name of a track. */
export type TrackName = keyof typeof TRACKS;

/** All names. */
export const TRACK_NAMES = Object.keys(TRACKS) as TrackName[];

/** The track of a run; null if it has none. */
export function trackOf(run: SimulationOptions): TrackName | null {
  // Most runs differ in the first settings already.
  const settings = settingsOf(run);
  return TRACK_NAMES.find((name) =>
    SETTINGS.get(name)!.every((setting, i) => Object.is(setting, settings[i]))
  ) ?? null;
}

/** What a track decides, always in the same sequence. */
function settingsOf(run: Track): unknown[] {
  const { processes, messages, intervalMinMs, intervalMaxMs, payloadBytes, faults } = run;
  const { sharedBufferBytes, faultPeriodMs, aims } = run;
  return [
    processes,
    messages,
    intervalMinMs,
    intervalMaxMs,
    payloadBytes,
    sharedBufferBytes,
    faultPeriodMs,
    aims,
    faults.lossRate,
    faults.delayMinMs,
    faults.delayMeanMs,
    faults.duplicateRate,
    faults.reorderRate,
    faults.clogs,
    faults.clogMaxMs,
    faults.pauses,
    faults.pauseMaxMs,
    faults.partitions,
    faults.crashes,
    faults.slow,
    run.patienceMs ?? null,
    run.bytesPerSecond,
    run.mtuBytes,
  ];
}

const SETTINGS = new Map(TRACK_NAMES.map((name) => [name, settingsOf(TRACKS[name])]));
