/** Statistics of a process in its group, for metrics and reports. */

import type { MemberPath } from "./view.ts";
import type { ViewSyncGroup } from "./view_sync_group.ts";

/** Cumulative counters. */
export interface GroupCounts {
  /** The number of messages multicast and delivered. */
  readonly multicastCount: number;
  readonly deliveredCount: number;
  /** The number of retransmitted segments. */
  readonly retransmittedCount: number;
}

/** The counters and the current gauges. */
export interface GroupStats extends GroupCounts {
  /** The current view's number and member count; 0 if this process is in no view. */
  readonly viewNumber: number;
  readonly memberCount: number;
  /** Whether this process is in no view, or in a view without a quorum. */
  readonly hasNoQuorum: boolean;
  /** The number of messages that can't be delivered yet. */
  readonly undeliveredCount: number;
  /** The network paths to the other members. */
  readonly paths: readonly MemberPath[];
}

export const EMPTY_GROUP_STATS: GroupStats = {
  multicastCount: 0,
  deliveredCount: 0,
  retransmittedCount: 0,
  viewNumber: 0,
  memberCount: 0,
  hasNoQuorum: false,
  undeliveredCount: 0,
  paths: [],
};

/** Returns a group's statistics, with the counts from the process's earlier groups added. */
export function collectGroupStats(
  group: Pick<
    ViewSyncGroup,
    | "view"
    | "hasNoQuorum"
    | "multicastCount"
    | "deliveredCount"
    | "retransmittedCount"
    | "undeliveredCount"
    | "paths"
  >,
  earlierCounts: GroupCounts = EMPTY_GROUP_STATS,
): GroupStats {
  const { view, hasNoQuorum, paths } = group;
  return {
    viewNumber: view?.number ?? 0,
    memberCount: view?.members.length ?? 0,
    hasNoQuorum,
    multicastCount: earlierCounts.multicastCount + group.multicastCount,
    deliveredCount: earlierCounts.deliveredCount + group.deliveredCount,
    retransmittedCount: earlierCounts.retransmittedCount + group.retransmittedCount,
    undeliveredCount: group.undeliveredCount,
    paths,
  };
}
