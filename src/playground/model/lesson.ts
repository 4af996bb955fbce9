/** Lessons and challenges: scenarios with tasks, whose goals are checked against the run. */

import type { Snapshot } from "./run_state.ts";
import { parseScenario, type Scenario } from "./scenario.ts";

export type Goal = (snapshot: Snapshot, scenario: Scenario) => boolean;

/** A task ends when its goal is reached, or its button is pressed. The last task has neither. */
export interface Task {
  readonly text: string;
  readonly goal?: Goal;
  readonly button?: { readonly label: string; readonly change: Partial<Scenario> };
  readonly hint?: string;
  /** Whether the task starts by going back to the start of the lesson. */
  readonly rewinds?: boolean;
}

export interface Lesson {
  /** Its name in the URL. */
  readonly id: string;
  readonly title: string;
  /** The scenario that it starts with, as in the URL. */
  readonly setting: string;
  /** The playback speed, if the lesson waits for timeouts. */
  readonly speed?: number;
  readonly tasks: readonly Task[];
}

export function lessonScenario({ id, setting }: Lesson): Scenario {
  return { ...parseScenario(setting), lesson: id, hasWorkload: false };
}

export function allOf(...goals: readonly Goal[]): Goal {
  return (snapshot, scenario) => goals.every((goal) => goal(snapshot, scenario));
}

export function violates(property: string): Goal {
  return ({ verdicts }) =>
    verdicts.some((verdict) => verdict.property === property && verdict.outcome === "violated");
}
