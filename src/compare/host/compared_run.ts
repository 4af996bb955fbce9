/** Combines the processes' results into the outcome of a run. */

import type { RunPath } from "../../base/path_state.ts";
import type { Millis, ProcessId } from "../../base/process.ts";
import { sumBy } from "../../base/sum.ts";
import type { DigestSummary } from "../../history/delivery_digest.ts";
import type { NetworkTrace } from "../../history/network_trace.ts";
import type { LatencyEndpoint, Run } from "../../history/run.ts";
import { crashedProcesses, faultTrace } from "../../multicast/history/fault_trace.ts";
import type { LinkDelays } from "../../multicast/history/run_notes.ts";
import { combinePaths } from "../../multicast/history/run_paths.ts";
import type { EndReply } from "../../multicast/wire/control_messages.ts";
import type { GroupRun } from "./group_run.ts";
import type { PeerLink, Problem } from "./peer_link.ts";
import type { RunDeadline } from "./run_deadline.ts";

export interface ComparedRun {
  /** The run. It has no journals if no logs were kept. */
  readonly run: Run;
  /** The processes' names, indexed by process number. A restarted process keeps its name. */
  readonly names: readonly string[];
  /** The digests that replace the journals if no logs were kept; otherwise null. */
  readonly digests: ReadonlyMap<ProcessId, DigestSummary> | null;
  readonly latencyOf: LatencyEndpoint;
  /** The region that each process reports, indexed by process number; null if it has none. */
  readonly regions: readonly (string | null)[];
  /** The delays of emulated links; null if there are none. */
  readonly delays: LinkDelays | null;
  /** The total traffic; null if no process reported any. */
  readonly traffic: { readonly datagrams: number; readonly bytes: number } | null;
  readonly malformed: number;
  /** The largest jump of a machine's clock during the run; 0 if there was none. */
  readonly clockJumpMs: Millis;
  /** Datagrams dropped because a process was too busy to read them. */
  readonly overflowDrops: number;
  /** The network paths between the processes, as measured by the processes. */
  readonly paths: readonly RunPath[];
  /**
   * The fraction of the run during which each process was busy, indexed by process number; null if
   * unknown.
   */
  readonly busyRates: readonly (number | null)[];
  /** The number of corrupted deliveries, for each process that had any. */
  readonly corrupted: ReadonlyMap<ProcessId, number>;
  /** The sequencer at the end of the run; null unless one was requested, and a process finished. */
  readonly sequencer: ProcessId | null;
  /** The processes that exited during the run. */
  readonly exitedProcesses: ReadonlySet<ProcessId>;
  /** The crashes, pauses and partitions, with their times; null if there were none. */
  readonly trace: NetworkTrace | null;
  readonly problems: readonly Problem[];
  /** The deadline, if it ended the run. */
  readonly expiredDeadline: RunDeadline | null;
}

/** Combines the results of a run. For a crashed process, uses what it reported before the crash. */
export function collectRun(groupRun: GroupRun, hasLogs: boolean): ComparedRun {
  const { links, returns, faults } = groupRun;
  const members = links.map(({ memberConnection }) => memberConnection.member);
  const finalReports = links.flatMap(({ process, finalReport }) =>
    finalReport === null ? [] : [{ process, ...finalReport }]
  );
  const sum = (getCount: (report: EndReply) => number) => sumBy(finalReports, getCount);
  // A process that never took part has no clock to compare.
  const machineIds = new Set(links.flatMap(({ machineId }) => machineId === "" ? [] : [machineId]));
  // Finds the truncated journals. A process that crashes as planned sends its whole journal first.
  const truncatedLinks = links.filter(({ finalReport, hasJournal, isCrashPlanned }) =>
    hasLogs && finalReport === null && hasJournal && !isCrashPlanned
  );
  const replacedProcesses = new Set(returns.values());
  return {
    run: {
      processes: links.length,
      journals: new Map(
        links.filter(({ hasJournal }) => hasLogs && hasJournal)
          .map(({ process, journal }) => [process, journal]),
      ),
      incomplete: new Set(
        links.filter(({ finalReport }) => !finalReport?.complete).map(({ process }) => process),
      ),
      ...(truncatedLinks.length === 0
        ? {}
        : { cut: new Set(truncatedLinks.map(({ process }) => process)) }),
      ...(returns.size === 0 ? {} : { returns }),
    },
    names: members.map(({ name }) => name),
    digests: hasLogs ? null : new Map(
      finalReports.flatMap(({ process, digest }) =>
        digest === null ? [] : [[process, digest] as const]
      ),
    ),
    latencyOf: machineIds.size <= 1 ? "last-delivery" : "own-delivery",
    regions: links.map((link, process) => link.region ?? members[process]!.region),
    delays: buildDelayMatrix(links),
    traffic: finalReports.length === 0
      ? null
      : { datagrams: sum((report) => report.datagrams), bytes: sum((end) => end.bytes) },
    malformed: sum((report) => report.malformed),
    clockJumpMs: Math.max(0, ...finalReports.map((report) => report.clockJumpMs ?? 0)),
    overflowDrops: sum(({ dropped = 0 }) => dropped),
    paths: combinePaths(finalReports, links.length),
    busyRates: links.map(({ finalReport }) => finalReport?.busyRate ?? null),
    corrupted: new Map(
      finalReports.filter(({ corrupted }) => corrupted > 0)
        .map(({ process, corrupted }) => [process, corrupted]),
    ),
    sequencer: finalReports.find(({ complete }) => complete)?.sequencer ?? null,
    exitedProcesses: crashedProcesses(faults.recorded),
    trace: faultTrace(faults.recorded),
    expiredDeadline: groupRun.expiredDeadline,
    problems: links.filter(({ process }) => !replacedProcesses.has(process))
      .flatMap((link) => link.findProblem(members, groupRun.isExcluded(link)) ?? []),
  };
}

/** Returns the delay matrix of the emulated links, or null if no process emulates any. */
function buildDelayMatrix(links: readonly PeerLink[]): LinkDelays | null {
  if (links.every(({ delaysMs }) => delaysMs === null)) return null;
  return links.map(({ delaysMs }) => links.map((_, to) => delaysMs?.[to] ?? null));
}
