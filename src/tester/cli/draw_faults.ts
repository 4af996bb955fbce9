/**
 * Generates random faults from a run's seed. The resulting plan could also be specified with
 * command-line options.
 */

import type {
  FaultPlan,
  IntervalFault,
  PlannedPartition,
  PointFault,
} from "../../base/fault_plan.ts";
import type { Millis } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";

/** `restart` is a crash followed by a restart. */
export const FAULT_KINDS = ["cut", "stop", "crash", "restart"] as const;

export type FaultKind = (typeof FAULT_KINDS)[number];

/**
 * The durations of faults and of the gaps between them are fractions of the run's duration. For
 * longer runs, they are fractions of this limit instead.
 */
const MAX_SCALE_MS = 30_000;

/** Generates consecutive faults, cycling through the kinds in a shuffled order. */
export function generateFaults(
  kinds: readonly FaultKind[],
  nodeCount: number,
  durationMs: Millis,
  random: Random,
): FaultPlan {
  const crashes: PointFault[] = [];
  const restarts: PointFault[] = [];
  const stops: IntervalFault[] = [];
  const cuts: PlannedPartition[] = [];
  const scaleMs = Math.min(durationMs, MAX_SCALE_MS);
  const stepMs = scaleMs >= 500 ? 10 : 1;
  const drawDuration = (min: number, max: number) =>
    stepMs * Math.ceil(scaleMs * random.between(min, max) / stepMs);
  const shuffledKinds = shuffled(kinds, random);
  let liveNodes = Array.from({ length: nodeCount }, (_, node) => node);
  for (let faultIndex = 0, fromMs = drawDuration(0.02, 0.2); fromMs < durationMs; faultIndex++) {
    const untilMs = Math.min(durationMs, fromMs + drawDuration(0.1, 0.3));
    const [process = 0, ...otherNodes] = shuffled(liveNodes, random);
    const kind = shuffledKinds[faultIndex % shuffledKinds.length];
    if (kind === "stop") stops.push({ process, fromMs, untilMs });
    if (kind === "cut" && otherNodes.length > 0) {
      const minority = [
        process,
        ...otherNodes.splice(0, random.below(Math.floor(liveNodes.length / 2))),
      ];
      const parts = [minority, otherNodes].map((part) => part.sort((a, b) => a - b));
      cuts.push({ parts, fromMs, untilMs });
    }
    if (kind === "restart") {
      crashes.push({ process, atMs: fromMs });
      restarts.push({ process, atMs: untilMs });
    }
    // A majority of the nodes must survive. As an exception, one node of two may crash.
    if (
      kind === "crash" &&
      (2 * otherNodes.length > nodeCount || nodeCount === 2 && otherNodes.length === 1)
    ) {
      crashes.push({ process, atMs: fromMs });
      liveNodes = otherNodes;
    }
    fromMs = (kind === "crash" ? fromMs : untilMs) + drawDuration(0.02, 0.15);
  }
  return { crashes, restarts, stops, cuts };
}

function shuffled<T>(items: readonly T[], random: Random): T[] {
  const remaining = [...items];
  return items.map(() => remaining.splice(random.below(remaining.length), 1)[0]!);
}
