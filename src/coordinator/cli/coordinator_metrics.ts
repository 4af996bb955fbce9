/** The Prometheus metrics of a coordinator. */

import { SERVER_METRICS } from "../../cli/common_metrics.ts";
import { counter, gauge, labeled, type Metrics } from "../../os/metrics.ts";
import { displayState } from "../../persistent/host/coordinator_client.ts";
import type { MemberSummary } from "../../persistent/protocol/coordinator.ts";
import type { CoordinatorStats } from "../host/coordinator_events.ts";

const STATES = ["online", "offline"] as const;

/** Returns a gauge with one value for the online members, and one for the offline members. */
function gaugeByState(help: string, measure: (members: readonly MemberSummary[]) => number) {
  return labeled<CoordinatorStats>(
    "state",
    "gauge",
    help,
    ({ status }) =>
      status === null ? [] : STATES.map((state) => [
        state,
        measure(status.members.filter((member) => displayState(member) === state)),
      ]),
  );
}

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
  mpcomm_coordinator_members: gaugeByState("Members by their state", (members) => members.length),
  mpcomm_coordinator_backlog_messages: gaugeByState(
    "The largest backlog of any member in this state",
    (members) => Math.max(0, ...members.map(({ backlog }) => backlog)),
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
