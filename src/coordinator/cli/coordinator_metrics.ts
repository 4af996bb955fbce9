/** The Prometheus metrics of a coordinator. */

import { SERVER_METRICS } from "../../cli/common_metrics.ts";
import { counter, gauge, labeled, type Metrics } from "../../os/metrics.ts";
import { displayState } from "../../persistent/host/coordinator_client.ts";
import type { CoordinatorStats } from "../host/coordinator_events.ts";

const STATES = ["online", "offline"] as const;

/**
 * The coordinator's metrics. With a replicated store, only the leader reports the members and
 * messages.
 */
export const COORDINATOR_METRICS: Metrics<CoordinatorStats> = {
  ...SERVER_METRICS,
  mpcomm_coordinator_leading: gauge(
    "1 if this coordinator is the leader or has a file store",
    ({ status }) => Number(status !== null),
  ),
  mpcomm_coordinator_members: labeled(
    "state",
    "gauge",
    "Members by their state",
    ({ status }) =>
      status === null ? [] : STATES.map((state) => [
        state,
        status.members.filter((member) => displayState(member) === state).length,
      ]),
  ),
  mpcomm_coordinator_backlog_messages: labeled(
    "state",
    "gauge",
    "The largest backlog of any member in this state",
    ({ status }) =>
      status === null ? [] : STATES.map((state) => [
        state,
        Math.max(
          0,
          ...status.members.filter((member) => displayState(member) === state).map(({ backlog }) =>
            backlog
          ),
        ),
      ]),
  ),
  mpcomm_coordinator_kept_messages: gauge(
    "Messages in the store that a member may still need",
    ({ status }) => status?.kept ?? null,
  ),
  mpcomm_coordinator_stored_messages_total: counter(
    "Messages stored since the store was created; also the latest sequence number",
    ({ status }) => status?.lastSeq ?? null,
  ),
  mpcomm_coordinator_delivered_messages_total: counter(
    "Messages acknowledged by members, counted once per member",
    ({ delivered }) => delivered,
  ),
  mpcomm_coordinator_store_failing: gauge(
    "1 while messages can't be stored, such as on a full disk",
    ({ storeFailure }) => Number(storeFailure !== null),
  ),
};
