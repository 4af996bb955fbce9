/** The metrics of `mpcomm peer`. */

import { GROUP_METRICS } from "../../multicast/cli/group_metrics.ts";
import { labeled, type Metrics } from "../../os/metrics.ts";
import { type PeerStats } from "../host/peer_host.ts";

export const PEER_METRICS: Metrics<PeerStats> = {
  ...GROUP_METRICS,
  mpcomm_peer_runs_total: labeled(
    "end",
    "counter",
    "Runs by how they ended: complete, or incomplete because they were cut short",
    ({ completeRuns, incompleteRuns }) => [
      ["complete", completeRuns],
      ["incomplete", incompleteRuns],
    ],
  ),
};
