/** Statistics of a process in its group, for metrics and reports. */

import type { MemberPath } from "./view.ts";
import type { ViewSyncGroup } from "./view_sync_group.ts";

/** Cumulative counters. */
export interface GroupCounts {
  /** The messages multicast and delivered. */
  readonly multicast: number;
  readonly delivered: number;
  /** The segments retransmitted. */
  readonly resent: number;
}

/** The counters and the current gauges. */
export interface GroupStats extends GroupCounts {
  /** The number and the size of the current view; 0 without one. */
  readonly view: number;
  readonly members: number;
  /** Whether this process is in no view, or in a view without a quorum. */
  readonly isCutOff: boolean;
  /** The messages that can't be delivered yet. */
  readonly waiting: number;
  /** The network paths to the other members. */
  readonly paths: readonly MemberPath[];
}

export const EMPTY_GROUP_STATS: GroupStats = {
  multicast: 0,
  delivered: 0,
  resent: 0,
  view: 0,
  members: 0,
  isCutOff: false,
  waiting: 0,
  paths: [],
};

/** Returns a group's statistics, with the counts from the process's earlier groups added. */
export function collectGroupStats(
  group: Pick<
    ViewSyncGroup,
    | "view"
    | "isCutOff"
    | "multicastCount"
    | "deliveredCount"
    | "retransmitted"
    | "undeliveredCount"
    | "paths"
  >,
  earlierCounts: GroupCounts = EMPTY_GROUP_STATS,
): GroupStats {
  const { view, isCutOff: hasNoQuorum, paths } = group;
  return {
    view: view?.number ?? 0,
    members: view?.members.length ?? 0,
    isCutOff: hasNoQuorum,
    multicast: earlierCounts.multicast + group.multicastCount,
    delivered: earlierCounts.delivered + group.deliveredCount,
    resent: earlierCounts.resent + group.retransmitted,
    waiting: group.undeliveredCount,
    paths,
  };
}
