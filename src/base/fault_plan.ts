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
   * Without a shape, there are at least two parts, each cut off from the others.
   *
   * - `one-way`: there are two parts, and only the messages from the first to the second are dropped.
   * - `ring`: there is one part, in the order of the ring. Each process reaches just enough of its
   *   nearest neighbours to see a majority, so no two see the same one (Jepsen's majorities-ring).
   */
  readonly shape?: "one-way" | "ring";
  /** Disjoint sets of processes. A process that isn't listed is a bridge: it reaches all others. */
  readonly parts: readonly (readonly ProcessId[])[];
  readonly fromMs: Millis;
  readonly untilMs: Millis;
}

/** In a smaller ring, all processes would be neighbours. */
export const MIN_RING_SIZE = 4;

/** The loss of the first transmission on a link at or after a time. */
export interface PlannedDrop {
  readonly from: ProcessId;
  readonly to: ProcessId;
  readonly atMs: Millis;
}

export type PlannedFault = PointFault | IntervalFault | PlannedPartition;

export function startMs(fault: PlannedFault | PlannedDrop): Millis {
  return "atMs" in fault ? fault.atMs : fault.fromMs;
}

export function processesOf(fault: PlannedFault | PlannedDrop): readonly ProcessId[] {
  if ("process" in fault) return [fault.process];
  return "parts" in fault ? fault.parts.flat() : [fault.from, fault.to];
}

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

/** Whether a partition drops the messages from one process to another. */
export function blocks(
  { shape, parts }: PlannedPartition,
  from: ProcessId,
  to: ProcessId,
): boolean {
  if (shape === "ring") return areFarApart(parts[0]!, from, to);
  const senderSide = parts.findIndex((part) => part.includes(from));
  const receiverSide = parts.findIndex((part) => part.includes(to));
  if (senderSide < 0 || receiverSide < 0) return false;
  return shape === "one-way" ? senderSide < receiverSide : senderSide !== receiverSide;
}

/** Whether both processes are in a ring, and beyond the neighbours that complete a majority. */
function areFarApart(ring: readonly ProcessId[], a: ProcessId, b: ProcessId): boolean {
  const positionOfA = ring.indexOf(a);
  const positionOfB = ring.indexOf(b);
  if (positionOfA < 0 || positionOfB < 0) return false;
  const distance = Math.abs(positionOfA - positionOfB);
  const neighboursPerSide = Math.ceil(Math.floor(ring.length / 2) / 2);
  return Math.min(distance, ring.length - distance) > neighboursPerSide;
}

/** Returns the one-way links on which a partition drops messages. */
export function blockedLinks(partition: PlannedPartition): { from: ProcessId; to: ProcessId }[] {
  const processes = partition.parts.flat();
  return processes.flatMap((from) =>
    processes.filter((to) => blocks(partition, from, to)).map((to) => ({ from, to }))
  );
}
