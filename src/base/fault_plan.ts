/**
 * The scheduled faults of an experiment, for both simulated and real runs.
 *
 * Times count from the start of the run. Processes are identified by their initial numbers, so 2
 * still refers to process 2 after it has been restarted.
 */

import type { Millis, ProcessId } from "./process.ts";

export interface PointFault {
  readonly process: ProcessId;
  readonly atMs: Millis;
}

export interface IntervalFault {
  readonly process: ProcessId;
  readonly fromMs: Millis;
  readonly untilMs: Millis;
}

/** A temporary network partition. */
export interface PlannedPartition {
  /**
   * The sides of the partition: at least two disjoint sets, each cut off from the others. A process
   * that isn't listed can reach every process.
   */
  readonly parts: readonly (readonly ProcessId[])[];
  readonly fromMs: Millis;
  readonly untilMs: Millis;
}

export type PlannedFault = PointFault | IntervalFault | PlannedPartition;

/** The faults of a run. Each list is sorted by time. */
export interface FaultPlan {
  readonly crashes: readonly PointFault[];
  /** A crashed process restarts as a new process. */
  readonly restarts: readonly PointFault[];
  /** Process pauses, as caused by SIGSTOP. */
  readonly stops: readonly IntervalFault[];
  readonly cuts: readonly PlannedPartition[];
}

export const EMPTY_FAULT_PLAN: FaultPlan = { crashes: [], restarts: [], stops: [], cuts: [] };

/** Returns the restart that follows a crash, or undefined if the crash is permanent. */
export function restartAfter(
  restarts: FaultPlan["restarts"],
  crash: PointFault,
): PointFault | undefined {
  return restarts.find(({ process, atMs }) => process === crash.process && atMs >= crash.atMs);
}

/** Whether a partition separates two processes. */
export function separates({ parts }: PlannedPartition, a: ProcessId, b: ProcessId): boolean {
  const sideOfA = parts.find((part) => part.includes(a));
  const sideOfB = parts.find((part) => part.includes(b));
  return sideOfA !== undefined && sideOfB !== undefined && sideOfA !== sideOfB;
}
