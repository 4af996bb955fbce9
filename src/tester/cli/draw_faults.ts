/** Generates random faults from a run's seed, as a plan that could also be written with options. */

import type {
  FaultPlan,
  PlannedCut,
  PlannedInterval,
  PlannedMoment,
} from "../../base/fault_plan.ts";
import type { Millis } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";

/** `restart` is a crash followed by a restart. */
export const FAULT_KINDS = ["cut", "stop", "crash", "restart"] as const;

export type FaultKind = (typeof FAULT_KINDS)[number];

/**
 * The durations of faults and of the gaps between them are fractions of the run's length, up to
 * this limit.
 */
const SCALE_MAX_MS = 30_000;

/** Generates consecutive faults, cycling through the kinds in a shuffled order. */
export function drawFaults(
  kinds: readonly FaultKind[],
  nodes: number,
  timeMs: Millis,
  random: Random,
): FaultPlan {
  const crashes: PlannedMoment[] = [];
  const restarts: PlannedMoment[] = [];
  const stops: PlannedInterval[] = [];
  const cuts: PlannedCut[] = [];
  const scaleMs = Math.min(timeMs, SCALE_MAX_MS);
  const stepMs = scaleMs >= 500 ? 10 : 1;
  const drawDuration = (min: number, max: number) =>
    stepMs * Math.ceil(scaleMs * random.between(min, max) / stepMs);
  const turns = shuffled(kinds, random);
  let live = Array.from({ length: nodes }, (_, node) => node);
  for (let turn = 0, fromMs = drawDuration(0.02, 0.2); fromMs < timeMs; turn++) {
    const untilMs = Math.min(timeMs, fromMs + drawDuration(0.1, 0.3));
    const [process = 0, ...others] = shuffled(live, random);
    const kind = turns[turn % turns.length];
    if (kind === "stop") stops.push({ process, fromMs, untilMs });
    if (kind === "cut" && others.length > 0) {
      const minority = [process, ...others.splice(0, random.below(Math.floor(live.length / 2)))];
      const parts = [minority, others].map((part) => part.sort((a, b) => a - b));
      cuts.push({ parts, fromMs, untilMs });
    }
    if (kind === "restart") {
      crashes.push({ process, atMs: fromMs });
      restarts.push({ process, atMs: untilMs });
    }
    // A majority must survive, or one of two nodes.
    if (kind === "crash" && (2 * others.length > nodes || nodes === 2 && others.length === 1)) {
      crashes.push({ process, atMs: fromMs });
      live = others;
    }
    fromMs = (kind === "crash" ? fromMs : untilMs) + drawDuration(0.02, 0.15);
  }
  return { crashes, restarts, stops, cuts };
}

function shuffled<T>(items: readonly T[], random: Random): T[] {
  const rest = [...items];
  return items.map(() => rest.splice(random.below(rest.length), 1)[0]!);
}
