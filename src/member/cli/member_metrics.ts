/** The metrics of `mpcomm member`. */

import { GROUP_METRICS } from "../../multicast/cli/group_metrics.ts";
import { gauge, labeled, type Metric, type Metrics } from "../../os/metrics.ts";
import { type ProgramStats } from "../host/program_member.ts";

export const MEMBER_METRICS: Metrics<ProgramStats> = {
  ...GROUP_METRICS,
  mpcomm_member_unread_bytes: gauge(
    "Bytes that the program hasn't read yet; above 16 MiB, it gets no more messages",
    ({ unreadBytes }) => unreadBytes,
  ),
  mpcomm_member_log_bytes: gauge(
    "Messages kept for joiners since the latest snapshot, in bytes",
    ({ logBytes }) => logBytes,
  ),
  mpcomm_member_learner: gauge(
    "With --data: 1 while this member is too slow to be waited for, and follows as a learner",
    ({ isLearner }) => isLearner === undefined ? null : Number(isLearner),
  ),
  mpcomm_member_lag_seconds: gauge(
    "With --data: how long this member has known of the oldest message that it has yet to copy",
    ({ lagMs }) => lagMs === undefined ? null : Math.round(lagMs) / 1000,
  ),
  mpcomm_member_applied_position: gauge(
    "With --data: the position that the program has applied, if it reports that",
    ({ appliedPosition }) => appliedPosition ?? null,
  ),
  mpcomm_member_compared_position: replicaGauge(
    "With --data: the position at which a member's state was last compared; 0 if it is unchecked",
    ({ position }) => position ?? 0,
  ),
  mpcomm_member_diverged: replicaGauge(
    "With --data: 1 if a member's snapshot differed from the others' at that position",
    ({ state }) => Number(state === "diverged"),
  ),
  mpcomm_member_diverged_from_position: replicaGauge(
    "The first position at which that member may have diverged; 0 if it hasn't",
    ({ from }) => from ?? 0,
  ),
  mpcomm_member_diverged_to_position: replicaGauge(
    "The last position at which that member may have diverged; 0 if it hasn't",
    ({ to }) => to ?? 0,
  ),
};

function replicaGauge(
  help: string,
  read: (replica: ProgramStats["replicas"][number]) => number,
): Metric<ProgramStats> {
  return labeled(
    "member",
    "gauge",
    help,
    ({ replicas }) => replicas.map((replica) => [replica.name, read(replica)] as const),
  );
}

/** Separate from the other metrics, because readiness is known before the member has a group. */
export const READINESS_METRICS: Metrics<boolean> = {
  mpcomm_member_ready: gauge(
    "1 while the member is in the group, and it and its program have caught up",
    (isReady) => Number(isReady),
  ),
};
