/**
 * Draws the faults of a run from its seed, as a plan that the options could have stated.
 *
 * @module
 */

import type {
  FaultPlan,
  PlannedCut,
  PlannedMoment,
  PlannedSpell,
} from "../../core/protocol/fault_plan.ts";
import type { Millis } from "../../core/protocol/process.ts";
import type { Random } from "../../core/protocol/random.ts";

/** What can be drawn. `restart` is a crash with one. */
export const FAULT_KINDS = ["cut", "stop", "crash", "restart"] as const;

/** One of them. */
export type FaultKind = (typeof FAULT_KINDS)[number];

/** Faults and the pauses between them are as long as a share of the run, or of this. */
const SCALE_MAX_MS = 30_000;

/** One fault follows the other, and each kind has its turn before any has its second. */
export function drawFaults(
  kinds: readonly FaultKind[],
  nodes: number,
  timeMs: Millis,
  random: Random,
): FaultPlan {
  const crashes: PlannedMoment[] = [];
const restarts: PlannedMoment[] = [];
  const stops: PlannedSpell[] = [];
const cuts: PlannedCut[] = [];
  const scaleMs = Math.min(timeMs, SCALE_MAX_MS);
  const stepMs = scaleMs >= 500 ? 10 : 1;
  const share = (least: number, most: number) =>
    stepMs * Math.ceil(scaleMs * random.between(least, most) / stepMs);
  const turns = shuffled(kinds, random);
  let living = Array.from({ length: nodes }, (_, node) => node);
  for (let turn = 0, fromMs = share(0.02, 0.2); fromMs < timeMs; turn++) {
    const untilMs = Math.min(timeMs, fromMs + share(0.1, 0.3));
    const [process = 0, ...others] = shuffled(living, random);
    const kind = turns[turn % turns.length];
    if (kind === "stop") stops.push({ process, fromMs, untilMs });
    if (kind === "cut" && others.length > 0) {
      const some = [process, ...others.splice(0, random.below(Math.floor(living.length / 2)))];
      const parts = [some, others].map((part) => part.sort((a, b) => a - b));
      cuts.push({ parts, fromMs, untilMs });
    }
    if (kind === "restart") {
      crashes.push({ process, atMs: fromMs });
      restarts.push({ process, atMs: untilMs });
    }
    // A majority lives on; of two nodes, one.
    if (kind === "crash" && (2 * others.length > nodes || nodes === 2 && others.length === 1)) {
      crashes.push({ process, atMs: fromMs });
      living = others;
    }
    fromMs = (kind === "crash" ? fromMs : untilMs) + share(0.02, 0.15);
  }
  return { crashes, restarts, stops, cuts };
}

function shuffled<T>(items: readonly T[], random: Random): T[] {
  const rest = [...items];
  return items.map(() => rest.splice(random.below(rest.length), 1)[0]!);
}
