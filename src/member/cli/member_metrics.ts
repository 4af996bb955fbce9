/**
 * The metrics of `mpcomm member`.
 *
 * @module
 */

import { gauge, type Metrics } from "../../core/host/metrics.ts";
import { GROUP_METRICS } from "../../multicast/cli/group_metrics.ts";
import type { ProgramFigures } from "../host/program_member.ts";

/** What a member knows of its group and its program. */
export const MEMBER_METRICS: Metrics<ProgramFigures> = {
  ...GROUP_METRICS,
  mpcomm_member_unread_bytes: gauge(
    "What the program has to read, in bytes; everybody waits for it if that is over 16 MiB",
    ({ unreadBytes }) => unreadBytes,
  ),
  mpcomm_member_log_bytes: gauge(
    "Messages kept for joiners since the latest snapshot, in bytes",
    ({ logBytes }) => logBytes,
  ),
};

/** Whether a member is ready, which is known before it has a group. */
export const READINESS_METRICS: Metrics<boolean> = {
  mpcomm_member_ready: gauge(
    "1 while the member is in the group and its program has caught up",
    (isReady) => Number(isReady),
  ),
};
