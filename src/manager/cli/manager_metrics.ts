/** The metrics of `mpcomm manager`. */

import { SERVER_METRICS } from "../../cli/common_metrics.ts";
import { gauge, labeled, type Metrics } from "../../os/metrics.ts";
import { type ManagerStats } from "../host/manager_server.ts";

export const MANAGER_METRICS: Metrics<ManagerStats> = {
  ...SERVER_METRICS,
  mpcomm_manager_members: gauge("Registered processes", ({ memberCount }) => memberCount),
  mpcomm_manager_changes_total: labeled(
    "change",
    "counter",
    "Processes that joined, left, expired because they were silent, or were replaced",
    ({ changes }) => Object.entries(changes),
  ),
  mpcomm_manager_lost: gauge(
    "Members of chats and groups that are silent, but may be alive",
    ({ lostCount }) => lostCount,
  ),
  mpcomm_manager_state_unsaved: gauge(
    "1 while the state file can't be written",
    ({ isUnsaved }) => Number(isUnsaved),
  ),
};
