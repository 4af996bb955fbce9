/**
 * The metrics of a node of a token ring.
 *
 * @module
 */

import { TRAFFIC_METRICS } from "../../core/cli/common_metrics.ts";
import { counter, gauge, type Metrics } from "../../core/host/metrics.ts";
import type { RingFigures } from "../host/ring_node.ts";

/** What a node knows of its ring, and of the lock. */
export const RING_METRICS: Metrics<RingFigures> = {
  ...TRAFFIC_METRICS,
  mpcomm_ring_machines: gauge("Machines in the file", ({ machines }) => machines),
  mpcomm_ring_members: gauge("Nodes that the token goes to", ({ view }) => view.length),
  mpcomm_ring_quorum: gauge(
    "1 while a majority answers this node, so that it can get the lock",
    ({ hasQuorum }) => hasQuorum === null ? null : Number(hasQuorum),
  ),
  mpcomm_ring_epoch: gauge(
    "How many tokens have been made: another one if the last was lost",
    ({ epoch }) => epoch,
  ),
  mpcomm_ring_hops_total: counter(
    "How often the token has gone from node to node, as it counts itself",
    ({ value }) => value,
  ),
  mpcomm_ring_holding: gauge(
    "1 while the node has the lock",
    ({ holder, node }) => Number(holder === node),
  ),
  mpcomm_ring_waiting_locks: gauge(
    "Requests for the lock that wait here",
    ({ waiting }) => waiting,
  ),
  mpcomm_ring_granted_locks_total: counter(
    "How often the node has got the lock",
    ({ grants }) => grants,
  ),
  mpcomm_ring_lock_wait_seconds_total: counter(
    "How long all these requests had waited, in seconds",
    ({ waitedMs }) => waitedMs / 1000,
  ),
};
