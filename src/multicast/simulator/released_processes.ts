/**
 * Processes that behave like those of an earlier release, which treats every group as small, and
 * neither sends nor understands the parts of a long message.
 */

import { Random } from "../../base/random.ts";
import { optional, SHARE } from "../../simulation/simulator/knob.ts";
import type { GroupLimits } from "../protocol/limits.ts";

const RELEASES_STREAM = 30;

export const RELEASED_KNOB = optional(
  "--released",
  SHARE,
  "Share of processes that behave like an earlier release, in which every member of a large group " +
    "talks to every other (default: none)",
);

export const RELEASED_LIMITS: Partial<GroupLimits> = { smallGroupSize: Infinity };

/** Returns whether the process with this number is of an earlier release. */
export function isReleased(
  { seed, releasedRate = 0 }: { readonly seed: number; readonly releasedRate?: number | undefined },
  process: number,
): boolean {
  return releasedRate > 0 && new Random([seed, RELEASES_STREAM, process]).chance(releasedRate);
}

/** Draws the releases of a large run. With few released processes, its views switch back and forth. */
export function drawReleases(random: Random): { readonly releasedRate?: number } {
  return random.chance(0.3) ? { releasedRate: random.chance(0.7) ? 0.1 : 0.5 } : {};
}
