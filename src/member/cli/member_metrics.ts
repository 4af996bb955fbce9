/** The metrics of `mpcomm member`. */

import { GROUP_METRICS } from "../../multicast/cli/group_metrics.ts";
import { gauge, type Metrics } from "../../os/metrics.ts";
import { type ProgramStats } from "../host/program_member.ts";

export const MEMBER_METRICS: Metrics<ProgramStats> = {
  ...GROUP_METRICS,
  mpcomm_member_unread_bytes: gauge(
    "Bytes that the program hasn't read yet; above 16 MiB, the group waits for it",
    ({ unreadBytes }) => unreadBytes,
  ),
  mpcomm_member_log_bytes: gauge(
    "Messages kept for joiners since the latest snapshot, in bytes",
    ({ logBytes }) => logBytes,
  ),
};

/** Separate from the other metrics, because readiness is known before the member has a group. */
export const READINESS_METRICS: Metrics<boolean> = {
  mpcomm_member_ready: gauge(
    "1 while the member is in the group and its program has caught up",
    (isReady) => Number(isReady),
  ),
};
