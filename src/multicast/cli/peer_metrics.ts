/**
 * The metrics of `mpcomm peer`.
 *
 * @module
 */

import { each, type Metrics } from "../../core/host/metrics.ts";
import { type PeerFigures } from "../host/peer_host.ts";
import { GROUP_METRICS } from "./group_metrics.ts";

export const PEER_METRICS: Metrics<PeerFigures> = {
  ...GROUP_METRICS,
  mpcomm_peer_runs_total: each(
    "end",
    "counter",
    "Runs by how they ended: complete, or incomplete because they were cut short",
    ({ completeRuns, incompleteRuns }) => [
      ["complete", completeRuns],
      ["incomplete", incompleteRuns],
    ],
  ),
};
