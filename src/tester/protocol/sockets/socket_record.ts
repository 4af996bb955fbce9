/** What a run of socket programs records. Times count from when the last role was ready. */

import type { FaultPlan } from "../../../base/fault_plan.ts";
import type { Millis } from "../../../base/process.ts";
import type { VirtualHost } from "./addresses.ts";
import type { NetworkRecord } from "./network_record.ts";
import type { Instance } from "./scenario.ts";
import type { ScriptRecord } from "./script.ts";

/**
 * Why a run ended.
 *
 * - `exited`: no program with a log was left.
 * - `role`: the role that ends the run had exited, and the logs had stopped growing.
 * - `deliveries`: every running program's log had the expected number of entries.
 * - `script`: the script was over, and its checks are all that the run is for.
 * - `violation`: the logs had a violation that no further entry could undo.
 * - `error`: a program failed, exceeded a limit, or never got ready.
 * - `timeLimit`: none of these happened in time.
 */
export type Ending =
  | "exited"
  | "role"
  | "deliveries"
  | "script"
  | "violation"
  | "error"
  | "timeLimit";

/** A program has `exited` with code 0, has `failed` by itself, or was `crashed` by a fault. */
export type ProgramState = "unstarted" | "running" | "exited" | "failed" | "crashed";

export interface HostLog {
  readonly bytes: Uint8Array;
  /** When each line was read; null for a file. */
  readonly lineTimes: readonly Millis[] | null;
  /** Null if nothing was ever written. */
  readonly grewAt: Millis | null;
  /** Why the log may lack something. The sentence names the program. */
  readonly warning: string | null;
}

export interface HostRecord extends VirtualHost {
  /** The state of the program that failed, or else of the one with the log, or else of the last. */
  readonly end: ProgramState;
  readonly stderrTail: readonly string[];
  readonly log: HostLog | null;
}

export interface ProgramRecord
  extends Pick<Instance, "label" | "role" | "host" | "isHelper" | "ready" | "endsRun"> {
  readonly state: ProgramState;
  readonly stdoutTail: string;
  /** The lines that name the exceptions of the stack traces on its stderr. */
  readonly exceptions: readonly string[];
  readonly hasUncaughtException: boolean;
  /** The line of its stderr that most likely says why it failed. */
  readonly errorLine: string | undefined;
}

export interface SocketRunRecord {
  readonly ending: Ending;
  /** The planned faults that came too late: their programs had ended, or the logs were complete. */
  readonly missedFaults: FaultPlan;
  readonly hosts: readonly HostRecord[];
  readonly programs: readonly ProgramRecord[];
  readonly network: NetworkRecord;
  /** When a host last sent or received a packet, to within an inspection; null if none did. */
  readonly lastPacketAt: Millis | null;
  /** When a program last printed something; null if none did. */
  readonly lastOutputAt: Millis | null;
  readonly script: ScriptRecord;
  /** What the user should know about the working folders. */
  readonly notes: readonly string[];
  /** The files to which the scenario appends, but which the programs' folder lacks. */
  readonly absentFiles: readonly string[];
}
