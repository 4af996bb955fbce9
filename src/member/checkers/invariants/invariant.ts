/** The interface of the checker of one invariant. */

import type { DurableMessage, LogServed, ProgramStep } from "../../history/durable_steps.ts";
import type { Sync } from "./observed_cluster.ts";
import type { ObservedProcess } from "./observed_disk.ts";

/** What the step's process has done wrong, as a sentence without its subject; null if nothing. */
export type Fault = string | null;

/** Each method is called once the `ObservedCluster` has recorded the step. */
export interface Invariant {
  readonly property: string;
  checkSync?(sync: Sync): Fault;
  checkSent?(process: ObservedProcess, message: DurableMessage): Fault;
  checkReceived?(process: ObservedProcess, message: DurableMessage): Fault;
  checkFrame?(process: ObservedProcess): Fault;
  checkServed?(process: ObservedProcess, reply: LogServed): Fault;
  checkProgram?(process: ObservedProcess, step: ProgramStep): Fault;
}
