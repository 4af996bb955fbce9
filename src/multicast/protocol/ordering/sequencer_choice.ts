/** Chooses the sequencer of a view, from the members' preferences and the delays between them. */

import type { Millis, ProcessId } from "../../../base/process.ts";
import { sumBy } from "../../../base/sum.ts";
import { type DelayMatrix, uniformDeliveryMs } from "../../../base/uniform_delivery.ts";

/** The sequencer at the start of every view. */
export const INITIAL_SEQUENCER: ProcessId = 0;

/** The sequencer that a member asks for: a process, the fastest one, or null for any. */
export type SequencerPreference = ProcessId | "auto" | null;

/**
 * Hysteresis: the sequencer moves only if that saves both this fraction of the latency and
 * `MIN_GAIN_MS`. Lower values find smaller gains, but let jitter and busy machines move it.
 */
const MIN_GAIN_FRACTION = 0.1;
const MIN_GAIN_MS: Millis = 5;

/**
 * Returns the sequencer. A preference for a process overrides `auto`. If members name different
 * processes, the one with the lowest number wins, so the choice is the same in the next view, where
 * that process comes first.
 *
 * @param isUniform Whether a delivery waits until the message and its position are safe.
 */
export function chooseSequencer(
  preferences: readonly SequencerPreference[],
  delays: DelayMatrix,
  isUniform: boolean,
): ProcessId {
  const named = preferences.filter((preference) => typeof preference === "number");
  if (named.length > 0) return Math.min(...named);
  if (!preferences.includes("auto")) return INITIAL_SEQUENCER;
  const latencies = expectedLatencies(delays, isUniform);
  const currentMs = latencies[INITIAL_SEQUENCER]!;
  const bestMs = Math.min(...latencies);
  const isClearlyBetter = currentMs - bestMs > Math.max(MIN_GAIN_MS, MIN_GAIN_FRACTION * currentMs);
  return isClearlyBetter ? latencies.indexOf(bestMs) : INITIAL_SEQUENCER;
}

/**
 * Returns, for each process as the sequencer, the mean time from a multicast to its last delivery
 * if all processes send equally often. A message travels to the sequencer, and its position from
 * there to all. Meanwhile the message itself travels to all.
 */
export function expectedLatencies(delays: DelayMatrix, isUniform: boolean): Millis[] {
  const processes = [...delays.keys()];
  const multicastMs = delays.map((row, p) =>
    isUniform ? uniformDeliveryMs(delays, p) : Math.max(...row)
  );
  return processes.map((sequencer) => {
    const latencyMs = (sender: ProcessId) =>
      Math.max(multicastMs[sender]!, delays[sender]![sequencer]! + multicastMs[sequencer]!);
    return sumBy(processes, latencyMs) / processes.length;
  });
}
