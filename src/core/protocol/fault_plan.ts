/**
 * What befalls the processes of an experiment, and when: the same for simulated and real ones.
 *
 * Times count from the beginning of the run. Processes have the numbers that they begin with: whoever
 * is started again in the place of process 2 is still meant by 2.
 *
 * @module
 */

import type { Millis, ProcessId } from "./process.ts";

/** Something that happens to a process at once. */
export interface PlannedMoment {
  readonly process: ProcessId;
  readonly atMs: Millis;
}

/** Something that a process suffers for a while. */
export interface PlannedSpell {
  readonly process: ProcessId;
  readonly fromMs: Millis;
  readonly untilMs: Millis;
}

/** Processes that can't reach each other for a while. */
export interface PlannedCut {
  /** At least two parts without a common process. Each is cut off from the others; who is in none of
   * them reaches everybody. */
  readonly parts: readonly (readonly ProcessId[])[];
  readonly fromMs: Millis;
  readonly untilMs: Millis;
}

/** Any of these. */
export type PlannedFault = PlannedMoment | PlannedSpell | PlannedCut;

/** Everything that is planned, each kind in the order of its times. */
export interface FaultPlan {
  /** Who is killed. */
  readonly crashes: readonly PlannedMoment[];
  /** Who is started again after that, as a new process. */
  readonly restarts: readonly PlannedMoment[];
  /** Who stands still, as by SIGSTOP. */
  readonly stops: readonly PlannedSpell[];
  readonly cuts: readonly PlannedCut[];
}

/** Nothing befalls anybody. */
export const NO_PLAN: FaultPlan = { crashes: [], restarts: [], stops: [], cuts: [] };

/** The restart that ends a crash; undefined if that is for good. */
export function restartAfter(
  restarts: FaultPlan["restarts"],
  crash: PlannedMoment,
): PlannedMoment | undefined {
  return restarts.find(({ process, atMs }) => process === crash.process && atMs >= crash.atMs);
}

/** Whether a cut lies between two processes. */
export function separates({ parts }: PlannedCut, one: ProcessId, other: ProcessId): boolean {
  const own = parts.find((part) => part.includes(one));
  const theirs = parts.find((part) => part.includes(other));
  return own !== undefined && theirs !== undefined && own !== theirs;
}
