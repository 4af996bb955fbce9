/** The specification of a run, and the callbacks that observe it. */

import type { FaultPlan } from "../../base/fault_plan.ts";
import type { Millis, ProcessId } from "../../base/process.ts";
import type { Member } from "../../manager/wire/manager_messages.ts";
import type { ProgressReply, RunWorkload } from "../../multicast/wire/control_messages.ts";
import type { Authenticator } from "../../net/authenticator.ts";
import type { RunViewer } from "./peer_link.ts";
import type { GroupRunEvent } from "./run_events.ts";

export interface RunSpec extends RunWorkload {
  /** The number of senders. The processes with the lowest numbers send; the others only receive. */
  readonly senders: number;
  /** The run is cut short after this time or, if undefined, when it has stalled. */
  readonly timeoutMs: Millis | undefined;
  /** How long a process may be silent before the others remove it, if they support view changes. */
  readonly failureTimeoutMs: Millis;
  readonly plan: FaultPlan;
  /** In sequencer order: the name of the process that should be the sequencer, or "auto". */
  readonly sequencer?: string;
}

export interface RunProgress {
  readonly multicast: number;
  readonly delivered: number;
  /** How many messages each process has multicast and delivered, indexed by process number. */
  readonly processes: readonly Readonly<Pick<ProgressReply, "multicast" | "delivered">>[];
  /** For each awaited process, the number of processes waiting for it. */
  readonly waiterCounts: ReadonlyMap<ProcessId, number>;
  /** The process that is the bottleneck for all others, if any. */
  readonly slowest: ProcessId | null;
}

export interface RunObserver {
  /** Aborted to cut the run short. */
  readonly signal: AbortSignal;
  readonly onProgress: (progress: RunProgress) => void;
  /** Called for each fault and view change, with the time since the group formed. */
  readonly onEvent?: (event: GroupRunEvent, atMs: Millis) => void;
  /** Called once for each process that gets no answers over UDP. */
  readonly onSilence?: (member: Member, silentMembers: readonly Member[]) => void;
  /** Receives the processes' events as they happen, if they keep logs. */
  readonly viewer?: RunViewer | null | undefined;
  /** Authenticates the connections to restarted processes. */
  readonly authenticator?: Authenticator | undefined;
  /** Lists the registered members, to find restarted processes. */
  readonly listRegistered?: () => Promise<readonly Member[]>;
}
