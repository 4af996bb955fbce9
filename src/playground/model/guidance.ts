/** What lessons and challenges have in common. */

import type { Millis } from "../../base/process.ts";
import type { Snapshot } from "./run_state.ts";
import { parseScenario, type Scenario } from "./scenario.ts";

/** A lesson or a challenge. */
export interface Exercise {
  /** Its name in the URL. */
  readonly id: string;
  readonly title: string;
  /** The scenario that it starts with, as in the URL. */
  readonly setting: string;
  /** The playback speed, if it waits for timeouts. */
  readonly speed?: number;
}

/** What to tell the visitor at one moment. */
export interface Guidance {
  readonly text: string;
  /** What to do next. */
  readonly prompt?: string;
  readonly hint?: string;
  readonly button?: { readonly label: string; readonly change: Partial<Scenario> };
  /** Which task this is, such as `2/4`. */
  readonly position?: string;
  readonly isFinished?: boolean;
  /** Go to this time now, and pause. */
  readonly pauseAtMs?: Millis;
  /** Time must not pass this point, because the next action belongs there. */
  readonly limitMs?: Millis;
}

/** Follows one attempt at an exercise. */
export interface Tutor {
  guide(scenario: Scenario, timeMs: Millis, snapshot: Snapshot): Guidance;
}

export function exerciseScenario({ id, setting }: Exercise): Scenario {
  return { ...parseScenario(setting), lesson: id, hasWorkload: false };
}
