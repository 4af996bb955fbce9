import { TRAFFIC_METRICS } from "../../cli/common_metrics.ts";
import { counter, gauge, labeled, type Metrics } from "../../os/metrics.ts";
import { BLOCK_REASONS, type RingStats } from "../host/ring_node.ts";

export const RING_METRICS: Metrics<RingStats> = {
  ...TRAFFIC_METRICS,
  mpcomm_ring_machines: gauge("Machines in the file", ({ machines }) => machines),
  mpcomm_ring_members: gauge(
    "Nodes in the current view, except those known to be silent",
    ({ view }) => view.length,
  ),
  mpcomm_ring_reachable: gauge(
    "Machines that answer with the same file and lease, including this one",
    ({ reached }) => reached,
  ),
  mpcomm_ring_blocked: labeled(
    "reason",
    "gauge",
    "1 while the lock waits for a start command (unstarted), for all machines (start_quorum), " +
      "or for a change of the machines file (list_change)",
    ({ blockReason }) => BLOCK_REASONS.map((reason) => [reason, Number(reason === blockReason)]),
  ),
  mpcomm_ring_quorum: gauge(
    "1 while a majority answers this node and it isn't blocked, so that it can get the lock",
    ({ hasQuorum }) => hasQuorum === null ? null : Number(hasQuorum),
  ),
  mpcomm_ring_epoch: gauge(
    "The token's epoch, which increases when a lost token is replaced",
    ({ epoch }) => epoch,
  ),
  mpcomm_ring_hops_total: counter(
    "Hops of the token from node to node, by its own sequence number",
    ({ value }) => value,
  ),
  mpcomm_ring_holding: gauge(
    "1 while the node has the lock",
    ({ holder, node }) => Number(holder === node),
  ),
  mpcomm_ring_waiting_locks: gauge(
    "Lock requests waiting at this node",
    ({ waiting }) => waiting,
  ),
  mpcomm_ring_granted_locks_total: counter(
    "Lock requests granted at this node",
    ({ grants }) => grants,
  ),
  mpcomm_ring_lock_wait_seconds_total: counter(
    "Total waiting time of the granted requests, in seconds",
    ({ waitedMs }) => waitedMs / 1000,
  ),
};
